//! The storage that a pin uses, and the parsing of its address.

mod folder;
mod http;
mod kubo;
mod objects;
mod packed;
mod service;

use crate::head::is_id;
use data_encoding::HEXLOWER;
use packed::Packed;
use rhizome_api::pin::PinLocation;
use rhizome_api::{ApiError, Problem, Secret};
use rhizome_block::{Block, Cid, Codec};
use rhizome_identity::SigningPublic;
use rhizome_node::{Identity, api_error};
use rhizome_pin::PackName;
use std::collections::BTreeSet;
use std::path::Path;

pub(crate) use folder::create_folder;

/// The top folder. Only `pin add` creates it, so an empty mount point is never filled.
const TOP: &str = "rhizome-pins";

/// Concurrent requests to one target.
pub(crate) const REQUESTS_MAX: usize = 8;

/// Each device writes and deletes only in its own namespace, so devices need no lock.
#[derive(Clone)]
pub(crate) struct Namespace {
    /// Derived from the recovery kit's root key, so that the kit alone finds the backups.
    pub owner: String,
    pub device: String,
}

impl Namespace {
    pub fn new(root_key: &SigningPublic, device: String) -> Self {
        let hash = Cid::of(Codec::Raw, &[b"rhizome/pin/v1", &root_key.0[..]].concat());
        Self { owner: HEXLOWER.encode(&hash.digest()[..16]), device }
    }

    pub async fn of(identity: &Identity) -> Result<Self, ApiError> {
        let key = identity.handle.look(|replica, _| replica.control().genesis().root()).await?;
        Ok(Self::new(&key, identity.handle.device().short()))
    }

    /// Relative to the owner's folder.
    fn root_path(&self, root: Cid) -> String {
        format!("roots/{}-{root}", self.device)
    }

    /// Relative to the owner's folder.
    fn block_path(&self, cid: Cid) -> String {
        format!("{}/{:02x}/{cid}", self.device, cid.digest()[0])
    }

    /// Relative to the owner's folder.
    fn packs_path(&self) -> String {
        format!("{}/packs", self.device)
    }

    /// Relative to the owner's folder.
    fn pack_path(&self, name: PackName) -> String {
        format!("{}/{name}", self.packs_path())
    }

    /// The start of the IPFS pin names of all of the owner's devices.
    fn pin_prefix(&self) -> String {
        format!("rhizome-{}-", self.owner)
    }

    fn pin_name(&self) -> String {
        self.pin_prefix() + &self.device
    }
}

/// A committed backup.
pub(crate) struct Committed {
    pub device: String,
    pub root: Cid,
    /// The gateway that a pinning service has on record for it.
    pub gateway: Option<String>,
}

impl Committed {
    fn parse(device: &str, root: &str) -> Option<Self> {
        let root = root.parse().ok()?;
        is_id(device).then(|| Self { device: device.to_owned(), root, gateway: None })
    }
}

#[async_trait::async_trait]
pub(crate) trait Target: Send + Sync {
    /// The backups of all of the owner's devices.
    async fn backups(&self) -> Result<Vec<Committed>, ApiError>;

    /// The stored blocks, if the target can list them.
    async fn list(&self) -> Result<Option<BTreeSet<Cid>>, ApiError> {
        Ok(None)
    }

    /// The unverified bytes of a block, or `None` if it is missing or oversized.
    async fn get(&self, cid: Cid) -> Result<Option<Vec<u8>>, ApiError>;

    /// The verified bytes of a block, or `None` if it is missing or corrupt.
    async fn get_intact(&self, cid: Cid) -> Result<Option<Vec<u8>>, ApiError> {
        Ok(self.get(cid).await?.filter(|bytes| cid.names(bytes)))
    }

    /// The blocks may be unreadable until the next commit.
    async fn put(&self, blocks: Vec<Block>) -> Result<(), ApiError>;

    /// Makes an uploaded backup durable and visible.
    async fn commit(&self, root: Cid) -> Result<(), ApiError>;

    /// Releases all of this device's backups and blocks that are not in `live`. A dead block may
    /// stay in a pack with live ones.
    async fn retain(&self, live: &BTreeSet<Cid>) -> Result<(), ApiError>;

    /// Like [`Self::retain`], but rewrites every pack that has a dead block.
    async fn retain_exactly(&self, live: &BTreeSet<Cid>) -> Result<(), ApiError> {
        self.retain(live).await
    }

    /// Copies another device's blocks into this namespace, if that takes no upload. The other
    /// namespace is only read.
    async fn copy_from(&self, _device: &str) -> Result<(), ApiError> {
        Ok(())
    }

    /// Whether it stores small blocks in packs.
    fn has_packs(&self) -> bool {
        false
    }
}

/// Creates a client. Sends no request.
pub(crate) fn open(
    location: &PinLocation,
    namespace: Namespace,
) -> Result<Box<dyn Target>, ApiError> {
    let PinLocation { address, endpoint, region, kubo, gateway, credentials } = location;
    let credentials = credentials.as_ref().map(Secret::expose);
    let (scheme, url) = address.split_once(':').unwrap_or_default();
    if scheme != "s3" && (endpoint.is_some() || region.is_some()) {
        return Err(invalid("--endpoint and --region apply only to S3"));
    }
    if scheme != "service" && (kubo.is_some() || gateway.is_some()) {
        return Err(invalid("--kubo and --gateway apply only to a pinning service"));
    }
    Ok(match scheme {
        "s3" => Box::new(Packed::new(objects::Objects::bucket(location, namespace)?)),
        "kubo" => Box::new(kubo::Kubo::new(url, credentials, namespace)?),
        "service" => Box::new(service::Service::new(url, location, namespace)?),
        _ if Path::new(address).is_absolute() => {
            Box::new(Packed::new(folder::Folder::open(Path::new(address), namespace)?))
        }
        _ => return Err(invalid("expected a folder, s3://BUCKET, kubo:URL or service:URL")),
    })
}

/// Removes credentials, which servers may echo, from an error, and shortens its causes.
pub(crate) fn redact(mut error: ApiError, location: &PinLocation) -> ApiError {
    let credentials = location.credentials.as_ref().map_or("", Secret::expose);
    for cause in &mut error.causes {
        for secret in credentials.split_whitespace() {
            *cause = cause.replace(secret, "…");
        }
        *cause = api_error::quoted(cause);
    }
    error
}

/// Never quotes the address, which may contain a password.
pub(crate) fn invalid(why: &str) -> ApiError {
    ApiError::new(Problem::USAGE, format!("invalid pin target: {why}"))
        .hint("rhizome pin add --help")
}

/// Text from a server goes in `cause`, which [`redact`] cleans.
fn unavailable(message: impl Into<String>, cause: impl Into<String>) -> ApiError {
    ApiError { causes: vec![cause.into()], ..ApiError::new(Problem::PIN_UNAVAILABLE, message) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_namespace_of_a_recovery_kit_never_changes() {
        let kit = rhizome_identity::RecoveryKit::from_entropy([7; 32]);
        let namespace = Namespace::new(&kit.root().public(), "device".to_owned());
        assert_eq!(namespace.pin_name(), "rhizome-a2213af28a6dbe13da0311fe5b107845-device");
    }
}

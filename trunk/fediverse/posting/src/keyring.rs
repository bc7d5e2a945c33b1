//! Where the account is published, and its signing keys. Both are keyring documents, which sync
//! and are recovered like any others, and are hidden from apps and exports.

use crate::store;
use data_encoding::HEXLOWER;
use rhizome_activity::Address;
use rhizome_api::data::Merge;
use rhizome_api::{ApiError, Problem, Secret};
use rhizome_doc::{Batch, Mutation};
use rhizome_home::clock;
use rhizome_identity::RecoveryKit;
use rhizome_node::documents::writes;
use rhizome_node::{Identity, api_error};
use rhizome_request::walk::Walk;
use rhizome_request::{KEYRING_APP, fields_json};
use rhizome_space::contact::Profile;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(crate) const COLLECTION: &str = "social";
const LINK_PATH: &str = "social/own";
const KEYS: &str = "social-keys";
const KEY_INFO: &[u8] = b"rhizome social key v1";
/// Version 1 has no `moved_to`.
const VERSION: u64 = 2;

/// The connection between the documents and a hosted account.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct Link {
    pub(crate) address: Address,
    /// The cloud peer's device id.
    pub(crate) host: String,
    /// The id of the hosted copy.
    pub(crate) account: String,
    /// Changes when other servers stop knowing the account: at a new address, or after a deletion.
    pub(crate) era: String,
    pub(crate) enabled: bool,
    /// The previous cloud peer, until it has delivered its `Move`.
    pub(crate) leaving: Option<String>,
    /// The actor on another server to which the followers were moved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) moved_to: Option<String>,
}

#[derive(Deserialize, Serialize)]
struct WrappedKey {
    actor: String,
    /// In pieces, because the key exceeds what can be wrapped at once.
    wrapped: Vec<String>,
}

impl Link {
    pub(crate) fn read(identity: &Identity) -> Result<Option<Self>, ApiError> {
        read(identity, LINK_PATH)
    }

    pub(crate) fn existing(identity: &Identity) -> Result<Self, ApiError> {
        Self::read(identity)?.ok_or_else(not_enabled)
    }

    pub(crate) fn enabled(identity: &Identity) -> Result<Self, ApiError> {
        Self::read(identity)?.filter(|link| link.enabled).ok_or_else(not_enabled)
    }

    pub(crate) async fn save(&self, identity: &Identity) -> Result<(), ApiError> {
        set(identity, LINK_PATH, json!(self)).await
    }
}

/// The cloud peer that serves the identity's handle.
pub(crate) fn handle_host(identity: &Identity) -> Result<Option<String>, ApiError> {
    let profile: Option<Profile> = read(identity, "profile/own")?;
    Ok(profile.and_then(|profile| profile.handle.and(profile.host)))
}

/// Stores a key so that only the recovery kit opens it, and returns its document's path. Each key
/// has its own document, so that concurrent writes never drop one.
pub(crate) async fn add_key(
    identity: &Identity,
    actor: String,
    key: &[u8],
) -> Result<String, ApiError> {
    let recovery = identity.handle.look(|it, _| it.control().state().recovery_seal()).await?;
    let mut wrapped = Vec::new();
    for piece in key.chunks(rhizome_seal::WRAPPED_SECRET_BYTES_MAX) {
        let bytes = rhizome_seal::wrap(&recovery.0, KEY_INFO, piece, &clock::random());
        wrapped.push(HEXLOWER.encode(&bytes.map_err(|error| api_error::internal(&error))?));
    }
    let path = format!("{KEYS}/{}-{}", clock::now_ms(), HEXLOWER.encode(&clock::random::<8>()));
    set(identity, &path, json!(WrappedKey { actor, wrapped })).await.map(|()| path)
}

pub(crate) async fn remove_key(identity: &Identity, path: &str) -> Result<(), ApiError> {
    write(identity, rhizome_request::delete(path)?).await
}

/// The key of an address that was used before. Other servers would not accept another.
pub(crate) fn open_key(
    identity: &Identity,
    address: &Address,
    words: Option<&Secret>,
) -> Result<Option<Vec<u8>>, ApiError> {
    let (mut all, collection) = (Vec::new(), rhizome_request::collection(KEYS)?);
    Walk::new(identity.handle.index(), KEYRING_APP, Some(&collection), None).each(
        |_, record| {
            all.extend(record.value.as_deref().map(fields_json));
            true
        },
    )?;
    let Some(found) = all.into_iter().find(|key| key["actor"] == address.actor()) else {
        return Ok(None);
    };
    let words = words.ok_or_else(|| {
        let message = format!("the signing key of {} needs the recovery words", address.handle());
        ApiError::new(Problem::NEEDS_KIT, message).hint("rhizome social restore")
    })?;
    let kit = RecoveryKit::parse(words.expose())
        .map_err(|error| ApiError::from_error(Problem::KIT_WORDS, &error))?;
    let mut key = Vec::new();
    for piece in decode::<WrappedKey>(found)?.wrapped {
        let bytes = HEXLOWER.decode(piece.as_bytes());
        let bytes = bytes.map_err(|error| ApiError::from_error(Problem::DAMAGED, &error))?;
        let opened =
            rhizome_seal::unwrap(&kit.sealing_secret(), KEY_INFO, &bytes).map_err(|_| {
                ApiError::new(
                    Problem::KIT_OTHER,
                    "the account was created with another recovery kit",
                )
            })?;
        key.extend_from_slice(&opened);
    }
    Ok(Some(key))
}

fn read<T: DeserializeOwned>(identity: &Identity, path: &str) -> Result<Option<T>, ApiError> {
    let record = store::record(identity, KEYRING_APP, path)?;
    record.value.as_deref().map(fields_json).map(decode).transpose()
}

fn decode<T: DeserializeOwned>(fields: Value) -> Result<T, ApiError> {
    if fields["version"].as_u64() > Some(VERSION) {
        let message = "a newer release wrote the Fediverse account";
        return Err(ApiError::new(Problem::FORMAT, message).hint("update rhizome"));
    }
    serde_json::from_value(fields).map_err(|error| ApiError::from_error(Problem::DAMAGED, &error))
}

async fn set(identity: &Identity, path: &str, mut fields: Value) -> Result<(), ApiError> {
    fields["version"] = VERSION.into();
    write(identity, rhizome_request::set(path, &fields, &Merge::All(false))?).await
}

async fn write(identity: &Identity, change: Mutation) -> Result<(), ApiError> {
    writes::save(identity, KEYRING_APP, &Batch::new(vec![change])).await.map(drop)
}

fn not_enabled() -> ApiError {
    ApiError::new(Problem::PRECONDITION, "this identity has no published Fediverse account")
        .hint("rhizome social enable")
}

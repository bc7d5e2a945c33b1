//! The addresses of an identity's cloud peers, as this pod knows them.
//!
//! Backups contain them, because a host that still runs has later data. Devices also leave them for
//! each other ([`super::other_hosts`]).

pub use rhizome_space::hosts::{Hosts, HostsKind, open, seal};

use crate::identity::Identity;
use crate::identity::facts::Facts;
use rhizome_api::ApiError;
use rhizome_channel::is_websocket;

/// The addresses at which a pod reaches the cloud peers.
pub async fn known(identity: &Identity) -> Result<Hosts, ApiError> {
    let mut hosts = with_websockets(identity).await?;
    hosts.retain(|_, addresses| {
        addresses.retain(|address| !is_websocket(address));
        !addresses.is_empty()
    });
    Ok(hosts)
}

/// The same, including the addresses for browsers.
pub(super) async fn with_websockets(identity: &Identity) -> Result<Hosts, ApiError> {
    let mut hosts = identity.home.meta()?.addresses;
    let facts = Facts::of(identity).await?;
    hosts.retain(|device, addresses| {
        let member = device.parse().ok().and_then(|id| facts.members.get(&id));
        member.is_some_and(|one| one.live && !one.trusted) && !addresses.is_empty()
    });
    Ok(hosts)
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_block::{Version, decode, encode};
    use rhizome_fixture::check;
    use rhizome_identity::{DeviceKeys, SigningKeys};
    use rhizome_replica::ReplicaKeys;
    use rhizome_space::sealed_record::Sealed;

    #[test]
    fn a_block_of_version_1_reads_back_and_says_nothing_without_keys() {
        let one = Sealed { k: HostsKind, v: Version, sealed: vec![7; 40] };
        let bytes = check("hosts-v1.cbor", &encode(&one).unwrap());
        assert_eq!(decode::<Sealed<HostsKind>>(&bytes).unwrap().sealed, one.sealed);
        let root = SigningKeys::from_secret([1; 32]).public();
        let keys = ReplicaKeys::trusted(root, DeviceKeys::from_bytes(&[2; 64]));
        assert!(seal(&keys, &Hosts::new()).is_none(), "there is no epoch yet");
        assert!(open(&keys, &bytes).is_empty());
    }
}

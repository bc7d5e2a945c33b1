//! Meets the host that answers at a cloud peer's address with another key.
//!
//! Another device may have replaced that cloud peer while this one was off. The new host is treated
//! like any non-member that connects: it may send only the signed control records that enroll it.

use crate::identity::facts::Facts;
use crate::peers::addresses::take_hearsay;
use crate::peers::dial;
use crate::peers::dialer::Dial;
use crate::{Identity, Node};
use rhizome_channel::server_name;
use rhizome_home::addresses_of;
use rhizome_identity::DeviceId;
use rhizome_net::Expect;
use std::sync::Arc;

/// Connects to the addresses of `former`. Returns once the host there is a member, or has gone.
pub(super) async fn meet(node: Node, identity: Arc<Identity>, former: DeviceId) -> Option<()> {
    // Such a device would download a checkpoint from the host, whose key is not verified yet.
    if identity.handle.look(|it, _| it.is_before_first_sync()).await.ok()? {
        return None;
    }
    let facts = Facts::of(&identity).await.ok()?;
    let member = facts.members.get(&former).filter(|it| !it.trusted && !identity.is_space())?;
    // A second connection to a host would replace the first.
    let is_met = facts.others().any(|it| !it.trusted && facts.is_connected(&it.id));
    if is_met || facts.successor(member).is_some() || facts.removed.is_some() {
        return None;
    }
    let (name, addresses) = (server_name(&identity.id()), addresses_of(&facts.meta, &former));
    let seed = *identity.home.keys().ok()?.device.signing.secret();
    let link =
        Dial::new(&node, &name, Expect::Any).with_key(seed).connect(&addresses).await.ok()?;
    let host = link.peer();
    node.tasks().spawn(dial::serve(node.clone(), Arc::clone(&identity), link.clone()));
    tokio::select! {
        known = identity.handle.until(move |it| it.control().state().is_live(&host)) => known.ok()?,
        _ = link.closed() => return None,
    }
    let (host, addresses) = (host.to_string(), addresses.into_iter());
    identity.home.change_meta(|meta| take_hearsay(meta, &host, addresses)).ok()
}

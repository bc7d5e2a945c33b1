//! A host tells throttled devices which limit applies, and their status shows it.

use super::account::Account;
use super::{Limit, lock};
use crate::identity::facts::{Facts, Member};
use crate::peers::last_seen::Missed;
use crate::{Features, Identity, Node, PeerStream};
use rhizome_api::status::Finding;
use rhizome_identity::{DeviceId, IdentityId};
use rhizome_net::Link;
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::{Duration, Instant};

/// The stream kind. Its one frame starts with the number of the limit.
const LIMIT_STREAM: u8 = 28;

const REPEAT_INTERVAL: Duration = Duration::from_secs(5);
const LIFETIME: Duration = Duration::from_secs(15);

/// The newest notice of each host.
#[derive(Default)]
struct Notices(Mutex<BTreeMap<(IdentityId, DeviceId), Notice>>);

struct Notice {
    /// `None` for a limit of a newer version.
    limit: Option<Limit>,
    received: Instant,
    is_for_space: bool,
}

pub(super) fn register(features: &mut Features) {
    features.add_state(Notices::default());
    features.add_stream(LIMIT_STREAM, |node, stream| Box::pin(receive(node, stream)));
}

/// Sends notices whenever the account is throttled, until the connection fails.
pub(super) async fn send(account: &Account, link: &Link) -> Option<()> {
    let mut throttled = account.throttled.subscribe();
    loop {
        let latest = *throttled.borrow_and_update();
        if let Some((limit, _)) = latest.filter(|(_, at)| at.elapsed() < LIFETIME) {
            let (mut sender, _) = link.open(LIMIT_STREAM).await.ok()?;
            // A failed notice is repeated.
            let _ = sender.send(&[limit as u8]).await;
            tokio::time::sleep(REPEAT_INTERVAL).await;
        }
        throttled.changed().await.ok()?;
    }
}

async fn receive(node: Node, mut stream: PeerStream) {
    if stream.identity.hosted {
        return;
    }
    let Ok(Some(frame)) = stream.receiver.receive().await else { return };
    let notice = Notice {
        limit: Limit::ALL.into_iter().find(|limit| frame.starts_with(&[*limit as u8])),
        received: Instant::now(),
        is_for_space: stream.identity.is_space(),
    };
    lock(&node.state::<Notices>().0).insert((stream.identity.id(), stream.device), notice);
}

/// A warning for each cloud peer that slows or refuses this device.
#[must_use]
pub fn warnings(node: &Node, identity: &Identity, facts: &Facts) -> Vec<Finding> {
    let mut notices = lock(&node.state::<Notices>().0);
    notices.retain(|_, notice| notice.received.elapsed() < LIFETIME);
    let of_host = |host: &Member| match facts.missed(&host.id) {
        Some(missed) if *missed == Missed::out_of_memory() => Some(Finding::warning(
            "host limit",
            format!("{} refuses connections: {}", host.name, missed.why),
            "this device keeps retrying; if this lasts, contact the operator",
        )),
        _ => Some(slowed(&host.name, notices.get(&(identity.id(), host.id))?.limit)),
    };
    let of_space = notices.values().find(|notice| notice.is_for_space);
    let of_space = of_space.map(|notice| slowed("the host of a space", notice.limit));
    facts.others().filter_map(of_host).chain(of_space).collect()
}

fn slowed(host: &str, limit: Option<Limit>) -> Finding {
    let cause = match limit {
        Some(Limit::TenantBandwidth) => "the account has reached its bandwidth limit",
        Some(Limit::TenantRate) => "the account has reached its limit of changes per second",
        Some(Limit::TenantMemory) => "the account has reached its memory limit",
        Some(Limit::HostBandwidth) => "the host has reached its bandwidth limit",
        Some(Limit::HostMemory) => super::OUT_OF_MEMORY,
        None => "a limit was reached",
    };
    let setting = limit.map_or("it", Limit::setting);
    let action = format!("nothing is lost; if this lasts, ask the operator to raise {setting}");
    Finding::warning("host limit", format!("{host} is slowing sync: {cause}"), action)
}

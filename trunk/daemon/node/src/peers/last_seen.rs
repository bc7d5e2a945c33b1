//! When devices were last heard or heard of, and why one was not reached.
//!
//! The times are written down while links live, so that they are true after a crash.

use crate::Node;
use crate::identity::Identity;
use crate::peers::connection::Connection;
use rhizome_home::Hearsay;
use rhizome_home::clock::{self, Moment};
use rhizome_identity::{DeviceId, OtherProtocol};
use rhizome_net::{ConnectError, NetConfig};
use std::sync::Arc;
use std::time::Duration;

/// How often it is written down who is connected: what a crash forgets stays below a minute. Each
/// time costs one small file, and only where somebody is connected.
const NOTE_PAUSE: Duration = Duration::from_secs(45);

/// A host writes it down when a link begins, too, unless it did within this time.
const STALE_MS: u64 = 60 * 60 * 1_000;

/// What was there instead of a device.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Instead {
    /// Nobody who answers.
    Silence,
    /// Somebody who knows nothing of this identity. A host that was set up anew does that: the copy
    /// it kept is gone.
    Another,
    /// The same place, where it is another device of this identity by now. A host that was given up
    /// and added again does that.
    Renewed,
    /// The device itself, which does not know this one. A host that was away while this device was
    /// restored from a backup does that.
    Stranger,
    /// The device itself, which has no room for what it was sent.
    Full,
    /// The device itself, which cannot open what it keeps of this identity.
    Unopened,
    /// Somebody who speaks another version of the protocol.
    OtherVersion(OtherProtocol),
}

/// Why a device was not reached the last time it was tried.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Missed {
    /// In words.
    pub why: String,
    /// What was there instead.
    pub instead: Instead,
}

impl Missed {
    /// Nothing could be tried.
    pub fn nowhere() -> Self {
        Self { why: "its address is unknown".to_owned(), instead: Instead::Silence }
    }

    /// It does not know this device.
    pub fn estranged() -> Self {
        Self { why: "it does not recognize this device".to_owned(), instead: Instead::Stranger }
    }

    /// It has no room left.
    pub fn full() -> Self {
        Self { why: "it is out of storage space".to_owned(), instead: Instead::Full }
    }

    /// The host refused the connection for now.
    pub fn out_of_memory() -> Self {
        Self { why: crate::limits::OUT_OF_MEMORY.to_owned(), instead: Instead::Silence }
    }

    /// Its copy does not open.
    pub fn unopened() -> Self {
        Self { why: "it cannot open its copy".to_owned(), instead: Instead::Unopened }
    }

    /// One address led nowhere.
    pub fn by(error: &ConnectError) -> Self {
        let (why, instead) = match error {
            ConnectError::UnknownName { address, .. } => {
                let why = format!("the pod at {address} does not know this identity");
                (why, Instead::Another)
            }
            ConnectError::WrongKey { .. } => {
                ("a different device responds at its address".to_owned(), Instead::Renewed)
            }
            ConnectError::Protocol { protocol, .. } => {
                (format!("it {protocol}"), Instead::OtherVersion(*protocol))
            }
            _ => (error.to_string(), Instead::Silence),
        };
        Self { why, instead }
    }
}

/// Writes it down until the pod ends, and has the voters looked at again. Hosts write when a link
/// ends: they may have thousands.
pub async fn keep(node: Node) {
    let mut awake_for = Duration::MAX;
    loop {
        let before = Moment::now();
        tokio::select! {
            () = tokio::time::sleep(NOTE_PAUSE) => {}
            () = node.asked_to_stop() => return,
        }
        awake_for = match has_outslept_links(before) {
            true => Duration::ZERO,
            false => awake_for.saturating_add(NOTE_PAUSE),
        };
        for identity in node.identities().into_iter().filter(|identity| !identity.hosted) {
            if awake_for > NetConfig::default().idle_timeout {
                note(&identity).await;
                note_relayed(&identity).await;
            }
            crate::order::voters::look_again(&identity).await;
        }
    }
}

/// Whether the computer has slept for so long since then that the others have forgotten its links.
/// Here they last for a while yet, though nobody was heard.
pub fn has_outslept_links(since: Moment) -> bool {
    since.slept() > NetConfig::default().idle_timeout
}

/// Notes that the session with a device has begun.
pub async fn note_come(node: Node, identity: Arc<Identity>, device: DeviceId) {
    super::outdated::note_connected(&node, &identity, device);
    if !identity.hosted && super::is_live(&identity, device).await {
        write(&identity, &[device]);
    } else if identity.hosted && is_stale(&identity, device).await {
        note(&identity).await;
    }
}

/// Whether a crash now would have a device look as if it had been away for long, or for ever.
/// Strangers have nothing written for them.
async fn is_stale(identity: &Identity, device: DeviceId) -> bool {
    if !super::is_live(identity, device).await {
        return false;
    }
    let heard = identity.home.meta().unwrap_or_default().heard_ms;
    heard.get(&device.to_string()).is_none_or(|then| clock::now_ms().abs_diff(*then) > STALE_MS)
}

/// Notes that every device with a link that carries was heard just now, if it is of the identity.
async fn note(identity: &Identity) {
    let heard = |(device, (_, line)): (&DeviceId, &(_, Connection))| {
        (!line.is_stalled()).then_some(*device)
    };
    let linked: Vec<DeviceId> = identity.links().iter().filter_map(heard).collect();
    if linked.is_empty() {
        return;
    }
    let live = identity.handle.look(move |replica, _| {
        let state = replica.control().state();
        linked.into_iter().filter(|device| state.is_live(device)).collect::<Vec<_>>()
    });
    write(identity, &live.await.unwrap_or_default());
}

/// Notes whom peers say that they reach just now.
pub async fn note_relayed(identity: &Identity) {
    let relayed = identity.handle.look(|replica, _| replica.relayed()).await.unwrap_or_default();
    if relayed.is_empty() {
        return;
    }
    let at_ms = clock::now_ms();
    let word = |(device, by): (&DeviceId, &DeviceId)| {
        (device.to_string(), Hearsay { by: by.to_string(), at_ms })
    };
    let noted = identity.home.change_meta(|meta| {
        meta.heard_of.extend(relayed.iter().map(word));
        meta.outdated.retain(|id| !id.parse().is_ok_and(|id| relayed.contains_key(&id)));
    });
    if let Err(error) = noted {
        tracing::warn!(%error, "cannot save which devices are reachable through peers");
    }
}

/// Notes that devices were heard just now.
pub fn write(identity: &Identity, devices: &[DeviceId]) {
    write_at(identity, devices, clock::now_ms());
}

/// Notes that a device fell silent: its link has ended only after waiting for it.
pub fn fell_silent(identity: &Identity, device: DeviceId) {
    let waited_ms = NetConfig::default().idle_timeout.as_secs() * 1_000;
    write_at(identity, &[device], clock::now_ms().saturating_sub(waited_ms));
}

fn write_at(identity: &Identity, devices: &[DeviceId], heard: u64) {
    if devices.is_empty() {
        return;
    }
    let noted = identity.home.change_meta(|meta| {
        meta.heard_ms.extend(devices.iter().map(|device| (device.to_string(), heard)));
        // What a clock that ran ahead noted would count as newer for good.
        meta.heard_of.retain(|_, word| word.at_ms <= clock::now_ms());
    });
    if let Err(error) = noted {
        tracing::warn!(%error, "cannot save last-seen times");
    }
}

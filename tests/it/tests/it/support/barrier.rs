//! The waits that end set-up, so that a test injects no fault while set-up is still spreading.

use super::world::{Node, PATIENCE, until};
use rhizome_api::DeviceKind;
use rhizome_api::device::{Device, Role};
use rhizome_api::status::StatusAnswer;

/// Waits until the pods are connected to each other and to the same hosts, have exchanged their
/// events, and agree on the devices, the voters and the commit position.
pub async fn barrier(nodes: &[&Node]) {
    let look = async || {
        let mut all = Vec::new();
        for node in nodes {
            all.push(node.status().await);
        }
        let holds = all.iter().all(|one| all.iter().all(|other| is_level(one, other)));
        holds.then_some(()).ok_or_else(|| all.iter().map(describe).collect())
    };
    until("set-up has reached every pod", PATIENCE, look).await;
}

/// Waits until the host `id` has the events of `node`, and until a handover to it has finished.
pub async fn host_barrier(node: &Node, id: &str) {
    let look = async || {
        let status = node.status().await;
        let host = status.devices.iter().find(|device| device.id == id && is_current(device));
        let holds = host.is_some_and(|host| {
            !takes_over(host, &status) || host.role == Role::Orders && status.order.committed_all
        });
        holds.then_some(()).ok_or_else(|| describe(&status))
    };
    until("set-up has reached the host", PATIENCE, look).await;
}

/// Whether `one` has caught up with `other` and with the hosts that `other` is connected to.
fn is_level(one: &StatusAnswer, other: &StatusAnswer) -> bool {
    let has_reached = |theirs: &Device| {
        let is_needed = theirs.this || !theirs.trusted && is_current(theirs);
        let ours = one.devices.iter().find(|device| device.id == theirs.id);
        ours.is_some_and(|ours| ours.this || !is_needed || is_current(ours))
    };
    let (ours, theirs) = (&one.order, &other.order);
    other.devices.iter().all(has_reached)
        && (ours.generation, &ours.voters) == (theirs.generation, &theirs.voters)
        && ours.applied == theirs.index
}

/// A new device has acknowledged nothing before its hello, so this implies that it is ready.
fn is_current(device: &Device) -> bool {
    device.connected && device.behind == Some(0)
}

/// A laptop or phone that orders alone hands over to the identity's first always-on device.
fn takes_over(host: &Device, status: &StatusAnswer) -> bool {
    status.devices.iter().filter(|device| device.id != host.id).all(|device| {
        matches!(device.kind, DeviceKind::Laptop | DeviceKind::Phone)
            && (device.this || device.role == Role::Follows)
    })
}

fn describe(status: &StatusAnswer) -> String {
    let devices = status.devices.iter().map(|it| (&it.name, it.connected, it.behind));
    format!("\n(name, connected, behind): {:?}, {:?}", devices.collect::<Vec<_>>(), status.order)
}

//! A device that was removed and is linked again, in the folder it has.
//!
//! A removed device never returns, so it comes back as a new one, with the keys that were let in
//! now and an index made anew under them. What it held stays there. So it brings along what it
//! wrote after its removal like everything else: no device lacks it, it counts nowhere, and a
//! person decides about it ([`rhizome_node::documents::quarantine`]).
//!
//! A device may also be unknown: its identity came back from a copy that is older than it. Nobody
//! removed it, so what it wrote is brought back without a question.
//!
//! A copied folder on a new computer gets its own keys in the same way. The original stays a
//! member, so the changes under its key remain valid.

use crate::linking::Linking;
use rhizome_api::quarantine::AcceptRequest;
use rhizome_api::{ApiError, Problem};
use rhizome_doc::Batch;
use rhizome_home::IdentityHome;
use rhizome_home::clock;
use rhizome_home::earlier_keys::{EARLIER_NOTE, earlier_keys};
use rhizome_identity::{
    Capability, ControlLog, ControlRecord, DeviceId, DeviceKeys, Genesis, IdentityId, KeyFile,
};
use rhizome_node::Node;
use rhizome_node::documents::quarantine::review;
use rhizome_node::documents::quarantine::{self as kept, Entry, OPENED_MAX};
use rhizome_node::identity::Identity;
use rhizome_node::identity::close::close_and_wait;
use rhizome_node::identity::control::take_copied_records;
use rhizome_node::identity::copied::CopyRecord;
use rhizome_node::identity::rebuild::discard_index;
use rhizome_replica::{Command, RevokeReason};
use rhizome_schema::DocPath;
use serde_bytes::ByteBuf;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::task::block_in_place;

/// Entries of which something did not come along, a line each: the rest is for a person, because
/// each try leaves a change that was refused.
const TRIED_NOTE: &str = "earlier-tried";

/// What becomes of the trusted device when this one refuses.
pub const WAITS: &str = "run `rhizome device link --cancel` on the other device, which is waiting";

/// Why a device cannot go on with the others.
pub const OVERRULED: &str = "cannot sync: a restore or reform rolled the identity back past this \
                             device's oldest history; its documents are safe here";

/// What helps then.
pub const CARRY_OVER: &str = "run rhizome export FOLDER here and rhizome data import \
                              FOLDER/documents.jsonl on the other device (add --replace if these \
                              documents are newer); then link this computer with another --dir";

/// Whether what this pod has of an identity lets it join that. What it believes of itself counts
/// only while `admitter` is connected, who would tell of a removal.
pub async fn may_join(node: &Node, id: &IdentityId, admitter: DeviceId) -> Result<(), ApiError> {
    let home = node.home().identity(id);
    if !home.store_dir().exists() {
        return Ok(());
    }
    home.check_files()?;
    if home.meta()?.hosted {
        return Err(hosted_here());
    }
    let identity = node.open(&home)?;
    let me = identity.handle.device();
    let belongs = identity.handle.look(move |replica, _| {
        replica.control().state().is_live(&me) && replica.is_peer_ready(&admitter)
    });
    let belongs = belongs.await.unwrap_or_default() && !is_new_computer(&identity);
    if belongs { Err(linked()) } else { Ok(()) }
}

/// Whether the user said that this pod shares its key with another computer, and needs its own.
pub(super) fn is_new_computer(identity: &Identity) -> bool {
    CopyRecord::of(&identity.home).original() == Some(identity.handle.device())
}

/// Why a cloud peer does not join whom it hosts.
fn hosted_here() -> ApiError {
    let message = "cannot join: this pod already hosts an encrypted copy of the identity";
    ApiError::new(Problem::EXISTS, format!("{message}; {WAITS}")).hint("link another computer")
}

/// Why a device does not join a second time.
fn linked() -> ApiError {
    let message = format!("this device is already linked and syncs automatically; {WAITS}");
    ApiError::new(Problem::EXISTS, message).hint("rhizome device list")
}

/// Gives a device that was removed the keys with which it was let in again; `records` are what the
/// trusted device handed over. One that belongs already is refused, and so is a host.
pub async fn renew(
    node: &Node,
    home: &IdentityHome,
    keys: DeviceKeys,
    genesis: &Genesis,
    records: &[ByteBuf],
) -> Result<(), ApiError> {
    let former = home.keys()?.device;
    let earlier = former.device_id();
    if earlier == keys.device_id() {
        // This very linking was interrupted.
        return Ok(());
    }
    if home.meta()?.hosted {
        return Err(hosted_here());
    }
    let theirs = told(ControlLog::new(genesis.clone()), records);
    let identity = node.open(home)?;
    let belongs = theirs.state().is_live(&earlier);
    let can_follow = identity.handle.look(move |replica, _| replica.can_follow(&theirs)).await?;
    if belongs && can_follow && !is_new_computer(&identity) {
        // It may not know the other one, which was restored from a backup: now it dials that.
        hear(&identity, records).await;
        identity.wake.notify_one();
        return Err(linked());
    }
    if !belongs && outweighs(&identity, records).await? {
        let message = "cannot join: this computer was restored separately and its control log \
                       takes precedence; link the two in the opposite direction";
        let hint = "rhizome device link here, and rhizome device join on the other computer";
        return Err(ApiError::new(Problem::EXISTS, message).hint(hint));
    }
    if !can_follow {
        let message = format!("{OVERRULED}; {WAITS}");
        return Err(ApiError::new(Problem::EXISTS, message).hint(CARRY_OVER));
    }
    identity.is_replaced.store(true, Ordering::Relaxed);
    // It may have met nobody who told it that it was removed.
    hear(&identity, records).await;
    tracing::info!(was = %earlier.short(), "relinking this removed device as a new device");
    node.forget_chosen();
    // As the device that it was it lets nobody in any more.
    crate::linking::cancel_session(node).await;
    close_and_wait(node, &identity).await?;
    // Whoever is interrupted here is the removed device still, and begins again.
    block_in_place(|| discard_index(&identity))?;
    home.write_note(EARLIER_NOTE, &*former.to_bytes())?;
    let me = keys.device_id();
    home.write_keys(&KeyFile { device: keys, ..home.keys()? })?;
    CopyRecord::change(home, |record| record.note_sole_user(me, clock::now_ms()))?;
    Ok(())
}

/// Takes the records that the trusted device handed over.
async fn hear(identity: &Identity, records: &[ByteBuf]) {
    if let Err(error) = take_copied_records(identity, records).await {
        tracing::warn!(%error, "rejected some control records from the other device");
    }
}

/// Brings back what this device wrote as the one that it was before, unless somebody removed that.
pub async fn bring_along(node: &Node, identity: &Arc<Identity>) {
    let Some(earlier) = earlier_keys(&identity.home) else { return };
    let is_original = CopyRecord::of(&identity.home).original() == Some(earlier.device_id());
    if is_original || super::earlier_data::brings(identity) {
        return;
    }
    let _alone = node.state::<Linking>().bringing_along.lock().await;
    if let Err(error) = accept_own(identity, earlier.device_id()).await {
        tracing::warn!(%error, "this device's earlier changes remain quarantined");
    }
}

async fn accept_own(identity: &Arc<Identity>, earlier: DeviceId) -> Result<(), ApiError> {
    let entries = kept::entries(&**identity).await?.into_iter().filter(|one| !one.is_lost_branch);
    let (own, others): (Vec<_>, Vec<_>) = entries.partition(|one| one.range.log.author == earlier);
    retire(identity, earlier).await?;
    // What was removed is for a person to decide about, and may need the earlier keys until then.
    let mut is_done = !own.is_empty() && own.iter().all(|entry| entry.removed.is_none());
    for entry in own.iter().filter(|entry| entry.removed.is_none()) {
        let mut tried = identity.home.note(TRIED_NOTE).unwrap_or_default();
        let line = format!("{} {}\n", entry.id, entry.range.to);
        if String::from_utf8_lossy(&tried).contains(&line) {
            is_done &= entry.waiting().is_empty();
            continue;
        }
        let request = AcceptRequest { id: entry.id.clone(), ..AcceptRequest::default() };
        let held = changed_by(identity, &others, entry).await?;
        let answer = review::accept_but(&**identity, request, held).await?;
        // What does not come along now needs the earlier keys later.
        is_done &= answer.left.is_empty();
        if !answer.left.is_empty() && answer.entry.closed == 0 {
            tried.extend(line.bytes());
            identity.home.write_note(TRIED_NOTE, &tried)?;
        }
        tracing::info!(changes = answer.accepted, "restored this device's earlier changes");
    }
    if is_done {
        identity.home.remove_note(EARLIER_NOTE);
        identity.home.remove_note(TRIED_NOTE);
    }
    Ok(())
}

/// The documents of the app of `own` that other entries change, which wait for a person. What this
/// device made of them may build on that.
async fn changed_by(
    identity: &Identity,
    others: &[Entry],
    own: &Entry,
) -> Result<BTreeMap<DocPath, String>, ApiError> {
    let mut changed = BTreeMap::new();
    for entry in others.iter().filter(|entry| entry.range.app == own.range.app) {
        for places in entry.waiting().chunks(OPENED_MAX) {
            let opened = kept::open(identity, entry.range.log, places.to_vec()).await?.into_iter();
            let batches = opened.filter_map(|(_, payload)| Batch::from_body(&payload?.body).ok());
            let paths = batches.flat_map(|batch| batch.ops).map(|op| op.path);
            changed.extend(paths.map(|path| (path, format!("entry {}", entry.id))));
        }
    }
    Ok(changed)
}

/// Removes the device that this one was before, where others let it in again: nobody is it any
/// more. What it wrote counts. A newcomer may not remove anybody for a day; until then it says that
/// nobody needs to wait for it.
async fn retire(identity: &Identity, earlier: DeviceId) -> Result<(), ApiError> {
    let found = identity.handle.look(move |replica, _| {
        let state = replica.control().state();
        let known = state.device(&earlier).filter(|one| one.is_live())?;
        let may = state.may(&replica.device(), Capability::Admin);
        may.then(|| (known.dormant, replica.may_remove(clock::tick(), earlier).is_ok()))
    });
    let command = match found.await? {
        Some((_, true)) => Command::Revoke { device: earlier, reason: RevokeReason::Retired },
        Some((false, false)) => Command::Dormant { device: earlier, dormant: true },
        Some((true, false)) | None => return Ok(()),
    };
    match identity.handle.command(command).await {
        Ok(_) => tracing::info!(was = %earlier.short(), "stopped waiting for the old device id"),
        Err(error) => tracing::warn!(%error, "peers may still wait for the old device id"),
    }
    Ok(())
}

/// Whether this device would go on as it is though the other one does not know it: both were let in
/// by the recovery kit, each without the other, and of two such branches one wins everywhere. A new
/// device would belong to the other.
async fn outweighs(identity: &Identity, records: &[ByteBuf]) -> Result<bool, ApiError> {
    let me = identity.handle.device();
    let own = identity.handle.look(move |replica, _| {
        let control = replica.control();
        let chain = control.chain_from(1).into_iter().cloned();
        replica.was_restored(&me).then(|| (control.genesis().clone(), chain.collect::<Vec<_>>()))
    });
    let Some((genesis, own)) = own.await? else { return Ok(false) };
    let mut control = ControlLog::new(genesis);
    for record in own {
        let _ = control.insert(record);
    }
    Ok(told(control, records).state().is_live(&me))
}

/// A control log with these records; one that does not hold changes nothing.
fn told(mut control: ControlLog, records: &[ByteBuf]) -> ControlLog {
    for record in records.iter().filter_map(|bytes| ControlRecord::from_bytes(bytes).ok()) {
        let _ = control.insert(record);
    }
    control
}

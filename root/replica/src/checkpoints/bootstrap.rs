//! Beginning at a checkpoint of somebody else: a device that was away for long, a new one, or a new
//! cloud peer lacks what those it meets do not hold any more.
//!
//! Whoever cannot send what a peer lacks says where its journal begins. A device that holds keys
//! fetches the checkpoint, a cloud peer needs the base alone; then the driver writes the journal
//! anew ([`super::prune`]), and what the device wrote itself above it stays and travels like any
//! event. The checkpoint is taken on the word of the device that signed it and on the certificate
//! of its place; whoever lies about the documents is found out when the next place is sealed.

use crate::checkpoints::prune::{certificate_at, stored_base};
use crate::pins::read_block;
use crate::{
    Access, Base, BaseLog, Checkpoints, Effect, Io, Manifest, Membership, Message, Order, Peers,
    ReplicaKeys, Result, rows,
};
use rhizome_block::Cid;
use rhizome_cluster::Certificate;
use rhizome_identity::{Device, DeviceId};
use rhizome_log::ChainPosition;

/// What a journal begins with.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum JournalBase {
    /// The checkpoint of this manifest, all of which is here.
    Checkpoint(Cid),
    /// A base without documents, for a replica that holds no keys.
    Blind(Box<Base>),
}

/// Where to begin, with the proof of its place.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct JournalStart {
    /// What with.
    pub journal_base: JournalBase,
    /// The place in the order where it begins.
    pub seen: ChainPosition,
    /// Proves the order up to there. It may have gone bad where the journal begins there already.
    pub certificate: Option<Certificate>,
}

impl Checkpoints {
    /// Notes where the journal is to start once the blocks are here.
    pub(crate) fn expect_start(&mut self, start: JournalStart) {
        self.journal_start = Some(start);
    }

    pub(crate) fn set_offered_logs(&mut self, logs: Vec<BaseLog>) {
        self.checkpointed = logs;
    }
}

/// Sends the journal's base, once per connection, to a peer that requests pruned history.
pub(crate) fn send_base(
    keys: &ReplicaKeys,
    members: &Membership,
    order: &Order,
    peers: &mut Peers,
    io: &mut Io,
    device: DeviceId,
) -> Result<()> {
    if !keys.can_read() || peers.get(&device).is_none_or(|peer| peer.base_sent) {
        return Ok(());
    }
    let Some(base) = stored_base(io.access)? else { return Ok(()) };
    // A certificate from a backup has not been verified yet.
    let row = certificate_at(io.access, base.seen.i)?;
    let row = row.filter(|one| order.verify_certificate(members, one).is_ok());
    let manifest = base.manifest.map(|cid| io.access.index.get(&rows::pin_key(&cid)));
    let (Some(certificate), Some(manifest)) = (row, manifest.transpose()?.flatten()) else {
        return Ok(());
    };
    peers.mark_base_sent(device);
    // It may have been linked again after it was removed.
    let state = members.state();
    let reads = state.device(&device).is_some_and(Device::holds_keys);
    let may_be_its_own = |author: &DeviceId| *author == device || reads && !state.is_live(author);
    let base = base.shown_with(may_be_its_own).block().bytes.into();
    let message = Message::Begin { base, manifest: manifest.into(), certificate };
    io.send(device, message);
    Ok(())
}

/// Asks the driver to rewrite the journal if its checkpoint and that checkpoint's control record
/// are now complete.
pub(crate) fn retry_bootstrap(members: &Membership, order: &Order, io: &mut Io) -> Result<()> {
    if !order.has_unread_checkpoint() && !order.lacks_base_record(members) {
        return Ok(());
    }
    let Some(base) = stored_base(io.access)? else { return Ok(()) };
    let is_whole = match base.manifest {
        Some(manifest) => has_checkpoint(io.access, manifest)?,
        None => true,
    };
    if !is_whole || !members.has_placed(&base.control) {
        return Ok(());
    }
    let (seen, certificate) = (base.seen, certificate_at(io.access, base.seen.i)?);
    let journal_base = match base.manifest {
        Some(manifest) => JournalBase::Checkpoint(manifest),
        None => JournalBase::Blind(Box::new(base)),
    };
    io.effects.push(Effect::Begin(Box::new(JournalStart { journal_base, seen, certificate })));
    Ok(())
}

/// Whether a checkpoint's manifest and all its blocks are stored.
fn has_checkpoint(access: &mut Access, manifest: Cid) -> Result<bool> {
    let listed = access.index.get(&rows::pin_key(&manifest))?;
    let Some(bytes) = listed.map_or_else(|| read_block(access, &manifest), |row| Ok(Some(row)))?
    else {
        return Ok(false);
    };
    let Ok(list) = Manifest::read(&bytes) else { return Ok(false) };
    // It may have arrived as a repair copy: now the rest of the set can be requested.
    access.index.put(rows::pin_key(&manifest), bytes);
    for cid in &list.all_blocks(access)?.blocks {
        if read_block(access, cid)?.is_none() {
            return Ok(false);
        }
    }
    Ok(true)
}

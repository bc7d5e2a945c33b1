//! A device that orders alone and was put back to an earlier state: a backup of its folder, a disk
//! image.
//!
//! It gives places that it gave before, and then meets its own signature for other ones. Nobody
//! else can say which of them stand, and it cannot ask everybody who may have built on them. So
//! those stand that it is shown, which somebody has: it begins the next generation behind them
//! ([`crate::order::reform`]) and takes the order up to there from the others. What it placed since
//! is placed again, and what it wrote for a place of its log that was taken it writes again
//! ([`super::forked_log`]). So it is with the control log: the reform follows the records that it
//! is shown, and those that it made since are said again. Nothing is lost. Nothing is confirmed
//! either before whoever showed the order has sent all of it; if that device is lost in between, a
//! person reforms.
//!
//! A folder that runs twice contradicts itself for as long as it does. So this happens once a day
//! at most; the alarm names the device in any case.

use crate::order::ENTRIES_MAX;
use crate::peers::ENTRIES_UNDER_WAY_MAX;
use crate::{Forks, Membership, Order, Peers, Proof};
use rhizome_block::Cid;
use rhizome_cluster::{Certificate, Entry, EntryBody};
use rhizome_identity::DeviceId;
use rhizome_log::ChainPosition;

/// What somebody shows of the order that this device gave before.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RestoredBackup {
    from: DeviceId,
    /// Behind which place it began.
    after: u64,
    /// The last place so far.
    seen: ChainPosition,
    /// The last control record that has a place there.
    record: Option<Cid>,
}

fn last_record(entries: &[Entry]) -> Option<Cid> {
    entries.iter().rev().find_map(|entry| match entry.body {
        EntryBody::Control { record } => Some(record),
        EntryBody::Range { .. } => None,
    })
}

impl Forks {
    /// Notes a proof that this device, as the sole voter, assigned positions twice. A proof from an
    /// earlier generation concerns an order that was abandoned long ago.
    pub(super) fn note_restored_backup(
        &mut self,
        members: &Membership,
        order: &Order,
        from: DeviceId,
        proof: &Proof,
    ) {
        let (ours, theirs) = (&proof.ours.certificate, &proof.theirs.certificate);
        let is_ours = order.is_own_order(members, ours) && order.is_own_order(members, theirs);
        if is_ours && self.restored_backup.is_none() && !proof.theirs.entries.is_empty() {
            let (after, seen) = (proof.theirs.after.i, theirs.seen);
            let record = last_record(&proof.theirs.entries);
            self.restored_backup = Some(RestoredBackup { from, after, seen, record });
        }
    }

    /// Notes further entries of the order that a peer is sending.
    pub(crate) fn note_further(
        &mut self,
        members: &Membership,
        order: &Order,
        by: DeviceId,
        entries: &[Entry],
        certificate: &Certificate,
    ) {
        let goes_on = order.is_own_order(members, certificate);
        if let Some(backup) = &mut self.restored_backup
            && goes_on
            && backup.from == by
            && certificate.seen.i > backup.seen.i
        {
            backup.seen = certificate.seen;
            backup.record = last_record(entries).or(backup.record);
        }
    }

    /// The end of the forgotten order and its last control record, once the peer has sent it all.
    pub(crate) fn take_restored_backup(
        &mut self,
        peers: &Peers,
    ) -> Option<(ChainPosition, Option<Cid>)> {
        self.restored_backup =
            self.restored_backup.filter(|backup| peers.is_connected(&backup.from));
        let backup = self.restored_backup.take_if(|backup| !expects_more_entries(peers, backup))?;
        Some((backup.seen, backup.record))
    }
}

/// Whether the peer is still sending entries of that order.
fn expects_more_entries(peers: &Peers, backup: &RestoredBackup) -> bool {
    let end = peers.get(&backup.from).map_or(0, |peer| peer.order_end.i);
    let most = backup.after + ENTRIES_UNDER_WAY_MAX - ENTRIES_MAX as u64;
    backup.seen.i < end.min(most)
}

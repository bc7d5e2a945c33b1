//! The control log inside the replica: taking records, sending them, and what they change here.
//!
//! In this folder:
//!
//! - `command`: changes of the identity that a person or the pod asks for
//! - `fold_upgrade`: the switch to the newest merge rules
//! - `genesis`: how an identity begins
//! - `recovery`: what the recovery kit does
//! - `reissue`: what this device decided on a branch that lost, said again where it counts
//! - `lost_removal`: who belongs in spite of a removal that lost
//! - `losing_branch`: records that lost, passed on to who still needs them
//! - `newer_version`: records that only a later version of this program understands

pub(crate) mod command;
pub(crate) mod fold_upgrade;
pub(crate) mod genesis;
pub(crate) mod losing_branch;
pub(crate) mod lost_removal;
pub(crate) mod newer_version;
pub(crate) mod recovery;
pub(crate) mod reissue;

use crate::access::{Access, ReplicaError};
use crate::control::command::CommandError;
use crate::control::newer_version::Heard;
use crate::control::reissue::lost_epoch;
use crate::input::{CloseReason, Effect};
use crate::order::reform::rivals::LOSING_RECORDS_OF_ONE_MAX;
use crate::peers::message::ControlHead;
use crate::peers::{CONTROL_RECORDS_MAX, in_messages};
use crate::replica::Replica;
use crate::stage::Staged;
use rhizome_block::planted::{Bug, planted};
use rhizome_block::{Block, Cid};
use rhizome_identity::{
    Author, ControlBody, ControlError, ControlRecord, ControlState, DeviceId, Inserted,
    LOG_HEADS_MAX, LogHead,
};
use rhizome_log::{LogId, LogTag};
use serde_bytes::ByteBuf;
use std::collections::BTreeSet;
use std::sync::Arc;

impl Replica {
    /// Takes a record in and stages it, if it holds.
    pub(crate) fn stage_control(
        &mut self,
        record: ControlRecord,
        from: Option<DeviceId>,
    ) -> Result<Cid, CommandError> {
        let cid = record.cid();
        self.check_followable(&record, from)?;
        match self.insert_control(record, from) {
            Ok(Inserted::Known) => {}
            Ok(Inserted::Waiting { missing }) => {
                tracing::debug!(%cid, %missing, "control record is waiting for its parent");
            }
            Ok(Inserted::Placed { placed, refused, change }) => {
                let record = |cid: &Cid| self.control.record(cid).cloned();
                let left = change.left.iter().filter_map(record);
                // Others wrote under keys that come on a branch that does not win. A record of
                // this device comes there if its disk had lost it.
                let beside = placed.iter().filter(|cid| !change.entered.contains(cid));
                let owed = beside.filter_map(record).filter(|record| {
                    lost_epoch(record).is_some()
                        || self.control.state().is_space()
                        || record.author() == Author::Device(self.device())
                });
                self.note_reissues(left.chain(owed).collect::<Vec<_>>());
                self.note_passing_reform(&change.left);
                for (cid, error) in refused {
                    tracing::warn!(%cid, %error, "refused a control record");
                }
                for cid in &placed {
                    self.stage_record(cid);
                    self.hold_secrets(cid);
                }
            }
            Err(source) => return Err(CommandError::Control { source: Arc::new(source) }),
        }
        Ok(cid)
    }

    /// Takes a record in; one that lost to what is committed is set aside, because a reform may
    /// build on it.
    pub(crate) fn insert_control(
        &mut self,
        record: ControlRecord,
        from: Option<DeviceId>,
    ) -> Result<Inserted, ControlError> {
        let inserted = self.control.insert(record.clone());
        if matches!(inserted, Ok(Inserted::Waiting { .. }) | Err(ControlError::Superseded { .. })) {
            self.keep_losing_record(record, from);
        }
        inserted
    }

    /// Takes the secrets that a record brings, whether its branch counts or not.
    pub(crate) fn hold_secrets(&mut self, cid: &Cid) {
        let brings = self.control.record(cid).is_some_and(brings_secrets);
        if let Some(state) = self.control.state_after(cid).filter(|_| brings) {
            self.keys.hold(state);
        }
    }

    fn stage_record(&mut self, cid: &Cid) {
        let Some(record) = self.control.record(cid) else { return };
        let (height, bytes) = (record.height(), record.to_bytes());
        self.blocks.push(Block { cid: *cid, bytes: bytes.clone() });
        self.staged.push(Staged::Control { cid: *cid, height, bytes });
    }

    /// Takes records of a peer.
    pub(crate) fn take_control(
        &mut self,
        access: &mut Access<'_, '_>,
        from: DeviceId,
        records: Vec<ByteBuf>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let before = self.control.head();
        // Whoever does not belong yet is heard for the records that let it in, not for others.
        let belongs = self.control.state().is_live(&from);
        let mut am_removed = false;
        for (count, bytes) in (1..=CONTROL_RECORDS_MAX).zip(records) {
            if self.control.state().is_space()
                && count.is_multiple_of(LOSING_RECORDS_OF_ONE_MAX / 2)
            {
                // Unverified records of a long losing branch would evict their own parents.
                self.weigh_losing_branches(access)?;
            }
            match self.hear_record(&bytes) {
                Heard::Record(record) if self.is_retired_fork(&from, &record) => {}
                Heard::Record(record) => {
                    am_removed |= removes(&record, &self.device());
                    let Err(error) = self.stage_control(*record, Some(from)) else { continue };
                    tracing::debug!(peer = %from.short(), %error, "refused a control record");
                    if is_full(&error) {
                        // There is room again once the order has made some of them final.
                        self.retry_after_control.insert(from);
                    }
                }
                Heard::NewerVersion if belongs => self.stage_newer_record(bytes.into_vec()),
                Heard::NewerVersion => {}
                Heard::Malformed(error) => {
                    tracing::warn!(peer = %from.short(), %error, "malformed control record");
                    effects.push(Effect::Close(from, CloseReason::Misbehaved));
                    return Ok(());
                }
            }
        }
        if self.control.head() != before {
            self.control_changed(effects);
        }
        let is_heard = self.peers.get(&from).is_none_or(|peer| peer.greeted);
        if am_removed && !is_heard && self.control.state().is_live(&self.device()) {
            // It would hear nothing else of this device, and does not know what outweighs that.
            self.send_records(from, 1, effects);
        }
        self.weigh_losing_branches(access)
    }

    /// Sends records from a height on, and the tentative ones beside the chain, oldest first.
    pub(crate) fn send_records(&self, device: DeviceId, height: u64, effects: &mut Vec<Effect>) {
        let chain = self.control.chain_from(height);
        // A new device holds the whole chain as tentative, and must not resend it with each batch.
        let tentative = self.control.state().height() - self.control.committed_state().height();
        let beside = match tentative > CONTROL_RECORDS_MAX as u64 {
            true => self.control.side_records(),
            false => self.control.tentative(),
        };
        let mut sent = BTreeSet::new();
        let records = chain
            .into_iter()
            .chain(beside)
            .filter(|record| sent.insert(record.cid()))
            .map(|record| ByteBuf::from(record.to_bytes()));
        effects.extend(in_messages(records).map(|message| Effect::Send(device, message)));
    }

    /// Sends a peer the records it lacks.
    pub(crate) fn send_control(&mut self, device: DeviceId, effects: &mut Vec<Effect>) {
        let ours = self.control_head();
        let Some(peer) = self.peers.get_mut(&device) else { return };
        let theirs = peer.control.unwrap_or(ControlHead { height: 0, record: ours.record });
        if theirs == ours {
            return;
        }
        peer.control = Some(ours);
        let on_our_chain =
            theirs.height == 0 || self.control.cid_at(theirs.height) == Some(theirs.record);
        let from = if on_our_chain { theirs.height + 1 } else { 1 };
        self.send_records(device, from, effects);
    }

    /// Draws the consequences of a new control state.
    pub(crate) fn control_changed(&mut self, effects: &mut Vec<Effect>) {
        self.keys.learn(self.control.state());
        let revision = Some(self.control.revision());
        if std::mem::replace(&mut self.reforms.read_at, revision) != revision {
            self.update_voter_history();
            self.learn_reforms();
        }
        self.close_removed(effects);
        self.choose_role(effects);
        effects.push(Effect::ControlChanged);
    }

    fn close_removed(&mut self, effects: &mut Vec<Effect>) {
        if planted(Bug::RemovedStaysConnected) {
            return;
        }
        let state = self.control.state();
        let removed = |device: &DeviceId| state.device(device).is_some_and(|one| !one.is_live());
        // Who was never greeted may still show why it belongs.
        let greeted = self.peers.iter().filter(|(_, peer)| peer.was_told || peer.greeted);
        let gone: Vec<DeviceId> =
            greeted.map(|(device, _)| *device).filter(|device| removed(device)).collect();
        for device in gone {
            self.peers.remove(&device);
            self.tell_removed(device, effects);
            effects.push(Effect::Close(device, CloseReason::Revoked));
        }
    }

    /// Shows a removed device the record that removed it, and what leads there: it need not take
    /// anybody's word for it. Nothing newer is shown.
    pub(crate) fn tell_removed(&self, device: DeviceId, effects: &mut Vec<Effect>) {
        let known = self.control.state().device(&device);
        let Some(by) = known.and_then(|one| one.revoked.as_ref()).map(|one| one.record) else {
            return;
        };
        let Some(to) = self.height_of(&by) else { return };
        let chain = self.control.iter_from(to.saturating_sub(CONTROL_RECORDS_MAX as u64) + 1);
        let records = chain.take_while(|one| one.height() <= to).map(|one| one.to_bytes().into());
        effects.extend(in_messages(records).map(|message| Effect::Send(device, message)));
    }

    /// Whether events of a log up to `seq` are kept at all: of whoever is or was a device, and of
    /// adopted logs. Those of a removed device that do not count are set aside, because the order
    /// and other devices may build on them. So are those of whom only such a device let in: they
    /// may be all that is left of what a person wrote.
    pub(crate) fn may_keep(&self, log: &LogId, seq: u64) -> bool {
        belongs(self.control.state(), log, seq)
            || self.unauthorized_newcomers().contains(&log.author)
    }

    /// The signed head of every log.
    #[must_use]
    pub fn signed_log_heads(&self) -> Vec<LogHead> {
        let signed = |(log, state): (&LogId, &crate::replica::LogState)| {
            let head = state.row.held.filter(|head| head.seq == state.row.signed)?;
            Some(LogHead {
                author: log.author,
                tag: log.tag.0,
                incarnation: log.incarnation,
                seq: head.seq,
                head: head.id.0,
                forked: self.forks.is_known(log),
            })
        };
        self.logs.iter().filter_map(signed).collect()
    }

    /// The last event held of each log of a device, as far as a record has room: nobody is to stay
    /// by beginning too many. Of a log that is not named, what has its place counts all the same,
    /// and the rest is set aside.
    pub(crate) fn heads_of(&self, device: &DeviceId) -> Vec<LogHead> {
        let mut heads = self.signed_log_heads();
        heads.retain(|head| head.author == *device);
        let placed = |head: &LogHead| self.logs.get(&log_of(head)).map_or(0, |one| one.row.placed);
        // Room is made by those with all their events placed, then by others, last by forked ones.
        let needless: [&dyn Fn(&LogHead) -> bool; 3] =
            [&|head| !head.forked && placed(head) >= head.seq, &|head| !head.forked, &|_| true];
        for is_needless in needless {
            let mut surplus = heads.len().saturating_sub(LOG_HEADS_MAX);
            heads.retain(|head| {
                let goes = surplus > 0 && is_needless(head);
                surplus -= usize::from(goes);
                !goes
            });
        }
        heads
    }
}

/// Whether a record removes a device.
fn removes(record: &ControlRecord, device: &DeviceId) -> bool {
    match record.body() {
        ControlBody::RevokeDevice(revoke) => revoke.device == *device,
        ControlBody::Reform(reform) => reform.revoked.iter().any(|one| one.device == *device),
        _ => false,
    }
}

/// Whether a record was refused for lack of room alone.
fn is_full(error: &CommandError) -> bool {
    let CommandError::Control { source } = error else { return false };
    matches!(**source, ControlError::Full { .. })
}

/// Whether secrets come with a record: those of an epoch that it begins, or of the newest one, for
/// a device that it lets in, perhaps again, because it was first let in on a branch that lost.
pub(crate) fn brings_secrets(record: &ControlRecord) -> bool {
    let body = record.body();
    body.epoch().is_some()
        || matches!(body, ControlBody::AddDevice(_) | ControlBody::Adopt(_) | ControlBody::Space(_))
}

/// Whether a log up to `seq` is of a device that may or could write, or was adopted.
pub(crate) fn belongs(state: &ControlState, log: &LogId, seq: u64) -> bool {
    state.is_author(&log.author)
        || state.adopted().any(|(_, adopted)| within(&adopted.heads, log, seq))
}

fn within(heads: &[LogHead], log: &LogId, seq: u64) -> bool {
    heads.iter().any(|head| log_of(head) == *log && seq <= head.seq)
}

fn log_of(head: &LogHead) -> LogId {
    LogId { author: head.author, tag: LogTag(head.tag), incarnation: head.incarnation }
}

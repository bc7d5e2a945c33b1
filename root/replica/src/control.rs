//! [`Membership`]: the control log inside the replica, and what follows from it.
//!
//! A removed device is refused in three places: its connections (`Peers::close_removed`), its
//! events (`may_keep`, and [`crate::logs::quarantine`]), and its own writes (`may_write`).
//!
//! In this folder:
//!
//! - `open`: loading the control log from the index
//! - `command`: changes of the identity that a user or the pod requests
//! - `genesis`: founding an identity
//! - `recovery`: records signed by the recovery kit
//! - `voters`: the voters of each generation
//! - `fences`: the reforms in force, and the positions that they voided
//! - `rivals`: losing branches that may still win through a reform
//! - `side_branch`: checkpoints that commit records which are losing locally
//! - `reissue`: reissuing this device's records from a losing branch
//! - `lost_removal`: devices that remain members because their removal lost
//! - `losing_branch`: forwarding losing records to peers that need them
//! - `newcomers`: devices that only a removed device enrolled
//! - `newer_version`: records that only a later version of this program understands
//! - `sharing`: spaces, whose devices belong to several people

pub(crate) mod command;
pub(crate) mod fences;
pub(crate) mod genesis;
pub(crate) mod losing_branch;
pub(crate) mod lost_removal;
pub(crate) mod newcomers;
pub(crate) mod newer_version;
pub(crate) mod open;
pub(crate) mod recovery;
pub(crate) mod reissue;
pub(crate) mod rivals;
pub(crate) mod sharing;
pub(crate) mod side_branch;
pub(crate) mod voters;

use crate::control::losing_branch::Records;
use crate::control::newer_version::NewerRecords;
use crate::control::reissue::{Reissues, lost_epoch};
use crate::control::rivals::LosingRecord;
use crate::control::sharing::stranded::Attempts;
use crate::peers::{CONTROL_RECORDS_MAX, in_messages};
use crate::{Batch, CloseReason, CommandError, ControlHead, Effect, Order, ReplicaKeys};
use rhizome_block::{Cid, Gather};
use rhizome_cluster::{Certificate, genesis_chain};
use rhizome_identity::{
    Author, Capability, CommitError, ControlBody, ControlError, ControlLog, ControlRecord,
    ControlState, Device, DeviceId, DeviceKind, Inserted, LogHead, Role,
};
use rhizome_log::{ChainPosition, LogId, LogTag};
use serde_bytes::ByteBuf;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Who belongs to the identity: the control log, and what is derived from it.
#[cfg_attr(feature = "fuzz", derive(Clone))]
pub(crate) struct Membership {
    device: DeviceId,
    control: ControlLog,
    records: Records,
    /// Losing records that this device may have to reissue.
    reissues: Reissues,
    /// Control records that a newer version of this program wrote.
    newer_records: NewerRecords,
    /// Records that lost to the committed branch, or wait for a parent that did.
    losing: BTreeMap<Cid, LosingRecord>,
    /// Generations that two branches started: voters of both may honestly sign different entries.
    contested: BTreeSet<u64>,
    /// The base of each reform in force, by generation.
    bases: BTreeMap<u64, ChainPosition>,
    /// The voters of each generation, oldest first; several sets if they changed within it.
    voters: BTreeMap<u64, Vec<BTreeSet<DeviceId>>>,
    /// The revision of the control log from which `bases` and `voters` were derived.
    read_at: Option<u64>,
    /// The control head up to which `voters` was derived.
    voters_read_to: Option<Cid>,
    /// The control head at which no unauthorized newcomer was left to remove.
    newcomers_checked_at: Option<Cid>,
    /// Attempts to remove a space's stranded devices.
    stranded: Attempts,
}

impl Membership {
    pub(crate) fn device(&self) -> DeviceId {
        self.device
    }

    pub(crate) fn control(&self) -> &ControlLog {
        &self.control
    }

    /// The state after all records, including tentative ones.
    pub(crate) fn state(&self) -> &ControlState {
        self.control.state()
    }

    pub(crate) fn committed_state(&self) -> &ControlState {
        self.control.committed_state()
    }

    pub(crate) fn reform_bases(&self) -> &BTreeMap<u64, ChainPosition> {
        &self.bases
    }

    pub(crate) fn voter_history(&self) -> &BTreeMap<u64, Vec<BTreeSet<DeviceId>>> {
        &self.voters
    }

    /// Inserts a record, and stages it if it is valid.
    pub(crate) fn stage_control(
        &mut self,
        keys: &mut ReplicaKeys,
        order: &mut Order,
        batch: &mut Batch,
        record: ControlRecord,
        from: Option<DeviceId>,
    ) -> Result<Cid, CommandError> {
        let cid = record.cid();
        order.check_followable(self, &record, from)?;
        match self.insert_control(record, from) {
            Ok(Inserted::Known) => {}
            Ok(Inserted::Waiting { missing }) => {
                tracing::debug!(%cid, %missing, "control record is waiting for its parent");
            }
            Ok(Inserted::Placed { placed, refused, change }) => {
                let record = |cid: &Cid| self.control.record(cid).cloned();
                let left = change.left.iter().filter_map(record);
                // Peers may have written under the keys of a losing branch. A record of this device
                // ends up there if its disk had lost it.
                let beside = placed.iter().filter(|cid| !change.entered.contains(cid));
                let owed = beside.filter_map(record).filter(|record| {
                    lost_epoch(record).is_some()
                        || self.control.state().is_space()
                        || record.author() == Author::Device(self.device())
                });
                self.note_reissues(left.chain(owed).collect::<Vec<_>>());
                order.note_passing_reform(self, &change.left);
                for (cid, error) in refused {
                    tracing::warn!(%cid, %error, "refused a control record");
                }
                for cid in &placed {
                    if let Some(record) = self.control.record(cid) {
                        batch.push_record(record);
                    }
                    self.hold_secrets(keys, cid);
                }
            }
            Err(source) => return Err(CommandError::Control { source: Arc::new(source) }),
        }
        Ok(cid)
    }

    /// Inserts a record. One that lost to the committed branch is kept, because a reform may build
    /// on it.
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

    /// Learns the secrets in a record, whether its branch wins or not.
    pub(crate) fn hold_secrets(&self, keys: &mut ReplicaKeys, cid: &Cid) {
        let brings = self.control.record(cid).is_some_and(brings_secrets);
        if let Some(state) = self.control.state_after(cid).filter(|_| brings) {
            keys.hold(state);
        }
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

    /// Sends a removed device its removal and the records before it, so that it can verify them.
    /// Newer records are withheld.
    pub(crate) fn send_removal(&self, device: DeviceId, effects: &mut Vec<Effect>) {
        let known = self.control.state().device(&device);
        let Some(by) = known.and_then(|one| one.revoked.as_ref()).map(|one| one.record) else {
            return;
        };
        let Some(to) = self.height_of(&by) else { return };
        let chain = self.control.iter_from(to.saturating_sub(CONTROL_RECORDS_MAX as u64) + 1);
        let records = chain.take_while(|one| one.height() <= to).map(|one| one.to_bytes().into());
        effects.extend(in_messages(records).map(|message| Effect::Send(device, message)));
    }

    /// Whether a log's events up to `seq` are stored at all: those of current and former devices,
    /// and of adopted logs. A removed device's invalid events are quarantined, because the order
    /// and other events may refer to them. So are those of unauthorized newcomers, which may be the
    /// only copy of a user's writes.
    pub(crate) fn may_keep(&self, log: &LogId, seq: u64) -> bool {
        belongs(self.control.state(), log, seq)
            || self.unauthorized_newcomers().contains(&log.author)
    }

    /// The position before the first entry.
    pub(crate) fn order_start(&self) -> ChainPosition {
        genesis_chain(&self.control.genesis().identity_id())
    }

    /// Whether a control record and all its ancestors are known, on any branch.
    pub(crate) fn has_placed(&self, record: &Cid) -> bool {
        *record == self.control.genesis().identity_id().0 || self.control.record(record).is_some()
    }

    pub(crate) fn is_browser(&self, device: &DeviceId) -> bool {
        let device = self.control.state().device(device);
        device.is_some_and(|one| one.certificate.body().kind == DeviceKind::Browser)
    }

    /// A removed device could forge a checkpoint for a host.
    pub(crate) fn vouches_for_checkpoints(&self, author: &DeviceId) -> bool {
        self.control.state().is_live(author) && self.vouched_for_checkpoints(author)
    }

    /// Whether a device's checkpoints are trusted, or were until its removal. An app controls a
    /// browser, so only an identity's admin browser counts: it could enroll a fake pod anyway.
    pub(crate) fn vouched_for_checkpoints(&self, author: &DeviceId) -> bool {
        let state = self.control.state();
        let is_admin = state.device(author).is_some_and(|it| it.certificate.may(Capability::Admin));
        state.was_custodian(author) && (!self.is_browser(author) || is_admin && !state.is_space())
    }

    /// Whether `device`, while it has no data, may start from a checkpoint of the removed `author`.
    /// That may be the only copy, which a pod restores too when it is given the recovery kit.
    pub(crate) fn may_recover_from(&self, device: &DeviceId, author: &DeviceId) -> bool {
        !self.control.state().is_space()
            && self.is_browser(device)
            && self.was_restored(device)
            && self.vouched_for_checkpoints(author)
    }

    pub(crate) fn may_sign_releases(&self, device: &DeviceId) -> bool {
        let state = self.control.state();
        // In a space, an owner's browser has the owner's role, but an app controls it.
        state.is_custodian(device)
            && state.may(device, Capability::Admin)
            && !(state.is_space() && self.is_browser(device))
    }

    /// An owner's browser releases a space's attachments only if no owner has a pod to do that.
    pub(crate) fn may_release_attachments(&self, device: &DeviceId) -> bool {
        self.control.state().is_live(device)
            && self.was_owners_browser(device)
            && self.attesters().is_empty()
    }

    pub(crate) fn was_owners_browser(&self, device: &DeviceId) -> bool {
        let state = self.control.state();
        state.is_space() && state.was_custodian(device) && self.is_browser(device)
    }

    /// The devices that may have relayed entries between cloud peers: those with keys, unless their
    /// removal is committed here. They received no entries after that.
    pub(crate) fn carriers(&self) -> impl Iterator<Item = DeviceId> {
        let committed = self.control.committed_state();
        let may_carry = |(id, one): &(DeviceId, &Device)| {
            one.holds_keys() && committed.device(id).is_none_or(Device::is_live)
        };
        self.control.state().devices().filter(may_carry).map(|(id, _)| id)
    }

    /// Whether a sequenced range is ignored because its author was enrolled only on a losing
    /// control branch. It is sequenced again once the author is enrolled.
    pub(crate) fn is_foreign_range(&self, log: &LogId, seq: u64) -> bool {
        !belongs(self.control.committed_state(), log, seq)
    }

    /// The height of a record of the chain; the genesis has 0.
    pub(crate) fn height_of(&self, cid: &Cid) -> Option<u64> {
        if *cid == self.control.genesis().identity_id().0 {
            return Some(0);
        }
        let height = self.control.record(cid)?.height();
        (self.control.cid_at(height) == Some(*cid)).then_some(height)
    }

    /// Whether a device's attestations count, by the newest control record.
    pub(crate) fn may_attest(&self, device: &DeviceId) -> bool {
        self.control.state().attests(device)
    }

    /// The devices whose attestations count.
    pub(crate) fn attesters(&self) -> BTreeSet<DeviceId> {
        let devices = self.control.committed_state().devices();
        devices.map(|(id, _)| id).filter(|id| self.control.committed_state().attests(id)).gather()
    }

    pub(crate) fn control_head(&self) -> ControlHead {
        let state = self.control.state();
        ControlHead { height: state.height(), record: state.record() }
    }

    /// Why a non-member's connection is closed.
    pub(crate) fn refusal(&self, device: &DeviceId) -> CloseReason {
        match self.control.state().device(device) {
            Some(_) => CloseReason::Revoked,
            None => CloseReason::NotAdmitted,
        }
    }

    /// Whether a device is a member with keys.
    pub(crate) fn is_trusted(&self, device: &DeviceId) -> bool {
        self.control.state().device(device).is_some_and(|one| one.is_live() && one.holds_keys())
    }

    pub(crate) fn is_cloud_peer(&self, device: &DeviceId) -> bool {
        let device = self.control.state().device(device);
        device.is_some_and(|one| one.certificate.body().kind == DeviceKind::CloudPeer)
    }

    /// Whether this is or was a device, and holds no keys.
    pub(crate) fn is_keyless(&self, device: &DeviceId) -> bool {
        self.control.state().device(device).is_some_and(|one| !one.holds_keys())
    }

    /// Whether only this device signed a certificate.
    pub(crate) fn certified_alone(&self, certificate: &Certificate) -> bool {
        matches!(&certificate.acks[..], [(by, _)] if *by == self.device())
    }

    pub(crate) fn may_order_without(&self, lost: &BTreeSet<DeviceId>) -> bool {
        // Other voters may be planned already, but start only once the current ones commit that.
        let (voters, state) = (self.control.committed_state().voters(), self.control.state());
        let is_left = |id: &&DeviceId| !lost.contains(*id) && state.is_live(id);
        voters.iter().filter(is_left).count() > voters.len() / 2
    }

    pub(crate) fn may_write(&self, keys: &ReplicaKeys) -> Result<(), CommandError> {
        if !keys.can_read() {
            return Err(CommandError::NoKeys);
        }
        if self.control.state().role_of(&self.device()) == Some(Role::Reader) {
            return Err(CommandError::ReadOnly);
        }
        match self.control.state().device(&self.device()) {
            Some(one) if one.is_live() => Ok(()),
            Some(_) => Err(CommandError::Removed),
            None => Err(CommandError::NotAdmitted),
        }
    }

    /// Updates the voter history and the reforms, if the control log has changed.
    pub(crate) fn refresh(&mut self) {
        let revision = Some(self.control.revision());
        if std::mem::replace(&mut self.read_at, revision) != revision {
            self.update_voter_history();
            self.learn_reforms();
        }
    }

    /// Makes `record` final, and returns the records that lost to it.
    pub(crate) fn commit(&mut self, record: Cid) -> Result<Vec<ControlRecord>, CommitError> {
        Ok(self.control.commit(record)?.lost)
    }
}

/// Whether a record contains secrets: those of an epoch that it starts, or of the newest epoch for
/// a device that it enrolls, perhaps again after a losing branch.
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

pub(crate) fn log_of(head: &LogHead) -> LogId {
    LogId { author: head.author, tag: LogTag(head.tag), incarnation: head.incarnation }
}

//! One device: its keys, its log, its documents, and who listens to them.

use crate::account::Account;
use crate::attachments::Transfers;
use crate::compaction::Compaction;
use crate::damage::Damage;
use crate::durability::Here;
use crate::first_sync::FirstSync;
use crate::index::{IndexSnapshot, SavedIndex};
use crate::indexing::Indexing;
use crate::journal::StoreJournal;
use crate::links::Links;
use crate::opening::{self, OpeningError};
use crate::saved::{self, Saving};
use crate::spaces::Spaces;
use crate::views::Views;
use crate::watches::Watches;
use rhizome_api::{ApiError, Problem};
use rhizome_engine::{Done, Engine, Work};
use rhizome_identity::{
    DeviceId, DeviceKeys, DeviceKind, Genesis, IdentityId, KeyFile, OtherProtocol, RecoveryKit,
    SigningKeys,
};
use rhizome_log::Overlay;
use rhizome_replica::{Access, Effect, Founding, Input, Tick, Ticket, found};
use rhizome_request::CutOff;
use rhizome_store::{Disk, Store};
use serde::Serialize;
use std::sync::Arc;

/// Gives each step its time and its randomness.
pub type Clock<'a> = dyn FnMut() -> Tick + 'a;

/// The ticket of work that nobody waits for.
pub(crate) const NOBODY: Ticket = Ticket(0);

/// What the host keeps of an identity, besides what the replica writes to its disk.
#[derive(Clone)]
pub struct Founded {
    /// The first record, public.
    pub genesis: Vec<u8>,
    /// Secrets of this device; `docs/format/keys.md`.
    pub keys: Vec<u8>,
}

/// How a device stands to the others of its identity.
#[derive(Clone, Debug, Eq, PartialEq, Serialize)]
pub struct Standing {
    /// Whether what is written now can soon be confirmed by the devices that decide.
    pub connected: bool,
    /// Whether everything that they confirmed took effect here.
    pub current: bool,
    /// Whether everything that was written here is confirmed.
    pub settled: bool,
    /// Whether the person removed this device: it hears nothing new.
    pub removed: bool,
    /// Why, if it was removed from a space.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<&'static str>,
    /// How often somebody of the identity was caught lying, since this was opened.
    pub alarms: u64,
    /// Whether changes are missing because the storage is damaged: given up when this was opened,
    /// or waited for from other devices.
    pub damaged: bool,
    /// Whether the others go on from before the history that is left here: it must be linked again.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub overruled: bool,
    /// Whether this version is too old to apply further changes.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub outdated: bool,
    /// The names of the devices and hosts that need an update to sync with this one.
    #[serde(rename = "outdatedPeers", skip_serializing_if = "Vec::is_empty")]
    pub outdated_peers: Vec<String>,
    /// Whether the host refuses new data, because the quota is used up.
    #[serde(rename = "hostFull", skip_serializing_if = "std::ops::Not::not")]
    pub host_full: bool,
}

/// One device of an identity. Alone, it orders what it writes by itself.
pub struct Replica {
    pub(crate) genesis: Genesis,
    pub(crate) keys: DeviceKeys,
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) store: Store,
    pub(crate) engine: Engine,
    /// Whether the disk refused something, and what it holds was not read since.
    is_doubtful: bool,
    /// Whether it has given up dropping the history that peers have dropped.
    pub(crate) keeps_history: bool,
    /// What was found damaged when this was opened, and whether changes were given up for that.
    pub(crate) damage: Damage,
    pub(crate) has_given_up: bool,
    pub(crate) index: SavedIndex,
    /// What of it was saved last.
    pub(crate) saved: Saving,
    pub(crate) watches: Watches,
    pub(crate) views: Views,
    pub(crate) account: Account,
    pub(crate) spaces: Spaces,
    pub(crate) indexing: Indexing,
    pub(crate) compaction: Compaction,
    pub(crate) links: Links,
    pub(crate) first_sync: FirstSync,
    pub(crate) transfers: Transfers,
    /// How often somebody of this identity was caught lying.
    alarms: u64,
    pub(crate) tickets: u64,
    /// Counts batches and reopenings, after which waiting futures must look again.
    pub(crate) batches: u64,
}

impl Replica {
    /// Makes an identity whose first device this is. Nothing is written yet.
    pub fn found(clock: &mut Clock<'_>, name: &str, kind: DeviceKind) -> Result<Founded, ApiError> {
        let (one, other, kit) = (clock(), clock(), clock());
        let mut secrets = [0; DeviceKeys::BYTES];
        secrets[..32].copy_from_slice(&one.entropy);
        secrets[32..].copy_from_slice(&other.entropy);
        let device = DeviceKeys::from_bytes(&secrets);
        let (words, Tick { now_ms, entropy }) = (RecoveryKit::from_entropy(kit.entropy), clock());
        let founding = Founding { kit: &words, keys: &device, kind, name, entropy, now_ms };
        let genesis = found(&founding);
        let genesis = genesis.map_err(|error| ApiError::from_error(Problem::INVALID, &error))?;
        let keys = KeyFile { device, kit: Some(kit.entropy) }.to_bytes().to_vec();
        Ok(Founded { genesis: genesis.to_bytes(), keys })
    }

    /// The index that [`Replica::saved_index`] gave, if it fits what lies on `disk`.
    #[must_use]
    pub fn index(chunks: impl IntoIterator<Item = Vec<u8>>, disk: &dyn Disk) -> Option<SavedIndex> {
        saved::open(SavedIndex::default(), chunks.into_iter(), disk)
    }

    /// Opens what lies on `disk`: reads what was written since `index` was saved, or all of it.
    pub fn open(
        founded: &Founded,
        disk: Arc<dyn Disk>,
        index: Option<SavedIndex>,
        clock: &mut Clock<'_>,
    ) -> Result<Self, ApiError> {
        let damaged = |error: &(dyn std::error::Error + 'static)| {
            ApiError::from_error(Problem::DAMAGED, error)
        };
        let genesis = Genesis::from_bytes(&founded.genesis).map_err(|error| damaged(&error))?;
        genesis.verify().map_err(|error| damaged(&error))?;
        let (file, _) = KeyFile::from_bytes(&founded.keys).map_err(|error| damaged(&error))?;
        let keys = file.device;
        let index = index.unwrap_or_default();
        let saved = Saving::since(&index);
        let (store, engine, damage) =
            opening::open(&genesis, &keys, &disk, &index).map_err(|error| refused(&error))?;
        let (watches, indexing) = (Watches::default(), Indexing::default());
        let mut replica = Self {
            first_sync: FirstSync::new(engine.replica().applied().i),
            genesis,
            keys,
            disk,
            store,
            engine,
            is_doubtful: false,
            keeps_history: false,
            damage,
            has_given_up: index.knew_more,
            index,
            saved,
            watches,
            views: Views::default(),
            account: Account::new(file.kit),
            spaces: Spaces::default(),
            indexing,
            compaction: Compaction::default(),
            links: Links::default(),
            transfers: Transfers::default(),
            alarms: 0,
            tickets: 0,
            batches: 0,
        };
        replica.engine.prune_with_peers(true);
        // Both may have to write. Where the disk refuses, what is there can be read; the next write
        // tells of the disk, and the standing of the rest.
        let opened = replica.work(clock, Work::Input(Input::Opened));
        let _ = opened.and_then(|_| replica.salvage(clock));
        Ok(replica)
    }

    /// Whose device it is.
    pub fn identity(&self) -> IdentityId {
        self.genesis.identity_id()
    }

    /// With what it proves to be that device.
    pub(crate) fn signing(&self) -> SigningKeys {
        self.keys.signing.clone()
    }

    /// Which device it is.
    pub fn device(&self) -> DeviceId {
        self.keys.device_id()
    }

    /// How this device stands to the others.
    pub fn standing(&self) -> Standing {
        let replica = self.engine.replica();
        Standing {
            connected: replica.may_order(),
            current: replica.is_current(),
            settled: replica.has_settled(),
            removed: !replica.control().state().is_live(&replica.device()),
            cause: CutOff::of(replica, &replica.device())
                .filter(|it| *it != CutOff::Identity)
                .map(CutOff::cause),
            alarms: self.alarms,
            damaged: self.has_given_up || self.store.met_damage() || self.lacks_changes(),
            overruled: replica.is_overruled(),
            host_full: self.has_full_host(),
            outdated: self.look(|replica, access| matches!(replica.is_outdated(access), Ok(true)))
                || !self.peers_with(OtherProtocol::Newer).is_empty(),
            outdated_peers: (self.peers_with(OtherProtocol::Older).iter())
                .filter(|id| replica.control().state().device(id).is_some_and(|it| !it.dormant))
                .map(|id| self.peer_name(id))
                .collect(),
        }
    }

    /// What to call a device in a sentence. In a space, only members have names.
    fn peer_name(&self, id: &DeviceId) -> String {
        let replica = self.engine.replica();
        let (state, name) = (replica.control().state(), rhizome_engine::device_name(replica, id));
        match state.member_of(id) {
            Some(_) => format!("{name}’s device"),
            None if state.is_space() => "its server".to_owned(),
            None => name,
        }
    }

    /// The replica and what it decided.
    pub(crate) fn engine(&self) -> &Engine {
        &self.engine
    }

    /// The same disk, as the engine reads and writes it.
    pub(crate) const fn journal(&self) -> StoreJournal<'_> {
        StoreJournal(&self.store)
    }

    /// Looks at the replica, its rows and its blocks.
    pub(crate) fn look<T>(
        &self,
        look: impl FnOnce(&rhizome_replica::Replica, &Access<'_, '_>) -> T,
    ) -> T {
        let (mut overlay, journal) = (Overlay::new(&self.index), self.journal());
        look(self.engine.replica(), &Access { index: &mut overlay, blocks: &journal })
    }

    /// Whether no other device belongs to its identity.
    pub(crate) fn is_alone(&self) -> bool {
        let mut devices = self.engine.replica().control().state().devices();
        devices.all(|(id, device)| id == self.device() || !device.is_live())
    }

    /// A new id for a write or a command.
    pub(crate) const fn next_ticket(&mut self) -> Ticket {
        self.tickets += 1;
        Ticket(self.tickets)
    }

    /// Does one piece of work, durable when this returns, and tells whoever listens.
    pub(crate) fn work(&mut self, clock: &mut Clock<'_>, work: Work) -> Result<Done, ApiError> {
        self.work_all(clock, vec![work])
    }

    /// The same for several, as one batch.
    pub(crate) fn work_all(
        &mut self,
        clock: &mut Clock<'_>,
        work: Vec<Work>,
    ) -> Result<Done, ApiError> {
        self.batches += 1;
        self.be_certain(clock)?;
        let journal = StoreJournal(&self.store);
        match self.engine.batch(clock, &self.index, &journal, work) {
            Ok(done) => {
                let is_alarm = |effect: &&Effect| matches!(effect, Effect::Alarm(_));
                self.alarms += done.effects.iter().filter(is_alarm).count() as u64;
                self.compaction.note(&done.changes);
                self.links.perform(&done.effects);
                self.spaces.observe(self.engine.replica(), &done);
                let here = Here { index: &self.index, replica: self.engine.replica() };
                self.watches.tell(here, &done.changes)?;
                // What was asked for is done; if this fails, the next piece of work tries again.
                self.is_doubtful = self.settle_history(clock, &done.effects).is_err();
                if !self.is_doubtful {
                    let _ = self.rescue_attachments(clock);
                }
                Ok(done)
            }
            Err(error) => {
                self.is_doubtful = true;
                // If that fails, too, the next piece of work tries again.
                let _ = self.recover(clock);
                Err(refused(&error.into()))
            }
        }
    }

    /// Tells listeners what they missed in a pause. If they cannot read, the disk is read again.
    pub(crate) fn resume_watches(&mut self) {
        let here = Here { index: &self.index, replica: self.engine.replica() };
        self.is_doubtful |= self.watches.resume(here).is_err();
    }

    /// Reads the disk again, which did not keep what it had taken: a browser says only later that
    /// there is no room. Listeners hear what is gone.
    pub fn read_again(&mut self, clock: &mut Clock<'_>) -> Result<(), ApiError> {
        self.is_doubtful = true;
        self.transfers.note_refused_write();
        // The index knows what the disk never kept.
        self.index.clear();
        self.saved = Saving::default();
        self.recover(clock)
    }

    /// The index, if it is time to save it; sooner if the host `rests`. The host seals it, keeps it
    /// in place of the last one, once everything before is durable, and gives it when it opens the
    /// replica.
    pub fn saved_index(&mut self, rests: bool) -> Option<IndexSnapshot> {
        let end = self.store.end();
        // With an index that lacks changes, the next opening would not find the damage.
        if self.is_doubtful || !self.saved.is_due(&self.index, end, rests) || self.lacks_changes() {
            return None;
        }
        let packed = saved::pack(&self.index, &*self.disk)?;
        self.saved = Saving { end, lacks_fields: false };
        Some(packed)
    }

    /// Reads the disk again, if it refused something and that was not done since.
    pub(crate) fn be_certain(&mut self, clock: &mut Clock<'_>) -> Result<(), ApiError> {
        if self.is_doubtful { self.recover(clock) } else { Ok(()) }
    }

    /// After the journal was written anew. If this fails, the next piece of work tries again.
    pub(crate) fn go_on_anew(&mut self, clock: &mut Clock<'_>) -> Result<(), ApiError> {
        let reopened = self.reopen(clock, false);
        self.is_doubtful = reopened.is_err();
        reopened
    }

    /// After the disk refused: what is durable counts, and no log goes on where it was.
    fn recover(&mut self, clock: &mut Clock<'_>) -> Result<(), ApiError> {
        self.keep_history();
        self.reopen(clock, true)?;
        self.is_doubtful = false;
        Ok(())
    }
}

/// What the disk or the log refuses, in the words of the local API.
pub(crate) fn refused(error: &OpeningError) -> ApiError {
    ApiError::from_error(Problem::DISK, error)
}

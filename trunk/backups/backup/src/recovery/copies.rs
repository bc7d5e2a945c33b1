//! What copies say of a kit's identity, and what they say together.
//!
//! A backup is old and a host may lie, lag, or have been handed nothing: of two copies everything
//! is taken, and what the backup proves to be final stays so.

use super::guided::Loss;
use super::kit_keys;
use rhizome_api::device::{Device, DeviceKind};
use rhizome_api::recovery::UNNAMED;
use rhizome_api::{ApiError, Problem};
use rhizome_block::Cid;
use rhizome_cluster::Certificate;
use rhizome_engine::Checkpoint;
use rhizome_identity::{ControlLog, ControlRecord, DeviceId, Genesis, RecoveryKit};
use rhizome_log::Run;
use rhizome_node::api_error;
use rhizome_node::device_kind;
use rhizome_node::identity::control::was_lost;
use rhizome_node::peers::hosts::Hosts;
use rhizome_node::peers::identity_name;
use rhizome_replica::{Base, Fences, Manifest, PinPurpose, ReplicaKeys};
use serde_bytes::ByteBuf;
use std::collections::BTreeMap;
use std::convert::Infallible;

/// What a copy says of the kit's identity.
pub struct Found {
    /// Who belongs.
    pub control: ControlLog,
    /// The records that say so, and others that are known.
    pub records: Vec<ByteBuf>,
    /// The lists of what it keeps.
    pub manifests: Vec<(Cid, ByteBuf)>,
    /// The chunks of their long roots.
    pub root_chunks: BTreeMap<Cid, Vec<u8>>,
    /// What proves the order up to where checkpoints were made.
    pub proofs: Vec<Certificate>,
    /// Who keeps it, and where; nobody keeps a file.
    pub host: Option<(DeviceId, String)>,
    /// Where the hosts were when a backup was written.
    pub hosts: Hosts,
    /// The checkpoint that a backup has itself, whatever a host adds.
    pub of_backup: Option<Checkpoint>,
    /// The events that a backup has after its checkpoint.
    pub unconfirmed: Vec<Run>,
    /// What the user has declared permanently lost.
    pub loss: Loss,
}

impl Found {
    /// Why a host is left alone that knows that it was removed: it would take this device in all
    /// the same, and order with it from where it stopped, apart from everybody else.
    pub fn replaced(&self, keys: &ReplicaKeys) -> Option<ApiError> {
        let (host, address) = self.host.as_ref()?;
        if self.control.state().is_live(host) {
            return None;
        }
        let others = self.devices(keys).into_iter();
        let others = others.filter(|one| one.kind == DeviceKind::CloudPeer);
        let names: Vec<String> = others.map(|one| one.name).collect();
        let refused = super::catch_up::replaced(address, &names);
        let hint = refused.hint.clone().unwrap_or_default();
        Some(refused.hint(format!(
            "{hint}; or continue from this copy: restore with --incomplete, then rhizome cluster \
             reform and rhizome peer add {address}"
        )))
    }

    /// The identity's name: from the checkpoint, or else from the record that a host stores.
    pub fn name(&self, keys: &ReplicaKeys, checkpoint: Option<&Checkpoint>) -> String {
        let stored = || self.manifests.iter().find_map(|(_, it)| identity_name::open(keys, it));
        let name = checkpoint.map(|it| it.name.clone()).filter(|name| !name.is_empty());
        name.or_else(stored).unwrap_or_else(|| UNNAMED.to_owned())
    }

    /// Whether this is the device that keeps the copy.
    pub fn is_host(&self, device: &DeviceId) -> bool {
        self.host.as_ref().is_some_and(|(host, _)| host == device)
    }

    /// The devices of the identity, with the names the kit can open.
    pub fn devices(&self, keys: &ReplicaKeys) -> Vec<Device> {
        let device = |(id, one): (DeviceId, &rhizome_identity::Device)| {
            let body = one.certificate.body();
            Device {
                id: id.to_string(),
                name: keys.open_name(&body.name_sealed).unwrap_or_default(),
                kind: device_kind::to_api(body.kind),
                trusted: one.holds_keys(),
                ..Device::default()
            }
        };
        let devices = self.control.state().devices();
        devices.filter(|(_, one)| one.is_live()).map(device).collect()
    }

    /// Checks that it is of the kit. `problem` is what it is if that is not so.
    pub fn of(
        kit: &RecoveryKit,
        genesis: &[u8],
        records: Vec<ByteBuf>,
        manifests: Vec<(Cid, ByteBuf)>,
        problem: Problem,
    ) -> Result<Self, ApiError> {
        let refused =
            |error: &(dyn std::error::Error + 'static)| ApiError::from_error(problem, error);
        let genesis = Genesis::from_bytes(genesis).map_err(|error| refused(&error))?;
        genesis.verify().map_err(|error| refused(&error))?;
        if genesis.is_space() {
            let message = "this is the backup of a space, whose keys are in its identity's backup";
            let hint = "put it in the folder FILE.spaces, then verify or restore FILE";
            return Err(ApiError::new(Problem::KIT_OTHER, message).hint(hint));
        }
        if genesis.root() != kit.root().public() {
            return Err(ApiError::new(Problem::KIT_OTHER, "this copy belongs to another identity"));
        }
        let control = replay_control(genesis, &records, problem)?;
        let (unconfirmed, root_chunks) = Default::default();
        let (proofs, host, hosts) = (Vec::new(), None, Hosts::new());
        Ok(Self {
            control,
            records,
            manifests,
            root_chunks,
            proofs,
            host,
            hosts,
            of_backup: None,
            unconfirmed,
            loss: Loss::default(),
        })
    }

    /// The blocks that [`Self::newest`] needs in `root_chunks`.
    pub fn wanted_root_chunks(&self) -> Vec<Cid> {
        let manifests = self.manifests.iter().filter_map(|(_, bytes)| {
            Manifest::of_row(bytes).filter(|manifest| !manifest.root_chunks.is_empty())?;
            let manifest = Manifest::read(bytes).ok()?;
            self.control.state().device(&manifest.author)?.holds_keys().then_some(manifest)
        });
        manifests.flat_map(|manifest| manifest.root_chunks).collect()
    }

    /// The newest checkpoint that opens with these keys and lies in the order that counts.
    pub fn newest(&self, keys: &ReplicaKeys) -> Option<(Cid, Checkpoint)> {
        let opened = self.manifests.iter().filter_map(|(cid, bytes)| {
            let list = Manifest::read(bytes).ok()?;
            self.control.state().device(&list.author).filter(|one| one.holds_keys())?;
            let chunk = &mut |cid: &Cid| Ok::<_, Infallible>(self.root_chunks.get(cid).cloned());
            let Ok(list) = list.with_root(chunk);
            let is_snapshot = list.purpose == PinPurpose::Snapshot;
            Some((*cid, Checkpoint::open(keys, &list).ok().filter(|_| is_snapshot)?))
        });
        let fences = Fences::of(&self.control);
        let counting = opened.filter(|(_, one)| !fences.make_void(&one.base.seen));
        counting.max_by_key(|(_, one)| (one.base.seen.i, one.base.seen.g))
    }

    /// Leaves out the checkpoints of devices that were lost, if a host has the history that they
    /// stand for: whoever found such a device may have made them up.
    pub fn distrust_lost(&mut self, keys: &ReplicaKeys) {
        let (all, state) = (self.manifests.clone(), self.control.state());
        let is_suspect = |bytes| Manifest::read(bytes).is_ok_and(|list| was_lost(state, &list));
        self.manifests = all.iter().filter(|(_, bytes)| !is_suspect(bytes)).cloned().collect();
        if !self.has_history_from(self.newest(keys).map_or(0, |(_, one)| one.base.seen.i)) {
            self.manifests = all;
        }
    }

    /// Whether a host has the order and the changes from the place `i` on. One that was added after
    /// history was dropped names the base at which it begins among its lists.
    pub fn has_history_from(&self, i: u64) -> bool {
        let mut bases = self.manifests.iter().filter_map(|(_, bytes)| Base::read(bytes).ok());
        self.host.is_some() && bases.all(|base| base.seen.i <= i)
    }

    /// Makes final what the newest checkpoint says was: nothing that is heard later takes it back.
    pub fn settle(&mut self, kit: &RecoveryKit) {
        let keys = kit_keys(kit, &self.control);
        let Some((_, checkpoint)) = self.newest(&keys) else { return };
        if let Err(error) = self.control.commit(checkpoint.base.control) {
            tracing::warn!(%error, "cannot read the backup's device membership");
        }
        self.of_backup = Some(checkpoint);
    }

    /// Whether a host knows of a reform that went back on what the backup holds.
    pub fn is_backup_void(&self) -> bool {
        self.of_backup
            .as_ref()
            .is_some_and(|one| Fences::of(&self.control).make_void(&one.base.seen))
    }

    /// Adds what a host has, if what counts there counts where both are known; says whether.
    pub fn add(&mut self, later: Self) -> bool {
        let mut both = self.control.clone();
        for bytes in &later.records {
            // What does not hold beside the others is not the head.
            let _ = ControlRecord::from_bytes(bytes).map(|record| both.insert(record));
        }
        if both.head() != later.control.head() {
            return false;
        }
        self.control = both;
        self.records.extend(later.records);
        self.manifests.extend(later.manifests);
        self.root_chunks.extend(later.root_chunks);
        self.proofs.extend(later.proofs);
        self.host = later.host;
        true
    }

    /// Whether everything that counts in the other counts here, too.
    pub fn goes_on_from(&self, other: &ControlLog) -> bool {
        let chain = self.control.chain_from(other.state().height());
        let head = other.head();
        other.state().height() == 0 || chain.first().is_some_and(|record| record.cid() == head)
    }
}

/// Builds the control log of a copy. Backup verification uses it too, so that it rejects exactly
/// the logs that a restore would.
pub fn replay_control(
    genesis: Genesis,
    records: &[ByteBuf],
    problem: Problem,
) -> Result<ControlLog, ApiError> {
    let mut control = ControlLog::new(genesis);
    for bytes in records {
        let record =
            ControlRecord::from_bytes(bytes).map_err(|error| api_error::record(&error, problem))?;
        control.insert(record).map_err(|error| ApiError::from_error(problem, &error))?;
    }
    Ok(control)
}

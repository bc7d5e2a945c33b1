//! The identities of a pod: opening and closing them, and the one that commands speak about.
//!
//! Those of this device are open from the start. One that is hosted for others waits until somebody
//! connects, so that idle tenants cost nothing.

use crate::identity::close::close_and_wait;
use crate::identity::handle::Handle;
use crate::identity::{self, Handover, Identity, OpenIdentityError};
use crate::peers;
use crate::{Node, PodError};
use rhizome_api::ApiError;
use rhizome_channel::server_name;
use rhizome_home::clock;
use rhizome_home::{HomeError, IdentityHome, IdentityMeta};
use rhizome_identity::{DeviceKeys, DeviceKind, IdentityId, KeyFile, RecoveryKit, SigningPublic};
use rhizome_replica::{Founding, found_with_retention};
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use tokio::task::block_in_place;

/// Holders of a hosted identity that nobody uses: the pod's table, and who hears its notices.
const IDLE_HOLDERS: usize = 2;

/// So many files that it may open a host keeps from its tenants: for its index, for what those who
/// are served read and write, and for whoever runs it.
const DESCRIPTORS_KEPT: u64 = 128;

/// So many a pod keeps from its own identities: without any it would answer nobody.
const DESCRIPTORS_LEAST: u64 = 32;

/// How many an identity keeps open: its lock, and the segment that it appends to.
const DESCRIPTORS_EACH: u64 = 2;

impl Node {
    /// Makes an identity of the folder known. One of this device is opened; a hosted one waits
    /// until somebody connects, so that idle tenants cost nothing.
    pub fn admit(&self, home: &IdentityHome) -> Result<(), PodError> {
        let genesis = home.genesis()?;
        let name = server_name(&genesis.identity_id());
        self.inner.ring.index_kit(&genesis);
        self.inner.ring.add(&name, &home.keys()?.device.signing);
        let mut names = self.inner.names.write().unwrap_or_else(PoisonError::into_inner);
        names.insert(name, home.clone());
        drop(names);
        if !home.meta()?.hosted {
            self.open(home)?;
        }
        Ok(())
    }

    /// Answers nobody any more who asks for an identity.
    pub fn expel(&self, home: &IdentityHome) {
        self.forget_unserved(home);
        let mut names = self.inner.names.write().unwrap_or_else(PoisonError::into_inner);
        // Its genesis may be damaged, and tell no name.
        for (name, _) in names.extract_if(.., |_, one| one.dir() == home.dir()) {
            self.inner.ring.remove(&name);
        }
    }

    /// Forgets the index of somebody who was hosted, and is closed.
    pub fn forget_rows(&self, identity: &IdentityId) -> Result<(), PodError> {
        let forgotten = self.inner.shared.forget(identity);
        forgotten.map_err(|error| OpenIdentityError::from(error).into())
    }

    /// Opens an identity that is known, if it is not open yet.
    pub fn open(&self, home: &IdentityHome) -> Result<Arc<Identity>, PodError> {
        self.noting(home, self.open_alone(home))
    }

    /// Opens an identity that `close` has closed. Whoever asks for it meanwhile waits.
    pub fn reopen(
        &self,
        home: &IdentityHome,
        handover: Option<&Handover>,
        close: impl Future<Output = Result<(), ApiError>>,
    ) -> Result<Arc<Identity>, ApiError> {
        let id = home.genesis()?.identity_id();
        self.in_turn(id, || {
            tokio::runtime::Handle::current().block_on(close)?;
            Ok(self.noting(home, self.open_in_turn(id, home, handover))?)
        })
    }

    /// Keeps in mind whether an identity could be opened.
    fn noting<T>(&self, home: &IdentityHome, opened: Result<T, PodError>) -> Result<T, PodError> {
        match &opened {
            Ok(_) => self.forget_unserved(home),
            Err(PodError::Closing | PodError::OnOtherNode) => {}
            Err(_) if home.is_space() => {}
            Err(error) => self.note_unserved(home, error),
        }
        opened
    }

    fn open_alone(&self, home: &IdentityHome) -> Result<Arc<Identity>, PodError> {
        let id = home.genesis()?.identity_id();
        if let Some(identity) = self.find_open(&id) {
            return Ok(identity);
        }
        let turn = Arc::clone(self.openings().entry(id).or_default());
        let _alone = block_in_place(|| turn.lock().unwrap_or_else(PoisonError::into_inner));
        self.open_in_turn(id, home, None)
    }

    fn open_in_turn(
        &self,
        id: IdentityId,
        home: &IdentityHome,
        handover: Option<&Handover>,
    ) -> Result<Arc<Identity>, PodError> {
        if let Some(identity) = self.find_open(&id) {
            return Ok(identity);
        }
        if *self.inner.stop.borrow() {
            return Err(PodError::Closing);
        }
        self.forget_chosen();
        // One that stopped (its disk refused, say) gives its folder free before it opens again.
        self.opened().remove(&id);
        let shared = home.meta()?.hosted.then_some(&self.inner.shared);
        let storage = self.storage().filter(|_| shared.is_some());
        let shared = shared.or(home.is_space().then_some(&self.inner.spaces_index));
        let kept = if shared.is_some() { DESCRIPTORS_KEPT } else { DESCRIPTORS_LEAST };
        if self.has_no_more_than(kept) {
            return Err(PodError::Crowded);
        }
        let mounted = storage.map(|storage| storage.mount(self, home)).transpose()?;
        let handover = mounted.as_ref().map(|mounted| &mounted.handover).or(handover);
        let disk = mounted.as_ref().map(|mounted| &mounted.disk);
        let (identity, notices) =
            block_in_place(|| identity::open(home, shared, disk, handover, &self.inner.tasks))?;
        identity.order.may_be_far.store(self.is_reached_from_afar(), Ordering::Relaxed);
        if let Some(source) = self.features().new_block_source().filter(|_| !identity.hosted) {
            identity.file_cache.set_source(source);
        }
        if !identity.hosted {
            identity.file_cache.set_node(self);
        }
        self.opened().insert(id, Arc::clone(&identity));
        peers::attend(self.clone(), Arc::clone(&identity), notices);
        if !identity.is_space() {
            self.hooks().for_each(|hook| hook.opened(self, &identity));
        }
        self.inner.identities_moved.notify_one();
        Ok(identity)
    }

    /// Whether another hosted identity would take files that the pod itself needs.
    pub fn is_crowded(&self) -> bool {
        self.has_no_more_than(DESCRIPTORS_KEPT)
    }

    /// Whether no more descriptors are left once those identities are open that are being opened.
    fn has_no_more_than(&self, descriptors: u64) -> bool {
        let opening = {
            // Without this, the table would grow with every tenant that was ever opened.
            let mut turns = self.openings();
            turns.retain(|_, turn| Arc::strong_count(turn) > 1);
            turns.len()
        };
        rhizome_store::is_short_of_descriptors(descriptors + DESCRIPTORS_EACH * opening as u64)
    }

    /// Closes a hosted identity unless somebody holds it.
    pub fn close_if_unused(&self, id: IdentityId) -> Result<(), ApiError> {
        self.close_if(id, |one| Arc::strong_count(one) <= IDLE_HOLDERS)
    }

    /// Closes a hosted identity if it is open and `is_due`. Whoever asks for it meanwhile waits,
    /// and opens it anew.
    pub fn close_if(
        &self,
        id: IdentityId,
        is_due: impl FnOnce(&Arc<Identity>) -> bool,
    ) -> Result<(), ApiError> {
        self.in_turn(id, || {
            let mut open = self.opened();
            let is_due = open.get(&id).is_some_and(is_due);
            let Some(identity) = is_due.then(|| open.remove(&id)).flatten() else {
                return Ok(());
            };
            drop(open);
            tokio::runtime::Handle::current().block_on(close_and_wait(self, &identity))
        })
    }

    /// Does something while nobody else opens or closes an identity.
    fn in_turn<T>(&self, id: IdentityId, work: impl FnOnce() -> T) -> T {
        let turn = Arc::clone(self.openings().entry(id).or_default());
        block_in_place(|| {
            let _alone = turn.lock().unwrap_or_else(PoisonError::into_inner);
            work()
        })
    }

    /// The open identity in a folder.
    #[must_use]
    pub fn open_in(&self, home: &IdentityHome) -> Option<Arc<Identity>> {
        // As bytes: comparing paths by components is slow, and listings call this for each tenant.
        let dir = home.dir().as_os_str();
        self.opened().values().find(|open| open.home.dir().as_os_str() == dir).cloned()
    }

    /// The identity or space, if it is open.
    #[must_use]
    pub fn find_open(&self, id: &IdentityId) -> Option<Arc<Identity>> {
        self.opened().get(id).filter(|one| !one.handle.ask.is_closed()).cloned()
    }

    fn openings(&self) -> MutexGuard<'_, BTreeMap<IdentityId, Arc<Mutex<()>>>> {
        self.inner.opening.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until no identity is being opened.
    pub fn let_openings_end(&self) {
        let turns: Vec<Arc<Mutex<()>>> = self.openings().values().cloned().collect();
        rhizome_home::blocking::block_in_place(|| {
            for turn in turns {
                drop(turn.lock().unwrap_or_else(PoisonError::into_inner));
            }
        });
    }

    /// Takes an identity that was closed out of the table.
    pub fn forget(&self, identity: &IdentityId) {
        self.opened().remove(identity);
    }

    /// The identity that answers for a name on the endpoint.
    pub fn by_name(&self, name: &str) -> Option<IdentityHome> {
        let names = self.inner.names.read().unwrap_or_else(PoisonError::into_inner);
        names.get(name).cloned()
    }

    /// The served identity with a kit's public keys. Reads no files.
    #[must_use]
    pub fn by_kit(
        &self,
        recovery: SigningPublic,
        root: Option<SigningPublic>,
    ) -> Option<IdentityId> {
        self.inner.ring.by_kit(recovery).into_iter().find_map(|(identity, founder)| {
            self.by_name(&server_name(&identity))?;
            root.is_none_or(|root| root == founder).then_some(identity)
        })
    }

    pub(super) fn opened(&self) -> MutexGuard<'_, BTreeMap<IdentityId, Arc<Identity>>> {
        self.inner.open.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The open identities.
    #[must_use]
    pub fn identities(&self) -> Vec<Arc<Identity>> {
        self.opened().values().filter(|one| !one.is_space()).cloned().collect()
    }

    /// Chooses the identity that commands speak about.
    pub fn choose(&self, identity: &IdentityId) -> Result<(), HomeError> {
        self.inner.home.set_current(identity)?;
        if let Some(open) = self.find_open(identity) {
            open.handle.refuse_writes(open.home.meta()?.adopted_by.is_some());
        }
        self.forget_chosen();
        Ok(())
    }

    /// The owner's selected identity, or the only one. Handlers go through [`crate::Caller`].
    pub(crate) fn selected(&self) -> Result<Arc<Identity>, PodError> {
        // Finding it reads every identity of the folder, and every command asks for it.
        let known = self.chosen().upgrade();
        if let Some(identity) = known.filter(|one| !one.handle.ask.is_closed()) {
            return Ok(identity);
        }
        let before = *self.inner.choices.borrow();
        let identity = self.open(&self.find_chosen()?)?;
        self.remember(&identity, before);
        Ok(identity)
    }

    /// Keeps in mind which identity was found, unless another one may have been chosen since
    /// `before`, when it was looked for.
    fn remember(&self, identity: &Arc<Identity>, before: u64) {
        let mut chosen = self.chosen();
        if *self.inner.choices.borrow() == before {
            *chosen = Arc::downgrade(identity);
        }
    }

    fn chosen(&self) -> MutexGuard<'_, Weak<Identity>> {
        self.inner.chosen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Lets go of the identity that was found last: it may be another now, or closed.
    pub fn forget_chosen(&self) {
        let mut chosen = self.chosen();
        *chosen = Weak::new();
        self.inner.choices.send_modify(|choices| *choices += 1);
    }

    /// Notifies whenever the owner's selection may have changed.
    pub(crate) fn selection_changes(&self) -> tokio::sync::watch::Receiver<u64> {
        self.inner.choices.subscribe()
    }

    /// Whether the owner's selection is an identity other than this one.
    pub(crate) fn has_selected_other(&self, identity: &Handle) -> bool {
        let chosen = self.chosen().upgrade();
        if let Some(chosen) = chosen {
            return chosen.id() != identity.identity();
        }
        let before = *self.inner.choices.borrow();
        let found = self.find_chosen().and_then(|home| Ok(home.genesis()?.identity_id()));
        let Ok(found) = found else { return false };
        // Every listener asks with every change, so it is looked for once. Nobody is opened for
        // that: this one may be closed for a moment.
        if let Some(open) = self.find_open(&found) {
            self.remember(&open, before);
        }
        found != identity.identity()
    }

    /// The folder of the identity in use. One that was chosen stays so when its files are damaged:
    /// what is meant for it goes to no other.
    pub fn find_chosen(&self) -> Result<IdentityHome, PodError> {
        let all = self.inner.home.identities()?;
        let named = |id: Option<String>| {
            id.and_then(|id| all.iter().find(|home| id.ends_with(&home.folder_name())))
        };
        let mut chosen = named(self.inner.home.current());
        // Whose documents live on in another one is used there.
        for _ in 0..all.len() {
            let Some(by) = chosen.and_then(|home| home.meta().ok()?.adopted_by) else { break };
            chosen = named(Some(by));
        }
        let is_own = |meta: IdentityMeta| !meta.hosted && meta.adopted_by.is_none();
        let chosen = chosen.filter(|home| home.meta().map_or(true, is_own));
        let home = chosen.or_else(|| all.iter().find(|home| home.meta().is_ok_and(is_own)));
        home.cloned().ok_or(PodError::NoIdentity)
    }

    /// Founds an identity with this device as its first.
    pub fn create_identity(
        &self,
        name: &str,
        device_name: &str,
        kind: DeviceKind,
    ) -> Result<Arc<Identity>, PodError> {
        let entropy: [u8; 32] = clock::random();
        let kit = RecoveryKit::from_entropy(clock::random());
        let device = DeviceKeys::from_bytes(&clock::random());
        let genesis = found_with_retention(&Founding {
            kit: &kit,
            keys: &device,
            kind,
            name: device_name,
            entropy,
            now_ms: clock::now_ms(),
        })?;
        let meta = IdentityMeta {
            name: name.to_owned(),
            kit_key_id: kit.key_id().to_string(),
            ..IdentityMeta::default()
        };
        let keys = KeyFile { device, kit: Some(*kit.entropy()) };
        let home = self.inner.home.create(&genesis, &keys, &meta)?;
        // It is there from now on, so it must be answered for, whatever else fails.
        let chosen = self.choose(&genesis.identity_id());
        self.admit(&home)?;
        chosen?;
        self.open(&home)
    }
}

//! Which synced files are stored only once, or nowhere. Synced directories and backups are for the
//! caller to add.

use super::arrivals::expects_sets;
use super::directory_only::listed_by;
use super::repairs::{Corruption, corrupt_peers, is_stored};
use super::version_search::VersionSearch;
use super::{Derived, FileScans, Holders, Placement, directory_only, present_files};
use crate::Identity;
use crate::documents::totals::Totals;
use crate::identity::facts::{Facts, Member};
use crate::identity::pins;
use rhizome_api::{ApiError, DeviceKind};
use rhizome_block::Cid;
use rhizome_files::{FolderId, Version};
use rhizome_handlers::files::{Versions, all_folders};
use rhizome_home::blocking::block_in_place;
use rhizome_identity::DeviceId;
use rhizome_replica::PinSet;
use rhizome_schema::BlobRef;
use std::collections::{BTreeMap, BTreeSet};

/// The most versions that [`list_overwritten`] puts into one set.
const OVERWRITTEN_SET_MAX: usize = 1024;

/// The key of the cached result of [`count_missing`].
const MISSING: &str = "missing attachments";

/// The key of the cached result of [`count_missing_current`].
const MISSING_CURRENT: &str = "missing current attachments";

/// Where the encrypted contents of a file are.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Storage {
    /// On at least two devices.
    Redundant,
    /// Only in this pod.
    Here,
    /// Only on one cloud peer.
    OneHost,
    /// Only in one other pod.
    OnePod,
    /// On no device, for lack of room. This pod saved them from its directory.
    OwnDirectory,
    /// The same, but another pod did. That one reports if its directory no longer has them.
    OtherDirectory,
    /// On no known device, but one that has not answered may have them.
    Unknown,
    /// On no device.
    Lost,
}

/// The files that an [`Exposure`] examines, besides missing ones. All others count as redundant.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Scope {
    /// Those that are not held here.
    Remote,
    /// At least those that no other device has acknowledged. This is enough if directories have all
    /// files, and [`Exposure::has_every_file`] holds.
    Unsent,
    /// All.
    All,
}

/// The storage of one replica's files, at one moment. Building it reads manifests, but no version.
pub struct Exposure<'a> {
    identity: &'a Identity,
    facts: Facts,
    inputs: Inputs,
    /// The revision of the cached scans before anything was read.
    revision: u64,
    remote: Placement,
    /// Covers the sets held here too, if some of them have no other holder.
    all: Option<Placement>,
    /// The first blocks of the attachments that are in no set with a holder.
    missing: BTreeSet<Cid>,
    /// Those that a device has in its directory instead. They are not in `missing`.
    directory_only: BTreeMap<Cid, DeviceId>,
}

/// Everything but the index that an exposure depends on.
#[derive(Clone, PartialEq)]
struct Inputs {
    /// The id, name and kind of each device, and whether it is trusted and live.
    members: Vec<(DeviceId, String, DeviceKind, bool, bool)>,
    is_outdated: bool,
    scope: Scope,
    corruption: Corruption,
    /// The names of the devices that have not answered.
    silent: Vec<String>,
    /// Whether more sets may be offered. It is examined only if an attachment is missing.
    expects_sets: bool,
}

impl Inputs {
    async fn of(identity: &Identity, facts: &Facts, scope: Scope) -> Result<Self, ApiError> {
        let corrupt = corrupt_peers(identity);
        let is_silent = |it: &&Member| {
            let has_answered = facts.status.ready_peer(&it.id).is_some()
                || (it.trusted && facts.relay_to(&it.id).is_some())
                || (!it.trusted && corrupt.contains(&it.id));
            it.kind != DeviceKind::Browser && !has_answered
        };
        let silent = Vec::from_iter(facts.others().filter(is_silent).map(|it| it.name.clone()));
        let missing = block_in_place(|| identity.attachment_counts())?.missing;
        let expects_sets = missing == 0 || expects_sets(identity, facts).await?;
        let member = |it: &Member| (it.id, it.name.clone(), it.kind, it.trusted, it.live);
        Ok(Self {
            members: facts.members.values().map(member).collect(),
            is_outdated: facts.removed.is_some(),
            scope,
            corruption: block_in_place(|| Corruption::of(identity)),
            silent,
            expects_sets,
        })
    }
}

impl<'a> Exposure<'a> {
    /// Examines a replica. Unless `has_unsent` is set, the sets held here count as redundant.
    ///
    /// # Errors
    ///
    /// Fails if the replica is closed or its index is unreadable.
    pub async fn of(identity: &'a Identity, has_unsent: bool) -> Result<Self, ApiError> {
        let facts = Facts::of(identity).await?;
        let scope = if has_unsent { Scope::All } else { Scope::Remote };
        let inputs = Inputs::of(identity, &facts, scope).await?;
        block_in_place(|| Self::read(identity, facts, inputs))
    }

    /// The result of `derive` for the replica's exposure. It is reused until the exposure, a
    /// version or `key` changes, so `key` must contain the other inputs of `derive`.
    ///
    /// # Errors
    ///
    /// As for [`Self::of`], or if `derive` fails.
    pub async fn cached<K, T>(
        identity: &'a Identity,
        scope: Scope,
        key: K,
        derive: impl FnOnce(&Exposure<'_>) -> Result<Derived<T>, ApiError> + Send,
    ) -> Result<T, ApiError>
    where
        K: PartialEq + Send + 'static,
        T: Clone + Send + Sync + 'static,
    {
        let facts = Facts::of(identity).await?;
        let inputs = Inputs::of(identity, &facts, scope).await?;
        let key = (inputs.clone(), key);
        block_in_place(|| {
            scans(identity).get(key, || derive(&Self::read(identity, facts, inputs)?))
        })
    }

    /// Whether every attachment is intact, and either held here or on another live pod or host.
    /// It reads only totals.
    ///
    /// # Errors
    ///
    /// As for [`Self::of`].
    pub async fn has_every_file(identity: &Identity) -> Result<bool, ApiError> {
        let facts = Facts::of(identity).await?;
        let pods = || facts.others().filter(|it| it.kind != DeviceKind::Browser);
        // The files of a set without any holder are missing, unless another set has them.
        let is_covered = |by: &[DeviceId]| by.is_empty() || pods().any(|it| by.contains(&it.id));
        block_in_place(|| {
            Ok(Corruption::of(identity).is_empty()
                && identity.attachment_counts()?.missing == 0
                && identity.set_classes()?.keys().all(|it| it.is_held || is_covered(&it.holders)))
        })
    }

    fn read(identity: &'a Identity, facts: Facts, inputs: Inputs) -> Result<Self, ApiError> {
        let revision = scans(identity).revision();
        let scan = |covers_held| Placement::scan(identity, &facts, &inputs.corruption, covers_held);
        let unsent =
            (inputs.scope == Scope::Unsent).then(|| Placement::of_unsent(identity, &facts));
        let (remote, all) = match (inputs.scope, unsent.transpose()?.flatten()) {
            (_, Some(unsent)) => (Placement::default(), Some(unsent)),
            (Scope::Remote, None) => (scan(false)?, None),
            (Scope::Unsent | Scope::All, None) => (scan(false)?, Some(scan(true)?)),
        };
        let (missing, directory_only) = missing(identity, &facts)?;
        Ok(Self { identity, facts, inputs, revision, remote, all, missing, directory_only })
    }

    /// Visits the current versions of the `wanted` folders that no other device stores, and
    /// possibly others. With `or_one`, it includes those that are stored on one other device only.
    /// The same pass serves the next [`count_missing_current`].
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn each_current(
        &self,
        wanted: &[FolderId],
        or_one: bool,
        visit: &mut dyn FnMut(FolderId, &Version),
    ) -> Result<(), ApiError> {
        let here = self.all.iter().flat_map(|all| all.scarce(false));
        let scarce = self.remote.scarce(or_one).chain(here).take_while(|_| !wanted.is_empty());
        let count = pass(self.identity, &self.missing, scarce, wanted, visit)?;
        scans(self.identity).put(self.revision, MISSING_CURRENT, count);
        Ok(())
    }

    /// Whether any file may be stored in this pod only, or nowhere.
    #[must_use]
    pub fn has_files_without_peer(&self) -> bool {
        self.all.is_some() || !self.missing.is_empty() || self.remote.has_unheld()
    }

    /// Whether any file may be stored on other devices only.
    #[must_use]
    pub fn has_remote_files(&self) -> bool {
        !self.remote.is_empty()
    }

    /// Whether this device was removed, so that it no longer learns where files are.
    #[must_use]
    pub const fn is_outdated(&self) -> bool {
        self.inputs.is_outdated
    }

    /// Whether the replica has no other device.
    #[must_use]
    pub fn is_alone(&self) -> bool {
        self.facts.others().all(|it| it.kind == DeviceKind::Browser)
    }

    /// The names of the devices that have not answered.
    #[must_use]
    pub fn silent(&self) -> &[String] {
        &self.inputs.silent
    }

    /// The names of the cloud peers that have not answered.
    #[must_use]
    pub fn silent_hosts(&self) -> Vec<&str> {
        let hosts = self.facts.others().filter(|it| !it.trusted);
        hosts.filter(|it| self.silent().contains(&it.name)).map(|it| it.name.as_str()).collect()
    }

    /// Whether `name`, as a version records it, belongs to another pod of the replica.
    #[must_use]
    pub fn is_other_pod(&self, name: &str) -> bool {
        let is_pod = |it: &Member| it.trusted && it.kind != DeviceKind::Browser;
        let is_own = self.facts.members.get(&self.facts.me).is_some_and(|it| it.name == name);
        !is_own && self.facts.others().any(|it| is_pod(it) && it.name == name)
    }

    /// Whether no device has a file's contents, nor this pod's directory. It blocks.
    #[must_use]
    pub fn is_lost(&self, content: &BlobRef) -> bool {
        match self.storage(content) {
            Storage::OwnDirectory => present_files(self.identity, &[content.link]).is_empty(),
            storage => storage == Storage::Lost,
        }
    }

    /// Where one file's contents are. It may read the index.
    #[must_use]
    pub fn storage(&self, content: &BlobRef) -> Storage {
        let root = &content.link;
        let is_host = |id: DeviceId| self.facts.members.get(&id).is_some_and(|it| !it.trusted);
        let is_cached = || content.depth == 0 && is_stored(self.identity, root);
        let absent = if self.silent().is_empty() { Storage::Lost } else { Storage::Unknown };
        let author = self.directory_only.get(root);
        match self.remote.holders(root) {
            Some(Holders::Several) => Storage::Redundant,
            Some(Holders::One(id)) if is_host(id) => Storage::OneHost,
            Some(Holders::One(_)) => Storage::OnePod,
            Some(Holders::Nobody) if is_cached() => Storage::Here,
            Some(Holders::Nobody) if author == Some(&self.facts.me) => Storage::OwnDirectory,
            Some(Holders::Nobody) if author.is_some() => Storage::OtherDirectory,
            Some(Holders::Nobody) if self.remote.is_in_browser(root) => Storage::Unknown,
            Some(Holders::Nobody) => absent,
            None if self.missing.contains(root) && self.inputs.expects_sets => Storage::Unknown,
            None if self.missing.contains(root) => absent,
            None => match self.all.as_ref().and_then(|all| all.holders(root)) {
                Some(Holders::Nobody) => Storage::Here,
                _ => Storage::Redundant,
            },
        }
    }
}

/// Counts the missing attachments, except those that only old versions of files refer to. It
/// blocks, and reads the versions only if something is missing and has changed.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn count_missing_current(identity: &Identity, facts: &Facts) -> Result<u64, ApiError> {
    scans(identity).get(MISSING_CURRENT, || {
        let value = count_current(identity, &missing(identity, facts)?.0)?;
        Ok(Derived { value, is_perishable: false })
    })
}

/// Whether all of these attachments are old versions that only a directory ever had. No backup can
/// get them any more, and status has warned of that. Files of deleted folders count too. It blocks.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn are_overwritten(
    identity: &Identity,
    facts: &Facts,
    roots: &BTreeSet<Cid>,
) -> Result<bool, ApiError> {
    let directory_only = listed_by(identity, facts.me, roots, |_| true)?;
    let mut spare = super::references::only_in_deleted_folders(identity, roots)?;
    spare.append(&mut super::references::in_packs(identity, roots)?);
    Ok(roots.iter().all(|root| directory_only.contains_key(root) || spare.contains(root))
        && count_current(identity, roots)? == 0)
}

/// Lists the missing attachments as overwritten, except `elsewhere`, if all of them are old
/// versions. Call it after restoring a backup that omits only such versions. Returns their number.
///
/// # Errors
///
/// Fails if the replica is closed or its index is unreadable.
pub async fn list_overwritten(
    identity: &Identity,
    elsewhere: &BTreeSet<Cid>,
) -> Result<u64, ApiError> {
    let facts = Facts::of(identity).await?;
    let roots = &block_in_place(|| missing(identity, &facts))?.0 - elsewhere;
    if roots.is_empty() || block_in_place(|| count_current(identity, &roots))? > 0 {
        return Ok(0);
    }
    for roots in Vec::from_iter(roots.iter().copied()).chunks(OVERWRITTEN_SET_MAX) {
        let mut set = PinSet::small_files(roots.to_vec(), Vec::new());
        set.state_bytes(roots.len() as u64);
        // The read-only copy of a space refuses it.
        if let Err(error) = super::list_directory_only(identity, set).await {
            tracing::debug!(%error, "cannot list the overwritten versions");
        }
    }
    Ok(roots.len() as u64)
}

/// Counts the missing attachments, except thumbnails, text, and those that were only ever in a
/// directory. It blocks.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn count_missing(identity: &Identity, facts: &Facts) -> Result<u64, ApiError> {
    scans(identity).get(MISSING, || {
        let roots = missing(identity, facts)?.0;
        let value = (roots.len() - super::references::in_packs(identity, &roots)?.len()) as u64;
        Ok(Derived { value, is_perishable: false })
    })
}

/// Visits the current versions of a folder whose contents no device stores, or start with one of
/// the `corrupt` blocks. It blocks, and reads no version if there are none.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn each_lacking(
    identity: &Identity,
    facts: &Facts,
    folder: FolderId,
    corrupt: BTreeSet<Cid>,
    visit: &mut dyn FnMut(Version),
) -> Result<(), ApiError> {
    let (mut roots, directory_only) = missing(identity, facts)?;
    roots.extend(directory_only.into_keys().chain(corrupt));
    let search = VersionSearch::of(identity.handle.index(), roots.iter())?;
    search.each(Versions::new(identity, folder), &mut |version| {
        let is_lacking = version.content.as_ref().is_some_and(|it| roots.contains(&it.link));
        if is_lacking && version.is_current() {
            visit(version);
        }
    })
}

/// Counts the files that no device stores and only the directories of `authors` have. Old versions
/// do not count, because a directory has overwritten them. It blocks.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn count_only_in_directories(
    identity: &Identity,
    facts: &Facts,
    authors: &[DeviceId],
) -> Result<u64, ApiError> {
    let mut roots: BTreeSet<Cid> = missing(identity, facts)?.1.into_keys().collect();
    let stays = |id: DeviceId| !authors.contains(&id) && facts.others().any(|it| it.id == id);
    let theirs = listed_by(identity, facts.me, &roots, |id| authors.contains(&id))?;
    let elsewhere = listed_by(identity, facts.me, &roots, stays)?;
    roots.retain(|root| theirs.contains_key(root) && !elsewhere.contains_key(root));
    if roots.is_empty() {
        return Ok(0);
    }
    let here = present_files(identity, &Vec::from_iter(roots.iter().copied()));
    count_current(identity, &(&roots - &here))
}

fn scans(identity: &Identity) -> &FileScans {
    &identity.handle.listeners.barrier.file_scans
}

/// Counts the `missing` attachments except those that only old versions or packs refer to.
fn count_current(identity: &Identity, missing: &BTreeSet<Cid>) -> Result<u64, ApiError> {
    pass(identity, missing, std::iter::empty(), &[], &mut |_, _| {})
}

/// Like [`count_current`]. It also visits the current versions of the `wanted` folders whose
/// contents are missing or start with a `scarce` block, and possibly others.
fn pass<'a>(
    identity: &Identity,
    missing: &'a BTreeSet<Cid>,
    scarce: impl Iterator<Item = &'a Cid>,
    wanted: &[FolderId],
    visit: &mut dyn FnMut(FolderId, &Version),
) -> Result<u64, ApiError> {
    let search = VersionSearch::of(identity.handle.index(), missing.iter().chain(scarce))?;
    let (mut current, mut old) = (BTreeSet::new(), BTreeSet::new());
    for folder in all_folders(identity)? {
        let id = folder.id();
        let is_wanted = wanted.contains(&id);
        if !is_wanted && missing.is_empty() {
            continue;
        }
        search.each(Versions::new(identity, id), &mut |version| {
            if let Some(content) = &version.content
                && missing.contains(&content.link)
            {
                let is_current = version.is_current() && !folder.is_deleted();
                let roots = if is_current { &mut current } else { &mut old };
                roots.insert(content.link);
            }
            if is_wanted && version.is_current() {
                visit(id, &version);
            }
        })?;
    }
    old.append(&mut super::references::in_packs(identity, missing)?);
    Ok((missing.len() - old.difference(&current).count()) as u64)
}

/// The attachments that no device stores: those that are missing, and those in a directory.
fn missing(
    identity: &Identity,
    facts: &Facts,
) -> Result<(BTreeSet<Cid>, BTreeMap<Cid, DeviceId>), ApiError> {
    if identity.attachment_counts()?.missing == 0 {
        return Ok(Default::default());
    }
    let (index, totals) = (identity.handle.index(), Totals::of(identity, facts)?);
    let roots = || totals.each_attachment().map(|(root, _)| root);
    let kept = pins::kept_of(index, roots())?;
    let mut missing = roots().filter(|root| !kept.contains(root)).collect();
    let listed = directory_only(identity, facts, &missing)?;
    missing.retain(|root| !listed.contains_key(root));
    Ok((missing, listed))
}

//! Copies a private folder, directory or file into a folder of a space. It never writes a private
//! version.

use super::plan::{self, Original, Present, Step, mask};
use super::record::{Share, State};
use super::worker::RETRY_INTERVAL;
use super::{Progress, stall};
use crate::store::{Condition, PodStore};
use rhizome_api::ApiError;
use rhizome_files::{APP, FileId, FolderId, RelPath, UNTIL_MAX, Version};
use rhizome_folder::{Change, Store, StoreError};
use rhizome_handlers::files::{Stored, Versions, parse_scope, stored_folder};
use rhizome_home::blocking::{block_in_place, on_pool};
use rhizome_home::clock;
use rhizome_node::Identity;
use rhizome_node::listeners::changes::Changes;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Instant;
use tokio::runtime;

/// A turn ends at these limits, so that other shares get theirs, and a stop takes effect.
const TURN_STEPS_MAX: usize = 256;
const TURN_BYTES_MAX: u64 = 32 << 20;

/// Reading the versions takes at most one part in this many of the time.
const PAUSE_FACTOR: u32 = 20;

const GONE: &str = "the original is empty, or was moved or deleted; the shared files stay. \
    To continue, share it again";

/// The identity, and the space.
type Replicas<'a> = [&'a Arc<Identity>; 2];

/// The work of one share. It reads the versions again only after the private folder has changed.
pub(super) struct Copier {
    folders: [FolderId; 2],
    changes: Changes,
    is_changed: bool,
    queue: VecDeque<Step>,
    /// Whether this pod was in charge when it filled the queue.
    was_in_charge: bool,
    failure: Option<ApiError>,
    /// When the last plan ended, and the earliest time for the next.
    planned: [Instant; 2],
}

impl Copier {
    pub fn new(identity: &Identity, folder: FolderId, target: FolderId) -> Self {
        Self {
            folders: [folder, target],
            changes: Changes::open(identity, APP, folder.versions(), Arc::default()),
            is_changed: true,
            queue: VecDeque::new(),
            was_in_charge: false,
            failure: None,
            planned: [Instant::now(); 2],
        }
    }

    pub async fn turn(
        &mut self,
        share: &Share,
        path: &str,
        replicas: Replicas<'_>,
        is_in_charge: bool,
    ) -> Result<Progress, ApiError> {
        let is_retry = self.planned[0].elapsed() >= RETRY_INTERVAL;
        if std::mem::replace(&mut self.was_in_charge, is_in_charge) != is_in_charge
            || is_retry && !is_in_charge && !self.queue.is_empty()
        {
            (self.queue, self.is_changed) = (VecDeque::new(), true);
        }
        match self.changes.take() {
            Some(changed) => self.is_changed |= !changed.is_empty(),
            None => {
                block_in_place(|| drop(self.changes.snapshot()));
                self.is_changed = true;
            }
        }
        if self.queue.is_empty() && (self.is_changed || is_retry && self.failure.is_some()) {
            tokio::time::sleep_until(self.planned[1].min(self.planned[0] + RETRY_INTERVAL).into())
                .await;
            let started = Instant::now();
            self.failure = self.plan(share, path, replicas, is_in_charge).await.err();
            let now = Instant::now();
            (self.is_changed, self.planned) = (false, [now, now + (now - started) * PAUSE_FACTOR]);
        }
        match self.queue.front() {
            Some(Step::Copy { original, .. }) if !is_in_charge => {
                return Ok(Progress::Awaited(original.id.to_string()));
            }
            Some(Step::End(id)) if !is_in_charge => return Ok(Progress::Awaited(id.to_string())),
            Some(_) => {
                let failure = self.copy(share.id, replicas).await.err();
                self.failure = self.failure.take().or(failure);
            }
            None => {}
        }
        if !self.queue.is_empty() || self.is_changed {
            return Ok(Progress::More);
        }
        self.failure.clone().map_or(Ok(Progress::Done), Err)
    }

    /// Fills the queue.
    async fn plan(
        &mut self,
        share: &Share,
        path: &str,
        [identity, space]: Replicas<'_>,
        is_in_charge: bool,
    ) -> Result<(), ApiError> {
        let source = Versions::new(&**identity, self.folders[0]);
        let target = Versions::new(&**space, self.folders[1]);
        let current = current(identity, source)?.ok_or_else(|| stall(GONE))?;
        let root = root(share, path, &current, is_in_charge.then_some(identity)).await?;
        let current_files = BTreeSet::from_iter(current.iter().map(|it| it.file));
        let selected = plan::select(current, root.as_ref());
        let may_detach = is_in_charge && root.is_some();
        if selected.is_empty() {
            // A directory without a version has no id that would tell it from a later one.
            if may_detach && share.pinned.is_none() && share.state != State::Waiting {
                share.detach(identity).await?;
            }
            return Err(stall(GONE));
        }
        let present = self::current(space, target)?;
        let present = present.ok_or_else(|| stall("its folder in the space was deleted"))?;
        let selected_files = BTreeSet::from_iter(selected.iter().map(|it| it.1.file));
        let original = |(path, version): (RelPath, Version)| {
            let is_delivered = target.get(mask(share.id, version.id))? != Stored::Absent;
            Ok::<_, ApiError>(Original { version, path, is_delivered })
        };
        let originals: Result<Vec<_>, _> =
            block_in_place(|| selected.into_iter().map(original).collect());
        let present: Result<Vec<_>, _> =
            block_in_place(|| present.into_iter().map(|it| classify(share, source, it)).collect());
        let (originals, mut present) = (originals?, present?);
        let copied = Vec::from_iter(present.iter().filter_map(|it| it.original_file));
        if root.is_some() && plan::is_replaced(&copied, &selected_files, &current_files) {
            if may_detach {
                share.detach(identity).await?;
            }
            return Err(stall(GONE));
        }
        let predecessors = share.predecessors(identity)?;
        block_in_place(|| {
            inherit(&predecessors, source, &originals, &mut present)?;
            self.queue = plan::plan(share.id, originals, &present).into();
            Ok(())
        })
    }

    /// Performs the next steps. A file that fails does not hold back the others.
    async fn copy(&mut self, share: FileId, replicas: Replicas<'_>) -> Result<(), ApiError> {
        let (mut steps, mut bytes) = (Vec::new(), 0);
        while steps.len() < TURN_STEPS_MAX
            && bytes < TURN_BYTES_MAX
            && let Some(step) = self.queue.pop_front()
        {
            bytes += if let Step::Copy { original, .. } = &step { original.size } else { 0 };
            steps.push(step);
        }
        let device = Condition::of(replicas[1]).await?.device;
        let (replicas, folders) = (replicas.map(Arc::clone), self.folders);
        let runtime = runtime::Handle::current();
        on_pool(move || {
            let [source, target] = [0, 1].map(|at| {
                let replica = Arc::clone(&replicas[at]);
                PodStore::open(replica, folders[at], runtime.clone(), Arc::default())
            });
            Transfer { share, device, source, target }.run(&replicas[0], steps)
        })
        .await
    }
}

/// The path of the shared directory or file now, or `None` for the whole folder. The pod in charge
/// passes `recorder`, to pin the file and record its renames.
async fn root(
    share: &Share,
    path: &str,
    current: &[Version],
    recorder: Option<&Arc<Identity>>,
) -> Result<Option<RelPath>, ApiError> {
    let Some(root) = parse_scope(path)? else { return Ok(None) };
    let Some(file) = share.pinned else {
        if let Some((identity, found)) = recorder.zip(current.iter().find(|it| it.path == root)) {
            share.pin(identity, found.file).await?;
        }
        return Ok(Some(root));
    };
    // File managers delete by moving to a directory like `.trash`.
    let is_shown = |it: &&Version| !it.path.is_hidden() || it.path == root;
    let found = current.iter().filter(is_shown).find(|it| it.file == file);
    let found = &found.ok_or_else(|| stall(GONE))?.path;
    if let Some(identity) = recorder.filter(|_| *found != root) {
        share.follow(identity, found).await?;
    }
    Ok(Some(found.clone()))
}

fn classify(share: &Share, source: Versions<'_>, version: Version) -> Result<Present, ApiError> {
    let (is_outdated, original_file) = match source.get(mask(share.id, version.id))? {
        Stored::Version(original) => (!original.is_current(), Some(original.file)),
        Stored::Tombstone => (true, None),
        Stored::Rejected(_) | Stored::Absent => (false, None),
    };
    Ok(Present { version, is_outdated, original_file })
}

/// Marks for replacement what stopped shares copied from the files that are due. Their other copies
/// stay, like the files of members.
fn inherit(
    predecessors: &[FileId],
    source: Versions<'_>,
    originals: &[Original],
    present: &mut [Present],
) -> Result<(), ApiError> {
    let due = originals.iter().filter(|it| !it.is_delivered).map(|it| it.version.file);
    let due = BTreeSet::from_iter(due);
    for copy in present.iter_mut().filter(|it| !due.is_empty() && it.original_file.is_none()) {
        for earlier in predecessors {
            if let Stored::Version(original) = source.get(mask(*earlier, copy.version.id))?
                && due.contains(&original.file)
            {
                (copy.is_outdated, copy.original_file) = (true, Some(original.file));
            }
        }
    }
    Ok(())
}

/// The current versions of a folder, unless it is deleted or missing.
fn current(replica: &Identity, versions: Versions<'_>) -> Result<Option<Vec<Version>>, ApiError> {
    let mut found = Vec::new();
    versions.each(&mut |version| found.extend(version.ok().filter(Version::is_current)))?;
    // Read afterwards, because the mark precedes the tombstones of a purge.
    let folder = stored_folder(replica, versions.folder())?;
    Ok(folder.filter(|it| !it.is_deleted()).map(|_| found))
}

/// One batch of steps. All calls block.
struct Transfer {
    share: FileId,
    device: String,
    source: PodStore,
    target: PodStore,
}

impl Transfer {
    fn run(mut self, identity: &Identity, steps: Vec<Step>) -> Result<(), ApiError> {
        let (mut changes, mut failure) = (Vec::new(), None);
        for step in steps {
            match step {
                Step::End(id) => changes.push(Change { add: Vec::new(), end: vec![id] }),
                Step::Copy { original, path, replaces } => {
                    match self.copy(&original, path, replaces.as_deref()) {
                        Ok(change) => changes.extend(change),
                        Err(error) => {
                            failure
                                .get_or_insert(format!("cannot copy {}: {error}", original.path));
                        }
                    }
                }
            }
        }
        if Share::live(identity)?.iter().all(|it| it.id != self.share) {
            return Ok(());
        }
        self.target.commit(&changes, clock::now_ms()).map_err(|error| stall(error.to_string()))?;
        failure.map_or(Ok(()), |reason| Err(stall(reason)))
    }

    /// Encrypts the contents with the space's keys. `None` if the original has ended meanwhile.
    fn copy(
        &mut self,
        original: &Version,
        path: RelPath,
        replaces: Option<&Version>,
    ) -> Result<Option<Change>, StoreError> {
        let now = self.source.lookup(original.id)?;
        if !matches!(now, rhizome_folder::Lookup::Found(it) if it.is_current()) {
            return Ok(None);
        }
        let content = match replaces.filter(|old| old.has_same_contents(original)) {
            _ if original.size == 0 => None,
            Some(old) if old.size == original.size && self.target.can_reuse_content(old)? => {
                old.content.clone()
            }
            _ => Some(self.target.write(&path, original.size, &mut self.source.read(original)?)?),
        };
        let id = mask(self.share, original.id);
        let parents = Vec::from_iter(replaces.map(|old| old.id));
        let copy = Version {
            id,
            file: replaces.map_or(FileId(id.0), |old| old.file),
            parents: parents.clone(),
            path,
            content,
            executable: false,
            private: false,
            device: self.device.clone(),
            from_ms: clock::now_ms(),
            until_ms: UNTIL_MAX,
            ..original.clone()
        };
        Ok(Some(Change { add: vec![copy], end: parents }))
    }
}

//! Copies a private folder, directory or file into a folder of a space. It never writes a private
//! version.

use super::plan::{self, Original, Present, Step, mask};
use super::record::Share;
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
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Instant;
use tokio::runtime;

/// A turn ends at these limits, so that other shares get theirs, and a stop takes effect.
const TURN_STEPS_MAX: usize = 256;
const TURN_BYTES_MAX: u64 = 32 << 20;

/// Reading the versions takes at most one part in this many of the time.
const PAUSE_FACTOR: u32 = 20;

const GONE: &str = "the original is empty, or was moved or deleted; the shared files stay";

/// The identity, and the space.
type Replicas<'a> = [&'a Arc<Identity>; 2];

/// The work of one share. It reads the versions again only after the private folder has changed.
pub(super) struct Copier {
    folders: [FolderId; 2],
    path: String,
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
    pub fn new(identity: &Identity, (folder, path): (FolderId, &str), target: FolderId) -> Self {
        Self {
            folders: [folder, target],
            path: path.to_owned(),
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
            self.failure = self.plan(share, replicas, is_in_charge).await.err();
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
        [identity, space]: Replicas<'_>,
        is_in_charge: bool,
    ) -> Result<(), ApiError> {
        let source = Versions::new(&**identity, self.folders[0]);
        let target = Versions::new(&**space, self.folders[1]);
        let current = current(identity, source)?.ok_or_else(|| stall(GONE))?;
        let mut root = parse_scope(&self.path)?;
        if let Some(file) = share.pinned {
            // File managers delete by moving to a directory like `.trash`.
            let is_shown = |it: &&Version| !it.path.is_hidden() || Some(&it.path) == root.as_ref();
            let found = current.iter().filter(is_shown).find(|it| it.file == file);
            root = Some(found.ok_or_else(|| stall(GONE))?.path.clone());
        } else if let Some(found) = current.iter().find(|it| Some(&it.path) == root.as_ref())
            && is_in_charge
        {
            share.pin(identity, found.file).await?;
        }
        let selected = plan::select(current, root.as_ref());
        if selected.is_empty() {
            return Err(stall(GONE));
        }
        let present = self::current(space, target)?;
        let present = present.ok_or_else(|| stall("its folder in the space was deleted"))?;
        let original = |(path, version): (RelPath, Version)| {
            let is_delivered = target.get(mask(share.id, version.id))? != Stored::Absent;
            Ok(Original { version, path, is_delivered })
        };
        let classify = |version: Version| {
            let (is_outdated, original_file) = match source.get(mask(share.id, version.id))? {
                Stored::Version(original) => (!original.is_current(), Some(original.file)),
                Stored::Tombstone => (true, None),
                Stored::Rejected(_) | Stored::Absent => (false, None),
            };
            Ok(Present { version, is_outdated, original_file })
        };
        self.queue = block_in_place(|| {
            let originals = selected.into_iter().map(original).collect::<Result<_, ApiError>>()?;
            let present: Result<Vec<_>, ApiError> = present.into_iter().map(classify).collect();
            Ok::<_, ApiError>(plan::plan(share.id, originals, &present?).into())
        })?;
        Ok(())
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

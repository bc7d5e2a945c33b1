//! An account's log: a head with the newest commits, immutable pages, and a snapshot.
//!
//! One conditional write of the head commits. All functions but [`Log::cached`] block.

#[cfg(test)]
mod tests;

use super::store;
use rhizome_activity::time::{DAY_MS, HOUR_MS};
use rhizome_activity::{Address, Change, Commit, State, delivery};
use rhizome_api::{ApiError, Problem};
use rhizome_home::blocking::lock;
use rhizome_home::clock;
use rhizome_host::records::perform;
use rhizome_records::{Records, Version};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

/// Every commit rewrites the head.
const HEAD_BYTES_MAX: usize = 32 << 10;

/// Loading an account reads every page.
const PAGES_MAX: usize = 128;

/// Below this size, pages are not worth a snapshot.
const PAGE_BYTES_MIN: usize = 256 << 10;

/// Each lost race is another node's commit.
const ATTEMPTS_MAX: usize = 64;

pub(super) type Planner<'a> = &'a mut dyn FnMut(&State, u64) -> Result<Vec<Change>, ApiError>;

#[derive(Clone, Default, Deserialize, Serialize)]
struct Head {
    /// Counts the snapshots. The names of parts start with it.
    generation: u64,
    snapshot: Part,
    snapshot_ms: u64,
    pages: Vec<Part>,
    commits: Vec<Commit>,
    /// Whether this generation still contains the text of a deleted post.
    has_erased: bool,
    /// A time and the generation then. An hour later, older generations can be deleted.
    swept: (u64, u64),
    /// `None` if the account has no work; otherwise not later than its next work.
    due_ms: Option<u64>,
    /// The digest of the record of failing servers, or 0 if there is none.
    #[serde(default)]
    outages: u64,
}

#[derive(Clone, Default, Deserialize, Serialize)]
struct Part {
    name: String,
    bytes: usize,
    commits: usize,
}

#[derive(Deserialize, Serialize)]
struct Page {
    commits: Vec<Commit>,
}

/// The head that the cached state reflects.
struct Position {
    head: Head,
    version: Version,
    bytes: usize,
}

pub(super) struct Log {
    records: Arc<dyn Records>,
    prefix: String,
    /// Held during IO. `None` until the state is loaded.
    position: Mutex<Option<Position>>,
    state: Mutex<Arc<State>>,
    bytes: AtomicUsize,
}

impl Head {
    fn length(&self) -> usize {
        self.pages.iter().map(|page| page.commits).sum::<usize>() + self.commits.len()
    }

    fn page_bytes(&self) -> usize {
        self.pages.iter().map(|page| page.bytes).sum()
    }

    /// A snapshot costs at most as many bytes as the pages that it replaces, up to the page limit.
    fn is_long(&self) -> bool {
        self.pages.len() >= PAGES_MAX || self.page_bytes() > self.snapshot.bytes.max(PAGE_BYTES_MIN)
    }
}

impl Log {
    pub(super) fn new(records: Arc<dyn Records>, prefix: String) -> Self {
        let (position, state, bytes) = Default::default();
        Self { records, prefix, position, state, bytes }
    }

    /// Stores an empty account.
    pub(super) fn create(&self, address: Address) -> Result<(), ApiError> {
        let snapshot = self.write_part(0, &store::encode(&State::new(address)), 0)?;
        let head = Head { snapshot, snapshot_ms: clock::now_ms(), ..Head::default() };
        store::put(&*self.records, &self.head_key(), None, &store::encode(&head)).map(drop)
    }

    /// The state as of this node's last read or write.
    pub(super) fn cached(&self) -> Arc<State> {
        Arc::clone(&lock(&self.state))
    }

    /// The stored size of what is loaded.
    pub(super) fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }

    /// The state with every commit that any node has acknowledged.
    pub(super) fn read(&self) -> Result<Arc<State>, ApiError> {
        self.refresh(&mut lock(&self.position))?;
        Ok(self.cached())
    }

    /// When the account next has work, without loading it.
    pub(super) fn due_ms(&self) -> Result<Option<u64>, ApiError> {
        Ok(self.read_head()?.head.due_ms)
    }

    /// Commits the planned changes, if any. Returns whether they may have added work.
    pub(super) fn commit(&self, plan: Planner<'_>) -> Result<bool, ApiError> {
        let mut guard = lock(&self.position);
        for _ in 0..ATTEMPTS_MAX {
            let (position, at_ms) = (self.refresh(&mut guard)?, clock::now_ms());
            let changes = plan(&self.cached(), at_ms)?;
            if changes.is_empty() {
                return Ok(false);
            }
            let (mut head, adds_work) =
                (position.head.clone(), changes.iter().any(Change::adds_work));
            if position.bytes > HEAD_BYTES_MAX {
                let page = Page { commits: std::mem::take(&mut head.commits) };
                let bytes = store::encode(&page);
                head.pages.push(self.write_part(head.generation, &bytes, page.commits.len())?);
            }
            head.has_erased |= changes.iter().any(Change::erases);
            head.due_ms = if adds_work { Some(0) } else { head.due_ms };
            head.commits.push(Commit { at_ms, changes: changes.clone() });
            if self.replace(position, head)? {
                self.apply([Commit { at_ms, changes }]);
                if position.head.is_long()
                    && let Err(error) = self.compact(position, at_ms)
                {
                    tracing::warn!(%error, "cannot write a snapshot of a fediverse account");
                }
                return Ok(adds_work);
            }
        }
        let message = "cannot change the account: too many concurrent changes";
        Err(ApiError::new(Problem::ABORTED, message).hint("try again"))
    }

    /// The argument of the last [`Log::settle`].
    pub(super) fn outages_digest(&self) -> u64 {
        lock(&self.position).as_ref().map_or(0, |position| position.head.outages)
    }

    /// Stores when the account next has work, so that ticks need not load it until then.
    pub(super) fn settle(&self, outages: u64) -> Result<(), ApiError> {
        let mut guard = lock(&self.position);
        let position = self.refresh(&mut guard)?;
        let due_ms = delivery::next_due_ms(&self.cached());
        if (due_ms, outages) != (position.head.due_ms, position.head.outages) {
            let head = Head { due_ms, outages, ..position.head.clone() };
            self.replace(position, head)?;
        }
        Ok(())
    }

    /// Drops deleted text and expired items. Replaced parts stay for an hour, for the nodes and
    /// backups that have just read the old head.
    pub(super) fn sweep(&self, now_ms: u64) -> Result<(), ApiError> {
        let mut stored = self.read_head()?;
        let head = &stored.head;
        if head.has_erased || (head.length() > 0 && head.snapshot_ms + DAY_MS < now_ms) {
            self.compact(self.refresh(&mut lock(&self.position))?, now_ms)?;
            stored = self.read_head()?;
        }
        let (Head { generation, swept: (swept_ms, unused), .. }, mut remains) =
            (stored.head.clone(), false);
        if generation == 0 || now_ms.abs_diff(swept_ms) < HOUR_MS {
            return Ok(());
        }
        let folder = self.part_key("");
        for key in perform("list", &folder, || self.records.list(&folder))? {
            let of = key[folder.len()..].split('-').next().and_then(|it| it.parse::<u64>().ok());
            match of.unwrap_or(generation) {
                of if of < unused => perform("delete", &key, || self.records.delete(&key))?,
                of => remains |= of < generation,
            }
        }
        if remains {
            let head = store::encode(&Head { swept: (now_ms, generation), ..stored.head });
            store::put(&*self.records, &self.head_key(), Some(&stored.version), &head)?;
        }
        Ok(())
    }

    fn compact(&self, position: &mut Position, now_ms: u64) -> Result<(), ApiError> {
        let mut state = State::clone(&self.cached());
        state.expire(now_ms);
        let Head { generation, swept, due_ms, outages, .. } = position.head;
        let (generation, snapshot_ms) = (generation + 1, now_ms);
        let snapshot = self.write_part(generation, &store::encode(&state), 0)?;
        let head =
            Head { generation, snapshot, snapshot_ms, swept, due_ms, outages, ..Head::default() };
        if self.replace(position, head)? {
            *lock(&self.state) = Arc::new(state);
        }
        Ok(())
    }

    /// Applies what other nodes, or a write that seemed to fail, have added.
    fn refresh<'a>(&self, known: &'a mut Option<Position>) -> Result<&'a mut Position, ApiError> {
        let record = store::require(&*self.records, &self.head_key())?;
        if let Some(current) = known.take_if(|known| known.version == record.version) {
            return Ok(known.insert(current));
        }
        let head: Head = store::decode(&self.head_key(), &record.bytes)?;
        let is_prefix =
            |old: &&Head| old.snapshot.name == head.snapshot.name && old.length() <= head.length();
        let applied = known.as_ref().map(|known| &known.head).filter(is_prefix).map(Head::length);
        let (mut skip, mut commits) = (applied.unwrap_or(0), Vec::new());
        for page in &head.pages {
            if skip < page.commits {
                commits.extend(self.read_part::<Page>(page)?.commits.into_iter().skip(skip));
            }
            skip = skip.saturating_sub(page.commits);
        }
        commits.extend(head.commits.iter().skip(skip).cloned());
        if applied.is_some() {
            self.apply(commits);
        } else {
            let mut state: State = self.read_part(&head.snapshot)?;
            commits.into_iter().for_each(|commit| state.apply(commit));
            *lock(&self.state) = Arc::new(state);
        }
        Ok(known.insert(self.measure(head, record.version, record.bytes.len())))
    }

    fn apply(&self, commits: impl IntoIterator<Item = Commit>) {
        let mut state = lock(&self.state);
        commits.into_iter().for_each(|commit| Arc::make_mut(&mut state).apply(commit));
    }

    fn replace(&self, position: &mut Position, head: Head) -> Result<bool, ApiError> {
        let bytes = store::encode(&head);
        let written =
            store::put(&*self.records, &self.head_key(), Some(&position.version), &bytes)?;
        let Some(version) = written else { return Ok(false) };
        *position = self.measure(head, version, bytes.len());
        Ok(true)
    }

    fn measure(&self, head: Head, version: Version, bytes: usize) -> Position {
        self.bytes.store(head.snapshot.bytes + head.page_bytes() + 2 * bytes, Ordering::Relaxed);
        Position { head, version, bytes }
    }

    fn read_head(&self) -> Result<Position, ApiError> {
        let record = store::require(&*self.records, &self.head_key())?;
        let head = store::decode(&self.head_key(), &record.bytes)?;
        Ok(Position { head, version: record.version, bytes: record.bytes.len() })
    }

    fn read_part<T: DeserializeOwned>(&self, part: &Part) -> Result<T, ApiError> {
        let key = self.part_key(&part.name);
        store::decode(&key, &store::require(&*self.records, &key)?.bytes)
    }

    fn write_part(&self, generation: u64, bytes: &[u8], commits: usize) -> Result<Part, ApiError> {
        let name = format!("{generation}-{}", store::random_name());
        store::put(&*self.records, &self.part_key(&name), None, bytes)?;
        Ok(Part { name, bytes: bytes.len(), commits })
    }

    fn head_key(&self) -> String {
        format!("{}head", self.prefix)
    }

    fn part_key(&self, name: &str) -> String {
        format!("{}log/{name}", self.prefix)
    }
}

//! The pod's synced folders: their list, and one worker for each.

use crate::list::{Entry, Key, List};
use crate::worker::{self, Worker};
use rhizome_api::ApiError;
use rhizome_home::blocking::{block_in_place, lock};
use rhizome_home::json_file::JsonFile;
use rhizome_node::Node;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex};

/// The feature's state in a node.
pub(crate) struct Folders {
    file: Arc<JsonFile<List>>,
    workers: Mutex<BTreeMap<Key, Arc<Worker>>>,
    /// Held while a folder is added or removed, so that the overlap check stays true.
    editing: tokio::sync::Mutex<()>,
}

impl Folders {
    pub fn open(pod: &Path) -> Self {
        let (workers, editing) = Default::default();
        Self { file: Arc::new(JsonFile::open(pod)), workers, editing }
    }

    pub fn of(node: &Node) -> &Self {
        node.state()
    }

    /// The list's file, for readers that have no node.
    pub fn file(&self) -> Arc<JsonFile<List>> {
        Arc::clone(&self.file)
    }

    /// The list; empty if its file is unusable.
    pub fn list(&self) -> Arc<List> {
        self.file.now()
    }

    /// The list, or the reason why its file is unusable.
    pub fn checked_list(&self) -> Result<Arc<List>, ApiError> {
        self.file.check().map(|()| self.list())
    }

    pub async fn lock(&self) -> tokio::sync::MutexGuard<'_, ()> {
        self.editing.lock().await
    }

    /// Changes the list durably. Workers whose entry changed end their round early.
    pub fn change(&self, change: impl FnOnce(&mut Vec<Entry>)) -> Result<(), ApiError> {
        let before = self.list();
        block_in_place(|| self.file.change(|list| list.change(change)))?;
        let after = self.list();
        for (key, worker) in lock(&self.workers).iter() {
            if before.get(*key) != after.get(*key) {
                worker.interrupt();
            }
        }
        Ok(())
    }

    /// Changes one entry.
    pub fn update(&self, key: Key, change: impl FnOnce(&mut Entry)) -> Result<(), ApiError> {
        self.change(|entries| entries.iter_mut().find(|it| it.key == key).map_or((), change))
    }

    /// The worker of an entry, which is started if necessary.
    pub fn worker(&self, node: &Node, key: Key) -> Arc<Worker> {
        let mut workers = lock(&self.workers);
        workers.retain(|_, worker| !worker.has_ended());
        let start = || {
            let worker = Arc::new(Worker::new(key));
            node.tasks().spawn_graceful(worker::run(node.clone(), Arc::clone(&worker)));
            worker
        };
        Arc::clone(workers.entry(key).or_insert_with(start))
    }

    /// Makes every worker look at its replica again.
    pub fn wake_all(&self) {
        lock(&self.workers).values().for_each(|worker| worker.wake());
    }
}

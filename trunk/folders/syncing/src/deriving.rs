//! Derives thumbnails, previews, dates and text from the files of every folder, also of those
//! that this device does not sync. See `docs/format/derived.md`.
//!
//! - `worker`: the task of one identity or space
//! - `backlog`: the files of a folder that have no results yet
//! - `budget`: whether sync, the disk and the quota allow deriving now
//! - `original`, `child`: decoding one file in a child process
//! - `packs`: storing results
//! - `repack`: removing and merging results when versions expire

mod backlog;
mod budget;
mod child;
mod original;
mod packs;
mod repack;
mod worker;

use crate::catalog::Known;
use rhizome_api::ApiError;
use rhizome_api::folder::DerivedFiles;
use rhizome_api::format::counted;
use rhizome_api::status::Finding;
use rhizome_files::FolderId;
use rhizome_home::blocking::lock;
use rhizome_identity::IdentityId;
use rhizome_node::{Features, Identity, IdentityHook, Node, PodOptions};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};

/// The name of the check in `status`.
const CHECK: &str = "thumbnails";

/// What the task of one replica last reported, by folder.
type Reports = Mutex<BTreeMap<FolderId, DerivedFiles>>;

/// The replica of a task, and its reports, which end with it.
type Task = (Weak<Identity>, Weak<Reports>);

/// The state that all tasks of a pod share.
struct Deriving {
    /// Locked while a file is decoded, so that a pod runs one decoder at a time.
    scratch: tokio::sync::Mutex<child::Scratch>,
    tasks: Mutex<BTreeMap<IdentityId, Task>>,
}

pub(crate) fn register(features: &mut Features, options: &PodOptions) {
    let scratch = child::Scratch::open(&options.dir).into();
    features.add_state(Deriving { scratch, tasks: Mutex::default() });
    features.add_hook(Hook);
}

/// `None` for a folder without pictures, videos or documents.
pub(crate) fn status(node: &Node, known: &Known) -> Option<DerivedFiles> {
    let replica = known.replica.as_ref()?.id();
    let reports = lock(&node.state::<Deriving>().tasks).get(&replica)?.1.upgrade()?;
    lock(&reports).get(&known.folder.id()).cloned()
}

/// The open identities and spaces that have a task.
fn replicas(node: &Node) -> Vec<Arc<Identity>> {
    lock(&node.state::<Deriving>().tasks).values().filter_map(|it| it.0.upgrade()).collect()
}

/// Starts the task of a replica, unless it runs.
fn start(node: &Node, replica: &Arc<Identity>) {
    let Some(program) = node.settings().decoder.clone().filter(|_| !replica.hosted) else { return };
    let (mut tasks, weak) = (lock(&node.state::<Deriving>().tasks), Arc::downgrade(replica));
    if replica.is_closed() || tasks.get(&replica.id()).is_some_and(|it| it.0.ptr_eq(&weak)) {
        return;
    }
    let reports = Arc::default();
    tasks.insert(replica.id(), (weak, Arc::downgrade(&reports)));
    node.tasks().spawn(worker::run(node.clone(), Arc::clone(replica), program, reports));
}

struct Hook;

#[async_trait::async_trait]
impl IdentityHook for Hook {
    fn opened(&self, node: &Node, identity: &Arc<Identity>) {
        start(node, identity);
    }

    fn space_changed(&self, node: &Node, space: &Arc<Identity>) {
        start(node, space);
    }

    async fn versions_expired(
        &self,
        replica: &Arc<Identity>,
        folder: FolderId,
    ) -> Result<bool, ApiError> {
        repack::run(replica, folder).await
    }

    /// Covers the pod's other identities too, because programs are installed for all of them.
    fn warnings(&self, node: &Node, _: &Identity) -> Vec<Finding> {
        let mut waiting = BTreeMap::<_, u64>::new();
        for reports in
            lock(&node.state::<Deriving>().tasks).values().filter_map(|it| it.1.upgrade())
        {
            for missing in lock(&reports).values().flat_map(|it| it.missing_programs.clone()) {
                *waiting.entry((missing.program, missing.package)).or_default() += missing.files;
            }
        }
        let warning = |((program, package), files): ((String, String), u64)| {
            let files = counted(files, "file has", "files have");
            let detail = format!("{files} no thumbnail or text: {program} or its codec is missing");
            Finding::warning(CHECK, detail, format!("install the package {package}"))
        };
        waiting.into_iter().map(warning).collect()
    }
}

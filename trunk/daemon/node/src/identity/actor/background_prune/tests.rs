//! Writes continue during each step of a prune, and the result equals a rebuild.

use super::*;
use crate::identity::Identity;
use crate::identity::rebuild::rebuild_index;
use crate::{Node, PodOptions, snapshot};
use rhizome_block::{Block, Cid, Codec};
use rhizome_doc::{Batch, ENTRY_SPACE, Mutation, STATE_SPACES, VIEW_SPACE};
use rhizome_identity::DeviceKind;
use rhizome_log::{Index, IndexError, MemoryIndex, Overlay, Visit, WriteBatch};
use rhizome_replica::{PinPurpose, PinSet, space};
use rhizome_schema::{BlobRef, Fields, Value};
use rhizome_store::Mark;
use std::ops::Bound::{self, Excluded, Included, Unbounded};
use std::ops::{ControlFlow, Range};
use std::path::Path;
use std::sync::Mutex;
use std::time::Duration;
use tempfile::TempDir;
use tokio::sync::oneshot;

const TIMEOUT: Duration = Duration::from_secs(60);

/// A field index entry, which only an emptied index loses.
const SENTINEL: &[u8] = &[ENTRY_SPACE, 0xff];

/// Points where the worker can be paused: the scanned space, and whether the copy is complete.
const SCANNING: (u8, bool) = (VIEW_SPACE, false);
const PLANNED: (u8, bool) = (space::EVENT, false);
const COPIED: (u8, bool) = (space::LISTED, true);

type Rows = Vec<(Vec<u8>, Vec<u8>)>;

/// Pauses the first thread that arrives, until the test drops the sender that it receives.
struct Gate(Mutex<Option<oneshot::Sender<mpsc::Sender<()>>>>);

impl Gate {
    fn new() -> (Self, impl Future<Output = mpsc::Sender<()>>) {
        let (sender, arrived) = oneshot::channel();
        (Self(Mutex::new(Some(sender))), async { soon(arrived).await.unwrap() })
    }

    fn pass(&self) {
        let Some(arrived) = self.0.lock().unwrap().take() else { return };
        let (resume, resumed) = mpsc::channel();
        arrived.send(resume).unwrap();
        resumed.recv().unwrap_err();
    }
}

/// Reports the space of each scan by the worker.
struct Observed(Arc<dyn Index>, Box<dyn Fn(u8) + Send + Sync>);

impl Index for Observed {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, IndexError> {
        self.0.get(key)
    }

    fn scan(
        &self,
        from: Bound<&[u8]>,
        to: Bound<&[u8]>,
        reverse: bool,
        visit: &mut Visit<'_>,
    ) -> Result<(), IndexError> {
        if let (Included([space, ..]), Some(THREAD_NAME)) = (from, std::thread::current().name()) {
            self.1(*space);
        }
        self.0.scan(from, to, reverse, visit)
    }

    fn write(&self, batch: WriteBatch) -> Result<(), IndexError> {
        self.0.write(batch)
    }
}

async fn soon<T>(future: impl Future<Output = T>) -> T {
    tokio::time::timeout(TIMEOUT, future).await.expect("timed out")
}

async fn start(dir: &Path) -> Node {
    let options = PodOptions { dir: dir.to_owned(), ..PodOptions::default() };
    let node = Node::start(options, |_, _| ()).await.unwrap();
    node.accept_peers();
    node
}

/// Eight documents, written before, between and after two checkpoints.
async fn prunable() -> (TempDir, Node, Arc<Identity>) {
    let dir = tempfile::tempdir().unwrap();
    let node = start(dir.path()).await;
    let identity = node.create_identity("ana", "laptop", DeviceKind::Laptop).unwrap();
    for numbers in [0..4, 2..6] {
        write(&identity, numbers).await;
        snapshot::cut(&identity).await.unwrap();
    }
    write(&identity, 5..8).await;
    let mark = |overlay: &mut Overlay<'_>| {
        overlay.put(SENTINEL.to_vec(), Vec::new());
        Ok(())
    };
    identity.handle.edit(mark).await.unwrap();
    (dir, node, identity)
}

async fn write(identity: &Identity, numbers: Range<i64>) {
    for n in numbers.clone() {
        let fields = Fields::from([("v".to_owned(), Value::Int(numbers.end))]);
        let batch = Batch::new(vec![Mutation::set(format!("notes/{n}").parse().unwrap(), fields)]);
        soon(identity.handle.write("app", None, batch.to_body().unwrap())).await.unwrap();
    }
}

/// Forgets the history, and runs `meanwhile` while the worker is paused.
async fn prune_around(identity: &Identity, at: (u8, bool), meanwhile: impl Future<Output = ()>) {
    let ((gate, paused), store) = (Gate::new(), identity.handle.store().clone());
    let segment = store.end().segment;
    let observe = move |space| {
        if (space, store.end().segment > segment) == at {
            gate.pass();
        }
    };
    let index = &identity.handle.index;
    index.show(Arc::new(Observed(index.as_it_is(), Box::new(observe))));
    let (forgotten, ()) =
        tokio::join!(identity.handle.forget_history(identity.collector.imports()), async {
            let _resume = paused.await;
            meanwhile.await;
        });
    assert!(matches!(forgotten, Ok((PruneOutcome::Pruned(_), Ok(true)))), "{forgotten:?}");
}

fn scanned(index: &dyn Index, from: Bound<&[u8]>, to: Bound<&[u8]>, reverse: bool) -> Rows {
    let mut rows = Vec::new();
    let visit = &mut |key: &[u8], value: &[u8]| {
        rows.push((key.to_vec(), value.to_vec()));
        ControlFlow::Continue(())
    };
    index.scan(from, to, reverse, visit).unwrap();
    rows
}

fn rows(identity: &Identity) -> Rows {
    let mut rows = scanned(identity.handle.index(), Unbounded, Unbounded, false);
    rows.retain(|(key, _)| key != SENTINEL);
    rows
}

fn documents(identity: &Identity) -> usize {
    rows(identity).iter().filter(|(key, _)| key[0] == VIEW_SPACE).count()
}

fn was_emptied(identity: &Identity) -> bool {
    identity.handle.index().get(SENTINEL).unwrap().is_none()
}

async fn assert_equals_rebuild(node: Node, identity: Arc<Identity>) {
    let before = rows(&identity);
    let after = rows(&rebuild_index(&node, identity).unwrap());
    let only = |a: &Rows, b: &Rows| a.iter().find(|row| !b.contains(row)).cloned();
    assert_eq!((only(&before, &after), only(&after, &before)), (None, None));
    node.stop().await;
}

fn block() -> Block {
    let bytes = vec![7; 1000];
    Block { cid: Cid::of(Codec::Raw, &bytes), bytes }
}

async fn attach(identity: &Identity) {
    let (purpose, cids, blocks) = (PinPurpose::Attachment, vec![block().cid], vec![block()]);
    let set = PinSet { purpose, cut_at: None, root: Vec::new(), cids, blocks };
    soon(identity.handle.pin(set)).await.unwrap();
}

async fn has_attachment(identity: &Identity) -> bool {
    let read = identity.handle.look(|replica, access| replica.block(access, &block().cid));
    read.await.unwrap().unwrap() == Some(block().bytes)
}

fn copy_folder(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap().map(Result::unwrap) {
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        if from.is_dir() {
            copy_folder(&from, &to);
        } else if let Err(error) = std::fs::copy(&from, to) {
            assert!(!from.is_file(), "{error}");
        }
    }
}

/// Opens the files of a running pod, as a crash would leave them.
async fn documents_after_crash(dir: &Path) -> usize {
    let copy = tempfile::tempdir().unwrap();
    copy_folder(dir, copy.path());
    let node = start(copy.path()).await;
    let count = documents(&node.selected().unwrap());
    node.stop().await;
    count
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_before_the_switch_over_are_acknowledged_and_kept() {
    for at in [SCANNING, PLANNED, COPIED] {
        let (dir, node, identity) = prunable().await;
        prune_around(&identity, at, async {
            write(&identity, 3..12).await;
            attach(&identity).await;
            assert_eq!(documents_after_crash(dir.path()).await, 12);
        })
        .await;
        assert!(!was_emptied(&identity) && has_attachment(&identity).await, "{at:?}");
        assert_eq!(documents(&identity), 12);
        assert_equals_rebuild(node, identity).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_after_the_switch_over_are_acknowledged_and_kept() {
    let (dir, node, identity) = prunable().await;
    // A scan in progress delays the deletion of the old segments, which precedes the merge.
    let ((gate, paused), store) = (Gate::new(), identity.handle.store().clone());
    std::thread::spawn(move || store.visit_from(Mark::default(), &mut |_, _, _| gate.pass()));
    let resume = paused.await;
    let (outcome, ()) = tokio::join!(identity.handle.prune(true), async {
        let store = identity.handle.store().clone();
        soon(identity.handle.until(move |_| store.renewed().end().generation > 0)).await.unwrap();
        write(&identity, 3..12).await;
        assert_eq!((documents(&identity), documents_after_crash(dir.path()).await), (12, 12));
        drop(resume);
    });
    assert!(matches!(outcome, Ok(PruneOutcome::Pruned(_))) && !was_emptied(&identity));
    assert_equals_rebuild(node, identity).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_steady_writer_and_a_second_request_lose_nothing() {
    let (_dir, node, identity) = prunable().await;
    let prune = || identity.handle.prune(true);
    let (first, second, ()) = tokio::join!(prune(), prune(), write(&identity, 0..100));
    assert!(matches!((first, second), (Ok(PruneOutcome::Pruned(_)), Ok(PruneOutcome::Needed(_)))));
    assert_eq!((documents(&identity), was_emptied(&identity)), (100, false));
    assert_equals_rebuild(node, identity).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dropped_block_that_a_new_attachment_needs_is_kept() {
    let (_dir, node, identity) = prunable().await;
    identity.handle.keep(vec![block()]).await.unwrap();
    prune_around(&identity, COPIED, attach(&identity)).await;
    assert!(has_attachment(&identity).await && was_emptied(&identity));
    assert_equals_rebuild(node, identity).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_attachment_is_deleted_in_the_background_unless_a_concurrent_write_refers_to_it() {
    for refers in [false, true] {
        let (_dir, node, identity) = prunable().await;
        attach(&identity).await;
        write(&identity, 0..1).await;
        snapshot::cut(&identity).await.unwrap();
        let link = if refers { block().cid } else { Cid::of(Codec::Raw, b"other") };
        let media_type = "image/png".to_owned();
        let blob = BlobRef { link, key: [0; 32], bytes: 1, depth: 1, media_type, name: None };
        let fields = Fields::from([("file".to_owned(), blob.to_value())]);
        let batch = Batch::new(vec![Mutation::set("notes/new".parse().unwrap(), fields)]);
        prune_around(&identity, SCANNING, async {
            soon(identity.handle.write("app", None, batch.to_body().unwrap())).await.unwrap();
        })
        .await;
        assert_eq!((has_attachment(&identity).await, was_emptied(&identity)), (refers, refers));
        assert_equals_rebuild(node, identity).await;
    }
}

#[test]
fn a_split_index_reads_like_its_merged_base() {
    let fill = |numbers: Range<u16>, value: u8| {
        let key = move |space, n: u16| [&[space][..], &n.to_be_bytes()].concat();
        let spaces = (0x0f..0x19).chain([0xff]);
        let keys = spaces.flat_map(move |space| numbers.clone().map(move |n| key(space, n)));
        keys.chain([vec![space::MARK]]).map(move |key| (key, vec![value]))
    };
    let is_state = |row: &(Vec<u8>, Vec<u8>)| STATE_SPACES.contains(&row.0[0]);
    let (old, new) = (fill(0..600, 1), fill(300..900, 2));
    let (base, scratch) = (Arc::new(old.clone().collect::<MemoryIndex>()), TempDir::new().unwrap());
    let draft = SplitIndex::temporary(scratch.path());
    let changes = new.clone().map(|(key, value)| (key, Some(value))).collect();
    draft.write(WriteBatch { changes }).unwrap();
    let split = draft.over(Arc::<MemoryIndex>::clone(&base));
    let model: MemoryIndex = old.filter(is_state).chain(new.filter(|it| !is_state(it))).collect();
    let bounds: [Bound<&[u8]>; 4] =
        [Unbounded, Included(&[0x10, 1, 0]), Excluded(&[0x14]), Excluded(&[0x18, 2, 0])];
    for (from, to) in bounds.into_iter().flat_map(|from| bounds.map(|to| (from, to))) {
        for reverse in [false, true] {
            assert_eq!(scanned(&split, from, to, reverse), scanned(&model, from, to, reverse));
        }
    }
    split.write(WriteBatch { changes: vec![(vec![space::MARK], Some(vec![2]))] }).unwrap();
    split.merge().unwrap();
    assert_eq!(base.get(&[space::MARK]).unwrap(), Some(vec![1]));
    let all = |index: &dyn Index| scanned(index, Unbounded, Unbounded, false);
    assert_eq!(all(&*split.finish().unwrap()), all(&model));
}

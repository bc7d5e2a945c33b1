//! Checkpoint sync between two nodes in one process.

use crate::{Identity, Node, PodOptions, snapshot};
use rhizome_doc::{Batch, Mutation};
use rhizome_home::{Home, IdentityMeta, clock};
use rhizome_identity::{Acceptance, DeviceKeys, DeviceKind, KeyFile};
use rhizome_log::Overlay;
use rhizome_replica::{Command, Replica};
use rhizome_schema::{DocPath, Fields, Value};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;
use tempfile::TempDir;

const APP: &str = "app";
const TIMEOUT: Duration = Duration::from_secs(60);

/// Versions of one 100 kB document, enough for an offer.
const VERSIONS: usize = 50;

struct Pod {
    node: Node,
    identity: Arc<Identity>,
    _dir: TempDir,
}

async fn start(dir: &TempDir, keep_history: bool) -> Node {
    let options = PodOptions { dir: dir.path().to_owned(), keep_history, ..PodOptions::default() };
    let node = Node::start(options, |_, _| ()).await.unwrap();
    node.accept_peers();
    node
}

fn path(text: &str) -> DocPath {
    text.parse().unwrap()
}

impl Pod {
    async fn with_history() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let node = start(&dir, false).await;
        let identity = node.create_identity("ana", "laptop", DeviceKind::Laptop).unwrap();
        let pod = Self { node, identity, _dir: dir };
        for _ in 0..VERSIONS {
            pod.set("notes/long", Value::Bytes(clock::random::<100_000>().to_vec())).await;
        }
        pod
    }

    async fn set(&self, at: &str, value: Value) {
        let batch = Batch::new(vec![Mutation::set(path(at), Fields::from([("v".into(), value)]))]);
        self.identity.handle.write(APP, None, batch.to_body().unwrap()).await.unwrap();
    }

    /// Enrolls a device that knows only the genesis and this pod's address.
    async fn link(&self, keep_history: bool) -> Self {
        let (dir, keys) = (tempfile::tempdir().unwrap(), DeviceKeys::from_bytes(&clock::random()));
        let genesis = self.identity.home.genesis().unwrap();
        let acceptance = Acceptance::of(&keys, genesis.root(), DeviceKind::Phone);
        let (signature, name) = (acceptance.sign(&keys.signing), "phone".to_owned());
        self.identity.handle.command(Command::Admit { acceptance, signature, name }).await.unwrap();
        let address = vec![self.node.listening().to_string()];
        let addresses = [(self.identity.handle.device().to_string(), address)].into();
        let meta = IdentityMeta { name: "ana".to_owned(), addresses, ..IdentityMeta::default() };
        let keys = KeyFile { device: keys, kit: None };
        Home::open(dir.path()).unwrap().create(&genesis, &keys, &meta).unwrap();
        let node = start(&dir, keep_history).await;
        let identity = node.selected().unwrap();
        let end = self.identity.handle.look(|replica, _| replica.applied()).await.unwrap();
        let synced = identity.handle.until(move |replica| replica.applied().i >= end.i);
        tokio::time::timeout(TIMEOUT, synced).await.unwrap().unwrap();
        Self { node, identity, _dir: dir }
    }

    async fn finishes_backfill(&self) {
        let finished = async {
            while super::progress(&self.identity).is_some() {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        tokio::time::timeout(TIMEOUT, finished).await.unwrap();
        assert_eq!(self.identity.handle.look(Replica::standing).await.unwrap().unwrap(), None);
    }

    fn versions(&self, at: &str) -> usize {
        let handle = &self.identity.handle;
        handle.documents(APP).history(handle.index(), &path(at)).unwrap().len()
    }

    fn has(&self, at: &str) -> bool {
        let handle = &self.identity.handle;
        handle.documents(APP).get(handle.index(), &path(at)).unwrap().is_some()
    }

    /// Whether the device has the blocks of another device's checkpoint.
    async fn has_checkpoint(&self) -> bool {
        let look = self.identity.handle.look(Replica::checkpoints);
        !look.await.unwrap().unwrap().is_empty()
    }

    async fn stop(self) {
        drop(self.identity);
        self.node.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_continue_during_a_backfill() {
    let laptop = Pod::with_history().await;
    snapshot::cut(&laptop.identity).await.unwrap();
    let phone = laptop.link(false).await;
    assert!(phone.has_checkpoint().await);
    let mut written = 0;
    while super::progress(&phone.identity).is_some() {
        phone.set("notes/own", Value::Int(written as i64)).await;
        written += 1;
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    phone.finishes_backfill().await;
    assert_eq!((phone.versions("notes/long"), phone.versions("notes/own")), (VERSIONS, written));
    tokio::join!(phone.stop(), laptop.stop());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_history_overrules_a_false_checkpoint() {
    let laptop = Pod::with_history().await;
    let (handle, mut records) = (&laptop.identity.handle, Vec::new());
    let documents = handle.documents(APP);
    let mut copy = |_: &[u8], record: &[u8], _| {
        records.push(record.to_vec());
        ControlFlow::Continue(())
    };
    documents.export_committed(handle.index(), &mut copy).unwrap();
    let forge = move |overlay: &mut Overlay<'_>| {
        documents.import_committed(overlay, &path("notes/forged").key(), &records[0])
    };
    handle.edit(forge).await.unwrap();
    snapshot::cut(&laptop.identity).await.unwrap();

    let phone = laptop.link(false).await;
    assert!(phone.has_checkpoint().await);
    phone.finishes_backfill().await;
    assert!(laptop.has("notes/forged") && !phone.has("notes/forged"));
    assert_eq!(phone.versions("notes/long"), VERSIONS);
    tokio::join!(phone.stop(), laptop.stop());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pod_that_keeps_all_history_replays_it() {
    let laptop = Pod::with_history().await;
    snapshot::cut(&laptop.identity).await.unwrap();
    let phone = laptop.link(true).await;
    assert!(!phone.has_checkpoint().await);
    assert_eq!(phone.versions("notes/long"), VERSIONS);
    tokio::join!(phone.stop(), laptop.stop());
}

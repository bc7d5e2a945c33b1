//! What a checkpoint costs against the log that it stands for: the curve behind the policy that
//! says when the next one is due (`rhizome_cluster::HistoryPolicy`).
//!
//! A checkpoint is a tree of sealed blocks. One that follows another writes only the blocks that
//! changed, so what it costs depends on how many documents changed since, and hardly on how often.

use crate::documents;
use crate::measure::{count, folder_bytes, size, time};
use crate::table::Table;
use crate::world::Node;
use crate::{Outcome, Run};
use rhizome_block::Cid;
use rhizome_cluster::{History, HistoryPolicy};
use rhizome_engine::Cut;
use rhizome_identity::DeviceKind;
use std::collections::BTreeSet;
use std::time::Instant;

/// Changes of documents, one event each, between a checkpoint and the next. Fewer would fit into a
/// segment's preallocated space, and the log would seem not to grow.
const CHANGES: [u64; 3] = [1_000, 10_000, 40_000];

/// A step between documents that are changed, which no number of documents here is divisible by:
/// they lie all over the tree.
const STRIDE: u64 = 7_919;

/// A checkpoint, as far as its blocks go.
struct Checkpoint {
    blocks: BTreeSet<Cid>,
    bytes: u64,
    /// Bytes of blocks that the one before did not have.
    new_bytes: u64,
}

async fn cut(node: &Node, before: &BTreeSet<Cid>) -> Outcome<Checkpoint> {
    let reader = node.handle.clone();
    let cut = node.handle.look(move |replica, access| Cut::of(replica, access, reader.index()));
    let cut = cut.await?.ok_or("something has not taken effect yet")?;
    let (blocks, _) =
        tokio::task::spawn_blocking(move || cut.seal("bench".to_owned(), 0)).await??;
    let bytes = |known: &BTreeSet<Cid>| -> u64 {
        let new = blocks.iter().filter(|block| !known.contains(&block.cid));
        new.map(|block| block.bytes.len() as u64).sum()
    };
    let (all, new_bytes) = (bytes(&BTreeSet::new()), bytes(before));
    Ok(Checkpoint { blocks: blocks.iter().map(|block| block.cid).collect(), bytes: all, new_bytes })
}

/// Cuts a checkpoint of a library, changes some of it, cuts the next, and so on.
pub async fn run(run: &Run) -> Outcome<()> {
    let columns = ["changes", "log", "new blocks", "× log", "total size", "time", "due"];
    let documents = run.size(20_000, 2_000);
    let title = format!("Incremental checkpoint of {} documents", count(documents as f64));
    let mut table = Table::new(&title, &columns);
    let folder = run.folder()?;
    let node = Node::found(folder.path(), DeviceKind::Desktop).await?;
    let segments = node.pod.current()?.home.store_dir().join("segments");
    let mut written = documents;
    documents::write(&node.handle, 256, 0, documents, documents::set).await?;
    let (log, _) = documents::effective(&node.handle).await?.ok_or("nothing was written")?;
    documents::reach(&node.handle, log, written).await?;
    let mut last = cut(&node, &BTreeSet::new()).await?;
    for changes in CHANGES.map(|changes| run.size(changes, changes / 10)) {
        let bytes_then = folder_bytes(&segments)?;
        for n in 0..changes {
            let one = (written + n) * STRIDE % documents;
            let rank = i64::try_from(written + n)?;
            node.handle.write(documents::APP, None, documents::edit([one], rank)).await?;
        }
        written += changes;
        documents::reach(&node.handle, log, written).await?;
        let bytes = folder_bytes(&segments)?;
        let begun = Instant::now();
        let next = cut(&node, &last.blocks).await?;
        let took = begun.elapsed();
        let history = History {
            events: changes,
            bytes,
            checkpoint_bytes: last.bytes,
            bytes_then,
            attached_bytes: 0,
        };
        let is_due = HistoryPolicy::default().wants_checkpoint(&history);
        let grown = (bytes - bytes_then) as f64;
        table.row(vec![
            count(changes as f64),
            size(grown),
            size(next.new_bytes as f64),
            count(next.new_bytes as f64 / grown),
            size(next.bytes as f64),
            time(took),
            if is_due { "yes" } else { "no" }.to_owned(),
        ]);
        last = next;
    }
    table.print();
    node.pod.stop().await;
    Ok(())
}

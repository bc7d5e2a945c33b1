//! Where the disk space of a document goes, for three ways of writing it.

use crate::documents::{self, APP};
use crate::measure::{count, folder_bytes};
use crate::table::Table;
use crate::world::Node;
use crate::{Outcome, Run};
use rhizome_block::{Codec, peek_kind};
use rhizome_identity::DeviceKind;
use rhizome_store::StoreFolder;

/// Documents per event in the batched case.
const BATCH: u64 = 500;

/// Writes new documents, and prints bytes per document.
pub async fn run(run: &Run) -> Outcome<()> {
    let columns = [
        "written",
        "documents",
        "JSON",
        "bodies",
        "headers",
        "signatures, order",
        "index",
        "× JSON",
    ];
    let mut table = Table::new("Disk usage in bytes per document", &columns);
    let (many, few) = (run.size(100_000, 2_000), run.size(20_000, 500));
    let cases =
        [("by 256 writers", many, 256), ("one at a time", few, 1), ("in batches of 500", many, 0)];
    for (name, total, writers) in cases {
        let dir = run.folder()?;
        let node = Node::found(dir.path(), DeviceKind::Desktop).await?;
        if writers > 0 {
            documents::write(&node.handle, writers, 0, total, documents::set).await?;
        } else {
            for first in (0..total).step_by(BATCH as usize) {
                node.handle.write(APP, None, documents::set_all(first..first + BATCH)).await?;
            }
        }
        let ([bodies, headers], folder) =
            (event_bytes(&node)?, node.pod.current()?.home.store_dir());
        node.pod.stop().await;
        let (all, index) = (folder_bytes(&folder)?, StoreFolder::open(&folder)?.index_path());
        let (json, index) = ((0..total).map(documents::json_bytes).sum(), folder_bytes(&index)?);
        let parts = [json, bodies, headers, all - index - bodies - headers, index];
        let mut row = vec![name.to_owned(), count(total as f64)];
        row.extend(parts.map(|bytes| (bytes / total).to_string()));
        row.push(count(all as f64 / json as f64));
        table.row(row);
    }
    table.print();
    Ok(())
}

/// The bytes of all event bodies and all event headers, with their section framing.
fn event_bytes(node: &Node) -> Outcome<[u64; 2]> {
    let (store, mut totals, mut section) = (node.handle.store(), [0, 0], Vec::new());
    store.visit_from(store.start(), &mut |_, cid, bytes| {
        section.clear();
        rhizome_block::car::write_section(&mut section, &cid, bytes);
        match cid.codec() {
            Codec::Raw => totals[0] += section.len() as u64,
            _ if peek_kind(bytes) == Some("event") => totals[1] += section.len() as u64,
            _ => {}
        }
    })?;
    Ok(totals)
}

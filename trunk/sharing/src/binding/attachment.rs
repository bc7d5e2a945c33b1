//! Copies an attachment between an identity and a space. Its reference holds its key, so the
//! encrypted blocks are copied as they are and the reference stays valid.

use rhizome_api::{ApiError, Problem};
use rhizome_block::tree::{TreeRef, Walk};
use rhizome_block::{BLOCK_BYTES_MAX, Block, Link};
use rhizome_node::Identity;
use rhizome_replica::PinSet;
use rhizome_schema::BlobRef;
use rhizome_seal::open_block;
use std::collections::BTreeSet;
use std::time::Duration;

const BLOCKS_PER_ROUND: usize = 4;

/// How long to wait for blocks that only other devices have.
const FETCH_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) async fn copy(blob: &BlobRef, from: &Identity, to: &Identity) -> Result<(), ApiError> {
    let missing = || {
        let name = blob.name.as_deref().unwrap_or("(unnamed)");
        ApiError::new(Problem::PRECONDITION, format!("attachment `{name}` is not available"))
            .hint("connect a device that has it, or remove it from its document, then try again")
    };
    let link = Link { cid: blob.link, key: blob.key };
    let tree = Walk::new(TreeRef { link, bytes: blob.bytes, depth: blob.depth }, u64::MAX);
    let (mut tree, mut cids) =
        (tree.map_err(|error| missing().caused_by(&error))?, BTreeSet::new());
    while !tree.is_done() {
        let (wanted, mut blocks) = (tree.wanted(BLOCKS_PER_ROUND), Vec::new());
        let _ = tokio::time::timeout(FETCH_TIMEOUT, from.handle.want(wanted.clone())).await;
        for cid in wanted {
            let bytes = from.handle.block(cid).await?.ok_or_else(missing)?;
            let supplied = tree.supply(&cid, &bytes, &mut |link, sealed| {
                Ok(open_block(&link.cid, &link.key, sealed, BLOCK_BYTES_MAX)?)
            });
            supplied.map_err(|error| missing().caused_by(&error))?;
            blocks.extend(cids.insert(cid).then_some(Block { cid, bytes }));
        }
        while tree.next_chunk().is_some() {}
        to.handle.keep(blocks).await?;
    }
    to.handle.pin(PinSet::attachment(cids.into_iter().collect(), Vec::new())).await?;
    Ok(())
}

//! The block list of a version 2 manifest: a hash trie whose unchanged subtrees are shared.
//!
//! The shape depends only on the set of CIDs, so adding or removing one rewrites one node per
//! level. Nodes are stored like other pinned blocks and copied into index rows, so listing a set
//! reads no segments. See `docs/format/manifest.md`.

use crate::access::{Access, ReplicaError};
use crate::logs::read::read_or_report;
use crate::pins::manifest::Manifest;
use crate::rows::{self, BlockRow};
use rhizome_block::{Block, Cid, Codec, SharedSort, Version, decode, kind};
use rhizome_log::{BlockLocation, Index};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Maximum number of links in a node: 2.6 kB, so that a changed block costs few bytes.
const LINKS_MAX: usize = 64;

/// Returns the bytes of a block, or `None` if it is missing.
pub(super) type ReadBlock<'a, E> = dyn FnMut(&Cid) -> Result<Option<Vec<u8>>, E> + 'a;

kind! {
    /// Kind of an inner node of a manifest.
    pub ManifestNodeKind = "manifest-node"
}

/// An inner node of a manifest.
#[derive(Debug, Serialize, Deserialize)]
pub struct ManifestNode {
    k: ManifestNodeKind,
    v: Version<1>,
    /// Encrypted blocks (raw) and further nodes (DAG-CBOR).
    pub blocks: Vec<Cid>,
}

impl ManifestNode {
    /// Decodes a node. `None`: the bytes are not a valid node.
    #[must_use]
    pub fn read(bytes: &[u8]) -> Option<Self> {
        decode::<Self>(bytes).ok().filter(|node| node.blocks.len() <= LINKS_MAX)
    }
}

/// Everything that a manifest links, directly or through nodes.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Listing {
    /// The encrypted blocks and the nodes, each once, children before their parent.
    pub blocks: Vec<Cid>,
    /// The nodes among them that could not be read. If there are any, `blocks` is incomplete.
    pub unread: Vec<Cid>,
}

impl Listing {
    /// Follows `links`, skipping and extending `visited`.
    pub(crate) fn below<E>(
        links: &[Cid],
        visited: &mut BTreeSet<Cid>,
        read_node: &mut ReadBlock<'_, E>,
    ) -> Result<Self, E> {
        let (mut listing, mut stack) = (Self::default(), links.to_vec());
        while let Some(cid) = stack.pop() {
            if !visited.insert(cid) {
                continue;
            }
            listing.blocks.push(cid);
            if cid.codec() == Codec::DagCbor {
                match read_node(&cid)?.and_then(|bytes| ManifestNode::read(&bytes)) {
                    Some(node) => stack.extend(node.blocks),
                    None => listing.unread.push(cid),
                }
            }
        }
        listing.blocks.reverse();
        Ok(listing)
    }
}

impl Manifest {
    /// Lists the set's blocks, reading nodes with `read_node`.
    ///
    /// # Errors
    ///
    /// Returns the first error of `read_node`.
    pub fn list_with<E>(&self, read_node: &mut ReadBlock<'_, E>) -> Result<Listing, E> {
        Listing::below(&self.links(), &mut BTreeSet::new(), read_node)
    }

    /// Lists the set's blocks from this replica's nodes.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn all_blocks(&self, access: &Access<'_, '_>) -> Result<Listing, ReplicaError> {
        Ok(self.list_with(&mut |cid| access.index.get(&rows::node_key(cid)))?)
    }

    /// [`Self::all_blocks`] for callers outside the replica's task.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn all_blocks_in(&self, index: &dyn Index) -> Result<Listing, ReplicaError> {
        Ok(self.list_with(&mut |cid| index.get(&rows::node_key(cid)))?)
    }
}

/// Builds the trie over raw `cids`. Appends its nodes to `nodes` and returns the top-level links.
pub(super) fn build(mut cids: Vec<Cid>, nodes: &mut Vec<Block>) -> Vec<Cid> {
    cids.shared_sort_by_key(|cid| *cid.digest());
    cids.dedup_by_key(|cid| *cid.digest());
    links(&cids, 0, nodes)
}

/// The links of the node for `cids`, whose digests share their first `depth` hexadecimal digits.
fn links(cids: &[Cid], depth: usize, nodes: &mut Vec<Block>) -> Vec<Cid> {
    if cids.len() <= LINKS_MAX {
        return cids.to_vec();
    }
    let digit = |cid: &Cid| cid.digest()[depth / 2] >> (4 - depth % 2 * 4) & 0xf;
    let child = |group: &[Cid]| {
        let blocks = links(group, depth + 1, nodes);
        let node = ManifestNode { k: ManifestNodeKind, v: Version, blocks };
        let block = Block::encode(&node).expect("a node has a DAG-CBOR form");
        let cid = block.cid;
        nodes.push(block);
        cid
    };
    cids.chunk_by(|one, other| digit(one) == digit(other)).map(child).collect()
}

/// Writes the index rows of a durable block of a set.
pub(crate) fn index_block(
    access: &mut Access<'_, '_>,
    cid: &Cid,
    location: BlockLocation,
) -> Result<(), ReplicaError> {
    rows::put(access, rows::block_key(cid), &BlockRow { location });
    if cid.codec() == Codec::DagCbor
        && let Some(bytes) = read_or_report(access, location, cid)?
        && ManifestNode::read(&bytes).is_some()
    {
        access.index.put(rows::node_key(cid), bytes);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;
    use std::ops::Range;

    fn cids(range: Range<u32>) -> Vec<Cid> {
        range.map(|n| Cid::of(Codec::Raw, &n.to_be_bytes())).collect()
    }

    fn tree(cids: Vec<Cid>) -> (Vec<Cid>, BTreeMap<Cid, Vec<u8>>) {
        let mut nodes = Vec::new();
        let top = build(cids, &mut nodes);
        (top, nodes.into_iter().map(|node| (node.cid, node.bytes)).collect())
    }

    fn list(top: &[Cid], nodes: &BTreeMap<Cid, Vec<u8>>) -> Listing {
        let read = &mut |cid: &Cid| Ok::<_, ()>(nodes.get(cid).cloned());
        Listing::below(top, &mut BTreeSet::new(), read).unwrap()
    }

    #[test]
    fn a_tree_lists_its_blocks_and_replacing_six_costs_under_45_kb() {
        for count in [0, 64, 65, 13_000, 70_000] {
            let (top, nodes) = tree(cids(0..count));
            let listing = list(&top, &nodes);
            assert_eq!((listing.blocks.last(), listing.unread.len()), (top.last(), 0));
            let expected = cids(0..count).into_iter().chain(nodes.keys().copied());
            assert!(BTreeSet::from_iter(listing.blocks) == expected.collect());
            let next = tree(cids(6..count + 6)).1;
            let new = next.iter().filter(|(cid, _)| !nodes.contains_key(cid));
            let bytes: usize = new.map(|(_, bytes)| bytes.len()).sum();
            assert!(bytes < 45_000, "{bytes} bytes at {count} blocks");
        }
    }

    #[test]
    fn missing_and_invalid_nodes_are_reported() {
        let (top, mut nodes) = tree(cids(0..500));
        nodes.remove(&top[0]);
        nodes.insert(top[1], vec![0xa0]);
        assert_eq!(list(&top, &nodes).unread, [top[1], top[0]]);
    }

    #[test]
    fn repeated_links_are_followed_once() {
        let (mut top, mut nodes) = (cids(0..1)[0], BTreeMap::new());
        for _ in 0..100 {
            let node = ManifestNode { k: ManifestNodeKind, v: Version, blocks: vec![top; 64] };
            let block = Block::encode(&node).unwrap();
            top = block.cid;
            nodes.insert(top, block.bytes);
        }
        assert_eq!(list(&[top], &nodes).blocks.len(), 101);
    }
}

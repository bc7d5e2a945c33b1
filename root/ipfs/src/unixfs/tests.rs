//! The expected CIDs come from `ipfs add` of kubo 0.40.1 with the profile `unixfs-v1-2025`.

use super::entity::{DIRECTORY, FILE, Metadata, SIZE_MISMATCH};
use super::*;
use crate::{Block, Codec, Error, links};
use std::collections::BTreeMap;

/// Collects the blocks of a tree under construction.
#[derive(Default)]
pub(crate) struct Tree(pub BTreeMap<Cid, Vec<u8>>);

impl Tree {
    pub fn add(&mut self, (link, blocks): (Link, Vec<Block>)) -> Link {
        self.0.extend(blocks.into_iter().map(|block| (block.cid, block.bytes)));
        link
    }

    pub fn node(&mut self, (link, block): (Link, Block)) -> Link {
        self.add((link, vec![block]))
    }

    pub fn directory(&mut self, entries: &[(&str, Link)]) -> Link {
        let entries = entries.iter().map(|(name, link)| ((*name).to_owned(), *link)).collect();
        self.add(directory(&entries).unwrap())
    }

    /// Adds a file with one chunk per byte.
    pub fn chunked(&mut self, bytes: &[u8]) -> Link {
        let mut builder = FileBuilder::default();
        let leaves = bytes.iter().map(|byte| builder.push(vec![*byte])).collect();
        let link = self.add(builder.finish());
        self.add((link, leaves))
    }
}

#[test]
fn a_folder_has_the_cid_that_kubo_computes() {
    let mut tree = Tree::default();
    let entries = [
        ("empty", tree.directory(&[])),
        ("zero", tree.add(file(b""))),
        ("é x.txt", tree.add(file(b"hello"))),
        ("link", tree.node(symlink("zero"))),
        ("one", tree.add(file(&vec![7; CHUNK_BYTES]))),
        ("two", tree.add(file(&vec![7; CHUNK_BYTES + 1]))),
    ];
    let root = tree.directory(&entries).cid;
    assert_eq!(root.to_string(), "bafybeihfik6557vhj5qmamgd5o73qjqamu2jwvvh6xjmqr6stsqpd6ytzi");
    let kind = |path: &str| stat(&tree.0, resolve(&tree.0, root, &path.parse()?)?);
    assert_eq!(kind("two"), Ok(Kind::File { bytes: CHUNK_BYTES as u64 + 1 }));
    assert_eq!(kind("/empty/"), Ok(Kind::Directory));
    assert_eq!(kind("link"), Ok(Kind::Symlink { target: "zero".into() }));
    assert_eq!(kind("empty/a"), Err(Error::NotFound { name: "a".into() }));
    assert_eq!(kind("two/a"), Err(Error::NotDirectory));
    assert!(matches!(kind("empty/../two"), Err(Error::Malformed { .. })));
}

#[test]
fn sharding_starts_one_byte_above_the_threshold() {
    for (last_name_bytes, sharded, expected) in [
        (95, false, "bafybeib7zoiryvaeugfftqonu3ogsu252yjviy64c2fmyid2xv2yrvjula"),
        (96, true, "bafybeieokfeox5omxkqqyyczamrlj7psjsaojhyu6ocbo5on5oou7sydhy"),
    ] {
        let mut tree = Tree::default();
        let link = tree.add(file(b"x"));
        let names = (0..2620).map(|n| format!("{n:056}")).chain(["z".repeat(last_name_bytes)]);
        let entries = names.map(|name| (name, link)).collect();
        let root = tree.add(directory(&entries).unwrap()).cid;
        assert_eq!((root.to_string().as_str(), tree.0.len() > 2), (expected, sharded));
        assert!(list(&tree.0, root).unwrap() == entries);
        for name in entries.keys().step_by(300) {
            assert_eq!(resolve(&tree.0, root, &name.parse().unwrap()), Ok(link.cid));
            assert!(resolve(&tree.0, root, &name[1..].parse().unwrap()).is_err());
        }
    }
}

#[test]
fn a_file_with_two_levels_matches_kubo_and_reads_by_range() {
    let bytes: Vec<u8> = (0..1025).map(|n| (n % 251) as u8).collect();
    let mut tree = Tree::default();
    let root = tree.chunked(&bytes).cid;
    assert_eq!(root.to_string(), "bafybeiajxiysslmte4h2qcwy2iliujymgl5o3eynwx4xc53hnu6xdwglnq");
    assert_eq!(read(&tree.0, root, 0..u64::MAX).unwrap(), bytes);
    assert_eq!(read(&tree.0, root, 1020..1025).unwrap(), bytes[1020..]);
    assert_eq!(read(&tree.0, root, 2000..3000), Ok(Vec::new()));
}

#[test]
fn malformed_nodes_are_rejected() {
    let mut tree = Tree::default();
    let leaf = tree.add(file(b"abc"));
    for names in [&[".."][..], &["a/b"], &[""], &["a", "a"]] {
        let links = names.iter().map(|name| ((*name).to_owned(), leaf)).collect();
        let root = tree.node(Metadata::of(DIRECTORY).with_links(links)).cid;
        assert!(matches!(list(&tree.0, root), Err(Error::Malformed { .. })), "{names:?}");
    }
    for block_sizes in [vec![3], vec![3, 4], vec![3, u64::MAX]] {
        let metadata = Metadata { block_sizes, ..Metadata::of(FILE) };
        let root = tree.node(metadata.with_links(vec![(String::new(), leaf); 2])).cid;
        assert_eq!(read(&tree.0, root, 0..9), Err(SIZE_MISMATCH));
    }
    // Empty links, a repeated data field, and an unknown field.
    for bytes in [[0x12, 0, 0x12, 0], [0x0a, 0, 0x0a, 0], [0x0a, 0, 0x18, 1]] {
        assert!(links(&Cid::of(Codec::DagPb, &bytes), &bytes).is_err());
    }
}

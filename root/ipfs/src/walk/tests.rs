//! Selections and limits on small trees.

use super::*;
use crate::unixfs::file;
use crate::unixfs::tests::Tree;
use crate::{Block, Source};

/// The selected blocks in order: the content of a leaf, and `+` for any other block.
fn selected(tree: &Tree, root: Cid, selection: Selection) -> Result<String, Error> {
    let duplicates = selection.duplicates;
    let mut walk = Walk::new(root, selection, Limits { links: 1000, ..Limits::default() });
    let mut text = String::new();
    while let Some(cid) = walk.wanted() {
        let bytes = tree.0.block(&cid)?;
        if walk.feed(&bytes)? || duplicates {
            text += if cid.codec() == Codec::Raw { str::from_utf8(&bytes).unwrap() } else { "+" };
        }
    }
    Ok(text)
}

#[test]
fn scopes_and_ranges_select_blocks_depth_first() {
    let mut tree = Tree::default();
    let entries = [("f", tree.chunked(b"abcad")), ("g", tree.add(file(b"z")))];
    let root = tree.directory(&entries).cid;
    for (path, scope, bytes, duplicates, expected) in [
        ("", Scope::All, "", false, "++abcdz"),
        ("", Scope::All, "", true, "++abcadz"),
        ("", Scope::Entity, "0:1", false, "+"),
        ("f", Scope::Block, "", false, "++"),
        ("f", Scope::Entity, "", false, "++abcd"),
        ("f", Scope::Entity, "1:2", false, "++bc"),
        ("f", Scope::Entity, "-2:*", false, "++ad"),
        ("f", Scope::Entity, "-99:-3", false, "++abc"),
        ("f", Scope::Entity, "3:-1", false, "++ad"),
        ("f", Scope::Entity, "5:9223372036854775807", false, "++"),
    ] {
        let (path, bytes) = (path.parse().unwrap(), bytes.parse().ok());
        let selection = Selection { path, scope, bytes, duplicates };
        assert_eq!(selected(&tree, root, selection.clone()).unwrap(), expected, "{selection:?}");
    }
}

#[test]
fn links_in_dag_cbor_are_followed() {
    let mut tree = Tree::default();
    let value = (tree.add(file(b"b")).cid, "text", [tree.add(file(b"a")).cid]);
    let root = Block::new(Codec::DagCbor, rhizome_block::encode(&value).unwrap());
    tree.0.insert(root.cid, root.bytes);
    assert_eq!(selected(&tree, root.cid, Selection::default()).unwrap(), "+ba");
}

#[test]
fn exponential_and_deep_dags_hit_a_limit() {
    let mut tree = Tree::default();
    let mut levels = vec![tree.add(file(b"x"))];
    for level in 0..129 {
        levels.push(tree.directory(&[("a", levels[level]), ("b", levels[level])]));
    }
    let walk = |level: usize, duplicates| {
        selected(&tree, levels[level].cid, Selection { duplicates, ..Selection::default() })
    };
    assert_eq!(walk(128, false).unwrap().len(), 129);
    assert_eq!(walk(128, true), Err(Error::Limit { what: "number of links", max: 1000 }));
    assert_eq!(walk(129, false), Err(Error::Limit { what: "DAG depth", max: 128 }));
}

#[test]
fn oversized_blocks_and_dags_hit_a_limit() {
    let feed = |size: usize| {
        let limits = Limits { bytes: 10, ..Limits::default() };
        Walk::new(Cid::of(Codec::Raw, b""), Selection::default(), limits).feed(&vec![0; size])
    };
    assert_eq!(feed(10), Ok(true));
    assert_eq!(feed(11), Err(Error::Limit { what: "DAG size in bytes", max: 10 }));
    assert_eq!(feed(3 << 20), Err(Error::Limit { what: "block size", max: 2 << 20 }));
}

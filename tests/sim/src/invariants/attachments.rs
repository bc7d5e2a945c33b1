//! Nothing referenced is lost to garbage collection. References are read from the documents here,
//! independently of the collector's scan.

use crate::book::APP;
use crate::world::World;
use rhizome_block::Cid;
use rhizome_doc::Documents;
use rhizome_identity::DeviceKind;
use rhizome_replica::{Release, Replica};
use rhizome_schema::{BlobRef, DocPath};
use std::collections::BTreeSet;

/// The number of documents that get attachments.
pub const DOCUMENTS: u64 = 4;

pub fn document(n: u64) -> DocPath {
    format!("files/{n}").parse().expect("a valid path")
}

/// The attachments in a device's documents and conflicts.
pub fn referenced(world: &World, at: usize) -> BTreeSet<Cid> {
    let mut blobs = Vec::new();
    for n in 0..DOCUMENTS {
        let record = Documents::new(APP).record(world.devices[at].index(), &document(n));
        let record = record.expect("documents can be read").unwrap_or_default();
        let values = record.value.iter().flat_map(|fields| fields.values());
        let lost = record.conflicts.iter().filter_map(|conflict| conflict.lost.as_ref());
        values.chain(lost).for_each(|value| BlobRef::gather(value, &mut blobs));
    }
    blobs.into_iter().map(|blob| blob.link).collect()
}

/// The attachments that a device has pinned and can read completely.
pub fn stored(world: &World, at: usize) -> BTreeSet<Cid> {
    let stored = world.devices[at].look(|replica, access| {
        let is_readable = |cid: &Cid| replica.block(access, cid).expect("memory answers").is_some();
        let is_whole = |blocks: &Vec<Cid>| blocks.iter().all(is_readable);
        let sets = replica.pins(access).expect("memory answers").into_values();
        let links = sets.flat_map(|(manifest, _)| manifest.blocks);
        links.filter(|link| world.attachments.blocks.get(link).is_some_and(is_whole)).collect()
    });
    stored.unwrap_or_default()
}

/// A release names nothing that its author refers to.
pub fn check_release(world: &World, at: usize, release: &Release) {
    let sets = world.devices[at].look(Replica::pins).expect("it is on").expect("memory answers");
    let released = release.sets.iter().flat_map(|cid| sets[cid].0.blocks.clone()).collect();
    assert!(referenced(world, at).is_disjoint(&released), "{at} released a referenced attachment");
}

/// In the end, every host and every device except browsers has every referenced attachment.
pub fn check(world: &World) {
    let all: BTreeSet<Cid> = world.live().iter().flat_map(|at| referenced(world, *at)).collect();
    for at in world.live().into_iter().filter(|at| world.devices[*at].kind != DeviceKind::Browser) {
        let missing = &all - &stored(world, at);
        assert!(missing.is_empty(), "device {at} lacks referenced attachments: {missing:?}");
    }
}

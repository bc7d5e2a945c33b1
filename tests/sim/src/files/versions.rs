//! The workload. As in a synced folder, each version is a document that is written once.

use crate::invariants::files::{Ledger, Version};
use crate::world::World;
use rhizome_block::{Block, Cid};
use rhizome_doc::{Batch, Mutation};
use rhizome_replica::{Input, PinSet, Write};
use rhizome_schema::{BlobRef, Fields};

/// Saves new files, or contents that were saved before and may have been released since.
pub(super) fn save(world: &mut World, ledger: &mut Ledger, at: usize) {
    match world.dice.pick(&ledger.files()).filter(|_| world.dice.chance(20)) {
        Some(file) => {
            let blocks = ledger.blocks(&file).to_vec();
            upload(world, ledger, at, vec![blocks]);
        }
        None => save_new(world, ledger, at),
    }
}

/// Saves small files in one set, or a large file that shares a block with others.
pub(super) fn save_new(world: &mut World, ledger: &mut Ledger, at: usize) {
    let dice = &mut world.dice;
    let shared = Block::raw(dice.below(3).to_be_bytes().repeat(4));
    let [a, b, c] = [(); 3].map(|()| Block::raw(dice.bytes32().to_vec()));
    let files = match dice.chance(50) {
        true => vec![vec![a], vec![b], vec![c]],
        false => vec![vec![a, b, shared]],
    };
    upload(world, ledger, at, files);
}

fn upload(world: &mut World, ledger: &mut Ledger, at: usize, files: Vec<Vec<Block>>) {
    let (blocks, ticket) = (files.concat(), world.ticket());
    let new_set = if blocks.len() == files.len() { PinSet::small_files } else { PinSet::files };
    let set = new_set(blocks.iter().map(|block| block.cid).collect(), blocks);
    if world.step(at, vec![Input::Pin(ticket, set)]) {
        world.counts.files += files.len() as u64;
        let files = Vec::from_iter(files.into_iter().map(|blocks| ledger.add_file(blocks)));
        refer(world, ledger, at, &files, false);
    }
}

/// Renames a file or attaches it to a note. Neither needs its contents, and another device may
/// have deleted the version already.
pub(super) fn copy(world: &mut World, ledger: &mut Ledger, at: usize) {
    let shown = ledger.shown(world, at);
    let deleted = Vec::from_iter(shown.iter().copied().filter(|it| ledger.is_deleted(it)));
    if let Some(version) = world.dice.pick(&deleted).or_else(|| world.dice.pick(&shown)) {
        let is_note = world.dice.chance(15);
        refer(world, ledger, at, &[version.file], is_note);
    }
}

fn refer(world: &mut World, ledger: &mut Ledger, at: usize, files: &[Cid], is_note: bool) {
    let versions = Vec::from_iter(files.iter().map(|file| ledger.add_version(*file, is_note)));
    let set = |version: &Version| {
        let (link, media_type) = (version.file, "text/plain".to_owned());
        let blob = BlobRef { link, key: [0; 32], bytes: 1, depth: 1, media_type, name: None };
        Mutation::set(version.path(), Fields::from([("blob".to_owned(), blob.to_value())]))
    };
    world.note("saves", format!("{at} {versions:?}").as_bytes());
    write(world, at, versions[0].app(), versions.iter().map(set).collect());
}

/// Deletes a version whose retention has ended.
pub(super) fn delete(world: &mut World, ledger: &mut Ledger, at: usize) {
    let mut shown = ledger.shown(world, at);
    shown.retain(|version| !version.is_note);
    if let Some(version) = world.dice.pick(&shown) {
        delete_version(world, ledger, at, version);
    }
}

pub(super) fn delete_newest(world: &mut World, ledger: &mut Ledger, at: usize) {
    let version = ledger.shown(world, at).pop().expect("a version was saved");
    delete_version(world, ledger, at, version);
}

fn delete_version(world: &mut World, ledger: &mut Ledger, at: usize, version: Version) {
    world.note("deletes", format!("{at} {version:?}").as_bytes());
    write(world, at, version.app(), vec![Mutation::delete(version.path())]);
    ledger.delete(version);
}

fn write(world: &mut World, at: usize, app: &str, mutations: Vec<Mutation>) {
    let body = Batch::new(mutations).to_body().expect("the batch is valid");
    let write = Write { ticket: world.ticket(), app: app.to_owned(), schema: None, body };
    world.step(at, vec![Input::Write(write)]);
}

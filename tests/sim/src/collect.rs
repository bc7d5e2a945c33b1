//! Garbage collection without a grace period, while devices add references to any attachment that
//! they store, including released ones.

use crate::invariants::attachments::{self, DOCUMENTS, document};
use crate::prune;
use crate::story::{admin, heal, mend, pass};
use crate::world::World;
use rhizome_block::{Block, Cid};
use rhizome_doc::{Batch, Mutation};
use rhizome_engine::{DiscardPlan, Rescuer, Sweep, release_checkpoints, release_history};
use rhizome_identity::DeviceKind;
use rhizome_replica::{Command, Input, JournalBase, PinSet, Replica};
use rhizome_schema::{BlobRef, Fields};
use std::collections::BTreeMap;

/// The attachments of a run.
#[derive(Default)]
pub struct Attachments {
    /// All blocks of each attachment, by its root block.
    pub blocks: BTreeMap<Cid, Vec<Cid>>,
    rescuers: BTreeMap<usize, Rescuer>,
}

/// The running devices and hosts that store attachments.
fn holders(world: &World) -> Vec<usize> {
    let mut live = world.live();
    live.retain(|at| {
        world.devices[*at].kind != DeviceKind::Browser && world.devices[*at].takes_writes()
    });
    live
}

/// A device deletes a document, or makes it refer to a new or stored attachment.
pub fn attach(world: &mut World) {
    let mut writers = holders(world);
    writers.retain(|at| world.devices[*at].kind != DeviceKind::CloudPeer);
    let Some(at) = world.dice.pick(&writers) else { return };
    let stored = Vec::from_iter(attachments::stored(world, at));
    let link = match world.dice.below(3) {
        0 => store(world, at),
        1 => world.dice.pick(&stored),
        _ => None,
    };
    let path = document(world.dice.below(DOCUMENTS));
    let mutation = link.map_or(Mutation::delete(path.clone()), |link| {
        let media_type = "image/png".to_owned();
        let blob = BlobRef { link, key: [0; 32], bytes: 1, depth: 1, media_type, name: None };
        Mutation::set(path, Fields::from([("file".to_owned(), blob.to_value())]))
    });
    if world.devices[at].takes_writes() {
        let mut write = world.book.write(at, &mut world.dice);
        let mut batch = Batch::from_body(&write.body).expect("the book writes batches");
        batch.ops.push(mutation);
        write.body = batch.to_body().expect("the batch is valid");
        world.note("attach", format!("{link:?} on {at}").as_bytes());
        world.step(at, vec![Input::Write(write)]);
        world.counts.writes += 1;
    }
}

/// Stores an attachment that shares one of its two blocks with others.
fn store(world: &mut World, at: usize) -> Option<Cid> {
    let shared = Block::raw(world.dice.below(4).to_be_bytes().to_vec());
    let root = Block::raw(world.dice.bytes32().to_vec());
    let (link, cids, ticket) = (root.cid, vec![root.cid, shared.cid], world.ticket());
    world.attachments.blocks.insert(link, cids.clone());
    let set = PinSet::attachment(cids, vec![root, shared]);
    world.step(at, vec![Input::Pin(ticket, set)]).then_some(link)
}

/// An admin releases the history before its newest attested checkpoint, or only old checkpoints.
pub fn release(world: &mut World) {
    // Without a calm moment, some device has nearly always not attested the checkpoint.
    mend(world);
    prune::away(world);
    wait(world);
    let Some(at) = admin(world, true) else { return };
    prune::checkpoint_of(world, at);
    wait(world);
    attach(world);
    let (forgets, device) = (world.dice.chance(80), &world.devices[at]);
    let start = device.prunable(true).map(|start| start.journal_base);
    let releases = device.look(|replica, access| {
        let checkpoint = match start {
            Some(JournalBase::Checkpoint(manifest)) => Some(manifest),
            _ => replica.standing(access)?.and_then(|base| base.manifest),
        };
        match checkpoint.filter(|_| forgets) {
            Some(cid) => release_history(replica, access, cid).map(Result::unwrap_or_default),
            None => release_checkpoints(replica, access, 1).map(Vec::from_iter),
        }
    });
    for release in releases.expect("an admin is on").expect("memory answers") {
        attachments::check_release(world, at, &release);
        world.note("release", format!("{at} at {}", release.seen.i).as_bytes());
        world.command(at, Command::Release(Box::new(release)));
        world.counts.releases += 1;
    }
}

fn wait(world: &mut World) {
    for _ in 0..4 {
        pass(world, world.now_ms + 1_000);
        world.tick_groups();
    }
}

/// Some device or host deletes what is released. Safety must not depend on a rescue before that.
pub fn sweep(world: &mut World) {
    let holders = holders(world);
    let Some(at) = world.dice.pick(&holders) else { return };
    sweep_at(world, at);
    rescue(world, at);
}

/// After the faults have ended, all replicas delete what they can and then rescue the rest.
pub fn finish(world: &mut World) {
    for act in [sweep_at, rescue] {
        holders(world).into_iter().for_each(|at| act(world, at));
        heal(world);
    }
}

fn sweep_at(world: &mut World, at: usize) {
    let releases = world.devices[at].look(Replica::releases).expect("the device is on");
    let due = releases.expect("memory answers").iter().map(|one| one.id).collect();
    let (stored, referenced) = (attachments::stored(world, at), attachments::referenced(world, at));
    if !delete_released(world, at, &Sweep { due, ..Sweep::default() }) {
        return;
    }
    world.note("collects", format!("{at}").as_bytes());
    let deleted = &stored - &attachments::stored(world, at);
    assert!(deleted.is_disjoint(&referenced), "device {at} deleted a referenced attachment");
    world.counts.collected += deleted.len() as u64;
    world.reconnect(at);
}

/// Discards, rewrites and reclaims as a pod does. Returns whether anything was deleted.
pub fn delete_released(world: &mut World, at: usize, sweep: &Sweep) -> bool {
    let DiscardPlan { discard, needs_rewrite } = world.devices[at].plan_discard(sweep);
    let discards = !discard.sets.is_empty();
    if discards {
        world.command(at, Command::Discard(Box::new(discard)));
    }
    let device = &mut world.devices[at];
    let is_rewritten = needs_rewrite && device.takes_writes() && device.collect(sweep);
    device.reclaim();
    device.is_on() && (discards || is_rewritten)
}

fn rescue(world: &mut World, at: usize) {
    let mut rescuer = world.attachments.rescuers.remove(&at).unwrap_or_default();
    let sets = world.devices[at].look(|replica, access| rescuer.scan(replica, access));
    for set in sets.expect("the device is on").expect("memory answers") {
        let ticket = world.ticket();
        if !world.devices[at].takes_writes() || !world.step(at, vec![Input::Pin(ticket, set)]) {
            return;
        }
        world.counts.rescues += 1;
    }
    world.attachments.rescuers.insert(at, rescuer);
}

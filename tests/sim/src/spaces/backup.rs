//! A space's backup file, and its restore on a new device, in the order that a pod uses.

use super::people::{device, tick};
use crate::device::IndexLoss;
use crate::prune::checkpoint_of;
use crate::story::tend;
use crate::world::{World, device_keys};
use rhizome_block::Block;
use rhizome_cluster::Certificate;
use rhizome_engine::Checkpoint;
use rhizome_identity::{ControlLog, DeviceKeys, DeviceKind};
use rhizome_replica::{Access, Base, Command, Input, Replica, enroll_request, self_signed_record};

/// The control log and a checkpoint.
pub struct Backup {
    control: ControlLog,
    blocks: Vec<Block>,
    base: Base,
    proof: Option<Certificate>,
}

impl Backup {
    /// Backs up a device that has applied all its events.
    pub fn create(world: &mut World, at: usize) -> Self {
        checkpoint_of(world, at);
        world.devices[at].look(Self::read).flatten().expect("a synced owner has a checkpoint")
    }

    /// Starts a new device from the backup, and enrolls it with the owner's member key.
    pub fn restore(self, world: &mut World, member: &DeviceKeys) -> usize {
        let keys = device_keys(&mut world.dice);
        let request = enroll_request(self.control.state(), member, &device(&keys), tick(world));
        let request = request.expect("the backup knows the member key");
        let enrollment = self_signed_record(&self.control, request, member, world.now_ms);
        let (at, ticket) = (world.add(keys, DeviceKind::Laptop), world.ticket());
        let take = |record| Input::Command(ticket, Command::Take(Box::new(record)));
        world.step(at, self.control.chain_from(1).into_iter().cloned().map(take).collect());
        for block in self.blocks {
            world.step(at, vec![Input::Keep(ticket, vec![block])]);
        }
        let begin = Input::Begin(ticket, Box::new(self.base), self.proof.map(Box::new));
        world.step(at, vec![take(enrollment), begin]);
        // A pod imports the checkpoint's documents itself. Rebuilding the index does the same.
        world.switch_off(at, IndexLoss::Everything);
        tend(world, at);
        at
    }

    fn read(replica: &Replica, access: &Access<'_, '_>) -> Option<Self> {
        let (cid, manifest) = replica.checkpoints(access).ok()?.pop()?;
        let read = |cid| Some(Block { cid, bytes: replica.block(access, &cid).ok()?? });
        let listed = manifest.all_blocks(access).ok()?.blocks.into_iter();
        let mut blocks: Vec<Block> = listed.map(read).collect::<Option<_>>()?;
        let row = [&[rhizome_replica::space::PIN], &cid.to_bytes()[..]].concat();
        blocks.push(Block { cid, bytes: access.index.get(&row).ok()?? });
        let base = Checkpoint::open(replica.keys(), &manifest).ok()?.base;
        let proof = replica.certificate_at(access, base.seen.i).ok()?;
        let base = Base { manifest: Some(cid), ..base };
        Some(Self { control: replica.control().clone(), blocks, base, proof })
    }
}

//! Spaces: the set-up that their tests share.

mod browsers;
mod formats;
mod hostile;
mod membership;
mod recovery;
mod stranded;
mod write_rules;

use super::world::{World, node};
use crate::*;
use rhizome_identity::DeviceKind::{CloudPeer, Laptop};
use rhizome_identity::{
    ControlRecord, ControlState, DeviceId, DeviceKeys, MemberId, PublicKeys, Role, SpaceRequest,
    SpaceRule,
};

const FOUNDER: usize = 0;
const HOST: usize = 1;

struct Person {
    id: MemberId,
    key: DeviceKeys,
    rescue: DeviceKeys,
    at: usize,
}

fn device(keys: &DeviceKeys) -> NewDevice<'_> {
    NewDevice { keys, kind: Laptop, name: "laptop" }
}

/// A space whose founder is the voter.
fn unhosted() -> (World, Person) {
    let mut world = World::new(Laptop);
    let [key, rescue, keys] = [(); 3].map(|()| world.fresh_keys());
    let owner = NewMember { keys: &key, rescue: PublicKeys::of(&rescue), name: "Ana" };
    let genesis = found_space("Trip", &owner, &device(&keys), world.tick()).unwrap();
    world.nodes = vec![node(&genesis, keys, Laptop)];
    world.step(FOUNDER, Input::Opened);
    (world, Person { id: MemberId(rescue.device_id()), key, rescue, at: FOUNDER })
}

/// A space whose host is the voter.
fn hosted() -> (World, Person) {
    let (mut world, founder) = unhosted();
    world.link(FOUNDER, CloudPeer);
    world.connect(FOUNDER, HOST);
    world.plan(FOUNDER);
    world.settle();
    assert_eq!(world.state(HOST).voters(), [world.id(HOST)]);
    (world, founder)
}

impl World {
    fn fresh_keys(&mut self) -> DeviceKeys {
        let entropy = self.tick().entropy;
        let halves = ["signing", "sealing"].map(|it| rhizome_seal::keyed_hash(&entropy, it, &[]));
        DeviceKeys::from_bytes(halves.as_flattened().try_into().unwrap())
    }

    fn id(&self, at: usize) -> DeviceId {
        self.nodes[at].replica.device()
    }

    fn state(&self, at: usize) -> &ControlState {
        self.nodes[at].replica.control().state()
    }

    fn chain(&self, at: usize) -> Vec<ControlRecord> {
        self.nodes[at].replica.control().chain_from(1).into_iter().cloned().collect()
    }

    fn attempt(&mut self, at: usize, command: Command) -> Result<(), SpaceRule> {
        self.nodes[at].log.clear();
        self.step(at, Input::Command(Ticket(9), command));
        self.settle();
        self.nodes[at].log.drain(..).try_for_each(|effect| match effect {
            Effect::Rejected(_, error) => {
                Err(error.space_rule().unwrap_or_else(|| panic!("{error:?}")))
            }
            _ => Ok(()),
        })
    }

    fn change(&mut self, at: usize, command: SpaceCommand) -> Result<(), SpaceRule> {
        self.attempt(at, Command::Space(command))
    }

    fn submit(&mut self, at: usize, request: SpaceRequest) -> Result<(), SpaceRule> {
        self.change(at, SpaceCommand::Submit(Box::new(request)))
    }

    fn set_role(&mut self, member: &Person, role: Role) {
        self.change(FOUNDER, SpaceCommand::SetRole { member: member.id, role }).unwrap();
    }

    /// An invite that lasts an hour.
    fn invite(&mut self, role: Role, uses: u32) -> DeviceKeys {
        let keys = self.fresh_keys();
        let (key, expires_ms) = (PublicKeys::of(&keys), self.clock_ms + 3_600_000);
        self.change(FOUNDER, SpaceCommand::Invite { key, role, uses, expires_ms }).unwrap();
        keys
    }

    /// A join request, with its member, rescue and device keys.
    fn joining(&mut self, invite: &DeviceKeys) -> (SpaceRequest, [DeviceKeys; 3]) {
        let (keys, tick) = ([(); 3].map(|()| self.fresh_keys()), self.tick());
        let member = NewMember { keys: &keys[0], rescue: PublicKeys::of(&keys[1]), name: "Ben" };
        (join_request(self.state(HOST), invite, &member, &device(&keys[2]), tick).unwrap(), keys)
    }

    fn enrolling(&mut self, at: usize, member: &DeviceKeys) -> (SpaceRequest, DeviceKeys) {
        let (keys, tick) = (self.fresh_keys(), self.tick());
        (enroll_request(self.state(at), member, &device(&keys), tick).unwrap(), keys)
    }

    fn rekeying(
        &mut self,
        at: usize,
        by: &DeviceKeys,
        keep: &[usize],
    ) -> (SpaceRequest, DeviceKeys) {
        let (new, tick) = (self.fresh_keys(), self.tick());
        let keep = keep.iter().map(|at| self.id(*at)).collect();
        (rekey_request(self.state(at), by, PublicKeys::of(&new), keep, tick).unwrap(), new)
    }

    /// Starts an unconnected device with the control log of `from`.
    fn start(&mut self, from: usize, keys: DeviceKeys) -> usize {
        self.nodes.push(node(self.nodes[from].replica.control().genesis(), keys, Laptop));
        let at = self.nodes.len() - 1;
        for record in self.chain(from) {
            self.command(at, Command::Take(Box::new(record)));
        }
        at
    }

    fn join_with(&mut self, invite: &DeviceKeys) -> Person {
        let (request, [key, rescue, keys]) = self.joining(invite);
        self.submit(HOST, request).unwrap();
        let at = self.start(HOST, keys);
        self.connect(at, HOST);
        Person { id: MemberId(rescue.device_id()), key, rescue, at }
    }

    fn join(&mut self, role: Role) -> Person {
        let invite = self.invite(role.min(Role::Writer), 1);
        let member = self.join_with(&invite);
        self.set_role(&member, role);
        member
    }

    fn enroll(&mut self, voter: usize, member: &DeviceKeys) -> usize {
        let (request, keys) = self.enrolling(voter, member);
        self.submit(voter, request).unwrap();
        let at = self.start(voter, keys);
        self.connect(at, voter);
        at
    }

    fn post(&mut self, at: usize, body: &str) {
        self.write(at, "notes", body.as_bytes());
        self.settle();
    }

    /// Connects two devices, and again after each rewind.
    fn sync(&mut self, a: usize, b: usize) {
        for _ in 0..3 {
            self.disconnect(a, b);
            self.connect(a, b);
        }
    }

    /// The events that `keys` decrypt, given everything that the host stores.
    fn readable(&self, keys: &DeviceKeys) -> Vec<String> {
        let host = &self.nodes[HOST];
        let mut keys = ReplicaKeys::trusted(self.state(HOST).root(), keys.clone());
        keys.learn(self.state(HOST));
        let mut overlay = rhizome_log::Overlay::new(&host.index);
        let access = Access { index: &mut overlay, blocks: &host.shelf };
        let mut bodies = Vec::new();
        for log in host.replica.logs.ids() {
            for seq in 1..=host.replica.held(log) {
                let event = host.replica.event(&access, log, seq).unwrap().unwrap();
                let open = |secret| event.open(&rhizome_seal::EventKey::derive(secret, &log.tag.0));
                bodies.extend(keys.secrets().find_map(|secret| open(secret).ok()));
            }
        }
        bodies.into_iter().map(|payload| String::from_utf8(payload.body).unwrap()).collect()
    }
}

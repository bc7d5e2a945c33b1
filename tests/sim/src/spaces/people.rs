//! The steps that members and their pods perform around a space's replicas.

use crate::busy::Load;
use crate::story;
use crate::world::{World, device_keys};
use rhizome_identity::{
    ControlLog, ControlState, DeviceKeys, DeviceKind, EpochId, MemberId, PublicKeys, Role,
    SpaceRequest,
};
use rhizome_replica::{
    Command, CommandError, Input, Message, NewDevice, NewMember, ReplicaKeys, SpaceCommand, Tick,
    enroll_request, found_space, join_request,
};

/// Index of the founder's first device.
pub const FOUNDER: usize = 0;

/// Name of the space and of every member and device. It contains the canary that hosts never see.
const NAME: &str = "name-sings";

const INVITE_LIFETIME_MS: u64 = 7 * 24 * 60 * 60 * 1000;

/// A member, with its first member key and first device.
pub struct Person {
    pub key: DeviceKeys,
    pub rescue: DeviceKeys,
    pub device: usize,
}

impl Person {
    pub fn id(&self) -> MemberId {
        MemberId(self.rescue.device_id())
    }
}

/// A simulated space, and what must hold for it in the end.
pub struct Space<'a> {
    pub world: &'a mut World,
    /// The device that the founder currently uses.
    pub founder: usize,
    /// The founder's first member key.
    pub founder_key: DeviceKeys,
    /// Keys that must not decrypt the final epoch.
    pub retired: Vec<DeviceKeys>,
    /// Keys of removed members, each with the epoch that its removal began.
    excluded: Vec<(DeviceKeys, EpochId)>,
    acts_per_pause: u64,
}

impl<'a> Space<'a> {
    pub fn found(world: &'a mut World, acts_per_pause: u64) -> Self {
        let [key, rescue, keys] = [(); 3].map(|()| device_keys(&mut world.dice));
        let owner = NewMember { keys: &key, rescue: PublicKeys::of(&rescue), name: NAME };
        let genesis = found_space(NAME, &owner, &device(&keys), tick(world));
        world.load = Load::Idle;
        world.genesis = genesis.expect("fresh keys found a space");
        world.devices.clear();
        world.add(keys, DeviceKind::Laptop);
        Self {
            world,
            founder: FOUNDER,
            founder_key: key,
            retired: Vec::new(),
            excluded: Vec::new(),
            acts_per_pause,
        }
    }

    pub fn add_host(&mut self) {
        let host =
            self.world.link(self.founder, DeviceKind::CloudPeer).expect("an owner adds a host");
        if self.world.ruled.is_some() {
            // Under write rules, a new voter must have announced its support.
            self.meet(self.founder, host);
        }
        self.command(
            self.founder,
            SpaceCommand::SetVoter { device: self.world.devices[host].id() },
        );
        self.meet(self.founder, host);
    }

    /// Performs random writes and faults, then restarts the founder's device and the voter.
    pub fn pause(&mut self) {
        story::perform_random(self.world, self.acts_per_pause);
        story::tend(self.world, self.founder);
        story::tend(self.world, self.voter());
    }

    pub fn state(&self, at: usize) -> &ControlState {
        self.control(at).state()
    }

    pub fn voter(&self) -> usize {
        self.world
            .at(self.state(self.founder).voters()[0])
            .expect("the voter is a simulated device")
    }

    pub fn command(&mut self, at: usize, command: SpaceCommand) {
        assert_eq!(self.world.command(at, Command::Space(command)), None);
    }

    /// Syncs two devices. A rewind closes the connection, so they connect repeatedly.
    pub fn meet(&mut self, a: usize, b: usize) {
        let world = &mut *self.world;
        [a, b].into_iter().for_each(|at| story::tend(world, at));
        story::give_up_all(world);
        let (a, b) = (world.devices[a].id(), world.devices[b].id());
        for _ in (0..3).filter(|_| a != b) {
            world.network.connect(world.now_ms, &mut world.dice, a, b);
            while let Some(next_ms) = world.network.next_ms() {
                story::pass(world, next_ms);
            }
        }
    }

    /// Closes all connections of a device, and repairs its disk.
    pub fn isolate(&mut self, at: usize) {
        self.world.switch_off(at, crate::device::IndexLoss::Nothing);
        story::tend(self.world, at);
    }

    pub fn join(&mut self, role: Role) -> Person {
        let [invite, key, rescue, keys] = [(); 4].map(|()| device_keys(&mut self.world.dice));
        assert!(self.admit(role, [&invite, &key, &rescue, &keys]), "a valid invite was refused");
        Person { key, rescue, device: self.open(keys) }
    }

    /// The founder opens an invite, and a device uses it. Returns whether the voter accepts that.
    pub fn admit(&mut self, role: Role, [invite, key, rescue, keys]: [&DeviceKeys; 4]) -> bool {
        let (public, expires_ms) = (PublicKeys::of(invite), self.world.now_ms + INVITE_LIFETIME_MS);
        self.command(self.founder, SpaceCommand::Invite { key: public, role, uses: 1, expires_ms });
        self.meet(self.founder, self.voter());
        let member = NewMember { keys: key, rescue: PublicKeys::of(rescue), name: NAME };
        let request = |state: &_, tick| join_request(state, invite, &member, &device(keys), tick);
        let has_joined = self.submit(request);
        self.retired.extend(has_joined.then(|| invite.clone()));
        has_joined
    }

    pub fn enroll(&mut self, member: &DeviceKeys) -> Option<usize> {
        let keys = device_keys(&mut self.world.dice);
        let request = |state: &_, tick| enroll_request(state, member, &device(&keys), tick);
        self.submit(request).then(|| self.open(keys))
    }

    /// Builds a request from the voter's control state, and returns whether the voter accepts it.
    pub fn submit(
        &mut self,
        build: impl FnOnce(&ControlState, Tick) -> Result<SpaceRequest, CommandError>,
    ) -> bool {
        let (voter, tick) = (self.voter(), tick(self.world));
        let Ok(request) = build(self.state(voter), tick) else { return false };
        self.world.command(voter, Command::Space(SpaceCommand::Submit(request.into()))).is_none()
    }

    /// The founder removes a member, and writes under the new epoch.
    pub fn remove(&mut self, member: &Person) {
        self.command(self.founder, SpaceCommand::Remove { member: member.id() });
        self.world.write(self.founder);
        self.expect_removed(member.device);
        let epoch = self.state(self.founder).epoch().id;
        for keys in [&member.key, &member.rescue, &self.world.devices[member.device].keys] {
            self.excluded.push((keys.clone(), epoch));
            self.retired.push(keys.clone());
        }
    }

    pub fn expect_removed(&mut self, at: usize) {
        self.world.removed.insert(self.world.devices[at].id());
        self.world.counts.removals += 1;
    }

    /// Sends one device's control log to another, as a modified client would.
    pub fn show_records(&mut self, from: usize, to: usize) {
        let records = self.control(from).chain_from(1).into_iter();
        let records = records.map(|record| record.to_bytes().into()).collect();
        let from = self.world.devices[from].id();
        let said = Input::PeerSaid(from, Message::Control { records });
        self.world.step(to, vec![Input::PeerUp(from), said, Input::PeerDown(from)]);
    }

    /// Checks the membership, and that old keys are useless even with the complete control log.
    pub fn check(&self) {
        crate::invariants::agreed(self.world);
        super::rules::check(self.world, true);
        crate::invariants::cut_offs_hold(self.world);
        let state = self.state(self.founder);
        for (at, device) in self.world.devices.iter().enumerate() {
            let is_live = state.is_live(&device.id());
            assert_eq!(is_live, !self.world.is_removed(at), "wrong membership of device {at}");
        }
        let retired = self.retired.iter().map(|keys| (keys.clone(), state.epoch().id));
        for (keys, epoch) in retired.chain(self.excluded.iter().cloned()) {
            let mut keys = ReplicaKeys::trusted(state.root(), keys);
            keys.learn(state);
            assert!(!keys.has_epoch(&epoch), "a retired key decrypts {epoch:?}");
        }
    }

    pub fn control(&self, at: usize) -> &ControlLog {
        self.world.devices[at].replica().expect("the device is on").control()
    }

    /// Starts a new device with the voter's control log.
    fn open(&mut self, keys: DeviceKeys) -> usize {
        let records: Vec<_> =
            self.control(self.voter()).chain_from(1).into_iter().cloned().collect();
        let (at, ticket) = (self.world.add(keys, DeviceKind::Laptop), self.world.ticket());
        let take = |record| Input::Command(ticket, Command::Take(Box::new(record)));
        self.world.step(at, records.into_iter().map(take).collect());
        self.world.counts.links += 1;
        at
    }
}

pub fn device(keys: &DeviceKeys) -> NewDevice<'_> {
    NewDevice { keys, kind: DeviceKind::Laptop, name: NAME }
}

pub fn tick(world: &mut World) -> Tick {
    Tick { now_ms: world.now_ms, entropy: world.dice.bytes32() }
}

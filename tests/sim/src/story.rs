//! What happens in a run: first everything that can go wrong, then healing.

use crate::collect;
use crate::device::{Device, IndexLoss};
use crate::invariants;
use crate::join;
use crate::lost;
use crate::prune;
use crate::put_back;
use crate::registers;
use crate::rot;
use crate::unsteady::Turn;
use crate::world::World;
use rhizome_cluster::VoterPolicy;
use rhizome_identity::{Capability, DeviceId, DeviceKind};
use rhizome_replica::{Command, Input, RevokeReason};
use std::collections::BTreeSet;

/// Most devices of a world: more show nothing new and take longer.
const DEVICES_MAX: usize = 7;

/// How much time passes between two acts, at most.
const PAUSE_MS: u64 = 400;

/// How often a world of busy devices comes to rest.
const ACTS_BETWEEN_LULLS: u64 = 50;

/// How long a healed world may take to become quiet. Clocks, queues and the voters' turns are all
/// much quicker; a world that needs longer is stuck.
const HEALING_MS: u64 = 30 * 60 * 1000;

/// What kind of world it is: what can happen beside writes, cuts and faults.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Kind {
    /// One device admits others and plans voters; nobody is removed.
    Plain,
    /// Every admin does, at any time, and devices are removed.
    Contested,
    /// As [`Kind::Plain`], until the voters vanish for good: then whoever is left reforms.
    Lost,
    /// As [`Kind::Plain`], and devices bring along data of an identity they had before.
    Joined,
    /// As [`Kind::Plain`], and devices drop the history that a checkpoint stands for.
    Pruned,
    /// As [`Kind::Pruned`], with attachments, releases and garbage collection.
    Collected,
    /// As [`Kind::Plain`], and what disks keep goes bad.
    Damaged,
    /// As [`Kind::Pruned`] and [`Kind::Damaged`] at once.
    Worn,
    /// As [`Kind::Plain`], and a device is put back to an earlier state.
    Restored,
    /// As [`Kind::Pruned`] and [`Kind::Restored`] at once.
    Overtaken,
    /// As [`Kind::Overtaken`], and the device notices that its files are a copy.
    Copied,
    /// As [`Kind::Plain`], and devices read and write registers through the order.
    Registers,
    /// Several people share a space.
    Spaces,
    /// Files expire and are evicted, while the host is rolled back and then lost.
    Files,
    /// As [`Kind::Spaces`], with changing write rules and roles.
    Rules,
}

impl Kind {
    /// All of them.
    pub const ALL: [Self; 15] = [
        Self::Plain,
        Self::Contested,
        Self::Lost,
        Self::Joined,
        Self::Pruned,
        Self::Damaged,
        Self::Worn,
        Self::Restored,
        Self::Overtaken,
        Self::Copied,
        Self::Collected,
        Self::Registers,
        Self::Spaces,
        Self::Files,
        Self::Rules,
    ];

    /// What it is called on the command line and in `seeds.txt`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Plain => "plain",
            Self::Contested => "contested",
            Self::Lost => "lost",
            Self::Joined => "joined",
            Self::Pruned => "pruned",
            Self::Collected => "collected",
            Self::Damaged => "damaged",
            Self::Worn => "worn",
            Self::Restored => "restored",
            Self::Overtaken => "overtaken",
            Self::Copied => "copied",
            Self::Registers => "registers",
            Self::Spaces => "spaces",
            Self::Files => "files",
            Self::Rules => "rules",
        }
    }

    /// Whether devices drop history.
    #[must_use]
    pub const fn prunes(self) -> bool {
        matches!(self, Self::Pruned | Self::Collected | Self::Worn | Self::Overtaken | Self::Copied)
    }

    /// Whether the devices share a space instead of an identity.
    #[must_use]
    pub const fn is_space(self) -> bool {
        matches!(self, Self::Spaces | Self::Rules)
    }

    /// Whether disks go bad.
    #[must_use]
    pub const fn rots(self) -> bool {
        matches!(self, Self::Damaged | Self::Worn)
    }

    /// The kind of that name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == name)
    }
}

/// What can happen next.
#[derive(Clone, Copy, Debug)]
enum Act {
    Write,
    Connect,
    Cut,
    Silence,
    GiveUp,
    Crash,
    SwitchOn,
    BreakDisk,
    FlushIndex,
    Link,
    Remove,
    PlanVoters,
    Depose,
    Lose,
    Find,
    Reform,
    Join,
    Checkpoint,
    Prune,
    Season,
    Away,
    Attach,
    Release,
    Sweep,
    Rot,
    Check,
    Tend,
    Copy,
    PutBack,
}

/// Each act and how often it happens, in parts of their sum.
const ACTS: &[(u64, Act)] = &[
    (400, Act::Write),
    (140, Act::Connect),
    (50, Act::Cut),
    (15, Act::Silence),
    (20, Act::GiveUp),
    (30, Act::Crash),
    (60, Act::SwitchOn),
    (12, Act::BreakDisk),
    (30, Act::FlushIndex),
    (25, Act::Link),
    (3, Act::Remove),
    (30, Act::PlanVoters),
    (10, Act::Depose),
    (12, Act::Lose),
    (8, Act::Find),
    (40, Act::Reform),
    (15, Act::Join),
    (20, Act::Checkpoint),
    (20, Act::Prune),
    (25, Act::Season),
    (10, Act::Away),
    (300, Act::Attach),
    (70, Act::Release),
    (100, Act::Sweep),
    (30, Act::Rot),
    (20, Act::Check),
    (20, Act::Tend),
    (20, Act::Copy),
    (15, Act::PutBack),
];

fn draw(world: &mut World) -> Act {
    let kind = world.kind;
    let possible = |act: &Act| match act {
        Act::Write | Act::Link | Act::PlanVoters if kind == Kind::Files => false,
        Act::Remove => kind == Kind::Contested,
        Act::Lose | Act::Find | Act::Reform => kind == Kind::Lost,
        Act::Link | Act::PlanVoters => !kind.is_space(),
        Act::Join => kind == Kind::Joined,
        Act::Checkpoint | Act::Prune | Act::Season | Act::Away => kind.prunes(),
        Act::Attach | Act::Release | Act::Sweep => kind == Kind::Collected,
        Act::Rot | Act::Check => kind.rots(),
        Act::Tend => kind == Kind::Registers,
        Act::Copy | Act::PutBack => matches!(kind, Kind::Restored | Kind::Overtaken | Kind::Copied),
        _ => true,
    };
    let acts = || ACTS.iter().filter(|(_, act)| possible(act));
    let all: u64 = acts().map(|(weight, _)| weight).sum();
    let mut left = world.dice.below(all);
    for (weight, act) in acts() {
        if left < *weight {
            return *act;
        }
        left -= weight;
    }
    Act::Write
}

/// The phase of faults: `acts` things happen, and in between whatever is on its way arrives.
pub fn suffer(world: &mut World, acts: u64) {
    found(world);
    perform_random(world, acts);
}

/// Performs random actions, and checks the invariants after each.
pub(crate) fn perform_random(world: &mut World, acts: u64) {
    for done in 1..=acts {
        if world.counts.operations >= registers::OPERATIONS {
            break;
        }
        world.steps_before = world.counts.steps;
        let act = draw(world);
        world.note("act", format!("{act:?}").as_bytes());
        world.load.rest(false);
        perform(world, act);
        let until = world.now_ms + world.dice.below(PAUSE_MS);
        pass(world, until);
        let turn = if world.is_unsteady { Turn::draw(&mut world.dice) } else { Turn::Commit };
        world.turn_groups(turn);
        invariants::one_order(world);
        invariants::acted(world);
        // Operations on registers follow one another without a pause.
        if world.is_busy()
            && world.kind != Kind::Registers
            && done.is_multiple_of(ACTS_BETWEEN_LULLS)
        {
            lull(world);
        }
    }
}

/// Nothing happens until all has arrived, between those who are connected just then.
fn lull(world: &mut World) {
    world.load.rest(true);
    give_up_all(world);
    while let Some(next_ms) = world.network.next_ms() {
        pass(world, next_ms);
    }
    invariants::links_suffice(world);
}

/// Everybody has a phone or a laptop, and most people a cloud peer. Where it is about several
/// voters, there are enough devices for them.
fn found(world: &mut World) {
    let kinds = [DeviceKind::CloudPeer, DeviceKind::Phone, DeviceKind::Desktop];
    let steady = [DeviceKind::CloudPeer, DeviceKind::Desktop, DeviceKind::Desktop];
    let has_voters = world.kind == Kind::Registers || world.is_unsteady;
    let (kinds, percent) = if has_voters { (steady, 100) } else { (kinds, 70) };
    for kind in kinds {
        if world.dice.chance(percent) {
            link(world, kind);
        }
    }
    if world.is_unsteady {
        perform(world, Act::Tend);
    }
}

/// Lets arrive what arrives until `until`.
pub(crate) fn pass(world: &mut World, until: u64) {
    while world.network.next_ms().is_some_and(|at| at <= until) {
        let Some(flight) = world.network.take_next() else { break };
        world.arrive(flight);
        invariants::one_order(world);
        if world.kind == Kind::Registers {
            registers::go_on(world);
        }
    }
    world.now_ms = world.now_ms.max(until);
}

fn perform(world: &mut World, act: Act) {
    match act {
        Act::Write => write(world),
        Act::Connect => connect(world),
        Act::Cut => cut(world),
        Act::Silence => silence(world),
        Act::GiveUp => give_up(world),
        Act::Crash => crash(world),
        Act::SwitchOn => switch_on(world),
        Act::BreakDisk => break_disk(world),
        Act::FlushIndex => {
            if let Some(at) = any(world) {
                world.devices[at].flush_index();
            }
        }
        Act::Link => {
            let kinds = [
                DeviceKind::Laptop,
                DeviceKind::Phone,
                DeviceKind::Browser,
                DeviceKind::Desktop,
                DeviceKind::CloudPeer,
            ];
            let kind = kinds[world.dice.index(kinds.len())];
            link(world, kind);
        }
        Act::Remove => remove(world),
        Act::Lose => lost::lose(world),
        Act::Find => lost::find(world),
        Act::Reform => lost::reform(world),
        Act::Join => join::join(world),
        Act::Checkpoint => prune::checkpoint(world),
        Act::Prune => prune::prune(world),
        Act::Season => prune::season(world),
        Act::Away => prune::away(world),
        Act::Attach => collect::attach(world),
        Act::Release => collect::release(world),
        Act::Sweep => collect::sweep(world),
        Act::Rot => rot::rot(world),
        Act::Check => {
            if let Some(at) = any(world) {
                rot::check(world, at);
            }
        }
        Act::Tend => {
            (0..world.devices.len()).for_each(|at| tend(world, at));
            mend(world);
            plan_voters(world);
        }
        Act::Copy => put_back::copy(world),
        Act::PutBack => put_back::put_back(world),
        Act::PlanVoters => plan_voters(world),
        Act::Depose => {
            for (voter, news) in world.groups.depose(&mut world.dice) {
                if let Some(at) = world.at(voter).filter(|at| world.devices[*at].is_on()) {
                    world.step(at, vec![Input::Order(news)]);
                }
            }
        }
    }
}

fn any(world: &mut World) -> Option<usize> {
    let live = world.live();
    world.dice.pick(&live)
}

/// A device that holds keys; a removed one writes on, too, until it hears of it.
fn writer(world: &mut World) -> Option<usize> {
    let able = |at: &usize| {
        let device = &world.devices[*at];
        device.is_on() && device.kind != DeviceKind::CloudPeer && device.takes_writes()
    };
    let able: Vec<usize> = (0..world.devices.len()).filter(able).collect();
    world.dice.pick(&able)
}

fn write(world: &mut World) {
    let Some(at) = writer(world) else { return };
    for _ in 0..=world.dice.below(3) {
        if world.devices[at].is_on() && world.devices[at].takes_writes() {
            world.write(at);
        }
    }
}

fn connect(world: &mut World) {
    let on: Vec<DeviceId> =
        world.devices.iter().filter(|device| device.is_on()).map(Device::id).collect();
    let (Some(a), Some(b)) = (world.dice.pick(&on), world.dice.pick(&on)) else { return };
    if a != b {
        world.network.connect(world.now_ms, &mut world.dice, a, b);
    }
}

fn cut(world: &mut World) {
    let pairs = world.network.pairs();
    if let Some((a, b)) = world.dice.pick(&pairs) {
        world.counts.cuts += u64::from(world.network.cut(world.now_ms, &mut world.dice, a, b));
    }
}

fn silence(world: &mut World) {
    let pairs = world.network.pairs();
    if let Some((a, b)) = world.dice.pick(&pairs) {
        let (from, to) = if world.dice.chance(50) { (a, b) } else { (b, a) };
        world.counts.cuts += u64::from(world.network.silence(from, to));
    }
}

/// A connection that is silent one way is given up some time.
fn give_up(world: &mut World) {
    let pairs = world.network.silent_pairs();
    if let Some((a, b)) = world.dice.pick(&pairs) {
        world.network.cut(world.now_ms, &mut world.dice, a, b);
    }
}

fn crash(world: &mut World) {
    let Some(at) = any(world) else { return };
    let loss = match world.dice.below(10) {
        0..6 => IndexLoss::Nothing,
        6..9 => IndexLoss::Tail,
        _ => IndexLoss::Everything,
    };
    world.counts.crashes += 1;
    world.counts.index_losses += u64::from(loss != IndexLoss::Nothing);
    world.note("crash", format!("{at} index {loss:?}").as_bytes());
    world.switch_off(at, loss);
}

fn switch_on(world: &mut World) {
    let off: Vec<usize> =
        (0..world.devices.len()).filter(|at| !world.devices[*at].is_on()).collect();
    let off: Vec<usize> =
        off.into_iter().filter(|at| !world.gone.contains(&world.devices[*at].id())).collect();
    if let Some(at) = world.dice.pick(&off) {
        wake(world, at);
    }
}

fn wake(world: &mut World, at: usize) {
    world.note("on", format!("{at}").as_bytes());
    world.devices[at].switch_on();
    world.step(at, vec![Input::Opened]);
}

/// The next writes of a disk fail: once, or for as long as it stays on.
fn break_disk(world: &mut World) {
    let Some(at) = any(world) else { return };
    let kind = world.dice.below(3);
    let (near, kept) = (world.dice.below(4) + 1, world.dice.index(300));
    world.note("disk", format!("{at} fault {kind} near {near} kept {kept}").as_bytes());
    let mut faults = world.devices[at].disk.faults();
    match kind {
        0 => faults.sync_fails_at = Some(faults.syncs + near),
        1 => faults.append_tears_at = Some((faults.appends + near, kept)),
        _ => faults.space_bytes = Some(near * 400),
    }
    drop(faults);
    world.counts.disk_faults += 1;
}

/// Somebody looks after a device: it is on, its disk has room, and nothing fails any more.
pub(crate) fn tend(world: &mut World, at: usize) {
    if world.gone.contains(&world.devices[at].id()) {
        return;
    }
    if world.devices[at].takes_writes() {
        *world.devices[at].disk.faults() = rhizome_store::Faults::default();
    } else {
        world.switch_off(at, IndexLoss::Nothing);
        wake(world, at);
    }
}

/// Whether every admin decides while the identity is cut into parts.
fn is_shared(world: &World) -> bool {
    world.kind == Kind::Contested
}

/// A device that may admit and remove others: the first, or any.
pub(crate) fn admin(world: &mut World, any: bool) -> Option<usize> {
    let able = |at: &usize| {
        if !any && *at > 0 {
            return false;
        }
        let Some(replica) = world.devices[*at].replica() else { return false };
        let device = replica.device();
        world.devices[*at].takes_writes()
            && replica.control().state().may(&device, Capability::Admin)
    };
    let able: Vec<usize> = (0..world.devices.len()).filter(able).collect();
    world.dice.pick(&able)
}

fn link(world: &mut World, kind: DeviceKind) {
    if world.devices.len() >= DEVICES_MAX {
        return;
    }
    let Some(at) = admin(world, is_shared(world)).filter(|at| !world.is_removed(*at)) else {
        return;
    };
    world.counts.links += u64::from(world.link(at, kind).is_some());
}

/// Somebody's device is lost. Its owner keeps at least one other that may decide.
fn remove(world: &mut World) {
    let by = admin(world, true).filter(|at| !world.is_removed(*at));
    let Some(by) = by else { return };
    let others: Vec<usize> =
        (0..world.devices.len()).filter(|at| *at != by && !world.is_removed(*at)).collect();
    let Some(at) = world.dice.pick(&others).filter(|_| others.len() > 1) else { return };
    let device = world.devices[at].id();
    let state = world.devices[by].replica().map(|replica| replica.control().state());
    // Only a voter that somebody can stand in for: losing the quorum for good is another story.
    if state.is_none_or(|state| state.voters().contains(&device) || !state.is_live(&device)) {
        return;
    }
    if world.command(by, Command::Revoke { device, reason: RevokeReason::Lost }).is_none() {
        let known = world.devices[by].replica().map(|replica| replica.control().state());
        if known.is_some_and(|state| !state.is_live(&device)) {
            world.removed.insert(device);
            world.counts.removals += 1;
        }
    }
}

pub(crate) fn plan_voters(world: &mut World) {
    let Some(at) = admin(world, is_shared(world)) else { return };
    let me = world.devices[at].id();
    let present: BTreeSet<DeviceId> = world
        .devices
        .iter()
        .map(Device::id)
        .filter(|other| world.network.linked(me, *other))
        .collect();
    let policy = VoterPolicy::default();
    let (full, unheard) = (BTreeSet::new(), BTreeSet::new());
    world.command(at, Command::PlanVoters { present, full, unheard, policy });
}

/// Everything is repaired and everybody is connected, until nothing happens any more.
pub fn heal(world: &mut World) {
    world.load.rest(true);
    if world.kind != Kind::Files {
        lost::settle_fates(world);
    }
    world.registers.closed = true;
    world.steps_before = world.counts.steps;
    for at in 0..world.devices.len() {
        tend(world, at);
    }
    let until = world.now_ms + HEALING_MS;
    let mut round = 0;
    while world.now_ms < until {
        if world.kind == Kind::Lost {
            lost::mend(world, round);
        } else if world.kind.is_space() {
            crate::spaces::maintain(world);
        } else {
            lost::replace_removed_voters(world, round);
        }
        put_back::mend(world, round);
        round += 1;
        join::mend(world);
        dismiss(world);
        prune::welcome(world);
        // As pods do when a device connects; elsewhere nothing depends on it.
        if world.kind.rots() || world.kind.prunes() || world.kind == Kind::Files && round % 8 == 1 {
            rot::mend(world);
        }
        mend(world);
        let pause = world.now_ms + 1_000;
        pass(world, pause);
        world.tick_groups();
        invariants::one_order(world);
        invariants::acted(world);
        world.let_go();
        let is_quiet = world.network.next_ms().is_none() && join::is_done(world);
        if !is_quiet || !is_settled(world) {
            continue;
        }
        if !world.kind.rots() || rot::is_whole(world) {
            return;
        }
        if world.kind.prunes() {
            prune::drop_damaged(world);
        }
    }
}

/// A device that was let in while the disk failed was never told. Whoever waits for it waits until
/// its owner says that it will not come.
fn dismiss(world: &mut World) {
    for at in world.live() {
        let Some(replica) = world.devices[at].replica() else { continue };
        let (me, state) = (replica.device(), replica.control().state());
        let never_came = |id: &DeviceId| state.is_live(id) && world.at(*id).is_none();
        let device = state.devices().map(|(id, _)| id).find(never_came);
        if let Some(device) = device.filter(|_| state.may(&me, Capability::Admin)) {
            world.removed.insert(device);
            world.command(at, Command::Revoke { device, reason: RevokeReason::Lost });
        }
    }
}

/// Whoever holds keys says what the documents are, now that nothing happens any more.
pub fn seal(world: &mut World) {
    // Whoever began at a checkpoint a moment ago has everything, and talks with nobody.
    mend(world);
    for at in world.live() {
        if world.devices[at].kind != DeviceKind::CloudPeer {
            world.command(at, Command::Seal);
        }
    }
    pass(world, world.now_ms + HEALING_MS);
}

pub(crate) fn give_up_all(world: &mut World) {
    for (a, b) in world.network.silent_pairs() {
        world.network.cut(world.now_ms, &mut world.dice, a, b);
    }
}

/// Connects everybody with everybody, also again where a connection was closed or is silent.
pub(crate) fn mend(world: &mut World) {
    give_up_all(world);
    let live: Vec<DeviceId> = world.live().iter().map(|at| world.devices[*at].id()).collect();
    for (n, a) in live.iter().enumerate() {
        for b in &live[n + 1..] {
            world.network.connect(world.now_ms, &mut world.dice, *a, *b);
        }
    }
}

/// Whether every live device says that all it holds is ordered, and all hold the same.
pub(crate) fn is_settled(world: &World) -> bool {
    let live = world.live();
    let mut replicas = live.iter().filter_map(|at| world.devices[*at].replica());
    let Some(first) = replicas.next() else { return true };
    let waits = |replica: &rhizome_replica::Replica| {
        !replica.all_committed() || replica.status().control_waiting > 0
    };
    !waits(first) && replicas.all(|one| !waits(one) && one.applied() == first.applied())
}

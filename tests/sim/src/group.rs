//! A model of the group of voters, in place of openraft: it promises what Raft promises.
//!
//! One log per generation. A leader is a voter that reaches a majority; what it proposes is
//! appended, and committed once a majority of the voters in force holds the named bytes durably, a
//! trusted one among them. A new leader keeps everything committed and any prefix of the rest, and
//! may be given that once more before it is committed; control records are placed once all the
//! same. Commits reach a voter late, in order, and again after a restart. Changing the voters needs
//! both majorities once.

use crate::dice::Dice;
use crate::unsteady::Turn;
use rhizome_block::Cid;
use rhizome_block::planted::{Bug, planted};
use rhizome_cluster::{Ack, Certificate, Chain, EntryBody, OrderedEntry, VoterSet};
use rhizome_identity::{DeviceId, SigningKeys};
use rhizome_log::ChainPosition;
use rhizome_replica::OrderNews;
use std::collections::{BTreeMap, BTreeSet};

/// What the model asks of the world around it.
pub trait Surroundings {
    /// Whether two voters can talk now.
    fn linked(&self, a: DeviceId, b: DeviceId) -> bool;
    /// Whether a voter is on and holds, durably, what a body names.
    fn holds(&self, voter: DeviceId, body: &EntryBody) -> bool;
    /// How far a voter has applied the order.
    fn applied(&self, voter: DeviceId) -> u64;
    /// Its signing keys.
    fn keys(&self, voter: DeviceId) -> SigningKeys;
}

/// News for one voter.
pub type News = (DeviceId, OrderNews);

/// A generation, and the order it goes on from: two reforms may begin the same generation.
type Name = (u64, [u8; 32]);

/// The groups of all generations.
#[derive(Default)]
pub struct Groups {
    groups: BTreeMap<Name, Group>,
    /// The group that each voter takes part in.
    part: BTreeMap<DeviceId, Name>,
}

struct Group {
    log: Vec<OrderedEntry>,
    base: ChainPosition,
    committed: usize,
    certificate: Option<Certificate>,
    sets: Vec<VoterSet>,
    in_force: usize,
    leader: Option<DeviceId>,
    /// How many entries each voter was told are committed.
    told: BTreeMap<DeviceId, usize>,
}

impl Groups {
    /// A voter starts, or goes on in, a generation.
    pub fn run(
        &mut self,
        voter: DeviceId,
        generation: u64,
        base: ChainPosition,
        sets: Vec<VoterSet>,
        applied: ChainPosition,
    ) {
        let name = (generation, base.c);
        let again = self.part.insert(voter, name) == Some(name);
        let group = self.groups.entry(name).or_insert_with(|| Group::new(base));
        if sets.len() >= group.sets.len() {
            group.sets = sets;
        }
        if !again || !group.told.contains_key(&voter) {
            let held = applied.i.saturating_sub(base.i);
            let held = usize::try_from(held).unwrap_or(0).min(group.committed);
            group.told.insert(voter, held);
        }
    }

    /// A voter leaves, or is switched off.
    pub fn leave(&mut self, voter: DeviceId) {
        if let Some(name) = self.part.remove(&voter)
            && let Some(group) = self.groups.get_mut(&name)
        {
            group.told.remove(&voter);
            if group.leader == Some(voter) {
                group.leader = None;
            }
        }
    }

    /// A leader proposes. From anybody else it is lost, as it is in Raft.
    pub fn propose(&mut self, voter: DeviceId, bodies: Vec<EntryBody>) {
        let Some(name) = self.part.get(&voter).copied() else { return };
        let Some(group) = self.groups.get_mut(&name) else { return };
        if group.leader != Some(voter) {
            return;
        }
        let mut chain = Chain::from(group.end());
        for body in bodies {
            group.check_leaves_no_gap(&body);
            let is_record = matches!(body, EntryBody::Control { .. });
            if !(is_record && group.log.iter().any(|placed| placed.entry.body == body)) {
                group.log.push(chain.push(name.0, body));
            }
        }
    }

    /// Time passes: elections, commits, and news of them.
    pub fn tick(&mut self, turn: Turn, dice: &mut Dice, world: &dyn Surroundings) -> Vec<News> {
        let mut news = Vec::new();
        for (name, group) in &mut self.groups {
            let part: BTreeSet<DeviceId> =
                self.part.iter().filter(|(_, in_)| *in_ == name).map(|(d, _)| *d).collect();
            if turn == Turn::Fall && group.committed < group.log.len() {
                news.extend(group.depose(dice));
            }
            let had_leader = group.leader.is_some();
            group.elect(dice, world, &part, &mut news);
            // A leader is asked to place things as soon as it leads, and commits some time after.
            if turn == Turn::Commit && (had_leader || dice.chance(50)) {
                group.commit(world, &part);
            }
            group.tell(world, &part, &mut news);
        }
        news
    }

    /// What each group that is alive waits for: the first entry without a majority, and who holds
    /// what it names.
    pub fn describe(&self, world: &dyn Surroundings) -> String {
        let alive =
            self.groups.iter().filter(|(name, _)| self.part.values().any(|in_| in_ == *name));
        let one = |((generation, _), group): (&Name, &Group)| {
            let open = group.log.get(group.committed).map(|entry| &entry.entry.body);
            let voters = group.sets.last().into_iter().flat_map(|set| &set.admitted);
            let holders = voters.map(|(voter, _)| *voter);
            let holders =
                holders.filter(|voter| open.is_some_and(|body| world.holds(*voter, body)));
            format!(
                "voters of {generation}: {} of {} entries committed, led by {:?}, next {open:?}, \
                 held by {:?}\n",
                group.committed,
                group.log.len(),
                group.leader,
                holders.collect::<Vec<DeviceId>>(),
            )
        };
        alive.map(one).collect()
    }

    /// Makes the leaders step down.
    pub fn depose(&mut self, dice: &mut Dice) -> Vec<News> {
        let led = self.groups.values_mut().filter(|group| group.leader.is_some());
        led.filter_map(|group| group.depose(dice)).collect()
    }
}

impl Group {
    fn new(base: ChainPosition) -> Self {
        Self {
            log: Vec::new(),
            base,
            committed: 0,
            certificate: None,
            sets: Vec::new(),
            in_force: 0,
            leader: None,
            told: BTreeMap::new(),
        }
    }

    fn end(&self) -> ChainPosition {
        self.log.last().map_or(self.base, |entry| entry.seen)
    }

    /// A leader may place events twice, and must leave none out: the next write to their log would
    /// place them after all, but there may be none.
    fn check_leaves_no_gap(&self, body: &EntryBody) {
        let EntryBody::Range { log, from, .. } = body else { return };
        let ends = self.log.iter().filter_map(|placed| match &placed.entry.body {
            EntryBody::Range { log: other, head, .. } if other == log => Some(head.seq),
            _ => None,
        });
        if let Some(end) = ends.max() {
            assert!(*from <= end + 1, "{log:?} is placed up to {end}, and goes on at {from}");
        }
    }

    /// The sets whose majorities count now: the one in force, and the one that is to follow.
    fn counting(&self) -> impl Iterator<Item = &VoterSet> {
        let last = self.sets.len().saturating_sub(1);
        let first = self.in_force.min(last);
        [first, last].into_iter().filter_map(|at| self.sets.get(at))
    }

    fn reached(
        &self,
        world: &dyn Surroundings,
        part: &BTreeSet<DeviceId>,
        from: DeviceId,
    ) -> BTreeSet<DeviceId> {
        let reached = |to: &&DeviceId| **to == from || world.linked(from, **to);
        part.iter().filter(reached).copied().collect()
    }

    fn is_majority(&self, present: &BTreeSet<DeviceId>) -> bool {
        self.counting().all(|list| {
            let voters: BTreeSet<DeviceId> = list.devices();
            let here = voters.intersection(present).count();
            let trusted = list.trusted.is_empty() || !list.trusted.is_disjoint(present);
            here > voters.len() / 2 && trusted
        })
    }

    fn elect(
        &mut self,
        dice: &mut Dice,
        world: &dyn Surroundings,
        part: &BTreeSet<DeviceId>,
        news: &mut Vec<News>,
    ) {
        if let Some(leader) = self.leader {
            let stays =
                part.contains(&leader) && self.is_majority(&self.reached(world, part, leader));
            if stays {
                return;
            }
            news.extend(self.depose(dice));
        }
        let last = self.sets.last();
        let able = |one: &&DeviceId| {
            last.is_some_and(|list| list.admitted.contains_key(*one))
                && self.is_majority(&self.reached(world, part, **one))
        };
        let able: Vec<DeviceId> = part.iter().filter(able).copied().collect();
        if let Some(leader) = dice.pick(&able) {
            self.leader = Some(leader);
            let open = self.last_record().filter(|(i, _)| *i > world.applied(leader));
            news.extend(open.map(|_| (leader, OrderNews::Inherited(open))));
            news.push((leader, OrderNews::Leading(true)));
        }
    }

    fn last_record(&self) -> Option<(u64, Cid)> {
        self.log.iter().rev().find_map(|placed| match placed.entry.body {
            EntryBody::Control { record } => Some((placed.seen.i, record)),
            EntryBody::Range { .. } => None,
        })
    }

    /// What was not committed may be lost with the lead.
    fn depose(&mut self, dice: &mut Dice) -> Option<News> {
        let leader = self.leader.take()?;
        let open = self.log.len() - self.committed;
        let kept = if open == 0 { 0 } else { dice.index(open + 1) };
        self.committed -= usize::from(planted(Bug::LeaderForgets) && self.committed > 0);
        self.log.truncate(self.committed + kept);
        Some((leader, OrderNews::Leading(false)))
    }

    fn commit(&mut self, world: &dyn Surroundings, part: &BTreeSet<DeviceId>) {
        let Some(leader) = self.leader else { return };
        let mut holders = self.reached(world, part, leader);
        let mut best = None;
        for (at, entry) in self.log.iter().enumerate().skip(self.committed) {
            holders.retain(|voter| world.holds(*voter, &entry.entry.body));
            if !holders.contains(&leader) || !self.is_majority(&holders) {
                break;
            }
            best = Some((at, entry.seen, holders.clone()));
        }
        let Some((at, seen, holders)) = best else { return };
        let last: BTreeSet<DeviceId> = self.sets.last().map(VoterSet::devices).unwrap_or_default();
        let sign = |voter: &DeviceId| (*voter, Ack::sign(&world.keys(*voter), seen).sig);
        let acks = holders.intersection(&last).map(sign).collect();
        self.certificate = Some(Certificate::new(seen, acks));
        self.committed = at + 1;
        self.in_force = self.sets.len().saturating_sub(1);
    }

    /// A certificate covers all up to its place, so news end at the newest one.
    fn tell(&mut self, world: &dyn Surroundings, part: &BTreeSet<DeviceId>, news: &mut Vec<News>) {
        let (Some(leader), Some(certificate)) = (self.leader, self.certificate.clone()) else {
            return;
        };
        for voter in self.reached(world, part, leader) {
            let told = self.told.entry(voter).or_default();
            if *told >= self.committed {
                continue;
            }
            let entries = self.log[*told..self.committed].iter();
            let entries = entries.map(|placed| placed.entry.clone()).collect();
            *told = self.committed;
            let certificate = certificate.clone();
            news.push((voter, OrderNews::Committed { entries, certificate }));
        }
    }
}

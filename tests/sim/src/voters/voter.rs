//! One device that may vote: what outlives a power cut, and the voter while it is on.

use super::BASE;
use super::disk::{Disk, Handle};
use super::net::{Line, Net};
use super::order::Order;
use crate::dice::Dice;
use async_trait::async_trait;
use rhizome_block::{Cid, Codec};
use rhizome_cluster::{EntryBody, VoterSet};
use rhizome_identity::{DeviceId, IdentityId, SigningKeys};
use rhizome_log::ChainPosition;
use rhizome_raft::{Holdings, RaftConfig, RaftVoter};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::task::JoinHandle;
use tokio::time::sleep;

const GENERATION: u64 = 2;

/// How many of a hundred bodies a voter does not hold yet when it is first asked, and for how long.
const MISSING: u64 = 10;
const MISSING_MS: u64 = 4_000;

pub struct Voter {
    pub id: DeviceId,
    keys: SigningKeys,
    dice: Dice,
    disk: Arc<Disk>,
    net: Arc<Net>,
    order: Arc<Order>,
    raft: Option<RaftVoter>,
    /// Takes what it says.
    hearing: Option<JoinHandle<()>>,
}

impl Voter {
    pub fn new(keys: SigningKeys, mut dice: Dice, net: Arc<Net>, order: Arc<Order>) -> Self {
        let disk = Arc::new(Disk::new(Dice::new(dice.roll())));
        Self { id: keys.device_id(), keys, dice, disk, net, order, raft: None, hearing: None }
    }

    pub fn is_on(&self) -> bool {
        self.raft.is_some()
    }

    pub fn leads(&self) -> bool {
        self.raft.as_ref().is_some_and(RaftVoter::is_leader)
    }

    pub fn has_failed(&self) -> bool {
        self.is_on() && self.order.has_failed(&self.id)
    }

    pub fn is_settled(&self) -> bool {
        self.raft.as_ref().is_some_and(|raft| raft.metrics().settled)
    }

    /// Starts from what is on the disk. Its replica may have kept less than it was given.
    pub async fn start(&mut self, sets: &[VoterSet]) {
        let (voters, history) = sets.split_last().expect("somebody votes");
        let identity = IdentityId(Cid::of(Codec::DagCbor, b"genesis"));
        let founder = RaftConfig::founder(identity, self.id, GENERATION, BASE, voters.clone());
        let given = self.order.reached(&self.id) - BASE.i;
        let applied =
            BASE.i + if self.dice.chance(50) { given } else { self.dice.below(given + 1) };
        let founding = sets[0].admitted.contains_key(&self.id);
        let (history, may_lead) = (history.to_vec(), self.stays(sets));
        let config = RaftConfig { history, founding, applied, may_lead, ..founder };
        let line = Arc::new(Line { from: self.id, net: Arc::clone(&self.net) });
        let stock = Arc::new(Stock(Mutex::new(Dice::new(self.dice.roll()))));
        let (disk, keys) = (Arc::new(Handle::new(&self.disk)), Arc::new(self.keys.clone()));
        self.order.begin(self.id, applied);
        let started = RaftVoter::start(config, keys, disk, line, stock).await;
        let (raft, mut events) = started.expect("a voter starts from what it wrote");
        self.net.join(self.id, raft.clone());
        self.raft = Some(raft);
        let (id, order) = (self.id, Arc::clone(&self.order));
        self.hearing = Some(tokio::spawn(async move {
            while let Some(event) = events.recv().await {
                order.take(id, event);
            }
        }));
    }

    /// The control log says who is to vote.
    pub fn hear(&self, sets: &[VoterSet]) {
        if let Some(raft) = &self.raft {
            raft.reconcile(sets);
            raft.set_may_lead(self.stays(sets));
        }
    }

    /// Whether it is among the newest voters. One that leaves calls no elections, as in a pod.
    fn stays(&self, sets: &[VoterSet]) -> bool {
        sets.last().is_some_and(|set| set.admitted.contains_key(&self.id))
    }

    pub async fn propose(&self, bodies: Vec<EntryBody>) {
        if let Some(raft) = &self.raft {
            // Who does not lead after all, or has too much to do, is asked again by its replica.
            let _ = raft.propose(bodies).await;
        }
    }

    /// The power fails: only its disk is left.
    pub async fn crash(&mut self) {
        self.disk.cut_power();
        self.net.leave(&self.id);
        // What it had not said yet would be taken for the words of its next run.
        self.hearing.take().inspect(JoinHandle::abort);
        if let Some(raft) = self.raft.take() {
            raft.stop().await;
        }
    }

    pub fn break_disk(&self) {
        self.disk.break_once();
    }

    pub fn mend_disk(&mut self) {
        self.disk.mend();
    }

    pub fn faults(&self) -> u64 {
        self.disk.faults()
    }

    pub fn describe(&self, order: &Order) -> String {
        let status = self.raft.as_ref().map(RaftVoter::metrics);
        format!("{} handed out {}: {status:?}", self.id.short(), order.reached(&self.id))
    }
}

/// What a voter holds besides the log: everything, sooner or later.
struct Stock(Mutex<Dice>);

impl Stock {
    /// Whether something is here within `patience`.
    async fn comes(&self, patience: Duration) -> bool {
        let after = {
            let mut dice = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            let is_late = dice.chance(MISSING);
            Duration::from_millis(if is_late { dice.below(MISSING_MS) } else { 0 })
        };
        sleep(after.min(patience)).await;
        after <= patience
    }
}

#[async_trait]
impl Holdings for Stock {
    async fn held(&self, _: &EntryBody, patience: Duration) -> bool {
        self.comes(patience).await
    }

    async fn reached(&self, _: &ChainPosition, patience: Duration) -> bool {
        self.comes(patience).await
    }

    /// It never tells: a group must get out of its rest even so.
    fn changes(&self) -> u64 {
        0
    }
}

//! Calls between voters that get lost, come late, come twice, or reach nobody.

use crate::dice::Dice;
use async_trait::async_trait;
use rhizome_identity::DeviceId;
use rhizome_raft::{RaftTransport, RaftVoter, TransportError};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// How long a message is under way, at most: on a good day, and on a bad one.
const LATE_MS: [u64; 2] = [40, 3_000];

/// How many of a hundred messages are lost, and how many come twice.
const LOST: u64 = 3;
const TWICE: u64 = 3;

/// All connections.
pub struct Net(Mutex<State>);

struct State {
    dice: Dice,
    voters: BTreeMap<DeviceId, RaftVoter>,
    /// Directions in which nothing arrives.
    cut: BTreeSet<(DeviceId, DeviceId)>,
    slow: bool,
    healed: bool,
    faults: u64,
}

/// What becomes of one message.
struct Fate {
    after: Duration,
    arrives: bool,
    twice: bool,
}

impl Net {
    pub fn new(dice: Dice) -> Self {
        let (voters, cut) = (BTreeMap::new(), BTreeSet::new());
        Self(Mutex::new(State { dice, voters, cut, slow: false, healed: false, faults: 0 }))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn join(&self, id: DeviceId, voter: RaftVoter) {
        self.state().voters.insert(id, voter);
    }

    pub fn leave(&self, id: &DeviceId) {
        self.state().voters.remove(id);
    }

    /// Nothing arrives from `a` at `b` any more.
    pub fn cut(&self, a: DeviceId, b: DeviceId) {
        self.state().cut.insert((a, b));
    }

    /// All directions are open again.
    pub fn mend(&self) {
        self.state().cut.clear();
    }

    /// Messages take seconds from now on, or do not any more.
    pub fn slow(&self) {
        let mut state = self.state();
        state.slow = !state.slow;
    }

    /// Nothing is lost or late any more.
    pub fn heal(&self) {
        let mut state = self.state();
        state.cut.clear();
        (state.slow, state.healed) = (false, true);
    }

    /// How many messages were lost, late or doubled.
    pub fn faults(&self) -> u64 {
        self.state().faults
    }

    fn fate(&self, from: DeviceId, to: DeviceId) -> Fate {
        let mut state = self.state();
        if state.healed {
            return Fate { after: Duration::from_millis(1), arrives: true, twice: false };
        }
        let late = LATE_MS[usize::from(state.slow)];
        let after = Duration::from_millis(state.dice.below(late));
        let arrives = !state.cut.contains(&(from, to)) && !state.dice.chance(LOST);
        let twice = state.dice.chance(TWICE);
        state.faults += u64::from(!arrives || twice || state.slow);
        Fate { after, arrives, twice }
    }

    fn at(&self, to: &DeviceId) -> Option<RaftVoter> {
        self.state().voters.get(to).cloned()
    }
}

/// What one voter calls the others by.
pub struct Line {
    pub from: DeviceId,
    pub net: Arc<Net>,
}

impl Line {
    async fn carry(&self, to: DeviceId, request: &[u8]) -> Option<Vec<u8>> {
        let there = self.net.fate(self.from, to);
        sleep(there.after).await;
        let voter = self.net.at(&to).filter(|_| there.arrives)?;
        if there.twice {
            // Whoever sent it hears the second answer only.
            voter.handle(self.from, request).await;
        }
        let answer = voter.handle(self.from, request).await;
        let back = self.net.fate(to, self.from);
        sleep(back.after).await;
        back.arrives.then_some(answer)
    }
}

#[async_trait]
impl RaftTransport for Line {
    fn reaches(&self, to: &DeviceId) -> bool {
        let cut = &self.net.state().cut;
        !cut.contains(&(self.from, *to)) && !cut.contains(&(*to, self.from))
    }

    async fn call(
        &self,
        to: DeviceId,
        request: Vec<u8>,
        patience: Duration,
    ) -> Result<Vec<u8>, TransportError> {
        let answered = async {
            match self.carry(to, &request).await {
                Some(answer) => answer,
                // Nobody says that a message was lost.
                None => std::future::pending().await,
            }
        };
        let late = |_| TransportError { what: "no answer".to_owned() };
        timeout(patience, answered).await.map_err(late)
    }
}

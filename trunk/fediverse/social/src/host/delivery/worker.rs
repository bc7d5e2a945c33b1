//! Works off one account's due targets concurrently, and commits their progress in batches.

use super::{Workers, attempt};
use crate::host::directory::Stage;
use crate::host::{Account, life_cycle, outages};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use rhizome_activity::delivery::{self, Lease, Progress, Target};
use rhizome_activity::{Change, State, edit};
use rhizome_api::{ApiError, Problem};
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};
use tokio_util::task::AbortOnDropHandle;

/// After a crash, what was sent in the last interval is sent again.
const COMMIT_INTERVAL: Duration = Duration::from_secs(1);

/// How long a dead node delays delivery. The holder renews the lease at half this time.
const LEASE_MS: u64 = 20_000;

#[derive(Default)]
struct Attempts {
    /// The targets that are in flight, or whose progress is not committed yet.
    busy: BTreeSet<Target>,
    running: FuturesUnordered<AbortOnDropHandle<Option<Progress>>>,
    finished: Vec<Progress>,
}

/// Returns when nothing is due, or this node may not deliver for the account.
pub(super) async fn run(
    started: &Account,
    woken: &mut watch::Receiver<()>,
) -> Result<(), ApiError> {
    let (node, mut attempts) = (&started.node, Attempts::default());
    loop {
        woken.mark_unchanged();
        let account = Account::active(node, &started.address.handle())?;
        let Some(account) = account.filter(|it| it.id == started.id) else { return Ok(()) };
        let progress: Vec<_> = attempts.finished.iter().cloned().map(Change::Progress).collect();
        let (mut may_send, log) = (false, &account.loaded.log);
        let mut plan = |state: &State, now_ms: u64| {
            let changes = round(&account, state, now_ms);
            may_send = changes.is_some();
            Ok([progress.clone(), changes.unwrap_or_default()].concat())
        };
        block_in_place(|| log.commit(&mut plan))?;
        if !may_send {
            return Ok(());
        }
        attempts.start(&account);
        if !attempts.busy.is_empty() {
            attempts.wait(woken).await?;
        } else if account.stage == Stage::Closing && log.cached().deliveries.pending() == 0 {
            return life_cycle::purge(node, &account.id);
        } else if log.cached().deliveries.lease.is_none() {
            return block_in_place(|| log.settle(outages::publish(&account)?));
        }
    }
}

/// Closes what has ended, and holds the lease exactly while work is due. Releasing it is
/// conditional on the state, so another node's commit is never left behind. `None` if another node
/// holds it.
fn round(account: &Account, state: &State, now_ms: u64) -> Option<Vec<Change>> {
    let (holder, old) = (account.node.state::<Workers>().holder, state.deliveries.lease);
    // A lease far in the future comes from a wrong clock.
    let live = old.filter(|lease| (now_ms..now_ms + 3 * LEASE_MS).contains(&lease.until_ms));
    if live.is_some_and(|lease| lease.holder != holder) {
        return None;
    }
    let mut changes = delivery::close_polls(state, now_ms);
    if account.stage == Stage::Closing && !state.is_closed {
        changes.extend(edit::close(state));
    }
    let has_work = !changes.is_empty() || state.deliveries.due(now_ms).next().is_some();
    let kept = live.filter(|lease| lease.until_ms > now_ms + LEASE_MS / 2);
    let lease = kept.unwrap_or(Lease { holder, until_ms: now_ms + LEASE_MS });
    let new = (has_work && account.node.storage().is_some()).then_some(lease);
    changes.extend((new != old).then_some(Change::Lease(new)));
    Some(changes)
}

impl Attempts {
    fn start(&mut self, account: &Account) {
        for committed in self.finished.drain(..) {
            self.busy.remove(&committed.target);
        }
        let (state, holder) = (account.loaded.log.cached(), account.node.state::<Workers>().holder);
        let has_lease = state.deliveries.lease.is_some_and(|lease| lease.holder == holder);
        if account.node.storage().is_some() && !has_lease {
            return;
        }
        for (target, cursor) in state.deliveries.due(clock::now_ms()) {
            if self.busy.insert(target.clone()) {
                let attempt = attempt::run(account.clone(), target.clone(), cursor.failures > 0);
                self.running.push(AbortOnDropHandle::new(account.node.tasks().spawn(attempt)));
            }
        }
    }

    /// Collects results until all are in, the account has new work, or it is time to commit.
    async fn wait(&mut self, woken: &mut watch::Receiver<()>) -> Result<(), ApiError> {
        let deadline = Instant::now() + COMMIT_INTERVAL;
        loop {
            tokio::select! {
                next = self.running.next() => match next {
                    Some(Ok(Some(progress))) => self.finished.push(progress),
                    Some(_) => return Err(interrupted()),
                    None => return Ok(()),
                },
                _ = woken.changed() => return Ok(()),
                () = sleep_until(deadline) => return Ok(()),
            }
        }
    }
}

fn interrupted() -> ApiError {
    ApiError::new(Problem::INTERRUPTED, "a delivery was interrupted")
}

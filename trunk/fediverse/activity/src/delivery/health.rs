//! The inboxes that fail, for the owner and the operator, and those that have answered 410.

use super::{Outcome, Progress, Target};
use crate::time::DAY_MS;
use crate::{State, network};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// How long a failure is remembered. An inbox that was gone then gets another attempt.
const FAILURE_AGE_MS_MAX: u64 = 30 * DAY_MS;

/// More than an account's followers and follows.
const FAILURES_MAX: usize = 16_000;

/// The servers in a report.
const SERVERS_MAX: usize = 100;

/// The targets whose last attempt failed, or that still have a failed task.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Failures(BTreeMap<Target, Failure>);

#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
struct Failure {
    since_ms: u64,
    last_ms: u64,
    reason: String,
    is_gone: bool,
}

/// The failures of one server's inboxes.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Outage {
    /// The DNS name.
    pub server: String,
    /// The latest status or error.
    pub reason: String,
    /// The first failure.
    pub since_ms: u64,
    /// The latest failure.
    pub last_ms: u64,
    /// The activities that are still to be sent.
    pub waiting: u64,
    /// The next attempt.
    pub retry_ms: Option<u64>,
    /// Whether nothing more is sent to the inbox that failed last.
    pub is_gone: bool,
}

impl Failures {
    /// Whether nothing is sent to a target.
    pub(crate) fn is_gone(&self, target: &Target, now_ms: u64) -> bool {
        self.0.get(target).is_some_and(|it| it.is_gone && is_recent(it.last_ms, now_ms))
    }

    pub(crate) fn revive(&mut self, target: &Target) {
        if self.0.get(target).is_some_and(|failure| failure.is_gone) {
            self.0.remove(target);
        }
    }

    /// `has_held` tells whether the target has a failed task after `progress`.
    pub(crate) fn record(&mut self, progress: &Progress, has_held: bool) {
        let target = &progress.target;
        if !progress.delivered.is_empty() && !has_held {
            self.0.remove(target);
        }
        let Some(setback) = &progress.setback else { return };
        let is_full = self.0.len() >= FAILURES_MAX && !self.0.contains_key(target);
        if setback.outcome == Outcome::Blocked || matches!(target, Target::Object(_)) {
            self.0.remove(target);
        } else if !is_full {
            let failure = Failure {
                since_ms: self.0.get(target).map_or(setback.at_ms, |old| old.since_ms),
                last_ms: setback.at_ms,
                reason: setback.reason.clone(),
                is_gone: setback.outcome == Outcome::Gone,
            };
            self.0.insert(target.clone(), failure);
        }
    }

    pub(crate) fn expire(&mut self, now_ms: u64) {
        self.0.retain(|_, failure| is_recent(failure.last_ms, now_ms));
    }
}

impl Outage {
    /// Whether it is still worth reporting.
    #[must_use]
    pub fn is_recent(&self, now_ms: u64) -> bool {
        is_recent(self.last_ms, now_ms)
    }
}

/// Up to 100 failing servers, those with the most waiting activities first.
#[must_use]
pub fn outages(state: &State, now_ms: u64) -> Vec<Outage> {
    let mut servers = BTreeMap::new();
    for (target, failure) in state.failures.0.iter().filter(|it| is_recent(it.1.last_ms, now_ms)) {
        let server = network::host(target.url()).unwrap_or_default();
        let first = Outage { server: server.clone(), since_ms: u64::MAX, ..Outage::default() };
        let outage = servers.entry(server).or_insert(first);
        outage.since_ms = outage.since_ms.min(failure.since_ms);
        if failure.last_ms >= outage.last_ms {
            (outage.last_ms, outage.is_gone) = (failure.last_ms, failure.is_gone);
            outage.reason.clone_from(&failure.reason);
        }
        if let Some(cursor) = state.deliveries.cursor(target) {
            let due_ms = state.deliveries.due_ms(target, cursor).max(failure.last_ms);
            outage.waiting += cursor.tasks.len() as u64;
            outage.retry_ms = Some(outage.retry_ms.map_or(due_ms, |other| other.min(due_ms)));
        }
    }
    let mut outages: Vec<_> = servers.into_values().collect();
    outages.sort_by_key(|outage| std::cmp::Reverse(outage.waiting));
    outages.truncate(SERVERS_MAX);
    outages
}

fn is_recent(last_ms: u64, now_ms: u64) -> bool {
    now_ms < last_ms.saturating_add(FAILURE_AGE_MS_MAX)
}

//! The queue of one target: which tasks may be attempted when, and the effect of an attempt.
//!
//! A failed task holds back only later tasks with the same subject, because a server that rejects
//! one activity usually accepts the others.

use super::Target;
use super::subject::Subject;
use crate::time::{DAY_MS, HOUR_MS, MINUTE_MS};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

const BACKOFF_MS_MAX: u64 = 6 * HOUR_MS;
const TASK_AGE_MS_MAX: u64 = 7 * DAY_MS;

/// A task gets this many attempts on its own schedule. Further ones take turns with the target's
/// other retries, so that a dead server does not cost a week of retries for each post.
const OWN_ATTEMPTS: u32 = 4;

const REASON_CHARS_MAX: usize = 200;

/// How an attempt ended.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The task succeeded.
    Finished,
    /// There was nothing to send, so the target was not contacted.
    Skipped,
    /// The task can never succeed.
    Refused,
    /// The target no longer exists.
    Gone,
    /// The operator blocks the target.
    Blocked,
    /// A transient failure of this task, with the server's `Retry-After` in milliseconds, or 0.
    Failed(u64),
    /// The server wants no request at all for this many milliseconds.
    Busy(u64),
}

/// The stored result of attempts on one target.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Progress {
    /// Whose queue changes.
    pub target: Target,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) delivered: Vec<u64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    skipped: Vec<u64>,
    /// The last attempt, unless it succeeded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) setback: Option<Setback>,
    /// Only in logs of version 1: all tasks up to this id have ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    through: Option<u64>,
}

#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Setback {
    task: u64,
    /// The target's newest task when the attempt began.
    newest: u64,
    pub(super) outcome: Outcome,
    pub(super) reason: String,
    pub(super) at_ms: u64,
}

/// What one target has yet to receive.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Cursor {
    /// Task ids, ascending.
    pub tasks: VecDeque<u64>,
    /// Failed attempts since the last success.
    pub failures: u32,
    /// The next turn for a task that has used its own attempts.
    retry_ms: u64,
    /// The end of the server's `Retry-After`.
    #[serde(default)]
    paused_ms: u64,
    /// The tasks whose last attempt failed.
    #[serde(default)]
    held: BTreeMap<u64, Hold>,
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
struct Hold {
    failures: u32,
    retry_ms: u64,
    /// A newer task with the same subject ends the wait: a deletion must not wait for hours.
    newest: u64,
}

impl Outcome {
    /// Classifies an inbox's response. A 401 can mean that the server could not fetch our key.
    #[must_use]
    pub fn of_status(status: u16, retry_after_ms: u64) -> Self {
        match status {
            ..300 => Self::Finished,
            410 => Self::Gone,
            429 | 503 if retry_after_ms > 0 => Self::Busy(retry_after_ms),
            401 | 408 | 429 | 500 | 502.. => Self::Failed(retry_after_ms),
            _ => Self::Refused,
        }
    }
}

impl Progress {
    /// The result of no attempts.
    #[must_use]
    pub fn new(target: Target) -> Self {
        Self { target, delivered: Vec::new(), skipped: Vec::new(), setback: None, through: None }
    }

    /// Adds an attempt on a task of `cursor`, and returns whether the next task may follow.
    pub fn record(
        &mut self,
        cursor: &Cursor,
        task: u64,
        (outcome, reason): (Outcome, &str),
        at_ms: u64,
    ) -> bool {
        match outcome {
            Outcome::Finished => self.delivered.push(task),
            Outcome::Skipped => self.skipped.push(task),
            _ => {
                let newest = cursor.tasks.back().copied().unwrap_or(task);
                let reason = reason.chars().take(REASON_CHARS_MAX).collect();
                self.setback = Some(Setback { task, newest, outcome, reason, at_ms });
            }
        }
        self.setback.is_none()
    }
}

impl Cursor {
    /// The progress after one attempt.
    #[must_use]
    pub fn progress(&self, target: Target, task: u64, outcome: Outcome, now_ms: u64) -> Progress {
        let mut progress = Progress::new(target);
        progress.record(self, task, (outcome, ""), now_ms);
        progress
    }

    pub(super) fn has_held(&self) -> bool {
        !self.held.is_empty()
    }

    /// The time of the next attempt.
    pub(super) fn due_ms<'a>(&self, subject: impl Fn(u64) -> Subject<'a>) -> u64 {
        if self.held.is_empty() {
            return self.paused_ms;
        }
        self.schedule(subject).map(|(due_ms, ..)| due_ms).min().unwrap_or(0)
    }

    /// The tasks to attempt now, in order: new ones, and then the retries that are longest overdue.
    pub(super) fn ready<'a>(&self, subject: impl Fn(u64) -> Subject<'a>, now_ms: u64) -> Vec<u64> {
        let due = self.schedule(subject).filter(|(due_ms, ..)| *due_ms <= now_ms);
        let sorted: BTreeSet<_> = due.map(|(_, rank, id)| (rank, id)).collect();
        sorted.into_iter().map(|(_, id)| id).collect()
    }

    /// The time, rank and id of each task. The tasks of one subject share the first two.
    fn schedule<'a>(
        &self,
        subject: impl Fn(u64) -> Subject<'a>,
    ) -> impl Iterator<Item = (u64, u64, u64)> {
        let mut holds: BTreeMap<Subject<'_>, Hold> =
            self.held.iter().map(|(id, hold)| (subject(*id), *hold)).collect();
        for id in &self.tasks {
            if holds.get(&subject(*id)).is_some_and(|hold| *id > hold.newest) {
                holds.remove(&subject(*id));
            }
        }
        self.tasks.iter().map(move |&id| {
            let hold = holds.get(&subject(id));
            let own_ms = hold.map_or(0, |hold| hold.retry_ms);
            let takes_turns = hold.is_some_and(|hold| hold.failures >= OWN_ATTEMPTS);
            let turn_ms = if takes_turns { self.retry_ms } else { 0 };
            (own_ms.max(turn_ms).max(self.paused_ms), own_ms, id)
        })
    }

    /// Applies `progress`, and returns the tasks that have ended.
    pub(super) fn advance(&mut self, progress: &Progress) -> Vec<u64> {
        let mut ended: BTreeSet<u64> =
            progress.delivered.iter().chain(&progress.skipped).copied().collect();
        let mut through = progress.through.unwrap_or(0);
        if !progress.delivered.is_empty() {
            (self.failures, self.retry_ms) = (0, 0);
        }
        if let Some(setback) = &progress.setback {
            match setback.outcome {
                Outcome::Gone | Outcome::Blocked => through = setback.newest,
                Outcome::Failed(wait_ms) | Outcome::Busy(wait_ms) => {
                    self.hold(setback, wait_ms.min(DAY_MS));
                    let expired = setback.at_ms.saturating_sub(TASK_AGE_MS_MAX) << 16;
                    ended.extend(self.held.range(..=expired).map(|(id, _)| *id));
                    // A paused inbox may never get to its other tasks, so they expire unattempted.
                    if matches!(setback.outcome, Outcome::Busy(_)) {
                        through = expired;
                    }
                }
                Outcome::Refused | Outcome::Finished | Outcome::Skipped => {
                    ended.insert(setback.task);
                }
            }
        }
        let has_ended = |id: &u64| *id <= through || ended.contains(id);
        let removed = self.tasks.iter().copied().filter(has_ended).collect();
        self.retain(|id| !has_ended(id));
        removed
    }

    pub(super) fn retain(&mut self, is_kept: impl Fn(&u64) -> bool) {
        self.tasks.retain(&is_kept);
        self.held.retain(|id, _| is_kept(id));
    }

    fn hold(&mut self, setback: &Setback, requested_ms: u64) {
        // Another node may have delivered it meanwhile.
        if self.tasks.binary_search(&setback.task).is_err() {
            return;
        }
        let earlier = self.held.get(&setback.task).map_or(0, |hold| hold.failures);
        let backoff_ms = (MINUTE_MS << earlier.min(16)).min(BACKOFF_MS_MAX);
        let retry_ms = setback.at_ms + backoff_ms.max(requested_ms);
        let failures = earlier.saturating_add(1);
        self.held.insert(setback.task, Hold { failures, retry_ms, newest: setback.newest });
        self.failures = self.failures.saturating_add(1);
        if earlier >= OWN_ATTEMPTS {
            self.retry_ms = setback.at_ms + backoff_ms;
        }
        if matches!(setback.outcome, Outcome::Busy(_)) {
            self.paused_ms = setback.at_ms + requested_ms;
        }
    }
}

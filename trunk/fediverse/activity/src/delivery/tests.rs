//! Scripted inboxes against the queue.

use super::*;
use crate::time::{DAY_MS, HOUR_MS, MINUTE_MS};
use crate::{Commit, Follower, Item};

const NOW: u64 = 1_700_000_000_000;
const BO: &str = "https://b.test/bo";

struct Account {
    state: State,
    now_ms: u64,
}

impl Account {
    /// Bo follows it.
    fn new() -> Self {
        let mut this = Self { state: State::default(), now_ms: NOW };
        let inbox = "https://b.test/inbox".to_owned();
        let follower = Follower { inbox, approved: true, ..Follower::default() };
        this.commit(Change::put(BO, Item::Follower(follower), NOW));
        this
    }

    fn commit(&mut self, change: Change) {
        let stored = serde_json::to_vec(&Commit { at_ms: self.now_ms, changes: vec![change] });
        self.state.apply(serde_json::from_slice(&stored.unwrap()).unwrap());
        let snapshot = serde_json::to_vec(&self.state).unwrap();
        assert_eq!(serde_json::from_slice::<State>(&snapshot).unwrap(), self.state);
    }

    fn publish(&mut self, tasks: impl IntoIterator<Item = Task>) {
        for task in tasks {
            self.commit(Change::Schedule { task, followers: true, targets: Vec::new() });
        }
    }

    /// Works like a host until nothing is due, and returns the attempted tasks.
    fn deliver(&mut self, inbox: impl Fn(&Task) -> (u16, u64)) -> Vec<Task> {
        let mut attempted = Vec::new();
        loop {
            let all = &self.state.deliveries;
            let Some((target, cursor)) = all.due(self.now_ms).next() else { return attempted };
            let (mut progress, ready) =
                (Progress::new(target.clone()), all.ready(target, self.now_ms));
            assert!(!ready.is_empty());
            for id in ready {
                let task = all.task(id).unwrap();
                attempted.push(task.clone());
                let (status, wait_ms) = inbox(task);
                let outcome = Outcome::of_status(status, wait_ms);
                if !progress.record(cursor, id, (outcome, &status.to_string()), self.now_ms) {
                    break;
                }
            }
            self.commit(Change::Progress(progress));
        }
    }

    fn outages(&self) -> Vec<(String, String, u64, bool)> {
        let all = outages(&self.state, self.now_ms).into_iter();
        all.map(|it| (it.server, it.reason, it.waiting, it.is_gone)).collect()
    }
}

fn outage(status: u16, waiting: u64) -> [(String, String, u64, bool); 1] {
    [("b.test".to_owned(), status.to_string(), waiting, status == 410)]
}

fn accept(_: &Task) -> (u16, u64) {
    (202, 0)
}

fn action(verb: Verb, object: &str) -> Action {
    Action { verb, object: object.to_owned(), mark: Mark::default() }
}

#[test]
fn a_failed_task_holds_back_only_its_own_object() {
    let like = action(Verb::Like, "https://b.test/1");
    let pairs = [
        [Task::Create(1), Task::Update(1)],
        [Task::Create(1), Task::Do(action(Verb::Announce, "https://a.test/users/ana/posts/1"))],
        [Task::Do(like.clone()), Task::Undo(like)],
        [Task::Do(action(Verb::Follow, BO)), Task::Do(action(Verb::Block, BO))],
        [Task::UpdateActor, Task::DeleteActor],
    ];
    for status in [401, 408, 429, 500, 502, 503] {
        for pair in pairs.clone() {
            let (mut account, others) = (Account::new(), [Task::Create(2), Task::Delete(3)]);
            let inbox = |task: &Task| (if *task == pair[0] { status } else { 202 }, 0);
            account.publish(pair.iter().chain(&others).cloned());
            assert_eq!(account.deliver(inbox), [&pair[..1], &others].concat());
            account.publish([Task::Create(4)]);
            assert_eq!(account.deliver(inbox), [Task::Create(4)]);
            assert_eq!(account.outages(), outage(status, 2));
            account.now_ms += MINUTE_MS;
            assert_eq!(account.deliver(accept), pair);
            assert_eq!((account.outages(), next_due_ms(&account.state)), (vec![], None));
        }
    }
}

#[test]
fn a_later_task_about_the_object_ends_its_backoff() {
    let mut account = Account::new();
    account.publish([Task::Create(1)]);
    account.deliver(|_| (500, 6 * HOUR_MS));
    account.publish([Task::Delete(1)]);
    assert_eq!(account.deliver(|_| (500, 0)), [Task::Create(1)]);
    account.publish([Task::Delete(1)]);
    assert_eq!(account.deliver(accept), [Task::Create(1), Task::Delete(1), Task::Delete(1)]);
}

#[test]
fn retry_after_pauses_the_inbox_and_new_tasks_go_first_afterwards() {
    let mut account = Account::new();
    let inbox = |task: &Task| if *task == Task::Create(1) { (429, HOUR_MS) } else { (202, 0) };
    account.publish([Task::Create(1), Task::Create(2)]);
    assert_eq!(account.deliver(inbox), [Task::Create(1)]);
    assert_eq!(next_due_ms(&account.state), Some(NOW + HOUR_MS));
    account.now_ms += HOUR_MS;
    assert_eq!(account.deliver(inbox), [Task::Create(2), Task::Create(1)]);
}

#[test]
fn the_queue_of_an_inbox_that_is_always_busy_holds_only_a_week() {
    let mut account = Account::new();
    for day in 0..12 {
        account.publish((0..3).map(|post| Task::Create(3 * day + post)));
        assert_eq!(account.deliver(|_| (503, DAY_MS)).len(), 1);
        account.now_ms += DAY_MS + MINUTE_MS;
    }
    assert_eq!(account.outages(), outage(503, 3 * 7));
}

#[test]
fn a_dead_server_gets_few_attempts_for_each_post_and_stays_listed() {
    let (mut account, mut attempts) = (Account::new(), 0);
    account.publish((0..20).map(Task::Create));
    while let Some(due_ms) = next_due_ms(&account.state) {
        account.now_ms = account.now_ms.max(due_ms);
        attempts += account.deliver(|_| (502, 0)).len();
    }
    // A post on its own gets over 30.
    assert_eq!(attempts, 182);
    assert_eq!((account.now_ms - NOW) / DAY_MS, 7);
    assert_eq!(account.outages(), outage(502, 0));
    account.state.expire(account.now_ms + 30 * DAY_MS);
    assert_eq!(account.state.failures, Failures::default());
}

#[test]
fn a_task_that_always_fails_starves_no_other_retry() {
    let mut account = Account::new();
    account.publish((0..3).map(Task::Create));
    while account.now_ms < NOW + DAY_MS {
        account.deliver(|_| (500, 0));
        account.now_ms = next_due_ms(&account.state).unwrap();
    }
    for _ in 0..2 {
        account.deliver(|task| (if *task == Task::Create(0) { 500 } else { 202 }, 0));
        account.now_ms += 6 * HOUR_MS;
    }
    assert_eq!(Vec::from_iter(account.state.deliveries.tasks()), [&Task::Create(0)]);
}

#[test]
fn a_refusal_is_listed_until_the_next_success() {
    let mut account = Account::new();
    account.publish([Task::Create(1), Task::Create(2)]);
    assert_eq!(account.deliver(|_| (403, 0)).len(), 2);
    assert_eq!(account.outages(), outage(403, 0));
    account.publish([Task::Create(3)]);
    account.deliver(accept);
    assert_eq!(account.outages(), []);
}

#[test]
fn an_inbox_that_is_gone_gets_nothing_until_a_new_follow_or_for_a_month() {
    let revivals: [fn(&mut Account); 2] = [
        |account| account.now_ms += 30 * DAY_MS,
        |account| {
            let respond = Task::Respond { accepted: true, activity: String::new() };
            account.commit(Change::send(respond, BO));
            account.deliver(accept);
        },
    ];
    for revive in revivals {
        let mut account = Account::new();
        account.publish([Task::Create(1), Task::Create(2)]);
        assert_eq!(account.deliver(|_| (410, 0)), [Task::Create(1)]);
        account.publish([Task::Create(3), Task::UpdateActor]);
        assert_eq!(account.deliver(accept), []);
        assert_eq!(account.outages(), outage(410, 0));
        revive(&mut account);
        account.publish([Task::Create(4)]);
        assert_eq!(account.deliver(accept), [Task::Create(4)]);
    }
}

#[test]
fn a_queue_of_version_1_continues_after_its_failure() {
    let mut account = Account::new();
    account.publish((1..4).map(Task::Create));
    let through = account.state.deliveries.due(NOW).next().unwrap().1.tasks[0];
    let progress = serde_json::json!({
        "progress": { "target": "inbox https://b.test/inbox", "through": through, "retry_ms": NOW },
    });
    account.commit(serde_json::from_value(progress).unwrap());
    assert_eq!(account.deliver(accept), [Task::Create(2), Task::Create(3)]);
}

#[test]
fn a_replaced_or_cancelled_move_is_not_sent() {
    let mut account = Account::new();
    edit::move_to(&account.state, "https://c.test/ana")
        .into_iter()
        .for_each(|it| account.commit(it));
    let target = Target::Actor(BO.to_owned());
    let task = account.state.deliveries.ready(&target, NOW)[0];
    assert_eq!(unsent_moves(&account.state, NOW), (1, 1));
    account.deliver(|_| (500, 0));
    assert_eq!(unsent_moves(&account.state, NOW), (1, 0));
    assert!(crate::render::task(&account.state, task, &target, "", NOW).is_some());
    let changes = edit::move_to(&account.state, "https://d.test/ana");
    changes.into_iter().for_each(|it| account.commit(it));
    assert_eq!(crate::render::task(&account.state, task, &target, "", NOW), None);
    edit::cancel_move(&account.state).into_iter().for_each(|it| account.commit(it));
    assert_eq!(unsent_moves(&account.state, NOW), (0, 0));
    assert_eq!(account.deliver(accept), [Task::UpdateActor]);
    assert_eq!(account.state.deliveries, Deliveries::default());
}

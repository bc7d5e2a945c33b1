//! Performs one target's due tasks in order, until one fails.

use super::Workers;
use crate::host::outbound::{Client, Failure};
use crate::host::{Account, fetch, is_blocked};
use rhizome_activity::delivery::{Outcome, Progress, Target, Task};
use rhizome_activity::{inbox, render};
use rhizome_home::clock;

/// After this many, the progress is committed and other targets get the permit.
const TASKS_MAX: usize = 32;

pub(super) async fn run(account: Account, target: Target, is_failing: bool) -> Progress {
    let workers = account.node.state::<Workers>();
    let slots = if is_failing { &workers.retries } else { &workers.first_attempts };
    let _permits = slots.acquire(target.url()).await;
    let (cursor, ready) = {
        let deliveries = &account.loaded.log.cached().deliveries;
        let cursor = deliveries.cursor(&target).cloned().unwrap_or_default();
        (cursor, deliveries.ready(&target, clock::now_ms()))
    };
    let mut progress = Progress::new(target.clone());
    for id in ready.into_iter().take(TASKS_MAX) {
        // Boxed, so that the thousands that wait for a permit stay small.
        let result = Box::pin(perform(&account, &target, id)).await;
        tracing::debug!(?target, task = id, ?result, "fediverse delivery");
        let (outcome, reason) = result.unwrap_or_else(|failure| match failure {
            Failure::Permanent(reason) => (Outcome::Refused, reason),
            Failure::Transient(reason) => (Outcome::Failed(0), reason),
        });
        if !progress.record(&cursor, id, (outcome, &reason), clock::now_ms()) {
            break;
        }
    }
    progress
}

/// The outcome, and the response's status as text.
async fn perform(
    account: &Account,
    target: &Target,
    id: u64,
) -> Result<(Outcome, String), Failure> {
    let unsent = |outcome| (outcome, String::new());
    let (log, client) = (&account.loaded.log, Client::of(account)?.with_permit());
    let task = log.cached().deliveries.task(id).cloned();
    let client = match &task {
        _ if is_blocked(&account.node, target.url())? => return Ok(unsent(Outcome::Blocked)),
        Some(Task::Flag { .. }) => client.anonymous(&account.address.origin)?,
        _ => client,
    };
    let inbox = match (target, task) {
        (_, None) => return Ok(unsent(Outcome::Skipped)),
        (Target::Object(url), Some(task)) => {
            return load(account, &client, url, id, &task)
                .await
                .map(|()| unsent(Outcome::Finished));
        }
        (Target::Inbox(url), _) => url.clone(),
        (Target::Actor(actor), _) => fetch::known_actor(account, &client, actor).await?.inbox,
    };
    let key = account.signing_key()?;
    let activity = render::task(&log.cached(), id, target, key.public_pem(), clock::now_ms());
    let Some(activity) = activity.map(render::document) else {
        return Ok(unsent(Outcome::Skipped));
    };
    let (status, retry_after_ms) = client.post(&inbox, &activity).await?;
    if status >= 300 {
        tracing::info!(inbox, status, "an inbox refused an activity");
    }
    Ok((Outcome::of_status(status, retry_after_ms), format!("HTTP {status}")))
}

async fn load(
    account: &Account,
    client: &Client,
    url: &str,
    id: u64,
    task: &Task,
) -> Result<(), Failure> {
    if account.loaded.log.cached().blocks(url) {
        return Ok(());
    }
    if let Task::CheckRelayed(relayed) = task {
        return crate::host::relay::check(account, client, url, relayed).await;
    }
    if matches!(task, Task::FetchActor | Task::FetchMoved(_)) {
        let actor = fetch::actor(client, url).await?;
        return Ok(account.append(&mut |state, now_ms| match task {
            Task::FetchMoved(from) => Ok(inbox::moved(state, from, &actor, now_ms)),
            _ => Ok(inbox::remember(state, &actor, now_ms)),
        })?);
    }
    let (author, incoming) = fetch::post(account, client, url).await?;
    Ok(account.append(&mut |state, now_ms| {
        // A boost may have been undone during the fetch.
        let task = state.deliveries.task(id).unwrap_or(task);
        Ok(inbox::fetched(state, task, &author, &incoming.note, now_ms))
    })?)
}

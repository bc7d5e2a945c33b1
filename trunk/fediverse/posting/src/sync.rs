//! Plans and performs a sync. It can stop anywhere: a document and its marker change together, and
//! an upload names the revision that it replaces.

mod transfer;

use crate::client::Client;
use crate::document::Name;
use crate::keyring::Link;
use crate::plan::{DELETIONS_MAX, Local, Step, plan, undo_deletion};
use crate::protocol::{BATCH_ENTRIES_MAX, Summary};
use crate::store::Scan;
use rhizome_activity::Kind;
use rhizome_activity::limits::ENTRY_BYTES_MAX;
use rhizome_api::ApiError;
use rhizome_api::holding::SOCIAL;
use rhizome_api::import::Item as Refused;
use rhizome_api::social::{SocialAccount, SocialProgress, SocialSyncRequest};
use rhizome_api::status::Finding;
use std::collections::BTreeMap;
use tokio::sync::mpsc::Sender;

/// A pass can cause further changes: a block removes a follower.
const PASSES_MAX: usize = 4;
const REFUSALS_SHOWN_MAX: usize = 100;

pub(crate) type Progress<'a> = Option<&'a Sender<SocialProgress>>;

/// A step with the states that it was planned for.
struct Task {
    name: Name,
    step: Step,
    local: Local,
    remote: Option<Summary>,
}

/// Syncs, and holds mass deletions.
pub(crate) async fn run(
    client: &mut Client,
    link: &Link,
    progress: Progress<'_>,
) -> Result<SocialAccount, ApiError> {
    run_with(client, link, &SocialSyncRequest::default(), progress).await
}

pub(crate) async fn run_with(
    client: &mut Client,
    link: &Link,
    request: &SocialSyncRequest,
    progress: Progress<'_>,
) -> Result<SocialAccount, ApiError> {
    rhizome_node::snapshot::refuse_half_restored(&client.identity)?;
    let (mut refused, mut pass) = (BTreeMap::new(), 0);
    loop {
        // In this order, a marker is newer than the listing only if the host went back in time.
        let mut scan = Scan::all(&client.identity)?;
        client.refresh(link).await?;
        scan.malformed.extend(refused.clone());
        let (tasks, account) = survey(scan, &client.listing.entries, link, request);
        if tasks.is_empty() || pass == PASSES_MAX {
            let account = with_health(client, link, account).await?;
            *client.slot.finding.lock().await = finding(&account);
            return Ok(account);
        }
        let mut done = 0;
        while done < tasks.len() {
            let batch = next_batch(&tasks[done..]);
            Box::pin(transfer::perform(client, link, batch, &mut refused)).await?;
            done += batch.len();
            report(progress, done, tasks.len());
        }
        pass += 1;
    }
}

/// What a sync would find, without changing anything.
pub(crate) async fn compare(client: &mut Client, link: &Link) -> Result<SocialAccount, ApiError> {
    let scan = Scan::all(&client.identity)?;
    client.refresh(link).await?;
    let (_, account) = survey(scan, &client.listing.entries, link, &SocialSyncRequest::default());
    with_health(client, link, account).await
}

async fn with_health(
    client: &Client,
    link: &Link,
    account: SocialAccount,
) -> Result<SocialAccount, ApiError> {
    let health = client.health(link).await?;
    Ok(SocialAccount {
        failing_servers: health.outages.into_iter().map(rhizome_social::failing_server).collect(),
        unkept_messages: health.unkept as u64,
        moved_to: health.moved_to,
        ..account
    })
}

/// What the pod knows without its host.
pub(crate) fn describe(scan: &Scan, link: &Link) -> SocialAccount {
    let count = |kind: Kind| {
        scan.entries.iter().filter(|(name, it)| name.kind == kind && it.hash.is_some()).count()
    };
    let is_changed = |it: &&Local| it.hash != it.marker.as_ref().and_then(|it| it.hash.clone());
    let refused = scan.malformed.iter().take(REFUSALS_SHOWN_MAX);
    let refused = refused.map(|(name, why)| Refused { path: name.path(), reason: why.clone() });
    SocialAccount {
        handle: link.address.handle(),
        url: link.address.page(),
        enabled: link.enabled,
        posts: count(Kind::Post) as u64,
        followers: count(Kind::Follower) as u64,
        follows: count(Kind::Follow) as u64,
        only_here: scan.entries.values().filter(is_changed).count() as u64,
        refused: refused.collect(),
        moved_to: link.moved_to.clone(),
        ..SocialAccount::default()
    }
}

pub(crate) fn report(progress: Progress<'_>, done: usize, total: usize) {
    if let Some(sender) = progress {
        let _ =
            sender.try_send(SocialProgress::Progress { done: done as u64, total: total as u64 });
    }
}

fn survey(
    mut scan: Scan,
    listing: &BTreeMap<Name, Summary>,
    link: &Link,
    request: &SocialSyncRequest,
) -> (Vec<Task>, SocialAccount) {
    let mut account = SocialAccount { only_here: 0, ..describe(&scan, link) };
    for name in listing.keys() {
        scan.entries.entry(name.clone()).or_default();
    }
    let (mut tasks, mut deletions) = (Vec::new(), Vec::new());
    for (name, local) in scan.entries {
        let (remote, copy) = (listing.get(&name), (link.account.as_str(), link.era.as_str()));
        let Some(step) = plan(name.kind, &local, remote, copy) else { continue };
        match step {
            Step::Download => account.only_on_host += 1,
            Step::Upload | Step::Publish => account.only_here += 1,
            Step::Discard => {}
        }
        if scan.malformed.contains_key(&name) {
            continue;
        }
        let undo = undo_deletion(name.kind, &local, remote, step);
        let step = undo.filter(|_| request.undo_deletions).unwrap_or(step);
        let list = if undo.is_some() { &mut deletions } else { &mut tasks };
        list.push(Task { name, step, local, remote: remote.cloned() });
    }
    if deletions.len() <= DELETIONS_MAX || request.confirm_deletions || request.undo_deletions {
        tasks.append(&mut deletions);
    }
    account.held_deletions = deletions.len() as u64;
    tasks.sort_by_key(|task| (task.name.kind, task.step));
    (tasks, account)
}

/// The leading tasks of one kind and step that fit in a request and in an event.
fn next_batch(tasks: &[Task]) -> &[Task] {
    let (first, mut bytes) = (&tasks[0], 0_usize);
    let fitting = tasks.iter().take(BATCH_ENTRIES_MAX).take_while(|task| {
        let size = task.local.bytes.max(task.remote.as_ref().map_or(0, |it| it.bytes));
        bytes = bytes.saturating_add(size);
        bytes <= ENTRY_BYTES_MAX && (task.name.kind, task.step) == (first.name.kind, first.step)
    });
    &tasks[..fitting.count().max(1)]
}

fn finding(account: &SocialAccount) -> Option<Finding> {
    let detail = match (account.held_deletions, account.refused.first()) {
        (0, None) if account.unkept_messages == 0 => return None,
        (0, None) => {
            let count = account.unkept_messages;
            format!("{count} received messages exceed a limit, and exist only on the host")
        }
        (0, Some(first)) => format!("cannot sync {}: {}", first.path, first.reason),
        (held, _) => format!("the deletion of {held} posts awaits your confirmation"),
    };
    Some(Finding::warning(SOCIAL, format!("{}: {detail}", account.handle), "rhizome social sync"))
}

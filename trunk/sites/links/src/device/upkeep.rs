//! Keeps links equal to their sources, and finishes revocations. Every running pod of the identity
//! does this. It never creates a link on the host, so it cannot undo another device's revocation.

use super::activity::Activity;
use super::client::Client;
use super::contents::Reader;
use super::manage::withdraw;
use super::publish::Draft;
use super::record::Record;
use super::select::{Scans, Selection};
use crate::protocol::{LinkId, Status};
use futures_util::future::select_all;
use rhizome_api::format::counted;
use rhizome_api::import::Item as Omitted;
use rhizome_api::link::{LinkSource, LinkState};
use rhizome_api::space::SpaceState;
use rhizome_api::{ApiError, Problem};
use rhizome_handlers::space::Spaces;
use rhizome_home::blocking::block_in_place;
use rhizome_node::identity::handle::Pulse;
use rhizome_node::{Caller, Identity, Node};
use rhizome_request::DEFAULT_APP;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::time::sleep;

/// Lets a burst of changes end before the next pass.
const SETTLE_PAUSE: Duration = Duration::from_secs(1);

/// The pause is also this many times as long as the last pass took to read the sources.
const PAUSE_FACTOR: u32 = 20;

/// Minimum time between two looks for a first link while the identity is being written.
const KEYRING_INTERVAL: Duration = Duration::from_secs(30);

/// How long a link is trusted to match the host, or is left alone after a failure.
const CHECK_INTERVAL: Duration = Duration::from_secs(60 * 60);
const RETRY_INTERVAL: Duration = Duration::from_secs(30);

const EMPTY: &str = "its source is empty, or was moved or deleted";
const SPACE_GONE: &str = "you are no longer a member of its space";

/// Runs until the identity closes.
pub(crate) async fn run(node: Node, identity: Arc<Identity>) {
    let work = async {
        let (mut upkeep, mut changes) = (Upkeep::default(), node.state::<Activity>().changes());
        loop {
            let (mut pulse, mut connections) =
                (identity.handle.pulse(), identity.connections().watch());
            pulse.mark_unchanged();
            let mut records = Record::all(&identity)
                .inspect_err(|error| tracing::warn!(%error, "cannot read the links"))
                .unwrap_or_default();
            // A host that is restored from a backup serves revoked links again, until they expire.
            records.retain(|record| !record.deleted || !record.is_expired());
            if records.is_empty() {
                let _ = pulse.changed().await;
                tokio::select! {
                    () = sleep(KEYRING_INTERVAL) => {}
                    _ = changes.changed() => {}
                }
                continue;
            }
            (upkeep.pulses, upkeep.reading, upkeep.is_done) = (vec![pulse], Duration::ZERO, true);
            // Boxed, so that identities without links do not carry the large future.
            Box::pin(upkeep.pass(&node, &identity, records)).await;
            upkeep.scans = Scans::default();
            let written = select_all(upkeep.pulses.iter_mut().map(|it| Box::pin(it.changed())));
            tokio::select! {
                _ = written => {}
                _ = changes.changed() => {}
                () = connections.changed() => {}
                () = sleep(if upkeep.is_done { CHECK_INTERVAL } else { RETRY_INTERVAL }) => {}
            }
            sleep(SETTLE_PAUSE.max(upkeep.reading * PAUSE_FACTOR)).await;
        }
    };
    let _: Result<(), _> = identity.handle.while_open(work).await;
}

/// A caller that acts on the replica which holds a source.
pub(super) async fn source_caller(
    node: &Node,
    identity: &Arc<Identity>,
    space: Option<&str>,
    source: &LinkSource,
) -> Result<Caller, ApiError> {
    let caller = Caller::owner(node).bound_to(Arc::clone(identity));
    match (space, source) {
        (Some(space), _) => rhizome_sharing::enter(&caller, space).await,
        (None, LinkSource::Note { note }) => {
            let paths = [note.as_str()];
            let holder =
                rhizome_sharing::binding::holder(node, identity, DEFAULT_APP, &paths).await?;
            Ok(if holder.is_space() { caller.in_space(holder) } else { caller })
        }
        (None, _) => Ok(caller),
    }
}

pub(super) fn notice(omitted: &[Omitted]) -> Option<String> {
    let (Omitted { path, reason }, count) = (omitted.first()?, omitted.len() as u64);
    Some(format!("it lacks {}; {path}: {reason}", counted(count, "file", "files")))
}

fn shortfall(selection: &Selection, draft: &Draft) -> Option<String> {
    let emptiness = || format!("it shows nothing: {}", selection.absence.unwrap_or(EMPTY));
    selection.items.is_empty().then(emptiness).or_else(|| notice(draft.excess()))
}

/// Whether the user has left a space or was removed, and so no longer learns of its deletions.
async fn is_former_member(client: &Client, space: Option<&str>) -> Result<bool, ApiError> {
    let Some(space) = space else { return Ok(false) };
    let spaces = Spaces::new(rhizome_sharing::platform(&client.node, &client.identity), None);
    let membership = spaces.lookup(space, &|_| true)?;
    Ok(membership.entry()?.left || membership.describe().await?.state == SpaceState::Removed)
}

/// A link needs no request while its source and the connection to its host are the same.
struct Checked {
    /// The source's revision. `None` for a link that does not follow its source any more.
    revision: Option<String>,
    connection: u64,
    has_ended: bool,
    outcome: Result<bool, ApiError>,
    at: Instant,
}

impl Checked {
    fn interval(&self) -> Duration {
        if matches!(self.outcome, Ok(true)) { CHECK_INTERVAL } else { RETRY_INTERVAL }
    }
}

#[derive(Default)]
struct Upkeep {
    checked: BTreeMap<LinkId, Checked>,
    /// Of the replicas that the last pass read.
    pulses: Vec<watch::Receiver<Pulse>>,
    /// The folders that this pass has read since its last upload.
    scans: Scans,
    /// How long it took to read them.
    reading: Duration,
    /// Whether it left nothing to retry.
    is_done: bool,
}

impl Upkeep {
    async fn pass(&mut self, node: &Node, identity: &Arc<Identity>, mut records: Vec<Record>) {
        // Revocations first: they must not wait for an upload.
        records.sort_by_key(|record| !record.revoked);
        for client in Client::all(node, identity).await.unwrap_or_default() {
            let connections = identity.connections();
            let is_ready = connections.ready_devices().contains(&client.host);
            let Some(connection) = connections.id(&client.host).filter(|_| is_ready) else {
                continue;
            };
            let (activity, mut statuses) = (node.state::<Activity>(), None);
            for record in records.iter_mut().filter(|record| record.host == client.id()) {
                if activity.is_creating(&record.id) {
                    continue;
                }
                let outcome = self.tend(&client, connection, record, &mut statuses).await;
                self.is_done &= matches!(outcome, Ok(true));
                let failure = outcome.err().map(|it| format!("not up to date: {}", it.message));
                activity.failures.set(&record.id, failure);
            }
        }
    }

    /// `statuses` caches the host's list during a pass.
    async fn tend(
        &mut self,
        client: &Client,
        connection: u64,
        record: &mut Record,
        statuses: &mut Option<Vec<Status>>,
    ) -> Result<bool, ApiError> {
        let has_ended = record.revoked || record.is_expired();
        let source = match has_ended || record.snapshot {
            true => None,
            false => Some(self.read(client, record).await?),
        };
        let revision = source.as_ref().map(|(_, selection)| {
            let draft = Draft::new(record, selection);
            let activity = client.node.state::<Activity>();
            activity.shortfalls.set(&record.id, shortfall(selection, &draft));
            draft.revision()
        });
        if let Some(last) = self.checked.get(&record.id)
            && (&last.revision, last.connection, last.has_ended)
                == (&revision, connection, has_ended)
            && last.at.elapsed() < last.interval()
        {
            return last.outcome.clone();
        }
        let outcome = reconcile(client, record, source, statuses, &mut self.scans).await;
        let at = Instant::now();
        let checked = Checked { revision, connection, has_ended, outcome: outcome.clone(), at };
        self.checked.insert(record.id.clone(), checked);
        outcome
    }

    async fn read(
        &mut self,
        client: &Client,
        record: &Record,
    ) -> Result<(Caller, Selection), ApiError> {
        let Client { node, identity, .. } = client;
        let without_space =
            || (Caller::owner(node).bound_to(Arc::clone(identity)), Selection::absent(SPACE_GONE));
        let space = record.space.as_deref();
        let caller = match source_caller(node, identity, space, &record.source).await {
            Ok(caller) => caller,
            Err(error) => {
                return is_former_member(client, space).await?.then(without_space).ok_or(error);
            }
        };
        let replica = caller.identity()?;
        replica.connections().settled().await;
        let mut pulse = replica.handle.pulse();
        let is_current = pulse.borrow_and_update().current;
        self.pulses.push(pulse);
        // The replica of a former member can stay open.
        let holder = replica.is_space().then(|| replica.id().to_string());
        if is_former_member(client, holder.as_deref()).await? {
            return Ok(without_space());
        }
        // A device that is catching up would bring back files that were deleted, or drop new ones.
        if !is_current || replica.is_half_restored() {
            return Err(ApiError::new(Problem::ABORTED, "this device is still syncing"));
        }
        let started = Instant::now();
        let selection =
            block_in_place(|| Selection::of(&replica, &record.source, &mut self.scans))?;
        self.reading += started.elapsed();
        Ok((caller, selection.of_directory(record.directory.as_ref())))
    }
}

/// Returns whether the host now has what it should.
async fn reconcile(
    client: &Client,
    record: &mut Record,
    source: Option<(Caller, Selection)>,
    statuses: &mut Option<Vec<Status>>,
    scans: &mut Scans,
) -> Result<bool, ApiError> {
    let statuses = match statuses {
        Some(statuses) => statuses,
        None => statuses.insert(client.list().await?),
    };
    let Some(status) = statuses.iter().find(|status| status.id == record.id) else {
        if record.revoked || record.is_expired() {
            record.mark_deleted(&client.identity).await?;
        }
        return Ok(true);
    };
    if record.revoked {
        return withdraw(client, record).await.map(|()| true);
    }
    // The host's clock may be behind.
    let Some((caller, selection)) = source else { return Ok(!record.is_expired()) };
    if status.state == LinkState::Incomplete {
        return Ok(false);
    }
    let (draft, activity) = (Draft::new(record, &selection), client.node.state::<Activity>());
    if draft.revision() == status.revision {
        return Ok(true);
    }
    // An upload can take hours, and the next link must not bring back what is deleted meanwhile.
    *scans = Scans::default();
    let replica = caller.identity()?;
    let publishing = draft.publish(client, Reader::new(caller), None);
    let published = replica.handle.while_open(publishing).await??;
    match notice(&published.omitted) {
        Some(notice) if published.may_grow => return Err(ApiError::new(Problem::PARTIAL, notice)),
        notice => activity.omissions.set(&record.id, notice),
    }
    Ok(true)
}

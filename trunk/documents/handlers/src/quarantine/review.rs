//! Quarantine review: lists, accepts and discards what devices wrote after their removal.

use super::{self as kept, Entry, OPENED_MAX, Written};
use crate::context::Context;
use crate::platform::{Platform, Progress};
use crate::write::{self, Wait};
use rhizome_api::quarantine::{
    AcceptAnswer, AcceptRequest, Change, DiscardAnswer, DiscardRequest, Entry as EntryInfo, Left,
    ListAnswer, ListRequest, ShowAnswer, ShowRequest,
};
use rhizome_api::status::Quarantine;
use rhizome_api::{ApiError, Problem};
use rhizome_block::SharedSort;
use rhizome_doc::{Batch, Summary};
use rhizome_log::{PART_BYTES_MAX, Payload};
use rhizome_replica::{BringBack, Ticket};
use rhizome_request::quarantine::brought_back;
use rhizome_request::{DEFAULT_APP, api_error};
use rhizome_schema::DocPath;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum numbers of changes that are decrypted to count documents, and that are shown at once.
const COUNTED_MAX: usize = 10_000;
const SHOWN_MAX: u64 = 1_000;

/// The default number of changes shown.
const SHOWN_DEFAULT: u64 = 50;

/// Counts the undecided changes, for `status`.
///
/// # Errors
///
/// Fails if the replica is closed or unreadable.
pub async fn summary(replica: &dyn Platform, names: &dyn Progress) -> Result<Quarantine, ApiError> {
    let mut summary = Quarantine::default();
    let mut devices = BTreeSet::new();
    for entry in kept::entries(replica).await? {
        let waiting = entry.waiting().len() as u64;
        if waiting > 0 {
            summary.waiting += waiting;
            devices.insert(names.name(&entry.range.log.author));
        }
    }
    summary.devices = devices.into_iter().collect();
    Ok(summary)
}

/// Counts the undecided transactions that this device had confirmed and that later failed.
///
/// # Errors
///
/// As for [`summary`].
pub async fn voided(replica: &dyn Platform) -> Result<u64, ApiError> {
    let entries = kept::entries(replica).await?;
    Ok(entries.iter().filter(|it| it.is_voided).map(|it| it.waiting().len() as u64).sum())
}

pub(crate) async fn list(
    context: &dyn Context,
    request: ListRequest,
) -> Result<ListAnswer, ApiError> {
    let replica = &*context.replica()?;
    let names = replica.progress().await?;
    let mut entries = Vec::new();
    for entry in kept::entries(replica).await? {
        if request.all || !entry.waiting().is_empty() {
            entries.push(describe(replica, &*names, &entry).await?);
        }
    }
    entries.shared_sort_by(|a, b| (b.last_ms, &a.id).cmp(&(a.last_ms, &b.id)));
    Ok(ListAnswer { entries })
}

pub(crate) async fn show(
    context: &dyn Context,
    request: ShowRequest,
) -> Result<ShowAnswer, ApiError> {
    let replica = &*context.replica()?;
    let names = replica.progress().await?;
    let entry = find(replica, &request.id).await?;
    let limit = request.limit.unwrap_or(SHOWN_DEFAULT).clamp(1, SHOWN_MAX);
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    let mut changes = Vec::new();
    for places in entry.waiting().chunks(OPENED_MAX) {
        for (seq, payload) in kept::open(replica, entry.range.log, places.to_vec()).await? {
            changes.extend(payload.iter().flat_map(|it| self::changes(seq, it.hlc.ms(), &it.body)));
        }
        if changes.len() > limit {
            break;
        }
    }
    let more = changes.len() > limit;
    changes.truncate(limit);
    Ok(ShowAnswer { entry: describe(replica, &*names, &entry).await?, changes, more })
}

pub(crate) async fn accept(
    context: &dyn Context,
    request: AcceptRequest,
) -> Result<AcceptAnswer, ApiError> {
    accept_but(&*context.replica()?, request, BTreeMap::new()).await
}

/// Restores an entry's undecided changes as this device's own, except those to the `held`
/// documents, whose values give the reason.
///
/// # Errors
///
/// Fails if there is no such entry, or the replica refuses the write.
pub async fn accept_but(
    replica: &dyn Platform,
    mut request: AcceptRequest,
    held: BTreeMap<DocPath, String>,
) -> Result<AcceptAnswer, ApiError> {
    let entry = find(replica, &request.id).await?;
    let waiting = entry.waiting();
    // Voided transactions were confirmed, so no app has retried them.
    if entry.is_voided && request.transactions.is_empty() && !request.others_failed {
        request.transactions.clone_from(&waiting);
    }
    let after = entry.accepted.values().next_back().copied();
    let mut acceptance = Acceptance { after, request, held, ..Acceptance::default() };
    for places in waiting.chunks(OPENED_MAX) {
        restore(replica, &entry, places, &mut acceptance).await?;
    }
    let names = replica.progress().await?;
    let entry = find(replica, &entry.id).await?;
    // Another device may have accepted the same changes meanwhile.
    let mut reasons = acceptance.left;
    let left = entry.waiting().into_iter().filter_map(|at| {
        let reason = reasons.remove(&at)?;
        Some(Left { at, reason })
    });
    let left: Vec<Left> = left.collect();
    let accepted = waiting.iter().filter(|at| entry.accepted.contains_key(at)).count() as u64;
    let paths: Vec<String> = acceptance.paths.into_iter().collect();
    let contested = replica.blocking(|| contested(replica, &entry, &paths));
    let entry = describe(replica, &*names, &entry).await?;
    Ok(AcceptAnswer { entry, accepted, paths, contested, left })
}

/// The documents among `paths` that have conflicts, such as an edit based on another entry's.
fn contested(replica: &dyn Platform, entry: &Entry, paths: &[String]) -> Vec<String> {
    let Some(app) = &entry.range.app else { return Vec::new() };
    let (documents, index) = (replica.documents(app), replica.index());
    let record = |path: &String| documents.record(index, &DocPath::parse(path).ok()?).ok()?;
    let has_lost = |path: &&String| record(path).is_some_and(|one| !one.conflicts.is_empty());
    paths.iter().filter(has_lost).cloned().collect()
}

pub(crate) async fn discard(
    context: &dyn Context,
    request: DiscardRequest,
) -> Result<DiscardAnswer, ApiError> {
    let replica = &*context.replica()?;
    let names = replica.progress().await?;
    let entry = find(replica, &request.id).await?;
    let up_to = request.up_to.unwrap_or(entry.range.to).min(entry.range.to);
    let discarded = entry.waiting().iter().filter(|at| **at <= up_to).count() as u64;
    let info = describe(replica, &*names, &entry).await?;
    let done = !request.dry_run;
    if done && discarded > 0 {
        let hidden = kept::hidden(&entry.id, up_to)?;
        write::write_own(replica, DEFAULT_APP, &hidden, Wait::of(None, None)).await?;
    }
    Ok(DiscardAnswer { entry: info, discarded, done })
}

/// Finds an entry by its id or a prefix of it.
async fn find(replica: &dyn Platform, id: &str) -> Result<Entry, ApiError> {
    let id = id.trim().to_lowercase();
    let mut found = kept::entries(replica).await?;
    found.retain(|entry| !id.is_empty() && entry.id.starts_with(&id));
    let message = match found.len() {
        1 => return Ok(found.remove(0)),
        0 => format!("no quarantine entry matches `{id}`"),
        several => format!("{several} entries match `{id}`; use more of the id"),
    };
    Err(ApiError::new(Problem::UNKNOWN_NAME, message).hint("rhizome quarantine list"))
}

/// An entry as the local API shows it.
async fn describe(
    replica: &dyn Platform,
    names: &dyn Progress,
    entry: &Entry,
) -> Result<EntryInfo, ApiError> {
    let author = entry.range.log.author;
    let device = names.name(&author);
    let why = match &entry.removed {
        _ if entry.is_voided => {
            format!("{device} confirmed these transactions, but a rollback or reform undid them")
        }
        _ if entry.is_lost_branch => format!("{device} was rolled back to an earlier copy"),
        Some(removed) => format!("{device} was removed {}", removed.told(names)),
        None if replica.is_space() => {
            format!("the space continued from a copy in which {device} was not a writer")
        }
        None => format!("{device} was not enrolled by an admin"),
    };
    let (accepted, discarded) = entry.decided();
    let waiting = entry.waiting();
    let mut info = EntryInfo {
        id: entry.id.clone(),
        device,
        device_id: author.to_string(),
        app: entry.range.app.clone(),
        why,
        voided: entry.is_voided,
        waiting: waiting.len() as u64,
        accepted,
        discarded,
        up_to: entry.range.to,
        ..EntryInfo::default()
    };
    let mut documents = BTreeSet::new();
    for places in waiting[..waiting.len().min(COUNTED_MAX)].chunks(OPENED_MAX) {
        for (_, payload) in kept::open(replica, entry.range.log, places.to_vec()).await? {
            let Some(payload) = payload else {
                info.closed += 1;
                continue;
            };
            let at_ms = payload.hlc.ms();
            info.first_ms = Some(info.first_ms.map_or(at_ms, |first| first.min(at_ms)));
            info.last_ms = Some(info.last_ms.map_or(at_ms, |last| last.max(at_ms)));
            let batch = Batch::from_body(&payload.body).ok();
            let ops = batch.into_iter().flat_map(|batch| batch.ops);
            documents.extend(ops.map(|op| op.path.as_str().to_owned()));
        }
    }
    info.documents = documents.len() as u64;
    Ok(info)
}

/// Summarizes an event's batch, with one item for each document.
#[must_use]
pub fn changes(seq: u64, at_ms: u64, body: &[u8]) -> Vec<Change> {
    let Ok(batch) = Batch::from_body(body) else { return Vec::new() };
    let mut paths: Vec<(DocPath, Summary)> = Vec::new();
    for mutation in &batch.ops {
        let does = Summary::of(&mutation.op);
        match paths.iter_mut().find(|(path, _)| *path == mutation.path) {
            Some((_, last)) => *last = does,
            None => paths.push((mutation.path.clone(), does)),
        }
    }
    let line = |(path, does): (DocPath, Summary)| Change {
        at: seq,
        at_ms,
        fields: rhizome_request::assigned(&batch, &path),
        path: path.as_str().to_owned(),
        kind: does.as_str().to_owned(),
        transaction: batch.terms.is_some(),
    };
    paths.into_iter().map(line).collect()
}

/// The state of an accept request.
#[derive(Default)]
struct Acceptance {
    /// The event that restored the previous change.
    after: Option<Written>,
    /// The request.
    request: AcceptRequest,
    /// Documents with an earlier change that stays quarantined, and the reason. Their later changes
    /// would produce a state that never existed.
    held: BTreeMap<DocPath, String>,
    /// The documents that changed.
    paths: BTreeSet<String>,
    /// The changes that cannot be restored, and the reasons.
    left: BTreeMap<u64, String>,
}

impl Acceptance {
    /// Fails with the reason if a change stays quarantined, and holds back its successors.
    fn admit(&mut self, seq: u64, batch: &Batch) -> Result<(), String> {
        let paths = || batch.ops.iter().map(|op| op.path.clone());
        let is_unsure = batch.terms.is_some() && !batch.ops.is_empty();
        if is_unsure && !self.request.transactions.contains(&seq) {
            let why = format!("transaction {seq}: pass --transaction {seq} or --others-failed");
            for path in paths().filter(|_| !self.request.others_failed) {
                self.held.entry(path).or_insert_with(|| why.clone());
            }
            return Err(format!(
                "this transaction may have failed; to apply it: --transaction {seq}"
            ));
        }
        let Some(why) = paths().find_map(|path| self.held.get(&path).cloned()) else {
            return Ok(());
        };
        self.held.extend(paths().map(|path| (path, why.clone())));
        Err(format!("it depends on {why}"))
    }
}

/// Restores a chunk of changes.
async fn restore(
    replica: &dyn Platform,
    entry: &Entry,
    places: &[u64],
    acceptance: &mut Acceptance,
) -> Result<(), ApiError> {
    let mut batches = Vec::new();
    for (seq, payload) in kept::open(replica, entry.range.log, places.to_vec()).await? {
        match prepared(entry, seq, payload, acceptance) {
            Ok(batch) => batches.push((seq, batch)),
            Err(why) => drop(acceptance.left.insert(seq, why)),
        }
    }
    // A batch that is split into several events goes alone, so that its outcome can be found.
    let is_small = |(_, (_, body)): &Prepared| body.len() < PART_BYTES_MAX;
    for group in batches.chunk_by(|one, next| is_small(one) && is_small(next)) {
        write_again(replica, entry, group, acceptance).await?;
    }
    Ok(())
}

/// The sequence number of a change, and the batch that restores it with its body.
type Prepared = (u64, (Batch, Vec<u8>));

async fn write_again(
    replica: &dyn Platform,
    entry: &Entry,
    batches: &[Prepared],
    acceptance: &mut Acceptance,
) -> Result<(), ApiError> {
    let Some(app) = &entry.range.app else { return Ok(()) };
    let events = batches.iter().map(|(seq, (_, body))| (*seq, body.clone())).collect();
    let (ticket, after, from) = (Ticket(0), acceptance.after, entry.range.log);
    let wanted = BringBack { ticket, app: app.clone(), from, events, after };
    let done = replica.bring_back(wanted).await?;
    acceptance.after = Some((done.log, done.seq));
    let (documents, index) = (replica.documents(app), replica.index());
    let first = done.seq + 1 - batches.len() as u64;
    for (place, (seq, (batch, _))) in (first..).zip(batches) {
        let outcome = documents.outcome(index, &done.log, place);
        match outcome.map_err(|error| api_error::documents(&error))? {
            Some(outcome) => drop(acceptance.left.insert(*seq, outcome.reason)),
            None => {
                let content =
                    batch.ops.iter().filter(|op| !rhizome_request::quarantine::is_note(op));
                acceptance.paths.extend(content.map(|op| op.path.as_str().to_owned()));
            }
        }
    }
    Ok(())
}

/// The batch that restores a change, or the reason why there is none.
fn prepared(
    entry: &Entry,
    seq: u64,
    payload: Option<Payload>,
    acceptance: &mut Acceptance,
) -> Result<(Batch, Vec<u8>), String> {
    if entry.removed.is_some() && entry.range.app.as_deref() == Some(rhizome_request::KEYRING_APP) {
        return Err("keys for spaces from a removed device are never restored".to_owned());
    }
    let payload = payload.ok_or("this device cannot decrypt it")?;
    let batch = Batch::from_body(&payload.body);
    let batch = batch.map_err(|error| format!("not a document change: {error}"))?;
    acceptance.admit(seq, &batch)?;
    let batch = brought_back(&entry.range.log, seq, batch).map_err(|error| error.message)?;
    let body = batch.to_body().map_err(|error| error.to_string())?;
    Ok((batch, body))
}

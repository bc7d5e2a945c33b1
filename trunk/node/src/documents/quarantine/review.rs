//! What removed devices wrote after their removal: telling it, bringing it back, hiding it.

use crate::Caller;
use crate::api_error;
use crate::documents::quarantine::{self as kept, Entry, OPENED_MAX, Written};
use crate::documents::writes::{self, Wait};
use crate::identity::Identity;
use crate::identity::facts::Facts;
use rhizome_api::quarantine::{
    AcceptAnswer, AcceptRequest, Change, DiscardAnswer, DiscardRequest, Entry as Told, Left,
    ListAnswer, ListRequest, ShowAnswer, ShowRequest,
};
use rhizome_api::status::Quarantine;
use rhizome_api::{ApiError, Problem};
use rhizome_doc::{Batch, Summary};
use rhizome_log::{PART_BYTES_MAX, Payload};
use rhizome_replica::{BringBack, Ticket};
use rhizome_request::DEFAULT_APP;
use rhizome_request::quarantine::brought_back;
use rhizome_schema::DocPath;
use std::collections::{BTreeMap, BTreeSet};
use tokio::task::block_in_place;

/// Most changes that are opened to count documents, and most that are shown at once.
const COUNTED_MAX: usize = 10_000;
const SHOWN_MAX: u64 = 1_000;

/// How many are shown without being asked.
const SHOWN_DEFAULT: u64 = 50;

/// What waits for a decision, for `status`.
pub async fn summary(identity: &Identity, facts: &Facts) -> Result<Quarantine, ApiError> {
    let mut summary = Quarantine::default();
    let mut devices = BTreeSet::new();
    for entry in kept::entries(identity).await? {
        let waiting = entry.waiting().len() as u64;
        if waiting > 0 {
            summary.waiting += waiting;
            devices.insert(facts.name(&entry.range.log.author));
        }
    }
    summary.devices = devices.into_iter().collect();
    Ok(summary)
}

/// Lists what is set aside.
pub async fn list(caller: &Caller, request: ListRequest) -> Result<ListAnswer, ApiError> {
    let identity = caller.identity()?;
    let facts = Facts::of(&identity).await?;
    let mut entries = Vec::new();
    for entry in kept::entries(&identity).await? {
        if request.all || !entry.waiting().is_empty() {
            entries.push(told(&identity, &facts, &entry).await?);
        }
    }
    entries.sort_by(|a, b| (b.last_ms, &a.id).cmp(&(a.last_ms, &b.id)));
    Ok(ListAnswer { entries })
}

/// Shows the changes of one entry.
pub async fn show(caller: &Caller, request: ShowRequest) -> Result<ShowAnswer, ApiError> {
    let identity = caller.identity()?;
    let facts = Facts::of(&identity).await?;
    let entry = find(&identity, &request.id).await?;
    let limit = request.limit.unwrap_or(SHOWN_DEFAULT).clamp(1, SHOWN_MAX);
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    let mut changes = Vec::new();
    for places in entry.waiting().chunks(OPENED_MAX) {
        for (seq, payload) in kept::open(&identity, entry.range.log, places.to_vec()).await? {
            changes.extend(payload.iter().flat_map(|payload| lines(seq, payload)));
        }
        if changes.len() > limit {
            break;
        }
    }
    let more = changes.len() > limit;
    changes.truncate(limit);
    Ok(ShowAnswer { entry: told(&identity, &facts, &entry).await?, changes, more })
}

/// Brings back what waits in an entry, as changes of this device.
pub async fn accept(caller: &Caller, request: AcceptRequest) -> Result<AcceptAnswer, ApiError> {
    accept_but(&*caller.identity()?, request, BTreeMap::new()).await
}

/// The same, without what changes the documents that are `held` back; each says why it is.
pub async fn accept_but(
    identity: &Identity,
    request: AcceptRequest,
    held: BTreeMap<DocPath, String>,
) -> Result<AcceptAnswer, ApiError> {
    let entry = find(identity, &request.id).await?;
    let waiting = entry.waiting();
    let after = entry.accepted.values().next_back().copied();
    let mut bringing = Bringing { after, request, held, ..Bringing::default() };
    for places in waiting.chunks(OPENED_MAX) {
        bring(identity, &entry, places, &mut bringing).await?;
    }
    let facts = Facts::of(identity).await?;
    let entry = find(identity, &entry.id).await?;
    // Another device may have brought back the same meanwhile: then nothing is left of it.
    let mut reasons = bringing.left;
    let left = entry.waiting().into_iter().filter_map(|at| {
        let reason = reasons.remove(&at)?;
        Some(Left { at, reason })
    });
    let left: Vec<Left> = left.collect();
    let accepted = waiting.iter().filter(|at| entry.accepted.contains_key(at)).count() as u64;
    let paths: Vec<String> = bringing.paths.into_iter().collect();
    let contested = block_in_place(|| contested(identity, &entry, &paths));
    let entry = told(identity, &facts, &entry).await?;
    Ok(AcceptAnswer { entry, accepted, paths, contested, left })
}

/// Those of these documents in which something lost, as an edit does that follows one of another
/// entry.
fn contested(identity: &Identity, entry: &Entry, paths: &[String]) -> Vec<String> {
    let Some(app) = &entry.range.app else { return Vec::new() };
    let (documents, index) = (identity.handle.documents(app), identity.handle.index());
    let record = |path: &String| documents.record(index, &DocPath::parse(path).ok()?).ok()?;
    let has_lost = |path: &&String| record(path).is_some_and(|one| !one.conflicts.is_empty());
    paths.iter().filter(has_lost).cloned().collect()
}

/// Hides what waits in an entry for good, or says what that would hide.
pub async fn discard(caller: &Caller, request: DiscardRequest) -> Result<DiscardAnswer, ApiError> {
    let identity = caller.identity()?;
    let facts = Facts::of(&identity).await?;
    let entry = find(&identity, &request.id).await?;
    let up_to = request.up_to.unwrap_or(entry.range.to).min(entry.range.to);
    let discarded = entry.waiting().iter().filter(|at| **at <= up_to).count() as u64;
    let told = told(&identity, &facts, &entry).await?;
    let done = !request.dry_run;
    if done && discarded > 0 {
        let hidden = kept::hidden(&entry.id, up_to)?;
        writes::write_own(&identity, DEFAULT_APP, &hidden, Wait::of(None, None)).await?;
    }
    Ok(DiscardAnswer { entry: told, discarded, done })
}

/// The entry that people mean by its id, or the start of it.
async fn find(identity: &Identity, id: &str) -> Result<Entry, ApiError> {
    let id = id.trim().to_lowercase();
    let mut found = kept::entries(identity).await?;
    found.retain(|entry| !id.is_empty() && entry.id.starts_with(&id));
    let message = match found.len() {
        1 => return Ok(found.remove(0)),
        0 => format!("no quarantine entry matches `{id}`"),
        several => format!("{several} entries match `{id}`; use more of the id"),
    };
    Err(ApiError::new(Problem::UNKNOWN_NAME, message).hint("rhizome quarantine list"))
}

/// An entry as the local API shows it.
async fn told(identity: &Identity, facts: &Facts, entry: &Entry) -> Result<Told, ApiError> {
    let author = entry.range.log.author;
    let device = facts.name(&author);
    let why = match &entry.removed {
        _ if entry.is_lost_branch => format!("{device} was rolled back to an earlier copy"),
        Some(removed) => format!("{device} was removed {}", removed.told(facts)),
        None if identity.is_space() => {
            format!("the space continued from a copy in which {device} was not a writer")
        }
        None => format!("{device} was not enrolled by an admin"),
    };
    let (accepted, discarded) = entry.decided();
    let waiting = entry.waiting();
    let mut told = Told {
        id: entry.id.clone(),
        device,
        device_id: author.to_string(),
        app: entry.range.app.clone(),
        why,
        waiting: waiting.len() as u64,
        accepted,
        discarded,
        up_to: entry.range.to,
        ..Told::default()
    };
    let mut documents = BTreeSet::new();
    for places in waiting[..waiting.len().min(COUNTED_MAX)].chunks(OPENED_MAX) {
        for (_, payload) in kept::open(identity, entry.range.log, places.to_vec()).await? {
            let Some(payload) = payload else {
                told.closed += 1;
                continue;
            };
            let at_ms = payload.hlc.ms();
            told.first_ms = Some(told.first_ms.map_or(at_ms, |first| first.min(at_ms)));
            told.last_ms = Some(told.last_ms.map_or(at_ms, |last| last.max(at_ms)));
            let batch = Batch::from_body(&payload.body).ok();
            let ops = batch.into_iter().flat_map(|batch| batch.ops);
            documents.extend(ops.map(|op| op.path.as_str().to_owned()));
        }
    }
    told.documents = documents.len() as u64;
    Ok(told)
}

/// What a change does, a line per document.
fn lines(seq: u64, payload: &Payload) -> Vec<Change> {
    let Ok(batch) = Batch::from_body(&payload.body) else { return Vec::new() };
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
        at_ms: payload.hlc.ms(),
        fields: rhizome_request::assigned(&batch, &path),
        path: path.as_str().to_owned(),
        kind: does.as_str().to_owned(),
        transaction: batch.terms.is_some(),
    };
    paths.into_iter().map(line).collect()
}

/// How far bringing back has come.
#[derive(Default)]
struct Bringing {
    /// Where the last change stands now.
    after: Option<Written>,
    /// What is wanted.
    request: AcceptRequest,
    /// Documents of which an earlier change stays, and why: later ones would come to something that
    /// never was.
    held: BTreeMap<DocPath, String>,
    /// The documents that changed.
    paths: BTreeSet<String>,
    /// What cannot be brought back, and why.
    left: BTreeMap<u64, String>,
}

impl Bringing {
    /// Says why a change stays, if it does, and holds back what follows it.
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

/// Brings back some changes, in one breath.
async fn bring(
    identity: &Identity,
    entry: &Entry,
    places: &[u64],
    bringing: &mut Bringing,
) -> Result<(), ApiError> {
    let mut batches = Vec::new();
    for (seq, payload) in kept::open(identity, entry.range.log, places.to_vec()).await? {
        match prepared(entry, seq, payload, bringing) {
            Ok(batch) => batches.push((seq, batch)),
            Err(why) => drop(bringing.left.insert(seq, why)),
        }
    }
    // A batch that is split into several events goes alone, so that its outcome can be found.
    let is_small = |(_, (_, body)): &Prepared| body.len() < PART_BYTES_MAX;
    for group in batches.chunk_by(|one, next| is_small(one) && is_small(next)) {
        write_again(identity, entry, group, bringing).await?;
    }
    Ok(())
}

/// The sequence number of a change, and the batch that restores it with its body.
type Prepared = (u64, (Batch, Vec<u8>));

async fn write_again(
    identity: &Identity,
    entry: &Entry,
    batches: &[Prepared],
    bringing: &mut Bringing,
) -> Result<(), ApiError> {
    let Some(app) = &entry.range.app else { return Ok(()) };
    let events = batches.iter().map(|(seq, (_, body))| (*seq, body.clone())).collect();
    let (ticket, after, from) = (Ticket(0), bringing.after, entry.range.log);
    let wanted = BringBack { ticket, app: app.clone(), from, events, after };
    let done = identity.handle.bring_back(wanted).await?;
    bringing.after = Some((done.log, done.seq));
    let (documents, index) = (identity.handle.documents(app), identity.handle.index());
    let first = done.seq + 1 - batches.len() as u64;
    for (place, (seq, (batch, _))) in (first..).zip(batches) {
        let outcome = documents.outcome(index, &done.log, place);
        match outcome.map_err(|error| api_error::documents(&error))? {
            Some(outcome) => drop(bringing.left.insert(*seq, outcome.reason)),
            None => {
                let content =
                    batch.ops.iter().filter(|op| !rhizome_request::quarantine::is_note(op));
                bringing.paths.extend(content.map(|op| op.path.as_str().to_owned()));
            }
        }
    }
    Ok(())
}

/// What is written to bring a change back, or why it cannot be.
fn prepared(
    entry: &Entry,
    seq: u64,
    payload: Option<Payload>,
    bringing: &mut Bringing,
) -> Result<(Batch, Vec<u8>), String> {
    if entry.removed.is_some() && entry.range.app.as_deref() == Some(rhizome_request::KEYRING_APP) {
        return Err("keys for spaces from a removed device are never restored".to_owned());
    }
    let payload = payload.ok_or("this device cannot decrypt it")?;
    let batch = Batch::from_body(&payload.body);
    let batch = batch.map_err(|error| format!("not a document change: {error}"))?;
    bringing.admit(seq, &batch)?;
    let batch = brought_back(&entry.range.log, seq, batch).map_err(|error| error.message)?;
    let body = batch.to_body().map_err(|error| error.to_string())?;
    Ok((batch, body))
}

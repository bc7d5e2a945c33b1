//! Writing changes again that have no effect where they stand, as changes of this device.

use crate::api_error;
use crate::documents::quarantine::{self, Entry, OPENED_MAX, Written};
use crate::identity::Identity;
use rhizome_api::ApiError;
use rhizome_doc::Batch;
use rhizome_log::Payload;
use rhizome_replica::{BringBack, Ticket};
use std::collections::{BTreeMap, BTreeSet};

/// How far bringing back has come.
#[derive(Default)]
pub struct Brought {
    /// Where the last change stands now.
    after: Option<Written>,
    /// The documents that changed.
    pub paths: BTreeSet<String>,
    /// What cannot be brought back, and why.
    pub left: BTreeMap<u64, String>,
}

/// Brings back what waits in an entry.
pub async fn bring_back(identity: &Identity, entry: &Entry) -> Result<Brought, ApiError> {
    let after = entry.accepted.values().next_back().copied();
    let mut brought = Brought { after, ..Brought::default() };
    for places in entry.waiting().chunks(OPENED_MAX) {
        bring(identity, entry, places, &mut brought).await?;
    }
    Ok(brought)
}

/// Brings back some changes, in one breath.
async fn bring(
    identity: &Identity,
    entry: &Entry,
    places: &[u64],
    brought: &mut Brought,
) -> Result<(), ApiError> {
    let mut batches = Vec::new();
    for (seq, payload) in quarantine::open(identity, entry.range.log, places.to_vec()).await? {
        match prepared(entry, seq, payload) {
            Ok(batch) => batches.push((seq, batch)),
            Err(why) => drop(brought.left.insert(seq, why)),
        }
    }
    let (Some(app), false) = (&entry.range.app, batches.is_empty()) else { return Ok(()) };
    let events = batches.iter().map(|(seq, (_, body))| (*seq, body.clone())).collect();
    let (ticket, after, from) = (Ticket(0), brought.after, entry.range.log);
    let wanted = BringBack { ticket, app: app.clone(), from, events, after };
    let done = identity.handle.bring_back(wanted).await?;
    brought.after = Some((done.log, done.seq));
    let (documents, index) = (identity.handle.documents(app), identity.handle.index());
    let first = done.seq + 1 - batches.len() as u64;
    for (place, (seq, (batch, _))) in (first..).zip(batches) {
        let outcome = documents.outcome(index, &done.log, place);
        match outcome.map_err(|error| api_error::documents(&error))? {
            Some(outcome) => drop(brought.left.insert(seq, outcome.reason)),
            None => {
                let content = batch.ops.iter().filter(|op| !quarantine::is_note(op));
                brought.paths.extend(content.map(|op| op.path.as_str().to_owned()));
            }
        }
    }
    Ok(())
}

/// What is written to bring a change back, or why it cannot be.
fn prepared(entry: &Entry, seq: u64, payload: Option<Payload>) -> Result<(Batch, Vec<u8>), String> {
    let payload = payload.ok_or("this device has no keys that open it")?;
    let batch = Batch::from_body(&payload.body);
    let batch = batch.map_err(|error| format!("it is no change of documents: {error}"))?;
    let batch = quarantine::brought_back(entry, seq, batch).map_err(|error| error.message)?;
    let body = batch.to_body().map_err(|error| error.to_string())?;
    Ok((batch, body))
}

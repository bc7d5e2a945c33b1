//! What a device held before it joined an identity: its documents come along.
//!
//! The earlier identity stays on its disk as it was, and its documents are written into the new
//! one as `trunk/documents/request` says. (A pod that administers carries whole logs over instead:
//! `trunk/daemon/enroll/src/linking/earlier_data.rs`.)

use crate::attachments::Stored;
use crate::group_commit::GROUP_BYTES_MAX;
use crate::replica::{Clock, Replica};
use crate::writing::Checked;
use rhizome_api::{ApiError, Problem};
use rhizome_doc::{Batch, Documents, Mutation, Op};
use rhizome_log::LogId;
use rhizome_request::earlier_data::{
    Move, Side, batch_of, every, plan_conflict, plan_move, plan_return, stays,
};
use rhizome_schema::DocPath;

/// Most documents that are written with one append, each by an event of its own.
const AT_ONCE: usize = 100;

/// An earlier identity, and which of its documents are still to be written.
pub struct EarlierData {
    earlier: Replica,
    rest: Vec<(String, DocPath)>,
    attachments: Vec<Stored>,
    /// A line for each document that was stored in parts.
    split: String,
    left_out: u32,
}

impl EarlierData {
    /// Takes all documents of an identity.
    pub fn of(earlier: Replica) -> Result<Self, ApiError> {
        let mut rest = every(&earlier.index, true)?;
        // They are taken from the end, and the events of a stream must be written in id order.
        rest.reverse();
        let attachments = earlier.stored_attachments()?;
        Ok(Self { earlier, rest, attachments, split: String::new(), left_out: 0 })
    }

    /// The blocks of its uploads.
    pub fn blocks(&self) -> impl Iterator<Item = &rhizome_block::Cid> {
        self.attachments.iter().flat_map(|attachment| &attachment.set.cids)
    }

    /// The number of uploads so far that only the earlier identity's peers have.
    pub const fn left_out(&self) -> u32 {
        self.left_out
    }

    /// Whether changes are missing among them.
    pub fn is_damaged(&self) -> bool {
        self.earlier.standing().damaged
    }

    /// The documents that were stored in parts so far and where those are, one on each line.
    pub fn split_documents(&self) -> &str {
        &self.split
    }
}

impl Replica {
    /// Writes some of the documents; `true`: there are more. To begin again does no harm.
    pub fn bring_along(
        &mut self,
        clock: &mut Clock<'_>,
        data: &mut EarlierData,
    ) -> Result<bool, ApiError> {
        if let Some(attachment) = data.attachments.pop() {
            let is_whole = self.copy_attachment(clock, &data.earlier, attachment)?;
            data.left_out += u32::from(!is_whole && data.earlier.identity() != self.identity());
            return Ok(true);
        }
        let (mut writes, mut bytes) = (Vec::new(), 0);
        for _ in 0..AT_ONCE {
            let Some((app, path)) = data.rest.pop_if(|_| bytes < GROUP_BYTES_MAX) else { break };
            let write = match data.earlier.identity() == self.identity() {
                true => self.returning(&data.earlier, &app, &path),
                false => self.moving(&data.earlier, &app, &path),
            };
            let Some(batch) = unless_it_stays(write)?.flatten().map(batch_of) else { continue };
            if batch.ops.len() > 1 {
                let name = format!("linked-{}", data.earlier.device());
                let nested = format!("{}/{name}", path.as_str());
                // The path may already be as long or as deep as a path can be.
                let collection = match DocPath::parse(&format!("{nested}/{}", batch.ops.len())) {
                    Ok(_) => nested,
                    Err(_) => format!("{name}-{}", data.rest.len()),
                };
                if !self.carry_large(clock, &app, batch, &collection)? {
                    data.split.extend(["\n", &app, ": ", path.as_str(), " is in ", &collection]);
                }
                break;
            }
            if let Some(checked) = unchecked(&app, &batch) {
                bytes += checked.body.len();
                writes.push(checked);
            }
        }
        for outcome in self.write_all(clock, writes) {
            unless_it_stays(outcome)?;
        }
        Ok(!data.rest.is_empty())
    }

    /// Writes a document that takes several mutations, and returns whether it is at its own path.
    /// If it collides or exceeds one change, each part becomes a document of `collection`.
    ///
    /// The batch must never become a refused change: resolving that restores only its first part.
    pub(crate) fn carry_large(
        &mut self,
        clock: &mut Clock<'_>,
        app: &str,
        mut batch: Batch,
        collection: &str,
    ) -> Result<bool, ApiError> {
        let record = Documents::new(app).record(&self.index, &batch.ops[0].path);
        let exists = matches!(record, Ok(Some(record)) if record.value.is_some());
        if batch.ops[0].exists.take().is_none_or(|expected| expected == exists)
            && let Some(whole) = unchecked(app, &batch)
            && unless_it_stays(self.write_all(clock, vec![whole]).remove(0))?.is_some()
        {
            return Ok(true);
        }
        for (part, number) in batch.ops.iter().zip(1_usize..) {
            let Op::Set { value, .. } = &part.op else { continue };
            let path = DocPath::parse(&format!("{collection}/{number}"));
            let path = path.map_err(|error| ApiError::from_error(Problem::INVALID, &error))?;
            let write = Batch::new(vec![Mutation::set(path, (**value).clone())]);
            for outcome in self.write_all(clock, Vec::from_iter(unchecked(app, &write))) {
                unless_it_stays(outcome)?;
            }
        }
        Ok(false)
    }

    /// The write for a document of another identity.
    fn moving(
        &self,
        earlier: &Self,
        app: &str,
        path: &DocPath,
    ) -> Result<Option<Mutation>, ApiError> {
        match plan_move(&earlier.index, &self.index, app, path)? {
            Move::There => Ok(None),
            Move::Stays => plan_conflict(&earlier.index, &self.index, app, path),
            Move::Write(write) => Ok(Some(write)),
        }
    }

    /// The write for a document as this device had it before it was linked once more.
    fn returning(
        &self,
        earlier: &Self,
        app: &str,
        path: &DocPath,
    ) -> Result<Option<Mutation>, ApiError> {
        let [held_then, held_now] = [earlier, self]
            .map(|one| move |log: &LogId, seq| one.engine().replica().held(log) >= seq);
        let from = Side { index: &earlier.index, holds: &held_then };
        let to = Side { index: &self.index, holds: &held_now };
        let is_own = |log: &LogId| log.author == earlier.device();
        plan_return((&from, &to), &is_own, app, path)
    }
}

/// A write that is not checked against the current documents, because it may be meant to fail,
/// and the limits of a writer do not apply to a document that has already outgrown them.
fn unchecked(app: &str, batch: &Batch) -> Option<Checked> {
    batch.to_large_body().ok().map(|body| Checked::of(Documents::new(app), batch, body))
}

/// A document that stays where it is keeps no other from coming along.
fn unless_it_stays<T>(outcome: Result<T, ApiError>) -> Result<Option<T>, ApiError> {
    match outcome {
        Err(error) if stays(&error) => Ok(None),
        outcome => outcome.map(Some),
    }
}

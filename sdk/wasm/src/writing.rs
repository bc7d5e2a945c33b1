//! The synchronous write path of the group commit. Other writes go through
//! `trunk/documents/handlers`.

use crate::replica::{Clock, Replica};
use rhizome_api::data::WriteAnswer;
use rhizome_api::{ApiError, Problem};
use rhizome_doc::{Batch, Documents, Merge, Mutation, Op};
use rhizome_engine::Work;
use rhizome_handlers::write::{self, WriteDone};
use rhizome_log::Overlay;
use rhizome_replica::{Effect, Input, Ticket, Write};
use rhizome_request::{api_error, check_outcome, explain_refusal};
use rhizome_schema::DocPath;

/// A write that the documents allow, as they are now.
pub struct Checked {
    documents: Documents,
    /// The body of its event.
    pub body: Vec<u8>,
    /// Its documents, each once.
    pub paths: Vec<DocPath>,
    /// Whether a concurrent write can invalidate it.
    is_conditional: bool,
}

impl Checked {
    /// A batch, and the body that says it.
    pub(crate) fn of(documents: Documents, batch: &Batch, body: Vec<u8>) -> Self {
        let is_conditional = write::is_conditional(batch);
        Self { documents, body, paths: write::paths_of(batch), is_conditional }
    }
}

impl Replica {
    /// Writes what was made here of what the document held before, attachments included.
    pub(crate) fn write_one(
        &mut self,
        clock: &mut Clock<'_>,
        app: &str,
        write: Mutation,
    ) -> Result<WriteAnswer, ApiError> {
        let checked = self.check(Documents::new(app), &Batch::new(vec![write]))?;
        self.write_all(clock, vec![checked]).remove(0)
    }

    /// Checks what an app asked for, which names no attachments but those that are there.
    pub(crate) fn check_asked(
        &self,
        documents: Documents,
        batch: &Batch,
    ) -> Result<Checked, ApiError> {
        if self.is_always_allowed(&documents, batch) {
            let body = batch.to_large_body().map_err(|error| api_error::write(&error.into()))?;
            return Ok(Checked::of(documents, batch, body));
        }
        self.check_references(&documents, batch)?;
        self.check(documents, batch)
    }

    /// Whether the dry run of [`Documents::check`] can be skipped because it cannot fail.
    ///
    /// A document that is replaced or deleted unconditionally becomes exactly the validated value.
    /// The exception is a collaborative text or list: its history survives a replacement with the
    /// same content and counts towards the size limit. Write rules can deny any write.
    pub(crate) fn is_always_allowed(&self, documents: &Documents, batch: &Batch) -> bool {
        let replaces = |mutation: &Mutation| match &mutation.op {
            _ if mutation.exists.is_some() => false,
            Op::Set { merge, ops, .. } => matches!(merge, Merge::None) && ops.is_empty(),
            Op::Update(_) => false,
            Op::Delete => true,
        };
        let has_no_history = |mutation: &Mutation| {
            let record = documents.record(&self.index, &mutation.path);
            record.is_ok_and(|record| record.is_none_or(|record| record.shared.is_empty()))
        };
        let has_rules = || !documents.write_rules(&self.index).is_ok_and(|it| it.is_empty());
        batch.terms.is_none()
            && batch.ops.iter().all(replaces)
            && batch.validate().is_ok()
            && batch.ops.iter().all(has_no_history)
            && !(self.engine.replica().has_write_rules() && has_rules())
    }

    /// Checks what was made here.
    pub(crate) fn check(&self, documents: Documents, batch: &Batch) -> Result<Checked, ApiError> {
        let body = documents.check(&Overlay::new(&self.index), batch);
        let body = body.map_err(|error| api_error::write(&error))?;
        Ok(Checked::of(documents, batch, body))
    }

    /// Writes an event for each, all in one append, and tells what became of each.
    pub(crate) fn write_all(
        &mut self,
        clock: &mut Clock<'_>,
        mut writes: Vec<Checked>,
    ) -> Vec<Result<WriteAnswer, ApiError>> {
        if writes.is_empty() {
            return Vec::new();
        }
        let tickets = self.tickets + 1..;
        self.tickets += writes.len() as u64;
        let input = |(write, ticket): (&mut Checked, u64)| {
            let (app, body) = (write.documents.app().to_owned(), std::mem::take(&mut write.body));
            Work::Input(Input::Write(Write { ticket: Ticket(ticket), app, schema: None, body }))
        };
        let work = writes.iter_mut().zip(tickets.clone()).map(input).collect();
        let done = self.work_all(clock, work);
        let answer = |(write, ticket): (&Checked, u64)| {
            let done = done.as_ref().map_err(ApiError::clone)?;
            let done = written(&done.effects, Ticket(ticket));
            let done = done.map_err(|error| explain_refusal(self.engine.replica(), error))?;
            let event = (done.log, done.seq);
            check_outcome(&write.documents, &self.index, event, Problem::ABORTED)?;
            let reached = write::reached(self.engine.replica(), event);
            Ok(write::response(&write.paths, &done, write.is_conditional, reached))
        };
        writes.iter().zip(tickets).map(answer).collect()
    }
}

/// What became of a write.
pub fn written(effects: &[Effect], ticket: Ticket) -> Result<WriteDone, ApiError> {
    for effect in effects {
        match effect {
            Effect::Written { ticket: other, log, seq, id } if *other == ticket => {
                return Ok(WriteDone { log: *log, seq: *seq, id: *id });
            }
            Effect::Rejected(other, error) if *other == ticket => {
                return Err(api_error::command(error));
            }
            _ => {}
        }
    }
    Err(ApiError::new(Problem::INTERNAL, "a write was neither accepted nor rejected"))
}

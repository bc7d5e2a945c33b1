//! Writes: checked against what is here, then one event each, durable when the answer comes.

use crate::answers::envelope;
use crate::replica::{Clock, Replica};
use rhizome_api::data::{Read, WriteAnswer};
use rhizome_api::draft::{DraftAnswer, DraftRequest};
use rhizome_api::text::EditAnswer;
use rhizome_api::{ApiError, DataBatch, Durability, Problem};
use rhizome_doc::{Batch, Documents, Merge, Mutation, Op, Record, Terms};
use rhizome_engine::Work;
use rhizome_log::{EventId, LogId, Overlay, Position};
use rhizome_replica::{Effect, Input, Ticket, Write};
use rhizome_request::{Edited, api_error, check_outcome, check_verdict_known};
use rhizome_schema::{DocPath, FieldPath};
use std::collections::BTreeSet;

/// A transaction that waits for its place in the order.
pub struct Awaited {
    pub ticket: u64,
    app: String,
    log: LogId,
    seq: u64,
    answer: WriteAnswer,
}

/// A write that the documents allow, as they are now.
pub struct Checked {
    documents: Documents,
    /// The body of its event.
    pub body: Vec<u8>,
    /// Its documents, each once.
    pub paths: Vec<DocPath>,
    is_transaction: bool,
}

impl Checked {
    /// A batch, and the body that says it.
    pub(crate) fn of(documents: Documents, batch: &Batch, body: Vec<u8>) -> Self {
        let mut seen = BTreeSet::new();
        let paths = batch.ops.iter().map(|mutation| &mutation.path);
        let paths = paths.filter(|path| seen.insert((*path).clone())).cloned().collect();
        Self { documents, body, paths, is_transaction: batch.terms.is_some() }
    }
}

/// A field that merges.
pub struct Field {
    documents: Documents,
    path: DocPath,
    /// The field.
    pub field: FieldPath,
}

impl Field {
    /// Finds it.
    pub fn of(app: Option<String>, path: &str, field: &str) -> Result<Self, ApiError> {
        let documents = Documents::new(&rhizome_request::app(app)?);
        let (path, field) = (rhizome_request::document(path)?, rhizome_request::field(field)?);
        Ok(Self { documents, path, field })
    }
}

impl Replica {
    /// Writes a batch that takes effect only if what was read is still so.
    pub(crate) fn transact(
        &mut self,
        clock: &mut Clock<'_>,
        app: Option<String>,
        reads: &[Read],
        ops: Vec<Mutation>,
    ) -> Result<WriteAnswer, ApiError> {
        let replica = self.engine().replica();
        if reads.is_empty() && ops.is_empty() && replica.decides_alone() {
            return Ok(WriteAnswer { durability: Durability::Committed, ..WriteAnswer::default() });
        }
        let reads = reads.iter().map(read).collect::<Result<_, _>>()?;
        self.transact_read(clock, &rhizome_request::app(app)?, reads, ops)
    }

    /// Like [`Self::transact`], with a parsed read set.
    pub(crate) fn transact_read(
        &mut self,
        clock: &mut Clock<'_>,
        app: &str,
        reads: Vec<(DocPath, Option<Position>)>,
        ops: Vec<Mutation>,
    ) -> Result<WriteAnswer, ApiError> {
        let replica = self.engine().replica();
        if !replica.may_order() {
            let message = "cannot run the transaction: no voter is connected";
            return Err(ApiError::new(Problem::ALONE, message));
        }
        let batch = Batch::transaction(Terms::new(reads, replica.applied().into()), ops);
        let checked = self.check_asked(Documents::new(app), &batch)?;
        self.write(clock, checked)
    }

    /// Writes what was made here of what the document held before, attachments included.
    pub(crate) fn write_one(
        &mut self,
        clock: &mut Clock<'_>,
        app: &str,
        write: Mutation,
    ) -> Result<WriteAnswer, ApiError> {
        let checked = self.check(Documents::new(app), &Batch::new(vec![write]))?;
        self.write(clock, checked)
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
    /// same content and counts towards the size limit.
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
        batch.terms.is_none()
            && batch.ops.iter().all(replaces)
            && batch.validate().is_ok()
            && batch.ops.iter().all(has_no_history)
    }

    /// Checks what was made here.
    pub(crate) fn check(&self, documents: Documents, batch: &Batch) -> Result<Checked, ApiError> {
        let body = documents.check(&Overlay::new(&self.index), batch);
        let body = body.map_err(|error| api_error::write(&error))?;
        Ok(Checked::of(documents, batch, body))
    }

    fn write(&mut self, clock: &mut Clock<'_>, write: Checked) -> Result<WriteAnswer, ApiError> {
        self.write_all(clock, vec![write]).remove(0)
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
            self.answer_to(write, Ticket(ticket), &done.effects)
        };
        writes.iter().zip(tickets).map(answer).collect()
    }

    /// What its author is told of a write; a transaction is awaited unless it has its place.
    fn answer_to(
        &mut self,
        write: &Checked,
        ticket: Ticket,
        effects: &[Effect],
    ) -> Result<WriteAnswer, ApiError> {
        let (log, seq, id) = written(effects, ticket)?;
        self.took_effect(&write.documents, &log, seq)?;
        let is_committed = self.engine().replica().is_committed(&log, seq);
        let durability = if is_committed { Durability::Committed } else { Durability::Local };
        let paths = write.paths.iter().map(|path| path.as_str().to_owned()).collect();
        let event = id.to_string();
        let answer = WriteAnswer { paths, event, durability, ..WriteAnswer::default() };
        if write.is_transaction && !is_committed {
            let (app, answer) = (write.documents.app().to_owned(), answer.clone());
            self.awaited.push(Awaited { ticket: ticket.0, app, log, seq, answer });
        }
        Ok(answer)
    }

    /// Transactions that got their place since this was asked last, with their envelopes.
    pub fn placed(&mut self) -> Vec<(u64, String)> {
        let replica = self.engine.replica();
        let is_placed = |one: &mut Awaited| replica.is_committed(&one.log, one.seq);
        let placed: Vec<Awaited> = self.awaited.extract_if(.., is_placed).collect();
        placed
            .into_iter()
            .map(|one| (one.ticket, envelope::<DataBatch>(self.verdict(one))))
            .collect()
    }

    fn verdict(
        &self,
        Awaited { app, log, seq, answer, .. }: Awaited,
    ) -> Result<WriteAnswer, ApiError> {
        self.took_effect(&Documents::new(&app), &log, seq)?;
        check_verdict_known(&self.index, &log, seq)?;
        Ok(WriteAnswer { durability: Durability::Committed, ..answer })
    }

    /// Nobody waits for a transaction any more. It may still take effect.
    pub fn give_up(&mut self, ticket: u64) -> String {
        self.awaited.retain(|one| one.ticket != ticket);
        let message =
            "the voters did not confirm the transaction in time; it may still take effect";
        envelope::<DataBatch>(Err(ApiError::new(Problem::NOT_CONFIRMED, message).saved()))
    }

    fn took_effect(&self, documents: &Documents, log: &LogId, seq: u64) -> Result<(), ApiError> {
        Ok(check_outcome(documents, &self.index, (*log, seq), Problem::ABORTED)?)
    }

    /// The document of a field, which must exist.
    pub(crate) fn record_of(&self, field: &Field) -> Result<Record, ApiError> {
        let record = field.documents.record(&self.index, &field.path);
        let record = record.map_err(|error| api_error::documents(&error))?;
        let record = record.filter(|record| record.value.is_some());
        record.ok_or_else(|| api_error::missing(field.documents.app(), &field.path))
    }

    /// Merges edited fields into a document, or reports collisions without writing.
    pub(crate) fn save_draft(
        &mut self,
        clock: &mut Clock<'_>,
        request: &DraftRequest,
    ) -> Result<DraftAnswer, ApiError> {
        let documents = Documents::new(&rhizome_request::app(request.app.clone())?);
        let entropy = clock().entropy;
        let actor = std::array::from_fn(|at| entropy[at]);
        let (batch, mut answer) =
            rhizome_space::plan_save(&self.index, &documents, request, actor)?;
        if let Some(batch) = batch {
            let checked = self.check_asked(documents, &batch)?;
            answer.written = Some(self.write(clock, checked)?);
        }
        Ok(answer)
    }

    /// Writes an edit of a text or a list.
    pub(crate) fn edit(
        &mut self,
        clock: &mut Clock<'_>,
        field: Field,
        edit: impl FnOnce(&Record, &FieldPath, [u8; 16]) -> Edited,
    ) -> Result<EditAnswer, ApiError> {
        let record = self.record_of(&field)?;
        let edited = edit(&record, &field.field, self.actor);
        let (seen, edit) = edited.map_err(|error| api_error::shared(&error))?;
        let Some(edit) = edit else {
            return Ok(EditAnswer { version: seen.to_string(), written: None });
        };
        let (ops, version) = record.edit_mutations((&field.path, &field.field), self.actor, edit);
        let checked = self.check_asked(field.documents, &Batch::new(ops))?;
        let written = self.write(clock, checked)?;
        Ok(EditAnswer { version: version.to_string(), written: Some(written) })
    }
}

fn read(read: &Read) -> Result<(DocPath, Option<Position>), ApiError> {
    let at = read.version.map(|at| Position { g: at.g, i: at.i });
    Ok((rhizome_request::document(&read.path)?, at))
}

/// What became of a write.
pub fn written(effects: &[Effect], ticket: Ticket) -> Result<(LogId, u64, EventId), ApiError> {
    for effect in effects {
        match effect {
            Effect::Written { ticket: other, log, seq, id } if *other == ticket => {
                return Ok((*log, *seq, *id));
            }
            Effect::Rejected(other, error) if *other == ticket => {
                return Err(api_error::command(error));
            }
            _ => {}
        }
    }
    Err(ApiError::new(Problem::INTERNAL, "a write was neither accepted nor rejected"))
}

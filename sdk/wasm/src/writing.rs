//! Writes: checked against what is here, then one event each, durable when the answer comes.

use crate::replica::{Clock, Replica};
use rhizome_api::data::{Read, WriteAnswer};
use rhizome_api::text::EditAnswer;
use rhizome_api::{ApiError, DataBatch, Durability, Envelope, Method, Problem};
use rhizome_doc::{Batch, Documents, FieldOp, Mutation, Record, Terms};
use rhizome_engine::Work;
use rhizome_log::{EventId, LogId, Overlay, Position};
use rhizome_replica::{Effect, Input, Ticket, Write};
use rhizome_request::{Edited, api_error};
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
    /// Writes a batch; with `reads`, as a transaction.
    pub(crate) fn write(
        &mut self,
        clock: &mut Clock<'_>,
        app: Option<String>,
        reads: Option<&[Read]>,
        ops: Vec<Mutation>,
    ) -> Result<WriteAnswer, ApiError> {
        let batch = match reads {
            None => Batch::new(ops),
            Some([]) if ops.is_empty() && self.engine().replica().decides_alone() => {
                return Ok(WriteAnswer {
                    durability: Durability::Committed,
                    ..WriteAnswer::default()
                });
            }
            Some(_) if !self.engine().replica().may_order() => {
                let message = "a transaction needs the devices that decide, and none is connected";
                return Err(ApiError::new(Problem::ALONE, message));
            }
            Some(reads) => {
                let reads = reads.iter().map(read).collect::<Result<_, _>>()?;
                let now = self.engine().replica().applied();
                Batch::transaction(Terms::new(reads, now.into()), ops)
            }
        };
        let documents = Documents::new(&rhizome_request::app(app)?);
        self.write_asked(clock, &documents, &batch)
    }

    /// Writes what an app asked for, which names no attachments but those that are there.
    fn write_asked(
        &mut self,
        clock: &mut Clock<'_>,
        documents: &Documents,
        batch: &Batch,
    ) -> Result<WriteAnswer, ApiError> {
        let admitted = documents.admit(&self.index, batch);
        admitted.map_err(|error| api_error::write(&error))?;
        self.write_batch(clock, documents, batch)
    }

    /// Writes what was made here of what the document held before, attachments included.
    pub(crate) fn write_one(
        &mut self,
        clock: &mut Clock<'_>,
        app: &str,
        write: Mutation,
    ) -> Result<WriteAnswer, ApiError> {
        self.write_batch(clock, &Documents::new(app), &Batch::new(vec![write]))
    }

    fn write_batch(
        &mut self,
        clock: &mut Clock<'_>,
        documents: &Documents,
        batch: &Batch,
    ) -> Result<WriteAnswer, ApiError> {
        let checked = documents.check(&Overlay::new(&self.index), batch);
        let body = checked.map_err(|error| api_error::write(&error))?;
        self.tickets += 1;
        let ticket = Ticket(self.tickets);
        let app = documents.app().to_owned();
        let write = Input::Write(Write { ticket, app, schema: None, body });
        let done = self.work(clock, Work::Input(write))?;
        let (log, seq, id) = written(&done.effects, ticket)?;
        self.took_effect(documents, &log, seq)?;
        let is_committed = self.engine().replica().is_committed(&log, seq);
        let durability = if is_committed { Durability::Committed } else { Durability::Local };
        let mut seen = BTreeSet::new();
        let paths = batch.ops.iter().map(|mutation| mutation.path.as_str().to_owned());
        let paths = paths.filter(|path| seen.insert(path.clone())).collect();
        let event = id.to_string();
        let answer = WriteAnswer { paths, event, durability, ..WriteAnswer::default() };
        if batch.terms.is_some() && !is_committed {
            let (app, answer) = (documents.app().to_owned(), answer.clone());
            self.awaited.push(Awaited { ticket: self.tickets, app, log, seq, answer });
        }
        Ok(answer)
    }

    /// Transactions that got their place since this was asked last, with their envelopes.
    pub fn placed(&mut self) -> Vec<(u64, String)> {
        let replica = self.engine.replica();
        let is_placed = |one: &mut Awaited| replica.is_committed(&one.log, one.seq);
        let placed: Vec<Awaited> = self.awaited.extract_if(.., is_placed).collect();
        placed.into_iter().map(|one| (one.ticket, envelope(self.verdict(one)))).collect()
    }

    fn verdict(
        &self,
        Awaited { app, log, seq, answer, .. }: Awaited,
    ) -> Result<WriteAnswer, ApiError> {
        self.took_effect(&Documents::new(&app), &log, seq)?;
        Ok(WriteAnswer { durability: Durability::Committed, ..answer })
    }

    /// Nobody waits for a transaction any more. It may still take effect.
    pub fn give_up(&mut self, ticket: u64) -> String {
        self.awaited.retain(|one| one.ticket != ticket);
        let message = "not confirmed in time by the devices that decide; it may be later";
        envelope(Err(ApiError::new(Problem::NOT_CONFIRMED, message).saved()))
    }

    fn took_effect(&self, documents: &Documents, log: &LogId, seq: u64) -> Result<(), ApiError> {
        match documents.outcome(&self.index, log, seq) {
            Ok(None) => Ok(()),
            Ok(Some(outcome)) => {
                let message = format!("somebody else was faster: {}", outcome.reason);
                Err(ApiError::new(Problem::ABORTED, message))
            }
            Err(error) => Err(api_error::documents(&error)),
        }
    }

    /// The document of a field, which must exist.
    pub(crate) fn record_of(&self, field: &Field) -> Result<Record, ApiError> {
        let record = field.documents.record(&self.index, &field.path);
        let record = record.map_err(|error| api_error::documents(&error))?;
        let record = record.filter(|record| record.value.is_some());
        record.ok_or_else(|| api_error::missing(field.documents.app(), &field.path))
    }

    /// Writes an edit of a text or a list.
    pub(crate) fn edit(
        &mut self,
        clock: &mut Clock<'_>,
        field: Field,
        edit: impl FnOnce(&Record, &FieldPath, [u8; 16]) -> Edited,
    ) -> Result<EditAnswer, ApiError> {
        let edited = edit(&self.record_of(&field)?, &field.field, self.actor);
        let (seen, edit) = edited.map_err(|error| api_error::shared(&error))?;
        let Some(edit) = edit else {
            return Ok(EditAnswer { version: seen.to_string(), written: None });
        };
        let op = Mutation::update(field.path, vec![(field.field, FieldOp::Edit(edit.change))]);
        let written = self.write_asked(clock, &field.documents, &Batch::new(vec![op]))?;
        Ok(EditAnswer { version: edit.version.to_string(), written: Some(written) })
    }
}

/// The envelope of what came of a transaction.
fn envelope(answer: Result<WriteAnswer, ApiError>) -> String {
    let envelope = match answer {
        Ok(answer) => Envelope::answer::<DataBatch>(answer, Vec::new()),
        Err(error) => Envelope::refusal(DataBatch::NAME, error),
    };
    serde_json::to_string(&envelope).expect("an answer has a JSON form")
}

fn read(read: &Read) -> Result<(DocPath, Option<Position>), ApiError> {
    let at = read.version.map(|at| Position { g: at.g, i: at.i });
    Ok((rhizome_request::document(&read.path)?, at))
}

/// What became of a write.
fn written(effects: &[Effect], ticket: Ticket) -> Result<(LogId, u64, EventId), ApiError> {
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
    Err(ApiError::new(Problem::INTERNAL, "a write was neither taken nor refused"))
}

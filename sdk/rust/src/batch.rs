//! Writes that apply together or not at all: one event.

use crate::convert::fields_of;
use crate::database::Database;
use crate::error::Error;
use crate::reference::DocumentRef;
use crate::update::Update;
use crate::written::Written;
use rhizome_doc::{Mutation, Op};
use rhizome_schema::Code;
use serde::Serialize;

/// Writes that apply together or not at all.
#[must_use = "nothing is written until it is committed"]
pub struct Batch {
    db: Database,
    ops: Vec<Mutation>,
    wrong: Option<Error>,
}

impl Batch {
    pub(crate) fn new(db: Database) -> Self {
        Self { db, ops: Vec::new(), wrong: None }
    }

    /// Replaces a document.
    pub fn set<T: Serialize>(self, document: &DocumentRef<T>, value: &T) -> Self {
        let fields = fields_of(value);
        self.with(document, fields.map(|fields| Mutation::set(document.doc_path().clone(), fields)))
    }

    /// Writes a document unless there is one: then the batch fails with `already-exists`.
    pub fn create<T: Serialize>(self, document: &DocumentRef<T>, value: &T) -> Self {
        let create = |fields| Mutation::set(document.doc_path().clone(), fields).if_exists(false);
        self.with(document, fields_of(value).map(create))
    }

    /// Writes fields of a document, leaving the others.
    pub fn merge<T>(self, document: &DocumentRef<T>, value: &impl Serialize) -> Self {
        let fields = fields_of(value);
        self.with(
            document,
            fields.map(|fields| Mutation::merge(document.doc_path().clone(), fields)),
        )
    }

    /// Writes only these fields of a document, as [`DocumentRef::merge_fields`] does.
    pub fn merge_fields<T>(
        self,
        document: &DocumentRef<T>,
        value: &impl Serialize,
        fields: &[&str],
    ) -> Self {
        self.with(document, document.merging_fields(value, fields))
    }

    /// Changes fields of a document, which must exist.
    pub fn update<T>(self, document: &DocumentRef<T>, update: Update) -> Self {
        let ops = update.into_ops();
        self.with(document, ops.map(|ops| Mutation::update(document.doc_path().clone(), ops)))
    }

    /// Removes a document.
    pub fn delete<T>(self, document: &DocumentRef<T>) -> Self {
        self.with(document, Ok(Mutation::delete(document.doc_path().clone())))
    }

    pub(crate) fn failed(self, error: Error) -> Self {
        Self { wrong: self.wrong.or(Some(error)), ..self }
    }

    fn with<T>(mut self, document: &DocumentRef<T>, mutation: Result<Mutation, Error>) -> Self {
        match self.db.check_own(document).and(mutation) {
            Ok(mutation) => self.ops.push(mutation),
            Err(error) => self.wrong = self.wrong.or(Some(error)),
        }
        self
    }

    /// The app and the writes, for a proposal.
    pub(crate) fn into_writes(self) -> Result<(String, Vec<rhizome_api::data::Write>), Error> {
        self.wrong.map_or(Ok(()), Err)?;
        if self.db.source().view.is_some() {
            let message = "a proposal needs a connection without a schema";
            return Err(Error::new(Code::FailedPrecondition, message));
        }
        Ok((self.db.app().to_owned(), rhizome_request::encode::writes(self.ops)?))
    }

    /// Writes all of it as one event; durable here once it resolves.
    pub async fn commit(self) -> Result<Written, Error> {
        if let Some(error) = self.wrong {
            return Err(error);
        }
        let creates = self.ops.iter().any(|one| one.exists == Some(false));
        let updates = self.ops.iter().any(|one| matches!(one.op, Op::Update(_)));
        self.db.write(self.ops).await.map_err(|error| match error.code() {
            // Somebody else created it in the same moment: no other condition can have failed.
            Code::Aborted if creates && !updates => error.with_code(Code::AlreadyExists),
            _ => error,
        })
    }
}

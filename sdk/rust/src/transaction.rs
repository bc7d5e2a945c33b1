//! Transactions: reads and writes that take effect as if nobody else did anything meanwhile.

use crate::app::Verb;
use crate::convert::fields_of;
use crate::database::Database;
use crate::error::Error;
use crate::reference::{Document, DocumentRef};
use crate::source::Reads;
use crate::update::Update;
use rhizome_api::ReadLevel;
use rhizome_doc::Mutation;
use rhizome_log::Position;
use rhizome_schema::{Code, DocPath};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

/// How often a transaction is tried before it gives up: transactions of one program let each other
/// pass, so this many others wrote.
const ATTEMPTS: u32 = 10;

/// How long a queued transaction rests before it tries again.
const QUEUE_PAUSE: Duration = Duration::from_millis(300);

/// One try of a transaction. Read first, then write: what was read must still be so when the order
/// places the writes.
#[derive(Clone)]
pub struct Transaction {
    db: Database,
    /// Nothing once the try has ended.
    steps: Arc<Mutex<Option<Steps>>>,
}

/// What was done so far.
#[derive(Default)]
struct Steps {
    reads: BTreeMap<DocPath, Option<Position>>,
    ops: Vec<Mutation>,
}

/// Why a transaction did not take effect.
enum Failure {
    /// Its body says so, and has the last word.
    Body(Error),
    /// Something around it failed.
    Other(Error),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::Other(error)
    }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Body(error) | Failure::Other(error) => error,
        }
    }
}

impl Database {
    /// Runs `body` until what it read was still so when its writes took effect, ten times at most,
    /// then `aborted`. An error of `body` ends it and changes nothing, unless `body` read several
    /// documents and one has changed since: they may not have fitted together, so it runs again. It
    /// is `aborted`, too, if the person goes over to another identity meanwhile.
    ///
    /// It needs the other devices that decide: without them it fails at once with `unavailable`.
    /// After `deadline-exceeded` it may still take effect, or not.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), rhizome_sdk::Error> {
    /// # let folder = tempfile::tempdir().expect("a folder for the example");
    /// # let rhizome = rhizome_sdk::Rhizome::open(&folder).await?;
    /// # let db = rhizome.connect(rhizome_sdk::App::new("org.example.app"))?;
    /// # use serde::{Deserialize, Serialize};
    /// #[derive(Serialize, Deserialize)]
    /// struct Account {
    ///     balance: i64,
    /// }
    ///
    /// let ana = &db.collection::<Account>("accounts")?.doc("ana")?;
    /// let left = db
    ///     .transaction(|transaction| async move {
    ///         let before = transaction.get(ana).await?;
    ///         let balance = before.map_or(0, |account| account.data.balance);
    ///         transaction.set(ana, &Account { balance: balance - 10 })?;
    ///         Ok(balance - 10)
    ///     })
    ///     .await?;
    /// assert_eq!(left, -10);
    /// # rhizome.close().await;
    /// # Ok(())
    /// # }
    /// ```
    pub async fn transaction<T, F>(&self, body: impl Fn(Transaction) -> F) -> Result<T, Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        Ok(self.attempt(&body).await?)
    }

    async fn attempt<T, F>(&self, body: &impl Fn(Transaction) -> F) -> Result<T, Failure>
    where
        F: Future<Output = Result<T, Error>>,
    {
        for lost in 0..ATTEMPTS {
            let _turn = self.turns().after(lost).await;
            let db = self.staying().await?;
            // A transaction reads no pending writes, and should not miss those of its own device.
            db.source().own.prepare().await?;
            let steps = Arc::new(Mutex::new(Some(Steps::default())));
            let transaction = Transaction { db: db.clone(), steps };
            let result = body(transaction.clone()).await;
            // Whoever kept it, and writes later, is told.
            let Steps { reads, ops } = transaction.lock().take().unwrap_or_default();
            let result = match result {
                Ok(result) => result,
                Err(_) if lost + 1 < ATTEMPTS && db.may_be_torn(&reads).await => continue,
                Err(error) => return Err(Failure::Body(error)),
            };
            if db.source().place(reads.into_iter().collect(), ops).await? {
                return Ok(result);
            }
        }
        let message = format!(
            "transaction failed after {ATTEMPTS} attempts: other writers kept changing the same \
             documents"
        );
        Err(Error::new(Code::Aborted, message).into())
    }

    /// Whether documents that were read one after the other may never have been so at once.
    async fn may_be_torn(&self, reads: &BTreeMap<DocPath, Option<Position>>) -> bool {
        for (path, read) in reads.iter().filter(|_| reads.len() > 1) {
            let now = self.source().read(path, ReadLevel::Committed).await;
            if now.is_ok_and(|now| now.and_then(|doc| doc.at) != *read) {
                return true;
            }
        }
        false
    }

    /// Like [`Database::transaction`], but waits for the other devices first, for as long as it
    /// takes them to come back. An error of `body` ends it, too, whatever its code.
    pub async fn queued_transaction<T, F>(
        &self,
        body: impl Fn(Transaction) -> F,
    ) -> Result<T, Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        loop {
            self.source().own.meet_others().await?;
            match self.attempt(&body).await {
                Err(Failure::Other(error)) if error.code() == Code::Unavailable => {
                    tokio::time::sleep(QUEUE_PAUSE).await;
                }
                done => return Ok(done?),
            }
        }
    }

    /// Waits until this device has everything that was confirmed on any device before. What is
    /// read then is at least as new. It takes a place in the order, so it needs the other devices
    /// that decide: without them, `unavailable` at once.
    pub async fn barrier(&self) -> Result<(), Error> {
        self.source().place(Reads::new(), Vec::new()).await?;
        Ok(())
    }

    /// Waits until everything that was written on this device has taken effect on all.
    pub async fn settled(&self, timeout: Duration) -> Result<(), Error> {
        self.source().own.settled(timeout).await
    }
}

impl Transaction {
    fn lock(&self) -> MutexGuard<'_, Option<Steps>> {
        self.steps.lock().expect("nobody panics while holding the steps")
    }

    /// Looks at what was done so far, or adds to it.
    fn with<T>(&self, look: impl FnOnce(&mut Steps) -> T) -> Result<T, Error> {
        let ended = || Error::new(Code::FailedPrecondition, "the transaction has ended");
        self.lock().as_mut().map(look).ok_or_else(ended)
    }

    /// Reads a document as all devices have it, without what is pending.
    pub async fn get<T: DeserializeOwned>(
        &self,
        document: &DocumentRef<T>,
    ) -> Result<Option<Document<T>>, Error> {
        let path = document.doc_path();
        self.db.check_own(document)?;
        self.db.check(&path.collection(), Verb::Read)?;
        if self.with(|steps| !steps.ops.is_empty())? {
            let message = "a transaction must do all reads before any writes";
            return Err(Error::new(Code::InvalidArgument, message));
        }
        let found = self.db.source().read(path, ReadLevel::Committed).await?;
        let version = found.as_ref().and_then(|doc| doc.at);
        // What was read first is what the writes may rest on.
        self.with(|steps| *steps.reads.entry(path.clone()).or_insert(version))?;
        found.map(|doc| Document::of(&doc)).transpose()
    }

    /// Replaces a document.
    pub fn set<T: Serialize>(&self, document: &DocumentRef<T>, value: &T) -> Result<(), Error> {
        self.write(document, Mutation::set(document.doc_path().clone(), fields_of(value)?))
    }

    /// Writes a document unless there is one: then the transaction fails with `already-exists`.
    pub fn create<T: Serialize>(&self, document: &DocumentRef<T>, value: &T) -> Result<(), Error> {
        let path = document.doc_path();
        let set = Mutation::set(path.clone(), fields_of(value)?);
        // What was read is verified anyway, and whoever is overtaken there tries again.
        self.write(document, if self.is_missing(path)? { set } else { set.if_exists(false) })
    }

    /// Writes fields of a document, leaving the others.
    pub fn merge<T>(&self, document: &DocumentRef<T>, value: &impl Serialize) -> Result<(), Error> {
        self.write(document, Mutation::merge(document.doc_path().clone(), fields_of(value)?))
    }

    /// Writes only these fields of a document, as [`DocumentRef::merge_fields`] does.
    pub fn merge_fields<T>(
        &self,
        document: &DocumentRef<T>,
        value: &impl Serialize,
        fields: &[&str],
    ) -> Result<(), Error> {
        self.write(document, document.merging_fields(value, fields)?)
    }

    /// Changes fields of a document, which must exist.
    pub fn update<T>(&self, document: &DocumentRef<T>, update: Update) -> Result<(), Error> {
        let path = document.doc_path();
        if self.is_missing(path)? {
            let message = format!(
                "cannot update {path}: the document did not exist when the transaction read it"
            );
            return Err(Error::new(Code::InvalidArgument, message));
        }
        self.write(document, Mutation::update(path.clone(), update.into_ops()?))
    }

    /// Removes a document, if it is there.
    pub fn delete<T>(&self, document: &DocumentRef<T>) -> Result<(), Error> {
        self.write(document, Mutation::delete(document.doc_path().clone()))
    }

    /// Whether a document was read and not found, and was not written since.
    fn is_missing(&self, path: &DocPath) -> Result<bool, Error> {
        self.with(|steps| {
            steps.reads.get(path) == Some(&None) && steps.ops.iter().all(|op| op.path != *path)
        })
    }

    fn write<T>(&self, document: &DocumentRef<T>, mutation: Mutation) -> Result<(), Error> {
        self.db.check_own(document)?;
        self.db.check(&mutation.path.collection(), Verb::Write)?;
        self.with(|steps| steps.ops.push(mutation))
    }
}

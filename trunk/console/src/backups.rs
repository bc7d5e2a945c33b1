//! Browsing the files of a pinned backup.
//!
//! Reading a backup takes a temporary pod, which this crate cannot start. The program that runs the
//! pod therefore takes [`BackupJob`]s from a queue.

use crate::picker::{Picker, Purpose};
use rhizome_api::pin::PinLocation;
use rhizome_api::{ApiError, Problem, Secret};
use rhizome_node::Caller;
use serde::Deserialize;
use serde_json::Value;
use std::path::PathBuf;
use tokio::sync::{mpsc, oneshot};

/// Finds the target of one of the caller's pins by its name.
pub type LocatePin = fn(&Caller, &str) -> Result<PinLocation, ApiError>;

/// The console's requests, in order.
pub type BackupJobs = mpsc::Receiver<BackupJob>;

/// One backup, and the words that open it.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct BackupKey {
    /// The target.
    pub location: PinLocation,
    /// The backup's root.
    pub root: String,
    /// The recovery words.
    pub words: Secret,
}

/// A request of the console.
#[derive(Debug)]
pub enum BackupJob {
    /// Lists a path, or copies it.
    Read {
        /// The backup.
        key: Box<BackupKey>,
        /// `FOLDER/PATH`, or empty for all folders.
        path: String,
        /// The directory to copy into. Without it, the path is listed.
        to: Option<PathBuf>,
        /// Closed if the user has cancelled.
        reply: oneshot::Sender<Result<Value, ApiError>>,
    },
    /// The user has finished browsing.
    Close,
}

#[derive(Deserialize)]
struct ReadRequest {
    name: String,
    root: String,
    words: Secret,
    #[serde(default)]
    path: String,
    to: Option<String>,
}

pub(crate) struct BackupQueue {
    locate: LocatePin,
    jobs: mpsc::Sender<BackupJob>,
}

impl BackupQueue {
    pub(crate) fn new(locate: LocatePin) -> (Self, BackupJobs) {
        let (jobs, receiver) = mpsc::channel(1);
        (Self { locate, jobs }, receiver)
    }

    pub(crate) async fn read(
        &self,
        caller: &Caller,
        picker: &Picker,
        request: Value,
    ) -> Result<Value, ApiError> {
        let ReadRequest { name, root, words, path, to } = serde_json::from_value(request)
            .map_err(|_| ApiError::new(Problem::USAGE, "give `name`, `root` and `words`"))?;
        if let Some(to) = &to {
            picker.check(Purpose::Sync, to)?;
        }
        let key = Box::new(BackupKey { location: (self.locate)(caller, &name)?, root, words });
        let (reply, result) = oneshot::channel();
        self.send(BackupJob::Read { key, path, to: to.map(PathBuf::from), reply }).await?;
        result.await.map_err(|_| stopped())?
    }

    pub(crate) async fn send(&self, job: BackupJob) -> Result<(), ApiError> {
        self.jobs.send(job).await.map_err(|_| stopped())
    }
}

fn stopped() -> ApiError {
    ApiError::new(Problem::POD_UNREACHABLE, "cannot read the backup: its reader has stopped")
}

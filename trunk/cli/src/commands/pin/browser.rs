//! Serves the console's requests to browse a backup, as `pin ls` and `pin extract` would.
//!
//! Opening a backup restores its documents, so the last one stays open between requests.

use super::files::{copy_out, read_listing};
use super::opened::OpenBackup;
use crate::context::Context;
use rhizome_api::ApiError;
use rhizome_api::pin::PinExportRequest;
use rhizome_export::Target;
use rhizome_pod::{BackupJob, BackupJobs, BackupKey, Pod};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::timeout;

/// An open backup has keys in a temporary folder, so it is closed if its tab does not do that.
const IDLE_MAX: Duration = Duration::from_secs(600);

const COPY_NAME: &str = "From backup";

type Open = Option<(BackupKey, OpenBackup)>;

/// Has its own thread, because copying blocks on file IO.
pub(crate) struct BackupBrowser {
    running: oneshot::Sender<()>,
    thread: JoinHandle<()>,
}

impl BackupBrowser {
    pub(crate) fn start(pod: &Pod, context: &Context) -> Self {
        let (jobs, context) = (pod.offer_console_backups(), context.silent());
        let (running, stopped) = oneshot::channel();
        let thread = spawn_blocking(move || {
            Handle::current().block_on(async {
                tokio::select! {
                    () = Box::pin(serve(jobs, &context)) => {}
                    _ = stopped => {}
                }
            });
        });
        Self { running, thread }
    }

    /// Cancels the current request, and waits until the temporary files are deleted.
    pub(crate) async fn stop(self) {
        drop(self.running);
        drop(self.thread.await);
    }
}

async fn serve(mut jobs: BackupJobs, context: &Context) {
    let mut open = None;
    loop {
        match timeout(IDLE_MAX, jobs.recv()).await {
            Ok(None) => return,
            Err(_) | Ok(Some(BackupJob::Close)) => open = None,
            Ok(Some(BackupJob::Read { key, path, to, mut reply })) => {
                let reading = Box::pin(read(&mut open, *key, &path, to.as_deref(), context));
                tokio::select! {
                    result = reading => drop(reply.send(result)),
                    () = reply.closed() => {}
                }
            }
        }
    }
}

async fn read(
    open: &mut Open,
    key: BackupKey,
    path: &str,
    to: Option<&Path>,
    context: &Context,
) -> Result<Value, ApiError> {
    drop(open.take_if(|(known, _)| *known != key));
    let (_, opened) = if let Some(open) = open {
        open
    } else {
        let BackupKey { location, root, words } = key.clone();
        let choice = PinExportRequest { root: Some(root), incomplete: true, ..Default::default() };
        open.insert((key, OpenBackup::open_at(location, words, choice, context).await?))
    };
    let Some(to) = to.map(unused_directory) else {
        return Ok(json!(read_listing(opened, Some(path), false, context).await?));
    };
    let copied = copy_out(opened, Some(path), (Target::within(&to)?, &to), context).await;
    // It remembers an outage of the target, which would also fail the next attempt.
    if opened.has_outage() {
        *open = None;
    }
    Ok(json!(copied?))
}

/// A new directory in `parent`, so that a copy never mixes with the user's files.
fn unused_directory(parent: &Path) -> PathBuf {
    let (mut path, mut number) = (parent.join(COPY_NAME), 1_u64);
    while path.symlink_metadata().is_ok() {
        number += 1;
        path = parent.join(format!("{COPY_NAME} {number}"));
    }
    path
}

//! `rhizome admin backup`. The work happens in this process, so the host need not be running.

use crate::config::{PodConfig, edit};
use crate::context::Context;
use crate::format::{bytes, counted, moment};
use crate::progress::Progress;
use crate::render::done;
use clap::Subcommand;
use rhizome_admin::backup;
use rhizome_api::operations::HostBackup;
use rhizome_api::{AdminBackupRecord, ApiError, Problem, word};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

const ROLLED_BACK: &str = "invitations, quotas, removals and sites are as they were at the \
    backup; never start the old host again, because both have the same keys";

/// The verbs of `admin backup`.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum HostBackupCommand {
    /// Copy the host's data and keys to a new, verified backup; the host can keep running.
    Create {
        /// Folder in which to create the backup.
        #[arg(long, value_name = "FOLDER")]
        to: PathBuf,
        /// Keep only this many of the host's backups in that folder [default: all].
        #[arg(long, value_name = "COUNT")]
        keep: Option<NonZeroUsize>,
        /// Use the folder although its earlier backups are gone, for example on a new disk.
        #[arg(long)]
        new_folder: bool,
    },
    /// Check every file of a backup.
    Verify {
        /// A backup, or a folder of backups to use the newest.
        backup: PathBuf,
    },
    /// Restore a backup into the empty folder given by --dir.
    Restore {
        /// A backup, or a folder of backups to use the newest.
        backup: PathBuf,
    },
}

impl HostBackupCommand {
    pub(super) const fn method(&self) -> &'static str {
        match self {
            Self::Create { .. } => "admin.backup.create",
            Self::Verify { .. } => "admin.backup.verify",
            Self::Restore { .. } => "admin.backup.restore",
        }
    }

    fn run(&self, dir: &Path, bar: &Progress) -> Result<HostBackup, ApiError> {
        let progress = &|phase, files, bytes| {
            bar.turn_to(phase);
            bar.set(files, None, bytes);
        };
        match self {
            Self::Create { to, keep, new_folder } => {
                if !new_folder {
                    backup::check_destination(dir, to)?;
                }
                backup::create_with(dir, Some(&Bucket { dir }), to, *keep, progress)
            }
            Self::Verify { backup } => backup::verify(backup, progress),
            Self::Restore { backup } => {
                let restored = backup::restore(backup, dir, progress)?;
                // The backup of a host in a bucket becomes a host on local disk.
                if PodConfig::of_file(&edit::file(dir)).is_ok_and(|it| it.storage_file.is_some()) {
                    edit::store(dir, "storage_file", None)?;
                }
                Ok(restored)
            }
        }
    }
}

/// The bucket of the node in `dir`.
struct Bucket<'a> {
    dir: &'a Path,
}

impl backup::SharedData for Bucket<'_> {
    fn export(
        &self,
        target: &Path,
        reserve: &dyn Fn(u64) -> std::io::Result<()>,
    ) -> Result<(), ApiError> {
        let file = PodConfig::of_surroundings(self.dir)?.storage_file;
        rhizome_fleet::export(self.dir, file.as_deref(), target, reserve)
    }

    fn replaces(&self, name: &str) -> bool {
        rhizome_fleet::is_node_file(self.dir, name)
    }
}

pub(super) async fn perform(command: HostBackupCommand, context: &Context) -> Result<(), ApiError> {
    let (work, dir, bar) = (command.clone(), context.dir.clone(), Progress::new(context, "files"));
    // On its own thread, so that Ctrl-C is noticed.
    let running = tokio::task::spawn_blocking(move || work.run(&dir, &bar));
    let backup =
        running.await.map_err(|error| ApiError::from_error(Problem::INTERNAL, &error))??;
    let (verb, warning) = match command {
        HostBackupCommand::Create { .. } => {
            let unrecorded = |error| format!("the host did not record this backup: {error}");
            ("Created and verified", report(&backup, context).await.err().map(unrecorded))
        }
        HostBackupCommand::Verify { .. } => ("Verified", None),
        HostBackupCommand::Restore { .. } => ("Restored", Some(ROLLED_BACK.to_owned())),
    };
    let identities = counted(backup.identities, "identity", "identities");
    let (size, time) = (bytes(backup.bytes), moment(backup.created_ms));
    let text = format!("{verb} {}: {identities}, {size}, as of {time}.", backup.path);
    context.show_local(command.method(), &backup, warning.as_slice(), &done(&text, &context.data));
    match command {
        HostBackupCommand::Create { .. } => context.say("Keep it private: it has the host's keys."),
        HostBackupCommand::Verify { .. } => {}
        HostBackupCommand::Restore { .. } => {
            let run = format!("rhizome --dir {} run --host", word(&context.dir.to_string_lossy()));
            context.next_steps(&[(&run, "start it at the old host's address")]);
        }
    }
    Ok(())
}

async fn report(backup: &HostBackup, context: &Context) -> Result<(), ApiError> {
    match context.running_client().await? {
        Some(client) => client.call::<AdminBackupRecord>(backup).await.map(drop),
        None => Ok(()),
    }
}

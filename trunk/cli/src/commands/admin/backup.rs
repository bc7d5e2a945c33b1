//! `rhizome admin backup`. The work happens in this process, so the host need not be running.

use super::storage::{BucketArgs, on_thread, storage_warnings};
use crate::config::{PodConfig, edit};
use crate::context::Context;
use crate::format::{bytes, count, counted, moment};
use crate::progress::Progress;
use crate::render::done;
use crate::table::Table;
use clap::{Args, Subcommand};
use rhizome_admin::backup::{self, Backup, Unreadable};
use rhizome_api::operations::HostBackup;
use rhizome_api::{AdminBackupRecord, ApiError, Exit, word};
use rhizome_fleet::Credentials;
use serde_json::json;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

const CREATE: &str = "admin.backup.create";
const INIT: &str = "admin.backup.init";
const LIST: &str = "admin.backup.list";
const VERIFY: &str = "admin.backup.verify";
const RESTORE: &str = "admin.backup.restore";

const ROLLED_BACK: &str = "invitations, quotas, removals and sites are as they were at \
    the backup, and Fediverse apps must sign in again; never start the old host again, because \
    both have the same keys";

const EXPIRING: &str = "backups fail when the session token expires; run this again with \
    --credentials and a file that you keep renewed";

/// The verbs of `admin backup`.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum HostBackupCommand {
    /// Back up the host's data and keys, copying what has changed; the host can keep running.
    Create(CreateArgs),
    /// Prepare an S3-compatible bucket for encrypted backups, and write the file that names it.
    ///
    /// Reads AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN. Run it again to
    /// replace the credentials in the file.
    Init {
        #[command(flatten)]
        bucket: BucketArgs,
        /// Where to write the bucket's address, credentials and secret.
        #[arg(long, value_name = "FILE")]
        file: PathBuf,
    },
    /// List the backups in a folder or bucket.
    List {
        /// A folder of backups, or a bucket's file.
        backups: PathBuf,
    },
    /// Check every file of a backup.
    Verify(Choice),
    /// Restore a backup into the empty folder given by --dir.
    Restore {
        #[command(flatten)]
        choice: Choice,
        #[command(flatten)]
        into: IntoArgs,
    },
}

/// Flags of `admin backup create`.
#[derive(Args, Clone, Debug)]
pub(crate) struct CreateArgs {
    /// Folder in which to create the backup, or a bucket's file from `admin backup init`.
    #[arg(long, value_name = "PATH")]
    to: PathBuf,
    /// Keep only this many of the host's backups there [default: all].
    #[arg(long, value_name = "COUNT")]
    keep: Option<NonZeroUsize>,
    /// Use the folder although its earlier backups are gone, for example on a new disk.
    #[arg(long)]
    new_folder: bool,
    /// Copy unchanged files too, instead of sharing them with earlier backups.
    #[arg(long)]
    full: bool,
}

/// Names one backup.
#[derive(Args, Clone, Debug)]
pub(crate) struct Choice {
    /// A backup, a folder of backups, or a bucket's file.
    backup: PathBuf,
    /// The backup in that folder or bucket, as `admin backup list` names it [default: the newest].
    #[arg(long)]
    name: Option<String>,
}

/// The flags that restore a host into a bucket.
#[derive(Args, Clone, Debug)]
pub(crate) struct IntoArgs {
    /// Store the host in this bucket, as `admin storage migrate` does: s3://BUCKET/PREFIX.
    #[arg(long, value_name = "BUCKET", requires = "endpoint")]
    into: Option<String>,
    /// The S3 server of --into.
    #[arg(long, value_name = "URL", requires = "into")]
    endpoint: Option<String>,
    /// The region of --into [default: us-east-1].
    #[arg(long, requires = "into")]
    region: Option<String>,
    /// Read the credentials of --into from this file instead of the environment.
    #[arg(long, value_name = "FILE", requires = "into")]
    credentials: Option<PathBuf>,
}

impl IntoArgs {
    fn bucket(self) -> Option<BucketArgs> {
        let Self { into, endpoint, region, credentials } = self;
        Some(BucketArgs { bucket: into?, endpoint: endpoint?, region, credentials })
    }
}

impl HostBackupCommand {
    pub(super) const fn method(&self) -> &'static str {
        match self {
            Self::Create(_) => CREATE,
            Self::Init { .. } => INIT,
            Self::List { .. } => LIST,
            Self::Verify(_) => VERIFY,
            Self::Restore { .. } => RESTORE,
        }
    }
}

pub(super) async fn perform(
    command: HostBackupCommand,
    context: &Context,
) -> Result<Exit, ApiError> {
    match command {
        HostBackupCommand::Create(args) => create(args, context).await,
        HostBackupCommand::Init { bucket, file } => init(&bucket, file, context).await,
        HostBackupCommand::List { backups } => list(backups, context).await,
        HostBackupCommand::Verify(Choice { backup, name }) => {
            let backup = with_progress(context, move |progress| {
                backup::verify(&backup, name.as_deref(), progress)
            });
            let backup = backup.await?;
            let text = describe("Verified", &backup, context);
            context.show_local(VERIFY, &backup, &gaps(&backup), &text);
            Ok(exit(&backup))
        }
        HostBackupCommand::Restore { choice, into } => restore(choice, into, context).await,
    }
}

async fn create(args: CreateArgs, context: &Context) -> Result<Exit, ApiError> {
    let (dir, is_folder) = (context.dir.clone(), !args.to.is_file());
    let created = with_progress(context, move |progress| {
        if !args.new_folder {
            backup::check_destination(&dir, &args.to)?;
        }
        // A host on local disk can be backed up even if its settings are invalid.
        let config = backup::uses_bucket(&dir).then(|| PodConfig::of_surroundings(&dir));
        let file = config.transpose()?.and_then(|config| config.storage_file);
        let options =
            backup::Options { storage_file: file.as_deref(), keep: args.keep, is_full: args.full };
        backup::create(&dir, &args.to, options, progress)
    });
    let created = created.await?;
    let (backup, mut warnings) = (&created.backup, created.warnings.clone());
    warnings.extend(gaps(backup));
    // Health must not count a backup that lacks a tenant's writes.
    if backup.unreadable.is_empty() {
        let unrecorded = |error| format!("the host did not record this backup: {error}");
        warnings.extend(report(&backup.summary, context).await.err().map(unrecorded));
    }
    let copied = format!("Copied and verified {} of changes.\n", bytes(created.copied_bytes));
    context.show_local(
        CREATE,
        &created,
        &warnings,
        &(describe("Created", backup, context) + &copied),
    );
    if is_folder {
        context.say("Keep it private: it has the host's keys.");
    }
    Ok(if created.found_damage { Exit::Partial } else { exit(backup) })
}

async fn init(bucket: &BucketArgs, file: PathBuf, context: &Context) -> Result<Exit, ApiError> {
    let (config, credentials) = bucket.access()?;
    let expiring = matches!(credentials, Credentials::Session(_)).then(|| EXPIRING.to_owned());
    let (dir, url, shown) = (context.dir.clone(), config.url.clone(), file.display().to_string());
    on_thread(move || {
        let file = rhizome_pod::real_folder(&file);
        backup::init_bucket(&dir, &file, config, credentials)
    })
    .await?;
    let warning =
        format!("keep a copy of {shown} elsewhere: the backups are unreadable without it");
    let warnings: Vec<_> = [warning].into_iter().chain(expiring).collect();
    let text = done(&format!("{url} is ready for backups."), &context.data);
    context.show_local(INIT, &json!({ "bucket": url, "file": shown }), &warnings, &text);
    let create = format!("rhizome admin backup create --to {}", word(&shown));
    context.next_steps(&[(&create, "make the first backup")]);
    Ok(Exit::Ok)
}

async fn list(path: PathBuf, context: &Context) -> Result<Exit, ApiError> {
    let listing = on_thread(move || backup::list(&path)).await?;
    let mut table = Table::new(&["NAME", "IDENTITIES", "SIZE", "UNREADABLE TENANTS"]);
    for Backup { summary, unreadable } in &listing.backups {
        let name = summary.path.rsplit(['/', '\\']).next().unwrap_or_default();
        let tenants: Vec<_> = unreadable.iter().map(|it| it.tenant.as_str()).collect();
        table.row(&[name, &count(summary.identities), &bytes(summary.bytes), &tenants.join(" ")]);
    }
    let text = match listing.backups.is_empty() {
        true => "No backups.\n".to_owned(),
        false => table.text(&context.data),
    };
    let damaged = listing.damaged.iter().map(|path| format!("cannot read the manifest of {path}"));
    context.show_local(LIST, &listing, &damaged.collect::<Vec<_>>(), &text);
    Ok(if listing.damaged.is_empty() { Exit::Ok } else { Exit::Partial })
}

async fn restore(choice: Choice, into: IntoArgs, context: &Context) -> Result<Exit, ApiError> {
    let (Choice { backup, name }, dir) = (choice, context.dir.clone());
    let bucket = into.bucket().map(|bucket| bucket.access()).transpose()?;
    let mut warnings = vec![ROLLED_BACK.to_owned()];
    if let Some((_, credentials)) = &bucket {
        warnings.extend(storage_warnings(&dir.join("host-storage.json"), credentials));
    }
    let backup = with_progress(context, move |progress| {
        backup::restore(&backup, name.as_deref(), &dir, bucket, &clear_storage_file, progress)
    });
    let backup = backup.await?;
    warnings.extend(gaps(&backup));
    context.show_local(RESTORE, &backup, &warnings, &describe("Restored", &backup, context));
    let run = format!("rhizome --dir {} run --host", word(&context.dir.to_string_lossy()));
    context.next_steps(&[(&run, "start it at the old host's address")]);
    Ok(exit(&backup))
}

/// The setting names the bucket of the old host.
fn clear_storage_file(dir: &Path) -> Result<(), ApiError> {
    if PodConfig::of_file(&edit::file(dir)).is_ok_and(|it| it.storage_file.is_some()) {
        edit::store(dir, "storage_file", None)?;
    }
    Ok(())
}

async fn with_progress<T: Send + 'static>(
    context: &Context,
    work: impl FnOnce(backup::Progress<'_>) -> Result<T, ApiError> + Send + 'static,
) -> Result<T, ApiError> {
    let bar = Progress::new(context, "files");
    on_thread(move || {
        work(&|phase, files, bytes| {
            bar.turn_to(phase);
            bar.set(files, None, bytes);
        })
    })
    .await
}

fn describe(verb: &str, Backup { summary, unreadable }: &Backup, context: &Context) -> String {
    let identities = counted(summary.identities, "identity", "identities");
    let (size, time) = (bytes(summary.bytes), moment(summary.created_ms));
    let facts = format!("{}: {identities}, {size}, as of {time}.", summary.path);
    match unreadable.is_empty() {
        true => done(&format!("{verb} {facts}"), &context.data),
        false => format!("{verb} the incomplete backup {facts}\n"),
    }
}

/// A warning for each tenant that the backup could not read.
fn gaps(backup: &Backup) -> Vec<String> {
    let warning = |Unreadable { tenant, error, copy_ms, .. }: &Unreadable| {
        let copy = copy_ms.map(|ms| format!("its copy of {}", moment(ms)));
        let copy = copy.unwrap_or_else(|| "no copy of it".to_owned());
        format!("tenant {tenant} was unreadable, and the backup has {copy}: {error}")
    };
    backup.unreadable.iter().map(warning).collect()
}

const fn exit(backup: &Backup) -> Exit {
    if backup.unreadable.is_empty() { Exit::Ok } else { Exit::Partial }
}

async fn report(backup: &HostBackup, context: &Context) -> Result<(), ApiError> {
    match context.running_client().await? {
        Some(client) => client.call::<AdminBackupRecord>(backup).await.map(drop),
        None => Ok(()),
    }
}

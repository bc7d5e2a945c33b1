//! `rhizome admin storage`: where a host stores its tenants. These commands need no running host.

use crate::config::PodConfig;
use crate::context::Context;
use crate::format::{ago, bytes, count, counted};
use crate::progress::Progress;
use crate::table::Table;
use crate::{platform, prompt, render};
use clap::{Args, Subcommand};
use rhizome_admin::backup::{mark_restored, uses_bucket};
use rhizome_api::{ApiError, Exit, Problem};
use rhizome_fleet::{Credentials, MigrationProgress, S3Config, StorageStatus};
use serde_json::json;
use std::path::{Path, PathBuf};

const MIGRATE: &str = "admin.storage.migrate";
const STATUS: &str = "admin.storage.status";
const RESTORED: &str = "admin.storage.restored";
const REPAIR: &str = "admin.storage.repair";

const EXPIRING: &str = "the host loses its bucket when the session token expires; set \
    credentials_file in the storage file to a file that you keep renewed";

/// The verbs of `admin storage`.
#[derive(Debug, Subcommand)]
pub(crate) enum StorageCommand {
    /// Move a stopped host to a bucket, or create a new host in one.
    ///
    /// Reads AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN. Run it again to
    /// resume.
    Migrate(BucketArgs),
    /// Show where tenants are stored, and which nodes serve them.
    Status,
    /// After restoring a snapshot of the folder or bucket, make tenants check for lost writes.
    Restored,
    /// Repair tenants whose log in the bucket has a gap; all nodes must be stopped.
    Repair {
        /// Tenant ids [default: all].
        #[arg(value_name = "TENANT")]
        tenants: Vec<String>,
    },
}

/// The flags that name a bucket.
#[derive(Args, Clone, Debug)]
pub(crate) struct BucketArgs {
    /// An existing bucket, as s3://BUCKET or s3://BUCKET/PREFIX.
    pub(super) bucket: String,
    /// The S3 server's address.
    #[arg(long, value_name = "URL")]
    pub(super) endpoint: String,
    /// The bucket's region [default: us-east-1].
    #[arg(long)]
    pub(super) region: Option<String>,
    /// Read the credentials from this file for every request, so that they can be renewed.
    #[arg(long, value_name = "FILE")]
    pub(super) credentials: Option<PathBuf>,
}

impl StorageCommand {
    /// The name of its JSON output.
    pub(super) const fn method(&self) -> &'static str {
        match self {
            Self::Migrate(_) => MIGRATE,
            Self::Status => STATUS,
            Self::Restored => RESTORED,
            Self::Repair { .. } => REPAIR,
        }
    }
}

pub(super) async fn perform(command: StorageCommand, context: &Context) -> Result<Exit, ApiError> {
    let (dir, file) = (context.dir.clone(), PodConfig::of_surroundings(&context.dir)?.storage_file);
    match command {
        StorageCommand::Migrate(args) => migrate(args, context).await?,
        StorageCommand::Repair { tenants } => return repair(tenants, file, context).await,
        StorageCommand::Status => {
            let status = on_thread(move || rhizome_fleet::status(&dir, file.as_deref())).await?;
            let local =
                || format!("Tenants are stored on local disk, in {}\n", context.dir.display());
            let text = status.as_ref().map_or_else(local, |status| describe(status, context));
            let mut data = json!(status);
            data["kind"] = if status.is_some() { "bucket" } else { "disk" }.into();
            context.show_local(STATUS, &data, &[], &text);
        }
        StorageCommand::Restored => restored(file, context).await?,
    }
    Ok(Exit::Ok)
}

async fn restored(file: Option<PathBuf>, context: &Context) -> Result<(), ApiError> {
    let (dir, uses_bucket) = (context.dir.clone(), file.is_some() || uses_bucket(&context.dir));
    // The host could not read the files that root would leave in its folder.
    if !uses_bucket && platform::would_take_over(&dir.join("identities")) {
        let message = "cannot mark the host as restored: its folder belongs to another user";
        let hint = "run this as that user: sudo -u USER rhizome …";
        return Err(ApiError::new(Problem::LOCAL_FILE, message).hint(hint));
    }
    let question = "Mark the host as restored? It will confirm a tenant's changes only after all \
                    its devices have connected, and Fediverse apps must sign in again.";
    prompt::confirm(context, question).await?;
    let tenants = on_thread(move || mark_restored(&dir, file.as_deref())).await?;
    let start = if uses_bucket { "the nodes" } else { "the host" };
    let text = format!("Marked {}. Start {start} now.", counted(tenants, "tenant", "tenants"));
    let text = render::done(&text, &context.data);
    context.show_local(RESTORED, &json!({ "tenants": tenants }), &[], &text);
    Ok(())
}

async fn repair(
    tenants: Vec<String>,
    file: Option<PathBuf>,
    context: &Context,
) -> Result<Exit, ApiError> {
    let (dir, bar) = (context.dir.clone(), Progress::new(context, "Checking tenants"));
    let work = on_thread(move || {
        let report = |done, all| bar.set(done, Some(all), 0);
        let repairs = rhizome_fleet::repair(&dir, file.as_deref(), &tenants, &report);
        bar.finish();
        repairs
    });
    let (repairs, mut text) = (work.await?, String::new());
    for rhizome_fleet::Repair { tenant, damage, repaired, .. } in &repairs {
        text += &match repaired {
            true => format!(
                "Repaired {tenant}: {damage}. Its changes are confirmed again once all its \
                 devices have connected.\n"
            ),
            false => format!(
                "Cannot repair {tenant}: {damage}. Restore that object, or invite the tenant \
                 again after: rhizome admin tenant remove {tenant} --now\n"
            ),
        };
    }
    if repairs.is_empty() {
        text = render::done("No log has a gap.", &context.data);
    }
    context.show_local(REPAIR, &json!({ "tenants": repairs }), &[], &text);
    Ok(if repairs.iter().all(|it| it.repaired) { Exit::Ok } else { Exit::Partial })
}

impl BucketArgs {
    pub(super) fn access(&self) -> Result<(S3Config, Credentials), ApiError> {
        let mut config = S3Config {
            url: self.bucket.clone(),
            endpoint: self.endpoint.clone(),
            region: self.region.clone(),
            ..S3Config::default()
        };
        if let Some(file) = &self.credentials {
            // Links stay unresolved, because a secret store renews a file by changing them.
            let failed = |error: std::io::Error| ApiError::from_error(Problem::LOCAL_FILE, &error);
            return Ok((config, Credentials::File(std::path::absolute(file).map_err(failed)?)));
        }
        let variable = |name: &str| {
            let missing = |_| ApiError::new(Problem::USAGE, format!("set {name} for the bucket"));
            std::env::var(name).map_err(missing)
        };
        config.access_key_id = variable("AWS_ACCESS_KEY_ID")?;
        config.secret_access_key = variable("AWS_SECRET_ACCESS_KEY")?;
        let token = variable("AWS_SESSION_TOKEN").ok().filter(|token| !token.is_empty());
        Ok((config, token.map_or(Credentials::Permanent, Credentials::Session)))
    }
}

async fn migrate(args: BucketArgs, context: &Context) -> Result<(), ApiError> {
    let (config, credentials) = args.access()?;
    let kind = credentials.clone();
    if context.running_client().await?.is_some() {
        let error = ApiError::new(Problem::DIR_BUSY, "cannot migrate while the host is running");
        return Err(error.hint("stop its service, or run rhizome stop"));
    }
    // The host could not read the files that root would leave in its folder.
    if platform::would_take_over(&context.dir.join("identities")) {
        let message = "cannot migrate: the host's folder belongs to another user";
        let hint = "run this as that user: sudo -u USER \
            --preserve-env=AWS_ACCESS_KEY_ID,AWS_SECRET_ACCESS_KEY,AWS_SESSION_TOKEN rhizome …";
        return Err(ApiError::new(Problem::LOCAL_FILE, message).hint(hint));
    }
    let (dir, bar) = (context.dir.clone(), Progress::new(context, "Copying tenants"));
    let migration = on_thread(move || {
        let report = |it: MigrationProgress| bar.set(it.copied, Some(it.tenants), it.bytes);
        let migrated = rhizome_fleet::migrate_with(&dir, config, credentials, &report);
        bar.finish();
        migrated
    });
    let migrated = migration.await?;
    let mut text = render::done(&format!("The host is stored in {}.", args.bucket), &context.data);
    if migrated.progress.copied > 0 {
        text += &format!(
            "Copied and verified {} ({}). Once the host works, you can delete {}\n",
            counted(migrated.progress.copied, "tenant", "tenants"),
            bytes(migrated.progress.bytes),
            migrated.unused_folder.display(),
        );
    }
    let warnings = storage_warnings(&migrated.storage_file, &kind);
    context.show_local(MIGRATE, &migrated, &warnings, &text);
    context.next_steps(&[("rhizome run --host", "start a node; each needs a copy of that file")]);
    Ok(())
}

/// What the operator must know about a new storage file.
pub(super) fn storage_warnings(file: &Path, credentials: &Credentials) -> Vec<String> {
    let warning = format!("back up {}: the bucket cannot be read without it", file.display());
    let expiring = matches!(credentials, Credentials::Session(_)).then(|| EXPIRING.to_owned());
    [warning].into_iter().chain(expiring).collect()
}

fn describe(status: &StorageStatus, context: &Context) -> String {
    let mut table = Table::new(&["NODE", "ADDRESS", "OPEN TENANTS", "HEARTBEAT"]);
    for node in &status.nodes {
        let state = if node.alive { "" } else { " (not responding)" };
        let heartbeat = ago(rhizome_pod::now_ms(), node.heartbeat_ms) + state;
        let id = node.id.get(..8).unwrap_or(&node.id);
        table.row(&[id, &node.addresses.join(" "), &count(node.open_tenants), &heartbeat]);
    }
    let nodes = match status.nodes.is_empty() {
        true => "No node is running.\n".to_owned(),
        false => table.text(&context.data),
    };
    let (tenants, size) = (counted(status.tenants, "tenant", "tenants"), bytes(status.bytes));
    format!("{} at {}: {tenants}, {size}\n\n{nodes}", status.bucket, status.endpoint)
}

/// Runs blocking work outside the runtime, which Ctrl-C then need not wait for.
pub(super) async fn on_thread<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, ApiError> + Send + 'static,
) -> Result<T, ApiError> {
    let (sender, receiver) = tokio::sync::oneshot::channel();
    std::thread::spawn(move || drop(sender.send(work())));
    receiver.await.map_err(|error| ApiError::from_error(Problem::INTERNAL, &error))?
}

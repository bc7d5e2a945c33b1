//! `rhizome admin storage`: a host's S3-compatible bucket. These commands need no running host.

use crate::config::PodConfig;
use crate::context::Context;
use crate::format::{ago, bytes, count, counted};
use crate::progress::Progress;
use crate::table::Table;
use crate::{platform, prompt, render};
use clap::{Args, Subcommand};
use rhizome_api::{ApiError, Exit, Problem};
use rhizome_fleet::{MigrationProgress, S3Config, StorageStatus};
use serde_json::json;

const MIGRATE: &str = "admin.storage.migrate";
const STATUS: &str = "admin.storage.status";
const RESTORED: &str = "admin.storage.restored";

/// The verbs of `admin storage`.
#[derive(Debug, Subcommand)]
pub(crate) enum StorageCommand {
    /// Move a stopped host to a bucket, or create a new host in one.
    ///
    /// Reads AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Run it again to resume.
    Migrate(MigrateArgs),
    /// Show where tenants are stored, and which nodes serve them.
    Status,
    /// After restoring the bucket from a backup, make tenants check for lost writes.
    Restored,
}

/// Flags of `admin storage migrate`.
#[derive(Args, Debug)]
pub(crate) struct MigrateArgs {
    /// An existing bucket, as s3://BUCKET or s3://BUCKET/PREFIX.
    bucket: String,
    /// The S3 server's address.
    #[arg(long, value_name = "URL")]
    endpoint: String,
    /// The bucket's region [default: us-east-1].
    #[arg(long)]
    region: Option<String>,
}

impl StorageCommand {
    /// The name of its JSON output.
    pub(super) const fn method(&self) -> &'static str {
        match self {
            Self::Migrate(_) => MIGRATE,
            Self::Status => STATUS,
            Self::Restored => RESTORED,
        }
    }
}

pub(super) async fn perform(command: StorageCommand, context: &Context) -> Result<Exit, ApiError> {
    let (dir, file) = (context.dir.clone(), PodConfig::of_surroundings(&context.dir)?.storage_file);
    match command {
        StorageCommand::Migrate(args) => migrate(args, context).await?,
        StorageCommand::Status => {
            let status = on_thread(move || rhizome_fleet::status(&dir, file.as_deref())).await?;
            let local =
                || format!("Tenants are stored on local disk, in {}\n", context.dir.display());
            let text = status.as_ref().map_or_else(local, |status| describe(status, context));
            let mut data = json!(status);
            data["kind"] = if status.is_some() { "bucket" } else { "disk" }.into();
            context.show_local(STATUS, &data, &[], &text);
        }
        StorageCommand::Restored => {
            let question = "Mark the bucket as restored? The host will confirm a tenant's changes \
                            only after all its devices have connected.";
            prompt::confirm(context, question).await?;
            let tenants =
                on_thread(move || rhizome_fleet::mark_restored(&dir, file.as_deref())).await?;
            let text =
                format!("Marked {}. Start the nodes now.", counted(tenants, "tenant", "tenants"));
            let text = render::done(&text, &context.data);
            context.show_local(RESTORED, &json!({ "tenants": tenants }), &[], &text);
        }
    }
    Ok(Exit::Ok)
}

async fn migrate(args: MigrateArgs, context: &Context) -> Result<(), ApiError> {
    let credential = |name: &str| {
        let missing = |_| ApiError::new(Problem::USAGE, format!("set {name} for the bucket"));
        std::env::var(name).map_err(missing)
    };
    let config = S3Config {
        url: args.bucket.clone(),
        endpoint: args.endpoint,
        region: args.region,
        access_key_id: credential("AWS_ACCESS_KEY_ID")?,
        secret_access_key: credential("AWS_SECRET_ACCESS_KEY")?,
    };
    if context.running_client().await?.is_some() {
        let error = ApiError::new(Problem::DIR_BUSY, "cannot migrate while the host is running");
        return Err(error.hint("stop its service, or run rhizome stop"));
    }
    // The host could not read the files that root would leave in its folder.
    if platform::would_take_over(&context.dir.join("identities")) {
        let message = "cannot migrate: the host's folder belongs to another user";
        let hint = "run this as that user: sudo -E -u USER rhizome …";
        return Err(ApiError::new(Problem::LOCAL_FILE, message).hint(hint));
    }
    let (dir, bar) = (context.dir.clone(), Progress::new(context, "Copying tenants"));
    let migration = on_thread(move || {
        let report = |it: MigrationProgress| bar.set(it.copied, Some(it.tenants), it.bytes);
        let migrated = rhizome_fleet::migrate(&dir, config, &report);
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
    let file = migrated.storage_file.display();
    let warning = format!("back up {file}: the bucket cannot be read without it");
    context.show_local(MIGRATE, &migrated, &[warning], &text);
    context.next_steps(&[("rhizome run --host", "start a node; each needs a copy of that file")]);
    Ok(())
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
async fn on_thread<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, ApiError> + Send + 'static,
) -> Result<T, ApiError> {
    let (sender, receiver) = tokio::sync::oneshot::channel();
    std::thread::spawn(move || drop(sender.send(work())));
    receiver.await.map_err(|error| ApiError::from_error(Problem::INTERNAL, &error))?
}

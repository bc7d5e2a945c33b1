//! `rhizome serve setup`: checks a server, then configures and starts a host on it.

mod backups;
mod checks;
mod plan;
mod systemd;

use crate::config::{PodConfig, edit};
use crate::context::Context;
use crate::format::{bytes, read_bytes};
use crate::{daemon, prompt};
use clap::{Args, Subcommand};
use plan::Plan;
use rhizome_api::admin::{Invitation, InviteRequest, UninviteRequest};
use rhizome_api::domain::AddDomainRequest;
use rhizome_api::{
    ApiError, DomainAdd, DomainList, Empty, Exit, InviteCreate, InviteList, InviteRevoke, Problem,
    word,
};
use rhizome_pod::Client;
use serde_json::json;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The name of its JSON envelope.
pub(crate) const METHOD: &str = "serve.setup";

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  sudo rhizome serve setup --domain pods.example.org --email pia@example.org --dry-run
  sudo rhizome serve setup --domain pods.example.org --email pia@example.org
  sudo rhizome serve setup --domain pods.example.org --behind-proxy
";

const SERVICE_DIR: &str = "/var/lib/rhizome";

/// Covers the lease of an order that the restart interrupted, a tick, and a new order.
const CERTIFICATE_TIMEOUT: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The verbs of `serve`.
#[derive(Debug, Subcommand)]
pub(crate) enum ServeCommand {
    /// Check this server, then set up a host with HTTPS, a service and a first invitation.
    #[command(before_help = EXAMPLES)]
    Setup(Box<SetupArgs>),
}

/// Flags of `serve setup`. An omitted setting keeps its configured value.
#[derive(Args, Debug)]
pub(crate) struct SetupArgs {
    /// DNS name that points to this server.
    #[arg(long, value_name = "NAME")]
    domain: String,
    /// Contact address for the certificate authority.
    #[arg(long, value_name = "ADDRESS")]
    email: Option<String>,
    /// Storage quota of the first invitation.
    #[arg(long, value_name = "SIZE", value_parser = read_bytes, default_value = "5GiB")]
    quota: u64,
    /// Run the checks and print the changes without making them.
    #[arg(long)]
    dry_run: bool,
    /// Leave HTTPS to a reverse proxy on this server, and print its configuration.
    #[arg(long, conflicts_with_all = ["email", "http", "acme_directory", "acme_root"])]
    behind_proxy: bool,
    /// Start the host in the background as the current user, without systemd.
    #[arg(long)]
    no_service: bool,
    /// UDP address for devices [default: 0.0.0.0:7733].
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<SocketAddr>,
    /// TCP address for HTTPS [default: 0.0.0.0:443], or for the proxy [default: 127.0.0.1:7734].
    #[arg(long, value_name = "ADDRESS")]
    browsers: Option<SocketAddr>,
    /// TCP address for certificate validation and redirects [default: 0.0.0.0:80].
    #[arg(long, value_name = "ADDRESS")]
    http: Option<SocketAddr>,
    /// ACME directory of the certificate authority [default: Let's Encrypt].
    #[arg(long, value_name = "URL")]
    acme_directory: Option<String>,
    /// PEM root certificate of a private ACME server.
    #[arg(long, value_name = "FILE")]
    acme_root: Option<PathBuf>,
    /// Folder for the systemd unit.
    #[arg(long, value_name = "FOLDER", default_value = "/etc/systemd/system")]
    unit_dir: PathBuf,
    #[command(flatten)]
    backups: backups::BackupArgs,
}

/// Runs the command.
pub(super) async fn perform(command: ServeCommand, context: &Context) -> Result<Exit, ApiError> {
    let (ServeCommand::Setup(args), mut context) = (command, context.clone());
    if !args.no_service && context.named_dir.is_none() && std::env::var_os("RHIZOME_DIR").is_none()
    {
        context.dir = SERVICE_DIR.into();
    }
    let old = PodConfig::of_file(&edit::file(&context.dir))?;
    let plan = Plan::new(&args, &old)?;
    let unit = (!args.no_service).then(|| systemd::Unit::new(&context.dir, &args.unit_dir));
    let unit = unit.transpose()?;
    let checks = checks::run(&plan, &old, unit.as_ref(), &context).await?;
    let backups = backups::Schedule::new(&args, &context.dir)?;
    let proxy = plan.proxy_config();
    let mut data = json!({
        "dry_run": args.dry_run, "dir": context.dir.to_string_lossy(), "domain": plan.domain,
        "checks": checks, "settings": plan.settings, "unit": unit, "proxy_config": proxy,
        "invitation": null, "backups": backups,
    });
    let mut text = proxy.unwrap_or_default();
    if args.dry_run {
        text += &plan.describe(&edit::file(&context.dir));
        text.extend(unit.map(|unit| format!("\n# {}\n{}", unit.file, unit.text)));
        text += &backups.describe_units();
        text += &backups.summary();
        context.show_local(METHOD, &data, &[], &text);
        context.say("Dry run: nothing was changed.");
        return Ok(Exit::Ok);
    }
    prompt::confirm(&context, &plan.question(&context.dir)).await?;
    let client = start(&plan, unit.as_ref(), &context).await?;
    backups.install(&context.dir)?;
    let request = AddDomainRequest { name: plan.domain.clone() };
    let (domain, _) = client.call::<DomainAdd>(&request).await?;
    if domain.certificate.is_some() {
        context.say(&format!("Waiting for the certificate of {}…", plan.domain));
        await_certificate(&client, &plan.domain).await?;
    }
    text += &format!("The host is running for {}.\n", plan.domain);
    text += &backups.summary();
    if domain.tenants == 0 {
        let first =
            first_invitation(&client, &plan.domain, args.quota, context.data.now_ms).await?;
        let quota = first.quota_bytes.map(bytes).unwrap_or_default();
        text += &format!("First invitation ({quota}, one use):\n  {}\n", first.url);
        data["invitation"] = json!(first);
    }
    context.show_local(METHOD, &data, &[], &text);
    suggest_next_steps(&context, unit.is_some());
    Ok(Exit::Ok)
}

/// Writes the settings and restarts the host.
async fn start(
    plan: &Plan,
    unit: Option<&systemd::Unit>,
    context: &Context,
) -> Result<Client, ApiError> {
    let Some(unit) = unit else {
        for (key, value) in &plan.settings {
            edit::store(&context.dir, key, value.as_deref())?;
        }
        super::service::stop_pod(context).await?;
        return context.client().await;
    };
    unit.install(plan)?;
    let deadline = Instant::now() + daemon::START_LIMIT;
    while Instant::now() < deadline {
        if let Some(client) = context.running_client().await? {
            return Ok(client);
        }
        sleep(POLL_INTERVAL).await;
    }
    let message = "the service is installed, but its host did not start";
    Err(ApiError::new(Problem::POD_UNREACHABLE, message).hint(systemd::SHOW_LOG))
}

async fn await_certificate(client: &Client, name: &str) -> Result<(), ApiError> {
    let deadline = Instant::now() + CERTIFICATE_TIMEOUT;
    let cause = loop {
        let domains = client.call::<DomainList>(&Empty {}).await?.0.domains;
        let found = domains.into_iter().find(|domain| domain.name == name);
        let certificate = found.and_then(|domain| domain.certificate).unwrap_or_default();
        match certificate.last_error {
            Some(error) => break error,
            None if certificate.expires_ms > Some(rhizome_pod::now_ms()) => return Ok(()),
            None if Instant::now() > deadline => break "the order is still pending".to_owned(),
            None => sleep(POLL_INTERVAL).await,
        }
    };
    let message = format!("the host is running, but cannot obtain a certificate for {name}");
    let hint = "check that DNS points here and that TCP port 80 is open, then run setup again";
    Err(ApiError {
        causes: vec![cause],
        ..ApiError::new(Problem::PRECONDITION, message).hint(hint)
    })
}

/// Returns the invitation of an earlier run if it is unused, or creates one.
async fn first_invitation(
    client: &Client,
    domain: &str,
    quota: u64,
    started_ms: u64,
) -> Result<Invitation, ApiError> {
    let open = client.call::<InviteList>(&Empty {}).await?.0.invitations;
    // A new host without ACME has just logged an invitation of its own, which has no quota.
    if let [Invitation { id, label: None, quota_bytes: None, created_ms, .. }] = &open[..]
        && *created_ms >= started_ms
    {
        client.call::<InviteRevoke>(&UninviteRequest { invitation: id.clone() }).await?;
    }
    let (label, domain) = (Some(format!("first at {domain:.180}")), Some(domain.to_owned()));
    if let Some(earlier) = open.into_iter().find(|one| one.label == label) {
        return Ok(earlier);
    }
    let request = InviteRequest { label, domain, quota_bytes: Some(quota), ..Default::default() };
    Ok(client.call::<InviteCreate>(&request).await?.0)
}

fn suggest_next_steps(context: &Context, has_service: bool) {
    let (sudo, dir) = (if has_service { "sudo " } else { "" }, context.dir.to_string_lossy());
    let admin = format!("{sudo}rhizome --dir {} admin", word(&dir));
    let mut steps = vec![
        ("rhizome peer add 'INVITATION'", "use the host from another computer"),
        (&admin, "manage tenants, domains and backups"),
    ];
    steps.extend(has_service.then_some((systemd::SHOW_LOG, "read the log")));
    context.next_steps(&steps);
}

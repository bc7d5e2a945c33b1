//! `rhizome run` and `rhizome stop`: the pod as a process.

mod system;

use super::pin::browser::BackupBrowser;
use crate::config::{PodConfig, Size};
use crate::context::Context;
use crate::daemon::is_started_by_hand;
use crate::format::counted;
use crate::{platform, pod_log};
use clap::Args;
use rhizome_api::{ApiError, Empty, Exit, PodStop, Problem};
use rhizome_pod::{Pod, PodOptions, PodSettings};
use std::net::SocketAddr;
use std::path::PathBuf;
use tokio::sync::oneshot;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::Directive;

/// Flags of `run`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome run
  rhizome run --listen 0.0.0.0:7733
  rhizome run --host --listen 0.0.0.0:7733 --advertise pods.example.org:7733
  rhizome run --host --browsers 127.0.0.1:7734 --advertise wss://pods.example.org
  rhizome run --metrics 127.0.0.1:9464
")]
pub(crate) struct RunArgs {
    /// UDP address for other devices [default: a free port on all interfaces; loopback with
    /// --no-lan].
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<SocketAddr>,
    /// TCP address for linked browsers on other computers.
    #[arg(long, value_name = "ADDRESS")]
    browsers: Option<SocketAddr>,
    /// PEM certificate chain, to serve HTTPS on the --browsers address.
    #[arg(long, value_name = "FILE")]
    tls_cert: Option<PathBuf>,
    /// PEM private key of --tls-cert.
    #[arg(long, value_name = "FILE")]
    tls_key: Option<PathBuf>,
    /// Host encrypted copies for other identities.
    #[arg(long)]
    host: bool,
    /// Disable local network discovery.
    #[arg(long)]
    no_lan: bool,
    /// Public address to announce if it differs from --listen, or a wss:// URL for browsers
    /// (repeatable).
    #[arg(long, value_name = "HOST:PORT")]
    advertise: Vec<String>,
    /// Serve Prometheus metrics at /metrics on this address.
    #[arg(long, value_name = "ADDRESS")]
    metrics: Option<SocketAddr>,
    /// Keep document history locally even when a cloud peer stores it.
    #[arg(long)]
    keep_history: bool,
}

impl RunArgs {
    /// What the flags set.
    fn config(self) -> PodConfig {
        PodConfig {
            listen: self.listen,
            browsers: self.browsers,
            tls_cert: self.tls_cert,
            tls_key: self.tls_key,
            advertise: Some(self.advertise).filter(|all| !all.is_empty()),
            host: self.host.then_some(true),
            lan: self.no_lan.then_some(false),
            metrics: self.metrics,
            keep_history: self.keep_history.then_some(true),
            ..PodConfig::default()
        }
    }
}

/// Runs the pod until it is asked to stop.
pub(super) async fn perform(args: RunArgs, context: &Context) -> Result<Exit, ApiError> {
    log_to_stderr(context);
    // Not the folder itself: one that is given to a container may be anybody's.
    if platform::would_take_over(&context.dir.join("identities")) {
        let message = format!(
            "cannot start the pod in {}: it belongs to another user",
            context.dir.display()
        );
        let hint = "start it as that user or through its service, or take ownership with chown -R";
        return Err(ApiError::new(Problem::LOCAL_FILE, message).hint(hint));
    }
    platform::open_many_files();
    let config = args.config().or(PodConfig::of_surroundings(&context.dir)?);
    system::prepare(&config)?;
    let settings = settings(&config, context);
    let options = PodOptions {
        dir: context.dir.clone(),
        listen: config.listen,
        browsers: config.browsers,
        advertise: config.advertise.unwrap_or_default(),
        host: config.host.unwrap_or(false),
        lan: config.lan.unwrap_or(true),
        metrics: config.metrics,
        keep_history: config.keep_history.unwrap_or(false),
        embedded: false,
    };
    let is_host = options.host;
    if !is_host && rhizome_pod::is_host(&context.dir) {
        context.warn("this folder has tenants, but `rhizome admin` cannot see them without --host");
    }
    let (has_started, starting) = oneshot::channel();
    tokio::spawn(end_when_asked(starting));
    let mut browser = None;
    let started = |pod: &Pod| {
        greet(pod, is_host, context);
        pod.offer_console_export();
        browser = Some(BackupBrowser::start(pod, context));
        // Whoever waits for it ends with the process.
        let _ = has_started.send(pod.clone());
        tokio::spawn(pod_log::keep_short(pod_log::path(pod.dir())));
    };
    let running = rhizome_pod::run_extended(options, settings, rhizome_dav::EXTENSION, started);
    let ended = running.await.map(std::mem::forget);
    if let Some(browser) = browser {
        browser.stop().await;
    }
    ended?;
    Ok(Exit::Ok)
}

/// The settings beyond [`PodOptions`]. Warns if phones could connect but not load their app.
fn settings(config: &PodConfig, context: &Context) -> PodSettings {
    let packaged = || {
        let program = std::env::current_exe().and_then(std::fs::canonicalize).ok()?;
        Some(program.parent()?.parent()?.join("share/rhizome/app"))
    };
    let mut settings = PodSettings::default();
    settings.tls_cert = config.tls_cert.clone();
    settings.tls_key = config.tls_key.clone();
    settings.http = config.http;
    settings.acme_directory = config.acme_directory.clone();
    settings.acme_email = config.acme_email.clone();
    settings.acme_root = config.acme_root.clone();
    settings.tick_interval_s = config.tick_interval_s;
    settings.tick_token_file = config.tick_token_file.clone();
    settings.social_networks = config.social_networks.clone().unwrap_or_default();
    settings.social_signed_fetch = config.social_signed_fetch.unwrap_or(false);
    settings.trusted_proxies = config.trusted_proxies.clone().unwrap_or_default();
    settings.admin_domain = config.admin_domain.clone();
    settings.storage_file = config.storage_file.clone();
    settings.node_address = config.node_address.clone();
    settings.node_cache = config.node_cache.map(Size::bytes);
    settings.limits = config.limits();
    settings.upload_bandwidth = config.upload_bandwidth.map(Size::bytes);
    settings.download_bandwidth = config.download_bandwidth.map(Size::bytes);
    settings.app_dir = config.app_dir.clone().or_else(packaged);
    settings.console_url = config.console_url.clone();
    settings.decoder = std::env::current_exe().ok().filter(|_| config.derive.unwrap_or(true));
    let has_app = settings.installed_app().is_some() || settings.console_url.is_some();
    if let Some(dir) = settings.app_dir.as_ref().filter(|_| config.browsers.is_some() && !has_app) {
        context.warn(&format!(
            "the phone app is not installed: copy share/rhizome/app from a Rhizome package to {}, \
             or build it as described in docs/guide/phone.md",
            dir.display()
        ));
    }
    settings
}

/// Ends the pod as `rhizome stop` does: others hear of it at once, and do not have to miss it.
/// Ctrl-C while it starts counts once it has.
async fn end_when_asked(mut starting: oneshot::Receiver<Pod>) {
    let pod = tokio::select! {
        Ok(()) = tokio::signal::ctrl_c() => starting.await.ok(),
        pod = &mut starting => platform::asked_to_end().await.ok().and(pod.ok()),
    };
    pod.iter().for_each(Pod::ask_to_stop);
}

/// Says that the pod is there; of a host also how others come to it.
fn greet(pod: &Pod, is_host: bool, context: &Context) {
    context.say(&format!("Pod running in {}. Press Ctrl-C to stop.", pod.dir().display()));
    if !is_host {
        return;
    }
    match pod.first_invitation() {
        Ok(Some(url)) => {
            context.say(&format!(
                "To store an encrypted copy on this host, run:\n  rhizome peer add '{url}'"
            ));
            context.say(
                "This invitation is valid for one identity. For more: rhizome admin invite create",
            );
        }
        Ok(None) if pod.tenants() == 0 => {
            context.say("This host has no tenants. To invite one: rhizome admin invite create");
        }
        Ok(None) => {
            let hosted = counted(pod.tenants() as u64, "identity is", "identities are");
            context.say(&format!("{hosted} hosted here: rhizome admin tenant list"));
        }
        Err(error) => context.warn(&error.message),
    }
}

/// Asks the pod that runs to end. If none does, that is what was wanted.
pub(super) async fn stop(context: &Context) -> Result<Exit, ApiError> {
    let Some(client) = context.running_client().await? else {
        if !rhizome_pod::is_let_go(&context.dir).await {
            let message = "cannot stop the pod that is using this folder: its socket is missing";
            let hint = "stop the `rhizome run` process with kill; no data will be lost";
            return Err(ApiError::new(Problem::POD_UNREACHABLE, message).hint(hint));
        }
        context.say("No pod is running.");
        context.show::<PodStop>(&Empty {}, &[], |_, _| String::new());
        return Ok(Exit::Ok);
    };
    let (answer, warnings) = client.call::<PodStop>(&Empty {}).await?;
    context.show::<PodStop>(&answer, &warnings, |_, _| String::new());
    // Whoever copies the folder next finds it closed.
    context.say(match rhizome_pod::is_let_go(&context.dir).await {
        true if is_started_by_hand(&context.dir)? => {
            "The pod has stopped and is no longer serving tenants."
        }
        true => "The pod has stopped. The next command starts it again.",
        false => "The pod is stopping and still writing to disk.",
    });
    Ok(Exit::Ok)
}

/// Sends what the pod has to say to standard error. `RHIZOME_LOG` wins over `-v`.
fn log_to_stderr(context: &Context) {
    let usual = match context.verbosity() {
        // openraft warns of a voter that is off several times a second; the pod says what matters.
        0 => "warn,openraft=off",
        1 => "info",
        2 => "debug",
        _ => "trace",
    };
    let filter = EnvFilter::try_from_env("RHIZOME_LOG").unwrap_or_else(|_| EnvFilter::new(usual));
    let subscriber = tracing_subscriber::fmt()
        .with_env_filter(filter.add_directive(sled_from_info()))
        .with_writer(std::io::stderr)
        // That a line cannot be written would be said in the same place, and panic on a full disk.
        .log_internal_errors(false)
        .with_ansi(context.errors.color);
    // Fails only if somebody set one before, which then is the one to keep.
    drop(if context.json { subscriber.json().try_init() } else { subscriber.try_init() });
}

/// What sled tells of its insides is never shown: it frees a closed database when some thread ends,
/// and a line written then panics, because the writer of lines keeps its memory with the thread.
fn sled_from_info() -> Directive {
    "sled=info".parse().expect("it is written as directives are")
}

//! `rhizome service`: starts the pod at login.

use crate::config::edit;
use crate::context::Context;
use crate::daemon;
use crate::service::Service;
use clap::Subcommand;
use rhizome_api::{ApiError, Empty, Exit, PodStop, Problem};
use serde_json::json;
use tokio::time::{Instant, sleep};

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome service install
  rhizome service status
";

/// The verbs of `service`.
#[derive(Debug, Subcommand)]
pub(crate) enum ServiceCommand {
    /// Start the pod now and at every login; restarts an installed service.
    Install,
    /// Stop and remove the service; your data is kept.
    Uninstall,
    /// Show whether the service is installed and running.
    Status,
}

impl ServiceCommand {
    /// The name of its JSON envelope.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::Install => "service.install",
            Self::Uninstall => "service.uninstall",
            Self::Status => "service.status",
        }
    }
}

/// Runs the command and prints the resulting state.
pub(super) async fn perform(command: ServiceCommand, context: &Context) -> Result<Exit, ApiError> {
    let service = Service::of(&context.dir);
    let mut was_removed = false;
    match command {
        ServiceCommand::Install => install(&service, context).await?,
        ServiceCommand::Uninstall => was_removed = service.uninstall()?,
        ServiceCommand::Status => {}
    }
    let (installed, running) = (service.is_installed(), service.is_running()?);
    let pod_running = context.running_client().await?.is_some();
    let state = match (installed, running) {
        (false, _) if was_removed => "was removed. Your data is kept.",
        (false, _) => "is not installed.",
        (true, true) => "is running, and starts at login.",
        (true, false) => "is stopped, and starts at login.",
    };
    let note = if pod_running && !running { " The pod is running without it." } else { "" };
    let data = json!({
        "name": service.name,
        "file": service.file().map(|file| file.display().to_string()),
        "installed": installed,
        "running": running,
        "pod_running": pod_running,
    });
    let text = format!("Service {} {state}{note}\n", service.name);
    context.show_local(command.method(), &data, &[], &text);
    Ok(Exit::Ok)
}

async fn install(service: &Service, context: &Context) -> Result<(), ApiError> {
    check_settings(context)?;
    // First, so that the pod keeps running if there is no service manager.
    service.install()?;
    if service.is_running()? {
        service.stop()?;
    }
    stop_pod(context).await?;
    service.start()?;
    let deadline = Instant::now() + daemon::START_LIMIT;
    while context.running_client().await?.is_none() {
        if Instant::now() > deadline {
            let message = "the service is installed, but its pod did not start";
            let hint = "rhizome run, which prints the cause";
            return Err(ApiError::new(Problem::POD_UNREACHABLE, message).hint(hint));
        }
        sleep(daemon::START_POLL).await;
    }
    Ok(())
}

/// A service reads only config files. It must not silently drop a setting such as `lan = false`.
fn check_settings(context: &Context) -> Result<(), ApiError> {
    rhizome_pod::check_folder(&context.dir)?;
    let refuse = |why: &str, hint: &str| {
        let message = format!("cannot install the service: {why}");
        Err(ApiError::new(Problem::PRECONDITION, message).hint(hint))
    };
    if crate::platform::is_others(&context.dir).unwrap_or(false) {
        return refuse("the data folder belongs to another user", "run this as that user");
    }
    if let Some(key) = edit::overridden(&context.dir)?.first() {
        let why = format!("it would not inherit the environment variable that sets {key}");
        return refuse(&why, &format!("rhizome config set {key} VALUE, or unset the variable"));
    }
    if daemon::is_started_by_hand(&context.dir)? {
        let hint = "rhizome config set host true, and likewise for the host's other flags";
        return refuse("this folder is a host's, but its config does not enable hosting", hint);
    }
    Ok(())
}

/// Stops the pod, if it runs, and waits until it has released its folder.
pub(super) async fn stop_pod(context: &Context) -> Result<(), ApiError> {
    if let Some(client) = context.running_client().await? {
        client.call::<PodStop>(&Empty {}).await?;
    }
    if rhizome_pod::is_let_go(&context.dir).await {
        return Ok(());
    }
    let message = "a pod is still using the data folder";
    Err(ApiError::new(Problem::PRECONDITION, message).hint("rhizome stop, then try again"))
}

//! `rhizome dav`: accounts for address books, calendars and file managers.

use crate::context::Context;
use crate::render;
use clap::{Args, Subcommand};
use rhizome_api::dav::{DavAddRequest, DavEnableRequest, DavListenRequest};
use rhizome_api::{ApiError, DavAdd, DavEnable, DavListen, DavStatus, Empty, Exit, Method, word};
use std::net::SocketAddr;
use std::path::PathBuf;

/// Shown before the verbs.
pub(crate) const EXAMPLES: &str = "Examples:
  rhizome dav add thunderbird --contacts --calendars
  rhizome dav add tablet --calendars --space Family --read-only
  rhizome dav add rclone --folder Documents
  rhizome dav listen 0.0.0.0:7718     serve phones over HTTPS
  rhizome app revoke thunderbird      remove an account
";

/// The verbs of `dav`.
#[derive(Debug, Subcommand)]
pub(crate) enum DavCommand {
    /// Create an account for one client, and print its password once.
    ///
    /// Without --contacts, --calendars or --folder, it covers contacts and calendars.
    Add(AddArgs),
    /// Serve DAV to other devices over HTTPS, also after a restart.
    Listen(ListenArgs),
}

/// Flags of `dav add`.
#[derive(Args, Debug)]
pub(crate) struct AddArgs {
    /// User name of the account, such as thunderbird.
    name: String,
    /// Grant the contacts (CardDAV).
    #[arg(long)]
    contacts: bool,
    /// Grant the calendars (CalDAV).
    #[arg(long)]
    calendars: bool,
    /// Grant a synced folder (WebDAV; repeatable).
    #[arg(long = "folder", value_name = "NAME")]
    folders: Vec<String>,
    /// Refuse all changes.
    #[arg(long)]
    read_only: bool,
}

/// Flags of `dav listen`.
#[derive(Args, Debug)]
pub(crate) struct ListenArgs {
    /// IP address and port, such as 0.0.0.0:7718. Omit it to show the current state.
    address: Option<SocketAddr>,
    /// PEM certificate chain [default: a self-signed certificate].
    #[arg(long, value_name = "FILE", requires_all = ["key", "address"])]
    cert: Option<PathBuf>,
    /// PEM private key of --cert.
    #[arg(long, value_name = "FILE", requires = "cert")]
    key: Option<PathBuf>,
    /// Stop listening. Clients on this computer keep working.
    #[arg(long, conflicts_with_all = ["address", "cert", "key"])]
    off: bool,
}

impl DavCommand {
    /// The method that it calls.
    pub(crate) const fn method(&self) -> &'static str {
        match self {
            Self::Add(_) => DavAdd::NAME,
            Self::Listen(ListenArgs { address: Some(_), .. }) => DavListen::NAME,
            Self::Listen(ListenArgs { off: true, .. }) => DavEnable::NAME,
            Self::Listen(_) => DavStatus::NAME,
        }
    }
}

/// Runs a verb.
pub(super) async fn perform(command: DavCommand, context: &Context) -> Result<Exit, ApiError> {
    match command {
        DavCommand::Add(args) => add(args, context).await?,
        DavCommand::Listen(ListenArgs { address: Some(address), cert, key, .. }) => {
            let absolute = |path: PathBuf| {
                std::path::absolute(&path).unwrap_or(path).to_string_lossy().into_owned()
            };
            let (cert, key) = (cert.map(absolute), key.map(absolute));
            let request = DavListenRequest { address: address.to_string(), cert, key };
            context.answer::<DavListen>(&request, render::dav::listener).await?;
        }
        DavCommand::Listen(ListenArgs { off: true, .. }) => {
            let request = DavEnableRequest { enabled: false };
            context.answer::<DavEnable>(&request, render::dav::listener).await?;
        }
        DavCommand::Listen(_) => {
            context.answer::<DavStatus>(&Empty {}, render::dav::listener).await?;
        }
    }
    Ok(Exit::Ok)
}

async fn add(args: AddArgs, context: &Context) -> Result<(), ApiError> {
    let AddArgs { name, contacts, calendars, folders, read_only } = args;
    let is_default = !contacts && !calendars && folders.is_empty();
    let (contacts, calendars) = (contacts || is_default, calendars || is_default);
    let request = DavAddRequest { name, contacts, calendars, folders, read_only };
    let account = context.answer::<DavAdd>(&request, render::dav::account).await?;
    if (contacts || calendars) && !request.folders.is_empty() {
        context.say(&format!("The folders are at {}files/", account.url));
    }
    context.say("The password is shown only once. These addresses work on this computer.");
    context.next_steps(&[
        ("rhizome dav listen 0.0.0.0:7718", "let phones connect"),
        (&format!("rhizome app revoke {}", word(&account.username)), "remove the account"),
    ]);
    Ok(())
}

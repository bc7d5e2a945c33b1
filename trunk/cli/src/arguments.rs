//! The command line: nouns, verbs, flags, and the help that explains them.
//!
//! What a verb takes stands in the module of its noun, below `commands`.

mod groups;

use crate::commands::{
    admin, alarm, app, backup, cluster, config, conflict, data, dev, device, doctor, export,
    identity, import, init, log, meta, mount, netcheck, open, peer, pin, quarantine, recovery,
    reducer, run, schema, serve, service, snapshot, uninstall,
};
use crate::commands::{dav, folder, gateway, link, mirror};
use crate::commands::{mcp, proposal, search, site, social, space};
use crate::demo;
use clap::{
    Arg, ArgAction, Args, Command as ClapCommand, CommandFactory, FromArgMatches, Parser,
    Subcommand,
};
use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::LazyLock;

/// The release, and the commit if `build.rs` found one.
static VERSION: LazyLock<String> = LazyLock::new(|| match option_env!("RHIZOME_COMMIT") {
    Some(commit) => format!("{} ({commit})", env!("CARGO_PKG_VERSION")),
    None => env!("CARGO_PKG_VERSION").to_owned(),
});

/// What every help page looks like: what it is, how it is used, then everything else.
const HELP_TEMPLATE: &str = "\
{about-with-newline}
{before-help}{usage-heading} {usage}

{all-args}{after-help}";

/// The command line as a whole.
#[derive(Debug, Parser)]
#[command(
    name = "rhizome",
    version = VERSION.as_str(),
    about = "A local-first, end-to-end encrypted data store for your devices.",
    before_help = "Examples:
  rhizome open
  rhizome init --name Ana
  rhizome folder add ~/Documents
  rhizome device link
  rhizome status
",
    after_help = "Exit codes: 0 ok, 1 error, 2 usage, 3 pod not reachable, 4 not permitted or
locked, 5 not found, 6 conflict or precondition, 7 saved here but not confirmed in time,
8 integrity check failed, 9 partly done, 10 quota or disk, 11 incompatible version,
130 interrupted.",
    arg_required_else_help = true,
    infer_subcommands = false
)]
pub(crate) struct Cli {
    /// Flags of every command.
    #[command(flatten)]
    pub(crate) global: Global,
    /// The command.
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// Flags of every command.
#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = "Global options")]
pub(crate) struct Global {
    /// Data folder of the pod [env: RHIZOME_DIR].
    #[arg(long, global = true, value_name = "FOLDER")]
    pub(crate) dir: Option<PathBuf>,
    /// Use the documents of a shared space instead of your own.
    #[arg(long, global = true, value_name = "SPACE")]
    pub(crate) space: Option<String>,
    /// Print JSON; streams print one object per line.
    #[arg(long, global = true)]
    pub(crate) json: bool,
    /// Print tables as tab-separated rows without a header.
    #[arg(long, global = true, conflicts_with = "json")]
    pub(crate) plain: bool,
    /// Disable colored output [env: NO_COLOR].
    #[arg(long, global = true)]
    pub(crate) no_color: bool,
    /// Never prompt; fail if input is required.
    #[arg(long, global = true)]
    pub(crate) no_input: bool,
    /// Answer yes to confirmation prompts.
    #[arg(long, global = true)]
    pub(crate) yes: bool,
    /// Do not start the pod if it is not running.
    #[arg(long, global = true)]
    pub(crate) no_start: bool,
    /// Print only data, warnings and errors.
    #[arg(short, long, global = true)]
    pub(crate) quiet: bool,
    /// Print more detail; repeat for debug output.
    #[arg(short, long, global = true, action = ArgAction::Count)]
    pub(crate) verbose: u8,
}

/// What to do.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Open the console in your browser.
    Open(open::OpenArgs),
    /// Create an identity on this computer.
    Init(init::InitArgs),
    /// Show sync status and which devices have your data.
    #[command(before_help = "Examples:\n  rhizome status\n  rhizome status --json\n")]
    Status,
    /// Run the pod in the foreground.
    Run(run::RunArgs),
    /// Stop the background pod.
    #[command(before_help = "Examples:\n  rhizome stop\n")]
    Stop,
    /// Exchange all changes with the reachable devices, then exit.
    Sync(crate::commands::sync::SyncArgs),
    /// List, link, rename and remove devices.
    #[command(subcommand, arg_required_else_help = true, before_help = device::EXAMPLES)]
    Device(device::DeviceCommand),
    /// Recover from a lost quorum of voters.
    #[command(subcommand, arg_required_else_help = true, before_help = cluster::EXAMPLES)]
    Cluster(cluster::ClusterCommand),
    /// Add, list, test and remove cloud peers.
    #[command(subcommand, arg_required_else_help = true, before_help = peer::EXAMPLES)]
    Peer(peer::PeerCommand),
    /// Manage a host's invitations, tenants and quotas.
    #[command(subcommand, arg_required_else_help = true, before_help = admin::EXAMPLES)]
    Admin(admin::AdminCommand),
    /// Set up this server as a host for others.
    #[command(subcommand, arg_required_else_help = true, before_help = serve::EXAMPLES)]
    Serve(serve::ServeCommand),
    /// Create, list and switch identities.
    #[command(subcommand, arg_required_else_help = true, before_help = identity::EXAMPLES)]
    Identity(identity::IdentityCommand),
    /// Keep folders in sync between devices, and restore their files.
    #[command(subcommand, arg_required_else_help = true, before_help = folder::EXAMPLES)]
    Folder(folder::FolderCommand),
    /// Read, write, query and watch documents.
    #[command(subcommand, arg_required_else_help = true, before_help = data::EXAMPLES)]
    Data(data::DataCommand),
    /// Search documents and files, best matches first.
    #[command(before_help = search::EXAMPLES)]
    Search(search::SearchArgs),
    /// Share files by encrypted link, with people who have no account.
    #[command(subcommand, arg_required_else_help = true, before_help = link::EXAMPLES)]
    Link(link::LinkCommand),
    /// Share documents with other people.
    #[command(subcommand, arg_required_else_help = true, before_help = space::EXAMPLES)]
    Space(space::SpaceCommand),
    /// Propose changes to a space, and review them.
    #[command(subcommand, arg_required_else_help = true, before_help = proposal::EXAMPLES)]
    Proposal(proposal::ProposalCommand),
    /// Connect address books, calendars and file managers.
    #[command(subcommand, arg_required_else_help = true, before_help = dav::EXAMPLES)]
    Dav(dav::DavCommand),
    /// Authorize, install and revoke apps.
    #[command(subcommand, arg_required_else_help = true, before_help = app::EXAMPLES)]
    App(app::AppCommand),
    /// Publish, roll back and clone public sites.
    #[command(subcommand, arg_required_else_help = true, before_help = site::EXAMPLES)]
    Site(site::SiteCommand),
    /// Post to the Fediverse from your own account.
    #[command(subcommand, arg_required_else_help = true, before_help = social::EXAMPLES)]
    Social(social::SocialCommand),
    /// Run a mirror of a site, or manage the mirrors of your own.
    #[command(subcommand, arg_required_else_help = true, before_help = mirror::EXAMPLES)]
    Mirror(mirror::MirrorCommand),
    /// Manage access to your cloud peer's IPFS gateway.
    #[command(subcommand, arg_required_else_help = true, before_help = gateway::EXAMPLES)]
    Gateway(gateway::GatewayCommand),
    /// Install, check and export schemas and lenses.
    #[command(subcommand, arg_required_else_help = true, before_help = schema::EXAMPLES)]
    Schema(schema::SchemaCommand),
    /// Emit events and fold them into state.
    #[command(subcommand, arg_required_else_help = true, before_help = reducer::EXAMPLES)]
    Reducer(reducer::ReducerCommand),
    /// Preview a web app on several devices during development.
    Dev(dev::DevArgs),
    /// List and resolve conflicting edits.
    #[command(subcommand, arg_required_else_help = true, before_help = conflict::EXAMPLES)]
    Conflict(conflict::ConflictCommand),
    /// Show, verify and repair the event log.
    #[command(subcommand, arg_required_else_help = true, before_help = log::EXAMPLES)]
    Log(log::LogCommand),
    /// Review changes written by removed devices.
    #[command(subcommand, arg_required_else_help = true, before_help = quarantine::EXAMPLES)]
    Quarantine(quarantine::QuarantineCommand),
    /// Inspect evidence that a device signed conflicting records.
    #[command(subcommand, arg_required_else_help = true, before_help = alarm::EXAMPLES)]
    Alarm(alarm::AlarmCommand),
    /// Manage checkpoints and prune history.
    #[command(subcommand, arg_required_else_help = true, before_help = snapshot::EXAMPLES)]
    Snapshot(snapshot::SnapshotCommand),
    /// Create, schedule, verify and restore encrypted backups.
    #[command(subcommand, arg_required_else_help = true, before_help = backup::EXAMPLES)]
    Backup(backup::BackupCommand),
    /// Keep audited backups in a folder, an S3 bucket or IPFS.
    #[command(subcommand, arg_required_else_help = true, before_help = pin::EXAMPLES)]
    Pin(pin::PinCommand),
    /// Show the recovery kit, test it, or restore an identity.
    #[command(subcommand, arg_required_else_help = true, before_help = recovery::EXAMPLES)]
    Recovery(recovery::RecoveryCommand),
    /// Import notes, tables, contacts, mail and more.
    #[command(subcommand, arg_required_else_help = true, before_help = import::EXAMPLES)]
    Import(import::ImportCommand),
    /// Export all data as Markdown, CSV, JSON and attachments.
    Export(export::ExportArgs),
    /// Mount notes and attachments, or a site, as a folder.
    #[command(before_help = mount::EXAMPLES)]
    Mount(mount::MountArgs),
    /// Serve the data that you allow to an AI assistant, over MCP.
    #[command(before_help = mcp::EXAMPLES)]
    Mcp(mcp::McpArgs),
    /// Run a demo of sync, offline edits and recovery.
    Demo(demo::DemoArgs),
    /// Check the pod's health, or rebuild its index.
    Doctor(doctor::DoctorArgs),
    /// Check whether UDP, WebSockets and direct connections work here.
    #[command(before_help = netcheck::EXAMPLES)]
    Netcheck(netcheck::NetcheckArgs),
    /// Show and change the pod's settings.
    #[command(subcommand, arg_required_else_help = true, before_help = config::EXAMPLES)]
    Config(config::ConfigCommand),
    /// Start the pod automatically at login.
    #[command(subcommand, arg_required_else_help = true, before_help = service::EXAMPLES)]
    Service(service::ServiceCommand),
    /// Remove the service and the program; your data is kept.
    #[command(before_help = "Examples:\n  rhizome uninstall\n")]
    Uninstall,
    /// Print a shell completion script.
    Completions(meta::CompletionsArgs),
    /// Print the man page, or write all man pages to a folder.
    Man(meta::ManArgs),
}

impl Command {
    /// The method whose envelope `--json` prints, also when it fails.
    pub(crate) fn method(&self) -> &'static str {
        match self {
            Self::Open(_) => "console.open",
            Self::Init(_) => "identity.create",
            Self::Status => "status",
            Self::Run(_) => "pod.run",
            Self::Stop => "pod.stop",
            Self::Sync(_) => crate::commands::sync::NAME,
            Self::Device(command) => command.method(),
            Self::Cluster(command) => command.method(),
            Self::Peer(command) => command.method(),
            Self::Identity(command) => command.method(),
            Self::Folder(command) => command.method(),
            Self::Data(command) => command.method(),
            Self::Dav(command) => command.method(),
            Self::Search(_) => "data.search",
            Self::Conflict(command) => command.method(),
            Self::Link(command) => command.method(),
            Self::Space(command) => command.method(),
            Self::Proposal(command) => command.method(),
            Self::App(command) => command.method(),
            Self::Site(command) => command.method(),
            Self::Social(command) => command.method(),
            Self::Mirror(command) => command.method(),
            Self::Gateway(command) => command.method(),
            Self::Schema(command) => command.method(),
            Self::Reducer(command) => command.method(),
            Self::Serve(_) => serve::METHOD,
            Self::Admin(command) => command.method(),
            Self::Alarm(command) => command.method(),
            Self::Log(command) => command.method(),
            Self::Quarantine(command) => command.method(),
            Self::Snapshot(command) => command.method(),
            Self::Backup(command) => command.method(),
            Self::Pin(command) => command.method(),
            Self::Recovery(command) => command.method(),
            Self::Import(command) => command.method(),
            Self::Export(_) => export::NAME,
            Self::Mount(_) => mount::NAME,
            Self::Mcp(_) => mcp::NAME,
            Self::Dev(_) => dev::NAME,
            Self::Demo(_) => demo::NAME,
            Self::Doctor(_) => "doctor",
            Self::Netcheck(_) => "net.check",
            Self::Config(command) => command.method(),
            Self::Service(command) => command.method(),
            Self::Uninstall => uninstall::NAME,
            Self::Completions(_) => "completions",
            Self::Man(_) => "man",
        }
    }
}

/// Reads a command line, the name of the program first.
pub(crate) fn read(words: &[OsString]) -> Result<Cli, clap::Error> {
    let matches = command().try_get_matches_from(words)?;
    Cli::from_arg_matches(&matches)
}

/// The description of the whole command line, for help, completions and manual.
pub(crate) fn command() -> ClapCommand {
    let root = dress(Cli::command());
    let template = HELP_TEMPLATE.replace("{all-args}", &groups::template(&root));
    root.help_template(template)
}

fn dress(command: ClapCommand) -> ClapCommand {
    let help = Arg::new("help").short('h').long("help").action(ArgAction::HelpShort);
    command
        .help_template(HELP_TEMPLATE)
        .disable_help_flag(true)
        .arg(help.help("Print help"))
        .mut_subcommands(dress)
}

#[cfg(test)]
mod tests;

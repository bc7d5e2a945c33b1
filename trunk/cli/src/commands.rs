//! What each command does: ask the pod, show the answer, say what may come next.

pub(crate) mod admin;
pub(crate) mod alarm;
pub(crate) mod app;
pub(crate) mod audit;
pub(crate) mod backup;
pub(crate) mod cluster;
pub(crate) mod config;
pub(crate) mod conflict;
pub(crate) mod data;
pub(crate) mod dav;
pub(crate) mod dev;
pub(crate) mod device;
pub(crate) mod doctor;
pub(crate) mod export;
pub(crate) mod folder;
pub(crate) mod gateway;
pub(crate) mod identity;
pub(crate) mod import;
pub(crate) mod init;
pub(crate) mod link;
pub(crate) mod log;
pub(crate) mod mcp;
pub(crate) mod meta;
pub(crate) mod mirror;
pub(crate) mod mount;
pub(crate) mod netcheck;
pub(crate) mod open;
pub(crate) mod peer;
pub(crate) mod pin;
pub(crate) mod proposal;
pub(crate) mod quarantine;
pub(crate) mod recovery;
pub(crate) mod reducer;
pub(crate) mod run;
pub(crate) mod schema;
pub(crate) mod search;
pub(crate) mod serve;
pub(crate) mod service;
pub(crate) mod site;
pub(crate) mod snapshot;
pub(crate) mod social;
pub(crate) mod space;
mod status;
pub(crate) mod sync;
pub(crate) mod uninstall;

use crate::arguments::Command;
use crate::context::Context;
use crate::demo;
use rhizome_api::{ApiError, Exit};

/// Does what was asked for.
pub(crate) async fn perform(command: Command, context: &Context) -> Result<Exit, ApiError> {
    space::check_flag(command.method(), context)?;
    match command {
        Command::Open(args) => open::perform(args, context).await,
        Command::Init(args) => init::perform(args, context).await,
        Command::Status => status::perform(context).await,
        Command::Run(args) => run::perform(args, context).await,
        Command::Sync(args) => sync::perform(args, context).await,
        Command::Stop => run::stop(context).await,
        Command::Device(command) => device::perform(command, context).await,
        Command::Cluster(command) => cluster::perform(command, context).await,
        Command::Peer(command) => peer::perform(command, context).await,
        Command::Identity(command) => identity::perform(command, context).await,
        Command::Folder(command) => folder::perform(command, context).await,
        Command::Data(command) => data::perform(command, context).await,
        Command::Dav(command) => dav::perform(command, context).await,
        Command::Search(args) => search::perform(args, context).await,
        Command::Space(command) => space::perform(command, context).await,
        Command::Proposal(command) => proposal::perform(command, context).await,
        Command::App(command) => app::perform(command, context).await,
        Command::Link(command) => link::perform(command, context).await,
        Command::Site(command) => site::perform(command, context).await,
        Command::Social(command) => social::perform(command, context).await,
        Command::Mirror(command) => mirror::perform(command, context).await,
        Command::Gateway(command) => gateway::perform(command, context).await,
        Command::Schema(command) => schema::perform(command, context).await,
        Command::Reducer(command) => reducer::perform(command, context).await,
        Command::Serve(command) => serve::perform(command, context).await,
        Command::Admin(command) => admin::perform(command, context).await,
        Command::Alarm(command) => alarm::perform(command, context).await,
        Command::Conflict(command) => conflict::perform(command, context).await,
        Command::Log(command) => log::perform(command, context).await,
        Command::Quarantine(command) => quarantine::perform(command, context).await,
        Command::Snapshot(command) => snapshot::perform(command, context).await,
        Command::Backup(command) => backup::perform(command, context).await,
        Command::Pin(command) => pin::perform(command, context).await,
        Command::Recovery(command) => recovery::perform(command, context).await,
        Command::Import(command) => import::perform(command, context).await,
        Command::Export(args) => export::perform(args, context).await,
        Command::Mcp(args) => mcp::perform(args, context).await,
        Command::Mount(args) => mount::perform(args, context).await,
        Command::Dev(args) => dev::perform(args, context).await,
        Command::Demo(args) => demo::perform(args, context).await,
        Command::Doctor(args) => doctor::perform(args, context).await,
        Command::Netcheck(args) => netcheck::perform(args, context).await,
        Command::Config(command) => config::perform(command, context).await,
        Command::Service(command) => service::perform(command, context).await,
        Command::Uninstall => uninstall::perform(context).await,
        Command::Completions(args) => Ok(meta::completions(&args, context)),
        Command::Man(args) => meta::man(&args, context),
    }
}

#[cfg(test)]
mod tests;

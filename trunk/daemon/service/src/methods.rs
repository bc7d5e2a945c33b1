//! The dispatcher of the local API, and the methods that belong to no feature.
//!
//! [`answer`] routes, translates and authorizes a request, then calls the handler that is
//! registered for its method. Most nouns have a module of their name; `process` has `pod.*`.

mod alarm;
pub mod app;
mod backlog;
mod cluster;
mod data;
mod device;
pub(crate) mod doctor;
mod events;
mod identity;
mod log;
pub(crate) mod netcheck;
mod peer;
mod peer_move;
mod presence;
mod process;
mod reducer;
mod replace;
mod route;
mod schema;
mod settle;
mod status;
mod watch;

use crate::apps::confine;
#[cfg(feature = "hosting")]
use crate::audit;
use crate::context::PodRegistry;
use crate::reply::Reply;
use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use rhizome_api as api;
use rhizome_api::{ApiError, METHOD_NAMES, Method, Problem};
use rhizome_lens::Named;
use rhizome_node::{Caller, Features};
use rhizome_reduce::stream::Stream;
use std::panic::AssertUnwindSafe;

/// Registers the methods that no feature registers itself.
pub(crate) fn register(features: &mut Features) {
    rhizome_handlers::register(&mut PodRegistry(features));
    register_documents(features);
    register_spaces(features);
    rhizome_node::add_methods! { features;
        bare Status => status::status;
        plain Doctor => doctor::doctor;
        bare PodPing => process::ping;
        plain PodBacklog => backlog::backlog;
        bare PodStop => process::stop;
        plain IdentityCreate => identity::create;
        bare IdentityList => identity::list;
        bare IdentityCurrent => identity::current;
        plain IdentityUse => identity::choose;
        plain IdentityRename => identity::rename;
        bare DeviceList => device::list;
        plain DeviceRename => device::rename;
        plain DeviceAway => device::away;
        plain DeviceKeep => device::keep;
        plain DeviceLost => device::lost;
        plain DeviceReplace => replace::replace;
        plain DevicePromote => device::promote;
        plain DeviceCopied => device::copied;
        plain ClusterReform => cluster::reform;
        plain PeerAdd => peer::add;
        stream PeerMove => peer_move::run;
        bare PeerList => peer::list;
        plain PeerTest => peer::test;
        plain NetCheck => netcheck::check;
        stream LogTail => log::tail;
        bare LogVerify => log::verify;
        events LogRepair => log::repair;
        bare LogSalvage => log::salvage;
        bare AlarmList => alarm::list;
        plain AlarmExport => alarm::export;
        plain AlarmCheck => alarm::check;
        plain AlarmDismiss => alarm::dismiss;
        plain AppGrant => app::grant;
        plain AppConnect => app::connect;
        bare AppList => app::list;
        plain AppAudit => crate::app_audit::list;
        plain AppRevoke => app::revoke;
        plain AppInstall => app::install;
        plain AppUninstall => app::uninstall;
        bare SnapshotCreate => rhizome_node::snapshot::create;
        bare SnapshotList => rhizome_node::snapshot::list;
        plain SnapshotVerify => rhizome_node::snapshot::verify;
        plain SnapshotPrune => rhizome_node::snapshot::retention::prune;
        plain SnapshotRetention => rhizome_node::snapshot::setting::read_or_set;
    }
}

/// The document methods that need a pod.
fn register_documents(features: &mut Features) {
    rhizome_node::add_methods! { features;
        events DataFetchHistory => data::fetch_history;
        stream DataWatch => watch::watch;
        stream DataExport => data::export;
        plain DataSettle => settle::settle;
        plain StreamEmit => events::emit;
        plain ReducerAdd => reducer::add;
        bare ReducerList => reducer::list;
        plain ReducerGet => reducer::get;
        stream ReducerWatch => reducer::watch;
        plain ReducerVerify => reducer::verify;
        plain ReducerCompact => reducer::compact;
        plain ReducerRemove => reducer::remove;
        stream FileSave => rhizome_node::documents::attachments::save;
        plain FileRead => data::read_attachment;
        plain FileStore => rhizome_node::documents::attachments::store;
        plain FileBatch => rhizome_node::documents::attachments::read_batch;
        plain FileMend => rhizome_node::documents::attachments::mend;
    }
}

fn register_spaces(features: &mut Features) {
    rhizome_node::add_methods! { features;
        plain SpaceHost => rhizome_sharing::host;
        plain SpaceRescue => rhizome_sharing::rescue;
        plain SpaceReform => rhizome_sharing::reform;
        plain PresenceSet => presence::set;
        stream PresenceWatch => presence::watch;
    }
}

/// Answers the method called `name`. An app's request is confined to its grant here, so that no
/// transport can omit the check. A panic fails only this request.
pub fn answer(caller: Caller, name: &str, body: Bytes) -> BoxFuture<'_, Reply> {
    #[cfg(feature = "hosting")]
    if caller.node().options().host && caller.grant().is_none() && audit::covers(name) {
        let (node, request) = (caller.node().clone(), body.clone());
        let call = Box::pin(authorize_and_perform(caller, name, body));
        return Box::pin(async move { audit::record(node, name, &request, call).await });
    }
    // An `async fn` would compile every handler again in each crate that awaits it.
    Box::pin(authorize_and_perform(caller, name, body))
}

async fn authorize_and_perform(caller: Caller, name: &str, body: Bytes) -> Reply {
    let caller = match route::route(caller, name, &body).await {
        Ok(routed) => routed,
        Err(error) => return Reply::refusal(name, &error),
    };
    let answered = AssertUnwindSafe(translate_and_perform(caller, name, body)).catch_unwind().await;
    answered.unwrap_or_else(|_| {
        let message = "internal error; see `run/pod.log` in the pod's folder";
        Reply::refusal(name, &ApiError::new(Problem::INTERNAL, message))
    })
}

async fn translate_and_perform(caller: Caller, name: &str, body: Bytes) -> Reply {
    let text = std::str::from_utf8(&body).unwrap_or_default();
    let watched = (name == api::DataWatch::NAME).then(|| Stream::watched(text)).flatten();
    let reply = match (watched, Named::of(name, text)) {
        (Some((app, stream)), _) => events::watch(caller, app, stream),
        (None, Some(named)) => Box::pin(schema::through(caller, name, named, text)).await,
        (None, None) => return confine_and_perform(caller, name, body).await,
    };
    reply.unwrap_or_else(|error| Reply::refusal(name, &error))
}

async fn confine_and_perform(caller: Caller, name: &str, body: Bytes) -> Reply {
    let body = match caller.grant().map(|grant| confine(grant, name, &body)) {
        Some(Ok(confined)) => confined,
        Some(Err(error)) => return Reply::refusal(name, &error),
        None => body,
    };
    match rhizome_sharing::binding::unread(&caller, name, &body).await {
        Ok(unread) if unread.is_empty() => {}
        Ok(unread) => return perform(caller, name, body).await.stale(name, unread),
        Err(error) => return Reply::refusal(name, &error),
    }
    match rhizome_sharing::binding::route(caller, name, &body).await {
        Ok(routed) => {
            let is_space = rhizome_api::space::is_routed(name)
                && routed.identity().is_ok_and(|it| it.is_space());
            let reply = perform(routed, name, body).await;
            if is_space { reply.in_space(name) } else { reply }
        }
        Err(error) => Reply::refusal(name, &error),
    }
}

async fn perform(caller: Caller, name: &str, body: Bytes) -> Reply {
    let node = caller.node().clone();
    match node.methods().handler(name) {
        Some(handler) => handler(caller, body).await,
        None if METHOD_NAMES.contains(&name) => {
            let message = format!("this pod runs inside an app that was built without `{name}`");
            let error = ApiError::new(Problem::PRECONDITION, message);
            Reply::refusal(name, &error.hint("close that app, then repeat the command"))
        }
        None => Reply::refusal(name, &unknown(name)),
    }
}

/// What somebody is told who asks for a method that there is not.
pub fn unknown(name: &str) -> ApiError {
    let near = METHOD_NAMES.iter().find(|known| {
        let noun = |name: &str| name.split('.').next().unwrap_or_default().to_owned();
        noun(known) == noun(name)
    });
    let like = near.map(|near| format!("; related method: `{near}`")).unwrap_or_default();
    let message = format!("unknown method `{name}`{like}");
    ApiError::new(Problem::POD_NOT_UNDERSTOOD, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_method_names_one_of_its_noun() {
        assert!(unknown("data.fly").message.contains("`data.ls`"));
        assert!(!unknown("fly").message.contains("related method"));
    }
}

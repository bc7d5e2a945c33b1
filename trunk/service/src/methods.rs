//! The methods of the local API: one line each in a table, which names the function that answers.
//!
//! Most nouns have a module here that is called like them; `process` has `pod.*`, and `watch` is
//! `data.watch`. Linking devices, snapshots, recovery, imports and files are answered where the
//! work is done: in `linking`, `snapshot`, `recovery` and `documents`.
//!
//! A method takes its request and returns its answer or an error that says what to do; how both
//! travel is up to the transport.

mod admin;
mod alarm;
pub mod app;
mod cluster;
mod conflict;
pub mod console;
mod data;
mod device;
pub(crate) mod doctor;
mod domains;
mod events;
mod identity;
mod list;
mod log;
pub(crate) mod netcheck;
pub mod operations;
mod peer;
mod peer_move;
mod presence;
mod process;
mod reducer;
mod route;
mod schema;
mod settle;
mod status;
mod text;
mod text_or_list;
mod undelete;
mod watch;

use crate::apps::confine;
use crate::audit;
use crate::reply::Reply;
use crate::request::{request_of, span};
use crate::streams;
use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use rhizome_api as api;
use rhizome_api::{ApiError, Envelope, ErrorCode, METHOD_NAMES, Method, Problem};
use rhizome_lens::Named;
use rhizome_node::Caller;
use rhizome_node::documents::quarantine::review;
use rhizome_reduce::stream::Stream;
use std::future::Future;
use std::panic::AssertUnwindSafe;
use tracing::Instrument;

/// Binds names to functions. `plain` takes caller and request, `bare` the caller alone, `stream`
/// also the sender of events, `events` the caller and the sender.
macro_rules! table {
    ($($form:ident $marker:ident => $function:path;)*) => {
        async fn perform(caller: Caller, name: &str, body: Bytes) -> Reply {
            match name {
                $(<api::$marker as Method>::NAME => {
                    table!(@$form $marker, $function, caller, body)
                })*
                name => Reply::refusal(name, &unknown(name)),
            }
        }

        /// What is answered here.
        #[cfg(test)]
        const ANSWERED: &[&str] = &[$(<api::$marker as Method>::NAME),*];
    };
    (@plain $marker:ident, $function:path, $caller:ident, $body:ident) => {
        Box::pin(call::<api::$marker, _>($caller, $body, |caller, request| async move {
            $function(&caller, request).await
        })).await
    };
    (@bare $marker:ident, $function:path, $caller:ident, $body:ident) => {
        Box::pin(call::<api::$marker, _>($caller, $body, |caller, _| async move {
            $function(&caller).await
        })).await
    };
    (@stream $marker:ident, $function:path, $caller:ident, $body:ident) => {
        match request_of::<api::$marker>(&$body) {
            Ok(request) => {
                streams::start::<api::$marker, _>($caller.node().clone(), |events| async move {
                    $function(&$caller, request, events).await
                })
            }
            Err(error) => Reply::refusal(<api::$marker as Method>::NAME, &error),
        }
    };
    (@events $marker:ident, $function:path, $caller:ident, $body:ident) => {
        match request_of::<api::$marker>(&$body) {
            Ok(_) => streams::start::<api::$marker, _>($caller.node().clone(), |events| async move {
                $function(&$caller, events).await
            }),
            Err(error) => Reply::refusal(<api::$marker as Method>::NAME, &error),
        }
    };
}

table! {
    bare Status => status::status;
    plain Doctor => doctor::doctor;
    bare PodPing => process::ping;
    bare PodStop => process::stop;
    plain ConsoleOpen => console::open;
    plain IdentityCreate => identity::create;
    bare IdentityList => identity::list;
    bare IdentityCurrent => identity::current;
    plain IdentityUse => identity::choose;
    plain IdentityRename => identity::rename;
    bare DeviceList => device::list;
    events DeviceLink => rhizome_enroll::linking::start_link;
    plain DeviceLinkConfirm => rhizome_enroll::linking::confirm;
    bare DeviceLinkCancel => rhizome_enroll::linking::cancel;
    stream DeviceJoin => rhizome_enroll::linking::join;
    plain DeviceRename => device::rename;
    plain DeviceAway => device::away;
    plain DeviceKeep => device::keep;
    plain DeviceLost => device::lost;
    plain ClusterReform => cluster::reform;
    plain SpaceCreate => rhizome_sharing::create;
    bare SpaceList => rhizome_sharing::list;
    plain SpaceShow => rhizome_sharing::show;
    plain SpaceInvite => rhizome_sharing::invite;
    plain SpaceUninvite => rhizome_sharing::uninvite;
    plain SpaceJoin => rhizome_sharing::join;
    plain SpaceHandle => rhizome_sharing::contacts::handle;
    plain SpaceSend => rhizome_sharing::contacts::send;
    bare SpaceInbox => rhizome_sharing::contacts::inbox;
    plain SpaceAccept => rhizome_sharing::contacts::accept;
    plain SpaceDismiss => rhizome_sharing::contacts::dismiss;
    plain SpaceFriend => rhizome_sharing::contacts::friend;
    bare SpaceFriends => rhizome_sharing::contacts::friends;
    plain SpaceRole => rhizome_sharing::role;
    plain SpaceRemove => rhizome_sharing::remove;
    plain SpaceLeave => rhizome_sharing::leave;
    plain SpaceRename => rhizome_sharing::rename;
    plain SpaceHost => rhizome_sharing::host;
    plain SpaceRescue => rhizome_sharing::rescue;
    plain SpaceBind => rhizome_sharing::binding::bind;
    plain SpaceUnbind => rhizome_sharing::binding::unbind;
    bare SpaceBindings => rhizome_sharing::binding::list;
    plain ProposalCreate => rhizome_sharing::proposal::create;
    plain ProposalList => rhizome_sharing::proposal::list;
    plain ProposalShow => rhizome_sharing::proposal::show;
    plain ProposalAccept => rhizome_sharing::proposal::accept;
    plain ProposalReject => rhizome_sharing::proposal::reject;
    plain SpaceReform => rhizome_sharing::reform;
    plain SpaceRestore => rhizome_sharing::restore;
    plain PresenceSet => presence::set;
    stream PresenceWatch => presence::watch;
    plain PeerAdd => peer::add;
    stream PeerMove => peer_move::run;
    bare PeerList => peer::list;
    plain PeerTest => peer::test;
    plain NetCheck => netcheck::check;
    plain InviteCreate => admin::invite;
    bare InviteList => admin::invitations;
    plain InviteRevoke => admin::uninvite;
    plain DomainAdd => domains::add;
    bare DomainList => domains::list;
    plain DomainRemove => domains::remove;
    bare TenantList => admin::tenants;
    plain TenantQuota => admin::quota;
    plain TenantRename => admin::rename;
    plain TenantRemove => admin::remove;
    plain TenantRestore => admin::restore;
    bare AdminOpen => operations::open;
    bare AdminUsage => operations::usage;
    bare AdminHealth => operations::health;
    plain AdminAudit => operations::audit;
    plain AdminBackupRecord => operations::record_backup;
    plain DataLs => data::ls;
    plain DataChanges => data::changes;
    plain DataDeleted => undelete::deleted;
    plain DataTrash => undelete::trash;
    stream DataUndelete => undelete::undelete;
    events DataFetchHistory => undelete::fetch_history;
    plain DataGet => data::get;
    plain DataSet => data::set;
    plain DataUpdate => data::update;
    plain DataDelete => data::delete;
    plain DataBatch => data::batch;
    plain DataQuery => data::query;
    plain DataSearch => data::search;
    plain DataAggregate => data::aggregate;
    stream DataWatch => watch::watch;
    plain DataHistory => data::history;
    stream DataExport => data::export;
    plain DataSettle => settle::settle;
    plain DataWait => data::wait;
    bare DataHash => data::hash;
    stream LogTail => log::tail;
    bare LogVerify => log::verify;
    events LogRepair => log::repair;
    bare LogSalvage => log::salvage;
    bare AlarmList => alarm::list;
    plain AlarmExport => alarm::export;
    plain AlarmCheck => alarm::check;
    plain AppGrant => app::grant;
    plain AppConnect => app::connect;
    bare AppList => app::list;
    plain AppRevoke => app::revoke;
    plain AppInstall => app::install;
    plain AppUninstall => app::uninstall;
    stream SitePublish => rhizome_site::publish;
    bare SiteList => rhizome_site::list;
    plain SiteHistory => rhizome_site::history;
    plain SiteRollback => rhizome_site::rollback;
    plain SiteUnpublish => rhizome_site::unpublish;
    stream SiteClone => rhizome_site::clone;
    bare AdminSiteList => rhizome_site::admin::list;
    plain AdminSiteTakedown => rhizome_site::admin::takedown;
    plain AdminSiteRestore => rhizome_site::admin::restore;
    plain AdminSiteDelete => rhizome_site::admin::delete;
    plain GatewayTokenCreate => rhizome_gateway::tenant::create_token;
    plain GatewayTokenList => rhizome_gateway::tenant::list_tokens;
    plain GatewayTokenRevoke => rhizome_gateway::tenant::revoke_token;
    plain MirrorInvite => rhizome_gateway::tenant::invite_mirror;
    plain MirrorList => rhizome_gateway::tenant::list_mirrors;
    plain MirrorRemove => rhizome_gateway::tenant::remove_mirror;
    plain MirrorCache => rhizome_gateway::tenant::set_cache;
    plain AdminMirrorInvite => rhizome_gateway::operator::invite;
    plain AdminMirrorList => rhizome_gateway::operator::list;
    plain AdminMirrorRemove => rhizome_gateway::operator::remove;
    plain AdminMirrorRequire => rhizome_gateway::operator::require;
    plain DataRestore => data::restore;
    plain DataVersion => data::version;
    plain DataSave => rhizome_sharing::draft::save;
    plain TextRead => text::read;
    plain TextEdit => text::edit;
    plain ListRead => list::read;
    plain ListEdit => list::edit;
    plain ConflictList => conflict::list;
    plain ConflictResolve => conflict::resolve;
    plain SchemaAdd => schema::add;
    bare SchemaList => schema::list;
    plain StreamEmit => events::emit;
    plain StreamRead => events::read;
    plain CacheRead => events::read_cache;
    plain CacheWrite => events::write_cache;
    plain ReducerAdd => reducer::add;
    bare ReducerList => reducer::list;
    plain ReducerGet => reducer::get;
    stream ReducerWatch => reducer::watch;
    plain ReducerVerify => reducer::verify;
    plain ReducerCompact => reducer::compact;
    plain ReducerRemove => reducer::remove;
    plain ReducerDecode => reducer::decode_states;
    plain QuarantineList => review::list;
    plain QuarantineShow => review::show;
    plain QuarantineAccept => review::accept;
    plain QuarantineDiscard => review::discard;
    bare SnapshotCreate => rhizome_node::snapshot::create;
    bare SnapshotList => rhizome_node::snapshot::list;
    plain SnapshotVerify => rhizome_node::snapshot::verify;
    plain SnapshotExport => rhizome_enroll::backup::export;
    plain SnapshotPrune => rhizome_node::snapshot::retention::prune;
    stream BackupCreate => rhizome_enroll::backup::create;
    stream BackupVerify => rhizome_enroll::backup::verify;
    stream BackupSchedule => rhizome_enroll::backup::schedule::set;
    bare BackupUnschedule => rhizome_enroll::backup::schedule::remove;
    bare BackupList => rhizome_enroll::backup::schedule::list;
    stream PinAdd => rhizome_pinning::add;
    bare PinList => rhizome_pinning::list;
    stream PinSync => rhizome_pinning::sync;
    stream PinVerify => rhizome_pinning::verify;
    plain PinRemove => rhizome_pinning::remove;
    stream PinExport => rhizome_pinning::export;
    bare RecoveryKit => rhizome_enroll::recovery::kit;
    plain RecoveryConfirm => rhizome_enroll::recovery::confirm;
    stream RecoveryTest => rhizome_enroll::recovery::test;
    stream RecoveryRestore => rhizome_enroll::recovery::restore;
    plain ImportPlan => rhizome_node::documents::import::plan;
    stream ImportApply => rhizome_node::documents::import::apply;
    plain ImportUndo => rhizome_node::documents::import::undo;
    bare ImportList => rhizome_node::documents::import::list;
    plain ImportPreview => rhizome_node::documents::import::preview;
    stream ImportRun => rhizome_node::documents::import::run;
    stream FileSave => rhizome_node::documents::attachments::save;
    plain FileStore => rhizome_node::documents::attachments::store;
    plain FileMend => rhizome_node::documents::attachments::mend;
}

/// Answers the method called `name`. An app's request is confined to its grant here, so that no
/// transport can omit the check. A panic fails only this request.
pub fn answer(caller: Caller, name: &str, body: Bytes) -> BoxFuture<'_, Reply> {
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
        Ok(unread) => return Box::pin(perform(caller, name, body)).await.stale(name, unread),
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

async fn call<M, A>(
    caller: Caller,
    body: Bytes,
    ask: impl FnOnce(Caller, M::Request) -> A + Send,
) -> Reply
where
    M: Method,
    M::Request: Send,
    A: Future<Output = Result<M::Answer, ApiError>> + Send,
{
    let request = match request_of::<M>(&body) {
        Ok(request) => request,
        Err(error) => return Reply::refusal(M::NAME, &error),
    };
    drop(body);
    // Before, for the last documents may come while the answer is made.
    let is_half_there = M::NAME.starts_with("data.") && is_half_restored(&caller);
    let warnings = Vec::from_iter(is_half_there.then(|| HALF_RESTORED.to_owned()));
    let may_lack =
        |error: &ApiError| matches!(error.code, ErrorCode::NotFound | ErrorCode::Unavailable);
    match ask(caller, request).instrument(span::<M>()).await {
        Ok(answer) => Reply::envelope(Envelope::answer::<M>(answer, warnings)),
        Err(error) if is_half_there && may_lack(&error) => {
            Reply::refusal(M::NAME, &error.hint(HALF_RESTORED))
        }
        Err(error) => Reply::refusal(M::NAME, &error),
    }
}

/// Said with all that is asked of documents meanwhile: some of them must not pass for all.
const HALF_RESTORED: &str =
    "the restore is unfinished and documents may be missing; repeat rhizome recovery restore";

fn is_half_restored(caller: &Caller) -> bool {
    caller.identity().is_ok_and(|identity| identity.is_half_restored())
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
    fn every_method_of_the_contract_is_answered() {
        assert_eq!(ANSWERED, METHOD_NAMES);
    }

    #[test]
    fn an_unknown_method_names_one_of_its_noun() {
        assert!(unknown("data.fly").message.contains("`data.ls`"));
        assert!(!unknown("fly").message.contains("related method"));
    }
}

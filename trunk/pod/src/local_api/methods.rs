//! The methods of the local API: one line each in a table, which names the function that answers.
//!
//! Most nouns have a module here that is called like them; `process` has `pod.*`, and `watch` is
//! `data.watch`. Linking devices, snapshots, recovery, imports and files are answered where the
//! work is done: in `linking`, `snapshot`, `recovery` and `documents`.
//!
//! A method takes its request and returns its answer or an error that says what to do; how both
//! travel is `local_api`'s and `streams`'s.

mod admin;
mod alarm;
pub mod app;
mod cluster;
mod conflict;
mod data;
mod device;
mod doctor;
mod identity;
mod list;
mod log;
mod peer;
mod process;
pub mod quarantine;
mod status;
mod text;
mod text_or_list;
mod watch;

use crate::local_api::streams;
use crate::local_api::{envelope, refuse, request_of, span};
use crate::pod::Pod;
use axum::body::Bytes;
use axum::response::Response;
use futures_util::FutureExt;
use rhizome_api as api;
use rhizome_api::{ApiError, Envelope, ErrorCode, METHOD_NAMES, Method, Problem};
use std::future::Future;
use std::panic::AssertUnwindSafe;
use tracing::Instrument;

/// Binds names to functions. `plain` takes pod and request, `bare` the pod alone, `stream` also the
/// sender of events, `events` the pod and the sender.
macro_rules! table {
    ($($form:ident $marker:ident => $function:path;)*) => {
        async fn perform(pod: Pod, name: &str, body: Bytes) -> Response {
            match name {
                $(<api::$marker as Method>::NAME => {
                    table!(@$form $marker, $function, pod, body)
                })*
                name => refuse(name, &unknown(name)),
            }
        }

        /// What is answered here.
        #[cfg(test)]
        const ANSWERED: &[&str] = &[$(<api::$marker as Method>::NAME),*];
    };
    (@plain $marker:ident, $function:path, $pod:ident, $body:ident) => {
        Box::pin(call::<api::$marker, _>($pod, $body, |pod, request| async move {
            $function(&pod, request).await
        })).await
    };
    (@bare $marker:ident, $function:path, $pod:ident, $body:ident) => {
        Box::pin(call::<api::$marker, _>($pod, $body, |pod, _| async move {
            $function(&pod).await
        })).await
    };
    (@stream $marker:ident, $function:path, $pod:ident, $body:ident) => {
        match request_of::<api::$marker>(&$body) {
            Ok(request) => streams::start::<api::$marker, _>($pod.clone(), |events| async move {
                $function(&$pod, request, events).await
            }),
            Err(error) => refuse(<api::$marker as Method>::NAME, &error),
        }
    };
    (@events $marker:ident, $function:path, $pod:ident, $body:ident) => {
        match request_of::<api::$marker>(&$body) {
            Ok(_) => streams::start::<api::$marker, _>($pod.clone(), |events| async move {
                $function(&$pod, events).await
            }),
            Err(error) => refuse(<api::$marker as Method>::NAME, &error),
        }
    };
}

table! {
    bare Status => status::status;
    plain Doctor => doctor::doctor;
    bare PodPing => process::ping;
    bare PodStop => process::stop;
    plain IdentityCreate => identity::create;
    bare IdentityList => identity::list;
    bare IdentityCurrent => identity::current;
    plain IdentityUse => identity::choose;
    plain IdentityRename => identity::rename;
    bare DeviceList => device::list;
    events DeviceLink => crate::linking::start_link;
    plain DeviceLinkConfirm => crate::linking::confirm;
    bare DeviceLinkCancel => crate::linking::cancel;
    stream DeviceJoin => crate::linking::join;
    plain DeviceRename => device::rename;
    plain DeviceAway => device::away;
    plain DeviceKeep => device::keep;
    plain DeviceLost => device::lost;
    plain ClusterReform => cluster::reform;
    plain PeerAdd => peer::add;
    bare PeerList => peer::list;
    plain PeerTest => peer::test;
    plain InviteCreate => admin::invite;
    bare InviteList => admin::invitations;
    plain InviteRevoke => admin::uninvite;
    bare TenantList => admin::tenants;
    plain TenantQuota => admin::quota;
    plain TenantRename => admin::rename;
    plain TenantRemove => admin::remove;
    plain TenantRestore => admin::restore;
    plain DataLs => data::ls;
    plain DataDeleted => data::deleted;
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
    plain DataSettle => data::settle;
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
    plain DataRestore => data::restore;
    plain TextRead => text::read;
    plain TextEdit => text::edit;
    plain ListRead => list::read;
    plain ListEdit => list::edit;
    plain ConflictList => conflict::list;
    plain ConflictResolve => conflict::resolve;
    plain QuarantineList => quarantine::list;
    plain QuarantineShow => quarantine::show;
    plain QuarantineAccept => quarantine::accept;
    plain QuarantineDiscard => quarantine::discard;
    bare SnapshotCreate => crate::snapshot::create;
    bare SnapshotList => crate::snapshot::list;
    plain SnapshotVerify => crate::snapshot::verify;
    plain SnapshotExport => crate::snapshot::backup::export;
    plain SnapshotPrune => crate::snapshot::retention::prune;
    bare RecoveryKit => crate::recovery::kit;
    plain RecoveryConfirm => crate::recovery::confirm;
    stream RecoveryTest => crate::recovery::test;
    stream RecoveryRestore => crate::recovery::restore;
    plain ImportPlan => crate::documents::import::plan;
    stream ImportApply => crate::documents::import::apply;
    plain ImportUndo => crate::documents::import::undo;
    bare ImportList => crate::documents::import::list;
    stream FileSave => crate::documents::attachments::save;
    plain FileStore => crate::documents::attachments::store;
    plain FileMend => crate::documents::attachments::mend;
}

/// Answers the method called `name`. A bug in one answer ends that answer and nothing else.
pub async fn answer(pod: Pod, name: &str, body: Bytes) -> Response {
    let answered = AssertUnwindSafe(perform(pod, name, body)).catch_unwind().await;
    answered.unwrap_or_else(|_| {
        let message = "the pod has a bug here; `run/pod.log` in its folder says where";
        refuse(name, &ApiError::new(Problem::INTERNAL, message))
    })
}

async fn call<M, A>(
    pod: Pod,
    body: Bytes,
    ask: impl FnOnce(Pod, M::Request) -> A + Send,
) -> Response
where
    M: Method,
    M::Request: Send,
    A: Future<Output = Result<M::Answer, ApiError>> + Send,
{
    let request = match request_of::<M>(&body) {
        Ok(request) => request,
        Err(error) => return refuse(M::NAME, &error),
    };
    drop(body);
    // Before, for the last documents may come while the answer is made.
    let is_half_there = M::NAME.starts_with("data.") && is_half_restored(&pod);
    let warnings = Vec::from_iter(is_half_there.then(|| HALF_RESTORED.to_owned()));
    let may_lack =
        |error: &ApiError| matches!(error.code, ErrorCode::NotFound | ErrorCode::Unavailable);
    match ask(pod, request).instrument(span::<M>()).await {
        Ok(answer) => envelope(&Envelope::answer::<M>(answer, warnings)),
        Err(error) if is_half_there && may_lack(&error) => {
            refuse(M::NAME, &error.hint(HALF_RESTORED))
        }
        Err(error) => refuse(M::NAME, &error),
    }
}

/// Said with all that is asked of documents meanwhile: some of them must not pass for all.
const HALF_RESTORED: &str =
    "rhizome recovery restore, as before: it has not ended, and documents may be missing";

fn is_half_restored(pod: &Pod) -> bool {
    pod.current().is_ok_and(|identity| identity.is_half_restored())
}

/// What somebody is told who asks for a method that there is not.
pub fn unknown(name: &str) -> ApiError {
    let near = METHOD_NAMES.iter().find(|known| {
        let noun = |name: &str| name.split('.').next().unwrap_or_default().to_owned();
        noun(known) == noun(name)
    });
    let like = near.map(|near| format!("; there is `{near}`, for example")).unwrap_or_default();
    let message = format!("this pod has no method `{name}`{like}");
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
        assert!(!unknown("fly").message.contains("there is"));
    }
}

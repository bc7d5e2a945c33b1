//! `link.list` and `link.revoke`.

use super::activity::Activity;
use super::client::Client;
use super::list::Mode;
use super::plan::Plan;
use super::reconcile::fault;
use super::record::{self, Record};
use super::removals::Removals;
use super::source::{Current, Holders};
use crate::protocol::{Request, Status};
use futures_util::future::join_all;
use rhizome_api::link::{Link, LinkIdRequest, LinkState, LinksAnswer};
use rhizome_api::{ApiError, Problem};
use rhizome_handlers::outgoing::Catalog;
use rhizome_home::clock;
use rhizome_identity::DeviceId;
use rhizome_node::{Caller, Identity, Node};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout, timeout_at};

const HOST_GONE: &str = "its cloud peer was removed";

/// How long an expired link stays in the list.
const LISTED_MS: u64 = 30 * 24 * 60 * 60 * 1000;

/// How long a user waits for a host, also behind an upload.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) async fn in_time<T>(
    client: &Client,
    request: impl Future<Output = Result<T, ApiError>>,
) -> Result<T, ApiError> {
    timeout(RESPONSE_TIMEOUT, request).await.map_err(|_| client.unreachable())?
}

pub(crate) async fn list(caller: &Caller) -> Result<LinksAnswer, ApiError> {
    let (node, identity) = (caller.node(), caller.person()?);
    let (clients, mut answer) = (Client::all(node, &identity).await?, LinksAnswer::default());
    let listed = join_all(clients.iter().map(|client| in_time(client, client.list()))).await;
    let (mut statuses, mut responded) = (Vec::new(), Vec::new());
    for (client, result) in clients.iter().zip(listed) {
        match result {
            Ok(found) => {
                statuses.extend(found);
                responded.push(client.id());
            }
            Err(_) => answer.unreachable.push(client.name.clone()),
        }
    }
    let (removals, mut catalog) = (Removals::of(&identity).await?, Catalog::default());
    let (activity, deadline) = (node.state::<Activity>(), Instant::now() + RESPONSE_TIMEOUT);
    for record in Record::all(&identity)? {
        let status = statuses.iter().position(|it| it.id == record.id);
        let status = status.map(|at| statuses.swap_remove(at));
        let client = clients.iter().find(|client| client.id() == record.host);
        let is_live = client.is_some();
        let is_old = record.expires_ms.saturating_add(LISTED_MS) < clock::now_ms();
        let is_gone = responded.contains(&record.host) || record.deleted || !is_live;
        if status.is_none() && (is_old || (record.revoked && is_gone)) {
            continue;
        }
        let is_lost = responded.contains(&record.host);
        let absent = if is_lost { LinkState::Lost } else { LinkState::Unknown };
        if let Some(fault) = fault(&record, status.as_ref()).filter(|_| is_lost)
            && !activity.is_creating(&record.id)
        {
            activity.faults.set(&record.id, Some(fault));
            activity.announce();
        }
        let mut link = record.describe(status, absent, removals.expose(&record));
        let needs_host = record.list.is_none() && !responded.contains(&record.host);
        if let Some(client) = client.filter(|_| !needs_host) {
            // A source that cannot be read has a notice from the upkeep.
            let compared = Box::pin(has_changes(client, &record, &mut catalog));
            link.has_changes = matches!(timeout_at(deadline, compared).await, Ok(Ok(true)));
        }
        let Activity { failures, shortfalls, omissions, .. } = activity;
        let notice = [failures, shortfalls, omissions].iter().find_map(|it| it.get(&record.id));
        link.reason = link.reason.or((!is_live).then(|| HOST_GONE.to_owned())).or(notice);
        answer.links.push(link);
    }
    // Their records have not arrived, or are newer than a restored backup.
    answer.links.extend(statuses.into_iter().map(Status::describe));
    answer.links.sort_by_key(|link| std::cmp::Reverse(link.created_ms));
    Ok(answer)
}

async fn has_changes(
    client: &Client,
    record: &Record,
    catalog: &mut Catalog,
) -> Result<bool, ApiError> {
    let waits = matches!(record.mode(), Mode::Fixed | Mode::Text);
    if !waits || record.is_legacy() || record.has_ended() {
        return Ok(false);
    }
    let holders = Holders::open(client, record.space.as_deref(), &record.source).await?;
    let current = &Current::read(holders, record, catalog).await?;
    Plan { client, record, current, is_frozen: false, is_damaged: false }.has_changes().await
}

pub(crate) async fn revoke(caller: &Caller, request: LinkIdRequest) -> Result<Link, ApiError> {
    let (node, identity, prefix) = (caller.node(), caller.person()?, request.id.as_str());
    let (clients, mut records) = (Client::all(node, &identity).await?, Record::all(&identity)?);
    records.retain(|record| !prefix.is_empty() && record.id.as_str().starts_with(prefix));
    let record = match &mut records[..] {
        [] => return revoke_unrecorded(&clients, prefix).await,
        [record] => record,
        _ => return Err(ambiguous(prefix)),
    };
    record.mark_revoked(&identity).await?;
    let result = match clients.iter().find(|client| client.id() == record.host) {
        Some(client) => withdraw(client, record).await.map_err(|error| error.message),
        None if record.deleted || record.is_expired() => Ok(()),
        None => {
            let message = format!("the link may work until it expires: {HOST_GONE}");
            let hint = "ask that host's operator to disable it";
            return Err(ApiError::new(Problem::PEER_UNREACHABLE, message).hint(hint));
        }
    };
    node.state::<Activity>().announce();
    let link = record.describe(None, LinkState::Revoking, false);
    Ok(Link { reason: result.err().filter(|_| link.state == LinkState::Revoking), ..link })
}

/// Revokes the links on a cloud peer, if it is connected.
pub(crate) async fn revoke_all(
    node: &Node,
    identity: &Arc<Identity>,
    host: DeviceId,
) -> Result<(), ApiError> {
    let mut records = Record::all(identity)?;
    records.retain(|it| it.host == host.to_string() && !it.deleted && !it.is_expired());
    if records.is_empty() || identity.link(&host).is_none() {
        return Ok(());
    }
    let client = Client::choose(node, identity, Some(&host.to_string())).await?;
    for mut record in records {
        // Marked afterwards, so that status still names a link that the host did not end.
        withdraw(&client, &mut record).await?;
        record.mark_revoked(identity).await?;
    }
    Ok(())
}

/// Has the host delete a revoked link, and records that it did.
pub(super) async fn withdraw(client: &Client, record: &mut Record) -> Result<(), ApiError> {
    let request = Request::Revoke { id: record.id.clone() };
    in_time(client, client.call::<()>(&request, &[])).await?;
    record.mark_deleted(&client.identity).await
}

/// Without a record, nothing could finish later, so an unreachable host is an error.
async fn revoke_unrecorded(clients: &[Client], prefix: &str) -> Result<Link, ApiError> {
    let mut found = Vec::new();
    for client in clients.iter().filter(|_| !prefix.is_empty()) {
        let statuses = in_time(client, client.list()).await?.into_iter();
        let matching = statuses.filter(|status| status.id.as_str().starts_with(prefix));
        found.extend(matching.map(|status| (client, status)));
    }
    let (client, status) = match &found[..] {
        [] => return Err(crate::unknown(prefix).hint("rhizome link list")),
        [only] => only.clone(),
        _ => return Err(ambiguous(prefix)),
    };
    // Otherwise a pod that has the record would take the link for lost.
    record::mark_revoked(&client.identity, &status.id).await?;
    in_time(client, client.call::<()>(&Request::Revoke { id: status.id.clone() }, &[])).await?;
    Ok(Link { state: LinkState::Revoked, stored_bytes: 0, ..status.describe() })
}

pub(super) fn ambiguous(prefix: &str) -> ApiError {
    let message = format!("several links have an id that starts with `{prefix}`");
    ApiError::new(Problem::USAGE, message).hint("rhizome link list")
}

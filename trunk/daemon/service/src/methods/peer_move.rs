//! `peer.move`: enrolls a new cloud peer, copies everything to it, and removes the old one.

use super::device;
use super::peer::stays_on;
use rhizome_api::device::LostRequest;
use rhizome_api::peer::{PeerMoveEvent, PeerMoveRequest, PeerMoved};
use rhizome_api::safety::PATHS_MAX;
use rhizome_api::{ApiError, DeviceKind, Problem, word};
use rhizome_enroll::add_host;
use rhizome_enroll::move_host::{Transfer, connected};
use rhizome_handlers::contacts::move_handle;
use rhizome_home::addresses_of;
use rhizome_identity::DeviceId;
use rhizome_node::file_cache::corrupt_files;
use rhizome_node::holdings::SPACE;
use rhizome_node::identity::facts::{Facts, Member};
use rhizome_node::identity::membership::{may_remove_alone, only_admins, parse_kit};
use rhizome_node::{Caller, Identity, Node, PodError, api_error};
use rhizome_replica::{Command, Replica};
use std::time::Duration;
use tokio::sync::{Mutex, mpsc};
use tokio::time::timeout;

const HANDOVER_ATTEMPTS: u32 = 30;
const HANDOVER_INTERVAL: Duration = Duration::from_secs(2);

/// Two moves at once could remove each other's destination.
static RUNNING: Mutex<()> = Mutex::const_new(());

pub async fn run(
    caller: &Caller,
    request: PeerMoveRequest,
    progress: mpsc::Sender<PeerMoveEvent>,
) -> Result<PeerMoved, ApiError> {
    let _alone = RUNNING.lock().await;
    let identity = caller.identity()?;
    let address = add_host::parse(&request.address)?.addresses.swap_remove(0);
    let old = source(&Facts::of(&identity).await?, request.from.as_deref(), &address)?;
    check_ready(&identity, &old, &request).await?;
    check_forced(&corrupt(caller.node(), &identity, &old).await?, request.force)?;
    let (new, addresses) = enroll(caller, &request).await?;
    if new == old.id {
        let message = format!("the invitation is for {}, which you already use", old.name);
        return Err(ApiError::new(Problem::PRECONDITION, message).hint("rhizome peer list"));
    }
    let (node, identity, addresses, progress) = (caller.node(), &identity, &addresses, &progress);
    let transfer = Transfer { node, identity, old: old.id, new, addresses, progress };
    let moving = async {
        let moved = copy(&transfer, &old, &request).await?;
        let _ = progress.send(PeerMoveEvent::Removing).await;
        let facts = hand_over(identity, old.id).await?;
        let (device, confirm) = (old.id.to_string(), Some(old.name.clone()));
        let removal = LostRequest { device, confirm, words: request.words, dry_run: false };
        device::lost(caller, removal).await?;
        let offline = facts.others().filter(|it| it.trusted && !facts.is_connected(&it.id));
        let offline_devices = offline.map(|it| it.name.clone()).collect();
        let (from, to) = (old.name.clone(), facts.name(&new));
        Ok(PeerMoved { from, to, address, offline_devices, ..moved })
    };
    Box::pin(moving).await.map_err(|mut error: ApiError| {
        error.message = format!("{} was not removed: {}", old.name, error.message);
        error.hint.get_or_insert_with(|| "repeat the command to resume".to_owned());
        error
    })
}

/// The peer to leave. The destination of an interrupted move has the `target` address or none.
fn source(facts: &Facts, from: Option<&str>, target: &str) -> Result<Member, ApiError> {
    let is_elsewhere = |host: &&Member| {
        let addresses = addresses_of(&facts.meta, &host.id);
        !addresses.is_empty() && !addresses.iter().any(|address| address == target)
    };
    let mut hosts = match from {
        Some(name) => vec![facts.find(name)?],
        None => facts.others().filter(is_elsewhere).collect(),
    };
    hosts.retain(|host| host.kind == DeviceKind::CloudPeer);
    let (problem, message) = match (hosts.as_slice(), from) {
        ([host], _) => return Ok((*host).clone()),
        (_, Some(name)) => (Problem::USAGE, format!("`{name}` is not a cloud peer")),
        ([], None) => (Problem::PRECONDITION, "there is no other cloud peer to move from".into()),
        _ => (Problem::USAGE, "there are several cloud peers; choose one with --from".into()),
    };
    Err(ApiError::new(problem, message).hint("rhizome peer list"))
}

/// The checks that can fail before the invitation is spent.
async fn check_ready(
    identity: &Identity,
    old: &Member,
    request: &PeerMoveRequest,
) -> Result<(), ApiError> {
    if identity.is_space() {
        let error = ApiError::new(Problem::USAGE, "only an identity can change its provider");
        return Err(error.hint("rhizome space host SPACE"));
    }
    rhizome_node::snapshot::refuse_half_restored(identity)?;
    only_admins(identity).await?;
    match &request.words {
        Some(words) => drop(parse_kit(words)?),
        None => {
            let alone = may_remove_alone(identity, old.id).await?;
            alone.map_err(|error| error.hint("add --words-file FILE"))?;
        }
    }
    connected(identity, &[old.id]).await.map_err(|error| {
        let remove = format!("rhizome peer remove {}", word(&old.name));
        error.hint(format!("if it is gone for good: rhizome peer add INVITATION, then {remove}"))
    })
}

/// Runs in a task, because an enrollment must finish even if the caller disconnects.
async fn enroll(
    caller: &Caller,
    request: &PeerMoveRequest,
) -> Result<(DeviceId, Vec<String>), ApiError> {
    let (caller, request) = (caller.clone(), request.clone());
    let task = caller
        .node()
        .tasks()
        .spawn(async move { add_host::enroll_only(&caller, &request.address).await });
    task.await.map_err(|error| api_error::internal(&error))?.ok_or(PodError::Closing)?
}

async fn copy(
    transfer: &Transfer<'_>,
    old: &Member,
    request: &PeerMoveRequest,
) -> Result<PeerMoved, ApiError> {
    let (mut left_behind, force) = (Vec::new(), request.force);
    if !transfer.run().await? {
        left_behind.push("history from before the new peer's first checkpoint".to_owned());
    }
    left_behind.extend(corrupt(transfer.node, transfer.identity, old).await?);
    let spaces = rhizome_sharing::move_spaces(transfer, force).await?;
    left_behind.extend(spaces.failures);
    let platform = rhizome_sharing::platform(transfer.node, transfer.identity);
    let handle = move_handle(platform, (transfer.old, transfer.new), force).await;
    let handle = handle.unwrap_or_else(|error| {
        left_behind.push(format!("your handle did not move: {}", error.message));
        None
    });
    for hook in transfer.node.hooks() {
        let words = request.words.as_ref();
        let left = hook.leaving_host(transfer.node, transfer.identity, old.id, words).await;
        left_behind.extend(left.err().map(|error| error.message));
    }
    // Spaces that another member sponsors do not depend on this account, so they stop no move.
    let holdings = transfer.node.holdings(transfer.identity).await;
    let (unmoved_spaces, others): (Vec<_>, Vec<_>) =
        holdings.iter().partition(|holding| holding.kind() == SPACE);
    left_behind.extend(others.into_iter().filter_map(|holding| stays_on(holding, old)));
    check_forced(&left_behind, force)?;
    left_behind.extend(unmoved_spaces.into_iter().filter_map(|holding| stays_on(holding, old)));
    Ok(PeerMoved { spaces: spaces.moved, handle, left_behind, ..PeerMoved::default() })
}

fn check_forced(left_behind: &[String], force: bool) -> Result<(), ApiError> {
    if left_behind.is_empty() || force {
        return Ok(());
    }
    let error = ApiError::new(Problem::MOVE_INCOMPLETE, "some things would stay behind");
    let hint = "resolve them and repeat the command, or add --force to leave them";
    Err(ApiError { causes: left_behind.to_vec(), ..error }.hint(hint))
}

/// One line for each file whose only copy is corrupt, in the identity or in a space on `old`.
async fn corrupt(node: &Node, identity: &Identity, old: &Member) -> Result<Vec<String>, ApiError> {
    let mut names = corrupt_files(identity).await?;
    for holding in node.holdings(identity).await {
        if let Some(space) = holding.replica().filter(|_| holding.host() == Some(old.id)) {
            for name in corrupt_files(space).await? {
                names.push(format!("{}/{name}", holding.name()));
            }
        }
    }
    let line = |name: &String| format!("{name} is corrupt, and has no other copy");
    let mut lines = Vec::from_iter(names.iter().take(PATHS_MAX).map(line));
    if names.len() > PATHS_MAX {
        lines.push(format!("{} more are corrupt", names.len() - PATHS_MAX));
    }
    Ok(lines)
}

/// Takes the old peer's vote away. Removing a sole voter would take a reform instead, which can
/// void changes that it confirmed a moment ago.
async fn hand_over(identity: &Identity, old: DeviceId) -> Result<Facts, ApiError> {
    let is_done = move |replica: &Replica| {
        let states = [replica.control().state(), replica.control().committed_state()];
        states.iter().all(|state| !state.voters().contains(&old)) && replica.is_current()
    };
    for _ in 0..HANDOVER_ATTEMPTS {
        if Facts::of(identity).await?.voters.contains(&old) {
            let (present, full) = (identity.connections().devices(), [old].into());
            let (unheard, policy) = Default::default();
            identity.handle.command(Command::PlanVoters { present, full, unheard, policy }).await?;
        }
        if let Ok(done) = timeout(HANDOVER_INTERVAL, identity.handle.until(is_done)).await {
            done?;
            return Facts::of(identity).await;
        }
    }
    let error = ApiError::new(Problem::MOVE_INCOMPLETE, "it has not handed over its vote");
    Err(error.hint("check rhizome status, then repeat the command"))
}

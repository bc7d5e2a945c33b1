//! Bringing an identity back on a machine that has nothing but the words.
//!
//! What was fetched is durable, so an interrupted restore goes on where it was.

use super::attachments::{add_attachments, await_attachments};
use super::backup_check::{check_backup, no_checkpoint};
use super::catch_up::catch_up_with;
use super::checkpoint::read_checkpoint;
use super::copies::Found;
use super::folder::{
    NO_CHECKPOINT, earlier_device, has_begun, has_more, prepare, removed_here, without_others,
};
use super::guided::{self, Loss};
use super::isolation::Isolation;
use super::kit_keys;
use super::lost_devices::{back, recall, removed, retire};
use super::source::Source;
use super::{apart, deletions, partial, space_check, spaces};
use crate::{listing, unconfirmed};
use rhizome_api::identity::Identity as ApiIdentity;
use rhizome_api::recovery::{RestoreAnswer, RestoreEvent, RestoreRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, Cid};
use rhizome_cluster::Certificate;
use rhizome_engine::Checkpoint;
use rhizome_home::clock;
use rhizome_home::platform;
use rhizome_identity::{ControlRecord, DeviceId, IdentityId, RecoveryKit};
use rhizome_node::Caller;
use rhizome_node::Node;
use rhizome_node::api_error;
use rhizome_node::device_kind;
use rhizome_node::documents::quarantine::review;
use rhizome_node::documents::totals::{Totals, newest_ms};
use rhizome_node::file_cache::missing_originals;
use rhizome_node::identity::Identity;
use rhizome_node::identity::control::{ignore_superseded, take_copied_records};
use rhizome_node::identity::device::checked_name;
use rhizome_node::identity::device::describe;
use rhizome_node::identity::facts::Facts;
use rhizome_node::identity::membership::parse_kit;
use rhizome_node::order::voters::plan_voters;
use rhizome_replica::{Base, Command, ReplicaKeys, recovery_record};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use tokio::task::block_in_place;

/// How often a host is asked to let this device in: people change who belongs rarely.
const ADMISSIONS_MAX: u32 = 3;

/// How long a preview waits for the backup's hosts. The user has yet to say whether they are lost.
const PREVIEW_WAIT: Duration = Duration::from_secs(2);

/// Brings everything back.
pub async fn restore(
    caller: &Caller,
    request: RestoreRequest,
    events: mpsc::Sender<RestoreEvent>,
) -> Result<RestoreAnswer, ApiError> {
    let node = caller.node();
    request.name.as_deref().map(checked_name).transpose()?;
    guided::check_destination(node, &request)?;
    if let Some(answer) = space_check::check_space_file(&request).await? {
        return Ok(answer);
    }
    let isolates = request.isolate && !request.dry_run;
    let _isolation = isolates.then(|| Isolation::begin(node)).transpose()?;
    let may_go_without = request.file.is_some() && !request.offline;
    let of_host = [Problem::PEER_UNREACHABLE, Problem::PEER_REFUSED, Problem::NOT_CONFIRMED];
    let in_use = node.find_chosen().ok().and_then(|home| home.genesis().ok());
    let (before, is_dry) = (in_use.map(|genesis| genesis.identity_id()), request.dry_run);
    let mut error = match bring_back(node, &request, &events).await {
        Ok((_, answer)) if is_dry => return Ok(answer),
        Ok((id, mut answer)) => {
            // Not before: who stops a restore goes on writing to the identity that was in use.
            node.choose(&id)?;
            guided::finish(node, &id, &request, &events, &mut answer).await?;
            let in_use_before = before.filter(|before| *before != id).map(|id| id.to_string());
            return Ok(RestoreAnswer { in_use_before, ..answer });
        }
        Err(error) => error,
    };
    if may_go_without && of_host.iter().any(|one| one.id == error.id) {
        let better =
            error.hint.take().map(|hint| format!("{hint}; otherwise ")).unwrap_or_default();
        error = error.hint(format!("{better}retry with --offline to restore from the file only"));
    }
    Err(error)
}

async fn bring_back(
    node: &Node,
    request: &RestoreRequest,
    events: &mpsc::Sender<RestoreEvent>,
) -> Result<(IdentityId, RestoreAnswer), ApiError> {
    let started = Instant::now();
    let kit = parse_kit(&request.words)?;
    let (mut source, mut found) = copy(node, &kit, request, events).await?;
    let keys = kit_keys(&kit, &found.control);
    let checkpoint = found.newest(&keys);
    let called = found.name(&keys, checkpoint.as_ref().map(|(_, checkpoint)| checkpoint));
    if request.file.is_none() && !request.incomplete {
        found.distrust_lost(&keys);
    }
    let last_change_ms = checkpoint.as_ref().and_then(|(_, checkpoint)| newest_of(checkpoint));
    let (name, devices) = (called.clone(), found.devices(&keys));
    let _ = events.send(RestoreEvent::Found { name, devices, last_change_ms }).await;
    let me = earlier_device(node, &found);
    let gone = Loss::declare(&mut found, &keys, request, me)?;
    if request.dry_run {
        let answer = look_into(&source, &found, (&kit, called), request, events).await?;
        return Ok((found.control.genesis().identity_id(), answer));
    }
    refuse_less(&found, &keys, request, checkpoint.is_some())?;
    let mut identity = match prepare(node, &kit, &found, &called, request).await {
        Ok(identity) => identity,
        Err(refused) => {
            let identity = add_attachments(node, &mut source, &found, refused).await?;
            let retired = match gone.is_empty() {
                true => Vec::new(),
                false => retire(&identity, &kit, gone, (&found, request)).await?,
            };
            let answer = restored(&identity, &kit, &found, events).await?;
            let file_damaged = source.is_damaged();
            return Ok((identity.id(), RestoreAnswer { retired, file_damaged, ..answer }));
        }
    };
    let takes_reform = apart::takes_reform(&identity, &found).await?;
    let hosts_not_asked = match request.offline {
        true => std::mem::take(&mut found.hosts).into_values().flatten().collect(),
        false => Vec::new(),
    };
    let (mut bytes, mut base) = (0, None);
    // What is here since an earlier attempt began is newer than any checkpoint.
    if !has_begun(&identity).await? {
        let copy = (&mut source, &mut found, request.incomplete);
        (identity, bytes, base) = read_newest_whole(node, identity, copy, &keys, events).await?;
    }
    if base.is_some() {
        // Devices may have been linked or renamed while that was read.
        source.look_again(node, &kit, &mut found).await?;
        take_copied_records(&identity, &found.records).await?;
    }
    let proof =
        found.proofs.iter().find(|proof| base.as_ref().is_some_and(|b| b.seen == proof.seen));
    let ground = base.map(|base| (base, proof.cloned()));
    let record = let_in(node, &identity, &kit, request, (&mut source, &mut found)).await?;
    enter(&identity, record, ground).await?;
    if takes_reform {
        apart::reform_if_alone(&identity, &kit, &found).await?;
    }
    let retired = go_on(&identity, &kit, (&found, gone), request, events).await;
    let retired = if takes_reform { retired.map_err(apart::with_way_out)? } else { retired? };
    let id = identity.id();
    let answer = finish(node, identity, &kit, (source, &found), request, events).await?;
    let took_ms = u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX);
    Ok((id, RestoreAnswer { bytes, retired, hosts_not_asked, took_ms, ..answer }))
}

/// Adds the attachments and spaces, and ends the restore.
async fn finish(
    node: &Node,
    identity: Arc<Identity>,
    kit: &RecoveryKit,
    (mut source, found): (Source, &Found),
    request: &RestoreRequest,
    events: &mpsc::Sender<RestoreEvent>,
) -> Result<RestoreAnswer, ApiError> {
    source.read_attachments(Some(&identity)).await?;
    let keys = kit_keys(kit, &found.control);
    found.loss.save_addresses(&identity)?;
    let lost = found.loss.devices();
    let holdings = Box::pin(spaces::restore(node, &identity, &keys, request, lost, events)).await?;
    identity.home.change_meta(|meta| meta.restoring = None)?;
    let (identity, documents_missing) = partial::settle(node, identity).await?;
    let file = source.file().zip(found.of_backup.as_ref());
    let deleted = block_in_place(|| deletions::find(&identity, file))?;
    let answer = restored(&identity, kit, found, events).await?;
    let attachments_missing = Box::pin(source.count_missing(&identity)).await?;
    Ok(RestoreAnswer {
        attachments_missing,
        holdings,
        deleted,
        documents_missing,
        records_missing: source.records_missing(),
        file_damaged: source.is_damaged(),
        ..answer
    })
}

/// What a dry run says of the identity that is `called` so.
async fn look_into(
    source: &Source,
    found: &Found,
    (kit, called): (&RecoveryKit, String),
    request: &RestoreRequest,
    events: &mpsc::Sender<RestoreEvent>,
) -> Result<RestoreAnswer, ApiError> {
    let identity = ApiIdentity {
        id: found.control.state().identity().to_string(),
        name: called,
        kit_key_id: kit.key_id().to_string(),
        ..ApiIdentity::default()
    };
    let answer = match request.file.as_ref().filter(|_| request.check) {
        Some(path) => {
            let mut tell = |progress| drop(events.try_send(RestoreEvent::Progress(progress)));
            let path = Path::new(path);
            let (answer, found) = check_backup(path, kit, request.incomplete, &mut tell).await?;
            let listing = block_in_place(|| listing::read(path, &kit_keys(kit, &found.control)))?;
            let holdings = space_check::check_spaces(path, &listing).await;
            RestoreAnswer { holdings, ..answer }
        }
        None => RestoreAnswer { file_damaged: source.is_damaged(), ..RestoreAnswer::default() },
    };
    Ok(RestoreAnswer { identity, ..answer })
}

/// Fetches what came after the checkpoint, and goes on without the devices that are gone. Returns
/// their names.
async fn go_on(
    identity: &Arc<Identity>,
    kit: &RecoveryKit,
    (found, mut gone): (&Found, Vec<(DeviceId, String)>),
    request: &RestoreRequest,
    events: &mpsc::Sender<RestoreEvent>,
) -> Result<Vec<String>, ApiError> {
    let takes_less = request.incomplete;
    gone.extend(recall(identity, kit).await?);
    let removed = removed(identity).await?;
    gone.extend(catch_up_with(kit, identity, found, takes_less, events).await?);
    if !takes_less {
        refuse_unread(identity, found).await?;
    }
    unconfirmed::restore(identity, &found.unconfirmed, takes_less).await?;
    gone.extend(back(identity, removed).await?);
    gone.sort();
    gone.dedup();
    if gone.iter().any(|(device, _)| found.is_host(device)) {
        // Once it is removed it sends nothing.
        let facts = Facts::of(identity).await?;
        let totals = block_in_place(|| Totals::of(identity, &facts))?;
        await_attachments(identity, &totals, events).await?;
    }
    let retired = retire(identity, kit, gone, (found, request)).await?;
    plan_voters(identity).await;
    Ok(retired)
}

/// Reads the newest checkpoint of which the copy has all blocks; says how many bytes that were, and
/// where the journal begins then. What a host has of the history makes up for an older one, or
/// none.
async fn read_newest_whole(
    node: &Node,
    mut identity: Arc<Identity>,
    (source, found, incomplete): (&mut Source, &mut Found, bool),
    keys: &ReplicaKeys,
    events: &mpsc::Sender<RestoreEvent>,
) -> Result<(Arc<Identity>, u64, Option<Base>), ApiError> {
    let mut tell = |progress| {
        let _ = events.try_send(RestoreEvent::Progress(progress));
    };
    partial::record(&identity, 0)?;
    while let Some((manifest, checkpoint)) = found.newest(keys) {
        identity = without_others(node, identity, manifest.to_string())?;
        match read_checkpoint(source, found, (manifest, &checkpoint), Some(&identity), &mut tell)
            .await
        {
            Ok(came) => {
                partial::record(&identity, came.missing)?;
                let base = base_of(&identity, found, manifest, &checkpoint).await?;
                return Ok((identity, came.bytes, Some(base)));
            }
            Err(error) if error.id == Problem::DAMAGED.id => {
                let all = found.manifests.clone();
                found.manifests.retain(|(cid, _)| *cid != manifest);
                let before = found.newest(keys).map_or(0, |(_, older)| older.base.seen.i);
                if found.has_history_from(before) {
                    tracing::warn!(%error, %manifest, "skipping an unreadable checkpoint");
                } else if !incomplete {
                    return Err(error.hint("restore the readable documents with --incomplete"));
                } else if source.skips_damage {
                    return Err(error);
                } else {
                    (found.manifests, source.skips_damage) = (all, true);
                }
            }
            Err(error) => return Err(error),
        }
    }
    Ok((without_others(node, identity, NO_CHECKPOINT.to_owned())?, 0, None))
}

/// Refuses a copy that lacks something which another one may have, unless that was asked for.
fn refuse_less(
    found: &Found,
    keys: &ReplicaKeys,
    request: &RestoreRequest,
    has_checkpoint: bool,
) -> Result<(), ApiError> {
    let takes_less = request.incomplete || request.file.is_some();
    if let Some(refused) = found.replaced(keys).filter(|_| !takes_less) {
        return Err(refused);
    }
    if found.host.is_none() && !has_checkpoint {
        return Err(no_checkpoint());
    }
    Ok(())
}

/// Refuses to end without changes that a backup has, and that a reform has gone back on since.
async fn refuse_unread(identity: &Identity, found: &Found) -> Result<(), ApiError> {
    match &found.of_backup {
        Some(unread) if found.is_backup_void() && has_more(unread, identity).await? => {
            let message =
                "the backup contains changes that are not in the identity's current history";
            let hint = "to recover them: rhizome --dir NEW recovery restore --file FILE \
                        --offline, then export there and import here; to skip them: retry with \
                        --incomplete";
            Err(ApiError::new(Problem::PRECONDITION, message).hint(hint))
        }
        _ => Ok(()),
    }
}

/// What is there, once the attachments have come that a host has.
async fn restored(
    identity: &Identity,
    kit: &RecoveryKit,
    found: &Found,
    events: &mpsc::Sender<RestoreEvent>,
) -> Result<RestoreAnswer, ApiError> {
    let meta = identity.home.meta()?;
    let facts = Facts::of(identity).await?;
    // Some came after the checkpoint.
    let totals = block_in_place(|| Totals::of(identity, &facts))?;
    if facts.others().any(|one| found.is_host(&one.id)) {
        await_attachments(identity, &totals, events).await?;
    }
    // One that was retired just now is named only where nobody else could help.
    let mut away: Vec<_> = facts.voters_away().filter(|_| facts.lacks_quorum()).collect();
    let belongs = |voter: &&DeviceId| facts.members.get(voter).is_some_and(|one| one.live);
    if away.iter().any(belongs) {
        away.retain(belongs);
    }
    let waiting_for = away.into_iter().map(|voter| facts.name(voter)).collect();
    Ok(RestoreAnswer {
        identity: ApiIdentity {
            id: identity.id().to_string(),
            name: meta.name,
            current: true,
            kit_key_id: kit.key_id().to_string(),
            kit_confirmed: true,
            kit_here: false,
            locked: false,
        },
        device: Some(describe(identity, identity.handle.device()).await),
        documents: totals.documents,
        unconfirmed: unconfirmed::count(&found.unconfirmed),
        attachments_missing: block_in_place(|| missing_originals(identity, &totals))?.len() as u64,
        set_aside: review::summary(identity, &facts).await?.waiting,
        waiting_for,
        newest_ms: block_in_place(|| newest_ms(identity.handle.index()))?,
        ..RestoreAnswer::default()
    })
}

/// The copy that a request names.
async fn copy(
    node: &Node,
    kit: &RecoveryKit,
    request: &RestoreRequest,
    events: &mpsc::Sender<RestoreEvent>,
) -> Result<(Source, Found), ApiError> {
    match (&request.peer, &request.file) {
        (Some(address), None) => Source::at_host(node, address, kit).await,
        (None, Some(path)) => {
            let (file, mut found) =
                block_in_place(|| Source::in_file(Path::new(path), kit, request.incomplete))?;
            let keys = kit_keys(kit, &found.control);
            Loss::skip_hosts(&mut found, &keys, request);
            let is_preview = request.dry_run && !request.check;
            let limit = if is_preview { PREVIEW_WAIT } else { Duration::MAX };
            Ok(match request.offline {
                true => (file, found),
                false => file.and_later(node, kit, found, limit, events).await,
            })
        }
        _ => {
            let message = "cannot restore: specify either a peer or a backup file";
            Err(ApiError::new(Problem::USAGE, message))
        }
    }
}

/// When something in a checkpoint was changed last.
fn newest_of(checkpoint: &Checkpoint) -> Option<u64> {
    checkpoint.apps.iter().map(|(_, root)| root.newest).max().filter(|ms| *ms > 0)
}

/// Becomes a device of the identity, which begins at the checkpoint whose documents are here.
///
/// Both in one go. What others send from then on is newer than the checkpoint. And whoever reads
/// the segments again finds the admission first, and with it the keys that open the checkpoint.
pub(super) async fn enter(
    identity: &Identity,
    record: Option<ControlRecord>,
    ground: Option<(Base, Option<Certificate>)>,
) -> Result<(), ApiError> {
    let admitted = async {
        let Some(record) = record else { return Ok(()) };
        ignore_superseded(identity.handle.command(Command::Take(Box::new(record))).await)
    };
    let begun = async {
        let Some((base, proof)) = ground else { return Ok(()) };
        identity.handle.begin(base, proof).await.map(drop)
    };
    let (admitted, begun) = tokio::join!(biased; admitted, begun);
    admitted.map_err(|error| ApiError::from_error(Problem::NOT_PERMITTED, &error))?;
    begun.map_err(|error| api_error::internal(&error))
}

/// Has a host let this device in, and returns the record that does. Other devices may tell the host
/// of newer records while this one is made, against which it loses: then it is made anew.
async fn let_in(
    node: &Node,
    identity: &Identity,
    kit: &RecoveryKit,
    request: &RestoreRequest,
    (source, found): (&mut Source, &mut Found),
) -> Result<Option<ControlRecord>, ApiError> {
    let mut tries = 0;
    loop {
        let record = admission(identity, kit, request, found).await?;
        let Some(wanted) = &record else { return Ok(None) };
        tries += 1;
        match source.admit(wanted).await {
            Err(error) if error.id == Problem::PEER_REFUSED.id && tries < ADMISSIONS_MAX => {
                tracing::info!(%error, "fetching the control log from the host again");
                source.look_again(node, kit, found).await?;
                take_copied_records(identity, &found.records).await?;
            }
            admitted => return admitted.map(|()| record),
        }
    }
}

/// The record by which the kit lets this device in, unless that was done. Where a host takes part,
/// it is the host that must know this device: what was taken for certain here without it may lose.
async fn admission(
    identity: &Identity,
    kit: &RecoveryKit,
    request: &RestoreRequest,
    found: &Found,
) -> Result<Option<ControlRecord>, ApiError> {
    let control = match found.host {
        Some(_) => found.control.clone(),
        None => identity.handle.look(|replica, _| replica.control().clone()).await?,
    };
    if control.state().is_live(&identity.handle.device()) {
        return Ok(None);
    }
    if control.state().device(&identity.handle.device()).is_some() {
        return Err(removed_here());
    }
    let device = identity.home.keys()?.device;
    let me = identity.handle.device();
    let called = identity.handle.look(move |replica, _| {
        let here = replica.control().state().device(&me)?;
        replica.keys().open_name(&here.certificate.body().name_sealed)
    });
    // One that meets its host again has a name already.
    let asked = request.name.as_deref().map(|name| name.trim().to_owned());
    let name = asked.or(called.await?).unwrap_or_else(platform::computer_name);
    let device_kind = request.kind.map_or_else(device_kind::guessed, device_kind::from_api);
    let now = (clock::now_ms(), clock::random());
    let record = recovery_record(&control, kit, &device, &name, (device_kind, None), now)
        .map_err(|error| ApiError::from_error(Problem::KIT_OTHER, &error))?;
    Ok(Some(record))
}

/// Where the journal begins whose documents are those of a checkpoint.
async fn base_of(
    identity: &Identity,
    found: &Found,
    manifest: Cid,
    checkpoint: &Checkpoint,
) -> Result<Base, ApiError> {
    let list = found.manifests.iter().filter(|(cid, _)| *cid == manifest);
    let list = list.map(|(cid, bytes)| Block { cid: *cid, bytes: bytes.clone().into_vec() });
    identity.handle.keep(list.collect()).await?;
    Ok(Base { manifest: Some(manifest), ..checkpoint.base.clone() })
}

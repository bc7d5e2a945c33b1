//! Checkpoints: the committed state of all apps as one tree of sealed blocks, kept on cloud peers.
//!
//! A checkpoint is cut once all that was held when it was asked for has taken effect; writing goes
//! on meanwhile. Its manifest lists ciphertext blocks and is signed by this device; where
//! reading starts is sealed inside. What a checkpoint is made of is `trunk/documents/engine`'s.
//!
//! In this folder:
//!
//! - `cutting`: reading, sealing and keeping one, of which no step holds writes up for long
//! - `detached`: one that exists only in a backup
//! - `expired_history`: deleting the history that is older than the retention
//! - `fingerprints`: deleting those of expired file versions when history is forgotten
//! - `health`: warnings about limits and failed automatic checkpoints
//! - `retention`: checkpoints that are cut by themselves, and history that is dropped below them
//! - `setting`: how long history is kept
//! - `source`: streaming the documents of one moment as encrypted blocks
//! - `scheduled_prune`: the stored delay before an automatic prune

mod cutting;
pub mod detached;
pub(crate) mod expired_history;
mod fingerprints;
pub mod health;
pub mod retention;
pub(crate) mod scheduled_prune;
pub mod setting;
mod source;

use crate::Caller;
use crate::api_error;
use crate::identity::Identity;
use crate::identity::device;
use crate::identity::facts::Facts;
use crate::identity::handle::AskError;
use crate::identity::pins::{blocks_of, manifest_bytes};
use crate::peers::connections::ReadyPeer;
use crate::timing::Timing;
use rhizome_api::snapshot::{
    Audit, CreateAnswer, ListAnswer, Snapshot, VerifyAnswer, VerifyRequest,
};
use rhizome_api::{ApiError, Problem};
use rhizome_block::Cid;
use rhizome_block::prolly::{Reader, Root};
use rhizome_cluster::History;
use rhizome_engine::{
    BLOCKS_AT_ONCE, Checkpoint, CheckpointError, DOCUMENTS_MAX, StateHash, supply,
};
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_identity::DeviceId;
use rhizome_log::{ChainPosition, Index, Overlay};
use rhizome_net::Link;
use rhizome_replica::{
    Command, KnownSets, LogStatus, Manifest, PinPurpose, Replica, block_bytes, known_sets,
};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

/// How long a checkpoint waits for connected devices to say that they come to the same documents.
const SEAL_WAIT: Duration = Duration::from_secs(2);

/// How many blocks a holder is asked for: one that lost a tenth is found out in four of five.
const AUDITED_MAX: usize = 16;

/// How long it may take to show them.
const AUDIT_WAIT: Duration = Duration::from_secs(5);

/// And so many round trips more: a line that was idle takes some to get going.
const AUDIT_TRIPS: u32 = 20;

/// Cuts a checkpoint and keeps it; cloud peers fetch it as they connect.
pub async fn create(caller: &Caller) -> Result<CreateAnswer, ApiError> {
    let identity = caller.identity()?;
    // Freeing a full disk starts with a checkpoint.
    let store = &identity.handle.store;
    let _reserve = (store.borrow_reserve(), store.packs().borrow_reserve());
    cut(&identity).await
}

/// Cuts a checkpoint of one identity.
pub async fn cut(identity: &Identity) -> Result<CreateAnswer, ApiError> {
    cut_after(identity, identity.handle.look(|replica, _| replica.status().logs).await?).await
}

/// Creates a checkpoint of the confirmed state without waiting for a quorum, so it works offline.
///
/// # Errors
///
/// Fails if confirmed events have not arrived yet, or the checkpoint cannot be stored.
pub async fn cut_confirmed(identity: &Identity) -> Result<CreateAnswer, ApiError> {
    cut_after(identity, Vec::new()).await
}

async fn cut_after(identity: &Identity, held: Vec<LogStatus>) -> Result<CreateAnswer, ApiError> {
    refuse_half_restored(identity)?;
    let (manifest, checkpoint) = cutting::cut(identity, held.into()).await?;
    identity.checkpoint_failure.set(None);
    tracing::info!(%manifest, documents = checkpoint.documents, "checkpoint");
    retention::count_from_here(identity);
    let unsealed_by = await_seals(identity, checkpoint.base.seen).await?;
    let snapshot = find(identity, Some(manifest.to_string())).await?.0;
    let waiting_for =
        if snapshot.pinned_by.is_empty() { cloud_peers(identity).await } else { Vec::new() };
    Ok(CreateAnswer { snapshot, waiting_for, unsealed_by })
}

/// A checkpoint or a backup of what is half there would pass for the newest and whole.
pub fn refuse_half_restored(identity: &Identity) -> Result<(), ApiError> {
    if identity.home.meta()?.restoring.is_none() {
        return Ok(());
    }
    let half = ApiError::new(Problem::PRECONDITION, "this identity is only partly restored");
    Err(half.hint("repeat rhizome recovery restore to resume"))
}

/// What there is to say of an identity's history, but for what lies on the disk.
pub async fn history(identity: &Identity) -> Result<History, ApiError> {
    let own = identity.handle.device;
    let known = manifests(identity).await?.into_iter().rev();
    let mut known = known.filter(|(_, manifest, ..)| manifest.author == own);
    let newest = known.find_map(|one| one.2.as_ref().ok().cloned().zip(Some(one)));
    let status = identity.handle.look(|replica, _| replica.status()).await;
    let logs = status?.logs;
    let mut history = History::default();
    let mut below = BTreeMap::new();
    if let Some((checkpoint, one)) = newest {
        history.checkpoint_bytes = describe(identity, &one, &[]).await?.bytes;
        let heads = checkpoint.base.logs.into_iter();
        below = heads.filter_map(|log| Some((log.log, log.head?.seq))).collect();
    }
    let above = |log: &LogStatus| {
        log.effective - below.get(&log.log).map_or(0, |seq| *seq.min(&log.effective))
    };
    history.events = logs.iter().map(above).sum();
    let scans = &identity.handle.listeners.barrier.scans;
    history.attached_bytes =
        *block_in_place(|| scans.get("attached bytes", || attached_bytes(identity)))?;
    Ok(history)
}

/// All sets that are known, read without the actor: there is one for each attachment.
fn sets(identity: &Identity) -> Result<KnownSets, ApiError> {
    known_sets(&Overlay::new(identity.handle.index())).map_err(|error| api_error::replica(&error))
}

/// How many bytes of this disk attachments take.
fn attached_bytes(identity: &Identity) -> Result<u64, ApiError> {
    let pins = sets(identity)?.into_values().map(|(manifest, _)| manifest);
    let attached = pins.filter(|manifest| manifest.purpose == PinPurpose::Attachment);
    let blocks = attached.flat_map(|manifest| manifest.blocks).collect();
    block_bytes(identity.handle.index(), &blocks).map_err(|error| api_error::internal(&error))
}

/// Waits until this device has said what the state is at a place, and a moment for others to say
/// it. Returns who did not.
async fn await_seals(identity: &Identity, seen: ChainPosition) -> Result<Vec<String>, ApiError> {
    identity.handle.until(move |replica| !replica.is_sealing(&seen)).await?;
    let connected: BTreeSet<DeviceId> = identity.connections().devices();
    let agreed = identity.handle.until(move |replica| {
        replica.sealed_at(&seen).is_some() && replica.silent_at(&seen).is_disjoint(&connected)
    });
    // Who does not answer is named.
    let _ = tokio::time::timeout(SEAL_WAIT, agreed).await;
    let missing = identity.handle.look(move |replica, _| replica.silent_at(&seen)).await?;
    if !missing.is_empty() {
        // A seal of a later place shows, too, that they need no history below this one.
        identity.handle.command(Command::Seal).await?;
    }
    let mut names = Vec::new();
    for device in missing {
        names.push(device::describe(identity, device).await.name);
    }
    Ok(names)
}

/// What a person is told of a checkpoint that cannot be read.
pub fn unreadable(error: &CheckpointError) -> ApiError {
    let problem = match error {
        CheckpointError::Version { .. } => Problem::FORMAT,
        _ => Problem::DAMAGED,
    };
    ApiError::from_error(problem, error)
}

/// A checkpoint as it is kept: its name, the list of its blocks, where reading starts, who has it.
type Kept = (Cid, Manifest, Result<Checkpoint, CheckpointError>, Vec<String>);

async fn manifests(identity: &Identity) -> Result<Vec<Kept>, ApiError> {
    let sets = block_in_place(|| identity.checkpoint_sets())?.into_iter();
    let mut snapshots =
        BTreeMap::from_iter(sets.map(|(cid, it)| (cid, (it.manifest.clone(), it.holders.clone()))));
    let look = identity.handle.look(move |replica, access| {
        snapshots.retain(|_, (manifest, _)| !replica.is_fenced(&manifest.seen));
        let described = snapshots.into_iter().map(|(cid, (manifest, holders))| {
            let manifest = replica.with_root(access, manifest)?;
            let checkpoint = Checkpoint::open(replica.keys(), &manifest);
            Ok((cid, manifest, checkpoint, holders))
        });
        described.collect::<Result<Vec<_>, _>>()
    });
    let found = look.await.map_err(|error: AskError| api_error::internal(&error))?;
    let found = found.map_err(|error| api_error::replica(&error))?;
    let facts = Facts::of(identity).await?;
    let mut named = Vec::new();
    for (cid, manifest, checkpoint, holders) in found {
        let holders = holders.iter().filter_map(|holder| facts.members.get(holder));
        let names = holders.filter(|one| facts.keeps_copy(one)).map(|one| one.name.clone());
        named.push((cid, manifest, checkpoint, names.collect()));
    }
    named.sort_by_key(|(_, manifest, _, _)| manifest.seen);
    Ok(named)
}

async fn describe(
    identity: &Identity,
    (cid, manifest, checkpoint, pinned_by): &Kept,
    earlier: &[Kept],
) -> Result<Snapshot, ApiError> {
    let known = block_in_place(|| identity.checkpoint_sets())?;
    let known = Vec::from_iter(known.iter().map(|(cid, set)| (*cid, set.is_held)));
    let key = (*cid, Vec::from_iter(earlier.iter().map(|it| it.0)), known);
    let scan = || block_in_place(|| sizes(identity.handle.index(), cid, manifest, earlier));
    let (bytes, new_bytes) = *identity.handle.listeners.barrier.checkpoint_scans.get(key, scan)?;
    let at = checkpoint.as_ref().map_or(manifest.seen, |checkpoint| checkpoint.base.seen);
    let sealed = identity.handle.look(move |replica, _| replica.sealed_at(&at).is_some()).await;
    Ok(Snapshot {
        id: cid.to_string(),
        generation: manifest.seen.g,
        index: manifest.seen.i,
        created_ms: checkpoint.as_ref().map_or(0, |checkpoint| checkpoint.made_ms),
        documents: checkpoint.as_ref().map_or(0, |checkpoint| checkpoint.documents),
        bytes,
        new_bytes,
        sealed: sealed?,
        pinned_by: pinned_by.clone(),
    })
}

/// The local size of a checkpoint with its manifest, and how much of that the previous local
/// checkpoint does not share.
fn sizes(
    index: &dyn Index,
    cid: &Cid,
    manifest: &Manifest,
    earlier: &[Kept],
) -> Result<(u64, u64), ApiError> {
    let own = manifest_bytes(index, cid).unwrap_or(0);
    let size = |blocks: &_| block_bytes(index, blocks).map_err(|error| api_error::replica(&error));
    let mut blocks = BTreeSet::from_iter(blocks_of(index, manifest)?);
    let bytes = own + size(&blocks)?;
    let is_here = |(cid, ..): &&Kept| manifest_bytes(index, cid).is_some();
    let Some((_, before, ..)) = earlier.iter().rfind(is_here) else { return Ok((bytes, bytes)) };
    for shared in blocks_of(index, before)? {
        blocks.remove(&shared);
    }
    Ok((bytes, own + size(&blocks)?))
}

/// The checkpoints that are known.
pub async fn list(caller: &Caller) -> Result<ListAnswer, ApiError> {
    let identity = caller.identity()?;
    let (all, mut snapshots) = (manifests(&identity).await?, Vec::new());
    for (at, one) in all.iter().enumerate() {
        snapshots.push(describe(&identity, one, &all[..at]).await?);
    }
    Ok(ListAnswer { snapshots })
}

/// The last of them.
pub async fn newest(identity: &Identity) -> Result<Option<Snapshot>, ApiError> {
    match manifests(identity).await?.split_last() {
        Some((one, earlier)) => Ok(Some(describe(identity, one, earlier).await?)),
        None => Ok(None),
    }
}

/// A checkpoint by the start of its name, or the newest, and its parts.
pub async fn find(
    identity: &Identity,
    id: Option<String>,
) -> Result<(Snapshot, Manifest, Checkpoint), ApiError> {
    let mut all = manifests(identity).await?;
    let wanted =
        |one: &Kept| id.as_ref().is_none_or(|id| one.0.to_string().starts_with(id.as_str()));
    all.truncate(all.iter().rposition(wanted).map_or(0, |at| at + 1));
    let none = || {
        ApiError::new(Problem::UNKNOWN_NAME, "no such checkpoint").hint("rhizome snapshot create")
    };
    let (cid, manifest, checkpoint, holders) = all.pop().ok_or_else(none)?;
    let checkpoint = checkpoint.map_err(|error| unreadable(&error))?;
    let one = (cid, manifest.clone(), Ok(checkpoint.clone()), holders);
    Ok((describe(identity, &one, &all).await?, manifest, checkpoint))
}

/// Reads a checkpoint whole from the blocks here and derives its state again.
pub async fn verify(caller: &Caller, request: VerifyRequest) -> Result<VerifyAnswer, ApiError> {
    let identity = caller.identity()?;
    let (snapshot, manifest, checkpoint) = find(&identity, request.id).await?;
    let (mut missing, mut elsewhere) = (Vec::new(), 0);
    let is_own = manifest.author == identity.handle.device;
    let belongs_here = is_own && !is_outlived(&identity, &manifest).await?;
    let blocks = block_in_place(|| blocks_of(identity.handle.index(), &manifest))?;
    for cid in &blocks {
        if identity.handle.block(*cid).await?.is_some() {
            continue;
        }
        let stored = block_bytes(identity.handle.index(), &[*cid].into());
        let was_stored = stored.map_err(|error| api_error::internal(&error))? > 0;
        match was_stored || belongs_here {
            true => missing.push(cid.to_string()),
            false => elsewhere += 1,
        }
    }
    let is_here = missing.is_empty() && elsewhere == 0;
    let mut state = StateHash::default();
    if is_here {
        for (_, root) in &checkpoint.apps {
            let mut records = read_all(&identity, *root).await?;
            records.sort();
            for (key, bytes) in &records {
                state.put(key, bytes);
            }
        }
    }
    let holders = audit(&identity, &blocks, &snapshot.pinned_by).await?;
    Ok(VerifyAnswer {
        root_matches: is_here && state.0 == checkpoint.state,
        blocks: blocks.len() as u64,
        missing,
        elsewhere,
        holders,
        snapshot,
    })
}

/// Whether this device has dropped its history up to a later place, and a checkpoint with it.
pub async fn is_outlived(identity: &Identity, manifest: &Manifest) -> Result<bool, ApiError> {
    let base = identity.handle.look(Replica::standing).await?;
    let base = base.map_err(|error| api_error::replica(&error))?;
    Ok(base.is_some_and(|base| manifest.seen < base.seen))
}

/// Asks the connected holders of a checkpoint for some of its blocks, each time for others.
/// An unreachable holder has no result.
async fn audit(
    identity: &Identity,
    all: &[Cid],
    holders: &[String],
) -> Result<Vec<Audit>, ApiError> {
    let (connections, mut devices, mut names) = (identity.connections(), Vec::new(), Vec::new());
    for device in connections.expected() {
        let name = device::describe(identity, device).await.name;
        if holders.contains(&name) && !all.is_empty() {
            devices.push(device);
            names.push(name);
        }
    }
    let (asked, deadline) = (AUDITED_MAX.min(all.len()), Instant::now() + Timing::get().hello);
    let request = |peer| {
        let from = usize::from_le_bytes(clock::random()) % all.len();
        count_held(identity, peer, all.iter().cycle().skip(from).take(asked).copied().collect())
    };
    let responses = connections.ask_each(&devices, deadline, request).await;
    let mut audits = Vec::new();
    for (holder, response) in names.into_iter().zip(responses) {
        match response {
            Ok(had) => audits.push(Audit { holder, asked: asked as u64, had: had? as u64 }),
            Err(reason) => tracing::debug!(%reason, "cannot audit a holder"),
        }
    }
    Ok(audits)
}

/// How many of `blocks` a peer returns. It sends no response for a block that it lacks, so a short
/// count is checked with a second request. Returns `None` if no packet arrives during that one.
pub(crate) async fn count_held(
    identity: &Identity,
    peer: ReadyPeer,
    blocks: Vec<Cid>,
) -> Option<Result<usize, AskError>> {
    let too_late = || async {
        identity.inflow.silent_for(AUDIT_WAIT).await;
        let trip = peer.link().map(Link::rtt).unwrap_or_default();
        identity.inflow.silent_for(AUDIT_TRIPS * trip).await;
    };
    let had = identity.handle.audit(peer.device(), blocks.clone(), too_late()).await;
    let is_short = had.as_ref().is_ok_and(|had| *had < blocks.len());
    let Some(link) = peer.link().filter(|_| is_short) else { return Some(had) };
    let received_bytes = link.received_bytes();
    let had = identity.handle.audit(peer.device(), blocks, too_late()).await;
    (link.received_bytes() > received_bytes).then_some(had)
}

async fn read_all(identity: &Identity, root: Root) -> Result<Vec<(Vec<u8>, Vec<u8>)>, ApiError> {
    let mut reader =
        Reader::new(root, DOCUMENTS_MAX).map_err(|error| api_error::internal(&error))?;
    let mut records = Vec::new();
    while !reader.is_done() {
        for cid in reader.wanted(BLOCKS_AT_ONCE) {
            let block = identity.handle.block(cid).await?;
            let block = block.unwrap_or_default();
            let found =
                supply(&mut reader, &cid, &block).map_err(|error| api_error::internal(&error))?;
            records.extend(found.into_iter().map(|found| (found.key, found.value)));
        }
    }
    Ok(records)
}

/// This device's checkpoint of the current confirmed state, if it has one.
pub async fn current(identity: &Identity) -> Result<Option<String>, ApiError> {
    let look =
        identity.handle.look(|replica, _| replica.has_applied_all().then(|| replica.applied()));
    let now = look.await?;
    let known = manifests(identity).await?.into_iter().filter(|(_, manifest, checkpoint, _)| {
        let holds = |one: &Checkpoint| Some(one.base.seen) == now;
        manifest.author == identity.handle.device && checkpoint.as_ref().is_ok_and(holds)
    });
    Ok(known.map(|(cid, ..)| cid.to_string()).last())
}

/// The newest checkpoint that was cut here. Of those of other devices only the lists are.
pub async fn newest_own(identity: &Identity) -> Result<Option<Cid>, ApiError> {
    let is_own = |one: &Kept| one.1.author == identity.handle.device && one.2.is_ok();
    Ok(manifests(identity).await?.into_iter().rfind(is_own).map(|(cid, ..)| cid))
}

async fn cloud_peers(identity: &Identity) -> Vec<String> {
    let look = identity.handle.look(|replica, _| {
        let state = replica.control().state();
        let blind = |one: &rhizome_identity::Device| !one.holds_keys();
        let clouds = state.devices().filter(|(_, one)| one.is_live() && blind(one));
        clouds.map(|(id, _)| id).collect::<Vec<_>>()
    });
    let mut names = Vec::new();
    for device in look.await.unwrap_or_default() {
        names.push(device::describe(identity, device).await.name);
    }
    names
}

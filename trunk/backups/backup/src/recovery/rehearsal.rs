//! The recovery drill. It changes no documents, but creates a checkpoint if a host has none.

use super::backup_check::check_backup;
use super::checkpoint::read_checkpoint;
use super::copies::Found;
use super::source::Source;
use super::{Drill, kit_keys, space_check};
use crate::{schedule, unconfirmed};
use rhizome_api::recovery::{TestAnswer, TestEvent, TestRequest, TestedAttachments, TestedPeer};
use rhizome_api::{ApiError, Problem};
use rhizome_engine::BLOCKS_AT_ONCE;
use rhizome_home::clock;
use rhizome_identity::{DeviceId, RecoveryKit};
use rhizome_node::Caller;
use rhizome_node::Node;
use rhizome_node::api_error;
use rhizome_node::documents::totals::Totals;
use rhizome_node::identity::Identity;
use rhizome_node::identity::facts::{Facts, Member};
use rhizome_node::identity::membership::parse_kit;
use rhizome_node::peers::hosts;
use rhizome_node::snapshot;
use rhizome_replica::{Fences, LogStatus, Manifest, PinPurpose, Replica};
use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use tokio::task::block_in_place;

/// No other attachment is read once so many bytes of them were: the line may be slow, or dear.
pub const SAMPLE_BYTES: usize = 256 << 20;

/// How long a host that has just answered is given to say what it holds.
const HELLO_WAIT: Duration = Duration::from_secs(5);

/// How long a host may take to store a checkpoint that was created for the drill.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(30);

/// How often it is looked whether it has.
const LOOK_PAUSE: Duration = Duration::from_millis(100);

/// Rehearses a recovery: reads the newest checkpoint, and attachments, with the kit, from each
/// host, or from a scheduled backup or a pin.
pub async fn test(
    caller: &Caller,
    request: TestRequest,
    events: mpsc::Sender<TestEvent>,
) -> Result<TestAnswer, ApiError> {
    let identity = caller.identity()?;
    let kit = match &request.words {
        Some(words) => parse_kit(words)?,
        None => identity.home.kit()?.ok_or_else(|| {
            ApiError::new(Problem::KIT_WIPED, "the recovery kit is not stored on this device")
                .hint("rhizome recovery test --words-file FILE")
        })?,
    };
    if kit.root().public() != identity.home.genesis()?.root() {
        let message =
            format!("these words are not the recovery kit of {}", identity.home.meta()?.name);
        return Err(ApiError::new(Problem::KIT_OTHER, message).hint("rhizome identity list"));
    }
    let node = caller.node();
    let has_no_file = schedule::of(node, &identity)
        .is_ok_and(|schedule| schedule.is_none_or(|it| it.files.is_empty()));
    if request.pin.is_some() || (has_no_file && hosts::known(&identity).await?.is_empty()) {
        let drill = Drill { node, identity: &identity, kit: &kit, events: &events };
        if let Some(answer) = drill.test_pin(request.pin.as_deref()).await? {
            return Ok(answer);
        }
    }
    let answer = test_identity(node, &identity, &kit, &events).await?;
    // An unreadable schedule only makes more spaces fail the test.
    let backup = schedule::of(node, &identity).ok().flatten().and_then(|mut it| it.files.pop());
    let backup = backup.as_ref().map(|file| Path::new(&file.path));
    Ok(TestAnswer { holdings: space_check::rehearse(node, &identity, backup).await?, ..answer })
}

async fn test_identity(
    node: &Node,
    identity: &Identity,
    kit: &RecoveryKit,
    events: &mpsc::Sender<TestEvent>,
) -> Result<TestAnswer, ApiError> {
    let (mut tested, mut untested) = (Vec::new(), Vec::new());
    for addresses in hosts::known(identity).await?.into_values() {
        match test_host(node, identity, kit, &addresses, events).await {
            Ok(answer) => tested.push(answer),
            Err(why) => untested.push((addresses.into_iter().next().unwrap_or_default(), why)),
        }
    }
    tested.sort_by_key(flaws);
    let Some(worst) = tested.pop() else {
        return match untested.into_iter().map(|(_, why)| why).reduce(more_telling) {
            Some(failure) => Err(failure),
            None => test_backup(node, identity, kit, events).await,
        };
    };
    note_words(identity)?;
    let tested = tested.into_iter().map(|one| TestedPeer {
        whole: flaws(&one) == Flaws::default(),
        from: one.from,
        untested: None,
    });
    let untested = untested.into_iter().map(|(from, why)| TestedPeer {
        from,
        whole: false,
        untested: Some(why.message),
    });
    Ok(TestAnswer { others: tested.chain(untested).collect(), ..worst })
}

/// Whether documents were missing, and how much was damaged and lacking: the worse, the greater.
type Flaws = (bool, u64, u64);

fn flaws(answer: &TestAnswer) -> Flaws {
    let attachments = answer.attachments.clone().unwrap_or_default();
    (!answer.complete, attachments.damaged, answer.lacking + attachments.lacking)
}

/// What a host answers says more than that another one is away.
fn more_telling(one: ApiError, other: ApiError) -> ApiError {
    if one.id == Problem::PEER_UNREACHABLE.id { other } else { one }
}

/// Rehearses with one host, at the first of its addresses that leads there.
async fn test_host(
    node: &Node,
    identity: &Identity,
    kit: &RecoveryKit,
    addresses: &[String],
    events: &mpsc::Sender<TestEvent>,
) -> Result<TestAnswer, ApiError> {
    let mut failure = ApiError::new(Problem::PEER_UNREACHABLE, "its address is unknown");
    for address in addresses {
        let started = Instant::now();
        let mut reached = match Source::at_host(node, address, kit).await {
            Ok(reached) => reached,
            Err(error) => {
                failure = more_telling(failure, error);
                continue;
            }
        };
        if supply_checkpoint(identity, kit, &reached.1).await? {
            drop(reached);
            reached = Source::at_host(node, address, kit).await?;
        }
        let answer = rehearse(identity, kit, reached, events).await?;
        let took_ms = u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX);
        return Ok(TestAnswer { took_ms, from: address.clone(), ..answer });
    }
    Err(failure)
}

/// Gives a host its first checkpoint. Returns whether the host must be asked again.
async fn supply_checkpoint(
    identity: &Identity,
    kit: &RecoveryKit,
    found: &Found,
) -> Result<bool, ApiError> {
    if found.newest(&kit_keys(kit, &found.control)).is_some() {
        return Ok(false);
    }
    check_follows(&Facts::of(identity).await?, found)?;
    let facts = heard_from_host(identity, found).await?;
    let Some(host) = host(&facts, found).filter(|host| !facts.is_full(host)) else {
        return Ok(false);
    };
    let id = match snapshot::current(identity).await? {
        Some(id) => id,
        None => snapshot::cut_confirmed(identity).await?.snapshot.id,
    };
    let started = Instant::now();
    while started.elapsed() < UPLOAD_TIMEOUT {
        if snapshot::find(identity, Some(id.clone())).await?.0.pinned_by.contains(&host.name) {
            return Ok(true);
        }
        tokio::time::sleep(LOOK_PAUSE).await;
    }
    Ok(false)
}

/// Rehearses with the newest scheduled backup.
async fn test_backup(
    node: &Node,
    identity: &Identity,
    kit: &RecoveryKit,
    events: &mpsc::Sender<TestEvent>,
) -> Result<TestAnswer, ApiError> {
    let file =
        schedule::of(node, identity)?.and_then(|mut it| it.files.pop()).ok_or_else(|| {
            ApiError::new(
                Problem::PEER_UNREACHABLE,
                "no cloud peer, scheduled backup or pin to test with",
            )
            .hint("rhizome peer add ADDRESS, or rhizome backup schedule FOLDER")
        })?;
    Ok(test_file(identity, kit, Path::new(&file.path), events).await?.0)
}

/// Reads a backup file with the kit, and compares it with the identity.
pub(super) async fn test_file(
    identity: &Identity,
    kit: &RecoveryKit,
    path: &Path,
    events: &mpsc::Sender<TestEvent>,
) -> Result<(TestAnswer, Found), ApiError> {
    let started = Instant::now();
    let mut tell = |progress| drop(events.try_send(TestEvent::Progress(progress)));
    let (read, found) = check_backup(path, kit, true, &mut tell).await?;
    note_words(identity)?;
    let facts = Facts::of(identity).await?;
    let lacks = |log: &LogStatus| {
        let base = &found.of_backup.as_ref()?.base;
        log.held.checked_sub(unconfirmed::last_seq(base, &found.unconfirmed, &log.log))
    };
    let here = block_in_place(|| Totals::of(identity, &facts))?;
    let lacking = read.attachments_missing;
    let kept = here.attachments().saturating_sub(lacking);
    let answer = TestAnswer {
        complete: read.documents_missing + read.records_missing == 0,
        documents: read.documents,
        documents_here: here.documents,
        from: path.display().to_string(),
        took_ms: u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX),
        lacking: facts.status.logs.iter().filter_map(lacks).sum(),
        attachments: (lacking > 0).then(|| TestedAttachments {
            kept,
            lacking,
            ..Default::default()
        }),
        ..TestAnswer::default()
    };
    Ok((answer, found))
}

/// Notes on a device without the kit that the person has its words.
fn note_words(identity: &Identity) -> Result<(), ApiError> {
    if identity.home.kit()?.is_none() {
        identity.home.change_meta(|meta| meta.kit_confirmed_ms = Some(clock::now_ms()))?;
    }
    Ok(())
}

/// Rehearses with one host.
async fn rehearse(
    identity: &Identity,
    kit: &RecoveryKit,
    (mut source, found): (Source, Found),
    events: &mpsc::Sender<TestEvent>,
) -> Result<TestAnswer, ApiError> {
    check_follows(&Facts::of(identity).await?, &found)?;
    let Some((manifest, checkpoint)) = found.newest(&kit_keys(kit, &found.control)) else {
        return Err(no_checkpoint(&Facts::of(identity).await?, &found));
    };
    let mut tell = |progress| {
        let _ = events.try_send(TestEvent::Progress(progress));
    };
    let came =
        read_checkpoint(&mut source, &found, (manifest, &checkpoint), None, &mut tell).await?;
    let facts = heard_from_host(identity, &found).await?;
    let here = block_in_place(|| Totals::of(identity, &facts))?;
    let attachments = read_attachments(identity, &mut source, &found, &here).await?;
    Ok(TestAnswer {
        complete: came.records == checkpoint.documents,
        documents: came.documents,
        documents_here: here.documents,
        newer_here: facts.status.applied.i.saturating_sub(checkpoint.base.seen.i),
        lacking: behind(&facts, &found).unwrap_or(0),
        attachments: Some(attachments).filter(|tested| tested.kept + tested.lacking > 0),
        ..TestAnswer::default()
    })
}

/// What is known once the host has said what it holds: a pod that just started has no link yet.
async fn heard_from_host(identity: &Identity, found: &Found) -> Result<Facts, ApiError> {
    let facts = Facts::of(identity).await?;
    let Some(host) = host(&facts, found).filter(|_| behind(&facts, found).is_none()) else {
        return Ok(facts);
    };
    // The drill itself uses its own connection, so it goes on without this one.
    let _ = identity.connections().ready(host.id, Instant::now() + HELLO_WAIT).await;
    Facts::of(identity).await
}

/// How many changes the host lacks, if it said.
fn behind(facts: &Facts, found: &Found) -> Option<u64> {
    facts.device(host(facts, found)?).behind
}

/// A host that has not followed a reform would give back another history than this one.
fn check_follows(facts: &Facts, found: &Found) -> Result<(), ApiError> {
    if Fences::of(&found.control) == facts.fences {
        return Ok(());
    }
    let message = "the host and this device follow different reforms";
    Err(ApiError::new(Problem::PRECONDITION, message).hint("rhizome status"))
}

/// Reads attachments that the host said it keeps, beginning anywhere.
async fn read_attachments(
    identity: &Identity,
    source: &mut Source,
    found: &Found,
    here: &Totals,
) -> Result<TestedAttachments, ApiError> {
    let pins = identity.handle.look(Replica::pins).await?;
    let is_kept = |(list, holders): &(Manifest, BTreeSet<DeviceId>)| {
        list.purpose == PinPurpose::Attachment && holders.iter().any(|one| found.is_host(one))
    };
    let pins = pins.map_err(|error| api_error::internal(&error))?;
    let mut kept: Vec<_> = pins.into_values().filter(is_kept).collect();
    let first = u32::from_le_bytes(clock::random()) as usize % kept.len().max(1);
    kept.rotate_left(first);
    let lacking = here.not_among(kept.iter().flat_map(|(list, _)| &list.blocks));
    let mut tested =
        TestedAttachments { kept: kept.len() as u64, lacking, ..TestedAttachments::default() };
    let mut bytes = 0;
    for (list, _) in kept {
        let mut is_whole = true;
        for cids in list.blocks.chunks(BLOCKS_AT_ONCE) {
            let wanted = BTreeSet::from_iter(cids.iter().copied());
            let blocks = source.blocks(wanted.iter().copied().collect()).await?;
            is_whole &= blocks.len() == wanted.len();
            bytes += blocks.iter().map(|block| block.bytes.len()).sum::<usize>();
        }
        tested.asked += 1;
        tested.damaged += u64::from(!is_whole);
        if bytes >= SAMPLE_BYTES {
            break;
        }
    }
    Ok(tested)
}

/// The host that was asked.
fn host<'a>(facts: &'a Facts, found: &Found) -> Option<&'a Member> {
    facts.members.get(&found.host.as_ref()?.0)
}

/// Why there is nothing to test with, and what helps.
fn no_checkpoint(facts: &Facts, found: &Found) -> ApiError {
    let (message, hint) = match host(facts, found) {
        Some(host) if facts.is_full(host) => {
            ("the host has no checkpoint to test with and no space for one", "rhizome status")
        }
        Some(host) if facts.holds_everything(&host.id) => (
            "the host has all changes but no checkpoint to test with yet",
            "retry when the checkpoint has been uploaded: rhizome snapshot list",
        ),
        _ => {
            ("the host is missing changes and has no checkpoint to test with yet", "rhizome status")
        }
    };
    ApiError::new(Problem::NOT_FOUND, message).hint(hint)
}

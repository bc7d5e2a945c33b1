//! Rehearsing a recovery, which changes nothing.

use super::checkpoint::read_checkpoint;
use super::copies::Found;
use super::source::Source;
use super::{kit_keys, parse_kit};
use crate::documents::totals::Totals;
use crate::identity::Identity;
use crate::identity::facts::Facts;
use crate::peers::hosts;
use crate::pod::Pod;
use crate::{api_error, clock};
use rhizome_api::recovery::{TestAnswer, TestEvent, TestRequest, TestedAttachments};
use rhizome_api::{ApiError, Problem};
use rhizome_engine::BLOCKS_AT_ONCE;
use rhizome_identity::DeviceId;
use rhizome_replica::{Fences, Manifest, PinPurpose, Replica};
use std::collections::BTreeSet;
use std::time::Instant;
use tokio::sync::mpsc;
use tokio::task::block_in_place;

/// No other attachment is read once so many bytes of them were: the line may be slow, or dear.
const ATTACHMENT_BYTES: usize = 256 << 20;

/// Rehearses a recovery: reads the newest checkpoint, and attachments, with the kit.
pub async fn test(
    pod: &Pod,
    request: TestRequest,
    events: mpsc::Sender<TestEvent>,
) -> Result<TestAnswer, ApiError> {
    let started = Instant::now();
    let identity = pod.current()?;
    let kit = match &request.words {
        Some(words) => parse_kit(words)?,
        None => identity.home.kit()?.ok_or_else(|| {
            ApiError::new(Problem::KIT_WIPED, "the kit is no longer on this device: type its words")
                .hint("rhizome recovery test --words-file FILE")
        })?,
    };
    if kit.root().public() != identity.home.genesis()?.root() {
        let message = format!("these are not the words of {}", identity.home.meta()?.name);
        return Err(ApiError::new(Problem::KIT_OTHER, message).hint("rhizome identity list"));
    }
    let mut last = None;
    for address in hosts::known(&identity).await?.into_values().flatten() {
        match Source::at_host(pod, &address, &kit).await {
            Ok((mut source, found)) => {
                check_follows(&Facts::of(&identity).await?, &found)?;
                let keys = kit_keys(&kit, &found.control);
                let Some((_, checkpoint)) = found.newest(&keys) else {
                    return Err(no_checkpoint(&Facts::of(&identity).await?, &found));
                };
                let mut tell = |progress| {
                    let _ = events.try_send(TestEvent::Progress(progress));
                };
                let read = read_checkpoint(&mut source, &checkpoint, None, &mut tell);
                let came = read.await?;
                let facts = Facts::of(&identity).await?;
                let here = block_in_place(|| Totals::of(&identity, &facts))?;
                let attachments = read_attachments(&identity, &mut source, &found, &here).await?;
                return Ok(TestAnswer {
                    complete: came.records == checkpoint.documents,
                    documents: came.documents,
                    documents_here: here.documents,
                    from: address,
                    took_ms: u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX),
                    newer_here: facts.status.applied.i.saturating_sub(checkpoint.base.seen.i),
                    attachments: Some(attachments)
                        .filter(|tested| tested.kept + tested.lacking > 0),
                });
            }
            Err(error) => last = Some(error),
        }
    }
    let none = || ApiError::new(Problem::PEER_UNREACHABLE, "no cloud peer is known");
    Err(last.unwrap_or_else(|| none().hint("rhizome peer add ADDRESS")))
}

/// A host that has not followed a reform would give back another history than this one.
fn check_follows(facts: &Facts, found: &Found) -> Result<(), ApiError> {
    if Fences::of(&found.control) == facts.fences {
        return Ok(());
    }
    let message = "the host and this device do not go on from the same reform";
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
        if bytes >= ATTACHMENT_BYTES {
            break;
        }
    }
    Ok(tested)
}

/// Why there is nothing to test with, and what helps.
fn no_checkpoint(facts: &Facts, found: &Found) -> ApiError {
    let host = found.host.as_ref().and_then(|(host, _)| facts.members.get(host));
    let (message, hint) = match host {
        Some(host) if facts.is_full(host) => {
            ("the host has no checkpoint to test with, and no room for one", "rhizome status")
        }
        Some(host) if facts.holds_everything(&host.id) => (
            "the host has all changes, and no checkpoint to test with yet",
            "rhizome snapshot create",
        ),
        _ => ("the host lacks changes, and has no checkpoint to test with yet", "rhizome status"),
    };
    ApiError::new(Problem::NOT_FOUND, message).hint(hint)
}

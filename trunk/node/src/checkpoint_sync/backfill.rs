//! Fetches the history before a new device's checkpoint, and adds it to the journal.

use super::source::{Source, SyncError};
use super::spool::{self, Spool};
use crate::identity::actor::PruneOutcome;
use crate::peers::session;
use crate::{Handle, Identity};
use rhizome_block::Block;
use rhizome_identity::{DeviceId, DeviceKind};
use rhizome_net::Link;
use rhizome_replica::checkpoint_sync::{
    Backfill, BackfillError, History, Offer, OfferPolicy, Response,
};
use rhizome_replica::{CloseReason, Command, Replica};
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Weak;
use std::time::{Duration, Instant};
use tokio::task::block_in_place;

/// The delay before each attempt. The first lets the changes after the checkpoint arrive first.
const DELAY: Duration = Duration::from_secs(1);

/// A peer without the history is asked again after this time; it may have been catching up.
const ASK_AGAIN: Duration = Duration::from_secs(60);

/// The delay doubles with each failure, so the backfill is abandoned after about half an hour.
/// Lost connections do not count.
const FAILURES_MAX: u32 = 10;

/// Runs until the history is in the journal, or cannot be obtained.
pub(crate) async fn run(identity: Weak<Identity>) {
    let offer = |identity: &Identity| {
        identity.handle.checkpoint_sync.pending().as_ref().map(|pending| pending.offer.clone())
    };
    let Some(offer) = identity.upgrade().and_then(|identity| offer(&identity)) else { return };
    let mut task = Task { offer, lacking: BTreeMap::new(), failures: 0, attempts: 0 };
    loop {
        tokio::time::sleep(DELAY * (1 << task.failures)).await;
        let Some(identity) = identity.upgrade().filter(|it| !it.is_closed()) else { return };
        if task.attempt(&identity).await.is_break() {
            return finish(&identity).await;
        }
    }
}

struct Task {
    offer: Offer,
    /// When each peer last reported that it lacks the history.
    lacking: BTreeMap<DeviceId, Instant>,
    failures: u32,
    attempts: usize,
}

/// Another pod or host of the identity.
struct Candidate {
    device: DeviceId,
    is_host: bool,
    is_dormant: bool,
}

impl Task {
    async fn attempt(&mut self, identity: &Identity) -> ControlFlow<()> {
        let offer = self.offer.clone();
        let look =
            identity.handle.look(move |it, _| it.wants_history(&offer).then(|| candidates(it)));
        let candidates = match look.await {
            Ok(Some(candidates)) => candidates,
            Ok(None) => return ControlFlow::Break(()),
            Err(_) => return ControlFlow::Continue(()),
        };
        let Some(link) = self.choose_source(identity, &candidates) else {
            if candidates.iter().all(|it| it.is_dormant || self.lacking.contains_key(&it.device)) {
                tracing::warn!("no device has the history before this device's checkpoint");
                return ControlFlow::Break(());
            }
            return ControlFlow::Continue(());
        };
        self.attempts += 1;
        match fetch(identity, &link, &self.offer).await {
            Ok(()) => return ControlFlow::Break(()),
            Err(SyncError::Disconnected) => {}
            Err(SyncError::Unavailable) => drop(self.lacking.insert(link.peer(), Instant::now())),
            Err(_) if identity.is_closed() => {}
            Err(error) => {
                self.failures += 1;
                tracing::warn!(%error, attempt = self.failures, "cannot add the older history");
            }
        }
        if self.failures > FAILURES_MAX {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        }
    }

    /// The connected peers take turns, starting with a trusted device.
    fn choose_source(&self, identity: &Identity, candidates: &[Candidate]) -> Option<Link> {
        let is_due = |it: &&Candidate| {
            self.lacking.get(&it.device).is_none_or(|asked| asked.elapsed() > ASK_AGAIN)
        };
        let mut due: Vec<&Candidate> = candidates.iter().filter(is_due).collect();
        due.sort_by_key(|it| it.is_host);
        let links: Vec<Link> = due.iter().filter_map(|it| identity.link(&it.device)).collect();
        links.get(self.attempts.checked_rem(links.len())?).cloned()
    }
}

fn candidates(replica: &Replica) -> Vec<Candidate> {
    let devices = replica.control().state().devices().filter(|(id, device)| {
        let is_browser = device.certificate.body().kind == DeviceKind::Browser;
        *id != replica.device() && device.is_live() && !is_browser
    });
    let candidate = |(device, it): (DeviceId, &rhizome_identity::Device)| Candidate {
        device,
        is_host: !it.holds_keys(),
        is_dormant: it.dormant,
    };
    devices.map(candidate).collect()
}

/// Resumes the download from one peer, and rewrites the journal once it is complete.
async fn fetch(identity: &Identity, link: &Link, offer: &Offer) -> Result<(), SyncError> {
    let (handle, mut source) = (&identity.handle, Source::open(identity, link).await?);
    if let Some(origin) = &offer.origin {
        source.download(origin).await?;
    }
    let offered = offer.clone();
    let backfill = handle.look(move |replica, access| replica.backfill(access, &offered)).await??;
    let backfill = backfill.ok_or(SyncError::Invalid)?;
    let mut download = Download { handle, backfill, blocks: Vec::new(), bytes: 0 };
    let mut spool = block_in_place(|| Spool::open(&identity.home))?;
    while let Some(response) = block_in_place(|| spool.next_response())? {
        if download.take(response).await.is_err() {
            break;
        }
    }
    spool.truncate_unconfirmed()?;
    while let Some(request) = download.backfill.request() {
        let (response, frame) = source.request(&request).await?;
        let taken = download.take(response).await;
        if let Err(SyncError::History(BackfillError::Diverged)) = taken {
            spool.clear()?;
        }
        taken?;
        block_in_place(|| spool.append(&frame))?;
    }
    match handle.add_history(History { offer: offer.clone(), blocks: download.blocks }).await? {
        PruneOutcome::Pruned(_) => Ok(()),
        outcome => Err(SyncError::Rewrite(format!("{outcome:?}"))),
    }
}

/// The verified part of the history, in memory.
struct Download<'a> {
    handle: &'a Handle,
    backfill: Backfill,
    blocks: Vec<Block>,
    bytes: u64,
}

impl Download<'_> {
    async fn take(&mut self, response: Response) -> Result<(), SyncError> {
        // The offer's limit counts only events; signatures and the order can add as much again.
        if self.bytes > 2 * OfferPolicy::default().history_bytes_max {
            return Err(SyncError::Unavailable);
        }
        if let Response::Order { certificate, .. } = &response {
            let certificate = certificate.clone();
            if !self.handle.look(move |replica, _| replica.is_certified(&certificate)).await? {
                return Err(SyncError::Invalid);
            }
        }
        let blocks = block_in_place(|| self.backfill.take(response))?;
        self.bytes += blocks.iter().map(|block| block.bytes.len() as u64).sum::<u64>();
        self.blocks.extend(blocks);
        if let Some(pending) = &mut *self.handle.checkpoint_sync.pending() {
            pending.progress = self.backfill.progress();
        }
        Ok(())
    }
}

/// Lifts the restrictions of a device that awaits its history.
async fn finish(identity: &Identity) {
    let state = std::sync::Arc::clone(&identity.handle.checkpoint_sync);
    let look = identity.handle.look(move |replica, _| state.awaits_history(replica));
    let Ok(is_abandoned) = look.await else { return };
    identity.handle.checkpoint_sync.set_pending(None);
    block_in_place(|| spool::remove(&identity.home));
    if is_abandoned {
        // A peer that is behind gets the checkpoint at the start of a session.
        let links: Vec<_> = identity.links().iter().map(|(id, (at, _))| (*id, *at)).collect();
        for (device, connection) in links {
            session::close(identity, &device, connection, CloseReason::Anew);
        }
    }
    // Other devices wait for this attestation before they prune.
    if let Err(error) = identity.handle.command(Command::Seal).await {
        tracing::debug!(%error, "cannot attest the state");
    }
}

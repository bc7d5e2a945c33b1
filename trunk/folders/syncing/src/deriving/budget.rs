//! Decides when a pod derives: after the user's own files, and only with space to spare.

use rhizome_api::{ApiError, DeviceKind};
use rhizome_home::blocking::block_in_place;
use rhizome_identity::DeviceId;
use rhizome_node::Identity;
use rhizome_node::documents::totals::Totals;
use rhizome_node::file_cache::Room;
use rhizome_node::identity::facts::{Facts, Member};
use rhizome_node::timing::Timing;
use std::time::Duration;
use tokio::time::Instant;

/// Results never take the last tenth of a quota.
const QUOTA_SPARE_SHARE: u64 = 10;

/// The disk must have space for an original, a program's output and a batch of results.
const DISK_BYTES_MIN: u64 = 512 << 20;

/// Adding up the attachments reads all references, so the sum is reused this many times as long.
const MEASURE_PAUSE_FACTOR: u32 = 100;

/// Pods take turns at this interval, so that only one derives a phone's upload.
const TURN: Duration = Duration::from_secs(20);
const TURNS_MAX: usize = 6;

/// Remembers the size of a replica's attachments, and until when that holds.
#[derive(Default)]
pub(super) struct Budget(Option<(u64, Instant)>);

impl Budget {
    /// Why no results may be stored now. It blocks.
    pub fn obstacle(
        &mut self,
        replica: &Identity,
        facts: &Facts,
    ) -> Result<Option<&'static str>, ApiError> {
        if !Room::of(replica).holds(DISK_BYTES_MIN) {
            return Ok(Some("the disk is nearly full"));
        }
        for host in facts.others().filter(|it| !it.trusted) {
            let quota = facts.meta.quotas.get(&host.id.to_string()).map(|told| told.bytes);
            let is_tight = match quota {
                Some(bytes) => self.used(replica, facts)? > bytes - bytes / QUOTA_SPARE_SHARE,
                None => false,
            };
            if is_tight || facts.is_full(host) {
                return Ok(Some("the cloud peer is nearly full"));
            }
        }
        Ok(None)
    }

    fn used(&mut self, replica: &Identity, facts: &Facts) -> Result<u64, ApiError> {
        let started = Instant::now();
        if let Some((bytes, _)) = self.0.filter(|(_, until)| started < *until) {
            return Ok(bytes);
        }
        let totals = Totals::of(replica, facts)?;
        let bytes = totals.each_attachment().map(|(_, bytes)| bytes).fold(0, u64::saturating_add);
        self.0 = Some((bytes, started + started.elapsed() * MEASURE_PAUSE_FACTOR));
        Ok(bytes)
    }
}

/// Whether the pod is saving files or sending them to a peer.
pub(super) fn is_syncing(replica: &Identity, facts: &mut Facts) -> Result<bool, ApiError> {
    block_in_place(|| facts.count_attachments(replica.handle.index()))?;
    let receives = |it: &Member| facts.fetches_attachments(it) && !facts.is_full(it);
    Ok(replica.is_importing() || facts.others().any(receives))
}

/// How long this pod leaves a file of `author` to the others.
pub(super) fn courtesy(replica: &Identity, facts: &Facts, author: Option<DeviceId>) -> Duration {
    let is_pod = |it: &&Member| it.trusted && it.kind != DeviceKind::Browser && !it.dormant;
    let pods = || facts.others().filter(is_pod);
    let turn = pods().filter(|it| it.id < facts.me).count().min(TURNS_MAX) as u32;
    let limit = Timing::get().derive;
    match author {
        Some(author) if author == facts.me => Duration::ZERO,
        // A space does not know which of its devices are pods.
        _ if replica.is_space() => limit.min(TURN * (turn + 1)),
        _ if pods().any(|it| Some(it.id) == author) => limit,
        // Never zero, which marks this device's own files.
        _ => limit.min(TURN * turn).max(Duration::from_millis(1)),
    }
}

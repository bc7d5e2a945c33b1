//! Decides when a pod derives: after the user's own files, and only with space to spare.

use super::replicas;
use rhizome_api::{ApiError, DeviceKind};
use rhizome_home::blocking::block_in_place;
use rhizome_identity::DeviceId;
use rhizome_node::documents::totals::Totals;
use rhizome_node::file_cache::Room;
use rhizome_node::identity::facts::{Facts, Member};
use rhizome_node::timing::Timing;
use rhizome_node::{Identity, Node};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

/// Results never take the last tenth of a quota.
const QUOTA_SPARE_SHARE: u64 = 10;

/// The disk must have space for an original, a program's output and a batch of results.
const DISK_BYTES_MIN: u64 = 512 << 20;

/// Adding up the attachments reads all references, so the sum is reused this many times as long.
const MEASURE_PAUSE_FACTOR: u32 = 100;
const MEASURE_PAUSE_MAX: Duration = Duration::from_secs(60);

/// Pods take turns at this interval, so that only one derives a phone's upload.
const TURN: Duration = Duration::from_secs(20);
const TURNS_MAX: usize = 6;

/// Remembers how much of a quota the attachments take, and until when that holds.
#[derive(Default)]
pub(super) struct Budget(BTreeMap<u64, (u64, Instant)>);

impl Budget {
    /// Why no results may be added now to the `unstored` bytes of a batch.
    pub async fn obstacle(
        &mut self,
        node: &Node,
        replica: &Identity,
        facts: &Facts,
        unstored: u64,
    ) -> Result<Option<&'static str>, ApiError> {
        if !block_in_place(|| Room::of(replica).holds(DISK_BYTES_MIN)) {
            return Ok(Some("the disk is nearly full"));
        }
        let hosts = Vec::from_iter(facts.others().filter(|it| !it.trusted));
        for host in hosts {
            let is_tight = match facts.meta.quotas.get(&host.id.to_string()).map(|it| it.bytes) {
                Some(quota) => {
                    let used = self.used(node, replica, facts, quota).await?;
                    used.saturating_add(unstored) > quota - quota / QUOTA_SPARE_SHARE
                }
                None => false,
            };
            if is_tight || facts.is_full(host) {
                return Ok(Some("the cloud peer is nearly full"));
            }
        }
        Ok(None)
    }

    /// Counts a stored batch until the next measurement.
    pub fn note_stored(&mut self, bytes: u64) {
        self.0.values_mut().for_each(|(used, _)| *used = used.saturating_add(bytes));
    }

    /// An identity shares its quota with the spaces that it owns. A host reports only the limit, so
    /// the user's replicas with an equal limit count together.
    async fn used(
        &mut self,
        node: &Node,
        replica: &Identity,
        facts: &Facts,
        quota: u64,
    ) -> Result<u64, ApiError> {
        let started = Instant::now();
        if let Some((bytes, _)) = self.0.get(&quota).filter(|(_, until)| started < *until) {
            return Ok(*bytes);
        }
        let mut bytes = attachment_bytes(replica, facts)?;
        let mut others = if is_own(replica).await? { replicas(node) } else { Vec::new() };
        others.retain(|it| it.id() != replica.id() && !it.is_closed());
        for other in &others {
            let facts = Facts::of(other).await?;
            let has_limit = facts.meta.quotas.values().any(|it| it.bytes == quota);
            if has_limit && is_own(other).await? {
                bytes = bytes.saturating_add(attachment_bytes(other, &facts)?);
            }
        }
        let pause = MEASURE_PAUSE_MAX.min(started.elapsed() * MEASURE_PAUSE_FACTOR);
        self.0.insert(quota, (bytes, started + pause));
        Ok(bytes)
    }
}

fn attachment_bytes(replica: &Identity, facts: &Facts) -> Result<u64, ApiError> {
    let totals = block_in_place(|| Totals::of(replica, facts))?;
    Ok(totals.each_attachment().map(|(_, bytes)| bytes).fold(0, u64::saturating_add))
}

/// Whether this is an identity, or a space that the user owns.
async fn is_own(replica: &Identity) -> Result<bool, ApiError> {
    let is_owner = replica.handle.look(|it, _| it.control().state().is_custodian(&it.device()));
    Ok(!replica.is_space() || is_owner.await?)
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

//! Reads a backup back from its target, without using this device's copy.

use crate::Events;
use crate::head::Head;
use crate::targets::{REQUESTS_MAX, Target};
use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt, TryStreamExt};
use ipld_core::ipld::Ipld;
use rhizome_api::pin::PinEvent;
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Cid, Codec, decode_own};
use rhizome_home::clock;
use rhizome_pin::{Findings, Pin};
use std::collections::{BTreeMap, BTreeSet};

/// Bounds the memory that a malicious DAG can claim.
const BLOCKS_MAX: usize = 1 << 23;

/// A block's verified bytes, or `None` if it is missing or corrupt.
type Fetched = (Cid, Option<Vec<u8>>);

/// The findings of one run. No intact block is read twice.
pub(crate) struct Audit {
    pub findings: Findings,
    /// The links of each intact inner node.
    links: BTreeMap<Cid, Vec<Cid>>,
    bytes: u64,
}

impl Audit {
    pub fn new(is_full: bool) -> Self {
        Self { findings: Findings::new(is_full), links: BTreeMap::new(), bytes: 0 }
    }

    /// Reads all inner nodes below `root`, a random sample of the leaves, and the leaves that
    /// `listed` lacks. Returns the reachable blocks.
    pub async fn check(
        &mut self,
        target: &dyn Target,
        root: Cid,
        listed: Option<&BTreeSet<Cid>>,
        events: &Events,
    ) -> Result<BTreeSet<Cid>, ApiError> {
        let mut walk = Walk::new(root);
        while let Some(mut level) = walk.next_level() {
            level.retain(|cid| cid.codec() == Codec::DagCbor);
            self.read(target, level.clone(), events).await?;
            level.iter().filter_map(|cid| self.links.get(cid)).try_for_each(|it| walk.add(it))?;
        }
        let blocks = walk.seen.difference(self.findings.intact()).copied().collect();
        let unread = Pin { manifest: root, blocks, targets: BTreeSet::new() };
        let mut sample = rhizome_pin::sample(&unread, "", clock::random());
        sample.extend(listed.iter().flat_map(|listed| walk.seen.difference(listed)));
        self.read(target, sample, events).await?;
        self.read(target, self.findings.remaining(&walk.seen), events).await?;
        Ok(walk.seen)
    }

    async fn read(
        &mut self,
        target: &dyn Target,
        mut cids: Vec<Cid>,
        events: &Events,
    ) -> Result<(), ApiError> {
        cids.retain(|cid| !self.findings.intact().contains(cid));
        let mut fetched = fetch_all(target, cids);
        while let Some((cid, bytes)) = fetched.try_next().await? {
            let Some(bytes) = bytes else {
                self.findings.record_damage(cid);
                continue;
            };
            if cid.codec() == Codec::DagCbor {
                self.links.insert(cid, links(cid, &bytes)?);
            }
            self.findings.record_intact(cid);
            self.bytes += bytes.len() as u64;
            let blocks = self.findings.intact().len() as u64;
            let _ = events.try_send(PinEvent::Reading { blocks, bytes: self.bytes });
        }
        Ok(())
    }
}

/// A breadth-first traversal that visits each block once.
pub(crate) struct Walk {
    seen: BTreeSet<Cid>,
    next: Vec<Cid>,
}

impl Walk {
    pub fn new(root: Cid) -> Self {
        Self { seen: [root].into(), next: vec![root] }
    }

    pub fn next_level(&mut self) -> Option<Vec<Cid>> {
        Some(std::mem::take(&mut self.next)).filter(|level| !level.is_empty())
    }

    pub fn add(&mut self, links: &[Cid]) -> Result<(), ApiError> {
        self.next.extend(links.iter().filter(|cid| self.seen.insert(**cid)));
        if self.seen.len() > BLOCKS_MAX {
            let message = format!("the pinned backup has more than {BLOCKS_MAX} blocks");
            return Err(ApiError::new(Problem::TOO_LARGE, message));
        }
        Ok(())
    }
}

/// Fetches blocks concurrently, and yields them in order.
pub(crate) fn fetch_all(
    target: &dyn Target,
    cids: Vec<Cid>,
) -> BoxStream<'_, Result<Fetched, ApiError>> {
    stream::iter(cids).map(|cid| fetch(target, cid)).buffered(REQUESTS_MAX).boxed()
}

/// Returns `None` if the block is missing, corrupt or malformed.
pub(crate) async fn fetch_head(target: &dyn Target, root: Cid) -> Result<Option<Head>, ApiError> {
    fetch(target, root).await?.1.map_or(Ok(None), |bytes| Head::read(&bytes))
}

pub(crate) async fn fetch(target: &dyn Target, cid: Cid) -> Result<Fetched, ApiError> {
    Ok((cid, target.get(cid).await?.filter(|bytes| cid.names(bytes))))
}

pub(crate) fn links(cid: Cid, bytes: &[u8]) -> Result<Vec<Cid>, ApiError> {
    let malformed = || ApiError::new(Problem::PIN_DAMAGED, format!("block {cid} is malformed"));
    let mut links = Vec::new();
    if cid.codec() == Codec::DagCbor {
        decode_own::<Ipld>(bytes).map_err(|_| malformed())?.references(&mut links);
    }
    links.iter().map(|link| Cid::from_bytes(&link.to_bytes()).map_err(|_| malformed())).collect()
}

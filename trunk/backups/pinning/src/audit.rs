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
use rhizome_pin::{AUDIT_BLOCKS, Findings};
use std::collections::{BTreeMap, BTreeSet};

/// Bounds the memory that a malicious DAG can claim.
const BLOCKS_MAX: usize = 1 << 23;

/// A block's verified bytes, or `None` if it is missing or corrupt.
type Fetched = (Cid, Option<Vec<u8>>);

/// The findings of one run. No intact block is read twice.
pub(crate) struct Audit {
    pub findings: Findings,
    /// Damage that an earlier run could not repair. Finding it again starts no full audit.
    known_lost: BTreeSet<Cid>,
    /// The links of each intact inner node.
    links: BTreeMap<Cid, Vec<Cid>>,
    bytes: u64,
}

impl Audit {
    pub fn new(is_full: bool, known_lost: BTreeSet<Cid>) -> Self {
        Self { findings: Findings::new(is_full), known_lost, links: BTreeMap::new(), bytes: 0 }
    }

    /// The blocks that are missing or corrupt at the target.
    pub fn lost(&self) -> impl Iterator<Item = &Cid> {
        self.findings.unrepaired().chain(self.known_lost.difference(self.findings.intact()))
    }

    /// Reads all inner nodes below `roots`, a random sample of the leaves, and the leaves that
    /// were lost or that `listed` lacks. Returns the reachable blocks.
    pub async fn check(
        &mut self,
        target: &dyn Target,
        roots: &[Cid],
        listed: Option<&BTreeSet<Cid>>,
        events: &Events,
    ) -> Result<BTreeSet<Cid>, ApiError> {
        let blocks = self.reachable(target, roots, events).await?;
        let mut sample = self.sample(&blocks);
        sample.extend(listed.iter().flat_map(|listed| blocks.difference(listed)));
        sample.extend(self.known_lost.intersection(&blocks));
        self.read(target, sample, events).await?;
        self.read(target, self.findings.remaining(&blocks), events).await?;
        Ok(blocks)
    }

    /// The blocks below `roots`. Reads only inner nodes.
    pub async fn reachable(
        &mut self,
        target: &dyn Target,
        roots: &[Cid],
        events: &Events,
    ) -> Result<BTreeSet<Cid>, ApiError> {
        let mut walk = Walk::new(roots);
        while let Some(mut level) = walk.next_level() {
            level.retain(|cid| cid.codec() == Codec::DagCbor);
            self.read(target, level.clone(), events).await?;
            level.iter().filter_map(|cid| self.links.get(cid)).try_for_each(|it| walk.add(it))?;
        }
        Ok(walk.seen)
    }

    /// The lost blocks, and the inner nodes that lead to one.
    pub fn affected(&self) -> BTreeSet<Cid> {
        let (mut affected, mut before) = (BTreeSet::from_iter(self.lost().copied()), 0);
        while affected.len() > before {
            before = affected.len();
            for (node, links) in &self.links {
                if links.iter().any(|link| affected.contains(link)) {
                    affected.insert(*node);
                }
            }
        }
        affected
    }

    /// CIDs are hashes, so those after a random one are a random sample.
    fn sample(&self, blocks: &BTreeSet<Cid>) -> Vec<Cid> {
        let start = Cid::from_digest(Codec::Raw, clock::random());
        let all = blocks.range(start..).chain(blocks.range(..start));
        let unread = all.filter(|cid| !self.findings.intact().contains(cid));
        unread.take(AUDIT_BLOCKS).copied().collect()
    }

    /// Reads those of `cids` that are not known to be intact.
    pub async fn read(
        &mut self,
        target: &dyn Target,
        mut cids: Vec<Cid>,
        events: &Events,
    ) -> Result<(), ApiError> {
        cids.retain(|cid| !self.findings.intact().contains(cid));
        let mut fetched = fetch_all(target, cids);
        while let Some((cid, bytes)) = fetched.try_next().await? {
            let Some(bytes) = bytes else {
                if !self.known_lost.contains(&cid) {
                    self.findings.record_damage(cid);
                }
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
    pub fn new(roots: &[Cid]) -> Self {
        Self { seen: roots.iter().copied().collect(), next: roots.to_vec() }
    }

    /// Leaves out these blocks, and all that only they link.
    pub fn skip(&mut self, cids: Vec<Cid>) {
        self.seen.extend(cids);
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
    Ok((cid, target.get_intact(cid).await?))
}

pub(crate) fn links(cid: Cid, bytes: &[u8]) -> Result<Vec<Cid>, ApiError> {
    let malformed = || ApiError::new(Problem::PIN_DAMAGED, format!("block {cid} is malformed"));
    let mut links = Vec::new();
    if cid.codec() == Codec::DagCbor {
        decode_own::<Ipld>(bytes).map_err(|_| malformed())?.references(&mut links);
    }
    links.iter().map(|link| Cid::from_bytes(&link.to_bytes()).map_err(|_| malformed())).collect()
}

//! Finds and closes gaps in the log of a volume that has no running owner.

use super::{Head, Volume, entries, head_key, log_key};
use crate::Bucket;
use std::collections::BTreeMap;
use std::io;

/// Why a volume's log cannot be replayed.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Damage {
    /// The head is missing.
    NoHead,
    /// These entries are missing, and only fences follow them. Either a claim skipped the numbers,
    /// or the latest commits are lost: the bucket does not show which.
    Gaps(Vec<u64>),
    /// This entry is missing, and later commits depend on it.
    LostEntry(u64),
}

impl Volume {
    /// Checks that the volume in `folder` has a head and a consecutive log.
    ///
    /// # Errors
    ///
    /// Fails if the bucket is unavailable, or the head is corrupt.
    pub fn inspect(bucket: &Bucket, folder: &str) -> io::Result<Option<Damage>> {
        let Some(head) = bucket.get(&head_key(folder))? else { return Ok(Some(Damage::NoHead)) };
        Ok(diagnose(Head::decode(&head.bytes)?.base, &entries(bucket, folder)?))
    }

    /// Creates fences at the numbers of [`Damage::Gaps`]. The caller must first record that the
    /// volume may have lost its latest writes.
    ///
    /// # Errors
    ///
    /// Fails if the bucket is unavailable.
    pub fn close_gaps(bucket: &Bucket, folder: &str, gaps: &[u64]) -> io::Result<()> {
        gaps.iter().try_for_each(|at| bucket.put_if(&log_key(folder, *at), None, &[]).map(drop))
    }
}

fn diagnose(base: u64, entries: &BTreeMap<u64, bool>) -> Option<Damage> {
    let last = *entries.keys().next_back()?;
    let gaps: Vec<u64> = (base..last).filter(|number| !entries.contains_key(number)).collect();
    let first = *gaps.first()?;
    let is_at_end = entries.range(first..).all(|(_, is_fence)| *is_fence);
    Some(if is_at_end { Damage::Gaps(gaps) } else { Damage::LostEntry(first) })
}

//! Decides which segments of a folder's text index stay.

use crate::segment::{Manifest, Member};
use std::collections::BTreeSet;

/// A segment is full at either size. A deletion indexes this much again, and a query seeks in each.
pub(crate) const SEGMENT_BYTES: usize = 768 << 10;
pub(crate) const SEGMENT_MEMBERS: usize = 512;

/// Each new file starts a small segment. More than these are merged.
const SMALL_SEGMENTS_MAX: usize = 8;

/// For each segment, whether it stays: all its members are wanted, and in no earlier segment.
pub(crate) fn keep(
    segments: &[&Manifest],
    is_wanted: &dyn Fn(&Member) -> bool,
    may_merge: bool,
) -> Vec<bool> {
    let is_small =
        |it: &Manifest| it.bytes < SEGMENT_BYTES / 2 && it.members.len() < SEGMENT_MEMBERS / 2;
    let merges =
        may_merge && segments.iter().filter(|it| is_small(it)).count() > SMALL_SEGMENTS_MAX;
    let mut indexed = BTreeSet::<Member>::new();
    let stays = |segment: &&Manifest| {
        let is_valid = segment.members.iter().all(|it| is_wanted(it) && !indexed.contains(it));
        let is_dropped = !is_valid || segment.members.is_empty() || merges && is_small(segment);
        indexed.extend(segment.members.iter().filter(|_| !is_dropped));
        !is_dropped
    };
    segments.iter().map(stays).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_files::Digest;

    fn manifest(bytes: usize, members: &[u8]) -> Manifest {
        let mut manifest = Manifest::default();
        manifest.members.extend(members.iter().map(|it| Member(Digest([*it; 32]), true, 0)));
        manifest.bytes = bytes;
        manifest
    }

    #[test]
    fn a_segment_with_a_deleted_or_repeated_member_or_none_goes() {
        let all = [manifest(9, &[1, 2]), manifest(9, &[3, 0]), manifest(9, &[2]), manifest(9, &[])];
        let kept = keep(&all.each_ref(), &|member| member.0.0[0] > 0, true);
        assert_eq!(kept, [true, false, false, false]);
    }

    #[test]
    fn many_small_segments_are_merged_and_full_ones_stay() {
        let all =
            Vec::from_iter((0..10).map(|it| manifest(SEGMENT_BYTES >> (9 * it.min(1)), &[it])));
        let all = Vec::from_iter(&all);
        assert_eq!(keep(&all, &|_| true, true), Vec::from_iter((0..10).map(|it| it == 0)));
        assert_eq!(keep(&all, &|_| true, false), [true; 10]);
        assert_eq!(keep(&all[..9], &|_| true, true), [true; 9]);
    }
}

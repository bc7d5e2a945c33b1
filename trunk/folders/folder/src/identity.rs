//! Tells whether two sightings of a directory on a disk are of the same directory.

/// What a directory keeps when it is renamed, and does not pass on to one that replaces it. A field
/// is 0 if the file system has no stable value for it.
#[derive(Clone, Copy, Debug, Default, Eq, Ord, PartialEq, PartialOrd)]
pub struct Identity {
    /// Changes whenever the other fields of all directories may have: after copying the folder to
    /// another disk, or mounting it differently.
    pub volume: u64,
    /// The inode number. A new directory may get that of a deleted one at once.
    pub inode: u64,
    /// The creation time, in Unix nanoseconds. Several directories may share it.
    pub birth_ns: i64,
}

/// What two identities prove.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Likeness {
    Same,
    Different,
    Unknown,
}

impl Identity {
    /// That of a file, and of a directory on a disk that cannot tell directories apart.
    pub const UNKNOWN: Self = Self { volume: 0, inode: 0, birth_ns: 0 };

    /// Whether no other directory can have it.
    pub(crate) const fn is_unique(self) -> bool {
        self.inode != 0 && self.birth_ns != 0
    }

    pub(crate) fn compare(self, other: Self) -> Likeness {
        if self.volume != other.volume || [self, other].contains(&Self::UNKNOWN) {
            Likeness::Unknown
        } else if self != other {
            Likeness::Different
        } else if self.is_unique() {
            Likeness::Same
        } else {
            Likeness::Unknown
        }
    }

    /// Its bytes in a [`PagedMap`](crate::paged::PagedMap).
    pub(crate) fn pack(self) -> Vec<u8> {
        [self.volume, self.inode, self.birth_ns.cast_unsigned()].map(u64::to_be_bytes).concat()
    }

    /// Reverses [`Self::pack`], and advances `bytes`.
    pub(crate) fn unpack(bytes: &mut &[u8]) -> Self {
        let mut number = || u64::from_be_bytes(crate::paged::take(bytes));
        Self { volume: number(), inode: number(), birth_ns: number().cast_signed() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_inode_with_a_birth_time_proves_sameness_and_another_volume_proves_nothing() {
        let of = |[volume, inode, birth]: [u8; 3]| Identity {
            volume: volume.into(),
            inode: inode.into(),
            birth_ns: birth.into(),
        };
        for (before, after, expected) in [
            ([1, 2, 3], [1, 2, 3], Likeness::Same),
            ([1, 2, 3], [1, 2, 4], Likeness::Different),
            ([1, 2, 0], [1, 5, 0], Likeness::Different),
            ([1, 0, 3], [1, 0, 4], Likeness::Different),
            ([1, 2, 0], [1, 2, 0], Likeness::Unknown),
            ([1, 0, 3], [1, 0, 3], Likeness::Unknown),
            ([1, 2, 3], [9, 5, 4], Likeness::Unknown),
            ([0, 0, 0], [0, 2, 3], Likeness::Unknown),
        ] {
            assert_eq!(of(before).compare(of(after)), expected, "{before:?} {after:?}");
        }
    }
}

//! The decisions of the fencing protocol, without IO. `tests/model` checks them.
//!
//! Log entries are numbered, and each is created only if absent. A new owner creates an empty
//! entry, a *fence*, at the first free number, where the previous owner's next write then fails.

/// The next conditional write of a node that claims or owns a volume.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub enum Writer {
    /// Create a fence at this number.
    Fencing(u64),
    /// The fence at this number exists. Replace the head, if it is unchanged since before fencing:
    /// otherwise packing may have freed the number, and the fence would stop no writer.
    Publishing(u64),
    /// Create the next data entry at this number.
    Owning(u64),
    /// Write nothing more.
    Stopped,
}

impl Writer {
    /// Starts a claim. `base` is from the head; `last` is from a listing made after reading it.
    #[must_use]
    pub fn claim(base: u64, last: Option<u64>) -> Self {
        Self::Fencing(last.map_or(base, |last| base.max(last + 1)))
    }

    /// The state after the write was accepted or its condition failed. A failure must have been
    /// confirmed by reading the object: passing a free number would leave a gap in the log.
    #[must_use]
    pub const fn after(self, is_accepted: bool) -> Self {
        match (self, is_accepted) {
            (Self::Fencing(number), true) => Self::Publishing(number),
            (Self::Fencing(number), false) => Self::Fencing(number + 1),
            (Self::Publishing(number) | Self::Owning(number), true) => Self::Owning(number + 1),
            _ => Self::Stopped,
        }
    }
}

/// Whether an entry may be deleted once the head covers all entries below `base`. Fences stay,
/// because a paused owner can resume at any time.
#[must_use]
pub const fn is_garbage(number: u64, is_fence: bool, base: u64) -> bool {
    number < base && !is_fence
}

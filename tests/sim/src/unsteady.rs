//! Unsteady voters: commits take their time, and leaders fall with entries open.
//!
//! Elsewhere the model of the voters commits after every act, so that a proposal is hardly ever
//! lost. As with [busy](crate::busy) devices, seeds say whether a world is like that.

use crate::dice::Dice;

/// In the worlds of this seed and all greater ones, voters are unsteady.
pub const UNSTEADY_SEEDS: u64 = 3_000_000;

/// What befalls the groups of voters in one stretch of time.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Turn {
    /// They commit what they can.
    Commit,
    /// They commit nothing.
    Wait,
    /// Leaders that have entries open lose the lead.
    Fall,
}

impl Turn {
    /// The next turn of unsteady voters.
    pub fn draw(dice: &mut Dice) -> Self {
        match dice.below(100) {
            ..15 => Self::Fall,
            15..60 => Self::Wait,
            60.. => Self::Commit,
        }
    }
}

//! The part of a DAG that a trustless gateway request selects.

use crate::Path;
use crate::error::{Error, malformed};
use std::ops::Range;
use std::str::FromStr;

/// The blocks along a path, and some below its target. The default is the whole DAG.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Selection {
    /// The path from the root to the target.
    pub path: Path,
    /// How much of the target to include.
    pub scope: Scope,
    /// Restricts [`Scope::Entity`] to part of a file.
    pub bytes: Option<ByteRange>,
    /// Whether to visit a block once for every link to it.
    pub duplicates: bool,
}

/// The `dag-scope` parameter.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub enum Scope {
    /// The target's root block.
    Block,
    /// A whole file, or the blocks needed to list a directory.
    Entity,
    /// Everything reachable from the target.
    #[default]
    All,
}

impl FromStr for Scope {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        match text {
            "block" => Ok(Self::Block),
            "entity" => Ok(Self::Entity),
            "all" => Ok(Self::All),
            _ => Err(malformed("dag-scope", "expected block, entity or all")),
        }
    }
}

/// The `entity-bytes` parameter: inclusive offsets, counted from the end if negative.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct ByteRange {
    /// The first byte.
    pub from: i64,
    /// The last byte, or `None` for the end of the file.
    pub to: Option<i64>,
}

impl ByteRange {
    /// The selected offsets in a file of `size` bytes. The range can be empty.
    #[must_use]
    pub fn within(self, size: u64) -> Range<u64> {
        let offset = |at: i64| u64::try_from(at).unwrap_or(size.saturating_add_signed(at));
        let end = match self.to {
            None => size,
            Some(to @ ..0) => size.saturating_add_signed(to + 1),
            Some(to) => size.min(offset(to) + 1),
        };
        offset(self.from).min(end)..end
    }
}

impl FromStr for ByteRange {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        const INVALID: Error = malformed("entity-bytes", "expected FROM:TO or FROM:*");
        let (from, to) = text.split_once(':').ok_or(INVALID)?;
        let number = |text: &str| text.parse::<i64>().map_err(|_| INVALID);
        let (from, to) = (number(from)?, if to == "*" { None } else { Some(number(to)?) });
        if to.is_some_and(|to| (from < 0) == (to < 0) && from > to) {
            return Err(malformed("entity-bytes", "FROM is after TO"));
        }
        Ok(Self { from, to })
    }
}

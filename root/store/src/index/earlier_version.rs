//! Rows of other versions: of earlier ones a few are carried over, and all others built again.

use super::intent::Intents;
use super::pages::Pages;
use super::sled::index_error;
use rhizome_log::{IndexError, WriteBatch};
use std::ops::{Bound::Unbounded, ControlFlow};

/// The value with which a key and value of the version before is carried over, if it is: few say
/// what the segments do not.
pub type Carry = fn(&[u8], &[u8]) -> Option<Vec<u8>>;

/// The trees of version 5. Its pages hold values as they are.
const TREE: &[u8] = b"rows-5";
const INTENTS: &[u8] = b"intent-5";

/// What stays of the rows of the version before.
pub(super) fn carried(database: &sled::Db, carry: Carry) -> Result<WriteBatch, IndexError> {
    let mut batch = WriteBatch::default();
    if !database.tree_names().iter().any(|name| name == TREE) {
        return Ok(batch);
    }
    let tree = |name| database.open_tree(name).map_err(|error| index_error(&error));
    let pages = Pages::open(tree(TREE)?)?;
    Intents::open(tree(INTENTS)?, &pages)?;
    pages.ascend((Unbounded, Unbounded), &mut |key, value| {
        batch.changes.extend(carry(key, value).map(|value| (key.to_vec(), Some(value))));
        ControlFlow::Continue(())
    })?;
    Ok(batch)
}

/// Refuses a database that has rows of a later version than those in the tree `ours`.
pub(super) fn refuse_newer(database: &sled::Db, ours: &[u8]) -> Result<(), IndexError> {
    let version = |name: &[u8]| -> Option<u32> {
        str::from_utf8(name.strip_prefix(b"rows-")?).ok()?.parse().ok()
    };
    let is_newer = database.tree_names().iter().any(|name| version(name) > version(ours));
    if is_newer { Err(IndexError::newer()) } else { Ok(()) }
}

/// Removes all trees but these.
pub(super) fn forget(database: &sled::Db, kept: [&[u8]; 3]) -> sled::Result<()> {
    // The first version lay in the default tree, which cannot be dropped.
    if !database.is_empty() {
        database.clear()?;
    }
    for name in database.tree_names() {
        if !kept.contains(&&*name) && name != database.name() {
            database.drop_tree(name)?;
        }
    }
    Ok(())
}

//! Checks the guards of writes.

use super::Ask;
use rhizome_log::Index;

/// Drops the writes whose guard fails. The other guarded ones go first, so that they do not follow
/// an event of this batch, which their guard has not seen.
pub(super) fn apply(asks: &mut Vec<Ask>, index: &dyn Index) {
    let mut guarded =
        Vec::from_iter(asks.extract_if(.., |ask| matches!(ask, Ask::Write(.., Some(_)))));
    guarded.retain_mut(|ask| match ask {
        Ask::Write(.., guard) => guard.take().is_none_or(|holds| holds(index)),
        _ => true,
    });
    asks.splice(0..0, guarded);
}

//! Finds the lines and entries that two versions of a record share.
//!
//! A subcomponent such as an alarm is matched as a whole. Matching its `BEGIN` with that of another
//! alarm would let two concurrent removals leave half of one.

use std::collections::BTreeMap;

use crate::line::{Line, find, inner, units};

/// Real subcomponents nest twice. The limit keeps recursion shallow.
const DEPTH_MAX: usize = 4;

/// For each item of the new version, the index of the old item that it continues.
pub type Pairs = Vec<Option<usize>>;

/// Pairs equal items. The old indexes ascend, so an item that moved is unpaired.
pub fn kept_items(old: &[String], new: &[String]) -> Pairs {
    let mut pairs = vec![None; new.len()];
    pair_by(&mut pairs, old.len(), &|at| Some(old[at].clone()), &|at| Some(new[at].clone()));
    ascending(&pairs)
}

/// Like [`kept_items`] for lines. A line that lost its value continues the line that had it.
pub fn kept_lines(old: &[Line], new: &[Line]) -> Pairs {
    kept_within(old, new, DEPTH_MAX)
}

fn kept_within(old: &[Line], new: &[Line], depth: usize) -> Pairs {
    let (old, new) = (units(old), units(new));
    let mut starts = vec![0];
    old.iter().for_each(|unit| starts.push(starts[starts.len() - 1] + unit.len()));
    let mut lines = Pairs::new();
    for (unit, paired) in new.iter().zip(ascending(&pair_units(&old, &new, Line::written))) {
        match paired.map(|at| (starts[at], inner(old[at]).zip(inner(unit)))) {
            Some((start, Some((before, after)))) if depth > 0 => {
                let within = kept_within(before, after, depth - 1).into_iter();
                lines.push(Some(start));
                lines.extend(within.map(|at| Some(start + 1 + at?)));
                lines.push(Some(start + 1 + before.len()));
            }
            Some((start, None)) if unit.len() == 1 => lines.push(Some(start)),
            _ => lines.resize(lines.len() + unit.len(), None),
        }
    }
    lines
}

/// The lines of `new` in the order and spelling that `old` has for them.
///
/// Clients reorder and respell lines that the user never touched. Storing that as an edit would
/// bring back a line that another device removes.
pub(crate) fn arranged(old: &[Line], new: &[Line]) -> Vec<Line> {
    arranged_within(old, new, DEPTH_MAX)
}

fn arranged_within(old: &[Line], new: &[Line], depth: usize) -> Vec<Line> {
    let (old, new) = (units(old), units(new));
    let (mut slots, mut slot) = (vec![Vec::new(); old.len() + 1], 0);
    for (unit, paired) in new.iter().zip(pair_units(&old, &new, meaning)) {
        slot = paired.map_or(slot, |at| at + 1);
        let before = paired.map_or(*unit, |at| old[at]);
        match (inner(before).zip(inner(unit)), before, *unit) {
            (Some((before, after)), _, [begin, .., end]) if paired.is_some() && depth > 0 => {
                slots[slot].push(begin.clone());
                slots[slot].extend(arranged_within(before, after, depth - 1));
                slots[slot].push(end.clone());
            }
            (_, [before], [after]) if is_respelling(before, after) => {
                slots[slot].push(before.clone());
            }
            _ => slots[slot].extend_from_slice(unit),
        }
    }
    slots.concat()
}

/// Apple's programs need their own case of `X-` names, which earlier releases did not store.
fn is_respelling(old: &Line, new: &Line) -> bool {
    let restores_case = new.name.starts_with("X-")
        && old.head().contains(&old.name)
        && !new.head().contains(&new.name);
    meaning(old) == meaning(new) && !restores_case
}

/// A line regardless of the case of its names and the order of its parameters.
pub(crate) fn meaning(line: &Line) -> String {
    let mut parameters = Vec::new();
    for (name, values) in &line.parameters {
        let values = values.iter().flat_map(|it| it.split(|it| it == ',' && name == "TYPE"));
        parameters.extend(values.map(|value| format!("{name}={value}\n")));
    }
    parameters.sort_unstable();
    let group = line.group.as_deref().unwrap_or_default();
    format!("{group}.{}\n{}{}\n", line.name, parameters.concat(), line.value)
}

fn pair_units(old: &[&[Line]], new: &[&[Line]], key: fn(&Line) -> String) -> Pairs {
    let mut pairs = vec![None; new.len()];
    let whole = |unit: &[Line]| Some(unit.iter().map(key).collect::<String>());
    pair_by(&mut pairs, old.len(), &|at| whole(old[at]), &|at| whole(new[at]));
    // An alarm with another time is a new one, so that two devices that change it keep both times.
    let trigger = |unit: &[Line]| Some(find(inner(unit)?, "TRIGGER")?.value.clone());
    for name in ["UID", "TRIGGER"] {
        let id = |unit: &[Line]| {
            let id = &find(inner(unit)?, name)?.value;
            Some(key(&unit[0]) + id + &trigger(unit).unwrap_or_default())
        };
        pair_by(&mut pairs, old.len(), &|at| id(old[at]), &|at| id(new[at]));
    }
    let name = |unit: &[Line]| (unit.len() == 1).then(|| unit[0].name.clone());
    let blank = |at: usize| name(new[at]).filter(|_| new[at][0].value.is_empty());
    pair_by(&mut pairs, old.len(), &|at| name(old[at]), &blank);
    pairs
}

type Key<'a> = &'a dyn Fn(usize) -> Option<String>;

/// Pairs the unpaired items that have equal keys, in their order.
fn pair_by(pairs: &mut Pairs, old_count: usize, old: Key<'_>, new: Key<'_>) {
    let mut is_free = vec![true; old_count];
    pairs.iter().flatten().for_each(|at| is_free[*at] = false);
    let mut by_key = BTreeMap::<String, Vec<usize>>::new();
    for (key, at) in (0..old_count).rev().filter(|at| is_free[*at]).map(|at| (old(at), at)) {
        key.into_iter().for_each(|key| by_key.entry(key).or_default().push(at));
    }
    for (at, pair) in pairs.iter_mut().enumerate().filter(|(_, pair)| pair.is_none()) {
        *pair = new(at).and_then(|key| by_key.get_mut(&key)?.pop());
    }
}

/// Keeps a longest increasing subsequence of the pairs.
fn ascending(pairs: &Pairs) -> Pairs {
    let (mut tails, mut previous) = (Vec::<usize>::new(), vec![None; pairs.len()]);
    for at in (0..pairs.len()).filter(|at| pairs[*at].is_some()) {
        let length = tails.partition_point(|tail| pairs[*tail] < pairs[at]);
        previous[at] = length.checked_sub(1).map(|before| tails[before]);
        match tails.get_mut(length) {
            Some(tail) => *tail = at,
            None => tails.push(at),
        }
    }
    let mut kept = vec![None; pairs.len()];
    for at in std::iter::successors(tails.last().copied(), |at| previous[*at]) {
        kept[at] = pairs[at];
    }
    kept
}

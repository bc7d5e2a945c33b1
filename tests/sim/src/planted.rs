//! Whether the simulator sees: bugs that are planted on purpose must be found.
//!
//! The bugs stand in `root/block/src/planted.rs`; only a build with `--cfg rhizome_planted` has
//! them. For each, worlds of the kinds that can show it run from the first seed on, until something
//! does not hold. What did is the check that sees the bug. A bug that no seed shows is a gap in the
//! worlds or in what is asked of them.

use crate::hostile::{self, Verdict};
use crate::merge_rules::FOLD_1_SEEDS;
use crate::sweep::{self, Broken};
use crate::unsteady::UNSTEADY_SEEDS;
use crate::{Kind, run};
use rhizome_block::planted::{Bug, plant};
use std::fmt::Write as _;
use std::ops::Range;

/// A world in which a bug is looked for.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Hunt {
    /// One of honest devices.
    Honest(Kind),
    /// The same, with busy devices and [unsteady](crate::unsteady) voters.
    Unsteady(Kind),
    /// One with a hostile device that plays this script.
    Hostile(&'static str),
}

use Hunt::{Honest, Hostile, Unsteady};
use Kind::{Contested, Lost, Plain, Pruned};

/// The worlds that can show a bug.
#[must_use]
pub const fn hunts(bug: Bug) -> &'static [Hunt] {
    match bug {
        Bug::OldKeysUsed
        | Bug::RemovedGetsKeys
        | Bug::RemovedCounts
        | Bug::RemovedStaysConnected
        | Bug::RemovedStaysShown => &[Honest(Contested)],
        Bug::FenceIgnored => &[Honest(Lost)],
        Bug::AsideLost => &[Honest(Lost), Unsteady(Lost)],
        Bug::NotProposedAgain => &[Unsteady(Plain)],
        Bug::UnknownEpochTaken => &[Honest(Lost), Honest(Contested)],
        Bug::UnsentDropped => &[Honest(Pruned)],
        Bug::HeadUnchecked => &[Hostile("ciphertext-swap")],
        Bug::SignatureUnchecked => &[Hostile("forged-run")],
        Bug::CertificateUnchecked => &[Hostile("forged-commit")],
        _ => &[Honest(Plain)],
    }
}

/// How a bug was found.
#[derive(Clone, Debug)]
pub struct Found {
    /// The bug.
    pub bug: Bug,
    /// The first seed that shows it.
    pub seed: u64,
    /// In which world.
    world: String,
    /// What does not hold there.
    broken: Broken,
}

/// Looks for a bug; `None` if no seed shows it, or this build has no bugs.
#[must_use]
pub fn find(bug: Bug, seeds: Range<u64>, jobs: usize) -> Option<Found> {
    if !plant(Some(bug)) {
        return None;
    }
    // The seed counts in `docs/planted.md` were measured under fold version 1.
    let look = |seed: u64| {
        hunts(bug).iter().find_map(|hunt| Some((name(*hunt), show(*hunt, FOLD_1_SEEDS + seed)?)))
    };
    let found = sweep::first(seeds, jobs, look);
    plant(None);
    // What does not hold without the bug, either, has not seen it.
    let found = found.filter(|(seed, _)| sweep::first(*seed..seed + 1, 1, look).is_none());
    found.map(|(seed, (world, broken))| Found { bug, seed, world, broken })
}

fn name(hunt: Hunt) -> String {
    match hunt {
        Honest(kind) => kind.name().to_owned(),
        Unsteady(kind) => format!("{}, unsteady", kind.name()),
        Hostile(script) => format!("hostile, {script}"),
    }
}

/// What does not hold in the world of a seed.
fn show(hunt: Hunt, seed: u64) -> Option<Broken> {
    match hunt {
        Honest(kind) => sweep::attempt(|| run(seed, kind)).err(),
        Unsteady(kind) => show(Honest(kind), UNSTEADY_SEEDS + seed),
        Hostile(script) => {
            let entry = hostile::scripts().into_iter().find(|entry| entry.name == script)?;
            match hostile::run(&entry, seed) {
                Verdict::Refused | Verdict::Detected => None,
                Verdict::Undetected(words) | Verdict::Panicked(words) => {
                    Some(Broken { file: "hostile.rs".to_owned(), line: 0, words })
                }
            }
        }
    }
}

impl Found {
    /// The check that saw it: an invariant by the name of its file, or where else it was seen.
    fn check(&self) -> String {
        let file = self.broken.file.replace('\\', "/");
        let stem = file.rsplit('/').next().unwrap_or_default().trim_end_matches(".rs").to_owned();
        match (file.contains("/invariants/"), file.contains("tests/sim/")) {
            (true, _) => format!("`{stem}`"),
            (false, true) if stem == "world" && self.broken.words.contains("alarm") => {
                "an alarm among honest devices".to_owned()
            }
            (false, true) => format!("the simulator's `{stem}`"),
            (false, false) if stem == "hostile" => "the required attack outcome".to_owned(),
            (false, false) => format!("an assertion of `{file}`"),
        }
    }
}

impl std::fmt::Display for Found {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (name, seed, world) = (self.bug.name(), self.seed, &self.world);
        let words = self.broken.words.lines().next().unwrap_or_default();
        write!(f, "{name}: seed {seed} ({world}), {}: {words}", self.check())
    }
}

/// Begins the row of a bug in the table of `docs/planted.md`.
#[must_use]
pub fn row(bug: Bug) -> String {
    format!("| {} | {} |", bug.name(), bug.what())
}

/// The table of `docs/planted.md`.
#[must_use]
pub fn table(found: &[Found]) -> String {
    let mut table = "| bug | description | found by | scenario | seeds |\n".to_owned();
    table += "| --- | --- | --- | --- | ---: |\n";
    for one in found {
        let (row, check, after) = (row(one.bug), one.check(), one.seed + 1);
        let _ = writeln!(table, "{row} {check} | {} | {after} |", one.world);
    }
    table
}

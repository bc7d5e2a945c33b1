//! Deterministic simulation of folder sync: three devices and a host run the real engine over
//! in-memory disks and stores, with random edits and faults. `checks.rs` lists the invariants.
//!
//! `RHIZOME_SEEDS=FROM..TO` or `RHIZOME_SEEDS=SEED` selects the seeds. A failure prints a minimized
//! trace, in which `<1 2>` is a file with the lines 1 and 2.
#![expect(clippy::unwrap_used, reason = "a test that cannot go on says so")]

mod checks;
mod disk;
mod faults;
mod network;
mod oracle;
mod plan;
mod rng;
mod rules;
mod run;
mod scratch;
mod store;
mod user;
mod volume;
mod world;

use checks::Invariant;
use plan::{Fault, Plan};
use run::run;
use std::ops::Range;

/// Seeds that have found bugs, beyond the default range.
const REGRESSIONS: &[u64] =
    &[81, 121, 151, 156, 166, 172, 182, 197, 204, 217, 246, 1536, 1994, 2872, 3818, 4428, 6122];

fn is_long() -> bool {
    std::env::var_os("RHIZOME_LONG").is_some()
}

/// The seeds in `RHIZOME_SEEDS`, or else `default`.
fn seeds(default: Range<u64>) -> Range<u64> {
    let Some(given) = std::env::var_os("RHIZOME_SEEDS") else {
        return default;
    };
    let number = |text: &str| text.parse::<u64>().expect("RHIZOME_SEEDS is SEED or FROM..TO");
    let given = given.to_string_lossy();
    match given.split_once("..") {
        Some((from, to)) => number(from)..number(to),
        None => number(&given)..number(&given) + 1,
    }
}

fn violated(plan: &Plan) -> Option<Invariant> {
    run(plan, false).violation.map(|violation| violation.invariant)
}

/// Leaves out as many faults and steps as possible while the same invariant still fails.
fn minimize(mut plan: Plan) -> Plan {
    let invariant = violated(&plan);
    for chunk in [50, 25, 12, 6, 3, 1, 1] {
        for fault in plan.faults.clone() {
            let mut fewer = plan.clone();
            fewer.faults.remove(&fault);
            if violated(&fewer) == invariant {
                plan = fewer;
            }
        }
        let mut end = plan.steps.len();
        while end > 0 {
            let start = end.saturating_sub(chunk);
            let mut shorter = plan.clone();
            shorter.steps.drain(start..end);
            if violated(&shorter) == invariant {
                plan = shorter;
            }
            end = start;
        }
    }
    plan
}

/// Runs all plans. Lists those that fail, after the minimized trace of the first.
fn check(plans: impl Iterator<Item = Plan>) {
    let failures: Vec<_> = plans.filter_map(|plan| Some((violated(&plan)?, plan))).collect();
    let Some((_, first)) = failures.first() else { return };
    let plan = minimize(first.clone());
    let outcome = run(&plan, true);
    let violation = outcome.violation.unwrap();
    println!(
        "{plan:?}\n{}\n{:?}: {}",
        outcome.trace.join("\n"),
        violation.invariant,
        violation.detail
    );
    let seeds = failures.iter().map(|(invariant, plan)| format!("{} {invariant:?}", plan.seed));
    panic!("{} runs fail: {}", failures.len(), seeds.collect::<Vec<_>>().join(", "));
}

#[test]
fn random_seeds_keep_the_invariants() {
    check(seeds(0..if is_long() { 2000 } else { 40 }).map(Plan::of));
}

#[test]
fn regression_seeds_keep_the_invariants() {
    check(REGRESSIONS.iter().copied().map(Plan::of));
}

#[test]
fn failing_scratch_files_keep_the_invariants() {
    let plan = |seed| Plan { scratch_fails: true, ..Plan::of(seed).paged() };
    let failed_reads: u64 = (0..5).map(|seed| run(&plan(seed), false).failed_reads).sum();
    assert!(failed_reads > 10, "only {failed_reads} reads failed");
    check(seeds(0..if is_long() { 500 } else { 12 }).map(plan));
}

#[test]
fn paging_does_not_change_a_run() {
    for seed in [2, 4] {
        assert!(run(&Plan::of(seed), true).trace == run(&Plan::of(seed).paged(), true).trace);
    }
}

#[test]
fn a_crash_at_any_step_keeps_the_invariants() {
    let (default, steps) = if is_long() { (1..4, 150) } else { (1..2, 70) };
    for seed in seeds(default) {
        let faults = [Fault::Interleaving].into();
        let plan = Plan { faults, steps: (0..steps).collect(), ..Plan::of(seed) };
        let points = run(&plan, false).crash_points;
        assert!(points.len() > 50, "seed {seed} has only the crash points {points:?}");
        check(points.into_iter().map(|point| Plan { crash_at: Some(point), ..plan.clone() }));
    }
}

#[test]
fn the_planted_wrong_parent_loses_lines() {
    let loses = |&seed: &u64| {
        violated(&Plan { wrong_parent: true, ..Plan::of(seed) }) == Some(Invariant::LinesSurvive)
    };
    let seed = (0..20).find(loses).expect("the simulation misses the planted bug");
    assert_eq!(violated(&Plan::of(seed)), None, "seed {seed} also fails without the bug");
}

#[test]
fn a_seed_always_gives_the_same_trace() {
    let [first, second] = [(); 2].map(|()| run(&Plan::of(1), true).trace);
    assert!(first.len() > 100 && first == second);
}

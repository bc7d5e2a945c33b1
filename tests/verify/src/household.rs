//! The household test: scripts and random seeds of user steps and faults, on real pods.

use crate::network::Network;
use crate::queue::{self, Job, Load};
use crate::step::{Outcome, combine};
use crate::{Options, build, js};
use std::collections::BTreeMap;
use std::path::Path;

const FOLDER: &str = "trunk/cli/test/household";

/// The scripts of the default run. Nightly runs have all.
const SCRIPTS: [&str; 13] = [
    "corrupt-only-copy",
    "delete-calendar",
    "evicted-backup",
    "folder-lifecycle",
    "full-quota-backup",
    "leave-unsent",
    "links",
    "losses",
    "old-directory",
    "replace",
    "select-unsaved",
    "sharing",
    "vault-overlap",
];

const SEEDS: (u64, u64) = (0, 3);
const NIGHTLY_SEEDS: (u64, u64) = (0, 200);

/// A run of this many seeds must test every claim.
const SEEDS_FOR_ALL_CLAIMS: u64 = 100;

/// Names the binary under test. If the caller sets it, nothing is built.
const VARIABLE: &str = "RHIZOME_PROGRAM";

/// Runs the jobs, and prints how often they tested each claim.
pub fn run(root: &Path, options: Options) -> Outcome {
    if std::env::var_os(VARIABLE).is_none() {
        let built = build::binary("rhizome").run(root, options.long);
        if built.is_failure() {
            return built;
        }
    }
    // The JavaScript checks run at the same time, and start by emptying their own folder.
    let folder = js::run_folder(root).with_extension("household");
    let tally = folder.join("claims");
    if let Err(error) = std::fs::create_dir_all(&folder).and_then(|()| std::fs::write(&tally, "")) {
        return Outcome::Failed { output: format!("cannot create {}: {error}", tally.display()) };
    }
    let outcome = queue::run(&jobs(root, &tally, options), root, options);
    let lines = std::fs::read_to_string(&tally).unwrap_or_default();
    let _ = std::fs::remove_dir_all(&folder);
    let totals = totals(&lines);
    let counts: Vec<_> = totals.iter().map(|(claim, sum)| format!("{claim} {sum}")).collect();
    println!("Claims tested: {}", counts.join(", "));
    combine([outcome, coverage(&totals, seeds(options))])
}

fn seeds(options: Options) -> (u64, u64) {
    options.seeds.unwrap_or(if options.long { NIGHTLY_SEEDS } else { SEEDS })
}

/// The seeds that the caller named, or else also the oracle's tests and the scripts. Bulk seeds
/// also run in the small household for links and shares.
fn jobs(root: &Path, tally: &Path, options: Options) -> Vec<Job> {
    // A run mostly waits, so bulk seeds need more processes to keep the cores busy.
    let is_bulk = options.long || options.seeds.is_some();
    let load = if is_bulk { Load::Light } else { Load::Medium };
    let job = |arguments: &[&str]| Job {
        name: format!("node {}", arguments.join(" ")),
        step: js::test_runner("node", root).with(arguments),
        load,
        network: Network::Loopback,
    };
    let (runner, tally) = (format!("{FOLDER}/run.js"), tally.display().to_string());
    let play = |flag: &str, value: &str| {
        let plain = job(&[&runner, flag, value]);
        Job { step: plain.step.with(&["--tally", &tally]), ..plain }
    };
    let mut selected = Vec::new();
    if options.seeds.is_none() {
        let tests = ["sharing/approval", "oracle"].map(|name| format!("{FOLDER}/{name}.test.js"));
        selected.push(job(&["--test", &tests[0], &tests[1]]));
        selected.extend(scripts(root, options).iter().map(|script| play("--script", script)));
    }
    let (from, to) = seeds(options);
    for flag in if is_bulk { &["--seed", "--sharing"][..] } else { &["--seed"] } {
        selected.extend((from..to).map(|seed| play(flag, &seed.to_string())));
    }
    selected
}

fn scripts(root: &Path, options: Options) -> Vec<String> {
    let folder = format!("{FOLDER}/scripts");
    if !options.long {
        return SCRIPTS.iter().map(|name| format!("{folder}/{name}.txt")).collect();
    }
    let entries = std::fs::read_dir(root.join(&folder)).into_iter().flatten().flatten();
    let mut paths: Vec<String> =
        entries.map(|entry| format!("{folder}/{}", entry.file_name().display())).collect();
    paths.sort();
    paths
}

/// Adds up lines of the form `CLAIM COUNT`. Every run lists every claim.
fn totals(tally: &str) -> BTreeMap<&str, u64> {
    let mut sums = BTreeMap::<&str, u64>::new();
    for (claim, count) in tally.lines().filter_map(|line| line.split_once(' ')) {
        *sums.entry(claim).or_default() += count.parse::<u64>().unwrap_or_default();
    }
    sums
}

/// Fails if many seeds have left a claim untested.
fn coverage(totals: &BTreeMap<&str, u64>, (from, to): (u64, u64)) -> Outcome {
    let untested: Vec<&str> =
        totals.iter().filter(|(_, sum)| **sum == 0).map(|(claim, _)| *claim).collect();
    if to.saturating_sub(from) < SEEDS_FOR_ALL_CLAIMS || untested.is_empty() {
        return Outcome::Passed;
    }
    Outcome::Failed { output: format!("  never tested: {}", untested.join(", ")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(options: Options) -> Vec<String> {
        jobs(&crate::root(), Path::new("tally"), options).into_iter().map(|job| job.name).collect()
    }

    #[test]
    fn scripts_run_unless_seeds_are_named() {
        let default = names(Options::default());
        for end in ["oracle.test.js", "scripts/vault-overlap.txt", "--seed 2"] {
            assert!(default.iter().any(|name| name.ends_with(end)), "{default:?}");
        }
        let expected = ["--seed 7", "--seed 8", "--sharing 7", "--sharing 8"]
            .map(|flags| format!("node {FOLDER}/run.js {flags}"));
        assert_eq!(names(Options { seeds: Some((7, 9)), ..Options::default() }), expected);
    }

    #[test]
    fn nightly_runs_add_the_other_scripts_and_many_seeds() {
        let nightly = names(Options { long: true, ..Options::default() });
        for name in names(Options::default()) {
            assert!(nightly.contains(&name), "{name}");
        }
        for end in ["scripts/move-host.txt", "--seed 199", "--sharing 199"] {
            assert!(nightly.iter().any(|name| name.ends_with(end)), "{nightly:?}");
        }
    }

    #[test]
    fn a_hundred_seeds_must_test_every_claim() {
        let sums = totals("green 1\nhint 0\ngreen 2\nhint 0\n");
        assert_eq!(sums, BTreeMap::from([("green", 3), ("hint", 0)]));
        assert_eq!(coverage(&sums, (1, 100)), Outcome::Passed);
        let output = "  never tested: hint".to_owned();
        assert_eq!(coverage(&sums, (0, 100)), Outcome::Failed { output });
        assert_eq!(coverage(&totals("hint 0\nhint 1\n"), (0, 100)), Outcome::Passed);
    }
}

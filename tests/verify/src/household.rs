//! The household test: scripts and random seeds of user steps and faults, on real pods.

use crate::network::Network;
use crate::queue::{self, Job, Load};
use crate::step::Outcome;
use crate::{Options, build, js};
use std::collections::BTreeMap;
use std::path::Path;

const FOLDER: &str = "trunk/cli/test/household";

const SEEDS: (u64, u64) = (0, 4);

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
    let folder = js::run_folder(root);
    let tally = folder.join("household-claims");
    if let Err(error) = std::fs::create_dir_all(&folder).and_then(|()| std::fs::write(&tally, "")) {
        return Outcome::Failed { output: format!("cannot create {}: {error}", tally.display()) };
    }
    let outcome = queue::run(&jobs(root, &tally, options), root, options);
    println!("Claims tested: {}", totals(&std::fs::read_to_string(&tally).unwrap_or_default()));
    outcome
}

/// The seeds that the caller named, or else the oracle's tests, every script and a few seeds.
fn jobs(root: &Path, tally: &Path, options: Options) -> Vec<Job> {
    let job = |arguments: &[&str]| Job {
        name: format!("node {}", arguments.join(" ")),
        step: js::test_runner("node", root).with(arguments),
        load: Load::Heavy,
        network: Network::Loopback,
    };
    let (runner, tally) = (format!("{FOLDER}/run.js"), tally.display().to_string());
    let play = |flag: &str, value: &str| {
        let plain = job(&[&runner, flag, value]);
        Job { step: plain.step.with(&["--tally", &tally]), ..plain }
    };
    let mut selected = Vec::new();
    if options.seeds.is_none() {
        selected.push(job(&["--test", &format!("{FOLDER}/oracle.test.js")]));
        selected.extend(scripts(root).iter().map(|script| play("--script", script)));
    }
    let (from, to) = options.seeds.unwrap_or(SEEDS);
    selected.extend((from..to).map(|seed| play("--seed", &seed.to_string())));
    selected
}

fn scripts(root: &Path) -> Vec<String> {
    let folder = format!("{FOLDER}/scripts");
    let entries = std::fs::read_dir(root.join(&folder)).into_iter().flatten().flatten();
    let mut paths: Vec<String> =
        entries.map(|entry| format!("{folder}/{}", entry.file_name().display())).collect();
    paths.sort();
    paths
}

/// Adds up lines of the form `CLAIM COUNT`.
fn totals(tally: &str) -> String {
    let mut sums = BTreeMap::<&str, u64>::new();
    for (claim, count) in tally.lines().filter_map(|line| line.split_once(' ')) {
        *sums.entry(claim).or_default() += count.parse::<u64>().unwrap_or_default();
    }
    sums.iter().map(|(claim, sum)| format!("{claim} {sum}")).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(seeds: Option<(u64, u64)>) -> Vec<String> {
        let options = Options { seeds, ..Options::default() };
        jobs(&crate::root(), Path::new("tally"), options).into_iter().map(|job| job.name).collect()
    }

    #[test]
    fn scripts_run_unless_seeds_are_named() {
        let all = names(None);
        for end in ["oracle.test.js", "scripts/vault-overlap.txt", "--seed 3"] {
            assert!(all.iter().any(|name| name.ends_with(end)), "{all:?}");
        }
        let expected = [7, 8].map(|seed| format!("node {FOLDER}/run.js --seed {seed}"));
        assert_eq!(names(Some((7, 9))), expected);
    }

    #[test]
    fn the_counts_of_all_runs_are_added() {
        assert_eq!(totals("green 1\nhint 0\ngreen 2\nhint 0\n"), "green 3, hint 0");
    }
}

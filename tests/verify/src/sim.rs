//! Simulator runs: every regression seed, and further seeds of each scenario.
//!
//! By default only a few further seeds run, in the test profile so that nothing is built twice.
//! Nightly runs use thousands, in the release profile.

use crate::Options;
use crate::build::{self, target};
use crate::network::Network;
use crate::queue::{self, Job, Load};
use crate::step::{Outcome, Step, all};
use std::ffi::OsString;
use std::path::Path;

/// One kind of world.
struct Worlds {
    /// What `rhizome-sim` calls it; plain ones have no name there.
    flag: Option<&'static str>,
    /// How many seeds run daily.
    daily: u64,
    /// How many in the long variant.
    long: u64,
    /// Whether seeds also run from each of [`HARDER_SEEDS`] on.
    harder: bool,
}

/// Plain ones are most; a world with registers takes as long as a hundred of them; scripts of
/// hostile devices are twenty plays for each seed; groups of voters are quick.
const WORLDS: &[Worlds] = &[
    Worlds { flag: None, daily: 10, long: 5_000, harder: true },
    Worlds { flag: Some("--contested"), daily: 1, long: 1_000, harder: true },
    Worlds { flag: Some("--lost"), daily: 1, long: 1_000, harder: true },
    Worlds { flag: Some("--joined"), daily: 1, long: 1_000, harder: true },
    Worlds { flag: Some("--pruned"), daily: 1, long: 1_000, harder: true },
    Worlds { flag: Some("--collected"), daily: 2, long: 1_000, harder: true },
    Worlds { flag: Some("--files"), daily: 4, long: 500, harder: false },
    Worlds { flag: Some("--damaged"), daily: 1, long: 1_000, harder: true },
    Worlds { flag: Some("--worn"), daily: 1, long: 1_000, harder: true },
    Worlds { flag: Some("--restored"), daily: 1, long: 1_000, harder: true },
    Worlds { flag: Some("--overtaken"), daily: 1, long: 1_000, harder: false },
    Worlds { flag: Some("--copied"), daily: 1, long: 1_000, harder: false },
    Worlds { flag: Some("--spaces"), daily: 6, long: 1_000, harder: false },
    Worlds { flag: Some("--rules"), daily: 1, long: 500, harder: false },
    Worlds { flag: Some("--registers"), daily: 1, long: 1_000, harder: false },
    Worlds { flag: Some("--hostile"), daily: 1, long: 60, harder: false },
    Worlds { flag: Some("--voters"), daily: 1, long: 5_000, harder: false },
];

/// From these seeds on devices are busy (`tests/sim/src/busy.rs`), and voters unsteady besides
/// (`tests/sim/src/unsteady.rs`), and then also pipelined (`tests/sim/src/pipelined.rs`). From
/// the last on, they also compare digests of their sets.
const HARDER_SEEDS: [u64; 4] = [2_000_000, 3_000_000, 4_000_000, 5_000_000];

/// From these seeds on, an identity switches its merge rules during the run, or keeps the first
/// version (`tests/sim/src/merge_rules.rs`). All other sweeps use the current rules.
const OLDER_RULES_SEEDS: [u64; 2] = [500_000, 10_000_000];

/// Each of those ranges gets one seed for this many under the current rules. By default that leaves
/// only the plain scenario, but most regression seeds use the first version too.
const OLDER_RULES_DIVISOR: u64 = 5;

/// The scenarios whose seeds do not select merge rules.
const FIXED_RULES: [Option<&str>; 3] = [Some("--spaces"), Some("--rules"), Some("--voters")];

const PROGRAM: &str = "rhizome-sim";

/// How many seeds a planted bug may take to be found.
const PLANTED_SEEDS: u64 = 500;

/// Builds the simulator, runs the listed seeds, then worlds of every kind.
pub fn run(root: &Path, options: Options) -> Outcome {
    let steps = steps(&target(root), options);
    let (build, sweeps) = steps.split_at(1);
    let job = |step: &Step| Job {
        name: step.to_string(),
        step: step.clone(),
        load: Load::Medium,
        network: Network::Shared,
    };
    match all(build, root, options.long) {
        Outcome::Passed => queue::run(&sweeps.iter().map(job).collect::<Vec<_>>(), root, options),
        other => other,
    }
}

/// Builds the simulator with planted bugs, in a folder of its own, so that nothing built like that
/// is ever taken for the program, and looks for each of them.
pub fn planted(root: &Path, options: Options) -> Outcome {
    let folder = root.join("target/planted");
    let build = ["build", "--locked", "--quiet", "-p", PROGRAM, "--target-dir", "target/planted"];
    let build = Step::cargo(&build).set("RUSTFLAGS", "--cfg rhizome_planted");
    let (from, to) = options.seeds.unwrap_or((0, PLANTED_SEEDS));
    let seeds = format!("{from}..{to}");
    let program = Step::program(folder.join("debug").join(PROGRAM));
    all(&[build, program.with(&["--planted", "--seeds", &seeds]).measuring()], root, options.long)
}

fn steps(target: &OsString, options: Options) -> Vec<Step> {
    let build = build::binary(PROGRAM);
    let (build, profile) = match options.long {
        true => {
            let build = build.with(&["--release"]);
            (build.set("CARGO_PROFILE_RELEASE_OVERFLOW_CHECKS", "true"), "release")
        }
        false => (build, "debug"),
    };
    let program = Path::new(target).join(profile).join(PROGRAM);
    let program = Step::program(program);
    let mut steps = vec![build, program.clone().with(&["--listed"])];
    for worlds in WORLDS {
        let many = if options.long { worlds.long } else { worlds.daily };
        let (from, to) = options.seeds.unwrap_or((0, many));
        let seeds = format!("{from}..{to}");
        steps.push(program.clone().with(&["--seeds", &seeds]).with(worlds.flag.as_slice()));
    }
    // Most regression seeds are from these ranges, so the default adds only one plain seed of each.
    let scenarios = WORLDS.iter().filter(|it| it.harder && (options.long || it.flag.is_none()));
    for worlds in scenarios.filter(|_| options.seeds.is_none()) {
        let many = if options.long { worlds.long } else { 1 };
        for seeds in HARDER_SEEDS.map(|from| format!("{from}..{}", from + many)) {
            steps.push(program.clone().with(&["--seeds", &seeds]).with(worlds.flag.as_slice()));
        }
    }
    for worlds in WORLDS.iter().filter(|worlds| !FIXED_RULES.contains(&worlds.flag)) {
        let many = if options.long { worlds.long } else { worlds.daily } / OLDER_RULES_DIVISOR;
        if many > 0 && options.seeds.is_none() {
            for seeds in OLDER_RULES_SEEDS.map(|from| format!("{from}..{}", from + many)) {
                steps.push(program.clone().with(&["--seeds", &seeds]).with(worlds.flag.as_slice()));
            }
        }
    }
    steps
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(options: Options) -> Vec<String> {
        let steps = steps(&OsString::from("there"), options);
        steps.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_share_of_the_seeds_uses_the_older_merge_rules() {
        let runs = |long, end: &str| {
            lines(Options { long, ..Options::default() }).iter().any(|line| line.ends_with(end))
        };
        assert!(runs(false, " 500000..500002") && runs(false, " 10000000..10000002"));
        assert!(runs(true, " 500000..500200 --copied") && runs(true, " 10000000..10000200 --lost"));
        assert!(!runs(true, " 500000..500200 --spaces"));
    }

    #[test]
    fn every_kind_of_world_runs_and_all_of_them_the_seeds_that_were_named() {
        let daily = lines(Options::default());
        assert!(daily[1].ends_with("rhizome-sim --listed"), "{daily:?}");
        assert!(daily[2].ends_with("rhizome-sim --seeds 0..10"), "{daily:?}");
        assert!(daily.iter().any(|line| line.ends_with("--seeds 2000000..2000001")), "{daily:?}");
        assert!(daily.iter().any(|line| line.ends_with("--seeds 3000000..3000001")), "{daily:?}");
        let options = Options { long: true, seeds: Some((3, 9)), ..Options::default() };
        let named = lines(options);
        assert!(named[0].contains("--release"), "{named:?}");
        assert!(named[2..].iter().all(|line| line.contains("--seeds 3..9")), "{named:?}");
        assert!(named[3].ends_with("--contested") && named[4].ends_with("--lost"), "{named:?}");
    }
}

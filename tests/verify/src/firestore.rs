//! Differential tests: random writes and queries on a pod and on Firestore's own client.
//!
//! `tests/spec/README.md` describes the cases.

use crate::Options;
use crate::build::{self, target};
use crate::network::Network;
use crate::queue::{self, Job, Load};
use crate::step::{Outcome, Step};
use std::path::Path;

/// The test program and its npm packages.
pub const FOLDER: &str = "tests/spec/differential";

/// Number of cases by default.
const CASES: &str = "100";

/// Number of cases in a nightly run.
const CASES_LONG: &str = "100000";

/// Builds the pod and compares.
pub fn run(root: &Path, options: Options) -> Outcome {
    let build = build::binary("rhizome");
    let (build, profile) = match options.long {
        true => (build.with(&["--release"]), "release"),
        false => (build, "debug"),
    };
    let program = Path::new(&target(root)).join(profile).join("rhizome");
    let compare = differential(&["--rhizome", &program.to_string_lossy()], options);
    match build.run(root, options.long) {
        Outcome::Passed => queue::run(&[compare], root, options),
        other => other,
    }
}

/// The test program, with the arguments that select the implementation to test.
pub fn differential(implementation: &[&str], options: Options) -> Job {
    let cases = if options.long { CASES_LONG } else { CASES };
    let name = format!("{FOLDER}/main.mjs");
    let step = Step::program("node").with(&[&name, "--cases", cases]).with(implementation);
    Job { name, step, load: Load::Medium, network: Network::Loopback }
}

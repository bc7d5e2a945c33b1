//! Builds the latest release from Git history, and updates its pods to this build.

use crate::Options;
use crate::build::{self, target, workspace};
use crate::step::{Outcome, Step, all};
use std::path::Path;

/// The commit of the latest release.
const RELEASE: &str = "aaf5e505";

/// Names the release's binary for the test. If the caller sets it, the release is not built.
const VARIABLE: &str = "RHIZOME_RELEASE_PROGRAM";

/// Extracts commit `$1` into the folder `$0`. Files get the commit's time, so a second run
/// compiles nothing.
const EXTRACT: &str = r#"set -e; mkdir -p "$0"
git archive -o "$0.tar" "$1" || { echo "In a shallow clone, run: git fetch --unshallow"; exit 1; }
tar -xf "$0.tar" -C "$0"; rm "$0.tar""#;

/// Runs the tests of `tests/it` that start the release, selected by name.
pub fn run(root: &Path, options: Options) -> Outcome {
    let mut steps = Vec::new();
    let program = std::env::var_os(VARIABLE).unwrap_or_else(|| {
        let folder = Path::new(&target(root)).join("releases").join(RELEASE).display().to_string();
        let compile = Step::cargo(&["build", "--locked", "--quiet", "--bin", "rhizome"])
            .with(&["--manifest-path", &format!("{folder}/Cargo.toml")])
            .with(&["--target-dir", &format!("{folder}/target")]);
        steps.push(Step::program("sh").with(&["-c", EXTRACT, &folder, RELEASE]));
        steps.push(compile.set("CARGO_INCREMENTAL", "0").set("CARGO_PROFILE_DEV_DEBUG", "0"));
        format!("{folder}/target/debug/rhizome").into()
    });
    let test = workspace("test").with(&["--test", "it", "--", "the_release_is_refused"]);
    steps.extend([build::binary("rhizome"), test.set(VARIABLE, root.join(program))]);
    all(&steps, root, options.long)
}

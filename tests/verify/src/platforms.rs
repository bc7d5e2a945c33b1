//! Checks of the platforms that this machine can compile for, but not run natively.

use crate::network::Network;
use crate::step::{Outcome, Step, each};
use crate::{Options, build, js};
use std::path::Path;

const TYPE_CHECKED: [&str; 2] = ["x86_64-pc-windows-gnu", "aarch64-apple-darwin"];

/// Builds the ARM64 package, and tests it under emulation.
pub fn arm(root: &Path, options: Options) -> Outcome {
    let test = js::test_runner("node", root).with(&["--test", "trunk/cli/package/arm.test.js"]);
    js::with_package(&[cross("build", "aarch64-unknown-linux-musl"), test], root, options)
}

/// Builds the Windows programs with MinGW, and tests their installer under Wine.
pub fn windows(root: &Path, options: Options) -> Outcome {
    let prepare = Step::program("bash").with(&["trunk/cli/package/windows/prepare.sh"]);
    let test = js::test_runner("node", root);
    let test = test.with(&["--test", "trunk/cli/package/windows/wine.test.js"]);
    let steps = [build::binary("rhizome"), prepare, Network::Loopback.enter(test, root)];
    each(&steps, root, options.long)
}

/// Lints the release workflow, and type-checks its other targets.
pub fn release(root: &Path, options: Options) -> Outcome {
    let mut steps = vec![Step::program("actionlint").with(&[".github/workflows/release.yml"])];
    steps.extend(TYPE_CHECKED.map(|target| cross("check", target)));
    each(&steps, root, options.long)
}

fn cross(action: &str, target: &str) -> Step {
    Step::program("bash").with(&["trunk/cli/package/cross.sh", action, target, "--quiet"])
}

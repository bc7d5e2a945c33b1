//! The npm package: its replica is built and bound to JavaScript, then Node runs its tests, and
//! those of them that need a browser in Chromium. Some run in Firefox and WebKit, too.

use crate::Options;
use crate::sim::target;
use crate::step::{Outcome, Step, all};
use crate::web;
use std::path::Path;
use std::process::Command;
use std::sync::OnceLock;

/// Where the package lies.
const FOLDER: &str = "sdk/js";

/// Where its replica goes: made here, kept nowhere.
const REPLICA: &str = "sdk/js/wasm";

/// Writes what lies between JavaScript and the replica.
const BINDINGS: &str = "bindings";

/// What Debian calls the browser, and others do.
const BROWSERS: [&str; 3] = ["chromium", "chromium-browser", "google-chrome"];

/// How many random cases the package and Firestore's client are asked.
const CASES: &str = "300";

/// How many in the long variant.
const CASES_LONG: &str = "100000";

/// Builds the package, tests it in Node, and compares it with Firestore's client.
pub fn run(root: &Path, options: Options) -> Outcome {
    let mut steps = vec![tests("test:node", root)];
    if root.join("tests/spec/differential/node_modules").is_dir() {
        let cases = if options.long { CASES_LONG } else { CASES };
        let compare = ["tests/spec/differential/main.mjs", "--package", "--cases", cases];
        steps.push(Step::program("node").with(&compare));
    }
    with_package(&steps, root, options)
}

/// Builds the package and tests it in a browser, and in what bundlers make of it.
pub fn browsers(root: &Path, options: Options) -> Outcome {
    if let Some(skipped) = without_bundlers(root) {
        return skipped;
    }
    if !BROWSERS.iter().any(|browser| is_there(browser)) {
        return Outcome::Skipped { why: "no Chromium".to_owned() };
    }
    with_package(&[tests("test:browser", root)], root, options)
}

/// Builds the package and tests it in the browsers that are not Chromium.
pub fn engines(root: &Path, options: Options) -> Outcome {
    let find = Command::new("node").arg(root.join(FOLDER).join("test/engines/missing.js")).output();
    match find.map(|said| String::from_utf8_lossy(&said.stdout).trim().to_owned()) {
        Ok(why) if !why.is_empty() => Outcome::Skipped { why },
        _ => with_package(&[tests("test:engines", root)], root, options),
    }
}

/// Builds the package and weighs what a page loads of it.
pub fn size(root: &Path, options: Options) -> Outcome {
    without_bundlers(root)
        .unwrap_or_else(|| with_package(&[tests("size", root).measuring()], root, options))
}

fn without_bundlers(root: &Path) -> Option<Outcome> {
    let why = format!("no bundlers; `npm ci --prefix {FOLDER} --ignore-scripts` gets them");
    (!root.join(FOLDER).join("node_modules").is_dir()).then_some(Outcome::Skipped { why })
}

fn is_there(program: &str) -> bool {
    Command::new(program).arg("--version").output().is_ok_and(|said| said.status.success())
}

/// A script of the package, which finds the pod that was built beside it.
fn tests(script: &str, root: &Path) -> Step {
    let run = ["run", "--silent", "--prefix", FOLDER, script];
    Step::program("npm").with(&run).set("CARGO_TARGET_DIR", target(root))
}

/// Goes on with the package, which both checks share: it is made once a run.
fn with_package(steps: &[Step], root: &Path, options: Options) -> Outcome {
    static PACKAGE: OnceLock<Outcome> = OnceLock::new();
    match PACKAGE.get_or_init(|| package(root, options)) {
        Outcome::Passed => all(steps, root, options.long),
        other => other.clone(),
    }
}

/// Builds the package and a pod.
fn package(root: &Path, options: Options) -> Outcome {
    if !is_there("node") {
        return Outcome::Skipped { why: "no Node".to_owned() };
    }
    match web::run(root, options) {
        Outcome::Passed => {}
        other => return other,
    }
    // The tests of the workspace go along, so that features are as the other checks want them.
    let build = ["build", "--locked", "--quiet", "--workspace", "--bin", "rhizome"];
    let build = Step::cargo(&build).with(&["--example", BINDINGS, "--test", "tidy"]);
    let program = Path::new(&target(root)).join("debug/examples").join(BINDINGS);
    let replica = web::replica(root);
    let bind = Step::program(program).with(&[&replica.to_string_lossy(), REPLICA]);
    all(&[build, bind], root, options.long)
}

//! JavaScript checks: static analysis, and the npm package's tests in Node and in browsers.

use crate::build::{self, target};
use crate::step::{Outcome, Step, all, each};
use crate::{Options, firestore, web};
use std::ffi::OsStr;
use std::path::Path;
use std::sync::OnceLock;

/// The npm package.
pub const FOLDER: &str = "sdk/js";

/// The ESLint and TypeScript set-up.
pub const LINT_FOLDER: &str = "tests/verify/lint";

/// The crate whose JavaScript tests belong to the `browsers` check.
const CONSOLE: &str = "console";

/// Where the generated WebAssembly module goes. Git ignores it.
const REPLICA: &str = "sdk/js/wasm";

/// The cargo example that generates the JavaScript bindings.
const BINDINGS: &str = "bindings";

/// Runs ESLint and strict type checks, and the tests of that set-up.
pub fn lint(root: &Path, options: Options) -> Outcome {
    let main = Step::program("node").with(&[&format!("{LINT_FOLDER}/main.js")]);
    let tests = test_files(&[format!("{LINT_FOLDER}/check.test.js")], root, options);
    // The tests have a timeout, so they must not starve at low priority.
    each(&[main.nice(19), tests], root, options.long)
}

/// Builds the package, tests it in Node, and compares it with Firestore's client.
pub fn run(root: &Path, options: Options) -> Outcome {
    let compare = firestore::differential(options).with(&["--package"]);
    with_package(&[script("test:node", root), compare], root, options)
}

/// Tests the package and the console in Chromium.
pub fn browsers(root: &Path, options: Options) -> Outcome {
    let console = test_files(&crate_tests(root, |name| name == CONSOLE), root, options);
    with_package(&[script("test:browser", root), console], root, options)
}

/// Runs the other crates' JavaScript tests, which start hosts and the servers around them.
pub fn hosting(root: &Path, options: Options) -> Outcome {
    let files = crate_tests(root, |name| name != CONSOLE);
    with_package(&[test_files(&files, root, options)], root, options)
}

/// Tests the package in Firefox and WebKit.
pub fn engines(root: &Path, options: Options) -> Outcome {
    with_package(&[script("test:engines", root)], root, options)
}

/// Installs Rhizome in each documented way. These tests compile, so they have no timeout.
pub fn install(root: &Path, options: Options) -> Outcome {
    let tests = test_runner("node", root).with(&["--test", "trunk/cli/package/install.test.js"]);
    with_package(&[build::with_settings(tests)], root, options)
}

/// Follows two people through all features of the installed package. Each wait has a timeout.
pub fn story(root: &Path, options: Options) -> Outcome {
    let test = test_runner("node", root).with(&["--test", "trunk/cli/test/story/story.test.js"]);
    with_package(&[test], root, options)
}

/// Measures the package's download size.
pub fn size(root: &Path, options: Options) -> Outcome {
    with_package(&[script("size", root).measuring()], root, options)
}

/// The files `trunk/*/test/*.test.js` of the selected crates.
fn crate_tests(root: &Path, is_selected: fn(&OsStr) -> bool) -> Vec<String> {
    let entries = |folder| std::fs::read_dir(folder).into_iter().flatten().flatten();
    let crates = entries(root.join("trunk")).filter(|entry| is_selected(&entry.file_name()));
    let files = crates.flat_map(|entry| entries(entry.path().join("test")));
    let paths = files.map(|file| file.path().to_string_lossy().into_owned());
    paths.filter(|path| path.ends_with(".test.js")).collect()
}

fn script(name: &str, root: &Path) -> Step {
    test_runner("npm", root).with(&["run", "--silent", "--prefix", FOLDER, name])
}

fn test_files(files: &[String], root: &Path, options: Options) -> Step {
    // The timeout is for a whole file, which in nightly runs may hold a sweep.
    let timeout = if options.long { "--test-timeout=3600000" } else { "--test-timeout=300000" };
    let node = test_runner("node", root)
        .with(&["--experimental-websocket", "--test"])
        .with(&["--test-concurrency=2", timeout]);
    files.iter().fold(node, |step, file| step.with(&[file]))
}

/// Tests find the `rhizome` binary in the target directory. TAP is not the default in every Node.
pub fn test_runner(program: &str, root: &Path) -> Step {
    let options = std::env::var("NODE_OPTIONS").unwrap_or_default() + " --test-reporter=tap";
    Step::program(program).set("CARGO_TARGET_DIR", target(root)).set("NODE_OPTIONS", options)
}

/// Runs `steps` after building the package, which happens once per run.
pub fn with_package(steps: &[Step], root: &Path, options: Options) -> Outcome {
    static PACKAGE: OnceLock<Outcome> = OnceLock::new();
    match PACKAGE.get_or_init(|| package(root, options)) {
        Outcome::Passed => each(steps, root, options.long),
        other => other.clone(),
    }
}

/// Builds the package and the `rhizome` binary.
fn package(root: &Path, options: Options) -> Outcome {
    match web::run(root, options) {
        Outcome::Passed => {}
        other => return other,
    }
    let build = build::binary("rhizome").with(&["--example", BINDINGS]);
    let program = Path::new(&target(root)).join("debug/examples").join(BINDINGS);
    let replica = web::replica(root);
    let bind = Step::program(program).with(&[&replica.to_string_lossy(), REPLICA]);
    all(&[build, bind], root, options.long)
}

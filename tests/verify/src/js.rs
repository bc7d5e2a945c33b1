//! JavaScript checks: static analysis, and the npm package's tests in Node and in browsers.

use crate::build::{self, target};
use crate::network::Network;
use crate::queue::{self, Job, Load};
use crate::step::{Outcome, Step, all, each};
use crate::{Options, firestore, nightly, web};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// The npm package.
pub const FOLDER: &str = "sdk/js";

/// The ESLint and TypeScript set-up.
pub const LINT_FOLDER: &str = "tests/verify/lint";

/// A test file with this line keeps the machine's network, to reach a package registry.
const NEEDS_NETWORK: &str = "// verify: needs network";

/// Where the generated WebAssembly module goes. Git ignores it.
const REPLICA: &str = "sdk/js/wasm";

/// The program that generates the JavaScript bindings.
const BINDINGS: &str = "rhizome-bindings";

/// Runs ESLint and strict type checks, and the tests of that set-up.
pub fn lint(root: &Path, options: Options) -> Outcome {
    let name = format!("{LINT_FOLDER}/main.js");
    let step = Step::program("node").with(&[&name]);
    let main = Job { name, step, load: Load::Medium, network: Network::Shared };
    let tests = job(format!("{LINT_FOLDER}/check.test.js"), &[], root, options);
    queue::run(&[main, tests], root, options)
}

/// Builds the package, tests it in Node, and compares it with Firestore's client.
pub fn run(root: &Path, options: Options) -> Outcome {
    run_files("js", vec![firestore::differential(&["--package"], options)], root, options)
}

/// Tests the package and the console in Chromium.
pub fn browsers(root: &Path, options: Options) -> Outcome {
    run_files("browsers", Vec::new(), root, options)
}

/// Runs the other crates' JavaScript tests, which start hosts and the servers around them.
pub fn hosting(root: &Path, options: Options) -> Outcome {
    run_files("hosting", Vec::new(), root, options)
}

/// Tests the package in Firefox and WebKit.
pub fn engines(root: &Path, options: Options) -> Outcome {
    with_package(&[script("test:engines", root)], root, options)
}

/// Installs Rhizome in each documented way. These tests compile, so they have no timeout.
pub fn install(root: &Path, options: Options) -> Outcome {
    let tests = test_runner("node", root).with(&["--test", "trunk/cli/package/install.test.js"]);
    with_package(&[tests], root, options)
}

/// Follows two people through all features of the installed package. Each wait has a timeout.
pub fn story(root: &Path, options: Options) -> Outcome {
    let test = test_runner("node", root).with(&["--test", "trunk/cli/test/story/story.test.js"]);
    with_package(&[test], root, options)
}

/// Uses the Debian package on a virtual desktop, without a terminal.
pub fn desktop(root: &Path, options: Options) -> Outcome {
    let name = "trunk/desktop/test/journey/journey.test.js".to_owned();
    let step = test_runner("node", root).with(&["--test", &name]);
    let job = Job { name, step, load: Load::Heavy, network: Network::Loopback };
    run_files("desktop", vec![job], root, options)
}

/// Measures the package's download size.
pub fn size(root: &Path, options: Options) -> Outcome {
    with_package(&[script("size", root).measuring()], root, options)
}

/// One job for each test file of the package and of the crates in `trunk`, named by its path.
pub fn jobs(root: &Path, options: Options) -> Vec<Job> {
    files(root).into_iter().map(|file| job(file, &[], root, options)).collect()
}

fn files(root: &Path) -> Vec<String> {
    let entries = |folder: String| {
        let found = std::fs::read_dir(root.join(&folder)).into_iter().flatten().flatten();
        found.map(move |entry| format!("{folder}/{}", entry.file_name().display()))
    };
    let grouped = entries("trunk".to_owned()).flat_map(entries);
    let crates = entries("trunk".to_owned()).chain(grouped).map(|folder| folder + "/test");
    let folders = crates.chain(["test", "test/browser"].map(|name| format!("{FOLDER}/{name}")));
    let mut files: Vec<_> =
        folders.flat_map(entries).filter(|it| it.ends_with(".test.js")).collect();
    files.sort();
    files
}

/// The check that runs a test file.
pub fn check_of(file: &str) -> &'static str {
    match file.split('/').collect::<Vec<_>>()[..] {
        ["trunk", "console", ..] | ["sdk", "js", "test", "browser", ..] => "browsers",
        ["trunk", ..] => "hosting",
        _ => "js",
    }
}

/// Where the tests of this run keep the builds that they share.
pub fn run_folder(root: &Path) -> PathBuf {
    Path::new(&target(root)).join(format!("tmp/verify-{}", std::process::id()))
}

fn run_files(check: &str, mut selected: Vec<Job>, root: &Path, options: Options) -> Outcome {
    for file in files(root) {
        if check_of(&file) == check && !nightly::omits(&file, options) {
            let flags = nightly::node_flags(&file, options);
            selected.push(job(file, &flags, root, options));
        }
    }
    match package(root, options) {
        Outcome::Passed => queue::run(&selected, root, options),
        other => other,
    }
}

fn script(name: &str, root: &Path) -> Step {
    test_runner("npm", root).with(&["run", "--silent", "--prefix", FOLDER, name])
}

fn job(name: String, flags: &[String], root: &Path, options: Options) -> Job {
    // The timeout is for a whole file, which in nightly runs may hold a sweep.
    let timeout = if options.long { "--test-timeout=3600000" } else { "--test-timeout=300000" };
    let path = root.join(&name);
    let step = test_runner("node", root)
        .with(&["--test", timeout])
        .with(&flags.iter().map(String::as_str).collect::<Vec<_>>())
        .with(&[&path.to_string_lossy()])
        .set("RHIZOME_RUN_DIR", run_folder(root))
        .within(if name.starts_with(FOLDER) { FOLDER } else { "" });
    let is_online = std::fs::read_to_string(path).is_ok_and(|text| text.contains(NEEDS_NETWORK));
    let network = if is_online { Network::Shared } else { Network::Loopback };
    let load = if check_of(&name) == "browsers" { Load::Heavy } else { Load::Medium };
    Job { name, step, load, network }
}

/// Tests find the `rhizome` binary in the target directory. TAP is not the default in every Node.
pub fn test_runner(program: &str, root: &Path) -> Step {
    let options = std::env::var("NODE_OPTIONS").unwrap_or_default() + " --test-reporter=tap";
    Step::program(program).set("CARGO_TARGET_DIR", target(root)).set("NODE_OPTIONS", options)
}

/// Runs `steps` after building the package.
pub fn with_package(steps: &[Step], root: &Path, options: Options) -> Outcome {
    match package(root, options) {
        Outcome::Passed => each(steps, root, options.long),
        other => other,
    }
}

/// Builds the package and the `rhizome` binary, once per run.
pub fn package(root: &Path, options: Options) -> Outcome {
    static PACKAGE: OnceLock<Outcome> = OnceLock::new();
    PACKAGE.get_or_init(|| build_package(root, options)).clone()
}

fn build_package(root: &Path, options: Options) -> Outcome {
    match web::run(root, options) {
        Outcome::Passed => {}
        other => return other,
    }
    // An interrupted run with the same process id may have left one.
    let folder = run_folder(root);
    let _ = std::fs::remove_dir_all(&folder);
    if let Err(error) = std::fs::create_dir_all(&folder) {
        return Outcome::Failed { output: format!("cannot create {}: {error}", folder.display()) };
    }
    let build = build::binary("rhizome").with(&["--bin", "rhizome-desktop", "--bin", BINDINGS]);
    let program = Path::new(&target(root)).join("debug").join(BINDINGS);
    let replica = web::replica(root);
    let bind = Step::program(program).with(&[&replica.to_string_lossy(), REPLICA]);
    let bundle = Step::program("node").with(&["sdk/js/scripts/bundle.js"]);
    all(&[build, bind, bundle], root, options.long)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn test_files_are_found_and_assigned_to_their_checks() {
        let jobs = jobs(&crate::root(), Options::default());
        for (prefix, check) in [
            ("sdk/js/test/pod.test.js", "js"),
            ("sdk/js/test/browser/", "browsers"),
            ("trunk/console/test/", "browsers"),
            ("trunk/sites/site/test/", "hosting"),
        ] {
            let job = jobs.iter().find(|job| job.name.starts_with(prefix)).expect(prefix);
            assert_eq!(check_of(&job.name), check);
        }
    }
}

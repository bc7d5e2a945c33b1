//! Hostile bytes for every decoder: builds the targets of `tests/fuzz` and has libFuzzer run them.
//!
//! The flags are those that cargo-fuzz passes, so that nothing has to be installed: a C++ compiler
//! builds libFuzzer. First every comparison is watched, to guess what a decoder wants, and every
//! address is checked where the toolchain brings the runtime. The long run goes on from what that
//! found without either, ten times as fast: nothing of ours is unsafe. Finds and what they grew
//! from stay below `target/fuzz`.

use crate::Options;
use crate::step::{Outcome, Step, all};
use std::path::Path;
use std::process::Command;

/// Each target with the folders of stored formats that it begins from, besides its corpus.
const TARGETS: &[(&str, &[&str])] = &[
    ("event", &["root/log"]),
    ("control", &["root/identity", "root/replica"]),
    ("session", &["root/replica", "root/net"]),
    ("sharing", &["trunk/documents/space", "trunk/documents/signup"]),
    ("raft", &["root/raft", "root/cluster"]),
    ("snapshot", &["root/block", "root/replica", "root/seal"]),
    ("car", &["root/block", "root/store"]),
    ("backup", &["trunk/backups/backup"]),
    ("pack", &["root/pin"]),
    ("document", &["trunk/documents/doc", "trunk/documents/lens"]),
    ("derived", &["trunk/documents/files"]),
    ("link", &["root/identity"]),
    ("import", &["trunk/documents/import"]),
    ("ipfs", &["root/ipfs"]),
    ("location", &["trunk/documents/location"]),
    ("search", &[]),
    ("office", &[]),
    ("dav", &[]),
    ("mcp", &[]),
    ("social", &["trunk/fediverse/posting"]),
];

/// How often each target runs with everything checked, unless [`RUNS_VARIABLE`] says otherwise.
const RUNS: u64 = 500_000;

/// How often it runs after that in the long variant.
const RUNS_LONG: u64 = 10_000_000;

/// Says how often each target runs.
const RUNS_VARIABLE: &str = "RHIZOME_FUZZ_RUNS";

/// What stops a run: a hang, 512 MiB in all, 64 MiB at once. An input that takes a second is kept
/// and reported; it stops the run only at ten, because a busy machine makes a second of a tenth.
/// Inputs are short: every format is bounded by counts that a short one can claim as well.
const LIMITS: &[&str] = &[
    // Weighing its inputs by rare paths takes the fuzzer longer than running them.
    "-entropic=0",
    "-report_slow_units=1",
    "-timeout=10",
    "-rss_limit_mb=512",
    "-malloc_limit_mb=64",
    "-max_len=8192",
];

const MANIFEST: &str = "tests/fuzz/Cargo.toml";
const TARGET_DIR: &str = "target/fuzz";

/// Where new paths are looked for: all that decodes, and all that acts on it. Ciphers, signatures
/// and runtimes take the same paths whatever the bytes are.
const WATCHED: &[&str] = &[
    "automerge",
    "cbor4ii",
    "cid",
    "hexane",
    "ipld-core",
    "leb128",
    "rhizome-activity",
    "rhizome-backup",
    "rhizome-block",
    "rhizome-cluster",
    "rhizome-dav",
    "rhizome-doc",
    "rhizome-files",
    "rhizome-fuzz",
    "rhizome-identity",
    "rhizome-import",
    "rhizome-ipfs",
    "rhizome-lens",
    "rhizome-location",
    "rhizome-log",
    "rhizome-mastodon",
    "rhizome-mcp",
    "rhizome-net",
    "rhizome-posting",
    "rhizome-raft",
    "rhizome-replica",
    "rhizome-schema",
    "rhizome-seal",
    "rhizome-signup",
    "rhizome-site",
    "rhizome-space",
    "rhizome-takeout",
    "serde_ipld_dagcbor",
    "unsigned-varint",
];

/// What cargo-fuzz passes to the compiler for these.
const PATHS: &[&str] = &[
    "-Cpasses=sancov-module",
    "-Cllvm-args=-sanitizer-coverage-level=4",
    "-Cllvm-args=-sanitizer-coverage-inline-8bit-counters",
    "-Cllvm-args=-sanitizer-coverage-pc-table",
    "-Cllvm-args=-simplifycfg-branch-fold-threshold=0",
];

const COMPARISONS: &str = "-Cllvm-args=-sanitizer-coverage-trace-compares";

const ADDRESSES: &str = " -Zsanitizer=address";

/// How the targets are built.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Way {
    /// With every comparison watched and every address checked.
    Checked,
    /// With neither.
    Fast,
}

/// Runs the tests of the targets, then each target.
pub fn run(root: &Path, options: Options) -> Outcome {
    let runs = match std::env::var(RUNS_VARIABLE).ok().map(|text| text.parse::<u64>()) {
        None => None,
        Some(Ok(runs)) => Some(runs),
        Some(Err(error)) => {
            return Outcome::Failed { output: format!("{RUNS_VARIABLE}: {error}") };
        }
    };
    let Some(host) = asked(root, &["-vV"]).and_then(|said| host(&said).map(str::to_owned)) else {
        return Outcome::Failed { output: "rustc does not say for which machine".to_owned() };
    };
    match all(&checks(), root, options.long) {
        Outcome::Passed => {}
        other => return other,
    }
    match every_target(root, &host, Way::Checked, runs.unwrap_or(RUNS)) {
        Outcome::Passed if options.long => {
            every_target(root, &host, Way::Fast, runs.unwrap_or(RUNS_LONG))
        }
        other => other,
    }
}

/// Builds all targets in one way and runs each so often.
fn every_target(root: &Path, host: &str, way: Way, runs: u64) -> Outcome {
    match build(root, host, way).run(root, false) {
        Outcome::Passed => {}
        other => return other,
    }
    for (name, folders) in TARGETS {
        for kind in ["corpus", "artifacts"] {
            let folder = root.join(TARGET_DIR).join(kind).join(name);
            if let Err(error) = std::fs::create_dir_all(&folder) {
                return Outcome::Failed { output: format!("{}: {error}", folder.display()) };
            }
        }
        match target(root, host, name, folders, runs).run(root, false) {
            Outcome::Passed => {}
            other => return other,
        }
    }
    Outcome::Passed
}

/// What the checks of the main workspace do, for this one: it is formatted, clippy has nothing to
/// say, and every seed still reaches what it is kept for.
fn checks() -> Vec<Step> {
    let here = ["--manifest-path", MANIFEST];
    let built = ["--locked", "--quiet", "--target-dir", TARGET_DIR];
    vec![
        Step::cargo(&["fmt", "--check"]).with(&here),
        Step::cargo(&["clippy", "--all-targets"])
            .with(&here)
            .with(&built)
            .with(&["--", "-Dwarnings"]),
        Step::cargo(&["test", "--lib"]).with(&here).with(&built),
    ]
}

fn build(root: &Path, host: &str, way: Way) -> Step {
    let library = asked(root, &["--print", "target-libdir"]).unwrap_or_default();
    let checked = way == Way::Checked;
    let addresses = checked && has_address_checks(Path::new(library.trim()));
    let flags = ["--cfg fuzzing", if addresses { ADDRESSES } else { "" }].concat();
    let paths: Vec<&str> = PATHS.iter().copied().chain(checked.then_some(COMPARISONS)).collect();
    let mut step = Step::cargo(&["-Zprofile-rustflags", "build", "--locked", "--quiet"])
        .with(&["--release", "--bins", "--manifest-path", MANIFEST])
        .with(&["--target", host, "--target-dir", TARGET_DIR])
        .set("RUSTFLAGS", flags)
        // None of these flags has a stable name.
        .set("RUSTC_BOOTSTRAP", "1");
    for package in WATCHED {
        let set = format!("profile.release.package.{package}.rustflags={paths:?}");
        step = step.with(&["--config", &set]);
    }
    step
}

fn target(root: &Path, host: &str, name: &str, folders: &[&str], runs: u64) -> Step {
    let program = Path::new(TARGET_DIR).join(host).join("release").join(name);
    // What it finds goes into the first folder; the others are only read.
    let mut read = vec![format!("{TARGET_DIR}/corpus/{name}")];
    read.extend(folders.iter().map(|folder| format!("{folder}/fixtures")));
    let kept = format!("tests/fuzz/corpus/{name}");
    read.extend(root.join(&kept).is_dir().then_some(kept));
    let read: Vec<&str> = read.iter().map(String::as_str).collect();
    let prefix = format!("-artifact_prefix={TARGET_DIR}/artifacts/{name}/");
    Step::program(program)
        .with(&read)
        .with(LIMITS)
        .with(&[&format!("-runs={runs}"), &prefix])
        // Freed memory is kept back to notice its use; a little is enough, and counts as used. Who
        // allocated what takes long to note, and an input that is found says it again.
        .set("ASAN_OPTIONS", "quarantine_size_mb=16:malloc_context_size=0")
        // The symbols for the backtrace of a caught panic alone can exceed the memory limit.
        .set("RUST_BACKTRACE", "0")
}

/// What rustc says to a question.
fn asked(root: &Path, question: &[&str]) -> Option<String> {
    let said = Command::new("rustc").args(question).current_dir(root).output().ok()?;
    Some(String::from_utf8_lossy(&said.stdout).into_owned())
}

fn host(said: &str) -> Option<&str> {
    said.lines().find_map(|line| line.strip_prefix("host: "))
}

/// Whether the toolchain brings the runtime that checks addresses.
fn has_address_checks(library: &Path) -> bool {
    let Ok(entries) = std::fs::read_dir(library) else { return false };
    entries.flatten().any(|entry| entry.file_name().to_string_lossy().ends_with("_rt.asan.a"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn root() -> &'static Path {
        Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap()
    }

    #[test]
    fn every_target_of_the_crate_is_run_with_seeds_that_are_there() {
        let manifest = std::fs::read_to_string(root().join(MANIFEST)).unwrap();
        let bins = manifest.split("[[bin]]").skip(1);
        let mut names: Vec<&str> = bins.filter_map(|bin| bin.split('"').nth(1)).collect();
        let mut run: Vec<&str> = TARGETS.iter().map(|(name, _)| *name).collect();
        names.sort_unstable();
        run.sort_unstable();
        assert_eq!(names, run);
        for folder in TARGETS.iter().flat_map(|(_, folders)| *folders) {
            assert!(root().join(folder).join("fixtures").is_dir(), "{folder}");
        }
    }

    #[test]
    fn the_long_run_watches_paths_alone() {
        let built = |way| build(root(), "x86_64-unknown-linux-gnu", way).to_string();
        let (checked, fast) = (built(Way::Checked), built(Way::Fast));
        for package in WATCHED {
            assert!(fast.contains(&format!("package.{package}.rustflags")), "{fast}");
        }
        assert!(checked.contains("trace-compares") && !fast.contains("trace-compares"));
        let locked = std::fs::read_to_string(root().join("tests/fuzz/Cargo.lock")).unwrap();
        for package in WATCHED {
            assert!(locked.contains(&format!("name = \"{package}\"")), "{package}");
        }
    }

    /// Nothing else that runs daily would notice that the targets no longer build.
    #[test]
    fn our_crates_have_no_dependency_that_the_lock_of_the_targets_lacks() {
        let read = |path: &str| std::fs::read_to_string(root().join(path)).unwrap();
        let (lock, workspace) = (read("tests/fuzz/Cargo.lock"), read("Cargo.toml"));
        for folder in TARGETS.iter().flat_map(|(_, folders)| *folders) {
            let name = format!("\nname = \"rhizome-{}\"", folder.rsplit('/').next().unwrap());
            let Some(locked) = lock.split("[[package]]").find(|one| one.starts_with(&name)) else {
                continue;
            };
            let manifest = read(&format!("{folder}/Cargo.toml"));
            let table = manifest.split("\n[").find(|table| table.starts_with("dependencies]"));
            let lines = table.unwrap().lines().skip(1).filter(|line| !line.contains("optional"));
            let wanted = lines.filter_map(|line| line.split(['.', ' ', '#']).next());
            for name in wanted.filter(|name| !name.is_empty()) {
                // A lock file names a renamed dependency by its package.
                let renamed = workspace.split_once(&format!("\n{name} = {{ package = \""));
                let name = renamed.and_then(|(_, rest)| rest.split('"').next()).unwrap_or(name);
                assert!(locked.contains(&format!(" \"{name}")), "{folder} needs {name}");
            }
        }
    }

    #[test]
    fn a_target_runs_as_often_as_it_is_told_within_its_limits() {
        let step =
            target(root(), "x86_64-unknown-linux-gnu", "raft", &["root/raft"], 7).to_string();
        for part in
            ["raft ", "root/raft/fixtures", "tests/fuzz/corpus/raft", "-runs=7", "-timeout=10"]
        {
            assert!(step.contains(part), "{part}: {step}");
        }
        assert_eq!(host("rustc 1\nhost: a-b-c\nrelease: 1"), Some("a-b-c"));
    }
}

//! Whether the pure crates build for the browser, with whatever toolchain for it is here, and with
//! them the replica of the npm package, optimised as apps are given it.

use crate::Options;
use crate::step::{Outcome, Step};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

/// The crates that must build. `tests/tidy` compares this list with its table of crates.
pub const PURE: &[&str] = &[
    "rhizome-block",
    "rhizome-rate",
    "rhizome-ipfs",
    "rhizome-identity",
    "rhizome-channel",
    "rhizome-seal",
    "rhizome-log",
    "rhizome-cluster",
    "rhizome-replica",
    "rhizome-schema",
    "rhizome-lines",
    "rhizome-files",
    "rhizome-picture",
    "rhizome-text",
    "rhizome-folder",
    "rhizome-extract",
    "rhizome-worker",
    "rhizome-doc",
    "rhizome-engine",
    "rhizome-import",
    "rhizome-api",
    "rhizome-signup",
    "rhizome-request",
    "rhizome-space",
    "rhizome-lens",
    "rhizome-activity",
    "rhizome-reduce",
    "rhizome-location",
    "rhizome-publish",
    "rhizome-handlers",
    "rhizome-takeout",
];

/// The replica for JavaScript, which is made of them.
const REPLICA: &str = "rhizome-wasm";

/// The compilation target for browsers.
pub const TARGET: &str = "wasm32-unknown-unknown";

/// Apart from everything else: another compiler builds it.
const TARGET_DIR: &str = "target/web";

/// Links for the browser, where the compiler brings no linker.
const SYSTEM_LINKER: &str = "wasm-ld-19";

/// Where a distribution puts its compiler and the sources of the standard library.
const SYSTEM_RUSTC: &str = "/usr/bin/rustc";
const SYSTEM_CARGO: &str = "/usr/bin/cargo";
const SYSTEM_SOURCES: &str = "/usr/lib/rustlib/src/rust/library/std";

/// How to reach the browser from here.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Toolchain {
    /// The compiler has the target's standard library.
    Installed,
    /// The system's compiler builds the standard library from its sources.
    FromSources,
}

/// Builds the crates once per run. A second caller waits for the first.
pub fn run(root: &Path, options: Options) -> Outcome {
    static OUTCOME: OnceLock<Outcome> = OnceLock::new();
    OUTCOME.get_or_init(|| build(root, options)).clone()
}

fn build(root: &Path, options: Options) -> Outcome {
    let mut build = vec!["build", "--locked", "--quiet", "--profile", "web", "--target", TARGET];
    build.extend(["--target-dir", TARGET_DIR]);
    // The pure crates that no page loads would add half as many packages again.
    build.extend(
        PURE.iter().filter(|_| options.long).chain([&REPLICA]).flat_map(|name| ["-p", *name]),
    );
    let step = match toolchain(root) {
        Some(Toolchain::Installed) => Step::cargo(&build).with(&["--config", &without_home()]),
        Some(Toolchain::FromSources) => from_sources(&build),
        None => return Outcome::Skipped { why: "no wasm toolchain".to_owned() },
    };
    // An incremental build, or one by Clippy, would not be the module that is shipped and measured.
    step.set("CARGO_INCREMENTAL", "0").set("RUSTC_WORKSPACE_WRAPPER", "").run(root, options.long)
}

/// A setting by which the places of panics do not say where cargo keeps sources on this machine:
/// every visitor would load that.
fn without_home() -> String {
    let default = || Some(std::env::home_dir()?.join(".cargo"));
    let home = std::env::var_os("CARGO_HOME").map(PathBuf::from).or_else(default);
    let sources = home.unwrap_or_default().join("registry").join("src");
    format!("target.{TARGET}.rustflags = ['''--remap-path-prefix={}=''']", sources.display())
}

fn from_sources(build: &[&str]) -> Step {
    Step::program(SYSTEM_CARGO)
        .with(build)
        .with(&["-Z", "build-std=std,panic_abort"])
        // Without what finds the lines of a panic, which takes longer to build than it helps.
        .with(&["-Z", "build-std-features=optimize_for_size"])
        .set("RUSTC", SYSTEM_RUSTC)
        .set("CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_LINKER", SYSTEM_LINKER)
        .set("RUSTC_BOOTSTRAP", "1")
        // Nobody reads in a page what a panic says, or where, and every visitor would load it.
        .set("RUSTFLAGS", "-Zunstable-options -Cpanic=immediate-abort -Zlocation-detail=none")
}

/// The replica that [`run`] built.
pub fn replica(root: &Path) -> PathBuf {
    root.join(TARGET_DIR).join(TARGET).join("web/rhizome_wasm.wasm")
}

/// The toolchain that can build for browsers, if there is one.
pub fn toolchain(root: &Path) -> Option<Toolchain> {
    let asked = Command::new("rustc")
        .args(["--print", "target-libdir", "--target", TARGET])
        .current_dir(root)
        .output();
    let folder = asked.map(|said| String::from_utf8_lossy(&said.stdout).trim().to_owned());
    if folder.is_ok_and(|folder| Path::new(&folder).is_dir()) {
        return Some(Toolchain::Installed);
    }
    let here = [SYSTEM_RUSTC, SYSTEM_CARGO, SYSTEM_SOURCES].map(|path| Path::new(path).exists());
    (here == [true; 3]).then_some(Toolchain::FromSources)
}

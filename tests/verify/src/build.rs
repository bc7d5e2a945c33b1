//! Cargo commands on the workspace, with settings that shorten a cold build.
//!
//! Every command selects the whole workspace and at least one test target. Cargo unifies the
//! features of the selection, so a different one would compile most dependencies again.

use crate::step::{Step, stdout};
use std::ffi::OsString;
use std::path::Path;
use std::sync::LazyLock;

/// Defaults; a variable that the caller has set takes precedence.
const SETTINGS: &[(&str, &str)] = &[
    ("CARGO_INCREMENTAL", "0"),
    ("CARGO_PROFILE_DEV_DEBUG", "0"),
    // Each codegen unit compiles its own copy of inline functions.
    ("CARGO_PROFILE_DEV_CODEGEN_UNITS", "4"),
    // Huge pages in the compiler's allocator save a few percent of its time.
    ("MALLOC_CONF", "thp:always,metadata_thp:always"),
];

const WRAPPER: &str = "RUSTC_WORKSPACE_WRAPPER";
const CLIPPY: &str = "clippy-driver";

/// A cargo command such as `build` or `test` on the whole workspace.
pub fn workspace(command: &str) -> Step {
    with_settings(Step::cargo(&[command, "--locked", "--quiet", "--workspace"]))
}

/// Applies the build settings, so that cargo reuses the dependencies that other checks compiled.
pub fn with_settings(step: Step) -> Step {
    let clippy = compiles_with_clippy().then_some((WRAPPER, CLIPPY));
    let settings = SETTINGS.iter().copied().chain(clippy);
    settings.fold(step, |step, (name, value)| step.set_default(name, value))
}

/// Builds one binary. The test target only serves to enable the features of the tests.
pub fn binary(name: &str) -> Step {
    workspace("build").with(&["--bin", name, "--test", "tidy"])
}

/// Whether Clippy compiles our crates, which saves a separate pass over every dependency.
pub fn compiles_with_clippy() -> bool {
    static ANSWER: LazyLock<bool> = LazyLock::new(|| match std::env::var_os(WRAPPER) {
        Some(wrapper) => Path::new(&wrapper).file_stem().is_some_and(|name| name == CLIPPY),
        None => {
            let version = stdout(CLIPPY, &["--rustc", "--version"]);
            version.is_some() && version == stdout("rustc", &["--version"])
        }
    });
    *ANSWER
}

/// Cargo's target directory, as an absolute path: npm scripts run in another directory.
pub fn target(root: &Path) -> OsString {
    root.join(std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into())).into()
}

//! Cargo commands that share one build with `cargo run`.
//!
//! They set no profile, and select either the workspace or `tests/features` beside other packages.
//! Cargo unifies the features of a selection, so any other would compile most dependencies again.

use crate::step::{Outcome, Step};
use serde_json::Value;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// The binaries that checks start.
const BINARIES: [&str; 4] = ["rhizome", "rhizome-desktop", "rhizome-bindings", "rhizome-sim"];

/// The package of the end-to-end tests.
pub const END_TO_END: &str = "rhizome-it";

/// The result of compiling tests.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Built {
    /// The test executables.
    pub executables: Vec<Executable>,
    /// The compiler's warnings. Cargo replays them for cached crates.
    pub warnings: String,
}

/// A test executable.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Executable {
    /// The file.
    pub path: PathBuf,
    /// The package name.
    pub package: String,
    /// The package's folder, where its tests run.
    pub folder: PathBuf,
}

/// A cargo command such as `build` or `test` on the whole workspace.
pub fn workspace(command: &str) -> Step {
    Step::cargo(&[command, "--locked", "--quiet", "--workspace"])
}

/// A cargo command on some packages.
pub fn packages(command: &str, names: &[&str]) -> Step {
    let step = Step::cargo(&[command, "--locked", "--quiet", "-p", "rhizome-features"]);
    names.iter().fold(step, |step, name| step.with(&["-p", name]))
}

/// Builds one binary.
pub fn binary(name: &str) -> Step {
    workspace("build").with(&["--bin", name])
}

/// Builds all tests, examples and the binaries that checks start, once per run.
pub fn everything(root: &Path) -> Result<Built, Outcome> {
    static BUILT: OnceLock<Result<Built, Outcome>> = OnceLock::new();
    let step = workspace("build").with(&["--tests", "--examples"]);
    let step = BINARIES.iter().fold(step, |step, name| step.with(&["--bin", name]));
    BUILT.get_or_init(|| compile(step, root)).clone()
}

/// Builds the tests of one package, and the binary if they start it.
pub fn tests_of(package: &str, root: &Path) -> Result<Built, Outcome> {
    let step = match package {
        END_TO_END => binary("rhizome").with(&["--test", "it"]),
        _ => packages("build", &[package]).with(&["--tests"]),
    };
    compile(step, root)
}

/// Whether Clippy compiles our crates, as in CI, which saves a pass over every dependency.
pub fn compiles_with_clippy() -> bool {
    let wrapper = std::env::var_os("RUSTC_WORKSPACE_WRAPPER").unwrap_or_default();
    Path::new(&wrapper).file_stem().is_some_and(|name| name == "clippy-driver")
}

/// Cargo's target directory, as an absolute path: npm scripts run in another directory.
pub fn target(root: &Path) -> OsString {
    root.join(std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into())).into()
}

fn compile(step: Step, root: &Path) -> Result<Built, Outcome> {
    let step = step.with(&["--message-format=json-render-diagnostics"]);
    step.output(root).map(|output| parse(&output))
}

fn parse(output: &str) -> Built {
    let mut built = Built::default();
    for line in output.lines() {
        match serde_json::from_str::<Value>(line) {
            Ok(message) => built.executables.extend(test_executable(&message)),
            Err(_) => built.warnings.extend([line, "\n"]),
        }
    }
    built.executables.sort_by(|a, b| a.path.cmp(&b.path));
    built
}

fn test_executable(message: &Value) -> Option<Executable> {
    let path = message["executable"].as_str().filter(|_| message["profile"]["test"] == true)?;
    let package = message["package_id"].as_str()?.rsplit('#').next()?.split('@').next()?;
    let folder = Path::new(message["manifest_path"].as_str()?).parent()?;
    Some(Executable { path: path.into(), package: package.into(), folder: folder.into() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cargo_messages_yield_test_executables_and_warnings() {
        let artifact = |is_test| {
            serde_json::json!({
                "package_id": "path+file:///r/root/log#rhizome-log@0.1.0",
                "manifest_path": "/r/root/log/Cargo.toml",
                "profile": { "test": is_test },
                "executable": "/r/log-1",
            })
        };
        let built = parse(&format!("{}\nwarning: unused\n{}\n", artifact(true), artifact(false)));
        let (path, folder) = ("/r/log-1".into(), "/r/root/log".into());
        assert_eq!(built.executables, [Executable { path, package: "rhizome-log".into(), folder }]);
        assert_eq!(built.warnings, "warning: unused\n");
    }
}

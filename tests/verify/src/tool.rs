//! The tools that checks need: how each is detected and installed.

use crate::step::{Step, stdout};
use crate::web;
use std::path::Path;

/// The oldest supported major version of Node.js.
const NODE_VERSION_MIN: u32 = 26;

const CHROMIUM_NAMES: [&str; 3] = ["chromium", "chromium-browser", "google-chrome"];

/// A prerequisite of a check, besides cargo and a C compiler.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Tool {
    Rustfmt,
    Clippy,
    WasmTarget,
    Node,
    /// The locked npm packages of a folder.
    Packages(&'static str),
    Chromium,
    FirefoxAndWebKit,
    CxxCompiler,
    Qemu,
    /// The cross-compiler and installer builder, and what sets up Wine.
    WindowsTools,
}

/// How a tool is installed.
pub enum Installer {
    /// By a command that needs no root privileges.
    Command(Step),
    /// From these Debian packages.
    Apt(&'static str),
    /// From this page, because Debian's version is too old.
    Download(&'static str),
}

impl Tool {
    /// The name in messages.
    pub fn name(self) -> String {
        match self {
            Self::Rustfmt => "rustfmt".to_owned(),
            Self::Clippy => "Clippy".to_owned(),
            Self::WasmTarget => format!("the {} target", web::TARGET),
            Self::Node => format!("Node.js {NODE_VERSION_MIN} or newer with npm"),
            Self::Packages(folder) => format!("the npm packages of {folder}"),
            Self::Chromium => "Chromium".to_owned(),
            Self::FirefoxAndWebKit => "Firefox and WebKit".to_owned(),
            Self::CxxCompiler => "a C++ compiler".to_owned(),
            Self::Qemu => "qemu-aarch64".to_owned(),
            Self::WindowsTools => "MinGW, NSIS, mmdebstrap and bubblewrap".to_owned(),
        }
    }

    /// Whether the tool is ready for use.
    pub fn is_installed(self, root: &Path) -> bool {
        let runs = |program: &str| stdout(program, &["--version"]).is_some();
        match self {
            Self::Rustfmt => runs("rustfmt"),
            Self::Clippy => runs("clippy-driver"),
            Self::WasmTarget => web::toolchain(root).is_some(),
            Self::Node => {
                let version = stdout("node", &["--version"]).and_then(|text| node_version(&text));
                version >= Some(NODE_VERSION_MIN) && runs("npm")
            }
            Self::Packages(folder) => has_current_packages(&root.join(folder)),
            Self::Chromium => CHROMIUM_NAMES.into_iter().any(runs),
            Self::FirefoxAndWebKit => {
                let script = root.join("sdk/js/test/engines/missing.js");
                stdout("node", &[&script.to_string_lossy()]).is_some_and(|names| names.is_empty())
            }
            Self::Qemu => runs("qemu-aarch64"),
            Self::WindowsTools => {
                ["x86_64-w64-mingw32-gcc", "mmdebstrap", "bwrap"].into_iter().all(runs)
                    && stdout("makensis", &["-VERSION"]).is_some()
            }
            Self::CxxCompiler => runs(&std::env::var("CXX").unwrap_or_else(|_| "c++".to_owned())),
        }
    }

    /// How to install it.
    pub fn installer(self) -> Installer {
        let command =
            |program, words: &[&str]| Installer::Command(Step::program(program).with(words));
        match self {
            Self::Rustfmt => command("rustup", &["component", "add", "rustfmt"]),
            Self::Clippy => command("rustup", &["component", "add", "clippy"]),
            Self::WasmTarget => command("rustup", &["target", "add", web::TARGET]),
            Self::Node => Installer::Download("https://nodejs.org"),
            Self::Packages(folder) => command(
                "npm",
                &["ci", "--prefix", folder, "--include=dev", "--ignore-scripts", "--no-audit"],
            ),
            Self::Chromium => Installer::Apt("chromium"),
            Self::FirefoxAndWebKit => Installer::Apt("firefox-esr webkit2gtk-driver xvfb xauth"),
            Self::CxxCompiler => Installer::Apt("g++"),
            Self::Qemu => Installer::Apt("qemu-user"),
            Self::WindowsTools => {
                Installer::Apt("gcc-mingw-w64-x86-64-win32 nsis mmdebstrap bubblewrap")
            }
        }
    }
}

fn node_version(text: &str) -> Option<u32> {
    text.strip_prefix('v')?.split_once('.')?.0.parse().ok()
}

/// npm writes its hidden lockfile last, so an interrupted installation has none.
fn has_current_packages(folder: &Path) -> bool {
    let modified = |name| folder.join(name).metadata().and_then(|file| file.modified()).ok();
    modified("node_modules/.package-lock.json") >= modified("package-lock.json")
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::{Duration, UNIX_EPOCH};

    #[test]
    fn node_versions_compare_as_numbers() {
        let suffices = |text| node_version(text) >= Some(NODE_VERSION_MIN);
        assert_eq!(["v26.0.0", "v100.1.0"].map(suffices), [true; 2]);
        assert_eq!(["v25.9.0", "v8.20.4", ""].map(suffices), [false; 3]);
    }

    #[test]
    fn packages_are_outdated_after_an_interrupted_install_or_a_lockfile_change() {
        let folder = std::env::temp_dir().join(format!("rhizome-verify-{}", std::process::id()));
        std::fs::create_dir_all(folder.join("node_modules")).unwrap();
        let is_current_after = |name, second| {
            let file = std::fs::File::create(folder.join(name)).unwrap();
            file.set_modified(UNIX_EPOCH + Duration::from_secs(second)).unwrap();
            has_current_packages(&folder)
        };
        assert!(!is_current_after("package-lock.json", 10));
        assert!(is_current_after("node_modules/.package-lock.json", 20));
        assert!(!is_current_after("package-lock.json", 30));
        std::fs::remove_dir_all(&folder).unwrap();
    }
}

//! The checks: their names, their order, and the commands each consists of.

use crate::build::{self, workspace};
use crate::step::{Outcome, Step, all, combine};
use crate::tool::Tool::{self, Chromium, Node, Packages, WasmTarget};
use crate::{Options, firestore, fuzz, household, js, platforms, rust, sim, upgrade, web};
use std::path::Path;

/// One check.
#[derive(Debug)]
pub struct Check {
    /// What it is called.
    pub name: &'static str,
    /// What it checks, for `cargo verify list`.
    pub about: &'static str,
    /// Whether `cargo verify` runs it without being asked; `cargo verify nightly` runs all.
    pub daily: bool,
    /// The tools without which it is skipped.
    pub needs: &'static [Tool],
    /// Runs it from the top folder.
    pub run: fn(&Path, Options) -> Outcome,
}

/// When a check runs. The checks of one stage run at the same time.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Stage {
    /// It compiles, which would make tests miss their deadlines.
    Build,
    /// Its tests go through the queue, or it is short.
    Test,
    /// It runs by itself, after the others.
    Alone,
}

impl Check {
    /// Its stage. Long variants compile in between, and `--stop` needs an order.
    pub fn stage(&self, options: Options) -> Stage {
        match self.name {
            _ if !self.daily || options.long || options.stop => Stage::Alone,
            "format" | "lint" | "web" => Stage::Build,
            _ => Stage::Test,
        }
    }
}

/// The check of that name.
pub fn named(name: &str) -> Option<&'static Check> {
    CHECKS.iter().find(|check| check.name == name)
}

impl PartialEq for Check {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

/// The packages with examples in their documentation. `tests/tidy` checks this list.
const DOCUMENTED: &[&str] = &["rhizome-it", "rhizome-sdk"];

const SDK: Tool = Packages(js::FOLDER);
const CONSOLE: Tool = Packages("trunk/console");
const SOCIAL: Tool = Packages("trunk/fediverse/social");
const GATEWAY: Tool = Packages("trunk/sites/gateway");
const FIREBASE: Tool = Packages(firestore::FOLDER);

/// All checks, in the order in which they start.
pub const CHECKS: &[Check] = &[
    Check {
        name: "format",
        about: "Rust formatting",
        daily: true,
        needs: &[Tool::Rustfmt],
        run: format,
    },
    Check {
        name: "lint",
        about: "builds all tests, without Clippy warnings",
        daily: true,
        needs: &[Tool::Clippy],
        run: lint,
    },
    Check {
        name: "tidy",
        about: "repository rules: imports, purity, sizes, formats, links",
        daily: true,
        needs: &[],
        run: tidy,
    },
    Check {
        name: "web",
        about: "the replica builds for WebAssembly; nightly all pure crates",
        daily: true,
        needs: &[WasmTarget],
        run: web::run,
    },
    Check {
        name: "unit",
        about: "the tests of each crate",
        daily: true,
        needs: &[],
        run: rust::unit,
    },
    Check {
        name: "sim",
        about: "simulator: regression seeds and every scenario",
        daily: true,
        needs: &[],
        run: sim::run,
    },
    Check {
        name: "it",
        about: "end-to-end tests with real pods on loopback",
        daily: true,
        needs: &[],
        run: it,
    },
    Check {
        name: "firestore",
        about: "differential tests against Firestore's client",
        daily: true,
        needs: &[Node, FIREBASE],
        run: firestore::run,
    },
    Check {
        name: "docs",
        about: "documentation examples; nightly also rustdoc warnings",
        daily: true,
        needs: &[],
        run: docs,
    },
    Check {
        name: "js-lint",
        about: "ESLint and strict type checks",
        daily: true,
        needs: &[Node, SDK, CONSOLE, Packages(js::LINT_FOLDER)],
        run: js::lint,
    },
    Check {
        name: "js",
        about: "the npm package in Node",
        daily: true,
        needs: &[WasmTarget, Node, SDK, FIREBASE],
        run: js::run,
    },
    Check {
        name: "browsers",
        about: "the npm package and the console in Chromium",
        daily: true,
        needs: &[WasmTarget, Node, SDK, CONSOLE, Chromium],
        run: js::browsers,
    },
    Check {
        name: "hosting",
        about: "hosts, sites and pins with real servers and clients",
        daily: true,
        needs: &[WasmTarget, Node, SDK, CONSOLE, GATEWAY, SOCIAL, Chromium],
        run: js::hosting,
    },
    Check {
        name: "household",
        about: "random user steps and faults test the claims of real pods",
        daily: true,
        needs: &[Node, CONSOLE],
        run: household::run,
    },
    Check {
        name: "size",
        about: "download size limits of the npm package",
        daily: true,
        needs: &[WasmTarget, Node, SDK],
        run: js::size,
    },
    Check {
        name: "engines",
        about: "the npm package in Firefox and WebKit",
        daily: false,
        needs: &[WasmTarget, Node, SDK, Tool::FirefoxAndWebKit],
        run: js::engines,
    },
    Check {
        name: "install",
        about: "the .deb, the tarball, and cargo and npm installs from Git",
        daily: false,
        needs: &[WasmTarget, Node, SDK, CONSOLE],
        run: js::install,
    },
    Check {
        name: "story",
        about: "all features of the installed package, through losses and restores",
        daily: false,
        needs: &[WasmTarget, Node, SDK, CONSOLE, Chromium],
        run: js::story,
    },
    Check {
        name: "desktop",
        about: "the Debian package on a virtual desktop, from the first run to a restore",
        daily: false,
        needs: &[WasmTarget, Node, SDK, CONSOLE, Chromium],
        run: js::desktop,
    },
    Check {
        name: "arm",
        about: "the ARM64 package syncs with a native pod, under emulation",
        daily: false,
        needs: &[WasmTarget, Node, SDK, CONSOLE, Tool::Qemu],
        run: platforms::arm,
    },
    Check {
        name: "windows",
        about: "the Windows installer and pod sync with a native pod, under Wine",
        daily: false,
        needs: &[Node, Tool::WindowsTools],
        run: platforms::windows,
    },
    Check {
        name: "release",
        about: "lints the release workflow; type-checks Windows and macOS",
        daily: false,
        needs: &[],
        run: platforms::release,
    },
    Check {
        name: "minimal",
        about: "the Rust SDK compiles without default features",
        daily: false,
        needs: &[],
        run: minimal,
    },
    Check {
        name: "upgrade",
        about: "the latest release, built from Git, is refused, and syncs after its update",
        daily: false,
        needs: &[],
        run: upgrade::run,
    },
    Check {
        name: "planted",
        about: "the simulator finds every planted bug",
        daily: false,
        needs: &[],
        run: sim::planted,
    },
    Check {
        name: "fuzz",
        about: "fuzzing of every decoder",
        daily: false,
        needs: &[Tool::Rustfmt, Tool::Clippy, Tool::CxxCompiler],
        run: fuzz::run,
    },
];

fn format(root: &Path, options: Options) -> Outcome {
    Step::cargo(&["fmt", "--all", "--check"]).run(root, options.long)
}

/// Where Clippy is the compiler, the build reports the lints, and cargo replays them when cached.
fn lint(root: &Path, options: Options) -> Outcome {
    match build::everything(root) {
        Err(failure) => failure,
        Ok(built) if !built.warnings.is_empty() => Outcome::Failed { output: built.warnings },
        Ok(_) if build::compiles_with_clippy() => Outcome::Passed,
        Ok(_) => workspace("clippy")
            .with(&["--all-targets", "--", "-D", "warnings"])
            .run(root, options.long),
    }
}

/// One process runs all rules, because they share the sources that it reads.
fn tidy(root: &Path, options: Options) -> Outcome {
    build::packages("test", &[rust::TIDY]).with(&["--tests"]).run(root, options.long)
}

/// Nightly, because this selection of features compiles most dependencies again.
fn minimal(root: &Path, options: Options) -> Outcome {
    let check = ["check", "--locked", "--quiet", "-p", "rhizome-sdk", "--no-default-features"];
    Step::cargo(&check).silent().run(root, options.long)
}

fn it(root: &Path, options: Options) -> Outcome {
    let tests = rust::end_to_end(root, options);
    if options.long { combine([tests, all(&without_sealing(), root, true)]) } else { tests }
}

/// The control of the canary test: without sealing the same search must hit. In a folder of its
/// own, so that nothing built like that is ever taken for the program.
fn without_sealing() -> [Step; 2] {
    let test = ["test", "--locked", "--quiet", "--features", "unsealed"];
    let unsealed = Step::cargo(&test).with(&["--target-dir", "target/unsealed"]);
    let sealing = unsealed.clone().with(&["-p", "rhizome-seal"]);
    [sealing, unsealed.with(&["-p", "rhizome-it", "--test", "it", "canary_control"])]
}

/// What is written beside the code is built in the long variant only: it takes as long as clippy.
fn docs(root: &Path, options: Options) -> Outcome {
    let test = build::packages("test", DOCUMENTED).with(&["--doc"]);
    if !options.long {
        return test.nice(5).run(root, options.long);
    }
    let doc = Step::cargo(&["doc", "--locked", "--quiet", "--workspace", "--no-deps"])
        .with(&["--document-private-items"])
        .set("RUSTDOCFLAGS", "-D warnings -A rustdoc::private-intra-doc-links");
    all(&[doc, test], root, options.long)
}

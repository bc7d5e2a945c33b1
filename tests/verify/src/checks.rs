//! The checks: their names, their order, and the commands each consists of.
//!
//! All commands select the whole workspace, with its tests: cargo unites the features of what is
//! selected, and another selection would build most dependencies a second time.

use crate::step::{Outcome, Step, all};
use crate::{Options, firestore, fuzz, js, sim, web};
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
    /// Runs it from the top folder.
    pub run: fn(&Path, Options) -> Outcome,
}

impl Check {
    /// Whether it only computes, so that it can go on while the checks behind it wait for pods and
    /// browsers. The long variant has no time to spare for others.
    pub fn runs_beside(&self, options: Options) -> bool {
        ["sim", "docs"].contains(&self.name) && !options.long && !options.stop
    }
}

impl PartialEq for Check {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

/// All checks, quick ones first.
pub const CHECKS: &[Check] = &[
    Check { name: "format", about: "the sources are formatted", daily: true, run: format },
    Check { name: "lint", about: "clippy has nothing to say", daily: true, run: lint },
    Check {
        name: "tidy",
        about: "imports, purity, sizes and documents keep the rules",
        daily: true,
        run: tidy,
    },
    Check { name: "unit", about: "the tests beside the code pass", daily: true, run: unit },
    Check { name: "sim", about: "simulated worlds hold", daily: true, run: sim::run },
    Check { name: "it", about: "real pods on loopback keep their promises", daily: true, run: it },
    Check {
        name: "firestore",
        about: "Firestore's own client answers as a pod does",
        daily: true,
        run: firestore::run,
    },
    Check {
        name: "docs",
        about: "the code in the documentation runs; in the long variant all of it builds",
        daily: true,
        run: docs,
    },
    Check {
        name: "web",
        about: "the pure crates build for the browser",
        daily: true,
        run: web::run,
    },
    Check { name: "js", about: "the npm package passes its tests", daily: true, run: js::run },
    Check {
        name: "browsers",
        about: "it does so in Chromium, and as bundlers pack it",
        daily: true,
        run: js::browsers,
    },
    Check { name: "size", about: "what a page loads keeps its budget", daily: true, run: js::size },
    Check {
        name: "engines",
        about: "the npm package works in Firefox and WebKit",
        daily: false,
        run: js::engines,
    },
    Check {
        name: "planted",
        about: "the simulator finds every bug that is planted",
        daily: false,
        run: sim::planted,
    },
    Check {
        name: "fuzz",
        about: "hostile bytes harm no decoder and nothing behind it",
        daily: false,
        run: fuzz::run,
    },
];

fn format(root: &Path, options: Options) -> Outcome {
    Step::cargo(&["fmt", "--all", "--check"]).run(root, options.long)
}

/// By itself clippy looks at all dependencies anew, which takes minutes. Where it stands in for the
/// compiler, as `.ci/run` has it, it looked at whatever was built, and cargo repeats what it said.
fn lint(root: &Path, options: Options) -> Outcome {
    let compiler = std::env::var_os("RUSTC_WORKSPACE_WRAPPER").unwrap_or_default();
    if Path::new(&compiler).file_stem().is_some_and(|name| name == "clippy-driver") {
        let build = ["test", "--locked", "--quiet", "--workspace", "--no-run"];
        return Step::cargo(&build).silent().run(root, options.long);
    }
    let clippy = ["clippy", "--locked", "--quiet", "--workspace", "--all-targets"];
    Step::cargo(&clippy).with(&["--", "-D", "warnings"]).run(root, options.long)
}

fn tidy(root: &Path, options: Options) -> Outcome {
    Step::cargo(&["test", "--locked", "--quiet", "--workspace", "--test", "tidy"])
        .run(root, options.long)
}

fn unit(root: &Path, options: Options) -> Outcome {
    let test = ["test", "--locked", "--quiet", "--no-fail-fast", "--workspace"];
    Step::cargo(&test)
        .with(&["--exclude", "rhizome-it", "--lib", "--bins", "--tests"])
        .run(root, options.long)
}

/// The tests start the binary, so it is built first.
fn it(root: &Path, options: Options) -> Outcome {
    let tests = ["--test", "it", "--test", "commands"];
    let build = ["build", "--locked", "--quiet", "--workspace", "--bin", "rhizome"];
    let test = ["test", "--locked", "--quiet", "--no-fail-fast", "--workspace"];
    // Each starts processes of its own and waits for them half the time: three at a time keep a
    // small machine busy and not swamped.
    let test = Step::cargo(&test).with(&tests).with(&["--", "--test-threads=3"]);
    let mut steps = vec![Step::cargo(&build).with(&tests), test];
    if options.long {
        steps.extend(without_sealing());
    }
    all(&steps, root, options.long)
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
    let test = Step::cargo(&["test", "--locked", "--quiet", "--workspace", "--doc"]);
    if !options.long {
        return test.yielding().run(root, options.long);
    }
    let doc = Step::cargo(&["doc", "--locked", "--quiet", "--workspace", "--no-deps"])
        .with(&["--document-private-items"])
        .set("RUSTDOCFLAGS", "-D warnings -A rustdoc::private-intra-doc-links");
    all(&[doc, test], root, options.long)
}

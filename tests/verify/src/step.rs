//! One command of a check: run to its end, its output kept for the case that it fails.

use crate::output::{failures, is_tool_skip, skips};
use crate::{process, usage};
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

/// Most bytes of a failed check's output that are shown; the cause stands at the end.
const OUTPUT_BYTES_MAX: usize = 64 * 1024;

/// Variables that would make a test write or a compiler behave differently from a fresh clone.
const CLEARED: &[&str] = &["UPDATE_FIXTURES", "UPDATE_EXPECT", "RUSTFLAGS", "RHIZOME_LONG"];

/// What `cargo run` tells this program of its own package. Build scripts look at it: a check would
/// build most of the network anew after each `cargo test`, and the other way round.
const OF_THIS_PACKAGE: &[&str] = &["CARGO_PKG_", "CARGO_MANIFEST_", "CARGO_BIN_"];

/// How a check ended.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Outcome {
    /// As it should.
    Passed,
    /// As it should, with something that is worth reading.
    Measured {
        /// What the command said.
        figures: String,
    },
    /// With an error.
    Failed {
        /// What the commands said.
        output: String,
    },
    /// This machine lacks what the check needs.
    Skipped {
        /// What it lacks.
        why: String,
    },
}

impl Outcome {
    /// Whether it ended with an error.
    pub fn is_failure(&self) -> bool {
        matches!(self, Self::Failed { .. })
    }

    /// Turns a check or test that was skipped for a missing tool into a failure.
    #[must_use]
    pub fn strict(self) -> Self {
        let skipped: Vec<&str> = match &self {
            Self::Skipped { why } => vec![why],
            Self::Measured { figures } => {
                figures.lines().filter(|line| is_tool_skip(line)).collect()
            }
            Self::Passed | Self::Failed { .. } => Vec::new(),
        };
        if skipped.is_empty() {
            return self;
        }
        Self::Failed { output: format!("--strict requires every tool:\n{}", skipped.join("\n")) }
    }
}

/// One command.
#[derive(Clone, Debug)]
pub struct Step {
    program: OsString,
    arguments: Vec<OsString>,
    variables: Vec<(&'static str, OsString)>,
    says: Says,
    /// The command line of the programs that start it, such as `nice`.
    wrappers: Vec<OsString>,
    folder: PathBuf,
    timeout: Option<Duration>,
}

/// What a command says when all is well.
#[derive(Clone, Copy, Debug)]
enum Says {
    Anything,
    Nothing,
    Figures,
}

impl Step {
    /// The cargo that runs this program.
    #[must_use]
    pub fn cargo(arguments: &[&str]) -> Self {
        let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
        Self::program(cargo).with(arguments)
    }

    /// Another program.
    #[must_use]
    pub fn program(program: impl Into<OsString>) -> Self {
        Self {
            program: program.into(),
            arguments: Vec::new(),
            variables: Vec::new(),
            says: Says::Anything,
            wrappers: Vec::new(),
            folder: PathBuf::new(),
            timeout: None,
        }
    }

    /// Adds arguments.
    #[must_use]
    pub fn with(mut self, arguments: &[&str]) -> Self {
        self.arguments.extend(arguments.iter().map(OsString::from));
        self
    }

    /// Sets a variable of the environment.
    #[must_use]
    pub fn set(mut self, name: &'static str, value: impl Into<OsString>) -> Self {
        self.variables.push((name, value.into()));
        self
    }

    /// Lowers the scheduling priority on Unix; 19 is the lowest.
    #[must_use]
    pub fn nice(self, level: u8) -> Self {
        if cfg!(unix) { self.under(&["nice", "-n", &level.to_string()]) } else { self }
    }

    /// Starts it through a program that takes a command as its last arguments.
    #[must_use]
    pub fn under(mut self, wrapper: &[&str]) -> Self {
        self.wrappers.splice(..0, wrapper.iter().map(OsString::from));
        self
    }

    /// Runs it in another folder, which may be relative to the top folder.
    #[must_use]
    pub fn within(mut self, folder: impl Into<PathBuf>) -> Self {
        self.folder = folder.into();
        self
    }

    /// Kills it and its descendants after `timeout`.
    #[must_use]
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout = Some(timeout);
        self
    }

    /// Fails if it has anything to say.
    #[must_use]
    pub fn silent(mut self) -> Self {
        self.says = Says::Nothing;
        self
    }

    /// What it says is shown though it passes.
    #[must_use]
    pub fn measuring(mut self) -> Self {
        self.says = Says::Figures;
        self
    }

    /// Runs it in `root`; `long` asks tests for their long variants.
    #[must_use]
    pub fn run(&self, root: &Path, long: bool) -> Outcome {
        match (self.execute(root, long), self.says) {
            (Err(failure), _) => failure,
            (Ok(output), Says::Anything) => passed(skips(&output)),
            (Ok(output), Says::Nothing) if output.is_empty() => Outcome::Passed,
            (Ok(output), Says::Nothing) => self.failure("unexpected output", &output),
            (Ok(figures), Says::Figures) => Outcome::Measured { figures },
        }
    }

    /// Runs it in `root`, and returns its output if it succeeds.
    pub fn output(&self, root: &Path) -> Result<String, Outcome> {
        self.execute(root, false)
    }

    fn execute(&self, root: &Path, long: bool) -> Result<String, Outcome> {
        let mut words = self.wrappers.iter().chain([&self.program]).chain(&self.arguments);
        let mut command = Command::new(words.next().expect("there is a program"));
        command.args(words).current_dir(root.join(&self.folder));
        for name in cleared() {
            command.env_remove(name);
        }
        command.env("PATH", crate::programs::search_path(root));
        command.envs(self.variables.iter().map(|(name, value)| (name, value)));
        if long {
            command.env("RHIZOME_LONG", "1");
        }
        let finished =
            process::run(command, self.timeout).map_err(|error| self.failure(error, ""))?;
        usage::record_cpu(finished.cpu);
        match finished.status {
            Some(status) if status.success() => Ok(finished.output),
            Some(status) => Err(self.failure(status, &finished.output)),
            None => Err(self.failure("timed out", &finished.output)),
        }
    }

    fn failure(&self, cause: impl std::fmt::Display, output: &str) -> Outcome {
        Outcome::Failed { output: format!("{self}: {cause}\n{}", failures(output)) }
    }
}

impl std::fmt::Display for Step {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", Path::new(&self.program).file_name().unwrap_or_default().display())?;
        self.arguments.iter().try_for_each(|argument| write!(f, " {}", argument.display()))
    }
}

fn cleared() -> impl Iterator<Item = OsString> {
    let is_own = |name: &OsString| {
        let name = name.to_string_lossy();
        OF_THIS_PACKAGE.iter().any(|prefix| name.starts_with(prefix))
    };
    let own = std::env::vars_os().map(|(name, _)| name).filter(is_own);
    CLEARED.iter().map(OsString::from).chain(own)
}

/// The trimmed standard output of a program, if it runs and succeeds.
pub fn stdout(program: &str, arguments: &[&str]) -> Option<String> {
    let output = Command::new(program).args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

fn passed(figures: String) -> Outcome {
    if figures.is_empty() { Outcome::Passed } else { Outcome::Measured { figures } }
}

/// Runs `steps` until one does not pass.
#[must_use]
pub fn all(steps: &[Step], root: &Path, long: bool) -> Outcome {
    let mut said = String::new();
    for step in steps {
        match step.run(root, long) {
            Outcome::Passed => {}
            Outcome::Measured { figures } => said += &figures,
            other => return other,
        }
    }
    passed(said)
}

/// Runs all `steps`, and fails with what those said that did.
#[must_use]
pub fn each(steps: &[Step], root: &Path, long: bool) -> Outcome {
    combine(steps.iter().map(|step| step.run(root, long)))
}

/// One outcome for several, which fails with the output of each that failed.
pub fn combine(outcomes: impl IntoIterator<Item = Outcome>) -> Outcome {
    let (mut said, mut failures) = (String::new(), Vec::new());
    for outcome in outcomes {
        match outcome {
            Outcome::Passed => {}
            Outcome::Measured { figures } => said += &figures,
            Outcome::Failed { output } => failures.push(output),
            skipped @ Outcome::Skipped { .. } => return skipped,
        }
    }
    if failures.is_empty() { passed(said) } else { Outcome::Failed { output: failures.join("\n") } }
}

/// The end of an output, beginning with a whole line.
#[must_use]
pub fn tail(output: &str) -> &str {
    let Some(cut) = output.len().checked_sub(OUTPUT_BYTES_MAX) else { return output };
    let cut = output.ceil_char_boundary(cut);
    let rest = &output[cut..];
    rest.split_once('\n').map_or(rest, |(_, whole)| whole)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_step_runs_and_every_failure_is_told() {
        let steps = ["echo on$0; false", "true", "echo tw$0; false"];
        let steps = steps.map(|script| Step::program("sh").with(&["-c", script, "!"]));
        let Outcome::Failed { output } = each(&steps, Path::new("."), false) else { panic!() };
        assert!(output.contains("on!") && output.contains("tw!"), "{output}");
    }

    #[test]
    fn strict_mode_fails_for_a_missing_tool_but_not_for_missing_fixtures() {
        let fails = |outcome: Outcome| matches!(outcome.strict(), Outcome::Failed { .. });
        assert!(fails(Outcome::Skipped { why: "needs Chromium".to_owned() }));
        assert!(fails(passed(skips("ok 1 - a # SKIP webpack is not installed"))));
        assert!(!fails(passed(skips("app not installed # SKIP no ../shared/fixtures/ipld"))));
    }

    #[test]
    fn a_silent_command_fails_when_it_warns() {
        let step = Step::program("sh").with(&["-c", "echo warning >&2"]);
        assert_eq!(step.run(Path::new("."), false), Outcome::Passed);
        let outcome = step.silent().run(Path::new("."), false);
        assert!(matches!(outcome, Outcome::Failed { output } if output.contains("warning")));
    }

    #[test]
    fn a_test_that_was_skipped_is_told_and_later_steps_count() {
        let step = |line| Step::program("sh").with(&["-c", line]);
        let skipping = step("echo ok 1 - a; echo 'ok 2 - b # SKIP no disk'");
        let figures = "  ok 2 - b # SKIP no disk\n".to_owned();
        let ends = |last| all(&[skipping.clone(), step(last)], Path::new("."), false);
        assert_eq!(ends("true"), Outcome::Measured { figures });
        assert!(matches!(ends("false"), Outcome::Failed { .. }));
    }

    #[test]
    fn a_command_is_told_nothing_of_the_package_that_starts_it() {
        assert!(std::env::var_os("CARGO_MANIFEST_DIR").is_some());
        let told = "! env | grep -E '^CARGO_(PKG|MANIFEST)_'";
        let step = Step::program("sh").with(&["-c", told]);
        assert_eq!(step.run(Path::new("."), false), Outcome::Passed);
    }
}

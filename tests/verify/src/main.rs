//! `cargo verify`: every check of the project, by name, one line each.
//!
//! `checks` lists the checks, `setup` installs their tools, `step` runs their commands, and `queue`
//! their tests. Inside the repository it writes only to folders that Git ignores.
#![expect(clippy::disallowed_methods, reason = "IO shell: starts cargo and takes the time")]

mod build;
mod checks;
mod firestore;
mod fuzz;
mod household;
mod js;
mod network;
mod nightly;
mod output;
mod platforms;
mod process;
mod programs;
mod queue;
mod rust;
mod select;
mod setup;
mod sim;
mod slots;
mod step;
mod tool;
mod upgrade;
mod usage;
mod web;

use checks::{CHECKS, Check, Stage};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use step::Outcome;

/// What the person asked for.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Options {
    /// Tests run their long variants.
    pub long: bool,
    /// The first failure ends the run.
    stop: bool,
    /// A skip for a missing tool is a failure.
    strict: bool,
    /// Seeds of the simulator, the household test or a stress run, instead of the default ones.
    seeds: Option<(u64, u64)>,
    /// The number of slots in the queue, instead of the default.
    jobs: Option<usize>,
}

/// What to do.
#[derive(Debug, PartialEq)]
enum Request {
    Run(Vec<&'static Check>, Options),
    Setup(Vec<&'static Check>, Options),
    Test { name: String, filter: String, options: Options },
    Stress { filter: String, options: Options },
    List,
}

const USAGE: &str = "\
cargo verify [NAME…]               run these checks, or the default ones
cargo verify test CRATE [FILTER]   run the tests of one crate, or of `js`
cargo verify stress FILTER         repeat end-to-end tests under 20 seeds of delays
cargo verify nightly [NAME…]       run these checks, or all, with more seeds and variants
cargo verify nightly test CRATE    run the tests of one crate in that way
cargo verify setup [NAME…]         only install the tools of the checks
cargo verify list                  list the checks

  FILTER         part of a test's name or of a test file's path; commas separate alternatives
  --stop         stop at the first failure
  --strict       fail instead of skipping when a tool is missing
  --seeds A..B   seeds for `sim`, `planted`, `household` and `stress`
  --jobs N       the number of slots for tests (default: five per core)";

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match parse(&arguments) {
        Ok(Request::Run(checks, options)) => finish(&run(checks, options, &root())),
        Ok(Request::Test { name, filter, options }) => {
            finish(&[report("test", options, || select::test(&name, &filter, &root(), options))])
        }
        Ok(Request::Stress { filter, options }) => {
            finish(&[report("stress", options, || select::stress(&filter, &root(), options))])
        }
        Ok(Request::Setup(checks, options)) => {
            match setup::prepare(&checks, &root(), options.long).is_empty() {
                true => ExitCode::SUCCESS,
                false => ExitCode::FAILURE,
            }
        }
        Ok(Request::List) => {
            print!("{}", list());
            eprintln!("\n{USAGE}");
            ExitCode::SUCCESS
        }
        Err(unknown) => {
            eprintln!("unknown check or invalid option `{unknown}`\n\n{USAGE}\n\n{}", list());
            ExitCode::from(2)
        }
    }
}

/// The folder of the workspace.
fn root() -> PathBuf {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    here.ancestors().nth(2).expect("this crate lies two folders below the top").to_owned()
}

fn parse(arguments: &[String]) -> Result<Request, String> {
    let mut options = Options::default();
    let mut words = Vec::new();
    let mut setup_only = false;
    let mut arguments = arguments.iter();
    while let Some(argument) = arguments.next() {
        let takes_filter = matches!(words.first(), Some(&("test" | "stress")));
        match argument.as_str() {
            word if takes_filter && !word.starts_with('-') => words.push(word),
            "list" | "--help" | "-h" => return Ok(Request::List),
            "--stop" => options.stop = true,
            "--strict" => options.strict = true,
            "setup" => setup_only = true,
            "nightly" => options.long = true,
            "--seeds" => options.seeds = Some(seeds(arguments.next())?),
            "--jobs" => {
                let count = arguments.next().and_then(|text| text.parse().ok());
                options.jobs = Some(count.filter(|count| *count > 0).ok_or("--jobs")?);
            }
            word if word.starts_with('-') => return Err(word.to_owned()),
            word => words.push(word),
        }
    }
    let named = match words[..] {
        ["test", name, ref filters @ ..] if !setup_only => {
            return Ok(Request::Test { name: name.to_owned(), filter: filters.join(","), options });
        }
        ["stress", _, ..] if !setup_only => {
            return Ok(Request::Stress { filter: words[1..].join(","), options });
        }
        [] => CHECKS.iter().filter(|check| check.daily || options.long).collect(),
        _ => words.iter().map(|name| checks::named(name).ok_or(*name)).collect::<Result<_, _>>()?,
    };
    Ok(if setup_only { Request::Setup(named, options) } else { Request::Run(named, options) })
}

/// Reads `FROM..TO`.
fn seeds(text: Option<&String>) -> Result<(u64, u64), String> {
    let text = text.map_or("", String::as_str);
    let parts = text.split_once("..").map(|(from, to)| (from.parse(), to.parse()));
    match parts {
        Some((Ok(from), Ok(to))) => Ok((from, to)),
        _ => Err(format!("--seeds {text}")),
    }
}

fn list() -> String {
    let line = |check: &Check| format!("{:<9} {}\n", check.name, check.about);
    CHECKS.iter().map(line).collect()
}

fn run(
    mut checks: Vec<&'static Check>,
    options: Options,
    root: &Path,
) -> Vec<(&'static str, Outcome)> {
    let missing = setup::prepare(&checks, root, options.long);
    let run_one = |check: &Check| {
        let run = || missing.skip(check).unwrap_or_else(|| (check.run)(root, options));
        report(check.name, options, run)
    };
    let stage = |check: &Check| check.stage(options);
    checks.sort_by_key(|check| stage(check));
    let mut outcomes = Vec::new();
    for group in checks.chunk_by(|a, b| stage(a) == stage(b) && stage(a) != Stage::Alone) {
        let names: Vec<_> = group.iter().map(|check| check.name).collect();
        println!("Running {}", names.join(", "));
        std::thread::scope(|scope| {
            let threads: Vec<_> = group.iter().map(|one| scope.spawn(|| run_one(one))).collect();
            for thread in threads {
                outcomes.push(thread.join().expect("a check does not panic"));
            }
        });
        if options.stop && outcomes.iter().any(|(_, outcome)| outcome.is_failure()) {
            break;
        }
    }
    outcomes
}

/// Runs a check, and prints its outcome, its times and its slowest tests.
fn report(name: &str, options: Options, run: impl FnOnce() -> Outcome) -> (&str, Outcome) {
    let (outcome, usage) = usage::measure(run);
    let outcome = if options.strict { outcome.strict() } else { outcome };
    let text = match &outcome {
        Outcome::Passed => format!("passed  {usage}"),
        Outcome::Measured { figures } => format!("passed  {usage}\n{}", figures.trim_end()),
        Outcome::Failed { output } => format!("FAILED  {usage}\n{}", step::tail(output)),
        Outcome::Skipped { why } => format!("skipped: {why}"),
    };
    println!("{name:<9} {text}");
    (name, outcome)
}

fn finish(outcomes: &[(&str, Outcome)]) -> ExitCode {
    // It exists only if JavaScript tests ran.
    let _ = std::fs::remove_dir_all(js::run_folder(&root()));
    println!("{}", summary(outcomes));
    let has_failed = outcomes.iter().any(|(_, outcome)| outcome.is_failure());
    if has_failed { ExitCode::FAILURE } else { ExitCode::SUCCESS }
}

/// The last line: how many passed and failed, and which did not pass.
fn summary(outcomes: &[(&str, Outcome)]) -> String {
    let names = |wanted: fn(&Outcome) -> bool| -> Vec<&str> {
        outcomes.iter().filter(|(_, outcome)| wanted(outcome)).map(|(name, _)| *name).collect()
    };
    let passed = names(|outcome| matches!(outcome, Outcome::Passed | Outcome::Measured { .. }));
    let failed = names(Outcome::is_failure);
    let skipped = names(|outcome| matches!(outcome, Outcome::Skipped { .. }));
    let mut text = format!("{} passed, {} failed", passed.len(), failed.len());
    if !skipped.is_empty() {
        text += &format!(", {} skipped ({})", skipped.len(), skipped.join(", "));
    }
    if !failed.is_empty() {
        text += &format!(": {}", failed.join(", "));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(request: Request) -> (Vec<&'static str>, Options) {
        match request {
            Request::Run(checks, options) => (checks.iter().map(|one| one.name).collect(), options),
            _ => (Vec::new(), Options::default()),
        }
    }

    fn ask(arguments: &[&str]) -> Result<Request, String> {
        let arguments: Vec<String> = arguments.iter().map(ToString::to_string).collect();
        parse(&arguments)
    }

    #[test]
    fn without_names_the_daily_checks_run_in_order_and_nightly_runs_all() {
        let (daily, options) = names(ask(&[]).unwrap());
        let every_day = [
            "format",
            "lint",
            "tidy",
            "web",
            "unit",
            "sim",
            "it",
            "firestore",
            "docs",
            "js-lint",
            "js",
            "browsers",
            "hosting",
            "household",
            "size",
        ];
        assert_eq!(daily, every_day);
        assert_eq!(options, Options::default());
        let (nightly, options) = names(ask(&["nightly"]).unwrap());
        let only_nightly = [
            "engines", "install", "story", "desktop", "arm", "windows", "release", "minimal",
            "upgrade", "planted", "fuzz",
        ];
        assert_eq!(nightly, [&every_day[..], &only_nightly].concat());
        assert!(options.long);
    }

    #[test]
    fn named_checks_run_in_the_order_they_were_named() {
        let (some, options) = names(ask(&["--stop", "unit", "format"]).unwrap());
        assert_eq!((some, options.stop), (vec!["unit", "format"], true));
        assert_eq!(ask(&["unti"]), Err("unti".to_owned()));
        let (sim, options) = names(ask(&["sim", "--seeds", "3..9"]).unwrap());
        assert_eq!((sim, options.seeds), (vec!["sim"], Some((3, 9))));
        assert_eq!(ask(&["sim", "--seeds", "3"]), Err("--seeds 3".to_owned()));
    }

    #[test]
    fn a_filter_may_be_the_name_of_a_command_or_check() {
        let options = Options { long: true, jobs: Some(2), ..Options::default() };
        let test = Request::Test { name: "it".to_owned(), filter: "list".to_owned(), options };
        assert_eq!(ask(&["nightly", "test", "it", "list", "--jobs", "2"]), Ok(test));
        let stress = Request::Stress { filter: "setup,a".to_owned(), options: Options::default() };
        assert_eq!(ask(&["stress", "setup", "a"]), Ok(stress));
        for invalid in [&["test"][..], &["stress"], &["test", "it", "--x"], &["--jobs", "0"]] {
            assert!(ask(invalid).is_err(), "{invalid:?}");
        }
    }

    #[test]
    fn the_summary_counts_and_names_what_did_not_pass() {
        let failed = Outcome::Failed { output: String::new() };
        let skipped = Outcome::Skipped { why: "no wasm toolchain".to_owned() };
        assert_eq!(summary(&[("a", Outcome::Passed)]), "1 passed, 0 failed");
        let all = [("a", Outcome::Passed), ("b", failed), ("c", skipped)];
        assert_eq!(summary(&all), "1 passed, 1 failed, 1 skipped (c): b");
    }

    #[test]
    fn a_missing_or_failing_command_fails_its_check() {
        let missing = step::Step::program("rhizome-has-no-such-program").run(&root(), false);
        assert!(matches!(missing, Outcome::Failed { .. }), "{missing:?}");
        let refused = step::Step::cargo(&["no-such-command"]).run(&root(), false);
        assert!(matches!(refused, Outcome::Failed { .. }), "{refused:?}");
    }
}

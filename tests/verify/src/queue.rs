//! The one queue in which the tests of all checks run, each in its own process.
//!
//! Most end-to-end tests mainly wait, so there are more slots than cores. Checks take turns, which
//! mixes tests that wait with tests that compute. No test is retried.

use crate::Options;
use crate::network::{self, Network};
use crate::slots::Slots;
use crate::step::{self, Outcome, Step};
use crate::usage;
use std::path::Path;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

const SLOTS_PER_CORE: usize = 5;

/// Without namespaces, more tests would compete for ports.
const SHARED_NETWORK_SLOTS: usize = 4;

/// Ends a test that hangs. Tests have their own, shorter timeouts for each wait.
const TIMEOUT: Duration = Duration::from_secs(15 * 60);

/// How much of the machine a test takes. The value is its number of slots.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Load {
    /// A Rust test.
    Light = 1,
    /// A file of Node tests, or a simulator run.
    Medium = 2,
    /// A file of tests in a browser.
    Heavy = 3,
}

/// One entry of the queue.
#[derive(Clone, Debug)]
pub struct Job {
    /// The name in reports and filters.
    pub name: String,
    /// The command.
    pub step: Step,
    /// Its share of the machine.
    pub load: Load,
    /// The network that it sees.
    pub network: Network,
}

/// Runs `jobs` as slots become free. Prints each failure at once, and names them in the outcome.
pub fn run(jobs: &[Job], root: &Path, options: Options) -> Outcome {
    if jobs.is_empty() {
        return Outcome::Failed { output: "no test was selected".to_owned() };
    }
    let has_failed = &AtomicBool::new(false);
    let (sender, results) = std::sync::mpsc::channel();
    std::thread::scope(|scope| {
        for job in jobs {
            let permit = slots(root, options).acquire(job.load as usize);
            if options.stop && has_failed.load(Ordering::SeqCst) {
                break;
            }
            let sender = sender.clone();
            scope.spawn(move || {
                let (outcome, usage) = usage::measure(|| job.run(root, options));
                has_failed.fetch_or(outcome.is_failure(), Ordering::SeqCst);
                sender.send((job, outcome, usage)).expect("the receiver outlives the scope");
                drop(permit);
            });
        }
    });
    step::combine(results.try_iter().map(|(job, outcome, usage)| {
        usage::record_test(&job.name, usage);
        outcome
    }))
}

impl Job {
    fn run(&self, root: &Path, options: Options) -> Outcome {
        let step = self.network.enter(self.step.clone(), root);
        // A nightly test may hold a sweep of several hours.
        let step = if options.long { step } else { step.timeout(TIMEOUT) };
        match step.run(root, options.long) {
            Outcome::Failed { output } => {
                println!("--- {} failed\n{}", self.name, step::tail(&output));
                Outcome::Failed { output: format!("  failed: {}", self.name) }
            }
            other => other,
        }
    }
}

fn slots(root: &Path, options: Options) -> &'static Slots {
    static SLOTS: OnceLock<Slots> = OnceLock::new();
    SLOTS.get_or_init(|| {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        // Long variants compute more and wait less.
        let mut count = cores * if options.long { SLOTS_PER_CORE / 2 } else { SLOTS_PER_CORE };
        if !network::is_isolated(root) {
            println!("Network namespaces are unavailable, so tests share this machine's ports.");
            count = count.min(SHARED_NETWORK_SLOTS);
        }
        Slots::new(options.jobs.unwrap_or(count))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outcome(scripts: &[&str], folder: &Path) -> Outcome {
        let job = |script: &&str| Job {
            name: (*script).to_owned(),
            step: Step::program("sh").with(&["-c", script]),
            load: Load::Light,
            network: Network::Loopback,
        };
        run(&scripts.iter().map(job).collect::<Vec<_>>(), folder, Options::default())
    }

    #[test]
    fn every_job_runs_once_and_a_failure_is_named() {
        let folder = tempfile::tempdir().unwrap();
        let found = outcome(&["echo >> runs; false", "echo >> runs"], folder.path());
        assert_eq!(found, Outcome::Failed { output: "  failed: echo >> runs; false".to_owned() });
        assert_eq!(std::fs::read(folder.path().join("runs")).unwrap(), b"\n\n");
    }

    #[test]
    fn an_empty_selection_fails_and_a_skip_reaches_strict_mode() {
        assert!(outcome(&[], Path::new(".")).is_failure());
        let skipped = outcome(&["echo 'a # SKIP vim is not installed' >&2"], Path::new("."));
        assert!(!skipped.is_failure() && skipped.strict().is_failure());
    }
}

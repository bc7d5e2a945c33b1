//! Rust tests as jobs of the queue.

use crate::build::{self, END_TO_END, Executable};
use crate::network::Network;
use crate::queue::{self, Job, Load};
use crate::step::{Outcome, Step};
use crate::{Options, nightly, web};
use std::path::Path;

/// The package of the `tidy` check.
pub const TIDY: &str = "rhizome-tidy";

/// Packages whose tests only compute, besides the pure crates.
const COMPUTING: [&str; 3] = ["rhizome-model", "rhizome-sim", "rhizome-wasm"];

/// The tests that need more than loopback, by the start of their names.
const NETWORKS: [(&str, Network); 5] = [
    ("it::lan::", Network::Lan),
    ("net::lan::", Network::Lan),
    // `fusermount3` is a setuid program, which does not work in a user namespace.
    ("it::mount::", Network::Shared),
    ("mount::", Network::Shared),
    // `cargo tree` may download packages.
    ("tidy::", Network::Shared),
];

/// Runs the tests of every package that has no check of its own.
pub fn unit(root: &Path, options: Options) -> Outcome {
    let jobs = build::everything(root).and_then(|mut built| {
        built.executables.retain(|one| ![END_TO_END, TIDY].contains(&one.package.as_str()));
        jobs(&built.executables, root)
    });
    jobs.map_or_else(|failure| failure, |jobs| queue::run(&jobs, root, options))
}

/// Runs the end-to-end tests.
pub fn end_to_end(root: &Path, options: Options) -> Outcome {
    let jobs = jobs_of(END_TO_END, root).map(|mut jobs| {
        jobs.retain(|job| !nightly::omits(&job.name, options));
        jobs
    });
    jobs.map_or_else(|failure| failure, |jobs| queue::run(&jobs, root, options))
}

/// Builds a package's tests and lists them.
pub fn jobs_of(package: &str, root: &Path) -> Result<Vec<Job>, Outcome> {
    let built = build::tests_of(package, root)?;
    print!("{}", built.warnings);
    jobs(&built.executables, root)
}

fn jobs(executables: &[Executable], root: &Path) -> Result<Vec<Job>, Outcome> {
    let mut jobs = Vec::new();
    for executable in executables {
        let list = Step::program(&executable.path).with(&["--list", "--format=terse"]);
        let list = list.output(root)?;
        let tests = list.lines().filter_map(|line| line.strip_suffix(": test"));
        jobs.extend(tests.map(|test| job(executable, test)));
    }
    Ok(jobs)
}

fn job(Executable { path, package, folder }: &Executable, test: &str) -> Job {
    let name = format!("{}::{test}", package.trim_start_matches("rhizome-"));
    // Uncaptured output survives a timeout.
    let step = Step::program(path).with(&["--quiet", "--nocapture", "--exact", test]);
    let step = step.within(folder).set("CARGO_MANIFEST_DIR", folder);
    if web::PURE.iter().chain(&COMPUTING).any(|name| name == package) {
        // These open no socket and have no deadline, so they yield to the tests that do.
        return Job { name, step: step.nice(5), load: Load::Light, network: Network::Shared };
    }
    let exception = NETWORKS.iter().find(|(prefix, _)| name.starts_with(prefix));
    let network = exception.map_or(Network::Loopback, |(_, network)| *network);
    Job { name, step, load: Load::Light, network }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_executable_yields_an_isolated_job_that_runs_exactly_one_test() {
        let (path, root) = (std::env::current_exe().unwrap(), crate::root());
        let own = Executable { path, package: "rhizome-verify".to_owned(), folder: root.clone() };
        let jobs = jobs(&[own], &root).unwrap();
        let name = "verify::output::tests::passing_rust_tests_are_removed";
        let job = jobs.iter().find(|job| job.name == name).unwrap();
        assert_eq!(job.network, Network::Loopback);
        assert!(job.step.output(&root).unwrap().contains("ok. 1 passed; 0 failed"));
    }
}

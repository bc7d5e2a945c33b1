//! `rhizome-sim`: runs worlds, and says which seeds did not hold.
#![expect(clippy::disallowed_methods, reason = "says how long the worlds took")]

use clap::{Args, Parser};
use rhizome_block::planted::Bug;
use rhizome_sim::Kind;
use rhizome_sim::hostile::Table;
use rhizome_sim::planted;
use rhizome_sim::report::Counts;
use rhizome_sim::sweep::{self, Broken};
use rhizome_sim::voters::{self, VoterCounts};
use std::ops::Range;
use std::process::ExitCode;
use std::time::{Duration, Instant};
use tracing_subscriber::EnvFilter;

/// Simulates devices under injected faults and checks invariants.
#[derive(Parser)]
struct Arguments {
    /// Seeds to run: one number, or FROM..TO (default: 0..200).
    #[arg(long, value_parser = seeds)]
    seeds: Option<(u64, u64)>,
    #[command(flatten)]
    worlds: Worlds,
    /// Run the real Raft implementation under network and disk faults.
    #[arg(long, conflicts_with = "Worlds")]
    voters: bool,
    /// Run only the attack scripts whose name contains this text.
    #[arg(long, default_value = "", requires = "hostile")]
    script: String,
    /// Run only the regression seeds in seeds.txt.
    #[arg(long, conflicts_with_all = ["Worlds", "seeds"])]
    listed: bool,
    /// Enable each planted bug in turn and search for it (default seeds: 0..500).
    #[arg(long, conflicts_with = "Worlds")]
    planted: bool,
    /// Search for this planted bug only.
    #[arg(long, requires = "planted")]
    bug: Option<String>,
    /// Number of actions per run before the faults stop.
    #[arg(long, value_name = "NUMBER", conflicts_with_all = ["hostile", "voters", "planted"])]
    acts: Option<u64>,
    /// Print each run's trace hash, which covers every effect of every replica.
    #[arg(long, conflicts_with_all = ["hostile", "voters", "planted"])]
    traces: bool,
    /// Start no new run after this many minutes.
    #[arg(long, value_name = "NUMBER")]
    minutes: Option<u64>,
    /// Number of parallel runs (default: one per core).
    #[arg(long)]
    jobs: Option<usize>,
}

/// The scenario; plain by default.
#[derive(Args)]
#[group(multiple = false)]
struct Worlds {
    /// Admins enroll and remove devices concurrently during partitions.
    #[arg(long)]
    contested: bool,
    /// A majority of the voters is lost, and the other devices reform.
    #[arg(long)]
    lost: bool,
    /// Devices join with the data of an earlier identity.
    #[arg(long)]
    joined: bool,
    /// Devices prune history, and others start from a checkpoint.
    #[arg(long)]
    pruned: bool,
    /// Like --pruned, with attachments and garbage collection.
    #[arg(long)]
    collected: bool,
    /// Files expire and are evicted, while the host is rolled back and then lost.
    #[arg(long)]
    files: bool,
    /// Disks corrupt data, and devices repair it.
    #[arg(long)]
    damaged: bool,
    /// Combine --damaged and --pruned.
    #[arg(long)]
    worn: bool,
    /// A device is rolled back to a disk image.
    #[arg(long)]
    restored: bool,
    /// Combine --restored and --pruned.
    #[arg(long)]
    overtaken: bool,
    /// Like --overtaken, but the device detects that its files are a copy.
    #[arg(long)]
    copied: bool,
    /// Check that transactions on registers are linearizable.
    #[arg(long)]
    registers: bool,
    /// Members join and are removed from a space, which a thief and a former owner attack.
    #[arg(long)]
    spaces: bool,
    /// Like --spaces, with changing write rules and roles, and forged writes.
    #[arg(long)]
    rules: bool,
    /// Run each attack script for each seed and print the results.
    #[arg(long)]
    hostile: bool,
}

impl Worlds {
    fn kind(&self) -> Kind {
        let kinds = [
            (self.contested, Kind::Contested),
            (self.lost, Kind::Lost),
            (self.joined, Kind::Joined),
            (self.pruned, Kind::Pruned),
            (self.collected, Kind::Collected),
            (self.files, Kind::Files),
            (self.damaged, Kind::Damaged),
            (self.worn, Kind::Worn),
            (self.restored, Kind::Restored),
            (self.overtaken, Kind::Overtaken),
            (self.copied, Kind::Copied),
            (self.registers, Kind::Registers),
            (self.spaces, Kind::Spaces),
            (self.rules, Kind::Rules),
        ];
        kinds.into_iter().find(|(is, _)| *is).map_or(Kind::Plain, |(_, kind)| kind)
    }
}

fn seeds(text: &str) -> Result<(u64, u64), String> {
    let number = |text: &str| text.parse::<u64>().map_err(|error| format!("{text}: {error}"));
    match text.split_once("..") {
        Some((from, to)) => Ok((number(from)?, number(to)?)),
        None => number(text).map(|seed| (seed, seed + 1)),
    }
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    if let Ok(filter) = EnvFilter::try_from_env("RHIZOME_LOG") {
        let lines = tracing_subscriber::fmt().with_env_filter(filter).without_time();
        lines.with_writer(std::io::stderr).init();
    }
    let jobs = arguments.jobs.unwrap_or_else(sweep::jobs);
    if arguments.planted {
        let (from, to) = arguments.seeds.unwrap_or((0, 500));
        return hunt(from..to, arguments.bug.as_deref(), jobs);
    }
    let (from, to) = arguments.seeds.unwrap_or((0, 200));
    if arguments.worlds.hostile {
        return play_hostile((from, to), &arguments.script, jobs);
    }
    let kind = arguments.worlds.kind();
    let limit =
        arguments.minutes.map_or(Duration::MAX, |minutes| Duration::from_secs(minutes * 60));
    if arguments.voters {
        return vote(from..to, jobs, limit);
    }
    match arguments.listed {
        true => run(&rhizome_sim::listed(), &arguments, jobs, limit),
        false => {
            let worlds: Vec<_> = (from..to).map(|seed| (seed, kind)).collect();
            run(&worlds, &arguments, jobs, limit)
        }
    }
}

/// Looks for planted bugs, prints how each was found, and the table of all.
fn hunt(seeds: Range<u64>, only: Option<&str>, jobs: usize) -> ExitCode {
    let chosen = Bug::ALL.iter().filter(|bug| only.is_none_or(|name| name == bug.name()));
    let (mut found, mut missed) = (Vec::new(), 0);
    for bug in chosen {
        match planted::find(*bug, seeds.clone(), jobs) {
            Some(one) => {
                eprintln!("{one}");
                found.push(one);
            }
            None => {
                eprintln!("{}: NOT FOUND", bug.name());
                missed += 1;
            }
        }
    }
    print!("{}", planted::table(&found));
    eprintln!("{} found, {missed} not found", found.len());
    if missed == 0 && !found.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Prints the table of hostile scripts, and what did not hold.
fn play_hostile(seeds: (u64, u64), script: &str, jobs: usize) -> ExitCode {
    let table = Table::play(seeds, script, jobs);
    print!("{table}");
    let failures = table.failures();
    failures.iter().for_each(|failure| eprintln!("{failure}"));
    if failures.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Runs groups of voters, and prints what was done and what did not hold.
fn vote(seeds: Range<u64>, jobs: usize, limit: Duration) -> ExitCode {
    let since = Instant::now();
    let one = |seed: u64| {
        let attempt = || sweep::attempt(|| voters::run(seed));
        Some((seed, (since.elapsed() < limit).then(attempt)?))
    };
    let (mut all, mut passed, mut failed) = (VoterCounts::default(), 0, 0);
    for (seed, outcome) in sweep::all(seeds, jobs, one).into_iter().flatten() {
        match outcome {
            Ok(counts) => {
                all += counts;
                passed += 1;
            }
            Err(broken) => {
                failed += 1;
                eprintln!("seed {seed} failed: {broken}\nTo reproduce:");
                eprintln!("  cargo run -p rhizome-sim -- --seeds {seed} --voters");
            }
        }
    }
    println!("{all}\n{passed} passed, {failed} failed");
    if failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Runs worlds, and prints what was done in them and what did not hold.
fn run(worlds: &[(u64, Kind)], arguments: &Arguments, jobs: usize, limit: Duration) -> ExitCode {
    let (since, acts) = (Instant::now(), arguments.acts);
    let one = |at: u64| {
        let (seed, kind) = worlds[usize::try_from(at).unwrap_or(0)];
        let many = acts.unwrap_or(rhizome_sim::acts(kind));
        let attempt = || sweep::attempt(|| rhizome_sim::run_acts(seed, kind, many));
        let outcome = (since.elapsed() < limit).then(attempt)?;
        Some((seed, kind, outcome))
    };
    let outcomes = sweep::all(0..worlds.len() as u64, jobs, one);
    let outcomes: Vec<_> = outcomes.into_iter().flatten().collect();
    let (mut all, mut failed) = (Counts::default(), 0);
    for (seed, kind, outcome) in &outcomes {
        match outcome {
            Ok((counts, trace)) => {
                all += *counts;
                if arguments.traces {
                    println!("trace {seed} {} {trace}", kind.name());
                }
            }
            Err(broken) => {
                failed += 1;
                complain(*seed, *kind, acts, broken);
            }
        }
    }
    let minutes = since.elapsed().as_secs_f64() / 60.0;
    println!("{all}");
    println!("faults injected {:>10}", all.faults());
    println!("seeds per minute{:>10.0}", outcomes.len() as f64 / minutes.max(f64::EPSILON));
    let late = worlds.len() - outcomes.len();
    if late > 0 {
        println!("seeds skipped   {late:>10}  time limit reached");
    }
    println!("{} passed, {failed} failed", outcomes.len() - failed);
    if failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn complain(seed: u64, kind: Kind, acts: Option<u64>, broken: &Broken) {
    let flag = match kind {
        Kind::Plain => String::new(),
        other => format!(" --{}", other.name()),
    };
    let acts = acts.map(|acts| format!(" --acts {acts}")).unwrap_or_default();
    eprintln!("seed {seed} failed: {broken}\nTo reproduce:");
    eprintln!("  cargo run -p rhizome-sim -- --seeds {seed}{flag}{acts}");
}

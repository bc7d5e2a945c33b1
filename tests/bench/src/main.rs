//! Speed, printed with a floor from the same run.
//!
//! `cargo bench-all [NAME…] [--quick]` runs benchmarks of the real thing: pods with segments,
//! index and QUIC endpoint, in folders of their own. Each table shows rates, percentiles and the
//! ratio to what the machine itself can do (the floor, measured just before), because the machine
//! is often busy with something else. Results of a whole run are in `docs/benchmarks.md`.
#![expect(clippy::disallowed_methods, reason = "measures time, starts children, reads /proc")]

mod backlog;
mod backups;
mod bucket;
mod budget;
mod catchup;
mod cbor;
mod child;
mod commit;
mod comparison;
mod contacts;
mod disk;
mod documents;
mod downloads;
mod etcd;
mod floor;
mod folders;
mod history;
mod idle;
mod import;
mod library;
mod listen;
mod measure;
mod open;
mod read;
mod reconnect;
mod search;
mod socket;
mod spaces;
mod sqlite;
mod storage;
mod syncthing;
mod table;
mod tenants;
mod text;
mod upkeep;
mod views;
mod world;
mod write;

use clap::Parser;
use std::error::Error;
use std::path::PathBuf;

/// The allocator of the program.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Anything can fail here, and all of it is told and ends the run.
type Outcome<T> = Result<T, Box<dyn Error + Send + Sync>>;

/// Benchmark real pods against disk and network baselines.
#[derive(Parser)]
#[command(name = "cargo bench-all")]
struct Arguments {
    /// Benchmarks to run (default: all):
    /// budget, write, commit, catchup, backlog, reconnect, idle, open, disk, read, text, history,
    /// upkeep, spaces, tenants, flood, views, import, folders, scans, backups, bucket, cbor,
    /// downloads, contacts, search, storage
    /// (or its parts: storage-memory, storage-status, storage-freeing).
    names: Vec<String>,
    /// Use small sizes, as a smoke test.
    #[arg(long)]
    quick: bool,
    /// Create the pod folders here, to measure this disk.
    #[arg(long)]
    dir: Option<PathBuf>,
    /// Editing trace for `text`: an unpacked file from github.com/josephg/editing-traces.
    /// The default is a synthetic trace of the same length.
    #[arg(long, value_name = "FILE")]
    trace: Option<PathBuf>,
    /// Documents of the larger pod in `storage-memory`; the smaller one has a tenth.
    /// The default is a million.
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(10..))]
    documents: Option<u64>,
    /// Plays the other process of a benchmark.
    #[arg(long, hide = true, num_args = 2, value_names = ["ROLE", "DIR"])]
    child: Option<Vec<String>>,
}

/// What every benchmark is told.
struct Run {
    quick: bool,
    dir: PathBuf,
    trace: Option<PathBuf>,
    library: library::Library,
}

impl Run {
    /// A number of things, smaller in a quick run.
    fn size(&self, whole: u64, quick: u64) -> u64 {
        if self.quick { quick } else { whole }
    }

    /// A folder that nothing else uses.
    fn folder(&self) -> Outcome<tempfile::TempDir> {
        Ok(tempfile::tempdir_in(&self.dir)?)
    }
}

const NAMES: &[&str] = &[
    "budget",
    "write",
    "commit",
    "bucket",
    "catchup",
    "backlog",
    "reconnect",
    "downloads",
    "idle",
    "tenants",
    "flood",
    "spaces",
    "open",
    "disk",
    "read",
    "search",
    "text",
    "views",
    "history",
    "upkeep",
    "import",
    "folders",
    "scans",
    "backups",
    "contacts",
    "cbor",
    "storage-memory",
    "storage-status",
    "storage-freeing",
];

#[tokio::main]
async fn main() -> Outcome<()> {
    let mut arguments = Arguments::parse();
    if let Some(at) = arguments.names.iter().position(|name| name == "storage") {
        let parts = NAMES.iter().filter(|name| name.starts_with("storage-"));
        arguments.names.splice(at..=at, parts.map(ToString::to_string));
    }
    if let Some([role, dir]) = arguments.child.as_deref() {
        return child::play(role, dir.as_ref()).await;
    }
    let home = match arguments.dir {
        Some(dir) => tempfile::tempdir_in(dir)?,
        None => tempfile::tempdir()?,
    };
    let library = library::Library::default();
    let (quick, trace) = (arguments.quick, arguments.trace);
    let run = Run { quick, dir: home.path().to_owned(), trace, library };
    if let Some(name) = arguments.names.iter().find(|name| !NAMES.contains(&name.as_str())) {
        return Err(format!("unknown benchmark `{name}`; choose from {}", NAMES.join(", ")).into());
    }
    floor::print(&run).await?;
    let wanted =
        |name: &&&str| arguments.names.is_empty() || arguments.names.iter().any(|n| n == **name);
    for name in NAMES.iter().filter(wanted) {
        match *name {
            "budget" => budget::run(&run).await?,
            "write" => write::run(&run).await?,
            "commit" => commit::run(&run).await?,
            "bucket" => bucket::run(&run).await?,
            "catchup" => catchup::run(&run).await?,
            "backlog" => backlog::run(&run).await?,
            "reconnect" => reconnect::run(&run).await?,
            "downloads" => downloads::run(&run).await?,
            "idle" => idle::run(&run).await?,
            "tenants" => tenants::run(&run).await?,
            "flood" => tenants::flood(&run).await?,
            "spaces" => spaces::run(&run).await?,
            "open" => open::run(&run).await?,
            "disk" => disk::run(&run).await?,
            "read" => read::run(&run).await?,
            "search" => search::run(&run).await?,
            "views" => views::run(&run).await?,
            "text" => text::run(&run).await?,
            "history" => history::run(&run).await?,
            "upkeep" => upkeep::run(&run).await?,
            "folders" if folders::needs_isolation() => folders::run_isolated(&run)?,
            "folders" => folders::run(&run).await?,
            "scans" => folders::scans(&run).await?,
            "backups" => backups::run(&run).await?,
            "contacts" => contacts::run(&run).await?,
            "cbor" => cbor::run(run.size(500, 5))?,
            "storage-memory" => storage::memory(&run, arguments.documents).await?,
            "storage-status" => storage::status(&run).await?,
            "storage-freeing" => storage::freeing(&run).await?,
            _ => import::run(&run).await?,
        }
    }
    run.library.close().await;
    Ok(())
}

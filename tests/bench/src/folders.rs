//! Folder sync between two devices, compared with Syncthing, and the cost of a large folder.

use crate::measure::{Process, Series, count, size, time};
use crate::socket::Served;
use crate::syncthing::Syncthing;
use crate::table::Table;
use crate::world::{Node, free_addresses, until};
use crate::{Outcome, Run};
use rhizome_api::files::CreateRequest;
use rhizome_api::folder::{AddRequest, WaitRequest};
use rhizome_api::{Empty, FilesCreate, FolderAdd, FolderList, FolderWait};
use rhizome_identity::DeviceKind;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};
use tempfile::TempDir;

const FOLDER: &str = "bench";
const FILES_PER_DIRECTORY: u64 = 100;
const POLL_INTERVAL: Duration = Duration::from_millis(5);
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(900);

/// Before each save, so that both programs are idle and no rate limit applies.
const SAVE_INTERVAL: Duration = Duration::from_secs(3);

/// Set in the process that runs inside the network namespace.
const ISOLATED: &str = "RHIZOME_BENCH_ISOLATED";

/// Whether the comparison must first move into a network namespace, with [`run_isolated`].
pub fn needs_isolation() -> bool {
    std::env::var_os(ISOLATED).is_none() && Syncthing::is_installed()
}

/// Runs this benchmark in a new process whose network has only loopback.
pub fn run_isolated(run: &Run) -> Outcome<()> {
    let status = Command::new("unshare")
        .args(["--net", "--map-root-user", "sh", "-c", r#"ip link set lo up && exec "$@""#, "sh"])
        .arg(std::env::current_exe()?)
        .args(["folders", "--dir"])
        .arg(&run.dir)
        .args(run.quick.then_some("--quick"))
        .env(ISOLATED, "1")
        .status()?;
    if !status.success() {
        return Err(format!("the folder benchmark failed in its namespace: {status}").into());
    }
    Ok(())
}

/// Two devices of one program.
enum Pair {
    Rhizome { pods: [Served; 2], _homes: [TempDir; 2] },
    Syncthing(Syncthing),
}

impl Pair {
    /// Two linked pods, each in its own process.
    async fn rhizome(run: &Run) -> Outcome<Self> {
        let (homes, address) = ([run.folder()?, run.folder()?], free_addresses(1)?[0]);
        let first = Node::found(homes[0].path(), DeviceKind::Desktop).await?;
        let peers =
            BTreeMap::from([(first.handle.device().to_string(), vec![address.to_string()])]);
        first.admit(homes[1].path(), DeviceKind::Laptop, peers).await?;
        first.pod.stop().await;
        drop(first);
        let first = Served::open(homes[0].path(), Some(address)).await?;
        Ok(Self::Rhizome {
            pods: [first, Served::open(homes[1].path(), None).await?],
            _homes: homes,
        })
    }

    /// Shares an empty directory of the second device, ready for the first device's files.
    async fn prepare(&self, target: &Path) -> Outcome<()> {
        match self {
            Self::Syncthing(devices) => devices.add_folder(1, target).await,
            Self::Rhizome { pods, .. } => {
                let request = CreateRequest { name: FOLDER.to_owned() };
                pods[0].client().await?.call::<FilesCreate>(&request).await?;
                let mut client = pods[1].client().await?;
                until("the second pod learns of the folder", async || {
                    let list = client.call::<FolderList>(&Empty::default()).await;
                    Ok(list.is_ok_and(|list| !list.folders.is_empty()))
                })
                .await?;
                client.call::<FolderAdd>(&add_request(target)).await.map(drop)
            }
        }
    }

    /// Adds the first device's directory to the shared folder.
    async fn share(&self, source: &Path) -> Outcome<()> {
        match self {
            Self::Syncthing(devices) => devices.add_folder(0, source).await,
            Self::Rhizome { pods, .. } => {
                pods[0].client().await?.call::<FolderAdd>(&add_request(source)).await.map(drop)
            }
        }
    }
}

pub fn add_request(dir: &Path) -> AddRequest {
    let (dir, name) = (dir.display().to_string(), Some(FOLDER.to_owned()));
    AddRequest { dir, name, ..AddRequest::default() }
}

/// A directory of incompressible files.
pub struct Source {
    pub dir: TempDir,
    paths: Vec<PathBuf>,
}

impl Source {
    pub fn create(run: &Run, files: u64, bytes: usize) -> Outcome<Self> {
        let name = |n| PathBuf::from(format!("{}/{n}.bin", n / FILES_PER_DIRECTORY));
        let source = Self { dir: run.folder()?, paths: (0..files).map(name).collect() };
        for path in &source.paths {
            source.write(path, bytes)?;
        }
        sync_disk(source.dir.path())?;
        Ok(source)
    }

    pub fn write(&self, path: &Path, bytes: usize) -> Outcome<()> {
        let (path, mut contents) = (self.dir.path().join(path), vec![0; bytes]);
        getrandom::fill(&mut contents).map_err(|error| error.to_string())?;
        fs::create_dir_all(path.parent().ok_or("the file has no directory")?)?;
        Ok(fs::write(path, contents)?)
    }

    /// The time from `started` until these files are durable in `target`. Both programs rename a
    /// complete file into place, so its size shows its arrival. Contents are compared afterwards.
    async fn arrival(
        &self,
        paths: &[PathBuf],
        target: &Path,
        started: Instant,
    ) -> Outcome<Duration> {
        for path in paths {
            let bytes = fs::metadata(self.dir.path().join(path))?.len();
            while !fs::metadata(target.join(path)).is_ok_and(|copy| copy.len() == bytes) {
                if started.elapsed() > TRANSFER_TIMEOUT {
                    return Err(format!("{} did not arrive", path.display()).into());
                }
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        }
        sync_disk(target)?;
        let took = started.elapsed();
        for path in paths {
            if fs::read(self.dir.path().join(path))? != fs::read(target.join(path))? {
                return Err(format!("{} arrived with other contents", path.display()).into());
            }
        }
        Ok(took)
    }
}

pub fn sync_disk(dir: &Path) -> Outcome<()> {
    let status = Command::new("sync").arg("--file-system").arg(dir).status()?;
    if status.success() { Ok(()) } else { Err(format!("sync failed: {status}").into()) }
}

/// The time of the first sync, and the median time of `saves` later edits of one file each.
async fn transfer(run: &Run, pair: Pair, workload: Workload) -> Outcome<[Duration; 2]> {
    let Workload { files, bytes, saves } = workload;
    let (source, target) = (Source::create(run, files, bytes)?, run.folder()?);
    pair.prepare(target.path()).await?;
    let started = Instant::now();
    pair.share(source.dir.path()).await?;
    let first = source.arrival(&source.paths, target.path(), started).await?;
    let mut times = Vec::new();
    for path in source.paths.chunks(1).take(saves) {
        tokio::time::sleep(SAVE_INTERVAL).await;
        let started = Instant::now();
        source.write(&path[0], bytes + 1)?;
        times.push(source.arrival(path, target.path(), started).await?);
    }
    drop(pair);
    Ok([first, Series::new(times, Duration::ZERO).percentile(0.5)])
}

#[derive(Clone, Copy)]
struct Workload {
    files: u64,
    bytes: usize,
    saves: usize,
}

/// Small files, photos, a video and single saves, with Syncthing if it is on the `PATH`.
pub async fn run(run: &Run) -> Outcome<()> {
    let small = Workload { files: run.size(5_000, 200), bytes: 2_000, saves: 3 };
    let photos = Workload { files: run.size(200, 5), bytes: 3 << 20, saves: 0 };
    let video = Workload { files: 1, bytes: (run.size(1024, 20) << 20) as usize, saves: 0 };
    let columns = ["workload", "Rhizome", "Syncthing", "times as fast"];
    let mut table = Table::new("Folder sync, until durable on the second disk", &columns);
    for workload in [small, photos, video] {
        let ours = transfer(run, Pair::rhizome(run).await?, workload).await?;
        let mut theirs = None;
        if Syncthing::is_installed() {
            let pair = Pair::Syncthing(Syncthing::start(run).await?);
            theirs = Some(transfer(run, pair, workload).await?);
        }
        let first = format!("{} files of {}", workload.files, size(workload.bytes as f64));
        let names = [Some(first), (workload.saves > 0).then(|| "one save among them".to_owned())];
        for (at, name) in names.into_iter().flatten().enumerate() {
            let peer = theirs.map_or_else(
                || ["not installed".to_owned(), String::new()],
                |theirs| [time(theirs[at]), count(theirs[at].div_duration_f64(ours[at]))],
            );
            table.row([name, time(ours[at])].into_iter().chain(peer).collect());
        }
    }
    table.print();
    Ok(())
}

/// The first sync, a full scan and the idle cost of folders of two sizes, on one device.
pub async fn scans(run: &Run) -> Outcome<()> {
    let columns = ["files", "first sync", "restart", "full scan", "per file", "idle CPU", "memory"];
    let mut table = Table::new("Large folders", &columns);
    for files in [run.size(10_000, 100), run.size(100_000, 1_000)] {
        let (source, home) = (Source::create(run, files, 100)?, run.folder()?);
        let pod = Served::start(home.path()).await?;
        let started = Instant::now();
        pod.client().await?.call::<FolderAdd>(&add_request(source.dir.path())).await?;
        let first = scan(&pod, files, started).await?;
        drop(pod);
        let started = Instant::now();
        let pod = Served::open(home.path(), None).await?;
        let restart = scan(&pod, files, started).await?;
        let full = scan(&pod, files, Instant::now()).await?;
        let watched = Duration::from_secs(run.size(15, 1));
        tokio::time::sleep(watched).await;
        let before = Process::of(pod.process())?;
        tokio::time::sleep(watched).await;
        let after = Process::of(pod.process())?;
        let cpu = after.used_since(&before).div_duration_f64(watched);
        let times = [first, restart, full, full / u32::try_from(files)?].map(time);
        let idle = [format!("{:.2} %", cpu * 100.0), size(after.rss as f64)];
        table.row([count(files as f64)].into_iter().chain(times).chain(idle).collect());
    }
    table.print();
    Ok(())
}

/// Scans the pod's folder, and returns the time from `started` until it is idle.
pub async fn scan(pod: &Served, files: u64, started: Instant) -> Outcome<Duration> {
    let list = pod.client().await?.finish::<FolderWait>(&WaitRequest::default()).await?;
    match list.folders.as_slice() {
        [folder] if folder.files == files && folder.pending == 0 => Ok(started.elapsed()),
        folders => Err(format!("expected {files} synced files: {folders:?}").into()),
    }
}

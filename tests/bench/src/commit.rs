//! Three voters on loopback: from the write to its confirmed place in the order.

use crate::comparison::Comparison;
use crate::documents::{self, APP};
use crate::floor;
use crate::measure::{Process, Series, count, time};
use crate::table::Table;
use crate::world::{Node, options, until};
use crate::{Outcome, Run, etcd};
use rhizome_cluster::VoterPolicy;
use rhizome_identity::DeviceKind;
use rhizome_log::LogId;
use rhizome_net::Link;
use rhizome_pod::{Handle, Pod};
use rhizome_replica::Command;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// Writes that are not counted.
const WARM_UP: u64 = 300;

/// Concurrent writers, and total writes in a full run.
const CASES: [(u64, u64); 3] = [(1, 3_000), (64, 60_000), (256, 100_000)];

const ELECTIONS_MAX: usize = 30;

/// Desktop, laptop and cloud peer, in one process.
pub struct Trio {
    desktop: Node,
    laptop: Node,
    cloud: Pod,
    _dirs: [TempDir; 3],
}

impl Trio {
    /// Makes three voters out of three folders.
    pub async fn start(run: &Run) -> Outcome<Self> {
        let dirs = [run.folder()?, run.folder()?, run.folder()?];
        let desktop = Node::found(dirs[0].path(), DeviceKind::Desktop).await?;
        let no_one = desktop.address();
        let host = desktop.admit(dirs[2].path(), DeviceKind::CloudPeer, no_one).await?;
        let cloud = Pod::start(options(dirs[2].path(), true)).await?;
        let cloud_at = cloud.listening().to_string();
        desktop.meet(&host, cloud_at.clone())?;
        let mut peers = desktop.address();
        peers.insert(host.to_string(), vec![cloud_at]);
        desktop.admit(dirs[1].path(), DeviceKind::Laptop, peers).await?;
        let laptop = Node::open(dirs[1].path()).await?;
        laptop.belong().await?;
        until("three devices are linked", async || Ok(desktop.links() == 2 && laptop.links() == 2))
            .await?;
        let trio = Self { desktop, laptop, cloud, _dirs: dirs };
        trio.vote().await?;
        Ok(trio)
    }

    /// Repeats the set-up until the desktop wins the election: openraft cannot transfer leadership.
    async fn led_by_desktop(run: &Run) -> Outcome<Self> {
        for _ in 0..ELECTIONS_MAX {
            let trio = Self::start(run).await?;
            if trio.leads().await? == "desktop" {
                return Ok(trio);
            }
            trio.stop().await;
        }
        Err("the desktop won no election".into())
    }

    async fn vote(&self) -> Outcome<()> {
        let identity = self.desktop.pod.current()?;
        let present: BTreeSet<_> = identity.links().keys().copied().collect();
        let (full, unheard) = (BTreeSet::new(), BTreeSet::new());
        let policy = VoterPolicy::default();
        let command = Command::PlanVoters { present, full, unheard, policy };
        self.desktop.handle.command(command).await?;
        until("three devices vote", async || {
            let status = self.desktop.handle.look(|replica, _| {
                (replica.control().state().voters().len(), replica.status().sequencer)
            });
            Ok(status.await? == (3, false))
        })
        .await?;
        // A first write that is confirmed shows that somebody leads.
        self.desktop.handle.write(APP, None, documents::set(0)).await?;
        let (log, _) = documents::effective(&self.desktop.handle).await?.ok_or("no log")?;
        let confirmed = documents::reach(&self.desktop.handle, log, 1);
        tokio::time::timeout(Duration::from_secs(60), confirmed).await?
    }

    /// Bytes that the three have sent each other so far, everything inside UDP counted.
    pub fn carried(&self) -> Outcome<u64> {
        let (desktop, laptop) = (self.desktop.pod.current()?, self.laptop.pod.current()?);
        let (desktops, laptops) = (desktop.links().clone(), laptop.links().clone());
        let laptops = laptops.into_iter().filter(|(to, _)| *to != desktop.handle.device());
        let bytes = |link: &Link| link.sent_bytes() + link.received_bytes();
        Ok(laptops.chain(desktops).filter_map(|(_, (_, line))| line.link().map(bytes)).sum())
    }

    /// Ends all three.
    pub async fn stop(self) {
        self.laptop.pod.stop().await;
        self.desktop.pod.stop().await;
        self.cloud.stop().await;
    }

    async fn leads(&self) -> Outcome<&'static str> {
        let leads = |node: &Node| {
            let handle = node.handle.clone();
            async move { handle.look(|replica, _| replica.status().leading).await }
        };
        Ok(match (leads(&self.desktop).await?, leads(&self.laptop).await?) {
            (true, _) => "desktop",
            (_, true) => "laptop",
            _ => "cloud peer",
        })
    }
}

/// Each writer waits for the place of its write as the SDK's `committed()` does.
async fn drive(node: &Node, log: LogId, writers: u64, from: u64, to: u64) -> Outcome<Series> {
    let all = (0..writers).map(|_| node.handle.clone()).collect();
    let one = move |handle: Handle, n| async move {
        let done = handle.write(APP, None, documents::set(n)).await?;
        documents::reach(&handle, log, done.seq).await?;
        Ok(handle)
    };
    documents::by(all, from, to, one).await
}

/// Where a lone write spends its time: the way to each stage, from the start.
async fn stages(trio: &Trio, log: LogId, from: u64, writes: u64) -> Outcome<()> {
    let mut each: [Vec<Duration>; 4] = Default::default();
    let begun = Instant::now();
    for n in from..from + writes {
        let started = Instant::now();
        let done = trio.desktop.handle.write(APP, None, documents::set(n)).await?;
        each[0].push(started.elapsed());
        let held = async {
            documents::hold(&trio.laptop.handle, log, done.seq).await?;
            Outcome::Ok(started.elapsed())
        };
        let here = async {
            documents::reach(&trio.desktop.handle, log, done.seq).await?;
            Outcome::Ok(started.elapsed())
        };
        let there = async {
            documents::reach(&trio.laptop.handle, log, done.seq).await?;
            Outcome::Ok(started.elapsed())
        };
        let (held, here, there) = tokio::try_join!(held, here, there)?;
        each[1].push(held);
        each[2].push(here);
        each[3].push(there);
    }
    let took = begun.elapsed();
    let mut table = Table::new("Stages of a single write", &["stage", "p50", "p99"]);
    let names = [
        "durable on the desktop",
        "stored on the laptop",
        "committed on the desktop",
        "committed on the laptop",
    ];
    for (name, each) in names.into_iter().zip(each) {
        let [p50, p99] = Series::new(each, took).cells();
        table.row(vec![name.to_owned(), p50, p99]);
    }
    table.print();
    Ok(())
}

/// Throughput and latency with 1, 64 and 256 writers on the desktop.
pub async fn run(run: &Run) -> Outcome<()> {
    let trio = Trio::led_by_desktop(run).await?;
    let columns = [
        "writers",
        "writes",
        "per second",
        "p50",
        "p99",
        "CPU per write",
        "baseline",
        "× baseline",
    ];
    let title = format!("Commits with three voters on loopback (leader: {})", trio.leads().await?);
    let mut table = Table::new(&title, &columns);
    let (log, done) = documents::effective(&trio.desktop.handle).await?.ok_or("no log")?;
    let mut from = done;
    drive(&trio.desktop, log, 16, from, from + WARM_UP).await?;
    from += WARM_UP;
    let mut results = Vec::new();
    for (writers, writes) in CASES {
        let writes = run.size(writes, writes / 50);
        // One append here, one there at once, and the way there and back.
        let floor = floor::appends(&run.dir)?.percentile(0.5) * 2 + floor::round_trip().await?;
        let before = Process::own()?;
        let series = drive(&trio.desktop, log, writers, from, from + writes).await?;
        let used = Process::own()?.used_since(&before);
        from += writes;
        let [p50, p99] = series.cells();
        let ratio = series.percentile(0.5).as_secs_f64() / floor.as_secs_f64();
        table.row(vec![
            writers.to_string(),
            count(writes as f64),
            count(series.rate()),
            p50,
            p99,
            time(used / u32::try_from(writes)?),
            time(floor),
            count(ratio),
        ]);
        results.push((writers, series));
    }
    table.print();
    stages(&trio, log, from, run.size(500, 50)).await?;
    trio.stop().await;
    compare_with_etcd(run, &results).await
}

/// Repeats the workloads on etcd, after the pods have stopped.
async fn compare_with_etcd(run: &Run, results: &[(u64, Series)]) -> Outcome<()> {
    let Some(cluster) = etcd::Cluster::start(run).await? else {
        println!("\nSkipped the comparison with etcd: install it (Debian: etcd-server).");
        return Ok(());
    };
    cluster.put(16, 0, WARM_UP).await?;
    let (mut comparison, mut from) = (Comparison::new("etcd"), WARM_UP);
    for (writers, ours) in results {
        let to = from + ours.len() as u64;
        comparison.row(*writers, ours, &cluster.put(*writers, from, to).await?);
        from = to;
    }
    comparison.print();
    Ok(())
}

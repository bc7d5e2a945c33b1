//! A host's memory with many tenants, and one tenant's latency while another floods it.

use crate::child::Child;
use crate::documents::{self, APP};
use crate::measure::{Process, Series, count, size, time};
use crate::table::Table;
use crate::world::{Node, until};
use crate::{Outcome, Run, idle};
use rhizome_identity::{DeviceId, DeviceKind};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// Creating a tenant's folder mostly waits for fsync.
const CREATORS: u64 = 20;

const PROBE_INTERVAL: Duration = Duration::from_millis(2);

/// Needs more than 2,200 file descriptors (`ulimit -n`).
pub async fn run(run: &Run) -> Outcome<()> {
    let (total, dir) = (run.size(10_000, 100), run.folder()?);
    rhizome_pod::Home::open(dir.path())?;
    let mut creators = tokio::task::JoinSet::new();
    for _ in 0..CREATORS {
        let dir = dir.path().to_owned();
        creators.spawn_blocking(move || idle::tenants(&dir, total / CREATORS));
    }
    let mut tenants = Vec::new();
    for created in creators.join_all().await {
        tenants.extend(created?);
    }
    let title = format!("{total} tenants without documents on one host");
    let mut table = Table::new(&title, &["step", "time", "memory", "threads"]);
    let mut started = Instant::now();
    let host = Child::start("host", dir.path())?;
    let mut add = |step: String| {
        let (took, process) = (started.elapsed(), Process::of(host.id())?);
        table.row(vec![step, time(took), size(process.rss as f64), process.threads().to_string()]);
        started = Instant::now();
        Outcome::Ok(())
    };
    add("startup".to_owned())?;
    // In two halves: the second takes longer if opening a tenant depends on the number of others.
    let (half, mut visits) = (tenants.len() / 20, Vec::new());
    for group in tenants.chunks(half).take(2) {
        visits.push(idle::visit(group, host.said().parse()?).await?);
        add(format!("{} connected", visits.len() * half))?;
    }
    if visits.iter().flat_map(|(_, sessions)| sessions).any(|(link, ..)| link.ended().is_some()) {
        return Err("the host closed a connection".into());
    }
    table.print();
    Ok(())
}

/// The flood is written beforehand, so that producing it does not compete with the host for CPU.
pub async fn flood(run: &Run) -> Outcome<()> {
    let columns = ["host", "flood events/s", "writes", "p50", "p99", "p99 / idle", "host memory"];
    let mut table = Table::new("Confirmed writes while another tenant floods the host", &columns);
    for (case, role) in [("within its burst", "host"), ("throttled", "host-without-burst")] {
        let dirs = [run.folder()?, run.folder()?, run.folder()?];
        let [host_dir, quiet_dir, flooder_dir] = dirs.each_ref().map(tempfile::TempDir::path);
        let quiet = Node::found(quiet_dir, DeviceKind::Laptop).await?;
        let flooder = Node::found(flooder_dir, DeviceKind::Laptop).await?;
        let voter = quiet.admit(host_dir, DeviceKind::CloudPeer, BTreeMap::new()).await?;
        let target = flooder.admit(host_dir, DeviceKind::CloudPeer, BTreeMap::new()).await?;
        documents::write(&flooder.handle, 256, 0, run.size(300_000, 6_000), documents::set).await?;
        let host = Child::start(role, host_dir)?;
        quiet.meet(&voter, host.said().to_owned())?;
        quiet.handle.until(move |it| it.control().committed_state().voters() == [voter]).await?;
        let duration = Duration::from_secs(run.size(15, 1));
        // Lets the flooder finish indexing.
        tokio::time::sleep(duration / 3).await;
        let idle = probe(&quiet, duration, async || Ok(true)).await?;
        let mut add = |what: String, series: &Series, events: u64| {
            let [p50, p99] = series.cells();
            let ratio = series.percentile(0.99).div_duration_f64(idle.percentile(0.99));
            let rate = count(events as f64 / series.took.as_secs_f64());
            let (writes, memory) = (series.len().to_string(), Process::of(host.id())?.rss as f64);
            table.row(vec![what, rate, writes, p50, p99, format!("{ratio:.2}"), size(memory)]);
            Outcome::Ok(())
        };
        add("idle".to_owned(), &idle, 0)?;
        flooder.meet(&target, host.said().to_owned())?;
        let is_flooding = async || Ok(backlog(&flooder, target).await? > 0);
        until("the flood starts", is_flooding).await?;
        let before = backlog(&flooder, target).await?;
        let during = probe(&quiet, duration, is_flooding).await?;
        let sent = before.saturating_sub(backlog(&flooder, target).await?);
        add(format!("flood, {case}"), &during, sent)?;
        flooder.pod.stop().await;
        quiet.pod.stop().await;
    }
    table.print();
    Ok(())
}

/// The number of events that a connected host lacks.
async fn backlog(node: &Node, host: DeviceId) -> Outcome<u64> {
    let peers = node.handle.look(|replica, _| replica.status().peers).await?;
    Ok(peers.iter().find(|it| it.device == host && it.greeted).map_or(0, |it| it.lacking))
}

async fn probe(
    node: &Node,
    duration: Duration,
    continues: impl AsyncFn() -> Outcome<bool>,
) -> Outcome<Series> {
    let (started, mut latencies) = (Instant::now(), Vec::new());
    while latencies.is_empty() || started.elapsed() < duration && continues().await? {
        let (body, written) = (documents::set(latencies.len() as u64), Instant::now());
        let done = node.handle.write(APP, None, body).await?;
        documents::reach(&node.handle, done.log, done.seq).await?;
        latencies.push(written.elapsed());
        tokio::time::sleep(PROBE_INTERVAL).await;
    }
    Ok(Series::new(latencies, started.elapsed()))
}

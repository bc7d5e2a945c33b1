//! Write latency on a device that reconnects and applies a large backlog.

use crate::documents::{self, APP};
use crate::measure::{Series, count, time};
use crate::table::Table;
use crate::world::Node;
use crate::{Outcome, Run};
use rhizome_identity::DeviceKind;
use rhizome_log::LogId;
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// The pause between two measured writes.
const PAUSE: Duration = Duration::from_millis(2);

/// A desktop that sequences, and a phone that has synced with it and is now offline.
struct Pair {
    desktop: Node,
    phone: Node,
    _dirs: [TempDir; 2],
}

impl Pair {
    async fn start(run: &Run) -> Outcome<Self> {
        let dirs = [run.folder()?, run.folder()?];
        let desktop = Node::found(dirs[0].path(), DeviceKind::Desktop).await?;
        let first = desktop.handle.write(APP, None, documents::set(0)).await?;
        desktop.admit(dirs[1].path(), DeviceKind::Phone, desktop.address()).await?;
        let phone = Node::open(dirs[1].path()).await?;
        documents::reach(&phone.handle, first.log, first.seq).await?;
        let home = phone.pod.current()?.home.clone();
        phone.pod.stop().await;
        home.change_meta(|meta| meta.addresses.clear())?;
        Ok(Self { desktop, phone: Node::open(dirs[1].path()).await?, _dirs: dirs })
    }

    /// Writes `events` on the phone, and returns their log.
    async fn write_offline(&self, events: u64, make: fn(u64) -> Vec<u8>) -> Outcome<LogId> {
        documents::write(&self.phone.handle, 256, 1, events, make).await?;
        Ok(self.phone.handle.write(APP, None, make(events)).await?.log)
    }

    /// Reconnects, and writes on the phone until its backlog is committed. Returns the table
    /// row and the longest write.
    async fn measure(
        self,
        name: &str,
        log: LogId,
        events: u64,
    ) -> Outcome<(Vec<String>, Duration)> {
        let (phone, begun, mut each) = (&self.phone.handle, Instant::now(), Vec::new());
        self.phone.meet(&self.desktop.handle.device(), self.desktop.pod.listening().to_string())?;
        let committed = phone.clone();
        let committed =
            tokio::spawn(async move { documents::reach(&committed, log, events).await });
        while each.is_empty() || !committed.is_finished() {
            let started = Instant::now();
            phone.write("org.rhizome.other", None, documents::set(0)).await?;
            each.push(started.elapsed());
            tokio::time::sleep(PAUSE).await;
        }
        committed.await??;
        let (took, writes) = (time(begun.elapsed()), Series::new(each, begun.elapsed()));
        tokio::join!(self.phone.pod.stop(), self.desktop.pod.stop());
        let cells = [took, count(writes.len() as f64), time(writes.percentile(0.5))];
        let first = [name.to_owned(), count(events as f64)];
        let max = writes.percentile(1.0);
        Ok((first.into_iter().chain(cells).chain([time(max)]).collect(), max))
    }
}

/// Measures a backlog that is committed all at once, and two that edit the same document.
pub async fn run(run: &Run) -> Outcome<()> {
    let columns = ["backlog", "events", "time", "writes", "p50", "max", "max / first row"];
    let mut table = Table::new("Write latency while a backlog is applied", &columns);

    let (pair, events) = (Pair::start(run).await?, run.size(100_000, 2_000));
    let log = pair.write_offline(events, documents::set).await?;
    // As if another device had relayed the events.
    let mut held = 0;
    while let Some(run) = pair
        .phone
        .handle
        .look(move |replica, access| replica.pack_run(access, &log, held))
        .await??
    {
        held = run.signature.head.seq;
        pair.desktop.handle.graft(run).await?;
        documents::reach(&pair.desktop.handle, log, held).await?;
    }
    let first = pair.measure("new documents, committed at once", log, events).await?;

    let (pair, events) = (Pair::start(run).await?, run.size(32_000, 500));
    let edit = |n| documents::edit([0], i64::try_from(n).unwrap_or_default());
    let log = pair.write_offline(events, edit).await?;
    documents::write(&pair.desktop.handle, 256, 0, events, edit).await?;
    let second = pair.measure("one document, edited on both devices", log, events).await?;
    let baseline = first.1;
    for (mut cells, max) in [first, second] {
        cells.push(format!("{:.2}", max.div_duration_f64(baseline)));
        table.row(cells);
    }
    table.print();
    Ok(())
}

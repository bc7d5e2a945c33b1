//! How long a write waits while a pod looks after its history: what a person who types notices of a
//! checkpoint, and of history that is dropped.

use crate::measure::{Series, count, time};
use crate::socket::{Client, Served};
use crate::table::Table;
use crate::{Outcome, Run, documents};
use rhizome_api::data::{BatchRequest, Merge, Write};
use rhizome_api::snapshot::PruneRequest;
use rhizome_api::{DataBatch, Empty, SnapshotCreate, SnapshotPrune};
use std::cell::Cell;
use std::ops::Range;
use std::time::{Duration, Instant};

/// Documents of one batch while the library is written.
const BATCH: u64 = 500;

/// Between two writes: it leaves the processors to what is measured.
const PAUSE: Duration = Duration::from_millis(2);

/// Writes these documents as one batch.
pub async fn write(client: &mut Client, numbers: Range<u64>) -> Outcome<()> {
    let set = |n| {
        let fields = serde_json::to_value(documents::note(n))?;
        let path = documents::path(n).as_str().to_owned();
        Outcome::Ok(Write::Set { path, fields, merge: Merge::default() })
    };
    let (app, ops) = (Some(documents::APP.to_owned()), numbers.map(set).collect::<Outcome<_>>()?);
    client.call::<DataBatch>(&BatchRequest { app, ops, ..BatchRequest::default() }).await.map(drop)
}

/// The row of writes, one after the other, for as long as `work` takes.
async fn beside<T>(
    pod: &Served,
    name: &str,
    work: impl Future<Output = Outcome<T>>,
) -> Outcome<Vec<String>> {
    let (writes, took) = writes_during(pod, work).await?;
    let ([p50, p99], longest) = (writes.cells(), time(writes.percentile(1.0)));
    Ok(vec![name.to_owned(), time(took), count(writes.len() as f64), p50, p99, longest])
}

/// The latencies of sequential writes during `work`, and its duration.
pub async fn writes_during<T>(
    pod: &Served,
    work: impl Future<Output = Outcome<T>>,
) -> Outcome<(Series, Duration)> {
    let (mut client, is_done, begun) = (pod.client().await?, Cell::new(false), Instant::now());
    let writes = async {
        let mut each = Vec::new();
        while !is_done.get() {
            let started = Instant::now();
            write(&mut client, 0..1).await?;
            each.push(started.elapsed());
            tokio::time::sleep(PAUSE).await;
        }
        Outcome::Ok(Series::new(each, begun.elapsed()))
    };
    let work = async { work.await.map(|_| is_done.set(true)).map(|()| begun.elapsed()) };
    tokio::try_join!(writes, work)
}

/// Writes a library, and goes on writing while it is looked after.
pub async fn run(run: &Run) -> Outcome<()> {
    let documents = run.size(100_000, 2_000);
    let title =
        format!("Write latency during maintenance of {} documents", count(documents as f64));
    let mut table = Table::new(&title, &["operation", "time", "writes", "p50", "p99", "max"]);
    let folder = run.folder()?;
    let pod = Served::start(folder.path()).await?;
    let mut client = pod.client().await?;
    for first in (0..documents).step_by(BATCH as usize) {
        write(&mut client, first..documents.min(first + BATCH)).await?;
    }
    let rest = async {
        tokio::time::sleep(Duration::from_millis(run.size(3_000, 300))).await;
        Ok(())
    };
    table.row(beside(&pod, "none", rest).await?);
    for name in ["first checkpoint", "second checkpoint"] {
        table.row(beside(&pod, name, client.call::<SnapshotCreate>(&Empty {})).await?);
    }
    let request = PruneRequest { forget: true };
    table.row(beside(&pod, "pruning", client.call::<SnapshotPrune>(&request)).await?);
    table.print();
    Ok(())
}

//! Costs that must not grow with the pod: peak memory, status, and freeing one attachment.

use crate::child::Child;
use crate::measure::{Series, count, folder_bytes, peak_memory, size, time, written_bytes};
use crate::socket::{Client, Served};
use crate::table::Table;
use crate::upkeep::{write, writes_during};
use crate::world::Node;
use crate::{Outcome, Run, documents};
use rhizome_api::data::{BatchRequest, Merge, Write};
use rhizome_api::file::StoreRequest;
use rhizome_api::snapshot::PruneRequest;
use rhizome_api::{DataBatch, Empty, FileStore, SnapshotCreate, SnapshotPrune, Status};
use rhizome_block::{Cid, Codec};
use rhizome_identity::{DeviceId, DeviceKind};
use rhizome_replica::Command;
use rhizome_store::INDEX_FOLDER;
use std::path::Path;
use std::time::{Duration, Instant};

/// Documents per event, as in an import.
const BATCH: u64 = 500;

const ATTACHMENT_BYTES: usize = 1 << 20;

/// Time for the index flush and for background collection to finish.
const SETTLE: Duration = Duration::from_secs(3);

/// The rows of the memory table, in the order of [`costs`].
const OPERATIONS: [&str; 5] =
    ["linking", "rebuilding the index", "checkpoint", "pruning", "linking after pruning"];

/// The duration of an operation, and the peak memory of a process that did nothing else.
struct Cost {
    took: Duration,
    peak: f64,
}

impl Cost {
    fn of(process: u32, started: Instant) -> Outcome<Self> {
        Ok(Self { took: started.elapsed(), peak: peak_memory(process)? as f64 })
    }
}

/// Compares peak memory at two sizes.
pub async fn memory(run: &Run, documents: Option<u64>) -> Outcome<()> {
    let large = documents.unwrap_or(run.size(1_000_000, 5_000));
    let [few, many] = [large / 10, large].map(|it| format!("{} documents", count(it as f64)));
    let columns = ["operation", &few, "time", &many, "time", "memory ratio"];
    let mut table = Table::new("Peak memory", &columns);
    let pairs = costs(run, large / 10).await?.into_iter().zip(costs(run, large).await?);
    for (name, (few, many)) in OPERATIONS.into_iter().zip(pairs) {
        let cells = [&few, &many].map(|cost| [size(cost.peak), time(cost.took)]).concat();
        table.row([vec![name.to_owned()], cells, vec![count(many.peak / few.peak)]].concat());
    }
    table.print();
    Ok(())
}

async fn costs(run: &Run, documents: u64) -> Outcome<[Cost; 5]> {
    let (source, phone, events) = (run.folder()?, run.folder()?, documents.div_ceil(BATCH));
    let node = filled(source.path(), documents).await?;
    let index = node.pod.current()?.home.store_dir().join(INDEX_FOLDER);
    let (device, linking) = link(&node, phone.path(), events).await?;
    // Otherwise the prune would wait for the phone.
    node.handle.command(Command::Dormant { device, dormant: true }).await?;
    node.pod.stop().await;
    std::fs::remove_dir_all(phone.path().join(index.strip_prefix(source.path())?))?;
    let rebuilding = sync(phone.path(), events)?;
    drop(phone);
    let (checkpoint, pruning) = (served(source.path(), checkpoint), served(source.path(), prune));
    let (checkpoint, pruning) = (checkpoint.await?, pruning.await?);
    let node = Node::open(source.path()).await?;
    let (_, after_pruning) = link(&node, run.folder()?.path(), events).await?;
    node.pod.stop().await;
    Ok([linking, rebuilding, checkpoint, pruning, after_pruning])
}

async fn filled(dir: &Path, documents: u64) -> Outcome<Node> {
    let node = Node::found(dir, DeviceKind::Desktop).await?;
    let write = move |handle: rhizome_pod::Handle, n: u64| async move {
        let body = documents::set_all(n * BATCH..documents.min((n + 1) * BATCH));
        handle.write(documents::APP, None, body).await?;
        Ok(handle)
    };
    documents::by(vec![node.handle.clone(); 2], 0, documents.div_ceil(BATCH), write).await?;
    Ok(node)
}

async fn link(source: &Node, dir: &Path, events: u64) -> Outcome<(DeviceId, Cost)> {
    let device = source.admit(dir, DeviceKind::Phone, source.address()).await?;
    Ok((device, sync(dir, events)?))
}

/// Opens a pod in a new process, until it has applied all events.
fn sync(dir: &Path, events: u64) -> Outcome<Cost> {
    let started = Instant::now();
    let child = Child::start(&format!("sync@{events}"), dir)?;
    Cost::of(child.id(), started)
}

async fn served(dir: &Path, work: impl AsyncFnOnce(&mut Client) -> Outcome<()>) -> Outcome<Cost> {
    let (pod, started) = (Served::open(dir, None).await?, Instant::now());
    work(&mut pod.client().await?).await?;
    Cost::of(pod.process(), started)
}

async fn checkpoint(client: &mut Client) -> Outcome<()> {
    client.call::<SnapshotCreate>(&Empty {}).await.map(drop)
}

async fn prune(client: &mut Client) -> Outcome<()> {
    match client.call::<SnapshotPrune>(&PruneRequest { forget: true }).await?.needed {
        Some(reason) => Err(format!("nothing was pruned: {reason}").into()),
        None => Ok(()),
    }
}

/// Compares the status call that follows a write at two sizes, in alternating rounds.
pub async fn status(run: &Run) -> Outcome<()> {
    let mut pods = Vec::new();
    for documents in [1_000, run.size(100_000, 3_000)] {
        let dir = run.folder()?;
        filled(dir.path(), documents).await?.pod.stop().await;
        let pod = Served::open(dir.path(), None).await?;
        pods.push((documents, Vec::new(), pod.client().await?, pod, dir));
    }
    for round in 0..run.size(100, 10) {
        for (documents, times, client, ..) in &mut pods {
            write(client, *documents + round..*documents + round + 1).await?;
            let started = Instant::now();
            client.call::<Status>(&Empty {}).await?;
            times.push(started.elapsed());
        }
    }
    let mut table = Table::new("Status after a write", &["documents", "p50", "p99", "p50 ratio"]);
    let mut baseline = None;
    for (documents, times, ..) in &pods {
        let times = Series::new(times.clone(), Duration::ZERO);
        let ([p50, p99], median) = (times.cells(), times.percentile(0.5));
        let ratio = median.div_duration_f64(*baseline.get_or_insert(median));
        table.row(vec![count(*documents as f64), p50, p99, count(ratio)]);
    }
    table.print();
    Ok(())
}

/// Frees one attachment with no other writer to count the bytes, and another during writes.
pub async fn freeing(run: &Run) -> Outcome<()> {
    let (dir, attachments) = (run.folder()?, run.size(200, 8));
    let node = filled(dir.path(), 1_000).await?;
    let segments = node.pod.current()?.home.store_dir().join("segments");
    node.pod.stop().await;
    let pod = Served::open(dir.path(), None).await?;
    let mut client = pod.client().await?;
    for n in 0..attachments {
        attach(&mut client, &run.dir.join("attachment"), n).await?;
    }
    let (baseline, _) = writes_during(&pod, settled(checkpoint(&mut client))).await?;
    // This drops the history of the setup, which would count as freed.
    checkpoint(&mut client).await?;
    settled(prune(&mut client)).await?;
    let (written, stored) = (written_bytes(pod.process())?, folder_bytes(&segments)?);
    settled(free(&mut client, 1)).await?;
    let written = written_bytes(pod.process())? - written;
    let freed = stored.saturating_sub(folder_bytes(&segments)?);
    let (writes, _) = writes_during(&pod, settled(free(&mut client, attachments / 2))).await?;
    let (longest, baseline) = (writes.percentile(1.0), baseline.percentile(1.0));
    let title = format!("Freeing one of {attachments} attachments of 1 MiB");
    let columns = ["freed", "written", "longest write", "during a checkpoint", "ratio"];
    let (mut table, ratio) = (Table::new(&title, &columns), longest.div_duration_f64(baseline));
    let [freed, written] = [freed, written].map(|bytes| size(bytes as f64));
    table.row(vec![freed, written, time(longest), time(baseline), count(ratio)]);
    table.print();
    Ok(())
}

async fn settled(work: impl Future<Output = Outcome<()>>) -> Outcome<()> {
    work.await?;
    tokio::time::sleep(SETTLE).await;
    Ok(())
}

async fn attach(client: &mut Client, file: &Path, n: u64) -> Outcome<()> {
    let mut bytes = vec![0; ATTACHMENT_BYTES];
    getrandom::fill(&mut bytes).map_err(|error| error.to_string())?;
    std::fs::write(file, &bytes)?;
    let request = StoreRequest {
        from: std::path::absolute(file)?.display().to_string(),
        bytes: bytes.len() as u64,
        sha256: Cid::of(Codec::Raw, &bytes).digest().map(|byte| format!("{byte:02x}")).concat(),
        media_type: "application/octet-stream".to_owned(),
        name: None,
    };
    let fields = serde_json::json!({ "file": client.call::<FileStore>(&request).await?.reference });
    apply(client, Write::Set { path: format!("files/{n}"), fields, merge: Merge::default() }).await
}

async fn free(client: &mut Client, n: u64) -> Outcome<()> {
    apply(client, Write::Delete { path: format!("files/{n}") }).await?;
    checkpoint(client).await?;
    prune(client).await
}

async fn apply(client: &mut Client, write: Write) -> Outcome<()> {
    let (app, ops) = (Some(documents::APP.to_owned()), vec![write]);
    client.call::<DataBatch>(&BatchRequest { app, ops, ..BatchRequest::default() }).await.map(drop)
}

//! Confirmation by a host that is the only voter: on local disk, and on MinIO over loopback.

#[path = "../../it/tests/it/support/minio.rs"]
#[expect(dead_code, reason = "only the tests restart the server")]
mod minio;

use crate::documents::{self, APP};
use crate::measure::{Series, time};
use crate::table::Table;
use crate::world::{Node, options, until};
use crate::{Outcome, Run};
use minio::Minio;
use rhizome_bucket::S3Config;
use rhizome_bucket::object_store::{ObjectStore, PutMode};
use rhizome_identity::DeviceKind;
use rhizome_log::LogId;
use rhizome_pod::Pod;
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// About the size of the log entry for one small write.
const PUT_BYTES: usize = 1_200;

/// Sampling ends early after this long.
const SAMPLING_MAX: Duration = Duration::from_secs(25);

/// A laptop and its host.
struct Hosted {
    laptop: Node,
    host: Pod,
    log: LogId,
    _dirs: [TempDir; 2],
}

impl Hosted {
    async fn start(run: &Run, bucket: Option<S3Config>) -> Outcome<Self> {
        let dirs = [run.folder()?, run.folder()?];
        let (laptop, dir) =
            (Node::found(dirs[0].path(), DeviceKind::Laptop).await?, dirs[1].path());
        let device = laptop.admit(dir, DeviceKind::CloudPeer, laptop.address()).await?;
        rhizome_pod::Home::open(dir)?.mark_as_host()?;
        if let Some(config) = bucket {
            let dir = dir.to_owned();
            let migration =
                std::thread::spawn(move || rhizome_fleet::migrate(&dir, config, &|_| ()));
            migration.join().map_err(|_| "the migration panicked")??;
        }
        let host = Pod::start(options(dir, true)).await?;
        laptop.meet(&device, host.listening().to_string())?;
        until("the host is the only voter", async || {
            let look = laptop.handle.look(move |replica, _| {
                replica.control().committed_state().voters().iter().eq([&device])
            });
            Ok(look.await?)
        })
        .await?;
        laptop.handle.write(APP, None, documents::set(0)).await?;
        let (log, _) = documents::effective(&laptop.handle).await?.ok_or("no log")?;
        Ok(Self { laptop, host, log, _dirs: dirs })
    }

    async fn confirm(&self, number: u64) -> Outcome<Duration> {
        let started = Instant::now();
        let done = self.laptop.handle.write(APP, None, documents::set(number)).await?;
        documents::reach(&self.laptop.handle, self.log, done.seq).await?;
        Ok(started.elapsed())
    }
}

/// Alternates the three measurements, so that they see the same machine load.
pub async fn run(run: &Run) -> Outcome<()> {
    let Some(minio) = Minio::start() else {
        println!("\nSkipped the bucket benchmark: minio is not installed.");
        return Ok(());
    };
    let store = minio.config().connect()?;
    let hosts = [Hosted::start(run, None).await?, Hosted::start(run, Some(minio.config())).await?];
    let (mut samples, begun) = (<[Vec<Duration>; 3]>::default(), Instant::now());
    for number in (1..=run.size(600, 50)).take_while(|_| begun.elapsed() < SAMPLING_MAX) {
        samples[0].push(hosts[0].confirm(number).await?);
        let (path, started) = (format!("baseline/{number}").into(), Instant::now());
        store.put_opts(&path, vec![7; PUT_BYTES].into(), PutMode::Create.into()).await?;
        samples[1].push(started.elapsed());
        samples[2].push(hosts[1].confirm(number).await?);
    }
    let series = samples.map(|samples| Series::new(samples, begun.elapsed()));
    let mut table =
        Table::new("Confirmation by a host (MinIO on loopback)", &["case", "p50", "p99"]);
    for (name, series) in ["local disk", "one conditional PUT", "bucket"].iter().zip(&series) {
        table.row([(*name).to_owned()].into_iter().chain(series.cells()).collect());
    }
    table.print();
    let [local, put, bucket] = series.map(|series| series.percentile(0.5));
    let goal = local.mul_f64(1.5) + put;
    let ratio = bucket.div_duration_f64(goal);
    println!("\nGoal: 1.5 × local disk + one PUT = {}. Measured: {ratio:.2} × that.", time(goal));
    for hosted in hosts {
        hosted.laptop.pod.stop().await;
        hosted.host.stop().await;
    }
    Ok(())
}

//! Dated backups of a synced folder to a local disk, compared with restic.
//!
//! A pod encrypts files when it syncs them, and restic when it backs them up. The table therefore
//! compares both the pin alone and the pin with the preceding scan of the folder.

use crate::folders::{Source, add_request, scan, sync_disk};
use crate::measure::{count, folder_bytes, size, time};
use crate::socket::Served;
use crate::table::Table;
use crate::{Outcome, Run};
use rhizome_api::pin::{PinAddRequest, PinLocation};
use rhizome_api::{FolderAdd, PinAdd};
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// The size of the edited file.
const NOTE_BYTES: usize = 2_000;

/// The duration of a backup, and the bytes that it added to its target.
type Cost = (Duration, u64);

/// A local repository with restic's default settings.
struct Restic {
    repository: TempDir,
    cache: TempDir,
}

impl Restic {
    /// Returns `None` if restic is not on the `PATH`.
    fn init(run: &Run) -> Outcome<Option<Self>> {
        if Command::new("restic").arg("version").output().is_err() {
            return Ok(None);
        }
        let restic = Self { repository: run.folder()?, cache: run.folder()? };
        restic.call("init", None)?;
        Ok(Some(restic))
    }

    fn call(&self, command: &str, source: Option<&Path>) -> Outcome<()> {
        let output = Command::new("restic")
            .args(["--quiet", command])
            .args(source)
            .env("RESTIC_REPOSITORY", self.repository.path())
            .env("RESTIC_CACHE_DIR", self.cache.path())
            .env("RESTIC_PASSWORD", "bench")
            .output()?;
        if output.status.success() {
            return Ok(());
        }
        Err(format!("restic {command}: {}", String::from_utf8_lossy(&output.stderr)).into())
    }
}

/// The first backup and the backup after one edit, for small files and for photos.
pub async fn run(run: &Run) -> Outcome<()> {
    let columns = [
        "workload",
        "scan",
        "pin",
        "added",
        "restic",
        "restic added",
        "times as fast",
        "with scan",
    ];
    let mut table = Table::new("Backups to a folder", &columns);
    for (files, bytes) in [(run.size(10_000, 100), NOTE_BYTES), (run.size(200, 3), 3 << 20)] {
        let (source, home) = (Source::create(run, files, bytes)?, run.folder()?);
        let (target, restic) = (run.folder()?, Restic::init(run)?);
        let pod = Served::start(home.path()).await?;
        let first = format!("{files} files of {}", size(bytes as f64));
        for (backups, name) in [(1, first), (2, "after one edit".to_owned())] {
            source.write(Path::new("note.txt"), NOTE_BYTES)?;
            let started = Instant::now();
            if backups == 1 {
                pod.client().await?.call::<FolderAdd>(&add_request(source.dir.path())).await?;
            }
            let scanned = scan(&pod, files + 1, started).await?;
            let (ours, added) = measure(target.path(), pin(&pod, target.path(), backups)).await?;
            let mut row = vec![name, time(scanned), time(ours), size(added as f64)];
            if let Some(restic) = &restic {
                let backup = async { restic.call("backup", Some(source.dir.path())) };
                let (theirs, added) = measure(restic.repository.path(), backup).await?;
                row.extend([time(theirs), size(added as f64)]);
                row.extend([ours, ours + scanned].map(|it| count(theirs.div_duration_f64(it))));
            } else {
                row.extend(["not installed", "", "", ""].map(str::to_owned));
            }
            table.row(row);
        }
    }
    table.print();
    Ok(())
}

/// Both programs return only when the backup is durable.
async fn measure(target: &Path, backup: impl Future<Output = Outcome<()>>) -> Outcome<Cost> {
    sync_disk(target)?;
    let (before, started) = (folder_bytes(target)?, Instant::now());
    backup.await?;
    Ok((started.elapsed(), folder_bytes(target)?.saturating_sub(before)))
}

/// Runs the pin, which must then have this many complete `backups`.
async fn pin(pod: &Served, target: &Path, backups: u64) -> Outcome<()> {
    let location = PinLocation { address: target.display().to_string(), ..PinLocation::default() };
    let request =
        PinAddRequest { name: "disk".to_owned(), location, interval_ms: None, keep: Some(30) };
    let pins = pod.client().await?.finish::<PinAdd>(&request).await?.pins;
    match pins.first().and_then(|pin| pin.last.as_ref()) {
        Some(last) if last.backups == backups && last.left_out == 0 => Ok(()),
        _ => Err(format!("expected {backups} complete backups: {pins:?}").into()),
    }
}

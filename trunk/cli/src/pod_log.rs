//! The file in which a pod that was started on demand writes what it has to say. Such a pod runs
//! for months, and nobody else rotates its log.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// How large it may become before it begins anew.
const BYTES_MAX: u64 = 4 << 20;

/// How much of its end is searched for the reason of a failed start.
const TAIL_BYTES: u64 = 8 << 10;

/// How often a pod looks at its length.
const MEASURED_EVERY: Duration = Duration::from_secs(600);

/// Where it lies in the folder of a pod.
pub(crate) fn path(dir: &Path) -> PathBuf {
    dir.join("run").join("pod.log")
}

/// Opens it for a pod that is about to start.
pub(crate) fn open(path: &Path) -> io::Result<File> {
    let log = OpenOptions::new().create(true).append(true).open(path)?;
    rotate(path)?;
    Ok(log)
}

/// Keeps it short for as long as this is awaited.
pub(crate) async fn keep_short(path: PathBuf) {
    loop {
        tokio::time::sleep(MEASURED_EVERY).await;
        // A pod that a person started has none.
        let _ = rotate(&path);
    }
}

/// Moves the lines of a long one to `pod.log.1`. The file stays, for the pod appends to it.
fn rotate(path: &Path) -> io::Result<()> {
    if fs::metadata(path)?.len() <= BYTES_MAX {
        return Ok(());
    }
    // On a full disk room counts for more than old lines.
    let _ = fs::copy(path, path.with_extension("log.1"));
    OpenOptions::new().write(true).open(path)?.set_len(0)
}

/// Its end, but nothing before `from`.
pub(crate) fn tail(path: &Path, from: u64) -> String {
    let read = || -> io::Result<Vec<u8>> {
        let mut file = File::open(path)?;
        let from = file.metadata()?.len().saturating_sub(TAIL_BYTES).max(from);
        file.seek(SeekFrom::Start(from))?;
        let mut bytes = Vec::new();
        file.take(TAIL_BYTES).read_to_end(&mut bytes)?;
        Ok(bytes)
    };
    read().map(String::from_utf8_lossy_owned).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;

    #[test]
    fn what_an_earlier_pod_said_does_not_count() {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("log");
        fs::write(&log, "error[RZ-0304] old\nnew\n").unwrap();
        assert_eq!(tail(&log, 19), "new\n");
        assert_eq!(tail(&log, 0).lines().count(), 2);
        assert_eq!(tail(&dir.path().join("none"), 0), "");
    }

    #[tokio::test(start_paused = true)]
    async fn a_long_log_begins_anew_while_the_pod_writes_on() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("pod.log");
        let mut log = open(&path).unwrap();
        tokio::spawn(keep_short(path.clone()));
        log.set_len(BYTES_MAX).unwrap();
        tokio::time::sleep(2 * MEASURED_EVERY).await;
        writeln!(log, "old").unwrap();
        tokio::time::sleep(2 * MEASURED_EVERY).await;
        writeln!(log, "new").unwrap();
        assert_eq!(tail(&path, 0), "new\n");
        assert_eq!(tail(&dir.path().join("pod.log.1"), BYTES_MAX), "old\n");
    }
}

//! The files of the app audit log: JSON lines, rotated once. See `docs/format/apps.md`.
//!
//! Every read appends here, so unlike a host's audit log it is bounded and not synced to disk.

use rhizome_api::operations::{AuditEntry, AuditLogAnswer, AuditLogRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_home::blocking::lock;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

const CURRENT: &str = "v1.jsonl";
const PREVIOUS: &str = "v1.previous.jsonl";

/// The size at which the current file replaces the previous one.
const FILE_BYTES_MAX: u64 = 8 << 20;

/// All methods block.
pub(crate) struct AuditLog {
    folder: PathBuf,
    file_bytes_max: u64,
    /// The highest entry number, once it has been read. The lock also guards the files.
    last: Mutex<Option<u64>>,
}

impl AuditLog {
    pub(crate) fn new(dir: &Path) -> Self {
        let folder = dir.join("app-audit");
        Self { folder, file_bytes_max: FILE_BYTES_MAX, last: Mutex::default() }
    }

    /// Numbers and appends a new entry, or supersedes the entry with the same number.
    pub(super) fn append(&self, entry: &mut AuditEntry) -> Result<(), ApiError> {
        let mut last = lock(&self.last);
        if entry.number == 0 {
            entry.number = 1 + match *last {
                Some(number) => number,
                None => self.entries()?.into_keys().next_back().unwrap_or(0),
            };
            *last = Some(entry.number);
        }
        self.write(entry).map_err(|error| {
            let message = "cannot record the request in the audit log";
            ApiError::new(Problem::of_unwritten(&error), message).caused_by(&error)
        })
    }

    pub(super) fn page(&self, request: &AuditLogRequest) -> Result<AuditLogAnswer, ApiError> {
        let limit = request.page_size()?;
        let _files = lock(&self.last);
        let mut found = self.entries()?.into_values().rev().filter(|it| request.matches(it));
        let entries: Vec<_> = found.by_ref().take(limit).collect();
        let next = found.next().and(entries.last()).map(|entry| entry.number);
        Ok(AuditLogAnswer { entries, next })
    }

    fn write(&self, entry: &AuditEntry) -> io::Result<()> {
        let path = self.folder.join(CURRENT);
        rhizome_store::create_private_folder(&self.folder)?;
        if fs::metadata(&path).is_ok_and(|file| file.len() >= self.file_bytes_max) {
            rhizome_home::platform::rename(&path, self.folder.join(PREVIOUS))?;
        }
        // The line break comes first, to separate the entry from a torn one.
        let line = format!("\n{}", serde_json::to_string(entry)?);
        File::options().create(true).append(true).open(path)?.write_all(line.as_bytes())
    }

    fn entries(&self) -> Result<BTreeMap<u64, AuditEntry>, ApiError> {
        let mut entries = BTreeMap::new();
        for name in [PREVIOUS, CURRENT] {
            let bytes = match fs::read(self.folder.join(name)) {
                Err(error) if error.kind() == ErrorKind::NotFound => continue,
                read => read.map_err(|error| {
                    let message = "cannot read the audit log";
                    ApiError::new(Problem::LOCAL_FILE, message).caused_by(&error)
                })?,
            };
            for line in bytes.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
                match serde_json::from_slice::<AuditEntry>(line) {
                    Ok(entry) => drop(entries.insert(entry.number, entry)),
                    Err(error) => tracing::warn!(%error, name, "skipping a torn audit log entry"),
                }
            }
        }
        Ok(entries)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn numbers(log: &AuditLog, request: &AuditLogRequest) -> (Vec<u64>, Option<u64>) {
        let page = log.page(request).unwrap();
        (page.entries.iter().map(|entry| entry.number).collect(), page.next)
    }

    #[test]
    fn version_1_continues_after_a_torn_entry() {
        let dir = tempfile::tempdir().unwrap();
        let log = AuditLog::new(dir.path());
        fs::create_dir(&log.folder).unwrap();
        let stored = include_str!("../../fixtures/app-audit-v1.jsonl");
        fs::write(log.folder.join(CURRENT), format!("{stored}{{\"numb")).unwrap();
        log.append(&mut AuditEntry::default()).unwrap();
        let first = AuditLogRequest { limit: Some(1), ..Default::default() };
        assert_eq!(numbers(&log, &first), (vec![2], Some(2)));
        let search = AuditLogRequest { search: Some("SOUP".into()), ..first };
        assert_eq!(numbers(&log, &search), (vec![1], None));
    }

    #[test]
    fn rotation_drops_the_oldest_file() {
        let dir = tempfile::tempdir().unwrap();
        let log = AuditLog { file_bytes_max: 1, ..AuditLog::new(dir.path()) };
        (0..3).for_each(|_| log.append(&mut AuditEntry::default()).unwrap());
        assert_eq!(numbers(&log, &AuditLogRequest::default()), (vec![3, 2], None));
    }
}

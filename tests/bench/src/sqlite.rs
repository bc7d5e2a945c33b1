//! SQLite as a peer for durable writes: WAL mode with `synchronous=FULL`, one row per document.

use crate::measure::Series;
use crate::{Outcome, Run, documents};
use rusqlite::Connection;
use std::time::Instant;

/// Inserts `rows` documents into a new database. A row's latency is that of its transaction.
pub fn insert(run: &Run, rows: u64, rows_per_commit: u64) -> Outcome<Series> {
    let dir = run.folder()?;
    let mut db = Connection::open(dir.path().join("notes.db"))?;
    db.pragma_update(None, "journal_mode", "WAL")?;
    db.pragma_update(None, "synchronous", "FULL")?;
    db.execute("CREATE TABLE notes (path TEXT PRIMARY KEY, json TEXT)", [])?;
    let mut latencies = Vec::new();
    let begun = Instant::now();
    for first in (0..rows).step_by(usize::try_from(rows_per_commit)?) {
        let (started, numbers) = (Instant::now(), first..rows.min(first + rows_per_commit));
        let transaction = db.transaction()?;
        let mut insert = transaction.prepare("INSERT INTO notes VALUES (?, ?)")?;
        for n in numbers.clone() {
            let json = serde_json::to_string(&documents::note(n))?;
            insert.execute([documents::path(n).as_str(), &json])?;
        }
        drop(insert);
        transaction.commit()?;
        let latency = started.elapsed();
        latencies.extend(numbers.map(|_| latency));
    }
    Ok(Series::new(latencies, begun.elapsed()))
}

//! Finds decay in the previous backup, before the next one shares its files.

use super::Progress;
use super::store::{Earlier, History};
use rhizome_api::ApiError;

/// Backups read each unchanged file once in this many days, however often they run.
pub(super) const CYCLE_DAYS: u64 = 200;

pub(super) const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// Reads the files that became due since `previous` was made, and takes the damaged ones out of its
/// manifest, so that neither they nor their chunks are shared. Returns a warning about them.
///
/// If the store is suspect, or one of those files is damaged, it reads all: files can have chunks
/// in common, and a failing disk rarely damages only one.
pub(super) fn drop_damaged(
    history: &History<'_>,
    previous: &mut Earlier,
    is_suspect: bool,
    now_ms: u64,
    progress: Progress<'_>,
) -> Result<Option<String>, ApiError> {
    let then_ms = previous.manifest.created_ms;
    let is_chosen = |name: &str| is_suspect || is_due(name, then_ms, now_ms);
    let mut damaged = find_damaged(history, previous, &is_chosen, progress)?;
    if !damaged.is_empty() {
        damaged.extend(find_damaged(history, previous, &|name| !is_chosen(name), progress)?);
    }
    for name in &damaged {
        previous.manifest.files.remove(name);
        previous.manifest.stamps.retain(|folder, _| !name.starts_with(&format!("{folder}/")));
    }
    let (backup, count) = (&previous.name, damaged.len());
    Ok(damaged.first().map(|first| {
        format!(
            "{backup} has damaged files ({count}, such as {first}), and older backups may share \
             them; this backup does not"
        )
    }))
}

fn find_damaged(
    history: &History<'_>,
    backup: &Earlier,
    is_chosen: &dyn Fn(&str) -> bool,
    progress: Progress<'_>,
) -> Result<Vec<String>, ApiError> {
    let (mut damaged, mut files, mut bytes) = (Vec::new(), 0, 0);
    for (name, entry) in backup.manifest.files.iter().filter(|(name, _)| is_chosen(name)) {
        if !history.is_intact(&backup.name, name, entry)? {
            damaged.push(name.clone());
        }
        files += 1;
        bytes += entry.bytes;
        progress("earlier files checked", files, bytes);
    }
    Ok(damaged)
}

/// Whether the file's day of the cycle began after `then_ms`, and no later than `now_ms`.
fn is_due(name: &str, then_ms: u64, now_ms: u64) -> bool {
    let hash = *blake3::hash(name.as_bytes()).as_bytes();
    let slot = u64::from(u32::from_le_bytes([hash[0], hash[1], hash[2], hash[3]])) % CYCLE_DAYS;
    let first_day = then_ms / DAY_MS + 1;
    first_day + (slot + CYCLE_DAYS - first_day % CYCLE_DAYS) % CYCLE_DAYS <= now_ms / DAY_MS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_due_once_in_a_cycle_at_any_interval() {
        for name in ["a", "b", "transport.key"] {
            assert!(!is_due(name, 7 * DAY_MS, 8 * DAY_MS - 1));
            for step in [1, 2, 50, CYCLE_DAYS] {
                let days = (0..CYCLE_DAYS / step).map(|run| 20_003 + run * step);
                let due = days.filter(|day| is_due(name, day * DAY_MS, (day + step) * DAY_MS));
                assert_eq!(due.count(), 1);
            }
        }
    }
}

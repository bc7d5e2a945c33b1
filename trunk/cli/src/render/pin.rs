//! Pins, their audits and their exports.

use super::backup::names_omitted_files;
use crate::commands::folder::HOLDING_KIND;
use crate::commands::pin::Listed;
use crate::format::{ago, bytes, clean_line, count, counted, moment, span};
use crate::look::{Look, Tone};
use crate::render::done;
use crate::table::Table;
use rhizome_api::files::Kind;
use rhizome_api::pin::{
    PinExportAnswer, PinHistoryAnswer, PinListAnswer, PinRun, PinStatus, PinnedBackup,
};
use rhizome_export::folders::Copied;

/// One pin in the response to `pin add`, `pin sync` and `pin verify`.
pub(crate) fn ran(pin: &PinStatus, look: &Look) -> String {
    let name = clean_line(&pin.name);
    if let Some(failure) = &pin.failure {
        let (cross, why) = (look.paint(Tone::Bad, "✘"), clean_line(&failure.message));
        return format!("{cross} Pin {name} failed and will be retried: {why}\n");
    }
    if pin.read_only {
        return format!("Pin {name} is only read. Lost files that it has were repaired.\n");
    }
    let Some(run) = &pin.last else { return String::new() };
    let work = format!("uploaded {}, verified {}", bytes(run.bytes_uploaded), audited(run));
    let mut out = match run.left_out {
        0 => done(&format!("Pin {name} is up to date: {work}."), look),
        _ => format!("{} Pin {name} is incomplete: {work}.\n", look.paint(Tone::Bad, "✘")),
    };
    if run.blocks_damaged > 0 {
        let blocks = counted(run.blocks_damaged, "block was", "blocks were");
        out += &format!("  At least {blocks} missing or corrupt. The newest backup is intact.\n");
    }
    if let damaged @ 1.. = run.backups_damaged.len() as u64 {
        let backups = counted(damaged, "earlier backup", "earlier backups");
        out += &format!("  {backups} cannot be repaired: rhizome pin history {name}\n");
    }
    if let Some(keep) = pin.keep {
        out += &format!("  It has {} of up to {keep} dated backups.\n", run.backups);
    }
    // Each folder with unsaved or lost files counts as one, and has its own line.
    let folders = run.holdings.iter().filter(|it| it.kind == HOLDING_KIND && it.is_failure());
    let folders = folders.filter(|it| !names_omitted_files(it));
    if let left_out @ 1.. = run.left_out.saturating_sub(folders.count() as u64) {
        let items = counted(left_out, "attachment or space is", "attachments or spaces are");
        let is_explained = run.holdings.iter().any(names_omitted_files);
        let step = if is_explained { "." } else { ": rhizome doctor" };
        out += &format!("  {items} missing or damaged and not in the backup{step}\n");
        out += "  Any earlier copy stays at the target.\n";
    }
    out + &super::backup::holdings(&run.holdings, look)
}

/// The response to `pin list`.
pub(crate) fn list(answer: &PinListAnswer, look: &Look) -> String {
    if answer.pins.is_empty() {
        return String::new();
    }
    let mut table = Table::new(&["name", "address", "every", "updated", "audited", "state"]);
    for pin in &answer.pins {
        let last = pin.last.as_ref().map(|run| (look.when(run.at_ms), audited(run)));
        let (updated, audit) = last.unwrap_or_default();
        let (every, state) = match pin.read_only {
            true => ("never".to_owned(), "read-only"),
            false => (span(pin.interval_ms), state(pin)),
        };
        table.row(&[&pin.name, &pin.address, &every, &updated, &audit, state]);
    }
    table.text(look)
}

/// The response to `pin history`. Times are rounded up, so that `--at` selects the same backup.
pub(crate) fn history(answer: &PinHistoryAnswer, look: &Look) -> String {
    if answer.backups.is_empty() {
        return String::new();
    }
    let mut table = Table::new(&["created", "device", "state", "root"]);
    for backup in &answer.backups {
        let created = backup.created_ms.map(|ms| moment(ms.saturating_add(999) / 1000 * 1000));
        let state = match (backup.damaged, backup.left_out) {
            (true, _) => "damaged",
            (false, 1..) => "incomplete",
            (false, 0) => "complete",
        };
        table.row(&[created.as_deref().unwrap_or_default(), &backup.device, state, &backup.root]);
    }
    table.text(look)
}

/// The response to `pin ls`.
pub(crate) fn files(entries: &[Listed], look: &Look) -> String {
    if entries.is_empty() {
        return String::new();
    }
    let mut table = Table::new(&["modified", "files", "size", "path"]);
    for entry in entries {
        let is_directory = entry.kind == Kind::Directory;
        let modified = entry.mtime_ms.map(|ms| look.when(ms)).unwrap_or_default();
        let files = if is_directory { look.count(entry.files) } else { String::new() };
        let size = if look.plain { entry.bytes.to_string() } else { bytes(entry.bytes) };
        let path = format!("{}{}", entry.path, if is_directory { "/" } else { "" });
        table.row(&[&modified, &files, &size, &path]);
    }
    table.text(look)
}

/// The response to `pin extract`.
pub(crate) fn extracted(copied: &Copied, is_complete: bool, look: &Look) -> String {
    let (files, size) = (counted(copied.files, "file", "files"), bytes(copied.bytes));
    let what = format!("{files} ({size}) to {}.", clean_line(&copied.to));
    let result = match is_complete {
        true => done(&format!("Wrote {what}"), look),
        false => format!("{} Incomplete: wrote {what}\n", look.paint(Tone::Bad, "✘")),
    };
    super::export::changes(&copied.renamed, &copied.skipped, look) + &result
}

/// A pin's line in `status`.
pub(super) fn summary(pin: &PinStatus, now_ms: u64) -> String {
    let audit = |run: &PinRun| format!(" · audited {}, {}", ago(now_ms, run.at_ms), audited(run));
    let audit = pin.last.as_ref().map(audit).unwrap_or_default();
    format!("{} · {}{audit}", clean_line(&pin.name), state(pin))
}

const fn state(pin: &PinStatus) -> &'static str {
    match (&pin.failure, &pin.last) {
        _ if pin.read_only => "read-only",
        (Some(_), _) => "failed",
        (None, None) => "uploading",
        (None, Some(PinRun { left_out: 1.., .. })) => "incomplete",
        (None, Some(run)) if !run.backups_damaged.is_empty() => "damaged",
        (None, Some(PinRun { blocks_damaged: 1.., .. })) => "repaired",
        (None, Some(_)) => "ok",
    }
}

fn audited(run: &PinRun) -> String {
    format!("{} of {} blocks", count(run.blocks_audited), count(run.blocks))
}

/// The response to `pin remove`.
pub(crate) fn removed(_: &PinListAnswer, look: &Look) -> String {
    done("Removed the pin. Its backups stay at the target.", look)
}

/// The response to `pin remove --delete`.
pub(crate) fn deleted(_: &PinListAnswer, look: &Look) -> String {
    done("Removed the pin and deleted this device's backups from the target.", look)
}

/// The response to `pin export`.
pub(crate) fn exported(answer: &PinExportAnswer, look: &Look) -> String {
    let mut out = downloaded(answer, look);
    for file in &answer.files {
        out += &format!("{} ({})\n", clean_line(&file.path), bytes(file.bytes));
        out += &format!("  Payload CID   {}\n", file.root);
        out += &format!("  Piece CID     {}\n", file.piece_cid);
        out += &format!("  Piece CID v1  {}\n", file.piece_cid_v1);
        out += &format!("  Piece size    {}\n", file.piece_bytes);
    }
    out
}

/// Which backup was downloaded, and which others the target has.
pub(crate) fn downloaded(answer: &PinExportAnswer, look: &Look) -> String {
    let describe = |backup: &PinnedBackup| {
        let removed = if backup.removed { "removed " } else { "" };
        let mut parts = vec![format!("from {removed}device {}", backup.device)];
        let position = backup.position.map(|position| format!("at position {}", count(position)));
        parts.push(position.unwrap_or_else(|| "unreadable".to_owned()));
        if backup.unconfirmed > 0 {
            parts.push(counted(backup.unconfirmed, "unconfirmed change", "unconfirmed changes"));
        }
        parts.extend(backup.created_ms.map(|ms| format!("uploaded {}", look.when(ms))));
        parts.join(", ")
    };
    let mut out = done(&format!("Downloaded the backup {}.", describe(&answer.backup)), look);
    for other in &answer.others {
        out += &format!("  There is another {}: --root {}\n", describe(other), other.root);
    }
    if answer.blocks_damaged > 0 {
        let blocks = counted(answer.blocks_damaged, "damaged block", "damaged blocks");
        out += &format!("  Skipped {blocks}.\n");
    }
    out
}

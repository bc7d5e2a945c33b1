//! Imports.

use crate::format::{bytes, clean_json, clean_line, count, counted, span};
use crate::look::{Look, Tone};
use crate::render::done;
use crate::table::Table;
use rhizome_api::import::{
    ApplyAnswer, ImportKind, Item, ListAnswer, Loss, PlanAnswer, TakeoutReport, UndoAnswer,
};
use rhizome_api::word;

/// How many items of a report are shown to people; `--json` has all of them.
const ITEMS_SHOWN: usize = 20;

/// What an import would do.
pub(crate) fn plan(plan: &PlanAnswer, look: &Look) -> String {
    let (new, updated) = (count(plan.new), count(plan.updated));
    let attachments = counted(plan.attachments, "attachment", "attachments");
    let target = match plan.takeout {
        Some(_) => String::new(),
        None => format!(" → {}", clean_line(&plan.collection)),
    };
    let (mut out, failed) = source_failure(&plan.failed, look);
    out += &format!(
        "{}{target}: {new} new, {updated} changed, {} already there, {attachments}, {}\n",
        clean_line(&plan.path),
        count(plan.unchanged),
        bytes(plan.bytes),
    );
    out += &takeout(plan.takeout.as_ref());
    for sample in &plan.sample {
        let (path, source) = (clean_line(&sample.path), clean_line(&sample.source));
        let fields = clean_json(&sample.fields.to_string());
        out += &format!("  {path}  from {source}\n    {}\n", look.paint(Tone::Faint, fields));
    }
    out += &rest(plan.gone, plan.other_kind, &plan.path, look);
    out += &losses(&plan.losses, look);
    let unlisted = plan.unlisted.unwrap_or_default();
    out += &items("would be skipped", &plan.skipped, unlisted.skipped, look);
    out + &items("cannot be read", failed, unlisted.failed, look)
}

/// Accounts for every photo and Drive file of a Takeout.
fn takeout(report: Option<&TakeoutReport>) -> String {
    let Some(report) = report else { return String::new() };
    let mut out = String::new();
    if let [first, .., last] = &report.archives[..] {
        let (first, last) = (clean_line(first), clean_line(last));
        out += &format!("Read {} archives, {first} to {last}\n", report.archives.len());
    }
    for (product, files) in [("Photos", &report.photos), ("Drive", &report.drive)] {
        let Some(files) = files else { continue };
        let list = |counts: &[(u64, &str, &str)]| {
            let shown = counts.iter().filter(|it| it.0 > 0).map(|it| counted(it.0, it.1, it.2));
            shown.collect::<Vec<_>>().join(", ")
        };
        let fates = list(&[
            (files.stored, "new", "new"),
            (files.moved, "moved", "moved"),
            (files.unchanged, "already there", "already there"),
            (files.duplicates, "duplicate", "duplicates"),
            (files.metadata, "metadata file", "metadata files"),
            (files.skipped, "skipped", "skipped"),
            (files.failed, "failed", "failed"),
        ]);
        let more =
            list(&[(files.albums, "album", "albums"), (files.undated, "undated", "undated")]);
        let (folder, found) = (clean_line(&files.folder), counted(files.found, "file", "files"));
        let separator = if more.is_empty() { "" } else { "; " };
        out += &format!("Google {product} → folder {folder}: {found}: {fates}{separator}{more}\n");
    }
    out
}

/// Splits off the line for a failure of the whole source, which comes first and has no path.
fn source_failure<'a>(failed: &'a [Item], look: &Look) -> (String, &'a [Item]) {
    match failed.split_first() {
        Some((first, others)) if first.path.is_empty() => {
            let mark = look.paint(Tone::Attention, "warning:");
            (format!("{mark} {}\n", clean_line(&first.reason)), others)
        }
        _ => (String::new(), failed),
    }
}

/// What the source no longer has, and what it is instead if nothing was found in it.
fn rest(gone: u64, other: Option<ImportKind>, path: &str, look: &Look) -> String {
    let mut out = String::new();
    if gone > 0 {
        let (what, stay) = match gone {
            1 => ("document of an earlier import is", "it stays"),
            _ => ("documents of earlier imports are", "they stay"),
        };
        out += &format!("{} {what} no longer in the source; {stay} here\n", count(gone));
    }
    if let Some(other) = other {
        let (mark, other) = (look.paint(Tone::Attention, "wrong format:"), other.name());
        out += &format!("{mark} try rhizome import {other} {}\n", word(path));
    }
    out
}

fn losses(losses: &[Loss], look: &Look) -> String {
    let line = |loss: &Loss| {
        let mark = look.paint(Tone::Attention, "warning:");
        let place = match (loss.path.as_str(), loss.count) {
            ("", times) => counted(times, "time", "times"),
            (path, 1) => format!("in {}", clean_line(path)),
            (path, times) => format!("{} times, first in {}", count(times), clean_line(path)),
        };
        format!("{mark} {}, {place}\n", clean_line(&loss.what))
    };
    let mut out: String = losses.iter().take(ITEMS_SHOWN).map(line).collect();
    if losses.len() > ITEMS_SHOWN {
        out += &format!("  … and {} more; --json lists them\n", losses.len() - ITEMS_SHOWN);
    }
    out
}

/// The first items of a list, behind which there were so many `unlisted` ones.
fn items(what: &str, items: &[Item], unlisted: u64, look: &Look) -> String {
    let mut out = String::new();
    for item in items.iter().take(ITEMS_SHOWN) {
        let mark = look.paint(Tone::Attention, format!("{what}:"));
        out += &format!("{mark} {}: {}\n", clean_line(&item.path), clean_line(&item.reason));
    }
    if let Some(more) = items.len().checked_sub(ITEMS_SHOWN).filter(|more| *more > 0) {
        let listed = if unlisted == 0 { "all".to_owned() } else { count(items.len() as u64) };
        out += &format!("  … and {} more; --json lists {listed}\n", count(more as u64 + unlisted));
    }
    out
}

/// What an import did.
pub(crate) fn report(answer: &ApplyAnswer, path: &str, look: &Look) -> String {
    let unlisted = answer.unlisted.unwrap_or_default();
    let summary = format!(
        "{} imported, {} updated, {} already there, {} skipped, {} failed, {}, {} in {}",
        count(answer.imported),
        count(answer.updated),
        count(answer.unchanged),
        count(answer.skipped.len() as u64 + unlisted.skipped),
        count(answer.failed.len() as u64 + unlisted.failed),
        counted(answer.attachments, "attachment", "attachments"),
        bytes(answer.bytes),
        span(answer.took_ms),
    );
    let headline = match answer.imported + answer.updated + answer.unchanged {
        0 => format!("{} {summary}\n", look.paint(Tone::Attention, "Nothing imported:")),
        _ if answer.takeout.is_some() && !answer.failed.is_empty() => {
            format!("{} {summary}\n", look.paint(Tone::Attention, "Incomplete:"))
        }
        _ => done(&summary, look),
    };
    let (warning, failed) = source_failure(&answer.failed, look);
    warning
        + &headline
        + &takeout(answer.takeout.as_ref())
        + &super::data::mended(answer.mended, look)
        + &rest(answer.gone, answer.other_kind, path, look)
        + &losses(&answer.losses, look)
        + &items("skipped", &answer.skipped, unlisted.skipped, look)
        + &items("failed", failed, unlisted.failed, look)
}

/// What was taken back.
pub(crate) fn undone(answer: &UndoAnswer, look: &Look) -> String {
    let text = format!("Import {} undone: {}.", answer.batch, undoing(answer));
    done(&text, look) + &items("kept", &answer.kept, answer.kept_unlisted, look)
}

/// What would be taken back.
pub(crate) fn to_undo(answer: &UndoAnswer, look: &Look) -> String {
    let text =
        format!("Preview of undoing import {}: {}.\n", clean_line(&answer.batch), undoing(answer));
    text + &items("kept", &answer.kept, answer.kept_unlisted, look)
}

fn undoing(answer: &UndoAnswer) -> String {
    let mut removed = counted(answer.removed, "document", "documents");
    if answer.files_removed > 0 {
        removed += &format!(" and {}", counted(answer.files_removed, "file", "files"));
    }
    match answer.restored {
        0 => format!("{removed} removed"),
        restored => format!("{removed} removed, {} restored", count(restored)),
    }
}

/// The answer to `import list`.
pub(crate) fn list(answer: &ListAnswer, look: &Look) -> String {
    let mut table =
        Table::new(&["batch", "kind", "when", "imported", "failed", "state", "on", "from"]);
    for batch in &answer.batches {
        let state = match (batch.undone, batch.finished) {
            (true, _) => "taken back",
            (false, true) => "done",
            (false, false) => "interrupted",
        };
        let age = look.when(batch.at_ms);
        let (imported, failed) = (look.count(batch.imported), look.count(batch.failed));
        let (kind, on, from) = (batch.kind.name(), &batch.device, &batch.path);
        table.row(&[&batch.id, kind, &age, &imported, &failed, state, on, from]);
    }
    table.text(look)
}

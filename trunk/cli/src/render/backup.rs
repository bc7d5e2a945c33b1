//! Backups and their schedule.

use crate::commands::folder::HOLDING_KIND;
use crate::format::{bytes, clean_line, counted, span};
use crate::look::{Look, Tone};
use crate::render::done;
use crate::table::Table;
use rhizome_api::backup::{HoldingReport, HoldingState, Schedule, ScheduleAnswer, VerifyAnswer};
use rhizome_api::snapshot::ExportAnswer;

/// The response to `backup create`.
pub(crate) fn created(answer: &ExportAnswer, look: &Look) -> String {
    written(&answer.path, answer.bytes, look) + &notes(answer, look)
}

fn written(path: &str, size: u64, look: &Look) -> String {
    done(&format!("Wrote and verified {path} ({}).", bytes(size)), look)
}

/// What a new backup includes beyond its checkpoint, and what it omits.
pub(super) fn notes(answer: &ExportAnswer, look: &Look) -> String {
    let mut out =
        unconfirmed(answer.unconfirmed, look) + &left_out(answer.left_out, &answer.holdings);
    if !answer.spaces.is_empty() && !look.quiet {
        let spaces = counted(answer.spaces.len() as u64, "space is", "spaces are");
        out += &format!("  {spaces} in {}.spaces; keep both.\n", clean_line(&answer.path));
    }
    out += &holdings(&answer.holdings, look);
    if answer.set_aside > 0 {
        let set_aside = counted(answer.set_aside, "change is", "changes are");
        out += &format!("{set_aside} quarantined and not in the backup: rhizome quarantine list\n");
    }
    out
}

/// A line for each space or other holding, with its next step.
pub(super) fn holdings(reports: &[HoldingReport], look: &Look) -> String {
    let mut out = String::new();
    for report in reports.iter().filter(|it| !look.quiet || it.is_failure()) {
        let (tone, mark, state) = match report.state {
            HoldingState::Included => (Tone::Good, "✔", "is in the backup"),
            HoldingState::Available => (Tone::Good, "✔", "is available from its host or owner"),
            HoldingState::Synced => (Tone::Good, "✔", "is restored"),
            HoldingState::Syncing => (Tone::Attention, "•", "is not restored yet"),
            HoldingState::ReadOnly => (Tone::Attention, "•", "is restored read-only"),
            HoldingState::Excluded => (Tone::Attention, "•", "is not included"),
            HoldingState::Incomplete => (Tone::Bad, "✘", "is incomplete"),
            HoldingState::Missing => (Tone::Bad, "✘", "is missing"),
            HoldingState::Damaged => (Tone::Bad, "✘", "is damaged"),
        };
        let mut line = format!("The {} {} {state}", report.kind, report.name);
        if report.documents > 0 {
            line += &format!(" ({})", counted(report.documents, "document", "documents"));
        }
        line.extend(report.detail.iter().map(|detail| format!(": {detail}")));
        out += &format!("{} {}.\n", look.paint(tone, mark), clean_line(&line));
        out.extend(report.hint.iter().map(|hint| format!("  hint: {}\n", clean_line(hint))));
    }
    out
}

pub(super) fn unconfirmed(changes: u64, look: &Look) -> String {
    if changes == 0 || look.quiet {
        return String::new();
    }
    let changes = counted(changes, "unconfirmed change", "unconfirmed changes");
    format!("  The backup includes {changes}.\n")
}

/// Whether a report is about the files of a folder whose contents the backup omits.
pub(super) fn names_omitted_files(report: &HoldingReport) -> bool {
    report.kind == HOLDING_KIND && report.hint.is_some()
}

fn left_out(attachments: u64, reports: &[HoldingReport]) -> String {
    if attachments == 0 {
        return String::new();
    }
    let attachments = counted(attachments, "attachment is", "attachments are");
    let step = if reports.iter().any(names_omitted_files) { "." } else { ": rhizome status" };
    format!("{attachments} missing or damaged and not in the backup{step}\n")
}

/// The response to `backup verify`.
pub(crate) fn verified(answer: &VerifyAnswer, look: &Look) -> String {
    let documents = counted(answer.documents, "document", "documents");
    let attachments = counted(answer.attachments, "attachment", "attachments");
    let mut out = done(&format!("Verified {documents} and {attachments}."), look);
    out += &unconfirmed(answer.unconfirmed, look);
    let cross = look.paint(Tone::Bad, "✘");
    if answer.attachments_missing > 0 {
        let missing = counted(answer.attachments_missing, "attachment is", "attachments are");
        out += &format!("{cross} {missing} missing or damaged.\n");
    }
    if answer.file_damaged {
        out += &format!("{cross} The file is truncated or damaged. Its documents are intact.\n");
        out += "  Create a new backup: rhizome backup create FILE\n";
    }
    out + &holdings(&answer.holdings, look)
}

/// The response to `backup schedule` and `backup unschedule`.
pub(crate) fn scheduled(answer: &ScheduleAnswer, look: &Look) -> String {
    let Some(schedule) = &answer.schedule else {
        return done("Scheduled backups are off. Existing files were kept.", look);
    };
    let first = schedule.files.last();
    let first = first.map(|file| {
        written(&file.path, file.bytes, look)
            + &left_out(file.left_out, &file.holdings)
            + &holdings(&file.holdings, look)
    });
    first.unwrap_or_default() + &done(&format!("Backing up {}.", settings(schedule)), look)
}

pub(super) fn settings(schedule: &Schedule) -> String {
    let Schedule { folder, interval_ms, keep, .. } = schedule;
    format!("every {} to {}, keeping {keep}", span(*interval_ms), clean_line(folder))
}

/// The response to `backup list`.
pub(crate) fn list(answer: &ScheduleAnswer, look: &Look) -> String {
    let Some(schedule) = &answer.schedule else { return String::new() };
    let mut table = Table::new(&["file", "created", "size", "complete"]);
    for file in &schedule.files {
        let omits_space = file.holdings.iter().any(HoldingReport::is_failure);
        let complete = if file.left_out == 0 && !omits_space { "yes" } else { "no" };
        table.row(&[&file.path, &look.when(file.created_ms), &bytes(file.bytes), complete]);
    }
    match look.plain || look.quiet {
        true => table.text(look),
        false => format!("Backing up {}.\n\n{}", settings(schedule), table.text(look)),
    }
}

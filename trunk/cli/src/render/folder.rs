//! Synced folders: their state, their problems, and the command that solves each.

pub(crate) mod cache;
mod derived;
pub(crate) mod history;
pub(crate) mod lifecycle;

use crate::format::{ago, bytes, clean_line, count, counted};
use crate::look::{Look, Tone};
use crate::render::done;
use crate::table::Table;
use rhizome_api::folder::{
    AddAnswer, ExpireAnswer, FolderStatus, ListAnswer, Mode, Phase, Preview, State,
};
use rhizome_api::word;

/// How many paths of a list are shown; `--json` has more.
const PATHS_SHOWN: usize = 20;

/// How many held deletions are shown as examples.
const HELD_SHOWN: usize = 5;

/// How many skipped paths a backup or export shows as examples.
const SKIPPED_SHOWN: usize = 5;

/// Whether the folder cannot become equal to its disk without the user.
pub(crate) fn needs_attention(folder: &FolderStatus) -> bool {
    let has_failed = folder.skipped.iter().any(|skipped| skipped.failed);
    has_failed || folder.state == State::Paused || folder.held.is_some()
}

/// `rhizome folder VERB NAME`, ready to paste.
pub(crate) fn command(verb: &str, folder: &FolderStatus) -> String {
    command_on(verb, folder, "")
}

/// Like [`command`], with `suffix` after the name.
pub(crate) fn command_on(verb: &str, folder: &FolderStatus, suffix: &str) -> String {
    // Another person can choose the name, and it must not act as a flag.
    let name = if folder.name.starts_with('-') { &folder.id } else { &folder.name };
    format!("rhizome folder {verb} {}{suffix}{}", word(name), space_flag(folder))
}

/// The command that joins the folder.
pub(crate) fn join_command(folder: &FolderStatus) -> String {
    let separator = if folder.name.starts_with('-') { '=' } else { ' ' };
    let (name, space) = (word(&folder.name), space_flag(folder));
    format!("rhizome folder add DIR --name{separator}{name}{space}")
}

fn space_flag(folder: &FolderStatus) -> String {
    let space = folder.space_name.as_ref().or(folder.space.as_ref());
    space.map(|space| format!(" --space {}", word(space))).unwrap_or_default()
}

/// The label of a progress bar.
pub(crate) const fn phase(phase: Phase) -> &'static str {
    match phase {
        Phase::Scanning => "scanning",
        Phase::Uploading => "saving",
        Phase::Downloading => "writing",
    }
}

/// The state in a word or two. `--plain` has the API's word.
fn state(folder: &FolderStatus, look: &Look) -> &'static str {
    match folder.state {
        State::Remote => look.cell("not joined", "remote"),
        State::Paused => "paused",
        State::Scanning => "scanning",
        State::Syncing => "syncing",
        State::Idle if folder.held.is_some() => look.cell("deletions held", "idle"),
        State::Idle if needs_attention(folder) => look.cell("files failed", "idle"),
        State::Idle => look.cell("in sync", "idle"),
    }
}

/// Only a device that has joined a vault counts its notes as files.
fn uncounted_notes(folder: &FolderStatus, look: &Look) -> &'static str {
    if folder.notes && folder.dir.is_none() { look.cell(" + notes", "") } else { "" }
}

/// Names the mode of a one-way directory.
fn mode_suffix(folder: &FolderStatus) -> String {
    if folder.mode.is_two_way() { String::new() } else { format!(" ({})", folder.mode.name()) }
}

fn contents(folder: &FolderStatus) -> String {
    format!("{}, {}", counted(folder.files, "file", "files"), bytes(folder.bytes))
}

/// The response to `folder list`, and the table in `rhizome status`.
pub(crate) fn list(answer: &ListAnswer, look: &Look) -> String {
    if answer.folders.is_empty() && !look.plain {
        return "No folders.\n".to_owned();
    }
    let head = ["folder", "state", "files", "size", "directory", "space"];
    let omits_space = !look.plain && answer.folders.iter().all(|folder| folder.space.is_none());
    let columns = head.len() - usize::from(omits_space);
    let mut table = Table::new(&head[..columns]);
    for folder in &answer.folders {
        let notes = if folder.notes && !look.plain { " (notes)" } else { "" };
        let size = if look.plain { folder.bytes.to_string() } else { bytes(folder.bytes) };
        let mode = if look.plain { String::new() } else { mode_suffix(folder) };
        let (name, files) = (format!("{}{notes}{mode}", folder.name), look.count(folder.files));
        let files = files + uncounted_notes(folder, look);
        let dir = folder.dir.as_deref().unwrap_or_default();
        let space = folder.space_name.as_deref().unwrap_or_default();
        table.row(&[name.as_str(), state(folder, look), &files, &size, dir, space][..columns]);
    }
    table.text(look)
}

/// The response to `folder status`. `--plain` prints the skipped paths.
pub(crate) fn status(answer: &ListAnswer, look: &Look) -> String {
    if look.plain {
        let mut table = Table::new(&["folder", "path", "result", "reason"]);
        for folder in &answer.folders {
            for skipped in &folder.skipped {
                let result = if skipped.failed { "failed" } else { "skipped" };
                table.row(&[&folder.name, &skipped.path, result, &skipped.reason]);
            }
        }
        return table.text(look);
    }
    if answer.folders.is_empty() {
        return "This device syncs no folders.\n".to_owned();
    }
    answer.folders.iter().map(|folder| details(folder, look)).collect::<Vec<_>>().join("\n")
}

fn details(folder: &FolderStatus, look: &Look) -> String {
    let name = look.paint(Tone::Strong, clean_line(&folder.name));
    let dir = look.paint(Tone::Faint, clean_line(folder.dir.as_deref().unwrap_or_default()));
    let mut facts = vec![state(folder, look).to_owned(), contents(folder)];
    facts.extend(folder.space_name.as_ref().map(|space| format!("space {space}")));
    facts.extend(folder.notes.then(|| "notes".to_owned()));
    facts.extend((!folder.mode.is_two_way()).then(|| folder.mode.name().to_owned()));
    facts.extend(folder.scanned_ms.map(|then| format!("scanned {}", ago(look.now_ms, then))));
    let mut lines = vec![facts.join(" · ")];
    if let Some(progress) = folder.progress {
        let of = |total: u64, text: fn(u64) -> String| match total {
            0 => String::new(),
            total => format!(" of {}", text(total)),
        };
        let (files, size) = (of(progress.total, count), of(progress.total_bytes, bytes));
        let (phase, done, moved) = (phase(progress.phase), progress.done, bytes(progress.bytes));
        lines.push(format!("{phase}: {}{files} files, {moved}{size}", count(done)));
    } else if folder.pending > 0 {
        lines.push(format!("{} waiting", counted(folder.pending, "change is", "changes are")));
    }
    lines.extend(folder.expiry_waits.as_ref().map(|why| format!("expiry is waiting: {why}")));
    if !folder.only.is_empty() {
        lines.push(format!("only: {}", folder.only.join(", ")));
    }
    lines.extend(folder.remote.iter().flat_map(cache::remote_files));
    lines.extend(folder.derived.iter().flat_map(derived::lines));
    match folder.state {
        State::Remote => lines.push(format!("to sync it here: {}", join_command(folder))),
        State::Idle if !folder.watching => {
            lines.push("changes cannot be watched, so it is scanned every minute".to_owned());
        }
        _ => {}
    }
    let lines: String = lines.iter().map(|line| format!("  {}\n", clean_line(line))).collect();
    let title = format!("{name}  {dir}");
    let problems = problems(folder, look) + &disk_warning(folder, look);
    format!("{}\n{lines}{}{problems}", title.trim_end(), left_out(folder))
}

fn disk_warning(folder: &FolderStatus, look: &Look) -> String {
    let line = |text: &str| problem(&format!("Warning: {text}."), &[], look);
    folder.disk_warning.as_deref().map(line).unwrap_or_default()
}

/// The response to `folder wait`.
pub(crate) fn waited(answer: &ListAnswer, look: &Look) -> String {
    if answer.folders.is_empty() {
        return done("This device syncs no folders.", look);
    }
    let one = |folder: &FolderStatus| {
        let name = &folder.name;
        let summary = match needs_attention(folder) || folder.state == State::Remote {
            true => clean_line(&format!("{name} is not in sync.")) + "\n",
            false => done(&format!("{name} is in sync: {}.", contents(folder)), look),
        };
        summary + &problems(folder, look)
    };
    answer.folders.iter().map(one).collect()
}

/// A line that starts with `!`, followed by indented ones.
fn problem(title: &str, lines: &[String], look: &Look) -> String {
    let lines: String = lines.iter().map(|line| format!("  {}\n", clean_line(line))).collect();
    format!("{} {}\n{lines}", look.paint(Tone::Attention, "!"), clean_line(title))
}

fn problems(folder: &FolderStatus, look: &Look) -> String {
    let mut out = pause(folder, look) + &held(folder, look);
    if folder.held.is_some() {
        out += &format!("  To delete them: {}\n", clean_line(&command("confirm", folder)));
        out += &format!("  To keep them:   {}\n", clean_line(&command("restore", folder)));
    }
    let (failed, total) = skipped(folder, true);
    if total > 0 {
        out += &problem(&format!("{} failed:", counted(total, "path", "paths")), &failed, look);
    }
    if folder.conflicts > 0 {
        let title = counted(folder.conflicts, "conflict copy", "conflict copies");
        let dir = folder.dir.as_deref();
        let find = dir.map(|dir| format!("find {} -name '* (conflict *'", word(dir)));
        let title = format!("{title}: take what you need, then delete the copy.");
        out += &problem(&title, find.as_slice(), look);
    }
    out
}

/// The paths that rules leave out, or that are on their way. They need no action.
fn left_out(folder: &FolderStatus) -> String {
    let lines = skipped(folder, false).0;
    lines.iter().map(|line| format!("  skipped {}\n", clean_line(line))).collect()
}

/// The same in one line, for a command that copies the folder.
pub(crate) fn skipped_by_rules(folder: &FolderStatus) -> Option<String> {
    let (lines, total) = skipped(folder, false);
    let shown = lines[..lines.len().min(SKIPPED_SHOWN)].join("; ");
    let (name, paths) = (&folder.name, counted(total, "path", "paths"));
    (total > 0).then(|| clean_line(&format!("{name} skips {paths} on this disk: {shown}")))
}

/// Lines for the failed paths or for the other skipped ones, and the number of such paths.
fn skipped(folder: &FolderStatus, failed: bool) -> (Vec<String>, u64) {
    let failures = folder.skipped.iter().filter(|it| it.failed).count();
    // Failures are listed first, so the paths beyond the list count as its last one does.
    let failures = match folder.skipped.last() {
        Some(last) if last.failed => folder.skipped_count,
        _ => failures as u64,
    };
    let total = if failed { failures } else { folder.skipped_count.saturating_sub(failures) };
    let chosen = folder.skipped.iter().filter(|it| it.failed == failed).take(PATHS_SHOWN);
    (with_rest(chosen.map(|it| format!("{}: {}", it.path, it.reason)).collect(), total), total)
}

fn pause(folder: &FolderStatus, look: &Look) -> String {
    match &folder.reason {
        _ if folder.state != State::Paused => String::new(),
        Some(reason) => problem(&format!("Paused: {reason}"), folder.hint.as_slice(), look),
        None => problem("Paused by you.", &[command("resume", folder)], look),
    }
}

/// The held deletions, with examples.
pub(crate) fn held(folder: &FolderStatus, look: &Look) -> String {
    let Some(held) = &folder.held else { return String::new() };
    let sides = [
        (held.outgoing, "gone from this disk but still on your other devices"),
        (held.incoming, "deleted elsewhere but still on this disk"),
    ];
    let sides = sides.iter().filter(|(number, _)| *number > 0);
    let sides = sides.map(|(number, what)| format!("{} {what}", counted(*number, "file", "files")));
    let title = format!("Deletions are held: {}.", sides.collect::<Vec<_>>().join("; "));
    let paths = held.paths.iter().take(HELD_SHOWN).cloned().collect();
    problem(&title, &with_rest(paths, held.outgoing + held.incoming), look)
}

/// Adds a line that counts the rest of `total`.
fn with_rest(mut lines: Vec<String>, total: u64) -> Vec<String> {
    let rest = total.saturating_sub(lines.len() as u64);
    lines.extend((rest > 0).then(|| format!("… and {} more; see --json", count(rest))));
    lines
}

/// The response to `folder add`.
pub(crate) fn added(answer: &AddAnswer, look: &Look) -> String {
    let (name, dir) = (&answer.folder.name, answer.folder.dir.as_deref().unwrap_or_default());
    let (warning, mode) = (disk_warning(&answer.folder, look), mode_suffix(&answer.folder));
    let Some(planned) = &answer.preview else {
        let verb = if answer.joined { "Joined" } else { "Created" };
        return done(&format!("{verb} folder {name} in {dir}{mode}."), look) + &warning;
    };
    let verb = if answer.joined { "join the existing" } else { "create the" };
    let title = clean_line(&format!("This would {verb} folder {name}{mode}."));
    let rows = preview(planned, answer.folder.mode);
    format!("{title}\n{rows}{warning}Dry run: nothing was changed.\n")
}

fn preview(preview: &Preview, mode: Mode) -> String {
    let conflict = match mode.only_sends() {
        true => "different here; the folder's file becomes a conflict copy",
        false => "different here, kept as a conflict copy",
    };
    let sized = |what: &str, size: u64| format!("{what} ({})", bytes(size));
    let rows = [
        (preview.upload, sized("to save from this disk", preview.upload_bytes)),
        (preview.download, sized("to write to this disk", preview.download_bytes)),
        (preview.equal, "already equal".to_owned()),
        (preview.stale, "outdated here, to be updated".to_owned()),
        (preview.deleted, "deleted elsewhere, kept until you confirm".to_owned()),
        (preview.conflicts, conflict.to_owned()),
        (preview.unsynced.unwrap_or(0), "different here, and left unsynced".to_owned()),
    ];
    let rows = rows.iter().filter(|(number, _)| *number > 0);
    rows.map(|(number, what)| format!("  {} {what}\n", counted(*number, "file", "files"))).collect()
}

pub(crate) fn paused(folder: &FolderStatus, look: &Look) -> String {
    done(&format!("Paused {} on this device.", folder.name), look)
}

pub(crate) fn resumed(folder: &FolderStatus, look: &Look) -> String {
    match folder.reason {
        Some(_) if folder.state == State::Paused => pause(folder, look),
        _ => done(&format!("Resumed {}.", folder.name), look),
    }
}

/// Takes the status from before the confirmation.
pub(crate) fn confirmed(before: &FolderStatus, look: &Look) -> String {
    let Some(held) = &before.held else {
        return done(&format!("{} has no held deletions.", before.name), look);
    };
    let files = counted(held.outgoing + held.incoming, "file", "files");
    done(&format!("Deleting {files}; `{}` lists them.", command("trash", before)), look)
}

/// Takes the status from before the removal, which still has the directory.
pub(crate) fn removed(before: &FolderStatus, look: &Look) -> String {
    let (name, dir) = (&before.name, before.dir.as_deref().unwrap_or_default());
    done(&format!("Stopped syncing {name}. Its files stay in {dir} and on other devices."), look)
}

/// The warning after a removal that leaves files to the cloud peer.
pub(crate) fn left_with_one_copy(files: u64) -> String {
    format!(
        "without the directory, {} one copy, on the cloud peer; before you delete it, make a \
         backup or run rhizome folder cache all",
        counted(files, "file has", "files have")
    )
}

pub(crate) fn selected(folder: &FolderStatus, look: &Look) -> String {
    let name = &folder.name;
    let text = match folder.only.join(", ") {
        paths if paths.is_empty() => format!("All of {name} syncs with this disk."),
        paths => format!("Of {name}, only {paths} syncs with this disk. Nothing was deleted."),
    };
    done(&text, look)
}

pub(crate) fn retention(folder: &FolderStatus, look: &Look) -> String {
    let (name, days) = (&folder.name, counted(folder.keep_days.into(), "day", "days"));
    done(&format!("{name} keeps old versions and deleted files for at least {days}."), look)
}

pub(crate) fn old_versions(answer: &ExpireAnswer) -> String {
    format!("{} ({})", counted(answer.versions, "old version", "old versions"), bytes(answer.bytes))
}

/// The response to `folder expire`.
pub(crate) fn expired(answer: &ExpireAnswer, look: &Look) -> String {
    let versions = old_versions(answer);
    match (&answer.refused, &answer.waiting) {
        (Some(reason), _) => format!("No version can be deleted: {}.\n", clean_line(reason)),
        _ if answer.dry_run => format!("Would delete {versions}.\n"),
        (None, Some(reason)) => {
            format!("Deleted {versions}.\nThe space returns later; {}.\n", clean_line(reason))
        }
        (None, None) => {
            let later = "Other devices free the space after 14 days. So does a cloud peer, unless \
                         it is over half full\nand no other device has left files to it.\n";
            done(&format!("Deleted {versions}."), look) + if look.quiet { "" } else { later }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::expect;
    use rhizome_api::folder::{HeldDeletions, Progress, Skipped};

    fn ignored() -> Skipped {
        Skipped { path: ".git".to_owned(), reason: "ignored".to_owned(), failed: false }
    }

    fn folders() -> ListAnswer {
        let docs = FolderStatus {
            name: "My docs".to_owned(),
            dir: Some("/media/docs".to_owned()),
            state: State::Idle,
            files: 1_200,
            bytes: 2_048,
            watching: true,
            ..FolderStatus::default()
        };
        let reason = "name collides with a.txt".to_owned();
        let troubled = FolderStatus {
            held: Some(HeldDeletions { outgoing: 30, incoming: 0, paths: vec!["a".to_owned()] }),
            skipped: vec![
                Skipped { path: "A\u{1b}.txt".to_owned(), reason, failed: true },
                ignored(),
            ],
            skipped_count: 2,
            ..docs.clone()
        };
        let progress =
            Progress { phase: Phase::Uploading, done: 3, total: 9, ..Default::default() };
        let busy = FolderStatus { state: State::Syncing, progress: Some(progress), ..docs.clone() };
        let paused = FolderStatus { state: State::Paused, ..docs.clone() };
        let (space, space_name) = (Some("id".to_owned()), Some("Trip".to_owned()));
        let remote = FolderStatus { state: State::Remote, dir: None, space, space_name, ..docs };
        ListAnswer { folders: vec![troubled, busy, paused, remote], deleted: Vec::new() }
    }

    #[test]
    fn each_problem_names_the_next_step() {
        expect![[r#"
            My docs  /media/docs
              deletions held · 1 200 files, 2.0 KiB
              skipped .git: ignored
            ! Deletions are held: 30 files gone from this disk but still on your other devices.
              a
              … and 29 more; see --json
              To delete them: rhizome folder confirm 'My docs'
              To keep them:   rhizome folder restore 'My docs'
            ! 1 path failed:
              A\u{1b}.txt: name collides with a.txt

            My docs  /media/docs
              syncing · 1 200 files, 2.0 KiB
              saving: 3 of 9 files, 0 B

            My docs  /media/docs
              paused · 1 200 files, 2.0 KiB
            ! Paused by you.
              rhizome folder resume 'My docs'

            My docs
              not joined · 1 200 files, 2.0 KiB · space Trip
              to sync it here: rhizome folder add DIR --name 'My docs' --space Trip
        "#]]
        .assert_eq(&status(&folders(), &Look::bare()));
        let attention: Vec<_> = folders().folders.iter().map(needs_attention).collect();
        assert_eq!(attention, [true, false, true, false]);
    }

    #[test]
    fn ignored_paths_are_no_problem_after_a_wait() {
        let troubled = folders().folders.remove(0);
        let folder =
            FolderStatus { held: None, skipped: vec![ignored()], skipped_count: 1, ..troubled };
        let text =
            waited(&ListAnswer { folders: vec![folder], deleted: Vec::new() }, &Look::bare());
        assert_eq!(text, "✔ My docs is in sync: 1 200 files, 2.0 KiB.\n");
    }

    #[test]
    fn plain_rows_have_every_column_and_exact_numbers() {
        let rows = list(&folders(), &Look { plain: true, ..Look::bare() });
        assert_eq!(rows.lines().next(), Some("My docs\tidle\t1200\t2048\t/media/docs\t"));
    }
}

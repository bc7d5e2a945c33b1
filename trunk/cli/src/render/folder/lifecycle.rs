//! Renamed, deleted and undeleted folders.

use super::{command, contents};
use crate::format::{bytes, clean_line, counted};
use crate::look::Look;
use crate::render::done;
use rhizome_api::folder::{DeleteAnswer, FolderStatus, ListAnswer, NotesRequest};

/// The response to `folder list`. `--plain` prints only the table.
pub(crate) fn list(answer: &ListAnswer, look: &Look) -> String {
    let line = |folder: &FolderStatus| {
        let is_same = |it: &&FolderStatus| it.name == folder.name && it.space == folder.space;
        let is_unique = answer.deleted.iter().filter(is_same).count() == 1;
        let name = if is_unique { &folder.name } else { &folder.id };
        let undo = command("undelete", &FolderStatus { name: name.clone(), ..folder.clone() });
        clean_line(&format!(
            "Deleted: {} ({}). To restore it: {undo}",
            folder.name,
            contents(folder)
        )) + "\n"
    };
    let deleted: String = answer.deleted.iter().filter(|_| !look.plain).map(line).collect();
    super::list(answer, look) + &deleted
}

pub(crate) fn renamed(before: &FolderStatus, now: &FolderStatus, look: &Look) -> String {
    done(&format!("Renamed {} to {}. No directory was moved.", before.name, now.name), look)
}

pub(crate) fn undeleted(folder: &FolderStatus, look: &Look) -> String {
    done(&format!("Restored {}: {}.", folder.name, contents(folder)), look)
}

/// The response to `folder notes`.
pub(crate) fn notes(request: &NotesRequest, folder: &FolderStatus, look: &Look) -> String {
    let (name, count) =
        (&folder.name, |notes: &[String]| counted(notes.len() as u64, "note", "notes"));
    let added = match request.add_all {
        true => Some("every note that was in no vault".to_owned()),
        false => (!request.add.is_empty()).then(|| count(&request.add)),
    };
    let sentences = [
        request.enabled.map(|enabled| match enabled {
            true => format!("The Markdown files of {name} are notes."),
            false => format!("The notes of {name} are ordinary files now."),
        }),
        added.map(|added| format!("Moved {added} into {name}.")),
        (!request.remove.is_empty())
            .then(|| format!("Took {} out of {name}.", count(&request.remove))),
    ];
    done(&Vec::from_iter(sentences.into_iter().flatten()).join(" "), look)
}

/// The warning about files that the deletion may leave without any copy.
pub(crate) fn not_here(answer: &DeleteAnswer) -> Option<String> {
    let files = counted(answer.files_not_here, "file is", "files are");
    let name = &answer.folder.name;
    let text = format!(
        "{files} in no synced directory on this device; once {name} is deleted permanently, only \
         other disks and older backups can have a copy"
    );
    (answer.files_not_here > 0).then(|| clean_line(&text))
}

pub(crate) fn question(planned: &DeleteAnswer) -> String {
    let folder = &planned.folder;
    let whom = if folder.space.is_some() { "for all members" } else { "on all devices" };
    let subject = format!("Delete {} ({}) {whom}?", folder.name, contents(folder));
    clean_line(&format!("{subject} {} {}", what_stays(folder), undoing(planned)))
}

/// The response to `folder delete`.
pub(crate) fn deleted(answer: &DeleteAnswer, look: &Look) -> String {
    let folder = &answer.folder;
    let (subject, stays) = (format!("{} ({})", folder.name, contents(folder)), what_stays(folder));
    if answer.dry_run {
        return clean_line(&format!("Would delete {subject}. {stays} {}", undoing(answer))) + "\n";
    }
    let rest = match &answer.expired {
        None => format!("{} To undo it: {}", undoing(answer), command("undelete", folder)),
        Some(expired) => match (&expired.refused, &expired.waiting) {
            (Some(reason), _) => format!("Its versions cannot be deleted yet: {reason}."),
            (None, Some(reason)) => format!("The space returns later; {reason}."),
            (None, None) => {
                let versions = counted(expired.versions, "version", "versions");
                format!("Deleted {versions} ({}) permanently.", bytes(expired.bytes))
            }
        },
    };
    done(&format!("Deleted {subject}. {stays}"), look) + &clean_line(&rest) + "\n"
}

const fn what_stays(folder: &FolderStatus) -> &'static str {
    match folder.notes {
        true => "Files on disks stay, and so do the notes.",
        false => "Files on disks stay.",
    }
}

fn undoing(answer: &DeleteAnswer) -> String {
    let days = counted(answer.folder.keep_days.into(), "day", "days");
    match answer.expired {
        Some(_) => "This cannot be undone.".to_owned(),
        None => format!("This can be undone for {days}."),
    }
}

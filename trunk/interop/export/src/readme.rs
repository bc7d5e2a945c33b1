//! The page in an export that says what is what, and how it comes back.

use super::attachments::NAME as ATTACHMENTS;
use super::notes::{FILES, NOTES};
use super::records::FOLDERS;
use super::tables::FOLDER as TABLES;
use super::target::{Target, unwritten};
use super::{DOCUMENTS, Exported};
use rhizome_api::format::{clean_line, counted};
use rhizome_api::{ApiError, word};
use std::fs;
use std::io::Write;

/// Its name.
const NAME: &str = "README.md";

const SPACES: &str = "
Each space becomes a new one without members or write rules; skip its two commands if you can
rejoin it. Files and notes that you shared with it stop updating until you share them again.
Bound documents are also in the top-level `documents.jsonl`, and return as private documents.
";

const SYNCED: &str = "
To sync a folder again, move it out of `folders/` and run `rhizome folder add DIR`.
";

/// Writes it.
pub(super) fn write(target: &mut Target, done: &Exported) -> Result<(), ApiError> {
    let (notes, tables) = (inside(target, NOTES), inside(target, TABLES));
    let text = text(done, &notes, &tables, &|name| target.place(name).exists());
    let (mut file, name) = target.create(NAME)?;
    let written =
        file.write_all(text.as_bytes()).and_then(|()| rhizome_home::platform::sync_file(&file));
    written.map_err(|error| unwritten(name.as_ref(), &error))
}

/// What is in one of the folders.
fn inside(target: &Target, folder: &str) -> Vec<String> {
    let entries = fs::read_dir(target.place(folder)).into_iter().flatten().flatten();
    let name = |entry: fs::DirEntry| format!("{folder}/{}", entry.file_name().to_string_lossy());
    let mut names: Vec<String> = entries.map(name).collect();
    names.sort();
    names
}

fn text(
    done: &Exported,
    notes: &[String],
    tables: &[String],
    has: &dyn Fn(&str) -> bool,
) -> String {
    let mut out =
        "# Exported from Rhizome\n\nThese files are not encrypted and use open formats.\n\n\
                   | Path | Content |\n| --- | --- |\n"
            .to_owned();
    let mut row = |is_there: bool, place: &str, what: &str| {
        if is_there {
            out += &format!("| `{place}` | {what} |\n");
        }
    };
    let in_notes = "notes as Markdown with their attachments; vaults keep their folders";
    row(!notes.is_empty(), "notes/", in_notes);
    let in_tables = "tables as CSV; a `'` before text keeps it from running as a formula";
    row(!tables.is_empty(), "tables/", in_tables);
    for (folder, _, what) in FOLDERS {
        row(has(folder), &format!("{folder}/"), what);
    }
    row(has(FILES), "files/", "files that other documents refer to");
    row(!done.folders.is_empty(), "folders/", "the current files of each synced folder");
    let all = format!("all {} documents and the import history, as JSON Lines", done.documents);
    row(true, DOCUMENTS, &all);
    row(has(ATTACHMENTS), ATTACHMENTS, "the file and checksum of each attachment");
    for space in &done.spaces {
        let documents = counted(space.documents, "document", "documents");
        row(true, &format!("{}/", space.to), &format!("a shared space with {documents}"));
    }
    out += &omissions(done);
    let import = |kind: &str, path: &str| format!("rhizome import {kind} {}\n", word(path));
    out += "\n## Import into Rhizome\n\nTo restore everything as exported, ignoring later edits\n\
            to the other files, run this in this folder:\n\n```sh\n";
    out += &format!("rhizome data import {DOCUMENTS}\n");
    for space in &done.spaces {
        let name = word(space.to.trim_start_matches("spaces/"));
        let file = format!("{}/{DOCUMENTS}", space.to);
        out += &format!("rhizome space create {name}\n");
        out += &format!("rhizome data import {} --space {name}\n", word(&file));
    }
    out += "```\n";
    if !done.folders.is_empty() || done.spaces.iter().any(|space| !space.folders.is_empty()) {
        out += SYNCED;
    }
    if !done.spaces.is_empty() {
        out += SPACES;
    }
    let mut parts: String = notes.iter().map(|folder| import("markdown", folder)).collect();
    parts.extend(tables.iter().map(|table| import("csv", table)));
    parts.extend(
        FOLDERS
            .iter()
            .filter(|(folder, ..)| has(folder))
            .map(|(folder, kind, _)| import(kind, folder)),
    );
    if !parts.is_empty() {
        out += &format!("\nTo import only a part, as new documents:\n\n```sh\n{parts}```\n");
    }
    out
}

/// Other people chose the names, so they go in a code block.
fn omissions(done: &Exported) -> String {
    let lists = [
        ("These spaces were unavailable and are not included", &done.spaces_omitted),
        ("These are not part of an export", &done.excluded),
        ("These paths are bound to an unavailable space and may be outdated", &done.outdated),
    ];
    let mut out = String::new();
    for (title, names) in lists.into_iter().filter(|(_, names)| !names.is_empty()) {
        out += &format!("\n{title}:\n\n");
        out.extend(names.iter().map(|name| format!("    {}\n", clean_line(name))));
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::expect;

    #[test]
    fn the_page_names_what_is_there_and_the_commands_that_bring_it_back() {
        let done = Exported { documents: 7, ..Exported::default() };
        let notes = ["notes/Keep".to_owned(), "notes/my vault".to_owned()];
        let tables = ["tables/people.csv".to_owned()];
        let text = text(&done, &notes, &tables, &|name| name == ATTACHMENTS);
        expect![[r#"
            # Exported from Rhizome

            These files are not encrypted and use open formats.

            | Path | Content |
            | --- | --- |
            | `notes/` | notes as Markdown with their attachments; vaults keep their folders |
            | `tables/` | tables as CSV; a `'` before text keeps it from running as a formula |
            | `documents.jsonl` | all 7 documents and the import history, as JSON Lines |
            | `attachments.jsonl` | the file and checksum of each attachment |

            ## Import into Rhizome

            To restore everything as exported, ignoring later edits
            to the other files, run this in this folder:

            ```sh
            rhizome data import documents.jsonl
            ```

            To import only a part, as new documents:

            ```sh
            rhizome import markdown notes/Keep
            rhizome import markdown 'notes/my vault'
            rhizome import csv tables/people.csv
            ```
        "#]]
        .assert_eq(&text);
    }
}

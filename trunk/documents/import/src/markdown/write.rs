//! Notes as Markdown files: what came from one is that file again, byte for byte; any other note
//! gets front matter made of its fields, so that the importer reads the same out of it.

use rhizome_files::safe_path;
use serde_yaml_ng::{Mapping, Value};

use crate::field::{Field, Fields};
use crate::google_keep::ITEM_IN_BODY;
use crate::markdown::EXTENSIONS;
use crate::media::is_attachment;
use crate::names::disk_name;
use crate::path::{extension, file_name};
use crate::time;

/// Fields that stand elsewhere in the file, or under another name, and the console's sort key.
const PLACED: [&str; 9] = [
    "title",
    "editedMs",
    "createdAt",
    "modifiedAt",
    "tags",
    "body",
    "items",
    "attachments",
    "properties",
];

/// Where the Markdown file was that a document came from; none if it came from none.
#[must_use]
pub fn note_path(fields: &Fields) -> Option<String> {
    let path = safe_path(fields.get("path")?.as_text()?).ok()?;
    let extension = extension(&path);
    (extension == "txt" || EXTENSIONS.contains(&extension.as_str())).then_some(path)
}

/// The file name of a note that came from no file: its title, or else its document id.
#[must_use]
pub fn note_name(title: Option<&str>, id: &str) -> String {
    let title = title.filter(|it| it.contains(|one: char| one != '.' && !one.is_whitespace()));
    // The extension is added first, so that a dot in the title does not start one.
    disk_name(&format!("{}.md", title.unwrap_or(id)))
}

/// The text of a note's file. `files` are the paths of what is attached, from the note's folder; a
/// note that was a Markdown file shows them already.
#[must_use]
pub fn note_text(fields: &Fields, files: &[String]) -> String {
    let text = |name: &str| fields.get(name).and_then(Field::as_text).unwrap_or_default();
    if note_path(fields).is_some() {
        let (front, body) = (text("frontMatter"), text("body"));
        // Edited by hand, its last dashes may have lost the end of their line.
        let is_open = !front.is_empty() && !body.is_empty() && !front.ends_with(['\n', '\r']);
        return format!("{front}{}{body}", if is_open { "\n" } else { "" });
    }
    let mut out = format!("---\n{}---\n{}", front_matter(fields), text("body"));
    let mut add = |line: &str, is_first: bool| {
        if is_first && !text("body").is_empty() {
            out.push_str(if out.ends_with('\n') { "\n" } else { "\n\n" });
        }
        out.push_str(line);
        out.push('\n');
    };
    let items = match fields.get("items") {
        Some(Field::List(items)) => items.as_slice(),
        _ => &[],
    };
    let is_in_body = |item: &Field| matches!(item, Field::Map(it) if it.contains_key(ITEM_IN_BODY));
    for (at, item) in items.iter().filter(|item| !is_in_body(item)).enumerate() {
        add(&task(item), at == 0);
    }
    for (at, file) in files.iter().filter(|file| !is_inline(fields, file)).enumerate() {
        add(&embed(file), at == 0);
    }
    out
}

/// Appends a checklist to a body, as a paragraph of its own.
pub(crate) fn append_tasks(body: &mut String, items: &[Field]) {
    if !body.is_empty() && !items.is_empty() {
        body.push_str(if body.ends_with('\n') { "\n" } else { "\n\n" });
    }
    body.extend(items.iter().map(|item| task(item) + "\n"));
}

/// Whether `file` was attached through a link in the text. The text still has that link, or the
/// user removed it.
fn is_inline(fields: &Fields, file: &str) -> bool {
    let Some(Field::List(attachments)) = fields.get("attachments") else { return false };
    attachments.iter().any(|attachment| {
        let Field::Map(entry) = attachment else { return false };
        ["path", "target"]
            .iter()
            .all(|name| entry.get(*name).and_then(Field::as_text) == Some(file))
    })
}

/// `body` below YAML front matter made of `fields`.
pub(crate) fn with_front_matter(fields: &Fields, body: &str) -> String {
    format!("---\n{}---\n{body}", front_matter(fields))
}

/// Percent-encodes the characters that would end or change a Markdown link to `path`.
pub(crate) fn link_target(path: &str) -> String {
    let encode = |text: String, it: char| text.replace(it, &format!("%{:02X}", u32::from(it)));
    "% ()<>#?".chars().fold(path.to_owned(), encode)
}

fn front_matter(fields: &Fields) -> String {
    let mut front = Mapping::new();
    let named = [("title", "title"), ("createdAt", "created"), ("modifiedAt", "modified")];
    for (field, name) in named.into_iter().chain([("tags", "tags")]) {
        if let Some(value) = fields.get(field) {
            front.insert(name.into(), yaml(value));
        }
    }
    let others = fields.iter().filter(|(name, _)| !PLACED.contains(&name.as_str()));
    let properties = match fields.get("properties") {
        Some(Field::Map(properties)) => Some(properties),
        _ => None,
    };
    for (name, value) in others.chain(properties.into_iter().flatten()) {
        let name = Value::from(name.as_str());
        if !front.contains_key(&name) {
            front.insert(name, yaml(value));
        }
    }
    if front.is_empty() {
        return String::new();
    }
    serde_yaml_ng::to_string(&front).expect("plain values always become YAML")
}

fn yaml(field: &Field) -> Value {
    match field {
        Field::Null => Value::Null,
        Field::Bool(value) => Value::from(*value),
        Field::Int(value) => Value::from(*value),
        Field::Double(value) => Value::from(*value),
        Field::TimestampMicros(micros) => Value::from(time::written(*micros)),
        Field::Text(text) => Value::from(text.as_str()),
        Field::List(items) => items.iter().map(yaml).collect::<Vec<_>>().into(),
        Field::Map(fields) => {
            let entries = fields.iter().map(|(name, value)| (name.as_str().into(), yaml(value)));
            Value::Mapping(entries.collect())
        }
        Field::Attachment(id) => Value::from(id.as_str()),
    }
}

/// An entry of a checklist.
fn task(item: &Field) -> String {
    let (text, checked) = match item {
        Field::Map(entry) => {
            let text = entry.get("text").and_then(Field::as_text).unwrap_or_default();
            (text.to_owned(), entry.get("checked") == Some(&Field::Bool(true)))
        }
        Field::Text(text) => (text.clone(), false),
        other => (other.to_json().to_string(), false),
    };
    let mark = if checked { 'x' } else { ' ' };
    format!("- [{mark}] {}", super::plain::escaped(&text).replace('\n', "\n  "))
}

/// Shows a picture, a sound or a film, and links to anything else.
fn embed(path: &str) -> String {
    let is_shown = is_attachment(path) && extension(path) != "pdf";
    let mut target = path.replace('%', "%25");
    for letter in ['<', '>', '\\', '\n', '#', '?'] {
        target = target.replace(letter, &format!("%{:02X}", u32::from(letter)));
    }
    let name = file_name(path).replace('[', "\\[").replace(']', "\\]");
    format!("{}[{name}](<{target}>)", if is_shown { "!" } else { "" })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::markdown::tests::import;
    use crate::{Earlier, Import, Importer, MemorySource, Options};
    use expect_test::expect;
    use proptest::prelude::*;
    use std::ops::ControlFlow;

    fn keep(json: &str) -> Fields {
        let source = MemorySource::new().with("n.json", json).with("p [1].jpg", &b"JPG"[..]);
        let mut import = Import::open(&source, Importer::Keep, Options::default()).unwrap();
        let survey = import.survey(&mut |_| ControlFlow::Continue(())).unwrap();
        let plan = survey.plan("", &Earlier::default(), &mut |_| false);
        import.read_item(&plan.items[0]).unwrap().fields
    }

    #[test]
    fn attachments_that_the_text_links_or_linked_are_not_appended() {
        let entry = |file| {
            Field::Map(["path", "target"].map(|name| (name.to_owned(), Field::text(file))).into())
        };
        let fields = Fields::from([
            ("body".to_owned(), Field::text("![](shown.png)")),
            ("attachments".to_owned(), Field::List(vec![entry("shown.png"), entry("removed.png")])),
        ]);
        let text = note_text(&fields, &["shown.png", "removed.png", "b.png"].map(str::to_owned));
        assert_eq!(text, "---\n---\n![](shown.png)\n\n![b.png](<b.png>)\n");
    }

    #[test]
    fn front_matter_that_was_edited_still_ends_its_line() {
        let fields = [("path", "a.md"), ("frontMatter", "---\na: 1\n---"), ("body", "# A")];
        let fields = fields.into_iter().map(|(name, text)| (name.to_owned(), Field::text(text)));
        assert_eq!(note_text(&fields.collect(), &[]), "---\na: 1\n---\n# A");
    }

    #[test]
    fn a_keep_note_becomes_a_markdown_file_that_says_the_same() {
        let fields = keep(
            r#"{"title": "01: milk", "textContent": "Soon", "isPinned": true, "color": "TEAL",
            "listContent": [{"text": "oat\nmilk", "isChecked": true}, {"text": "tea"}],
            "createdTimestampUsec": 1500000, "userEditedTimestampUsec": 2000000,
            "labels": [{"name": "shop"}], "attachments": [{"filePath": "p [1].jpg"}], "odd": 1.5}"#,
        );
        let text = note_text(&fields, &["files/p [1].jpg".to_owned()]);
        expect![[r#"
            ---
            title: '01: milk'
            created: 1970-01-01T00:00:01.5Z
            modified: 1970-01-01T00:00:02Z
            tags:
            - shop
            color: teal
            pinned: true
            odd: 1.5
            ---
            Soon

            - [x] oat
              milk
            - [ ] tea

            ![p \[1\].jpg](<files/p [1].jpg>)
        "#]]
        .assert_eq(&text);
        let source = MemorySource::new().with("a.md", text).with("files/p [1].jpg", &b"JPG"[..]);
        let again = import(&source);
        assert_eq!(again.attachments.len(), 1);
        for field in ["title", "tags", "createdAt", "modifiedAt"] {
            assert_eq!(again.fields.get(field), fields.get(field), "{field}");
        }
    }

    proptest! {
        #[test]
        fn a_markdown_file_comes_out_as_it_went_in(
            text in "(---\n)?[-a: \\[\\]#\r\n]{0,60}(\n---\n)?[^\0\u{feff}]{0,20}",
        ) {
            let source = MemorySource::new().with("folder/a.md", text.as_str());
            let note = import(&source);
            prop_assert_eq!(note_path(&note.fields), Some("folder/a.md".to_owned()));
            prop_assert_eq!(note_text(&note.fields, &[]), text);
        }

        #[test]
        fn any_other_note_is_read_again_as_it_was(
            title in "[^\\pC\\pZ][^\\pC]{0,20}[^\\pC\\pZ]",
            body in "[^\0\u{feff}]{0,40}",
            tag in "[a-z0-9]{1,9}",
            odd in "[^\\pC]{0,20}",
            created in 0..4_000_000_000_000_000_i64,
        ) {
            let fields = Fields::from([
                ("title".to_owned(), Field::text(title)),
                ("body".to_owned(), Field::text(body)),
                ("tags".to_owned(), Field::List(vec![Field::text(tag)])),
                ("createdAt".to_owned(), Field::TimestampMicros(created)),
                ("odd".to_owned(), Field::text(odd)),
            ]);
            let source = MemorySource::new().with("a.md", note_text(&fields, &[]));
            let again = import(&source).fields;
            for field in ["title", "body", "createdAt"] {
                prop_assert_eq!(again.get(field), fields.get(field), "{}", field);
            }
            let Some(Field::Map(properties)) = again.get("properties") else { panic!() };
            prop_assert_eq!(properties.get("odd"), fields.get("odd"));
            prop_assert_eq!(properties.get("tags"), fields.get("tags"));
        }
    }
}

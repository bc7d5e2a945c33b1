//! A note as a Markdown file and as the fields of a document. No IO.

use rhizome_doc::{FieldOp, Mutation, Op, Record};
use rhizome_files::{Digest, NOTES, PRIVATE_NOTE, RECEIVED_TARGETS, RelPath};
pub(super) use rhizome_folder::notes::{is_note_path, may_be_note};
use rhizome_import::{Field, note_fields, note_path, note_text, preview_value};
use rhizome_schema::{DocPath, FieldPath, Fields, Value};
use serde::{Deserialize, Serialize};

pub(super) const PATH: &str = "path";
pub(super) const TITLE: &str = "title";
pub(super) const FRONT_MATTER: &str = "frontMatter";
pub(super) const BODY: &str = "body";
pub(super) const BYTE_ORDER_MARK: &str = "byteOrderMark";

/// Marks a note that has a file, which also makes `import undo` keep it. It is `true`, or
/// the title that the note's file is named after.
pub(super) const VAULT: &str = rhizome_files::VAULT_MARK;

/// The files that the targets in [`RECEIVED_TARGETS`] have led to.
pub(super) const RECEIVED_FILES: &str = "receivedFiles";

/// The linked files that are gone.
pub(super) const LOST_ATTACHMENTS: &str = "lostAttachments";

/// The fields that limit what a note publishes. Its conflict copies get them too, and an app that
/// replaces the note does not remove them.
pub(super) const KEPT: [&str; 4] =
    [PRIVATE_NOTE, RECEIVED_TARGETS, RECEIVED_FILES, LOST_ATTACHMENTS];

/// The fields that hold the file's text, in order.
pub(super) const TEXTS: [&str; 2] = [FRONT_MATTER, BODY];

/// The fields that the importer reads out of the text and the path.
pub(super) const DERIVED: [&str; 6] =
    [TITLE, "tags", "links", "properties", "createdAt", "modifiedAt"];

/// Everything that determines a note's file.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Note {
    pub path: RelPath,
    pub has_bom: bool,
    /// The values of [`TEXTS`].
    pub texts: [String; 2],
}

impl Note {
    /// Splits a file as the importer does. `None` if it is an ordinary file.
    pub fn parse(path: &RelPath, bytes: &[u8]) -> Option<Self> {
        if !may_be_note(path, bytes.len() as u64) {
            return None;
        }
        let text = std::str::from_utf8(bytes).ok()?;
        let rest = text.strip_prefix('\u{feff}');
        let fields = note_fields(path.as_str(), rest.unwrap_or(text));
        let text = |name| fields.get(name).and_then(Field::as_text).unwrap_or_default().to_owned();
        Some(Self { path: path.clone(), has_bom: rest.is_some(), texts: TEXTS.map(text) })
    }

    /// The note in a document. A field that is not text counts as empty.
    pub fn of(path: &RelPath, fields: &Fields) -> Self {
        let has_bom = fields.get(BYTE_ORDER_MARK) == Some(&Value::Bool(true));
        let texts = TEXTS.map(|name| text(fields, name).unwrap_or_default().to_owned());
        Self { path: path.clone(), has_bom, texts }
    }

    /// The file's text without its byte order mark.
    pub fn text(&self) -> String {
        let texts = TEXTS.into_iter().zip(self.texts.iter().map(String::as_str));
        // Any Markdown path makes `note_text` join the texts and add nothing.
        let fields = texts.chain([(PATH, "note.md")]);
        note_text(&fields.map(|(name, text)| (name.to_owned(), Field::text(text))).collect(), &[])
    }

    /// The file's contents.
    pub fn bytes(&self) -> Vec<u8> {
        let bom = if self.has_bom { "\u{feff}" } else { "" };
        format!("{bom}{}", self.text()).into_bytes()
    }

    pub fn sha256(&self) -> Digest {
        Digest::of(&self.bytes())
    }

    /// The fields of a new document.
    pub fn to_fields(&self) -> Fields {
        let imported = note_fields(self.path.as_str(), &self.text());
        let mut fields: Fields =
            imported.iter().map(|(name, field)| (name.clone(), preview_value(field))).collect();
        fields.insert(VAULT.to_owned(), Value::Bool(true));
        self.write_into(&mut fields);
        fields
    }

    /// Replaces the fields that [`Note::of`] reads, and the path.
    pub fn write_into(&self, fields: &mut Fields) {
        let [front_matter, body] = &self.texts;
        let values = [
            (PATH, Some(self.path.as_str().into())),
            (BYTE_ORDER_MARK, self.has_bom.then_some(Value::Bool(true))),
            (FRONT_MATTER, (!front_matter.is_empty()).then(|| front_matter.as_str().into())),
            (BODY, Some(body.as_str().into())),
        ];
        values.into_iter().for_each(|(name, value)| put(fields, name, value));
    }
}

/// The path that a document asks for: `None` if it has none, or why it is refused.
pub(super) fn stated_path(fields: &Fields) -> Option<Result<RelPath, String>> {
    let stated = text(fields, PATH)?;
    Some(match RelPath::parse(stated) {
        Ok(path) if is_note_path(&path) => Ok(path),
        Ok(_) => Err(format!("the note's path {stated:?} is hidden or does not end in .md")),
        Err(error) => Err(format!("the note's path is refused: {error}")),
    })
}

/// Whether a note was imported from a file such as `a.markdown` or `a.txt`. That file syncs as an
/// ordinary one, so nothing is missing from the folder.
pub(super) fn is_of_other_file(fields: &Fields) -> bool {
    let path = text(fields, PATH).and_then(|path| RelPath::parse(path).ok());
    path.filter(|path| !path.is_hidden() && !is_note_path(path)).is_some_and(|path| {
        note_path(&[(PATH.to_owned(), Field::text(path.as_str()))].into()).is_some()
    })
}

/// The fields of a record that is a note. Other documents in the collection are left alone.
pub(super) fn fields_of(record: &Record) -> Option<&Fields> {
    record.value.as_deref().filter(|fields| is_movable(fields))
}

/// Whether a vault can hold a document with these fields.
pub(crate) fn is_movable(fields: &Fields) -> bool {
    match fields.get(BODY) {
        Some(body) => matches!(body, Value::Text(_)),
        None => text(fields, PATH).is_some(),
    }
}

/// The [`KEPT`] fields of a record.
pub(super) fn kept(record: Option<&Record>) -> Fields {
    let value = |name: &str| Some((name.to_owned(), record?.value.as_deref()?.get(name)?.clone()));
    KEPT.into_iter().filter_map(value).collect()
}

pub(super) fn is_private(record: &Record) -> bool {
    record.value.as_deref().is_some_and(|it| it.get(PRIVATE_NOTE) == Some(&Value::Bool(true)))
}

/// The mutation that changes a note's mode, if it has another.
pub(super) fn set_private(document: &DocPath, record: &Record, private: bool) -> Option<Mutation> {
    let ops = vec![assign(PRIVATE_NOTE, private.then_some(Value::Bool(true)))];
    (is_private(record) != private).then(|| Mutation::update(document.clone(), ops))
}

/// The document with an id that this module derived.
pub(super) fn document(id: impl std::fmt::Display) -> DocPath {
    DocPath::parse(&format!("{NOTES}/{id}")).expect("derived ids are hex")
}

/// The number of events that changed a record. It falls only if events are taken back.
pub(super) fn revision(record: &Record) -> u64 {
    record.changes + record.pending
}

pub(super) fn text<'a>(fields: &'a Fields, name: &str) -> Option<&'a str> {
    match fields.get(name) {
        Some(Value::Text(text)) => Some(text),
        _ => None,
    }
}

/// The items of an array field.
pub(super) fn items<'a>(fields: &'a Fields, name: &str) -> &'a [Value] {
    match fields.get(name) {
        Some(Value::Array(items)) => items,
        _ => &[],
    }
}

/// Sets or removes a field.
pub(super) fn put(fields: &mut Fields, name: &str, value: Option<Value>) {
    match value {
        Some(value) => fields.insert(name.to_owned(), value),
        None => fields.remove(name),
    };
}

pub(super) fn field(name: &str) -> FieldPath {
    FieldPath::new(vec![name.to_owned()]).expect("this module's field names are valid")
}

/// The operation that sets or removes a field.
pub(super) fn assign(name: &str, value: Option<Value>) -> (FieldPath, FieldOp) {
    (field(name), value.map_or(FieldOp::DeleteField, FieldOp::Assign))
}

/// Whether a mutation replaces or deletes the document, or has an operation that `is_meant`.
pub(super) fn writes(mutation: &Mutation, is_meant: impl Fn(&str, &FieldOp) -> bool) -> bool {
    match &mutation.op {
        Op::Update(ops) => ops.iter().any(|(field, op)| is_meant(field.names()[0].as_str(), op)),
        Op::Set { .. } | Op::Delete => true,
    }
}

/// Whether a mutation edits or assigns a text.
pub(super) fn changes_text(mutation: &Mutation) -> bool {
    writes(mutation, |name, _| TEXTS.contains(&name))
}

/// Whether a mutation assigns a text, which hides concurrent edits.
pub(super) fn assigns_text(mutation: &Mutation) -> bool {
    writes(mutation, |name, op| TEXTS.contains(&name) && !matches!(op, FieldOp::Edit(_)))
}

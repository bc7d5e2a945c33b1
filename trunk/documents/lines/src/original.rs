//! The field `original`, in which earlier releases stored the text that a DAV client uploaded. It
//! is valid until a field changes.

use data_encoding::HEXLOWER;
use rhizome_schema::{Fields, Value};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;

use crate::kind::Kind;
use crate::line::{Line, parsed, stored};

/// The name of the field.
pub const ORIGINAL: &str = "original";

/// The field that replaces it. It has the order, case and folding of an upload, but no values.
pub const LAYOUT: &str = "davLayout";

/// The field with the name of a resource.
pub const HREF: &str = "href";

/// The field with the name of an event's calendar.
pub const CALENDAR: &str = "calendar";

/// The field with the id of an event's calendar.
pub const CALENDAR_ID: &str = "calendarId";

/// The fields that say where a resource is. They do not affect its content.
pub const PLACEMENT: [&str; 3] = [HREF, CALENDAR, CALENDAR_ID];

/// The first 16 bytes of the SHA-256, in hex.
pub fn digest(bytes: impl AsRef<[u8]>) -> String {
    HEXLOWER.encode(&Sha256::digest(bytes)[..16])
}

/// The value of `original.hash` for the documents of a resource.
pub fn hash<'a>(etag: &str, uid: &str, documents: impl IntoIterator<Item = &'a Fields>) -> String {
    let content = |fields: &Fields| {
        let mut content = fields.clone();
        content.retain(|name, _| is_content(name));
        Value::Map(content)
    };
    let hashed = (etag, uid, Vec::from_iter(documents.into_iter().map(content)));
    digest(rhizome_block::encode(&hashed).expect("every value has a DAG-CBOR form"))
}

pub(crate) fn is_content(field: &str) -> bool {
    field != ORIGINAL && !PLACEMENT.contains(&field)
}

/// A document's upload. An unrelated field called `original`, such as a CSV column, is not one.
pub fn upload(fields: &Fields) -> Option<&Fields> {
    match fields.get(ORIGINAL)? {
        Value::Map(map) if map.contains_key("etag") && map.contains_key("content") => Some(map),
        _ => None,
    }
}

/// The upload with the hash that it has if it describes exactly this one document.
pub(crate) fn rehashed(fields: &Fields) -> Option<Fields> {
    let mut upload = upload(fields)?.clone();
    let (Value::Text(etag), Value::Text(uid)) = (upload.get("etag")?, fields.get("uid")?) else {
        return None;
    };
    let hash = hash(etag, uid.trim(), [fields]);
    upload.insert("hash".to_owned(), Value::Text(hash));
    Some(upload)
}

/// The lines as the upload spells them, or `None` if that changes nothing. Earlier releases stored
/// their names in upper case.
pub fn respelled(kind: Kind, fields: &Fields) -> Option<String> {
    let texts = (upload(fields)?.get("content")?, fields.get(kind.lines_field())?);
    let (content, text) = match texts {
        (Value::Text(content), Value::Text(text)) => (content, text),
        // An attachment cannot be read here. These names are the ones whose case matters.
        (_, Value::Text(text)) => {
            let apple = text.replace("\nX-ABSHOWAS:", "\nX-ABShowAs:");
            return Some(apple.replace(".X-ABLABEL:", ".X-ABLabel:")).filter(|it| it != text);
        }
        _ => return None,
    };
    let key = |line: &Line| format!("{}:{}", line.standard_head(), line.value.trim_end());
    let mut heads = BTreeMap::new();
    for line in parsed(&content.replace("\n ", "\n\t").replace("\r\n", "\n").replace("\n\t", "")) {
        heads.insert(key(&line), line.head());
    }
    let mut lines = parsed(text);
    for line in lines.iter_mut().filter(|line| line.name != "BEGIN" && line.name != "END") {
        if let Some(head) = heads.get(&key(line)) {
            line.spell(head);
        }
    }
    Some(stored(&lines)).filter(|it| it != text)
}

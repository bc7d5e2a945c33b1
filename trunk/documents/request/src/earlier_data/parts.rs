//! Splits the write of a document that has grown beyond what one mutation may hold.

use rhizome_doc::{Batch, Mutation, Op};
use rhizome_schema::{ARRAY_ITEMS_MAX, DOCUMENT_BYTES_MAX, Fields, Reserved, Value};

/// The most bytes of a part. The rest of a mutation is for the names of the enclosing fields.
const PART_BYTES_MAX: usize = DOCUMENT_BYTES_MAX - (64 << 10);

/// The batch for a write that replaces or deletes a whole document.
///
/// The first mutation has the precondition, and the others merge the remaining fields. A text or
/// list that is too large by itself continues in new fields: `body`, `body (2)` and so on.
#[must_use]
pub fn batch_of(write: Mutation) -> Batch {
    let parts = match &write.op {
        Op::Set { value, .. } if Value::validate_fields(value, Reserved::Blobs).is_err() => {
            split(value)
        }
        _ => return Batch::new(vec![write]),
    };
    let mutation = |(at, part): (usize, Fields)| match at {
        0 => Mutation { exists: write.exists, ..Mutation::set(write.path.clone(), part) },
        _ => Mutation::merge(write.path.clone(), part),
    };
    Batch::new(parts.into_iter().enumerate().map(mutation).collect())
}

/// One or more maps whose deep merge has everything in `fields`.
fn split(fields: &Fields) -> Vec<Fields> {
    let (mut parts, mut part, mut bytes) = (Vec::new(), Fields::new(), 0);
    for (name, value) in fields {
        let mut number = 1;
        for (at, piece) in pieces(value).into_iter().enumerate() {
            let mut key = name.clone();
            while at > 0 && !matches!(value, Value::Map(_)) && fields.contains_key(&key) {
                number += 1;
                key = format!("{name} ({number})");
            }
            let size = key.len() + 1 + piece.size();
            if bytes > 0 && (bytes + size > PART_BYTES_MAX || part.contains_key(&key)) {
                parts.push(std::mem::take(&mut part));
                bytes = 0;
            }
            bytes += size;
            part.insert(key, piece);
        }
    }
    parts.push(part);
    parts
}

fn pieces(value: &Value) -> Vec<Value> {
    if value.size() <= PART_BYTES_MAX && value.validate(Reserved::Blobs).is_ok() {
        return vec![value.clone()];
    }
    match value {
        Value::Map(fields) => split(fields).into_iter().map(Value::Map).collect(),
        Value::Text(text) => text_pieces(text),
        Value::Array(items) => list_pieces(items),
        _ => vec![value.clone()],
    }
}

fn text_pieces(mut text: &str) -> Vec<Value> {
    let mut pieces = Vec::new();
    while !text.is_empty() {
        let (piece, rest) = text.split_at(text.floor_char_boundary(PART_BYTES_MAX));
        pieces.push(Value::Text(piece.to_owned()));
        text = rest;
    }
    pieces
}

fn list_pieces(items: &[Value]) -> Vec<Value> {
    let (mut pieces, mut piece, mut bytes) = (Vec::new(), Vec::new(), 0);
    for item in items {
        if bytes > 0 && (bytes + item.size() > PART_BYTES_MAX || piece.len() == ARRAY_ITEMS_MAX) {
            pieces.push(Value::Array(std::mem::take(&mut piece)));
            bytes = 0;
        }
        bytes += item.size();
        piece.push(item.clone());
    }
    pieces.push(Value::Array(piece));
    pieces
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_schema::DocPath;

    #[test]
    fn a_long_text_or_list_continues_in_unused_fields() {
        let text = |text: &str| Value::Text(text.to_owned());
        let (start, nulls) = ("x".repeat(PART_BYTES_MAX - 1), vec![Value::Null; ARRAY_ITEMS_MAX]);
        let fields = Fields::from([
            ("body".to_owned(), text(&format!("{start}é"))),
            ("body (2)".to_owned(), text("taken")),
            ("list".to_owned(), Value::Array([&nulls[..], &[Value::Int(1)]].concat())),
        ]);
        let all: Fields = split(&fields).into_iter().flatten().collect();
        let expected = Fields::from([
            ("body".to_owned(), text(&start)),
            ("body (2)".to_owned(), text("taken")),
            ("body (3)".to_owned(), text("é")),
            ("list".to_owned(), Value::Array(nulls)),
            ("list (2)".to_owned(), Value::Array(vec![Value::Int(1)])),
        ]);
        assert_eq!(all, expected);

        let path = DocPath::parse("notes/long").unwrap();
        let batch = batch_of(Mutation::set(path, fields).if_exists(false));
        assert_eq!((batch.ops[0].exists, batch.ops[1].exists), (Some(false), None));
        batch.to_large_body().unwrap();
    }
}

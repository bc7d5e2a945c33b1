//! The operations that turn one version of a field into another, and merge with concurrent ones.
//!
//! A text edit inserts only whole lines. Text inserted into a line that another device deletes
//! would end up in front of the next line, and corrupt that property.

use rhizome_doc::{FieldOp, List, ListSplice, SharedVersion, Splice, Text};
use rhizome_lines::Line;
use rhizome_lines::diff::{kept_items, kept_lines};
use rhizome_schema::{Value, json};
use sha2::{Digest, Sha256};

/// The edits that take `text` through each of `versions`. `None` if one is too long.
pub(super) fn of_lines(mut text: Text, versions: &[&str]) -> Option<Vec<FieldOp>> {
    let mut ops = Vec::new();
    for new in versions {
        let (actor, splices) = (actor(&text.version(), new), line_splices(&text.value(), new));
        ops.extend(text.edit(actor, None, &splices).ok()?.map(|edit| FieldOp::Edit(edit.change)));
    }
    Some(ops)
}

/// Like [`of_lines`] for a list.
pub(super) fn of_list(mut list: List, versions: &[&[Value]]) -> Option<Vec<FieldOp>> {
    let keys = |items: &[Value]| Vec::from_iter(items.iter().map(json::to_json));
    let mut ops = Vec::new();
    for new in versions {
        let (old_keys, new_keys) = (keys(&list.values()), keys(new));
        let (mut splices, mut next) = (Vec::new(), 0);
        for (at, kept) in kept_items(&old_keys, &new_keys).into_iter().enumerate() {
            splices.push(match kept {
                Some(kept) => ListSplice { at, delete: kept - next, insert: Vec::new() },
                None => ListSplice { at, delete: 0, insert: vec![new[at].clone()] },
            });
            next = kept.map_or(next, |kept| kept + 1);
        }
        splices.push(ListSplice {
            at: new.len(),
            delete: old_keys.len() - next,
            insert: Vec::new(),
        });
        splices.retain(|it| it.delete > 0 || !it.insert.is_empty());
        let actor = actor(&list.version(), &new_keys.join("\n"));
        ops.extend(list.edit(actor, None, &splices).ok()?.map(|edit| FieldOp::Edit(edit.change)));
    }
    Some(ops)
}

/// `None` if removing from `old` and appending to it cannot give the order of `new`.
pub(super) fn of_set(old: &[Value], new: &[Value]) -> Option<Vec<FieldOp>> {
    let (mut result, removed): (Vec<_>, Vec<_>) =
        old.iter().cloned().partition(|it| new.contains(it));
    let kept = result.len();
    for item in new {
        result.extend((!result.contains(item)).then(|| item.clone()));
    }
    let removal = (!removed.is_empty()).then_some(FieldOp::ArrayRemove(removed));
    let union = FieldOp::ArrayUnion(result[kept..].to_vec());
    (result == new).then(|| removal.into_iter().chain([union]).collect())
}

/// Two devices that make the same edit of one version write the same change, which applies once.
fn actor(version: &SharedVersion, result: &str) -> [u8; 16] {
    let digest = Sha256::digest(format!("{version}\n{result}"));
    std::array::from_fn(|at| digest[at])
}

fn line_splices(old: &str, new: &str) -> Vec<Splice> {
    let [old, new] = [old, new].map(|text| Vec::from_iter(text.split_inclusive('\n')));
    let read = |lines: &[&str]| {
        Vec::from_iter(lines.iter().map(|line| Line::read(line.trim_end_matches(['\r', '\n']))))
    };
    let (mut splices, mut at, mut next) = (Vec::new(), 0, 0);
    let mut splice = |at: usize, deleted: &str, inserted: &str| {
        if deleted != inserted {
            splices.push(Splice { at, delete: deleted.chars().count(), insert: inserted.into() });
        }
    };
    for (&line, kept) in new.iter().zip(kept_lines(&read(&old), &read(&new))) {
        let end = at + line.chars().count();
        match kept.map(|kept| (kept, blanked_parts(old[kept], line))) {
            Some((kept, blanked)) if old[kept] == line || blanked.is_some() => {
                splice(at, &old[next..kept].concat(), "");
                if let Some((parameters, value)) = blanked {
                    splice(end - ":\n".len(), parameters, "");
                    splice(end - "\n".len(), value, "");
                }
                next = kept + 1;
            }
            _ => splice(at, "", line),
        }
        at = end;
    }
    splice(at, &old[next..].concat(), "");
    splices
}

/// If `new` is `old` without its value: the text to delete before and after the colon.
fn blanked_parts<'a>(old: &'a str, new: &str) -> Option<(&'a str, &'a str)> {
    let tail = old.strip_prefix(new.strip_suffix(":\n")?)?.strip_suffix('\n')?;
    tail.split_once(':').filter(|_| tail.starts_with([':', ';']))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_new_lines_are_inserted() {
        for (old, new, inserted) in [
            ("FN:Zoë\nNOTE:a\nX:1\n", "FN:Zoë\nX:1\n", ""),
            ("NOTE:ä\nN;A=\"b:c\":d\nX:1\n", "NOTE:\nN:\n", ""),
            ("TEL:1\nX:1\n", "TEL:12\nX:1\n", "TEL:12\n"),
            ("TEL:1\nTEL:2\nTEL:3\nX:1\n", "TEL:2\nTEL:1\nX:1\n", "TEL:2\n"),
            ("TEL:1\nX:1\nTEL:2\n", "TEL:2\nX:1\n", "TEL:2\n"),
            ("X:1", "X:1\nodd\n\nBEGIN:A", "X:1\nodd\n\nBEGIN:A"),
        ] {
            let (splices, mut text) = (line_splices(old, new), old.to_owned());
            splices.iter().for_each(|it| it.apply(&mut text));
            assert_eq!(text, new);
            assert_eq!(String::from_iter(splices.into_iter().map(|it| it.insert)), inserted);
        }
    }

    #[test]
    fn concurrent_edits_keep_alarms_whole_and_equal_edits_apply_once() {
        let alarm =
            |trigger| format!("BEGIN:VALARM\nACTION:DISPLAY\nTRIGGER:{trigger}\nEND:VALARM\n");
        let [one, two, three] = ["-PT1M", "-PT2M", "-PT3M"].map(alarm);
        let (base, all) = (format!("{one}{two}"), format!("{one}{two}{three}"));
        for (left, right, expected) in
            [(&one, &two, ""), (&all, &all, &*all), (&all, &two, &*format!("{two}{three}"))]
        {
            let mut merged = Text::of(&base);
            for op in [left, right].iter().flat_map(|it| of_lines(Text::of(&base), &[it]).unwrap())
            {
                let FieldOp::Edit(change) = op else { panic!("{op:?}") };
                merged.merge(&change).unwrap();
            }
            assert_eq!(merged.value(), expected);
        }
    }
}

//! Items whose own names are the same, such as notes of one time and rows that repeat an id: told
//! apart by what they hold, so that none takes the place of another when their order changes or one
//! of them is gone.

use std::collections::{BTreeMap, BTreeSet};

use crate::earlier::{Earlier, file_of};
use crate::field::ContentHash;
use crate::import::Former;
use crate::item::Known;
use crate::mbox;
use crate::revision::Existing;
use crate::survey::{Found, Item};

/// Limits searches among earlier items with one id, which would otherwise be quadratic.
const CANDIDATES_MAX: usize = 64;

/// What items are called instead of their own names, by their places in `found`.
pub(crate) fn names(
    found: &[Found],
    earlier: &Earlier,
    existing: &Existing,
) -> BTreeMap<usize, String> {
    let items = found.iter().enumerate().filter_map(|(at, found)| {
        let item = found.item()?;
        Some(Twin { at, item, file: item.twin.as_deref()? })
    });
    let mut items: Vec<Twin<'_>> = items.collect();
    items.sort_by_key(|twin| &twin.item.name);
    let groups = items.chunk_by(|one, other| one.item.name == other.item.name);
    let mut names = groups.flat_map(|group| names_of_group(group, earlier)).collect();
    if !earlier.items.is_empty() {
        adopt(found, earlier, existing, &mut names);
    }
    names
}

/// Matches items that look new to earlier items that are otherwise unclaimed: by the name that
/// an earlier release gave them; for events, by UID and occurrence; for mail, by its key; or, for
/// rows, by content, which does not depend on column order.
fn adopt(
    found: &[Found],
    earlier: &Earlier,
    existing: &Existing,
    names: &mut BTreeMap<usize, String>,
) {
    let mut free: BTreeSet<&String> = earlier.items.keys().collect();
    let items = found.iter().enumerate().filter_map(|(at, found)| Some((at, found.item()?)));
    let mut new: Vec<_> =
        items.filter(|(at, item)| !free.remove(names.get(at).unwrap_or(&item.name))).collect();
    let events = free.iter().filter_map(|name| Some((existing.events.get(*name)?.key()?, *name)));
    let mut by_event = BTreeMap::<_, Vec<&String>>::new();
    events.for_each(|(key, name)| by_event.entry(key).or_default().push(name));
    new.retain(|(at, item)| {
        let same_event = || {
            let revision = item.revision.as_ref()?;
            let in_calendar = |name: &&String| {
                revision.unnamed_hash.is_none()
                    || existing.events[*name].calendar == revision.calendar
            };
            // Several documents can be unrelated events from a generator that reuses a UID.
            let names = by_event.get(&revision.key()?).filter(|names| names.len() == 1);
            names?.iter().copied().find(in_calendar)
        };
        let by_former = item.formers.iter().find_map(|it| former_name(item, it, &free, earlier));
        let name = by_former.or_else(same_event);
        let name = name.filter(|name| free.remove(name));
        names.extend(name.map(|name| (*at, name.clone())));
        name.is_none()
    });
    adopt_mail(&mut new, &mut free, existing, names);
    let mut by_content = BTreeMap::<_, Vec<&String>>::new();
    for name in free {
        by_content.entry((file_of(name), earlier.items[name].content_hash)).or_default().push(name);
    }
    for (at, item) in new.into_iter().filter(|(_, item)| item.format.is_tabular()) {
        let mut hashes = item.hashes();
        let name = hashes.find_map(|hash| by_content.get_mut(&(file_of(&item.name), hash))?.pop());
        names.extend(name.map(|name| (at, name.clone())));
    }
}

/// Matches messages by each rule of their [`mbox::MailKey`] in turn.
fn adopt_mail(
    new: &mut Vec<(usize, &Item)>,
    free: &mut BTreeSet<&String>,
    existing: &Existing,
    names: &mut BTreeMap<usize, String>,
) {
    // A deleted copy must not take the document of one that was moved to another folder.
    new.sort_by_key(|(_, item)| item.is_deleted);
    for rule in 0..mbox::RULES {
        let mut stored = BTreeMap::<_, Vec<&String>>::new();
        for (name, key) in existing.mail.iter().rev().filter(|(name, _)| free.contains(name)) {
            stored.entry(key.0[rule].as_ref()).or_default().push(name);
        }
        new.retain(|(at, item)| {
            let key = item.revision.as_ref().and_then(|it| it.mail.as_ref()?.0[rule].as_ref());
            let Some(name) = key.and_then(|key| stored.get_mut(&Some(key))?.pop()) else {
                return true;
            };
            free.remove(name);
            names.insert(*at, name.clone());
            false
        });
    }
}

/// The unclaimed name that an earlier release gave to `item`.
fn former_name<'a>(
    item: &Item,
    former: &Former,
    free: &BTreeSet<&'a String>,
    earlier: &Earlier,
) -> Option<&'a String> {
    let id = former.name.as_ref()?;
    let file = item.twin.as_ref().and_then(|twin| twin.strip_prefix(&item.name));
    let in_file = file.filter(|file| file.starts_with('/')).map(|file| format!("{id}{file}."));
    let names = || variants(id, free).take(CANDIDATES_MAX);
    names()
        .find(|name| *name == id || earlier.items[*name].content_hash == former.hash)
        .or_else(|| names().find(|name| in_file.as_ref().is_some_and(|it| name.starts_with(it))))
}

/// Those of `names` that are `id`, `id.N` or `id/FILE.N`.
pub(crate) fn variants<'a>(
    id: &str,
    names: &BTreeSet<&'a String>,
) -> impl Iterator<Item = &'a String> {
    // `0` follows `.` and `/`.
    let range = names.range::<String, _>(id.to_owned()..format!("{id}0")).copied();
    range.filter(move |name| {
        let suffix = &name[id.len()..];
        let is_count = suffix.strip_prefix('.').is_some_and(|it| it.parse::<u64>().is_ok());
        suffix.is_empty() || is_count || suffix.starts_with('/')
    })
}

/// An item that may share its name.
#[derive(Clone, Copy)]
struct Twin<'a> {
    at: usize,
    item: &'a Item,
    /// What it is called after then: its file, or its cells.
    file: &'a str,
}

/// Names for items of one name. Whoever was imported before keeps the name that it had: first those
/// that are unchanged, then those from the file that a name tells. A single one that is left has
/// its own name, and several are called after their files.
fn names_of_group(group: &[Twin<'_>], earlier: &Earlier) -> Vec<(usize, String)> {
    let Some(own) = group.first().map(|twin| twin.item.name.as_str()) else { return Vec::new() };
    let mut free = names_before(own, earlier);
    let mut before: BTreeMap<ContentHash, Vec<&str>> = BTreeMap::new();
    for (name, known) in &free {
        before.entry(known.content_hash).or_default().push(name);
    }
    let (mut names, mut taken, mut changed) = (Vec::new(), BTreeSet::new(), Vec::new());
    for twin in group {
        let equal = before.get_mut(&twin.item.content_hash).and_then(|names| {
            let mut last = (0..names.len()).rev().take(CANDIDATES_MAX);
            let in_file = last.find(|at| names[*at].starts_with(twin.file));
            in_file.map(|at| names.remove(at)).or_else(|| names.pop())
        });
        match equal {
            Some(name) => {
                free.remove(name);
                taken.insert(name);
                names.push((twin.at, name.to_owned()));
            }
            None => changed.push(*twin),
        }
    }
    // Earlier versions wrote the whole path behind a note's time.
    let below = free.keys().filter_map(|name| Some((name.rsplit_once('/')?.1, *name)));
    let files: BTreeMap<&str, &str> = below.collect();
    let mut count: BTreeMap<&str, u64> = BTreeMap::new();
    let mut left = Vec::new();
    for Twin { at, file, .. } in changed {
        let count = count.entry(file).or_default();
        let name = loop {
            *count += 1;
            let name = format!("{file}.{count}");
            if !taken.contains(name.as_str()) {
                break name;
            }
        };
        let inside = file.strip_prefix(own).and_then(|file| file.strip_prefix('/'));
        let of_path = inside.and_then(|file| files.get(file)).copied();
        if earlier.items.contains_key(&name) {
            free.remove(name.as_str());
            names.push((at, name));
        } else if let Some(of_path) = of_path.filter(|name| free.remove(name).is_some()) {
            names.push((at, of_path.to_owned()));
        } else {
            left.push((at, name));
        }
    }
    if let Some(heir) = mail_heir(group, &left, free.contains_key(own), earlier) {
        names.extend(left.into_iter().filter(|(at, _)| *at != heir));
        return names;
    }
    let is_weak = group.iter().any(|twin| twin.item.has_weak_id);
    if is_weak || left.len() > 1 || group.len() > 1 && !free.contains_key(own) {
        names.extend(left);
    }
    names
}

/// The unmatched copy of a message that gets the plain id. A move to another folder changes the
/// content hash and can leave a deleted copy behind, but must not create a second document.
fn mail_heir(
    group: &[Twin<'_>],
    left: &[(usize, String)],
    is_free: bool,
    earlier: &Earlier,
) -> Option<usize> {
    let item = group.first().filter(|twin| twin.item.format == crate::Importer::Mbox)?.item;
    let live: BTreeSet<_> = group.iter().filter(|it| !it.item.is_deleted).map(|it| it.at).collect();
    let is_available = is_free || live.len() == 1 && !earlier.items.contains_key(&item.name);
    left.iter().map(|(at, _)| *at).find(|at| is_available && live.contains(at))
}

/// What earlier imports called items of the name `own`: that, or something behind it.
fn names_before<'a>(own: &str, earlier: &'a Earlier) -> BTreeMap<&'a str, &'a Known> {
    let below = format!("{own}/");
    let behind = earlier.items.range(below.clone()..);
    let behind = behind.take_while(|(name, _)| name.starts_with(&below));
    let names = behind.chain(earlier.items.get_key_value(own));
    names.map(|(name, known)| (name.as_str(), known)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::field::{Fields, content_hash};
    use crate::survey::What;

    fn hash(text: &str) -> ContentHash {
        content_hash(text, &Fields::new())
    }

    /// Names Keep notes of the time 7, given as file and content, after an import that brought
    /// `before`, given as name and content.
    #[track_caller]
    fn check(before: &[(&str, &str)], notes: &[(&str, &str)], expected: &[&str]) {
        let note = |(file, text): &(&str, &str)| {
            let item = Item {
                name: "7".to_owned(),
                twin: Some(format!("7/{file}")),
                content_hash: hash(text),
                changed_ms: None,
                has_weak_id: false,
                is_deleted: false,
                reading: crate::misread::Reading::Certain,
                formers: Vec::new(),
                replaces: Vec::new(),
                revision: None,
                format: crate::Importer::Keep,
                attachments: 0,
                attachment_bytes: 0,
            };
            Found { path: (*file).to_owned(), row: None, bytes: 0, what: What::Item(item) }
        };
        let known = |text: &str| Known {
            content_hash: hash(text),
            batch: String::new(),
            since_ms: None,
            attachments: 0,
            outdated: Vec::new(),
            encoding: None,
        };
        let items = before.iter().map(|(name, text)| ((*name).to_owned(), known(text))).collect();
        let earlier = Earlier { items, ..Earlier::default() };
        let found: Vec<Found> = notes.iter().map(note).collect();
        let names = names(&found, &earlier, &Existing::default());
        let named = |at| names.get(&at).map_or("7", String::as_str);
        let named: Vec<&str> = (0..notes.len()).map(named).collect();
        assert_eq!(named, expected);
    }

    #[test]
    fn twins_are_called_after_their_files_and_a_single_note_is_not() {
        check(&[], &[("A", "a")], &["7"]);
        check(&[], &[("A", "a"), ("B", "b")], &["7/A.1", "7/B.1"]);
        check(&[], &[("A", "a"), ("A", "a")], &["7/A.1", "7/A.2"]);
    }

    #[test]
    fn twins_keep_their_names_when_others_come_go_or_change() {
        let both = [("7/A.1", "a"), ("7/B.1", "b")];
        check(&both, &[("B", "b")], &["7/B.1"]);
        check(&both, &[("B", "b"), ("A", "a")], &["7/B.1", "7/A.1"]);
        check(&both, &[("B", "b2")], &["7/B.1"]);
        check(&both, &[("A", "a2"), ("B", "b2")], &["7/A.1", "7/B.1"]);
        check(&both, &[("renamed", "a"), ("B", "b2")], &["7/A.1", "7/B.1"]);
        check(&both, &[("C", "c")], &["7"]);
        check(&[("7", "a")], &[("A", "a"), ("B", "b")], &["7", "7/B.1"]);
        check(&[("7", "a")], &[("A", "a2")], &["7"]);
    }

    #[test]
    fn twins_of_earlier_versions_are_recognised() {
        let both = [("7", "a"), ("7/Keep/B", "b")];
        check(&both, &[("B", "b")], &["7/Keep/B"]);
        check(&both, &[("A", "a"), ("B", "b2")], &["7", "7/Keep/B"]);
        check(&both, &[("A", "a2"), ("B", "b")], &["7", "7/Keep/B"]);
        check(&both, &[("A", "a2"), ("B", "b2")], &["7", "7/Keep/B"]);
    }
}

//! A link's approved or served list, and the decisions about it.

use crate::listing::{Layout, Listed};
use rhizome_publish::text::is_markdown;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Leaves room in the record's document for a source of 2,000 files.
const RECORDED_BYTES_MAX: usize = 700 << 10;

/// The files of a link. A listing is read as one whose entries have no `origin` or `text`.
#[derive(Clone, Default, Deserialize, Serialize)]
pub(super) struct List {
    pub(super) layout: Layout,
    pub(super) title: String,
    pub(super) files: Vec<Entry>,
    /// The number of selected files that it lacks.
    pub(super) omitted: usize,
}

/// A listed file, and where to find its contents after its source has changed.
#[derive(Clone, Deserialize, Serialize)]
pub(super) struct Entry {
    #[serde(flatten)]
    pub(super) file: Listed,
    /// The folder and the version. As text, they do not keep the contents from expiring.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) origin: Option<(String, String)>,
    /// A note's cleaned text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) text: Option<String>,
}

/// What happens to a link when its source changes.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Mode {
    /// Nothing.
    Snapshot,
    /// Deletions withdraw, and other changes wait for approval.
    Fixed,
    /// Like `Fixed`, but the text of notes follows.
    Text,
    /// Everything follows.
    Follow,
}

/// Where the files that a link may serve come from.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Basis {
    Source,
    Record,
    /// The listing that the host serves.
    Host,
}

/// What a link's record holds of its approved list.
#[derive(Clone, Copy, Debug)]
pub(super) enum Recorded {
    Nothing,
    /// The host may never have served it.
    Approved,
    Published,
}

/// The tags of what a source still has.
#[derive(Default)]
pub(super) struct Presence {
    pub(super) identities: BTreeSet<String>,
    /// The contents of other files that an approved one may have become.
    pub(super) contents: BTreeSet<String>,
}

/// Paths, as visitors see them.
#[derive(Debug, Default, Eq, PartialEq)]
pub(super) struct Difference {
    pub(super) added: Vec<String>,
    pub(super) changed: Vec<String>,
    pub(super) removed: Vec<String>,
}

impl Mode {
    pub(super) const fn follows(self) -> bool {
        matches!(self, Self::Text | Self::Follow)
    }

    /// A frozen link may serve only what it has served before.
    pub(super) const fn basis(self, is_frozen: bool, recorded: Recorded) -> Basis {
        match (self, is_frozen, recorded) {
            (Self::Follow, false, _) => Basis::Source,
            (Self::Follow | Self::Text, true, _)
            | (_, _, Recorded::Nothing)
            | (_, true, Recorded::Approved) => Basis::Host,
            _ => Basis::Record,
        }
    }
}

impl List {
    /// The form that fits a record: without the texts if need be, or else `None`.
    pub(super) fn for_record(mut self, mode: Mode) -> Option<Self> {
        let fits = |list: &Self| {
            serde_json::to_vec(list).is_ok_and(|json| json.len() <= RECORDED_BYTES_MAX)
        };
        if mode == Mode::Follow {
            return None;
        }
        for Entry { file, .. } in &mut self.files {
            (file.thumbnail, file.preview) = (None, None);
        }
        if mode == Mode::Text || !fits(&self) {
            self.files.iter_mut().for_each(|entry| entry.text = None);
        }
        fits(&self).then_some(self)
    }

    /// Keeps the files for which `keeps` holds.
    pub(super) fn retain(&mut self, keeps: impl Fn(&Listed) -> bool) {
        // A note or a single file is the first one.
        if self.layout != Layout::Album && !self.files.first().is_some_and(|it| keeps(&it.file)) {
            self.layout = Layout::Folder;
        }
        self.files.retain(|entry| keeps(&entry.file));
        if self.files.is_empty() {
            (self.title, self.omitted) = (String::new(), 0);
        }
    }

    /// Whether a release before 0.3.0 wrote this listing.
    pub(super) fn is_untagged(&self) -> bool {
        self.files.iter().any(|entry| entry.file.identity.is_empty())
    }

    /// What publishing `new` instead would change.
    pub(super) fn difference(&self, new: &Self) -> Difference {
        let mut old = BTreeMap::from_iter(self.files.iter().map(|it| (&it.file.path, &it.file)));
        let mut difference = Difference::default();
        for Entry { file, .. } in &new.files {
            // Only the key of Markdown follows from its served bytes alone.
            let differs = |old: &Listed| {
                old.object != file.object
                    && (is_markdown(&file.path) || old.contents != file.contents)
            };
            match old.remove(&file.path) {
                None => difference.added.push(file.path.clone()),
                Some(old) if differs(old) || old.caption != file.caption => {
                    difference.changed.push(file.path.clone());
                }
                Some(_) => {}
            }
        }
        difference.removed.extend(old.into_keys().cloned());
        difference
    }
}

impl Presence {
    pub(super) fn has(&self, file: &Listed) -> bool {
        self.identities.contains(&file.identity) || self.contents.contains(&file.contents)
    }
}

impl Difference {
    /// Removals need no approval.
    pub(super) const fn needs_approval(&self) -> bool {
        !self.added.is_empty() || !self.changed.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cipher::{Key, Object};

    fn entry(path: &str, identity: &str, contents: u8) -> Entry {
        let object = Object { key: Key([contents; 32]), bytes: 1 };
        let (identity, contents) = (identity.to_owned(), contents.to_string());
        let file = Listed { identity, contents, ..Listed::new(path.to_owned(), object) };
        Entry { file, origin: None, text: None }
    }

    fn list(files: Vec<Entry>) -> List {
        List { layout: Layout::Note, title: "Plan".to_owned(), files, omitted: 0 }
    }

    #[test]
    fn a_frozen_link_never_serves_what_it_has_not_served() {
        use Recorded::{Approved, Nothing, Published};
        for (mode, recorded, normal, frozen) in [
            (Mode::Follow, Nothing, Basis::Source, Basis::Host),
            (Mode::Text, Published, Basis::Record, Basis::Host),
            (Mode::Text, Nothing, Basis::Host, Basis::Host),
            (Mode::Fixed, Published, Basis::Record, Basis::Record),
            (Mode::Fixed, Approved, Basis::Record, Basis::Host),
            (Mode::Fixed, Nothing, Basis::Host, Basis::Host),
            (Mode::Snapshot, Published, Basis::Record, Basis::Record),
        ] {
            let found = [false, true].map(|is_frozen| mode.basis(is_frozen, recorded));
            assert_eq!(found, [normal, frozen], "{mode:?} {recorded:?}");
        }
    }

    #[test]
    fn an_entry_stays_while_its_identity_or_its_moved_contents_do() {
        let mut list = list(vec![entry("a.md", "a", 1), entry("b", "b", 2), entry("c", "c", 3)]);
        let presence =
            Presence { identities: ["b".to_owned()].into(), contents: ["3".to_owned()].into() };
        list.retain(|file| presence.has(file));
        assert_eq!(Vec::from_iter(list.files.iter().map(|it| &it.file.path)), ["b", "c"]);
        assert_eq!((list.layout, list.title.as_str()), (Layout::Folder, "Plan"));
        list.retain(|file| Presence::default().has(file));
        assert_eq!((list.files.len(), list.title.as_str()), (0, ""));
    }

    #[test]
    fn the_difference_names_paths_and_ignores_a_new_comment() {
        let old = list(vec![entry("a.md", "a", 1), entry("b", "b", 2), entry("c", "c", 3)]);
        let mut new = list(vec![entry("a.md", "a", 1), entry("b", "b", 4), entry("d", "c", 3)]);
        new.files[0].file.contents = "with a comment".to_owned();
        let [added, changed, removed] = ["d", "b", "c"].map(|path| vec![path.to_owned()]);
        assert_eq!(old.difference(&new), Difference { added, changed, removed });
        assert!(old.difference(&new).needs_approval());
        assert!(!old.difference(&list(Vec::new())).needs_approval());
    }

    #[test]
    fn a_record_drops_long_texts_and_then_the_list() {
        let note = |bytes| Entry { text: Some("a".repeat(bytes)), ..entry("a.md", "a", 1) };
        let has_text = |bytes, mode| {
            list(vec![note(bytes)]).for_record(mode).map(|it| it.files[0].text.is_some())
        };
        assert_eq!(has_text(100, Mode::Fixed), Some(true));
        assert_eq!(has_text(1 << 20, Mode::Fixed), Some(false));
        assert_eq!(has_text(100, Mode::Text), Some(false));
        assert_eq!(has_text(100, Mode::Follow), None);
        assert!(list(vec![note(1); 10_000]).for_record(Mode::Snapshot).is_none());
    }
}

//! Which files stay behind when their directory, album or note is published.

use crate::Include;
use rhizome_files::{FileId, Kind, RelPath, Version, is_hidden};
use std::collections::BTreeSet;

/// Where a Takeout import puts the photos from Google's Locked Folder and trash.
const LOCKED: &str = "Locked";
const DELETED: &str = "Deleted";

/// Why a file stays behind.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Withheld {
    /// A part of its path starts with a dot. File managers also delete by moving to `.trash`.
    Hidden,
    /// It is a symbolic link.
    Symlink,
    /// It is below a directory `Locked`.
    Locked,
    /// It is below a directory `Deleted`, or a trashed note.
    Deleted,
    /// Only its owner may access it, or a directory above it.
    Private,
    /// The folder's ignore rules match it.
    Ignored,
    /// It is an archived photo.
    Archived,
    /// A note embeds it only in a comment, or in its front matter.
    Commented,
    /// A member of a space named it in a note's text.
    Received,
}

/// What is known about a folder besides the version that is judged.
#[derive(Default)]
pub struct Marks {
    /// Its directories that only their owner may access.
    pub private_directories: BTreeSet<RelPath>,
    /// The archived photos.
    pub archived: BTreeSet<FileId>,
    /// Its ignore rules, if it has any.
    pub ignored: Option<IgnoreRules>,
}

/// Whether ignore rules match a file or a directory above it.
pub type IgnoreRules = Box<dyn Fn(&RelPath) -> bool + Send + Sync>;

/// The rules for the files of one folder.
#[derive(Clone, Copy)]
pub struct Policy<'a> {
    /// What is known about the folder.
    pub marks: &'a Marks,
    /// What the owner has chosen to include.
    pub include: &'a [Include],
    /// The published directory, or `None` for the whole folder. The owner has chosen it by name,
    /// so it may be private itself.
    pub root: Option<&'a RelPath>,
    /// Whether the owner picked each file, as for an album. Then only the file's own mode counts,
    /// and archiving it does not withdraw it.
    pub is_picked: bool,
}

impl Withheld {
    /// The choice that includes such files, if there is one.
    #[must_use]
    pub const fn include(self) -> Option<Include> {
        match self {
            Self::Hidden | Self::Symlink | Self::Received => None,
            Self::Locked | Self::Deleted | Self::Archived => Some(Include::Archived),
            Self::Private => Some(Include::Private),
            Self::Ignored => Some(Include::Ignored),
            Self::Commented => Some(Include::Comments),
        }
    }

    /// A phrase for people.
    #[must_use]
    pub const fn reason(self) -> &'static str {
        match self {
            Self::Hidden => "hidden",
            Self::Symlink => "a symbolic link",
            Self::Locked => "locked",
            Self::Deleted => "deleted",
            Self::Private => "private",
            Self::Ignored => "ignored",
            Self::Archived => "archived",
            Self::Commented => "embedded only in hidden text",
            Self::Received => "named by another member",
        }
    }

    /// Whether the owner's choices do not cover it.
    #[must_use]
    pub fn applies(self, include: &[Include]) -> bool {
        self.include().is_none_or(|choice| !include.contains(&choice))
    }
}

impl Policy<'_> {
    /// Why a file stays behind, if it does.
    #[must_use]
    pub fn of_version(self, version: &Version) -> Option<Withheld> {
        self.of_version_all(version).next()
    }

    /// Every reason for which a file stays behind.
    pub fn of_version_all(self, version: &Version) -> impl Iterator<Item = Withheld> {
        let is_archived = !self.is_picked && self.marks.archived.contains(&version.file);
        let own =
            [(version.kind == Kind::Symlink, Withheld::Symlink), (is_archived, Withheld::Archived)];
        let own = own.into_iter().filter_map(|(holds, reason)| holds.then_some(reason));
        let own = own.filter(move |reason| reason.applies(self.include));
        self.of_path(&version.path, version.private).chain(own)
    }

    /// Every reason for which the file or note at `path` stays behind.
    pub fn of_path(self, path: &RelPath, is_private: bool) -> impl Iterator<Item = Withheld> {
        let directories = path.as_str().rsplit_once('/').map_or("", |(above, _)| above);
        let is_below = |name: &str| directories.split('/').any(|part| part == name);
        let is_inner = |directory: &RelPath| self.root.is_none_or(|it| !it.starts_with(directory));
        let private = &self.marks.private_directories;
        let is_in_private = !self.is_picked
            && !private.is_empty()
            && path.ancestors().any(|above| private.contains(&above) && is_inner(&above));
        let reasons = [
            (is_hidden(path.as_str()), Withheld::Hidden),
            (is_below(LOCKED), Withheld::Locked),
            (is_below(DELETED), Withheld::Deleted),
            (is_private || is_in_private, Withheld::Private),
            (self.marks.ignored.as_ref().is_some_and(|rules| rules(path)), Withheld::Ignored),
        ];
        let reasons = reasons.into_iter().filter_map(|(holds, reason)| holds.then_some(reason));
        reasons.filter(move |reason| reason.applies(self.include))
    }
}

/// What the owner includes by choosing the directory `root` by name.
#[must_use]
pub fn implied_by_directory(root: &RelPath) -> Vec<Include> {
    let has = |name| root.components().any(|part| part == name);
    match (has(LOCKED), has(DELETED)) {
        // An import makes the locked photos private.
        (true, _) => vec![Include::Private, Include::Archived],
        (false, true) => vec![Include::Archived],
        (false, false) => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::follow::tests::version;

    fn path(text: &str) -> RelPath {
        RelPath::parse(text).unwrap()
    }

    fn marks() -> Marks {
        Marks {
            private_directories: [path("Tax"), path("Trip/Secret")].into(),
            archived: [FileId([9; 16])].into(),
            ignored: Some(Box::new(|path| path.name().ends_with(".key"))),
        }
    }

    #[test]
    fn each_kind_of_file_is_withheld_until_it_is_included() {
        let marks = marks();
        let policy = Policy { marks: &marks, include: &[], root: None, is_picked: false };
        let private = Version { private: true, ..version(1, 1, "a.txt", 1, 0) };
        let symlink = Version { kind: Kind::Symlink, ..version(1, 1, "a", 1, 0) };
        for (file, expected) in [
            (version(1, 1, "Trip/Locked.jpg", 1, 0), None),
            (version(1, 1, "Trip/.env", 1, 0), Some(Withheld::Hidden)),
            (version(1, 1, "Locked/a.jpg", 1, 0), Some(Withheld::Locked)),
            (version(1, 1, "Google/Deleted/2020/a.jpg", 1, 0), Some(Withheld::Deleted)),
            (version(1, 1, "Trip/Secret/a/b.txt", 1, 0), Some(Withheld::Private)),
            (version(1, 1, "bank.key", 1, 0), Some(Withheld::Ignored)),
            (version(1, 9, "receipt.jpg", 1, 0), Some(Withheld::Archived)),
            (private, Some(Withheld::Private)),
            (symlink, Some(Withheld::Symlink)),
        ] {
            assert_eq!(policy.of_version(&file), expected, "{}", file.path);
            let include = Vec::from_iter(expected.and_then(Withheld::include));
            let left = Policy { include: &include, ..policy }.of_version(&file);
            assert_eq!(left, expected.filter(|_| include.is_empty()), "{}", file.path);
        }
    }

    #[test]
    fn a_private_directory_can_be_chosen_by_name_but_its_private_files_stay() {
        let (marks, root) = (marks(), path("Tax"));
        let policy = Policy { marks: &marks, include: &[], root: Some(&root), is_picked: false };
        let file = version(1, 1, "Tax/2025.pdf", 1, 0);
        assert_eq!(policy.of_version(&file), None);
        assert_eq!(policy.of_version(&Version { private: true, ..file }), Some(Withheld::Private));
    }

    #[test]
    fn a_directory_that_moves_below_locked_after_its_approval_is_withheld() {
        let (marks, root) = (marks(), path("Locked/Trip"));
        let policy = Policy { marks: &marks, include: &[], root: Some(&root), is_picked: false };
        let file = version(1, 1, "Locked/Trip/a.jpg", 1, 0);
        assert_eq!(policy.of_version(&file), Some(Withheld::Locked));
        let include = implied_by_directory(&root);
        assert_eq!(Policy { include: &include, ..policy }.of_version(&file), None);
    }
}

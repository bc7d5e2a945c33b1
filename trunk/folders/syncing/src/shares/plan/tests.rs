//! Runs the planner against a private folder and a space in memory.

use super::*;
use rhizome_api::outgoing::Include;
use rhizome_files::UNTIL_MAX;

const SHARE: FileId = FileId([0x80; 16]);

/// A private folder and the folder in the space. Every plan is carried out.
struct World {
    shares: Vec<FileId>,
    terms: Terms,
    is_single: bool,
    is_frozen: bool,
    private: BTreeMap<VersionId, Option<Version>>,
    /// The private files that may not leave.
    withheld: BTreeSet<u8>,
    notes: BTreeSet<RelPath>,
    space: BTreeMap<VersionId, Option<Version>>,
    now: u8,
}

fn path(text: &str) -> RelPath {
    RelPath::parse(text).unwrap()
}

impl World {
    /// Has delivered files with the ids 1, 2, … and those contents.
    fn with(paths: &[&str]) -> Self {
        let (private, withheld, notes, space) = Default::default();
        let (shares, terms) = (vec![SHARE], Terms::of(&[]));
        let mut world = Self {
            shares,
            terms,
            is_single: false,
            is_frozen: false,
            private,
            withheld,
            notes,
            space,
            now: 0,
        };
        paths.iter().zip(1..).for_each(|(name, file)| world.save(file, name, file));
        world.run();
        world
    }

    fn version(&mut self, file: FileId, name: &str, contents: u8) -> Version {
        self.now += 1;
        Version {
            id: VersionId([self.now; 16]),
            file,
            parents: Vec::new(),
            path: path(name),
            kind: Kind::File,
            content: None,
            size: 0,
            sha256: Digest([contents; 32]),
            mtime_ms: 0,
            executable: false,
            private: false,
            device: String::new(),
            from_ms: self.now.into(),
            until_ms: UNTIL_MAX,
        }
    }

    fn save(&mut self, file: u8, name: &str, contents: u8) {
        self.delete(file);
        let version = self.version(FileId([file; 16]), name, contents);
        self.private.insert(version.id, Some(version));
    }

    fn delete(&mut self, file: u8) {
        self.now += 1;
        for version in self.private.values_mut().flatten().filter(|it| it.file.0[0] == file) {
            version.until_ms = version.until_ms.min(self.now.into());
        }
    }

    fn member_deletes(&mut self, name: &str) -> Option<Version> {
        let mut all = self.space.values_mut().flatten();
        let copy = all.find(|it| it.is_current() && it.path == path(name))?;
        copy.until_ms = self.now.into();
        Some(copy.clone())
    }

    fn member_saves(&mut self, name: &str, contents: u8) {
        let old = self.member_deletes(name);
        let file = old.as_ref().map_or(FileId([0x70; 16]), |it| it.file);
        let parents = Vec::from_iter(old.map(|it| it.id));
        let version = Version { parents, ..self.version(file, name, contents) };
        self.space.insert(version.id, Some(version));
    }

    /// The retention of both folders passes.
    fn expire(&mut self) {
        for version in self.private.values_mut().chain(self.space.values_mut()) {
            version.take_if(|it| !it.is_current());
        }
    }

    fn plan(&self) -> Plan {
        let mut sources = Sources::default();
        self.private.iter().for_each(|(id, version)| sources.add(*id, version.clone()));
        let is_listed = |it: &&Version| it.is_current() && !self.withheld.contains(&it.file.0[0]);
        let listed = self.private.values().flatten().filter(is_listed);
        let facts = Facts {
            shares: &self.shares,
            terms: self.terms,
            is_single: self.is_single,
            is_frozen: self.is_frozen,
            listed: &Vec::from_iter(listed.map(|it| (it.path.clone(), it.clone()))),
            notes: &self.notes,
            sources: &sources,
            stored: &Vec::from_iter(self.space.clone()),
        };
        facts.plan()
    }

    /// Returns every document of the space as `PATH=CONTENTS`, in parentheses if it has ended. A
    /// file named `raw` cannot be cleaned.
    fn run(&mut self) -> String {
        for step in self.plan().steps {
            match step {
                Step::Mark(id) => assert!(self.space.insert(id, None).is_none()),
                Step::Delete(copy) => drop(self.space.insert(copy.id, None)),
                Step::Copy(delivery) => {
                    let Delivery { original, id, refusal, path, replaces, .. } = *delivery;
                    let file = replaces.as_ref().map_or(FileId(id.0), |it| it.file);
                    self.space.extend(replaces.map(|it| (it.id, None)));
                    let original = self.private[&original].clone().unwrap();
                    let (id, copy) = match path.as_str() {
                        "raw" => (refusal, None),
                        _ => (id, Some(Version { id, file, path, ..original })),
                    };
                    assert!(self.space.insert(id, copy).is_none(), "an id is used once");
                }
            }
        }
        assert!(self.plan().steps.is_empty(), "one plan is enough");
        let describe = |it: &Version| match it.is_current() {
            true => format!("{}={}", it.path, it.sha256.0[0]),
            false => format!("({}={})", it.path, it.sha256.0[0]),
        };
        Vec::from_iter(BTreeSet::from_iter(self.space.values().flatten().map(describe))).join(" ")
    }

    fn left_out(&self) -> Vec<LeftOut> {
        self.plan().left_out.into_iter().map(|it| it.1).collect()
    }
}

#[test]
fn edits_renames_and_deletions_follow_and_leave_no_trash() {
    let mut world = World::with(&["a", "b", "c"]);
    world.save(1, "a", 9);
    world.save(2, "d/b", 2);
    world.delete(3);
    let reuses = |step: &Step| matches!(step, Step::Copy(it) if it.is_reusable);
    assert_eq!(world.plan().steps.iter().filter(|it| reuses(it)).count(), 1);
    assert_eq!(world.run(), "a=9 d/b=2");
    [1, 2].into_iter().for_each(|file| world.delete(file));
    world.expire();
    assert_eq!(world.run(), "");
}

#[test]
fn a_withdrawn_file_returns_with_the_same_version_or_another() {
    let mut world = World::with(&["a", "b"]);
    for _ in 0..2 {
        world.withheld.insert(1);
        world.delete(2);
        assert_eq!(world.run(), "");
        world.withheld.clear();
        world.save(2, "b", 2);
        assert_eq!(world.run(), "a=1 b=2");
    }
}

#[test]
fn a_copy_that_a_member_deleted_never_returns() {
    for is_trash_emptied in [false, true] {
        let mut world = World::with(&["a"]);
        world.member_deletes("a");
        assert_eq!(world.run(), "(a=1)");
        if is_trash_emptied {
            world.expire();
        }
        for (name, contents) in [("a", 8), ("b", 8), ("b", 9)] {
            world.save(1, name, contents);
            assert_eq!(world.run(), "");
            world.expire();
            world.withheld.insert(1);
            world.run();
            world.withheld.clear();
            assert_eq!((world.run(), world.left_out()), (String::new(), vec![LeftOut::Declined]));
        }
    }
}

#[test]
fn the_edits_of_members_stay_and_a_rename_does_not_double_them() {
    let mut world = World::with(&["a.txt"]);
    world.member_saves("a.txt", 7);
    world.save(1, "a.txt", 1);
    assert_eq!(world.run(), "a.txt=7");
    world.expire();
    world.save(1, "a.txt", 8);
    assert_eq!(world.run(), "a (conflict original 81818181).txt=8 a.txt=7");
    world.delete(1);
    assert_eq!(world.run(), "a.txt=7");
}

#[test]
fn a_copy_avoids_the_files_of_members_and_does_not_double_an_equal_one() {
    let mut world = World::with(&[]);
    [("b", 7), ("d/e", 7), ("f", 3)].into_iter().for_each(|it| world.member_saves(it.0, it.1));
    [(1, "b/c"), (2, "d"), (3, "f")].into_iter().for_each(|it| world.save(it.0, it.1, it.0));
    assert_eq!(world.run(), "b=7 c=1 d (conflict original 82828282)=2 d/e=7 f=3");
}

#[test]
fn a_file_that_cannot_be_cleaned_loses_its_copy_until_its_originals_are_included() {
    let mut world = World::with(&["a"]);
    world.save(1, "raw", 1);
    assert_eq!((world.run(), world.left_out()), (String::new(), vec![LeftOut::Refused]));
    world.terms = Terms::of(&[Include::Locations]);
    assert!(matches!(&world.plan().steps[..], [Step::Copy(_)]));
}

#[test]
fn the_copies_of_version_1_are_replaced_and_its_trash_expires() {
    let mut world = World::with(&[]);
    for (file, name) in (1..).zip(["kept", "locked", "deleted", "declined"]) {
        world.save(file, name, file);
    }
    for original in Vec::from_iter(world.private.values().flatten().cloned()) {
        let id = mask(SHARE, original.id);
        world.space.insert(id, Some(Version { id, file: FileId(id.0), ..original }));
    }
    world.member_deletes("declined");
    world.delete(3);
    world.member_deletes("deleted");
    world.withheld.insert(2);
    let is_cleaned = |it: &Step| matches!(it, Step::Copy(it) if !it.is_reusable);
    assert_eq!(world.plan().steps.iter().filter(|it| is_cleaned(it)).count(), 1);
    assert_eq!(world.run(), "kept=1");
    world.save(3, "deleted", 3);
    world.save(4, "declined", 9);
    assert_eq!(world.run(), "deleted=3 kept=1");
}

#[test]
fn a_question_holds_back_new_contents_but_no_deletion() {
    for deleted in [1, 2] {
        let mut world = World::with(&[]);
        world.is_single = true;
        world.save(1, "scan", 1);
        world.run();
        world.save(1, "scan", 9);
        world.save(2, "lease", 1);
        (world.is_frozen, world.withheld) = (true, [2].into());
        assert_eq!(world.run(), "scan=1");
        world.delete(deleted);
        assert_eq!(world.run(), "");
    }
}

#[test]
fn a_new_share_takes_over_the_copies_of_a_stopped_one() {
    let mut world = World::with(&["a", "b", "c"]);
    world.member_deletes("a");
    world.delete(2);
    world.shares.insert(0, FileId([0x40; 16]));
    assert_eq!(world.run(), "a=1 c=3");
}

#[test]
fn a_file_that_becomes_a_note_keeps_its_copy_while_the_note_may_leave() {
    let mut world = World::with(&["a.md"]);
    world.delete(1);
    world.notes.insert(path("a.md"));
    world.expire();
    assert_eq!((world.run(), world.left_out()), ("a.md=1".to_owned(), vec![LeftOut::Note]));
    world.notes.clear();
    assert_eq!(world.run(), "");
}

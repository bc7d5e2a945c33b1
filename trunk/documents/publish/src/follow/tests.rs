//! Follows files and directories through made-up histories.

use super::*;
use rhizome_files::{Digest, UNTIL_MAX};

const DAY_S: u64 = 86_400;

/// A current version without parents.
pub(crate) fn version(id: u8, file: u8, path: &str, contents: u8, from_s: u64) -> Version {
    Version {
        id: VersionId([id; 16]),
        file: FileId([file; 16]),
        parents: Vec::new(),
        path: RelPath::parse(path).unwrap(),
        kind: Kind::File,
        content: None,
        size: 1,
        sha256: Digest::of(&[contents]),
        mtime_ms: 0,
        executable: false,
        private: false,
        device: String::new(),
        from_ms: from_s * 1_000,
        until_ms: UNTIL_MAX,
    }
}

/// A file, its path, its contents and the time in seconds. An empty path deletes the file.
type Step<'a> = (u8, &'a str, u8, u64);

/// Where file 1 is after `steps`, if it was approved at `plan.doc` with the contents 1.
fn follow(kind: Kind, steps: &[Step]) -> String {
    let mut versions = vec![Version { kind, ..version(0, 1, "plan.doc", 1, 0) }];
    let anchor = Anchor::new(0, versions.first());
    for (&(file, path, contents, at_s), id) in steps.iter().zip(1..) {
        let mut current = versions.iter_mut().filter(|it| it.is_current());
        let old = current.find(|it| it.file == FileId([file; 16]));
        let parents = Vec::from_iter(old.map(|old| {
            old.until_ms = at_s * 1_000;
            old.id
        }));
        if !path.is_empty() {
            versions.push(Version { parents, kind, ..version(id, file, path, contents, at_s) });
        }
    }
    match anchor.follow(0, &versions) {
        Followed::At(now) => {
            assert_eq!(now.follow(0, &versions), Followed::At(now.clone()));
            format!("{} {}", now.file.unwrap().0.0[0], now.path)
        }
        Followed::Gone => "gone".to_owned(),
        Followed::Doubt(_) => "doubt".to_owned(),
    }
}

#[track_caller]
fn check(steps: &[Step], expected: &str) {
    assert_eq!(follow(Kind::File, steps), expected, "{steps:?}");
}

#[test]
fn a_file_is_followed_through_edits_and_renames() {
    check(&[(1, "plan.doc", 2, 10), (1, "Old/lease.doc", 2, 20)], "1 Old/lease.doc");
    check(&[(1, "lease.doc", 1, 10), (2, "plan.doc", 2, 11)], "1 lease.doc");
    // A copy that was made long before the edit.
    check(&[(2, "copy.doc", 1, 10), (1, "plan.doc", 2, DAY_S)], "1 plan.doc");
}

#[test]
fn a_file_survives_an_editors_save() {
    check(&[(1, "", 0, 10), (2, "plan.doc", 2, 13)], "2 plan.doc");
    check(&[(1, "plan.bak", 1, 10), (2, "plan.doc", 2, 13)], "2 plan.doc");
    check(&[(2, "plan.bak", 1, 10), (1, "plan.doc", 2, 10)], "1 plan.doc");
    check(&[(1, "plan.tmp", 1, 10), (2, "plan.doc", 2, 900), (1, "", 0, 901)], "2 plan.doc");
    check(&[(2, "new.tmp", 2, 5), (1, "", 0, 10), (2, "plan.doc", 2, 10)], "2 plan.doc");
    let twice = [(1, "", 0, 10), (2, "plan.doc", 2, 11), (2, "", 0, 500), (3, "plan.doc", 3, 501)];
    check(&twice, "3 plan.doc");
}

#[test]
fn another_file_with_its_name_is_in_doubt() {
    // `mv plan.doc lease.doc` and a new file, found in one scan.
    check(&[(2, "lease.doc", 1, 10), (1, "plan.doc", 2, 10)], "doubt");
    check(&[(1, "plan.doc", 2, 5), (2, "lease.doc", 2, 10), (1, "plan.doc", 3, 10)], "doubt");
    check(&[(2, "lease.doc", 1, 10), (1, "plan.doc", 2, 10), (1, "plan.doc", 3, DAY_S)], "doubt");
    check(&[(1, "", 0, 10), (2, "plan.doc", 2, DAY_S)], "doubt");
    // `mv tax.doc plan.doc`, whose deletion may be saved later.
    check(&[(2, "tax.doc", 2, 5), (1, "plan.doc", 2, DAY_S)], "doubt");
    check(&[(1, "plan.bak", 1, 10), (2, "plan.doc", 2, DAY_S)], "doubt");
    check(&[(1, ".trash/plan.doc", 1, 10), (2, "plan.doc", 2, 12)], "doubt");
    check(&[(2, "tax.doc", 2, 5), (1, "", 0, 10), (2, "plan.doc", 2, 11)], "doubt");
}

#[test]
fn a_deleted_file_is_gone_until_it_is_restored() {
    check(&[(1, "", 0, 10)], "gone");
    check(&[(1, ".trash/plan.doc", 1, 10)], "gone");
    check(&[(1, "plan.bak", 1, 10)], "gone");
    check(&[(1, "", 0, 10), (1, "plan.doc", 1, DAY_S)], "1 plan.doc");
}

#[test]
fn a_file_whose_versions_have_expired_is_not_replaced() {
    let anchor = Anchor::new(0, Some(&version(0, 1, "plan.doc", 1, 0)));
    let other = [version(1, 2, "plan.doc", 2, 5)];
    assert!(matches!(anchor.follow(0, &other), Followed::Doubt(_)));
}

#[test]
fn a_directory_is_followed_only_by_its_id() {
    for (steps, expected) in [
        (&[(1, "Old", 0, 10), (2, "plan.doc", 0, 10)][..], "1 Old"),
        (&[(1, "", 0, 10), (2, "plan.doc", 0, 10)], "doubt"),
        (&[(1, "", 0, 10)], "gone"),
        (&[(1, ".trash/plan.doc", 0, 10)], "gone"),
    ] {
        assert_eq!(follow(Kind::Directory, steps), expected, "{steps:?}");
    }
}

#[test]
fn a_whole_folder_is_in_doubt_once_it_was_deleted() {
    let anchor = Anchor::new(0, None);
    assert_eq!(anchor.follow(0, &[]), Followed::At(anchor.clone()));
    assert!(matches!(anchor.follow(2, &[]), Followed::Doubt(_)));
}

#[test]
fn a_source_is_withdrawn_once_a_directory_above_it_becomes_private() {
    let directory = |id, path| Version { kind: Kind::Directory, ..version(id, id, path, 0, 0) };
    let open = [directory(1, "Docs"), directory(2, "Docs/Trip")];
    let closed = [Version { private: true, ..open[0].clone() }, open[1].clone()];
    let approved = Anchor::new(0, Some(&open[1]));
    assert_eq!(approved.follow(0, &closed), Followed::At(approved.clone()));
    let Followed::At(followed) = approved.follow(0, &open) else { panic!("it has not moved") };
    assert_eq!(followed.follow(0, &closed), Followed::Gone);
}

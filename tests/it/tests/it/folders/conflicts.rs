//! Concurrent changes on devices that are never online together: one case for each way in which
//! two current versions are resolved. All cases share the pods, each in a directory of its own.

use super::harness::{Device, Dir, Entry, FILES_APP, FOLDER, conflict_copies, converge, pair};
use crate::support::{PATIENCE, World, agree, until};
use rhizome_api::{ConflictList, conflict};
use serde_json::Value as Json;
use std::collections::{BTreeMap, BTreeSet};

/// The `until` of a current version.
const CURRENT: u64 = (1 << 53) - 1;

const BASE: &str = "1\n2\n3\n4\n5\n";
const FIRST: &str = "one\n2\n3\n4\n5\n";
const SECOND: &str = "1\ntwo\n3\n4\n5\n";
const LAST: &str = "1\n2\n3\n4\nfive\n";
const MERGED: &str = "one\n2\n3\n4\nfive\n";

/// One device's change to the file `f.txt`, or whichever file the case names.
#[derive(Clone)]
enum Change {
    Write(String),
    Rename(&'static str),
    Delete,
    /// Replaces the file with a directory that contains the file `inside`.
    MakeDirectory,
    /// Renames the directory `sub` to `moved`.
    RenameDirectory,
}

enum Outcome {
    /// Only this path remains, with these contents.
    One(&'static str, String),
    /// Only the path of the version with the lower id remains.
    LowerRename,
    /// The version with the lower id keeps the path, and the other is a conflict copy.
    Both,
    /// The directory keeps the path, and the file is a conflict copy.
    FileMovesAside,
}

struct Case {
    name: &'static str,
    file: String,
    base: Option<String>,
    /// On the laptop, and on the desk.
    changes: [Change; 2],
    outcome: Outcome,
}

fn case(name: &'static str, changes: [Change; 2], outcome: Outcome) -> Case {
    Case { name, file: "f.txt".to_owned(), base: Some(BASE.to_owned()), changes, outcome }
}

fn write(text: &str) -> Change {
    Change::Write(text.to_owned())
}

fn one(path: &'static str, text: &str) -> Outcome {
    Outcome::One(path, text.to_owned())
}

/// Edits of the first and the last line, around the same middle.
fn far_edits(name: &'static str, middle: &str) -> Case {
    let text = |first, last| format!("{first}\n{middle}\n{last}\n");
    let changes = [write(&text("one", "5")), write(&text("1", "five"))];
    Case { base: Some(text("1", "5")), ..case(name, changes, Outcome::Both) }
}

fn json(name: &'static str, [base, laptop, desk]: [&str; 3], outcome: Outcome) -> Case {
    let case = case(name, [write(laptop), write(desk)], outcome);
    Case { file: "f.json".to_owned(), base: Some(base.to_owned()), ..case }
}

fn cases() -> Vec<Case> {
    use Change::{Delete, MakeDirectory, Rename, RenameDirectory};
    use Outcome::{Both, FileMovesAside, LowerRename};
    let new = |case| Case { base: None, ..case };
    let named = |file: &str, case| Case { file: file.to_owned(), ..case };
    let long_name = format!("{}.txt", "é".repeat(125));
    let list = ["[\n1,\n2,\n3,\n4\n]\n", "[\n0,\n2,\n3,\n4\n]\n", "[\n1,\n2,\n3,\n5\n]\n"];
    // Each adds the list's only element, so the merged text would lack a comma.
    let blank = ["[\n \n  \n   \n\t\n]\n", "[\n1\n  \n   \n\t\n]\n", "[\n \n  \n   \n2\n]\n"];
    vec![
        case("equal edits", [write(FIRST), write(FIRST)], one("f.txt", FIRST)),
        new(case("equal new files", [write(FIRST), write(FIRST)], one("f.txt", FIRST))),
        case("rename and edit", [Rename("g.txt"), write(LAST)], one("g.txt", LAST)),
        case("edit and rename", [write(LAST), Rename("g.txt")], one("g.txt", LAST)),
        named("sub/f", case("directory", [RenameDirectory, write(LAST)], one("moved/f", LAST))),
        case("two renames", [Rename("g.txt"), Rename("h.txt")], LowerRename),
        case("two edits", [write(FIRST), write(LAST)], one("f.txt", MERGED)),
        json("json", list, one("f.json", "[\n0,\n2,\n3,\n5\n]\n")),
        json("broken json", blank, Both),
        case("overlapping", [write(FIRST), write("uno\n2\n3\n4\n5\n")], Both),
        case("adjacent", [write(FIRST), write(SECOND)], Both),
        far_edits("binary", "2\n\0\n4"),
        far_edits("over 4 MiB", &format!("2\n{}\n4", "x".repeat(4 << 20))),
        new(case("no ancestor", [write(FIRST), write(LAST)], Both)),
        named(&long_name, case("long name", [write(FIRST), write(SECOND)], Both)),
        case("file and directory", [write(FIRST), MakeDirectory], FileMovesAside),
        new(case("new directory and file", [MakeDirectory, write(FIRST)], FileMovesAside)),
        case("deletion and edit", [Delete, write(LAST)], one("f.txt", LAST)),
        case("rename and deletion", [Rename("g.txt"), Delete], one("g.txt", BASE)),
    ]
}

impl Case {
    fn path(&self, file: &str) -> String {
        format!("{}/{file}", self.name)
    }

    /// Makes contents unique to the case, so that no file looks like a rename of another case's.
    /// JSON allows the trailing white space.
    fn contents(&self, text: &str) -> Vec<u8> {
        let padding: String =
            self.name.bytes().map(|byte| " ".repeat(byte.into()) + "\t").collect();
        format!("{text}\n\n{padding}\n").into_bytes()
    }

    fn change(&self, files: &Dir, device: usize) {
        let path = self.path(&self.file);
        match &self.changes[device] {
            Change::Write(text) => files.write(&path, self.contents(text)),
            Change::Rename(to) => files.rename(&path, &self.path(to)),
            Change::Delete => files.remove(&path),
            Change::MakeDirectory => {
                if self.base.is_some() {
                    files.remove(&path);
                }
                files.write(&format!("{path}/inside"), self.contents("inside"));
            }
            Change::RenameDirectory => files.rename(&self.path("sub"), &self.path("moved")),
        }
    }

    /// The files that must remain, given the versions that the two devices saved.
    fn expected(&self, saved: &BTreeMap<String, Json>) -> BTreeMap<String, Vec<u8>> {
        // Versions are in the order of their ids.
        let mut saved = saved.iter().filter(|(_, version)| {
            version["path"].as_str().unwrap().starts_with(&self.path(""))
                && version["kind"] == "file"
                && !version["path"].as_str().unwrap().ends_with("/inside")
        });
        let written = |version: &Json| match &self.changes[usize::from(version["device"] == "desk")]
        {
            Change::Write(text) => self.contents(text),
            _ => panic!("{}: unexpected version {version}", self.name),
        };
        let copy = |(document, version): (&String, &Json)| {
            let id = &document.rsplit('/').next().unwrap()[..8];
            let (stem, extension) = self.file.rsplit_once('.').unwrap();
            let suffix =
                format!(" (conflict {} {id}).{extension}", version["device"].as_str().unwrap());
            let stem = &stem[..stem.floor_char_boundary(255 - suffix.len())];
            (self.path(&format!("{stem}{suffix}")), written(version))
        };
        let path = self.path(&self.file);
        match &self.outcome {
            Outcome::One(file, text) => [(self.path(file), self.contents(text))].into(),
            Outcome::LowerRename => {
                let lower = saved.next().unwrap().1["path"].as_str().unwrap();
                [(lower.to_owned(), self.contents(BASE))].into()
            }
            Outcome::Both => {
                [(path, written(saved.next().unwrap().1)), copy(saved.next().unwrap())].into()
            }
            Outcome::FileMovesAside => {
                let inside = (format!("{path}/inside"), self.contents("inside"));
                [inside, copy(saved.next().unwrap())].into()
            }
        }
    }
}

/// Makes one device's changes while it has no peer, and returns the versions that it saved.
async fn change_alone(device: &mut Device, index: usize, cases: &[Case]) -> BTreeMap<String, Json> {
    cases.iter().for_each(|case| case.change(&device.files, index));
    device.start().await;
    device.folder(&["wait"]);
    let mut saved = device.versions().await;
    saved.retain(|_, version| version["until"] == CURRENT);
    saved
}

/// Waits until the device has exactly the expected files.
async fn resolves(device: &Device, expected: &BTreeMap<String, Vec<u8>>) {
    let look = async || {
        let tree = device.files.until("it can be read", |_| true).await;
        let files = tree.iter().filter(|(_, entry)| **entry != Entry::Directory);
        let paths: BTreeSet<_> = files.map(|(path, _)| path).chain(expected.keys()).collect();
        let wrong = paths.into_iter().map(|path| (path, tree.get(path))).filter(|(path, entry)| {
            entry.and_then(Entry::contents) != expected.get(*path).map(Vec::as_slice)
        });
        let wrong: BTreeMap<_, _> = wrong.collect();
        if wrong.is_empty() { Ok(()) } else { Err(format!("{wrong:#?}")) }
    };
    until(&format!("{} resolves every case", device.name), PATIENCE, look).await;
}

/// Waits until the device has these versions and their contents.
async fn receives(device: &Device, versions: &BTreeMap<String, Json>) {
    let look = async || {
        let known = device.versions().await;
        let missing = versions.keys().find(|document| !known.contains_key(*document));
        missing.map_or(Ok(()), |document| Err(format!("{document} is missing")))
    };
    until(&format!("{} receives the versions", device.name), PATIENCE, look).await;
    for (document, version) in versions.iter().filter(|(_, version)| version["size"] != 0) {
        let id = document.rsplit('/').next().unwrap();
        let (path, to) = (version["path"].as_str().unwrap(), device.dir.with_extension(id));
        let path = format!("{FOLDER}/{path}");
        let words = ["restore", &path, "--version", id, "--to", to.to_str().unwrap()];
        device.eventually(&words, |restored| restored["files"] == 1).await;
    }
}

/// Both devices resolve every case, neither knowing the other's results.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn devices_that_never_meet_resolve_concurrent_changes_identically() {
    let world = World::new();
    let (mut laptop, mut desk, mut cloud) = pair(&world).await;
    let cases = cases();
    for case in &cases {
        if let Some(base) = &case.base {
            laptop.files.write(&case.path(&case.file), case.contents(base));
        }
    }
    laptop.upload().await;
    converge(&[&laptop.files, &desk.files]).await;
    desk.go_offline().await;
    let base = laptop.versions().await;
    laptop.go_offline().await;

    // The desk saves its changes without knowing the laptop's, and the other way round.
    cloud.stop().await;
    let mut saved = change_alone(&mut desk, 1, &cases).await;
    desk.folder(&["pause", FOLDER]);
    desk.stop().await;
    cloud.start().await;
    let mut from_laptop = change_alone(&mut laptop, 0, &cases).await;
    laptop.go_offline().await;
    from_laptop.retain(|document, _| !base.contains_key(document));
    saved.retain(|document, _| !base.contains_key(document));
    saved.extend(from_laptop.clone());
    let expected = cases.iter().flat_map(|case| case.expected(&saved)).collect();

    // The paused desk exchanges versions with the host. The laptop then resolves them.
    desk.go_online().await;
    receives(&desk, &from_laptop).await;
    desk.is_copied_to("cloud").await;
    desk.stop().await;
    laptop.go_online().await;
    resolves(&laptop, &expected).await;
    laptop.go_offline().await;

    // The desk resolves them too, while the host is down.
    cloud.stop().await;
    desk.start().await;
    desk.folder(&["resume", FOLDER]);
    resolves(&desk, &expected).await;
    desk.folder(&["wait"]);
    let resolved: BTreeSet<_> = desk.versions().await.into_keys().collect();

    // Their results are the same documents, so meeting adds nothing.
    cloud.start().await;
    laptop.go_online().await;
    agree(&[&laptop, &desk]).await;
    for device in [&laptop, &desk] {
        device.upload().await;
        resolves(device, &expected).await;
        assert_eq!(device.versions().await.into_keys().collect::<BTreeSet<_>>(), resolved);
        has_one_version_per_file(device, &expected).await;
    }
    let tree = converge(&[&laptop.files, &desk.files]).await;
    assert_eq!(conflict_copies(&tree).len(), 9);
}

async fn has_one_version_per_file(device: &Device, files: &BTreeMap<String, Vec<u8>>) {
    let versions = device.versions().await;
    let current = versions.values().filter(|one| one["until"] == CURRENT && one["kind"] == "file");
    let mut paths: Vec<_> = current.map(|version| version["path"].as_str().unwrap()).collect();
    paths.sort_unstable();
    assert_eq!(paths, files.keys().collect::<Vec<_>>());
    let request = conflict::ListRequest { app: Some(FILES_APP.to_owned()), ..Default::default() };
    let look = async || {
        let listed = device.ask::<ConflictList>(&request).await;
        if listed.documents.is_empty() { Ok(()) } else { Err(format!("{listed:?}")) }
    };
    until("racing resolutions leave no document conflict", PATIENCE, look).await;
}

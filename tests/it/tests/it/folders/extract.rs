//! `pin ls` and `pin extract`, on a computer that has nothing but the words.

use super::cache::noise;
use super::harness::{Device, Dir, Tree, pair, single};
use crate::spaces::backups::{path, prints, words};
use crate::spaces::run;
use crate::support::folder::{files, lay_out};
use crate::support::pin_blocks;
use crate::support::{PATIENCE, World, rhizome, until};
use rhizome_schema::Timestamp;
use serde_json::Value as Json;
use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;
use tokio::task::block_in_place;

struct Reader {
    dir: PathBuf,
    disk: String,
    words: String,
}

impl Reader {
    async fn new(world: &World, owner: &Device) -> Self {
        let (dir, words) = (world.dir().to_owned(), words(world, owner).await);
        fs::create_dir(dir.join("tmp")).unwrap();
        Self { dir, disk: path(world, "disk"), words }
    }

    /// Returns the envelope. The command must leave neither a pod nor temporary files.
    #[track_caller]
    fn run(&self, verb: &str, arguments: &[&str], exit: i32) -> Json {
        let (pod, tmp) = (self.dir.join("no-pod"), self.dir.join("tmp"));
        let mut command = rhizome(&pod, &["--json", "pin", verb, &self.disk]);
        command.args(arguments).args(self.words.split(' ')).env("TMPDIR", &tmp);
        let output = block_in_place(|| command.current_dir(&self.dir).output().unwrap());
        assert_eq!(output.status.code(), Some(exit), "{arguments:?}: {output:?}");
        assert!(!pod.exists() && fs::read_dir(tmp).unwrap().next().is_none());
        serde_json::from_slice(&output.stdout).unwrap()
    }

    /// Each line as `PATH FILES BYTES`.
    #[track_caller]
    fn ls(&self, arguments: &[&str]) -> Vec<String> {
        let listing = self.run("ls", arguments, 0);
        let line =
            |it: &Json| format!("{} {} {}", it["path"].as_str().unwrap(), it["files"], it["bytes"]);
        listing["data"]["entries"].as_array().unwrap().iter().map(line).collect()
    }

    fn tree(&self, name: &str) -> Tree {
        Dir { root: self.dir.join(name) }.tree()
    }
}

fn add_folder(device: &Device, world: &World, name: &str, flags: &[&str]) -> Dir {
    let dir = Dir::create(world.dir().join(name));
    device.folder(&[&["add", dir.as_str(), "--name", name], flags].concat());
    dir
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn private_shared_and_vault_files_come_out_of_a_pin_byte_for_byte() {
    let world = World::new();
    let mut laptop = single(&world).await;
    let reader = Reader::new(&world, &laptop).await;
    laptop.files.write("2026/film", noise(1, 2_500_000));
    laptop.files.write("2026/empty", "");
    laptop.files.write("run", "first");
    fs::set_permissions(laptop.files.path("run"), fs::Permissions::from_mode(0o755)).unwrap();
    fs::create_dir(laptop.files.path("nothing")).unwrap();
    symlink("run", laptop.files.path("link")).unwrap();
    laptop.add(&[]);
    run(&laptop, "space create Trip");
    let shared = add_folder(&laptop, &world, "maps", &["--space", "Trip"]);
    shared.write("rome", noise(2, 1_200_000));
    let vault = add_folder(&laptop, &world, "vault", &["--notes"]);
    vault.write("daily/plan.md", "Pack the bags.\n");
    laptop.folder(&["wait"]);
    run(&laptop, &format!("pin add disk {} --keep 2", reader.disk));
    let earlier = laptop.files.tree();
    laptop.files.write("run", "second");
    laptop.folder(&["wait"]);
    run(&laptop, "pin sync");
    let newest = &run(&laptop, "pin history disk")["backups"][0]["created_ms"];
    let before = Timestamp::at_ms(newest.as_u64().unwrap() - 1).to_string();
    laptop.stop().await;
    let stored = files(reader.disk.as_ref());

    assert_eq!(reader.ls(&[]), ["docs 4 2500009", "maps (Trip) 1 1200000", "vault 1 15"]);
    let top = ["docs/2026 2 2500000", "docs/link 1 3", "docs/nothing 0 0", "docs/run 1 6"];
    assert_eq!(reader.ls(&["docs/"]), top);
    assert_eq!(reader.ls(&["vault", "-R"]), ["vault/daily 1 15", "vault/daily/plan.md 1 15"]);
    assert_eq!(reader.ls(&["docs/run", "--at", &before]), ["docs/run 1 5"]);

    reader.run("extract", &["--to", "all"], 0);
    assert_eq!(reader.tree("all/docs"), laptop.files.tree());
    assert_eq!(reader.tree("all/maps (Trip)"), shared.tree());
    assert_eq!(reader.tree("all/vault"), vault.tree());
    reader.run("extract", &["docs", "--to", "earlier", "--at", &before], 0);
    assert_eq!(reader.tree("earlier"), earlier);
    reader.run("extract", &["maps (Trip)/rome", "--to", "one"], 0);
    assert_eq!(reader.tree("one"), shared.tree());

    reader.run("extract", &["docs", "--to", "earlier"], 6);
    assert_eq!(reader.tree("earlier"), earlier, "nothing is overwritten");
    reader.run("extract", &["docs/absent", "--to", "absent"], 5);
    assert!(!reader.dir.join("absent").exists());
    assert!(files(reader.disk.as_ref()) == stored, "the pin is unchanged");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unconfirmed_changes_are_extracted_and_no_device_is_added() {
    let world = World::new();
    let (laptop, mut desk, mut cloud) = pair(&world).await;
    let reader = Reader::new(&world, &laptop).await;
    laptop.files.write("old", "confirmed");
    desk.files.receives("old", "confirmed").await;
    let devices = laptop.status().await.devices.len();
    tokio::join!(desk.stop(), cloud.stop());
    laptop.files.remove("old");
    laptop.files.write("new", "unconfirmed");
    laptop.folder(&["wait"]);
    run(&laptop, &format!("pin add disk {}", reader.disk));
    tokio::join!(desk.start(), cloud.start());

    let extracted = reader.run("extract", &["docs", "--to", "out"], 0);
    assert!(extracted["data"]["backup"]["unconfirmed"].as_u64() > Some(0), "{extracted}");
    assert_eq!(reader.tree("out"), laptop.files.tree());
    laptop.upload().await;
    assert_eq!(laptop.status().await.devices.len(), devices);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn damage_and_wrong_words_are_reported_and_intact_files_are_still_extracted() {
    let world = World::new();
    let laptop = single(&world).await;
    let mut reader = Reader::new(&world, &laptop).await;
    laptop.files.write("film", noise(1, 1_500_000));
    laptop.files.write("note", "intact");
    laptop.add(&[]);
    laptop.folder(&["wait"]);
    run(&laptop, &format!("pin add disk {}", reader.disk));
    let disk = Path::new(&reader.disk).to_owned();
    let blocks = files(&disk);
    // What a killed command leaves. The next one deletes it.
    fs::create_dir_all(reader.dir.join("tmp/rhizome-pin-killed/pod")).unwrap();
    fs::write(reader.dir.join("tmp/rhizome-pin-killed/lock"), "").unwrap();

    let (largest, _) = blocks.iter().max_by_key(|(_, bytes)| bytes.len()).unwrap();
    fs::write(disk.join(largest), "corrupt").unwrap();
    assert_eq!(reader.ls(&["docs"]).len(), 2, "a listing reads no contents");
    let extracted = reader.run("extract", &["--to", "out"], 9);
    assert_eq!(extracted["data"]["skipped"][0]["path"], "docs/film");
    assert_eq!(Vec::from_iter(reader.tree("out/docs").into_keys()), ["note"]);

    // Without any one other block, the note is either intact, or the command does not succeed.
    let (intact, mut small) = (files(&disk), pin_blocks::stored(&disk));
    small.retain(|it| it.block.bytes.len() < 100_000);
    for name in small.iter().map(|it| it.block.cid) {
        pin_blocks::remove(&disk, name);
        let mut command = rhizome(&reader.dir, &["pin", "extract", &reader.disk, "docs/note"]);
        let out = tempfile::tempdir().unwrap();
        command.args(reader.words.split(' ')).arg("--incomplete").arg("--to").arg(out.path());
        let output = block_in_place(|| command.output().unwrap());
        let note = fs::read_to_string(out.path().join("note")).ok();
        assert!(note.as_deref().is_none_or(|note| note == "intact"), "{name:?}");
        assert!(note.is_some() || !output.status.success(), "{name:?}: {output:?}");
        assert_ne!(output.status.code(), Some(101), "{name:?}: {output:?}");
        fs::remove_dir_all(&disk).unwrap();
        lay_out(&disk, &intact);
    }

    let other = rhizome_identity::RecoveryKit::from_entropy([7; 32]).words().join(" ");
    fs::write(reader.dir.join("other.words"), other).unwrap();
    reader.words = "--words-file other.words".to_owned();
    let refused = reader.run("ls", &[], 5);
    assert!(refused["error"]["message"].as_str().unwrap().contains("for this recovery kit"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_folder_that_had_unsaved_files_is_incomplete() {
    let world = World::new();
    let laptop = single(&world).await;
    let reader = Reader::new(&world, &laptop).await;
    run(&laptop, "space create Trip");
    add_folder(&laptop, &world, "other", &[]).write("a", "saved");
    add_folder(&laptop, &world, "maps", &["--space", "Trip"]).write("a", "saved");
    laptop.files.write("a", "saved");
    laptop.add(&[]);
    laptop.folder(&["wait"]);
    laptop.folder(&["pause", "docs"]);
    laptop.folder(&["pause", &path(&world, "maps")]);
    laptop.files.write("b", "unsaved");
    prints(&laptop, &format!("pin add disk {}", reader.disk), 9);

    reader.run("extract", &["other", "--to", "1"], 0);
    reader.run("ls", &["maps (Trip)"], 9);
    reader.run("ls", &[], 9);
    let partial = reader.run("extract", &["docs", "--to", "2"], 9);
    assert!(partial["warnings"].to_string().contains("unsaved files"), "{partial}");
    assert_eq!(Vec::from_iter(reader.tree("2").into_keys()), ["a"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_terminated_command_deletes_its_temporary_files() {
    let world = World::new();
    let out = world.dir().join("out");
    // It waits for words that never come.
    let mut command = rhizome(world.dir(), &["pin", "extract", "/absent", "--words-file", "-"]);
    command.arg("--to").arg(&out).stdin(std::process::Stdio::piped());
    let mut child = command.spawn().unwrap();
    let _open = child.stdin.take();
    let has_begun = async || fs::metadata(&out).map_err(|error| error.to_string());
    until("the extraction begins", PATIENCE, has_begun).await;
    assert!(Command::new("kill").arg(child.id().to_string()).status().unwrap().success());
    assert_eq!(block_in_place(|| child.wait().unwrap()).code(), Some(130));
    assert!(!out.exists());
}

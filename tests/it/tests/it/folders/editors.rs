//! Saves by real programs arrive once: one new version, no conflict copy and no echo.
//!
//! Needs `vim`, `rsync` and `git`.

use super::harness::{Device, Dir, conflict_copies, converge, pair};
use crate::support::{World, skip};
use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt;
use std::process::{Command, Stdio};
use tokio::task::block_in_place;

const OLD: &str = "first draft\n";
const NEW: &str = "final draft\n";

/// The files that are saved twice. Each is named after its way of saving.
const EDITED: [&str; 6] = [
    "vim/renames.txt",
    "vim/copies.txt",
    "rsync/temporary.txt",
    "rsync/inplace.txt",
    "git/changed.txt",
    "atomic/replaced.txt",
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn saves_by_vim_rsync_git_and_rename_arrive_once() {
    let is_missing = |tool: &&str| Command::new(tool).arg("--version").output().is_err();
    if let Some(tool) = ["vim", "rsync", "git"].into_iter().find(is_missing) {
        return skip(&format!("{tool} is not installed"));
    }
    let world = World::new();
    let (laptop, desk, _cloud) = pair(&world).await;
    let (files, source) = (&laptop.files, Dir::create(world.dir().join("source")));
    commit_two_branches(files);
    EDITED.iter().for_each(|path| files.write(path, OLD));
    for path in EDITED.into_iter().chain(["git/removed.txt"]) {
        desk.files.receives(path, OLD).await;
    }

    // With `backupcopy=no`, vim renames the file and writes a new one; with `yes` it truncates it.
    vim(files, "vim/renames.txt", "no");
    vim(files, "vim/copies.txt", "yes");
    source.write("new.txt", NEW);
    let new = source.path("new.txt").display().to_string();
    run(files, "rsync", &["--checksum", &new, "rsync/temporary.txt"]);
    run(files, "rsync", &["--checksum", "--inplace", &new, "rsync/inplace.txt"]);
    git(files, &["checkout", "--force", "final"]);
    files.write("atomic/replaced.txt.4711", NEW);
    files.rename("atomic/replaced.txt.4711", "atomic/replaced.txt");
    let saved = stamps(files);

    for path in EDITED.into_iter().chain(["git/added.txt"]) {
        desk.files.receives(path, NEW).await;
    }
    desk.files.loses("git/removed.txt").await;
    // An echo would reach the laptop no later than this file does.
    desk.folder(&["wait"]);
    desk.files.write("marker.txt", "from the desk");
    files.receives("marker.txt", "from the desk").await;
    laptop.folder(&["wait"]);

    assert_eq!(stamps(files), saved, "no saved file was rewritten");
    assert!(!desk.files.path("git/.git").exists(), "the repository is ignored");
    files.remove("git/.git");
    assert_eq!(conflict_copies(&converge(&[files, &desk.files]).await), [""; 0]);
    for device in [&laptop, &desk] {
        assert_one_version_per_save(device).await;
    }
}

/// Also checks that temporary files left no version, and that each edit kept its file's history.
async fn assert_one_version_per_save(device: &Device) {
    let mut file_ids: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for version in device.versions().await.values().filter(|it| it["kind"] == "file") {
        let path = version["path"].as_str().unwrap().to_owned();
        file_ids.entry(path).or_default().push(version["file"].to_string());
    }
    let counts = file_ids.iter().map(|(path, ids)| (path.as_str(), ids.len()));
    let once = ["git/added.txt", "git/removed.txt", "marker.txt"].map(|path| (path, 1));
    let expected = EDITED.map(|path| (path, 2)).into_iter().chain(once);
    assert_eq!(counts.collect::<BTreeMap<_, _>>(), expected.collect::<BTreeMap<_, _>>());
    for (path, ids) in &file_ids {
        assert_eq!(ids.iter().collect::<BTreeSet<_>>().len(), 1, "{path} has one history");
    }
}

/// Builds a repository outside the folder and moves it in, with the branch `first` checked out.
fn commit_two_branches(files: &Dir) {
    let outside = Dir::create(files.root.with_extension("outside"));
    outside.write("git/changed.txt", OLD);
    outside.write("git/removed.txt", OLD);
    git(&outside, &["init", "--initial-branch=first"]);
    git(&outside, &["add", "."]);
    git(&outside, &["commit", "--message=first"]);
    git(&outside, &["checkout", "-b", "final"]);
    outside.write("git/changed.txt", NEW);
    outside.write("git/added.txt", NEW);
    outside.remove("git/removed.txt");
    git(&outside, &["add", "--all"]);
    git(&outside, &["commit", "--message=final"]);
    git(&outside, &["checkout", "first"]);
    std::fs::rename(outside.path("git"), files.path("git")).unwrap();
}

fn git(dir: &Dir, words: &[&str]) {
    let settings = ["-C", "git", "-c", "user.name=Ana", "-c", "user.email=ana@example.org"];
    run(dir, "git", &[&settings[..], words].concat());
}

/// Edits with a swap file and a backup next to the file, as vim does by default.
fn vim(dir: &Dir, path: &str, backup_copy: &str) {
    let settings = format!(
        "set backupcopy={backup_copy} backupskip= backupdir=. directory=. writebackup updatecount=1"
    );
    let script = ["-c", &settings, "-c", "s/first/final/", "-c", "wq", path];
    run(dir, "vim", &[&["-N", "-u", "NONE", "-i", "NONE", "-es"][..], &script].concat());
}

fn run(dir: &Dir, program: &str, words: &[&str]) {
    let mut command = Command::new(program);
    command.args(words).current_dir(&dir.root).stdin(Stdio::null());
    // A hook that runs the tests exports these, and they would select the project's repository.
    command.env_remove("GIT_DIR").env_remove("GIT_WORK_TREE").env_remove("GIT_INDEX_FILE");
    command.env("GIT_CONFIG_GLOBAL", "/dev/null");
    let output = block_in_place(|| command.output()).unwrap();
    assert!(output.status.success(), "{program} {words:?}: {output:?}");
}

/// The inode and change time of each edited file.
fn stamps(dir: &Dir) -> [(u64, i64, i64); 6] {
    EDITED.map(|path| {
        let metadata = std::fs::metadata(dir.path(path)).unwrap();
        (metadata.ino(), metadata.ctime(), metadata.ctime_nsec())
    })
}

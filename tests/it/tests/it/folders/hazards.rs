//! The hazards of a real disk, one function for each. Cases that share a test run concurrently, in
//! their own subdirectories.
//!
//! Needs `sqlite3`.

mod disks;
mod exfat;
mod hostile;

use super::harness::{Device, Dir, Entry, conflict_copies, pair};
use crate::support::{Node, PATIENCE, World, skip, until};
use rhizome_api::folder::{FolderStatus, StatusRequest};
use std::ffi::OsStr;
use std::fs::{self, File, FileTimes, Permissions};
use std::io::{BufRead, BufReader, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::os::unix::net::UnixListener;
use std::process::{Command, Stdio};
use std::time::{Duration, SystemTime};
use tokio::task::block_in_place;
use tokio::time::Instant;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn awkward_files_and_writes_lose_nothing() {
    let world = World::new();
    let (laptop, desk, cloud) = pair(&world).await;
    let outside = Dir::create(world.dir().join("outside"));
    tokio::join!(
        a_write_that_keeps_size_and_time_arrives(&laptop, &desk),
        a_half_written_file_waits(&laptop, &desk),
        a_busy_file_gets_six_versions_a_minute(&laptop, &desk),
        a_renamed_directory_moves_its_files(&laptop, &desk),
        a_write_to_a_replaced_file_becomes_a_version(&laptop, &desk),
        only_empty_directories_are_removed(&laptop, &desk),
        names_keep_their_local_spelling(&laptop, &desk),
        links_sync_as_text(&laptop, &desk, &outside),
        ignoring_deletes_nothing(&laptop, &desk),
        an_open_database_is_neither_read_nor_replaced(&laptop, &desk),
    );
    let tree = desk.files.until("is readable", |_| true).await;
    assert!(conflict_copies(&tree).iter().all(|path| path.starts_with("late/")), "{tree:#?}");
    assert_eq!(laptop.attempt(&["folder", "wait"]).unwrap_err()["exit"], 9, "a name is invalid");
    events_are_lost_in_an_overflow(&laptop, &desk).await;
    missing_blocks_keep_the_old_file(&laptop, &desk, &cloud).await;
}

async fn a_write_that_keeps_size_and_time_arrives(laptop: &Device, desk: &Device) {
    for text in ["one", "two"] {
        write_backdated(&laptop.files, "backdated", text);
        desk.files.receives("backdated", text).await;
    }
}

async fn a_half_written_file_waits(from: &Device, to: &Device) {
    let path = from.files.path("download");
    let writer = tokio::spawn(async move {
        let (mut since, mut stalls) = (Instant::now(), 0);
        let mut file = File::create(path).unwrap();
        for _ in 0..30 {
            tokio::time::sleep(Duration::from_millis(100)).await;
            let before = Instant::now();
            file.write_all(b"part").unwrap();
            // A busy machine can make this writer quiet for long enough.
            stalls += usize::from(since.elapsed() > Duration::from_millis(900));
            since = before;
        }
        stalls
    });
    let stalls = writer.await.unwrap();
    to.files.receives("download", "part".repeat(30)).await;
    assert!(from.count_versions("download").await <= 1 + stalls);
}

async fn a_busy_file_gets_six_versions_a_minute(laptop: &Device, desk: &Device) {
    for count in 0.. {
        let text = count.to_string();
        laptop.files.write("busy", &text);
        let look = async || {
            if fs::read_to_string(desk.files.path("busy")).is_ok_and(|found| found == text) {
                return Ok(false);
            }
            find_listed(laptop, "busy", "too often").await.map(|()| true)
        };
        if until("the save arrives or is delayed", PATIENCE, look).await {
            assert!(count >= 6, "only {count} versions were saved");
            break;
        }
        let versions = laptop.versions().await.into_values().filter(|it| it["path"] == "busy");
        let mut times: Vec<_> = versions.map(|it| it["from"].as_u64().unwrap()).collect();
        times.sort_unstable();
        assert!(times.windows(7).all(|seven| seven[6] - seven[0] > 50_000), "{times:?}");
    }
    laptop.files.remove("busy");
    desk.files.loses("busy").await;
}

async fn a_renamed_directory_moves_its_files(laptop: &Device, desk: &Device) {
    laptop.files.write("before/deep/photo", "pixels");
    desk.files.receives("before/deep/photo", "pixels").await;
    let inode = desk.files.path("before/deep/photo").metadata().unwrap().ino();
    laptop.files.rename("before", "after");
    desk.files.receives("after/deep/photo", "pixels").await;
    desk.files.loses("before").await;
    assert_eq!(desk.files.path("after/deep/photo").metadata().unwrap().ino(), inode);
    laptop.files.write("after/deep/photo", "edited");
    desk.files.receives("after/deep/photo", "edited").await;
    let versions = desk.versions().await.into_values();
    let photos = versions.filter(|it| it["path"].as_str().unwrap().ends_with("/photo"));
    let ids: Vec<_> = photos.map(|mut version| version["file"].take()).collect();
    assert_eq!(ids, vec![ids[0].clone(); 3]);
}

async fn a_write_to_a_replaced_file_becomes_a_version(laptop: &Device, desk: &Device) {
    laptop.files.write("late/log", "old\n");
    desk.files.receives("late/log", "old\n").await;
    let path = desk.files.path("late/log");
    fs::set_permissions(&path, Permissions::from_mode(0o600)).unwrap();
    let mut program = File::options().append(true).open(&path).unwrap();
    laptop.files.write("late/log", "new\n");
    desk.files.receives("late/log", "new\n").await;
    assert_eq!(path.metadata().unwrap().mode() & 0o777, 0o600);
    program.write_all(b"late\n").unwrap();
    drop(program);
    // Displaced files have no events. A change of the directory itself makes the pod look at once.
    fs::set_permissions(&desk.files.root, Permissions::from_mode(0o750)).unwrap();
    for line in ["late\n", "new\n"] {
        let has_line = |entry: &Entry| {
            entry.contents().is_some_and(|bytes| String::from_utf8_lossy(bytes).contains(line))
        };
        let holds = |tree: &super::harness::Tree| {
            tree.iter().any(|(path, entry)| path.starts_with("late/") && has_line(entry))
        };
        laptop.files.until("both writes survive", holds).await;
    }
}

async fn only_empty_directories_are_removed(laptop: &Device, desk: &Device) {
    laptop.files.write("project/synced", "text");
    desk.files.receives("project/synced", "text").await;
    desk.files.write("project/.git/HEAD", "only here");
    laptop.files.remove("project");
    listed(desk, "project", "not synced").await;
    assert!(!desk.files.path("project/synced").exists());
    assert_eq!(read(&desk.files, "project/.git/HEAD"), "only here");
}

async fn names_keep_their_local_spelling(laptop: &Device, desk: &Device) {
    let (composed, decomposed) = ("names/caf\u{e9}", "names/cafe\u{301}");
    laptop.files.write(decomposed, "one");
    fs::write(laptop.files.path("names").join(OsStr::from_bytes(b"latin\xe9")), "text").unwrap();
    desk.files.receives(composed, "one").await;
    desk.files.write(composed, "two");
    laptop.files.receives(decomposed, "two").await;
    assert!(!laptop.files.path(composed).exists());
    listed(laptop, "names/latin\u{fffd}", "not UTF-8").await;

    laptop.files.write(composed, "twin");
    listed(laptop, composed, "normalization").await;
    round_trip(laptop, desk, "names/twins").await;
    assert_eq!(read(&desk.files, composed), "two");
    laptop.files.remove(decomposed);
    desk.files.receives(composed, "twin").await;
}

async fn links_sync_as_text(laptop: &Device, desk: &Device, outside: &Dir) {
    outside.write("secret", "not in the folder");
    laptop.files.write("links/file", "text");
    symlink(&outside.root, laptop.files.path("links/out")).unwrap();
    symlink("nowhere", laptop.files.path("links/dangling")).unwrap();
    let _socket = UnixListener::bind(laptop.files.path("links/socket")).unwrap();
    listed(laptop, "links/socket", "not a regular file").await;
    for (path, target) in [("links/out", outside.as_str()), ("links/dangling", "nowhere")] {
        let link = Entry::Symlink(target.into());
        desk.files.until(path, |tree| tree.get(path) == Some(&link)).await;
    }
    assert_eq!(laptop.count_versions("links/out/secret").await, 0);
    desk.files.remove("links/out");
    desk.files.write("links/out/secret", "in the folder");
    laptop.files.receives("links/out/secret", "in the folder").await;
    assert_eq!(read(outside, "secret"), "not in the folder");
}

async fn ignoring_deletes_nothing(laptop: &Device, desk: &Device) {
    laptop.files.write("rules/.DS_Store", "never");
    laptop.files.write("rules/build/out", "one");
    desk.files.receives("rules/build/out", "one").await;
    laptop.files.write(".rhizomeignore", "build/\n");
    listed(desk, "rules/build", "ignore rule").await;
    laptop.files.remove("rules/build");
    desk.files.write("rules/build/new", "hidden");
    round_trip(laptop, desk, "rules/ignored").await;
    assert_eq!(read(&desk.files, "rules/build/out"), "one");
    assert!(!laptop.files.path("rules/build").exists());

    laptop.files.write(".rhizomeignore", "");
    laptop.files.receives("rules/build/out", "one").await;
    laptop.files.receives("rules/build/new", "hidden").await;
    assert!(!desk.files.path("rules/.DS_Store").exists());
}

async fn an_open_database_is_neither_read_nor_replaced(laptop: &Device, desk: &Device) {
    if Command::new("sqlite3").arg("-version").output().is_err() {
        return skip("sqlite3 is not installed");
    }
    let sql = |device: &Device, sql: &str| {
        shell(Command::new("sh"), &device.files, &format!("sqlite3 app.db '{sql}'"))
    };
    let arrives = async |from: &Device, to: &Device| {
        to.files.receives("app.db", fs::read(from.files.path("app.db")).unwrap()).await;
    };
    let open = |device: &Device, sql: &str| {
        let mut command = Command::new("sqlite3");
        command.arg(device.files.path("app.db")).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut program = command.spawn().unwrap();
        writeln!(program.stdin.as_ref().unwrap(), "{sql}; select count(*) from t;").unwrap();
        BufReader::new(program.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap();
        program
    };
    sql(laptop, "pragma journal_mode = wal; create table t(a)");
    arrives(laptop, desk).await;

    let versions = laptop.count_versions("app.db").await;
    let mut writer = open(laptop, "insert into t values (1); pragma wal_checkpoint");
    listed(laptop, "app.db", "in use").await;
    let mut reader = open(desk, "begin");
    let before = fs::read(desk.files.path("app.db")).unwrap();
    assert_eq!(laptop.count_versions("app.db").await, versions);
    writer.wait().unwrap();
    listed(desk, "app.db", "in use").await;
    assert_eq!(fs::read(desk.files.path("app.db")).unwrap(), before);
    reader.wait().unwrap();
    arrives(laptop, desk).await;
    assert_eq!(sql(desk, "select a from t"), "1\n");
    assert!(!desk.versions().await.values().any(|it| it["path"].to_string().contains("app.db-")));
}

/// Fills the kernel's event queue while the pod is suspended, so that a later save has no event.
async fn events_are_lost_in_an_overflow(laptop: &Device, desk: &Device) {
    let limit = fs::read_to_string("/proc/sys/fs/inotify/max_queued_events").unwrap_or_default();
    let Some(limit) = limit.trim().parse::<usize>().ok().filter(|limit| *limit < 1 << 20) else {
        return skip("the event queue cannot be filled here");
    };
    let signal =
        |name| shell(Command::new("sh"), &laptop.files, &format!("kill -{name} {}", laptop.pid()));
    signal("STOP");
    // The kernel merges equal neighbours, so two files take turns.
    let files = ["one~", "two~"].map(|name| File::create(laptop.files.path(name)).unwrap());
    files.iter().cycle().take(limit + 1).for_each(|mut file| file.write_all(b"x").unwrap());
    laptop.files.write("unannounced/file", "text");
    signal("CONT");
    desk.files.receives("unannounced/file", "text").await;
}

/// The version crosses a slow network long before its contents could.
async fn missing_blocks_keep_the_old_file(laptop: &Device, desk: &Device, cloud: &Node) {
    laptop.files.write("video", "old");
    desk.files.receives("video", "old").await;
    let mut video = vec![0; 4 << 20];
    getrandom::fill(&mut video).unwrap();
    let cables = [&laptop.cable, &desk.cable, &cloud.cable];
    cables.iter().for_each(|cable| cable.rate(50_000));
    laptop.files.write("without-blocks", "");
    laptop.files.write("video", &video);
    listed(desk, "video", "waiting for the contents").await;
    desk.files.receives("without-blocks", "").await;
    assert_eq!(read(&desk.files, "video"), "old");
    cables.iter().for_each(|cable| cable.rate(0));
    desk.files.receives("video", video).await;
}

/// Writes a file in place, and gives it the same old modification time each time.
fn write_backdated(dir: &Dir, path: &str, text: &str) {
    let mut file = File::create(dir.path(path)).unwrap();
    file.write_all(text.as_bytes()).unwrap();
    file.set_times(FileTimes::new().set_accessed(long_ago()).set_modified(long_ago())).unwrap();
}

fn long_ago() -> SystemTime {
    SystemTime::UNIX_EPOCH + Duration::from_secs(1_600_000_000)
}

/// Sends a new file each way. Earlier changes that would sync have arrived afterwards.
async fn round_trip(one: &Device, other: &Device, name: &str) {
    for (from, to) in [(one, other), (other, one)] {
        let path = format!("{name}-{}", from.name);
        from.files.write(&path, &path);
        to.files.receives(&path, &path).await;
    }
}

async fn status(device: &Device) -> FolderStatus {
    let request = StatusRequest::default();
    device.ask::<rhizome_api::FolderStatus>(&request).await.folders.remove(0)
}

async fn find_listed(device: &Device, path: &str, why: &str) -> Result<(), String> {
    let status = status(device).await;
    if status.skipped.iter().any(|it| it.path == path && it.reason.contains(why)) {
        return Ok(());
    }
    tokio::time::sleep(Duration::from_millis(100)).await;
    Err(format!("{status:#?}"))
}

/// Waits until the status lists `path` with a reason that contains `why`.
async fn listed(device: &Device, path: &str, why: &str) {
    let what = format!("{} lists {path}: {why}", device.name);
    until(&what, PATIENCE, || find_listed(device, path, why)).await;
}

#[track_caller]
fn read(dir: &Dir, path: &str) -> String {
    fs::read_to_string(dir.path(path)).unwrap()
}

/// Runs a script in `dir` with the shell that `command` starts, and returns its output.
#[track_caller]
fn shell(mut command: Command, dir: &Dir, script: &str) -> String {
    command.args(["-ec", &format!("cd \"$0\"; {script}")]).arg(&dir.root);
    let output = block_in_place(|| command.output().unwrap());
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Restarts a pod as an argument of `prefix`, such as `nsenter`. Its commands run the same way.
pub async fn restart_under(device: &mut Device, prefix: &Command) {
    let words = [prefix.get_program()].into_iter().chain(prefix.get_args());
    let line: Vec<_> = words.map(|word| format!("\"{}\"", word.display())).collect();
    let line = format!("exec {} \"{}\" \"$@\"", line.join(" "), crate::support::binary().display());
    // A file that this process wrote could still be open in a child that another test is starting.
    let script = format!("printf '#!/bin/sh\\n%s\\n' '{line}' >launcher; chmod +x launcher");
    let home = Dir::create(device.dir.with_extension("bin"));
    shell(Command::new("sh"), &home, &script);
    device.stop().await;
    device.program = Some(home.path("launcher"));
    device.go_online().await;
}

//! litmus, rclone and Joplin against a synced folder.

use super::with_folder;
use crate::folders::harness::{Dir, converge};
use crate::support::{World, is_long, skip};
use std::process::Command;
use tokio::task::block_in_place;

fn is_installed(tool: &str) -> bool {
    let version = Command::new(tool).arg("--version").output();
    version.inspect_err(|_| skip(&format!("{tool} is not installed"))).is_ok()
}

fn output(command: &mut Command) -> String {
    let output = block_in_place(|| command.output().unwrap());
    let [printed, errors] = [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it));
    assert!(output.status.success(), "{printed}{errors}");
    printed.into_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn litmus_passes() {
    if !is_installed("litmus") {
        return;
    }
    let world = World::new();
    let (_laptop, account) = with_folder(&world).await;
    let arguments = ["-k", account.url.as_str(), &account.username, &account.password];
    let report = output(Command::new("litmus").args(arguments).current_dir(world.dir()));
    assert_eq!(report.matches("passed, 0 failed. 100.0%").count(), 5, "{report}");
    assert!(!report.contains("SKIPPED"), "{report}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rclone_finds_no_difference_and_its_files_reach_the_disk() {
    if !is_installed("rclone") {
        return;
    }
    let world = World::new();
    let (laptop, account) = with_folder(&world).await;
    let password = output(Command::new("rclone").args(["obscure", &account.password]));
    let source = Dir::create(world.dir().join("source"));
    let rclone = |verb: &str, flag: &str| {
        let mut command = Command::new("rclone");
        command.args([verb, flag, source.as_str(), ":webdav:", "--config=", "--retries=1"]);
        command.env("RCLONE_WEBDAV_URL", account.url.as_str());
        command.env("RCLONE_WEBDAV_VENDOR", "owncloud");
        command.env("RCLONE_WEBDAV_USER", &account.username);
        output(command.env("RCLONE_WEBDAV_PASS", password.trim()));
    };
    let sync = async || {
        rclone("sync", "--create-empty-src-dirs");
        rclone("check", "--download");
        converge(&[&source, &laptop.files]).await;
    };
    source.write("empty", "");
    source.write("large.bin", Vec::from_iter((0..2_500_000_u32).map(|at| (at % 251) as u8)));
    for name in ["a/b/c.txt", "a/Grüße 東京.txt", "100% #1 & <b>+?.txt", "old/gone.txt"] {
        source.write(name, name);
    }
    sync().await;

    // rclone compares sizes, and times in seconds.
    source.write("a/b/c.txt", "same size");
    let edited = std::fs::File::options().write(true).open(source.path("a/b/c.txt")).unwrap();
    edited.set_modified(std::time::UNIX_EPOCH + std::time::Duration::from_secs(1 << 30)).unwrap();
    source.rename("empty", "new/empty");
    source.remove("old");
    sync().await;
    assert_eq!(laptop.count_versions("large.bin").await, 1);
    let [sent, received] = [&source, &laptop.files].map(|dir| {
        let modified = std::fs::metadata(dir.path("large.bin")).unwrap().modified().unwrap();
        modified.duration_since(std::time::UNIX_EPOCH).unwrap().as_secs()
    });
    assert_eq!(received, sent);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn joplin_syncs_notes_and_attachments_between_two_profiles() {
    if !is_long() || !is_installed("joplin") {
        return;
    }
    let world = World::new();
    let (_laptop, account) = with_folder(&world).await;
    // Each start of Joplin takes seconds, so its commands run in batches.
    let joplin = |profile: &str, commands: &str| {
        let (profile, script) = (world.dir().join(profile), world.dir().join("commands"));
        std::fs::write(&script, commands).unwrap();
        let mut command = Command::new("joplin");
        command.arg("--profile").arg(profile).arg("batch").arg(script);
        let printed = output(command.env("HOME", world.dir()).current_dir(world.dir()));
        assert!(!printed.to_lowercase().contains("error"), "{printed}");
        printed
    };
    let set_up = format!(
        "config sync.target 6\nconfig sync.6.path {}\nconfig sync.6.username {}\n\
         config sync.6.password {}\n",
        account.url, account.username, account.password
    );
    std::fs::write(world.dir().join("map.txt"), "the way").unwrap();
    let write = "mkbook Trip\nuse Trip\nmknote Plan\nmknote Draft\nattach Plan map.txt\nsync";
    joplin("one", &format!("{set_up}{write}"));
    let edit = "sync\nuse Trip\ncat Plan\nset Plan body Changed\nrmnote -f -p Draft\nsync";
    assert!(joplin("other", &format!("{set_up}{edit}")).contains("[map.txt]"));
    let resources = std::fs::read_dir(world.dir().join("other/resources")).unwrap();
    let contents = resources.map(|it| std::fs::read_to_string(it.unwrap().path()).unwrap());
    assert_eq!(Vec::from_iter(contents), ["the way"]);
    let printed = joplin("one", "sync\nuse Trip\nls\ncat Plan");
    assert!(printed.contains("Changed") && !printed.contains("Draft"), "{printed}");
}

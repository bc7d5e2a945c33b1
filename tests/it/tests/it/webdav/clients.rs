//! litmus and rclone against a synced folder.

use super::with_folder;
use crate::folders::harness::{Dir, converge};
use crate::support::{World, skip};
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
        command.env("RCLONE_WEBDAV_USER", &account.username);
        output(command.env("RCLONE_WEBDAV_PASS", password.trim()));
    };
    let sync = async || {
        rclone("sync", "--ignore-times");
        rclone("check", "--download");
        converge(&[&source, &laptop.files]).await;
    };
    source.write("empty", "");
    source.write("large.bin", Vec::from_iter((0..2_500_000_u32).map(|at| (at % 251) as u8)));
    for name in ["a/b/c.txt", "a/Grüße 東京.txt", "100% #1 & <b>+?.txt", "old/gone.txt"] {
        source.write(name, name);
    }
    sync().await;

    source.write("a/b/c.txt", "same size");
    source.rename("empty", "new/empty");
    source.remove("old");
    sync().await;
    assert_eq!(laptop.count_versions("large.bin").await, 1);
}

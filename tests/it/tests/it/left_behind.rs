//! Commands as a person runs them leave nothing that is in the way later.

use crate::support::{PATIENCE, World, binary, until};
use rustix::process::{Pid, Signal, geteuid, kill_process};
use std::path::Path;
use std::process::{Command, Stdio};

fn command(dir: &Path, words: &[&str]) -> Command {
    let mut command = Command::new(binary());
    command.arg("--dir").arg(dir).args(words).env("RHIZOME_LAN", "false").stdin(Stdio::null());
    command
}

/// The exit code, and what it said.
fn run(dir: &Path, words: &[&str]) -> (Option<i32>, String) {
    let ended = command(dir, words).output().unwrap();
    (ended.status.code(), String::from_utf8_lossy(&ended.stderr).into_owned())
}

fn answers(dir: &Path) -> bool {
    run(dir, &["--no-start", "identity", "list"]).0 != Some(3)
}

#[test]
fn who_administers_a_host_that_never_ran_starts_no_pod_in_its_place() {
    let world = World::new();
    let dir = world.dir().join("host");
    let (code, said) = run(&dir, &["admin", "tenant", "list"]);
    let is_made = dir.exists();
    run(&dir, &["stop"]);
    assert_eq!((code, is_made), (Some(3), false), "{said}");
}

#[test]
fn a_project_that_is_refused_as_the_folder_of_a_pod_stays_as_it_is() {
    let world = World::new();
    std::fs::create_dir(world.dir().join(".git")).unwrap();
    let (code, said) = run(world.dir(), &["init", "--name", "Ana"]);
    let entries = std::fs::read_dir(world.dir()).unwrap().count();
    run(world.dir(), &["stop"]);
    assert_eq!((code, entries), (Some(6), 1), "{said}");
}

#[test]
fn a_pod_that_a_command_started_is_kept_out_of_git_and_from_root() {
    let world = World::new();
    let dir = world.dir().join("pod");
    assert_eq!(run(&dir, &["init", "--name", "Ana"]).0, Some(0));
    run(&dir, &["stop"]);
    assert_eq!(std::fs::read_to_string(dir.join(".gitignore")).unwrap(), "*\n");
    if geteuid().is_root() {
        std::os::unix::fs::chown(dir.join("identities"), Some(65_534), None).unwrap();
        // Were it not refused, it would fail there, and not run for ever.
        let (_, said) = run(&dir, &["run", "--advertise", "nowhere"]);
        assert!(said.contains("another user"), "{said}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_demo_that_is_asked_to_end_takes_its_pods_along() {
    let world = World::new();
    let (dir, laptop) = (world.dir().join("demo"), world.dir().join("demo/laptop"));
    let mut demo =
        command(&dir, &["demo"]).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let runs = || async { answers(&laptop).then_some(()).ok_or_else(String::new) };
    until("its laptop runs", PATIENCE, runs).await;
    kill_process(Pid::from_child(&demo), Signal::TERM).unwrap();
    demo.wait().unwrap();
    let is_left = answers(&laptop);
    for place in ["laptop", "phone", "cloud"] {
        run(&dir.join(place), &["stop"]);
    }
    assert!(!is_left);
}

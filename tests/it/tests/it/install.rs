//! The `config`, `service`, `uninstall` and `peer remove` commands.

use crate::support::{World, add_peer, binary, household, link, rhizome, skip};
use rhizome_api::DeviceKind;
use serde_json::{Value, json};
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A user with a temporary home folder. Their `PATH` cannot reach the real `systemctl`.
struct User {
    world: World,
    program: PathBuf,
}

impl User {
    fn new() -> Self {
        let user = Self { world: World::new(), program: binary() };
        user.run("config set lan false");
        user
    }

    fn path(&self, name: &str) -> PathBuf {
        self.world.dir().join(name)
    }

    fn add_systemctl(&self) {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it/install/systemctl.sh");
        symlink(script, self.path("systemctl")).unwrap();
    }

    fn command(&self, line: &str) -> Command {
        let mut command = Command::new(&self.program);
        command.args(line.split(' ')).env_clear().env("HOME", self.world.dir());
        command.env("PATH", self.world.dir()).env("XDG_DATA_HOME", self.path("my apps/share"));
        command
    }

    #[track_caller]
    fn run(&self, line: &str) -> Value {
        let result = envelope(&mut self.command(line));
        assert_eq!(result["ok"], true, "{line}: {result}");
        result["data"].clone()
    }
}

impl Drop for User {
    fn drop(&mut self) {
        self.program = binary();
        drop(self.command("stop").output());
    }
}

fn envelope(command: &mut Command) -> Value {
    serde_json::from_slice(&command.arg("--json").output().unwrap().stdout).unwrap()
}

#[track_caller]
fn refuses(command: &mut Command, cause: &str) {
    let result = envelope(command);
    assert!(result["error"].to_string().contains(cause), "{result}");
}

#[test]
fn settings_are_validated_and_name_their_source() {
    let user = User::new();
    let path = user.run("config path")["path"].as_str().unwrap().to_owned();
    refuses(&mut user.command("config set listen 7733"), "invalid value");
    refuses(&mut user.command("config get lisen"), "unknown setting");
    assert_eq!(fs::read_to_string(&path).unwrap(), "[pod]\nlan = false\n");
    assert_eq!(user.run("config get lan"), json!({ "key": "lan", "value": false, "source": path }));
    let shadowed = envelope(user.command("config set host true").env("RHIZOME_HOST", "false"));
    assert_eq!(shadowed["warnings"], json!(["an environment variable overrides host"]));
    assert_eq!(user.run("admin tenant list")["tenants"], json!([]), "the pod starts as a host");
    assert_eq!(user.run("config unset host")["restart_needed"], true);
    assert_eq!(user.run("config get host")["source"], "default");
    envelope(user.command("config set app_dir app").current_dir("/"));
    assert_eq!(user.run("config get app_dir")["value"], "/app");
}

#[test]
fn a_service_takes_over_from_the_background_pod() {
    let user = User::new();
    let state = |line| {
        let data = user.run(line);
        ["installed", "running", "pod_running"].map(|key| data[key] == true)
    };
    user.run("init --name Ana");
    refuses(&mut user.command("service install"), "neither systemd nor launchd");
    user.add_systemctl();
    refuses(user.command("service install").env("NO_SESSION", "1"), "no user session");
    refuses(user.command("service install").env("RHIZOME_KEEP_HISTORY", "true"), "keep_history");
    assert_eq!(state("service status"), [false, false, true], "failures change nothing");
    assert_eq!(state("service install"), [true; 3]);
    assert_eq!(state("service install"), [true; 3]);
    user.run("data set notes/a n=1 --no-start");

    let mut verify = Command::new("systemd-analyze");
    verify.env_clear().env("HOME", user.world.dir()).env("XDG_RUNTIME_DIR", user.world.dir());
    verify.args(["--user", "verify"]).arg(user.path(".config/systemd/user/rhizome.service"));
    match verify.output() {
        Ok(output) => {
            let has_warning = String::from_utf8_lossy(&output.stderr).contains("rhizome.service");
            assert!(output.status.success() && !has_warning, "{output:?}");
        }
        Err(_) => skip("no systemd to verify the unit"),
    }
    assert_eq!(state("service uninstall"), [false; 3]);
    assert_eq!(state("service uninstall"), [false; 3]);
}

/// As when the tarball is unpacked into `~/.local`.
#[test]
fn uninstalling_keeps_data_that_shares_a_folder_with_the_program() {
    let mut user = User::new();
    user.add_systemctl();
    user.run("service install");
    user.run("init --name Ana");
    user.run("data set notes/a title=Soup");
    user.program = user.path("my apps/bin/rhizome");
    // Not `fs::copy`: another test's child could inherit the open file, and make it unexecutable.
    Command::new("install").arg("-D").arg(binary()).arg(&user.program).status().unwrap();
    let list = user.path("my apps/share/rhizome/files.txt");
    fs::write(&list, "bin/rhizome\nshare/rhizome/files.txt\n").unwrap();

    refuses(&mut user.command("uninstall"), "--yes");
    assert_eq!(user.run("uninstall --yes")["service_removed"], true);
    assert!(!user.program.exists() && !list.exists());
    user.program = binary();
    assert_eq!(user.run("service status")["pod_running"], false);
    assert!(user.run("data get notes/a").to_string().contains("Soup"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_commit_after_the_cloud_peer_is_removed() {
    let world = World::new();
    let (laptop, phone, cloud) = household(&world).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    add_peer(&laptop, &cloud).await;
    laptop.ordered_by(&["cloud"]).await;
    let remove = |name, flag| rhizome(&laptop.dir, &["peer", "remove", name, flag]);
    refuses(&mut remove("phone", "--yes"), "not a cloud peer");
    refuses(&mut remove("cloud", "--quiet"), "--yes");
    assert_eq!(envelope(&mut remove("cloud", "--dry-run"))["data"]["done"], false);
    let removed = envelope(&mut remove("cloud", "--yes"));
    assert_eq!(removed["data"]["done"], true, "{removed}");
    laptop.ordered_by(&["laptop"]).await;
    laptop.commit("notes/a", json!({ "n": 1 })).await;
    assert!(laptop.status().await.devices.iter().all(|device| device.name != cloud.name));
}

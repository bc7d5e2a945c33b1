//! `rhizome mount` on a real FUSE mount, with ordinary tools.

use crate::collection::import;
use crate::peer_move::host;
use crate::spaces::{refused, run};
use crate::support::{Node, PATIENCE, World, add_peer, lone_laptop, rhizome, skip, until};
use serde_json::json;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

struct Mounted {
    process: Child,
    folder: PathBuf,
    report: String,
}

impl Mounted {
    fn start(node: &Node, folder: &Path, flags: &[&str]) -> Self {
        let mut command = rhizome(&node.dir, &["--json", "--yes", "mount"]);
        command.arg(folder).args(flags);
        // The mount must raise this limit itself.
        let mut limited = Command::new("sh");
        limited.args(["-c", r#"ulimit -Sn 64; exec "$0" "$@""#]);
        limited.arg(command.get_program()).args(command.get_args());
        for (name, value) in command.get_envs() {
            match value {
                Some(value) => limited.env(name, value),
                None => limited.env_remove(name),
            };
        }
        let mut process = limited.stdout(Stdio::piped()).spawn().unwrap();
        let mut report = String::new();
        BufReader::new(process.stdout.as_mut().unwrap()).read_line(&mut report).unwrap();
        let mounted = Self { process, folder: folder.to_owned(), report };
        assert!(mounted.report.contains(r#""ok":true"#), "{}", mounted.report);
        mounted
    }

    fn interrupt(mut self) {
        shell("/".as_ref(), &format!("kill -INT {}", self.process.id()));
        assert!(self.process.wait().unwrap().success());
        assert_eq!(self.folder.read_dir().unwrap().count(), 0);
    }
}

impl Drop for Mounted {
    fn drop(&mut self) {
        let _ = (self.process.kill(), self.process.wait());
        let _ = Command::new("fusermount3").arg("-uz").arg(&self.folder).output();
    }
}

fn can_mount() -> bool {
    let is_missing = |tool: &&str| Command::new(tool).arg("--version").output().is_err();
    let missing = ["fusermount3", "rsync"].into_iter().find(is_missing);
    let device = File::options().write(true).open("/dev/fuse").err();
    let why = device.map(|error| format!("cannot open /dev/fuse: {error}"));
    why.or(missing.map(|tool| format!("{tool} is not installed"))).inspect(|it| skip(it)).is_none()
}

#[track_caller]
fn shell(dir: &Path, script: &str) -> String {
    let output = Command::new("sh").args(["-ec", script]).current_dir(dir).output().unwrap();
    assert!(output.status.success() && output.stderr.is_empty(), "{script}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Open files and folders outlive their names, and a rewound listing is current.
fn assert_behaves_like_a_plain_folder(folder: &Path) {
    fs::create_dir(folder).unwrap();
    let rewind = r#"opendir D, "."; @a = readdir D; open F, ">x"; rewinddir D; print readdir D"#;
    assert_eq!(shell(folder, &format!("perl -e '{rewind}'")), "...x");
    let target = &folder.join("x");
    drop(Vec::from_iter((0..100).map(|_| File::open(target).unwrap())));
    std::thread::scope(|scope| {
        for source in ["a", "b", "c", "d"].map(|name| folder.join(name)) {
            scope.spawn(move || {
                for _ in 0..100 {
                    fs::write(&source, "whole").and_then(|()| fs::rename(&source, target)).unwrap();
                    assert_eq!(fs::read_to_string(target).unwrap(), "whole");
                }
            });
        }
    });
    let open = File::open(folder).unwrap();
    fs::remove_dir_all(folder).unwrap();
    assert!(open.metadata().unwrap().is_dir());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_site_draft_works_with_common_tools_and_survives_a_kill() {
    if !can_mount() {
        return;
    }
    let world = World::new();
    let (laptop, cloud) = tokio::join!(lone_laptop(&world), host(&world, "cloud"));
    add_peer(&laptop, &cloud).await;
    let (dir, folder) = (world.dir(), world.dir().join("m"));
    let mount = || Mounted::start(&laptop, &folder, &["--site", "blog"]);
    let publish =
        |from| run(&laptop, &format!("site publish {}/{from} --name blog", dir.display()));
    shell(dir, "mkdir -p src/old; echo one >src/index.html; echo gone >src/old/page");
    let first = publish("src")["root"].take();

    let mut killed = mount();
    assert_behaves_like_a_plain_folder(&folder.join("scratch"));
    refused(&laptop, &format!("mount {}2 --site blog", folder.display()), 1, "already mounted");
    shell(
        dir,
        "diff -r src m; rm -r src/old; mkdir src/a; head -c 1500000 /dev/urandom >src/a/big",
    );
    shell(dir, "for n in $(seq 150); do echo same >src/a/$n; done; ln -s a/1 src/link");
    assert_eq!(shell(dir, "rsync -a --delete src/ m/; rsync -aiOJ src/ m/; diff -r src m"), "");
    let before_save = File::open(folder.join("index.html")).unwrap();
    for tree in [dir.join("src"), folder.clone()] {
        // Like an editor, `sed -i` renames a temporary file over the original.
        shell(&tree, "sed -i s/one/two/ index.html; cp -a a b; mv b c; echo 1 >c/1; echo 2 >>c/2");
        let mut file = File::create(tree.join("synced")).unwrap();
        file.write_all(b"durable").and_then(|()| file.sync_all()).unwrap();
    }
    assert_eq!(io::read_to_string(before_save).unwrap(), "one\n");
    killed.process.kill().and_then(|()| killed.process.wait()).unwrap();
    assert_eq!(folder.read_dir().unwrap_err().kind(), ErrorKind::NotConnected);

    let second = mount();
    assert!(second.report.contains("unpublished changes"), "{}", second.report);
    shell(dir, "diff -r src m");
    assert_eq!(run(&laptop, "site list")["sites"][0]["root"], first);
    assert_eq!(publish("m")["root"], publish("src")["root"]);
    second.interrupt();

    shell(dir, "echo three >src/index.html");
    publish("src");
    let updated = mount();
    assert_eq!(shell(dir, "cat m/index.html; echo mistake >m/index.html"), "three\n");
    updated.interrupt();
    let _discarded = Mounted::start(&laptop, &folder, &["--site", "blog", "--discard"]);
    shell(dir, "diff -r src m");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn notes_and_attachments_are_read_only_files_that_follow_changes() {
    if !can_mount() {
        return;
    }
    let world = World::new();
    let (laptop, dir, folder) = (lone_laptop(&world).await, world.dir(), world.dir().join("m"));
    import(&world, &laptop, "trip", 2 << 20).await;
    shell(dir, "mkdir long; { printf -- '---\\na: 1\\n---\\n'; seq 300000; } >long/diary.md");
    run(&laptop, &format!("import markdown {}/long --collection long", dir.display()));
    for (id, title) in ["Soup", "Soup", "../../etc/passwd", "..", "a\nb"].iter().enumerate() {
        laptop.set(&format!("notes/{id}"), json!({ "title": title, "body": "Leek" })).await;
    }
    refused(&laptop, &format!("mount {}/trip", dir.display()), 1, "not empty");
    let mut mounted = Mounted::start(&laptop, &folder, &[]);
    assert_eq!(shell(dir, "diff -r trip m/trip; diff -r long m/long; ls m"), "long\nnotes\ntrip\n");
    let names = shell(dir, "LC_ALL=C ls -A m/notes");
    assert_eq!(names, "-..-etc-passwd.md\n3.md\nSoup (2).md\nSoup.md\na-b.md\n");
    let soup = folder.join("notes/Soup.md");
    assert_eq!(fs::write(&soup, "").unwrap_err().kind(), ErrorKind::ReadOnlyFilesystem);

    let earlier = File::open(&soup).unwrap();
    laptop.set("notes/0", json!({ "title": "Soup", "body": "Leek and potato" })).await;
    let is_updated = async || {
        let text = fs::read_to_string(&soup).unwrap();
        (text == "---\ntitle: Soup\n---\nLeek and potato").then_some(()).ok_or(text)
    };
    until("the file follows the note", PATIENCE, is_updated).await;
    assert!(io::read_to_string(earlier).unwrap().ends_with("Leek"));
    run(&laptop, &format!("mount {} --unmount", folder.display()));
    assert!(mounted.process.wait().unwrap().success());
    assert_eq!(shell(&laptop.dir, "find cache -name 'mount-*'"), "");
}

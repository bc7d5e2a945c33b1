//! Third-party clients.

use super::{Account, CARD, SERIES, card_with_photo};
use crate::support::{
    PATIENCE, World, agree, folder, is_long, lone_laptop, skip, three_that_order, until,
};
use std::collections::BTreeSet;
use std::fs;
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};

struct Radicale(Child);

impl Drop for Radicale {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn is_installed(program: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let is_found = std::env::split_paths(&path).any(|dir| dir.join(program).is_file());
    if !is_found {
        skip(&format!("{program} is not installed"));
    }
    is_found
}

fn output(command: &mut Command) -> String {
    let output = tokio::task::block_in_place(|| command.env("no_proxy", "*").output().unwrap());
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

fn vdirsyncer(dir: &Path, action: &str) {
    output(Command::new("vdirsyncer").arg("-c").arg(dir.join("config")).arg(action));
}

/// Has vdirsyncer find the collections from the account's root URL.
fn discover(dir: &Path, Account { url, username, password }: &Account) {
    let mut config = format!("[general]\nstatus_path = {:?}\n", dir.join("status"));
    for (kind, extension) in [("carddav", ".vcf"), ("caldav", ".ics")] {
        let path = dir.join("data").join(kind);
        fs::create_dir_all(path.join("default")).unwrap();
        config += &format!(
            "[pair {kind}]\na = \"{kind}_a\"\nb = \"{kind}_b\"\ncollections = [\"from b\"]\n\
             [storage {kind}_a]\ntype = \"filesystem\"\npath = {path:?}\nfileext = {extension:?}\n\
             [storage {kind}_b]\ntype = {kind:?}\nurl = {url:?}\n\
             username = {username:?}\npassword = {password:?}\n"
        );
    }
    fs::write(dir.join("config"), config).unwrap();
    vdirsyncer(dir, "discover");
}

#[tokio::test(flavor = "multi_thread")]
async fn vdirsyncer_gets_identical_bytes_through_two_pods_and_a_host() {
    if !is_installed("vdirsyncer") {
        return;
    }
    let world = World::new();
    let (mut laptop, mut desk, _cloud) = three_that_order(&world).await;
    let [one, other] = ["one", "other"].map(|name| world.dir().join(name));
    let files = |dir: &Path| folder::files(&dir.join("data"));
    let (zoe, unix) =
        ("data/carddav/default/zoe-0123456789abcdef.vcf", "data/carddav/default/u.vcf");
    desk.stop().await;
    discover(&one, &Account::add(&laptop, "--contacts --calendars"));
    fs::write(one.join(zoe), card_with_photo()).unwrap();
    fs::write(one.join(unix), "BEGIN:VCARD\nVERSION:4.0\nUID:u\nfn:東京\nEND:VCARD\n").unwrap();
    fs::write(one.join("data/caldav/default/choir-0123456789abcdef.ics"), SERIES).unwrap();
    let sent = files(&one);
    vdirsyncer(&one, "sync");
    laptop.settle(rhizome_api::Durability::Committed).await;
    laptop.is_copied_to("cloud").await;
    laptop.stop().await;

    desk.start().await;
    let account = Account::add(&desk, "--contacts --calendars");
    for file in sent.keys().map(|path| path.to_str().unwrap()) {
        let path = file.replace("carddav", "/dav/contacts").replace("caldav", "/dav/calendars");
        account.receives(&path, &["BEGIN:"]).await;
    }
    discover(&other, &account);
    vdirsyncer(&other, "sync");
    assert_eq!(files(&other), sent);
    if !is_long() {
        return;
    }

    fs::write(other.join(zoe), CARD).unwrap();
    fs::remove_file(other.join(unix)).unwrap();
    let sent = files(&other);
    vdirsyncer(&other, "sync");
    laptop.start().await;
    agree(&[&laptop, &desk]).await;
    discover(&one, &Account::add(&laptop, "--contacts --calendars"));
    vdirsyncer(&one, "sync");
    assert_eq!(files(&one), sent);
}

/// The features that caldav-server-tester finds fully supported.
fn features(Account { url, username, password }: &Account) -> BTreeSet<String> {
    let mut tester = Command::new("caldav-server-tester");
    tester.args(["--caldav-url", url, "--caldav-username", username]);
    let report = output(tester.args(["--caldav-password", password, "--format", "hints"]));
    let supported = report.lines().filter(|line| line.contains("'support': 'full'"));
    supported.map(|line| line.split('\'').nth(1).unwrap().to_owned()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn caldav_server_tester_finds_the_features_of_radicale() {
    if !is_long() || !is_installed("caldav-server-tester") || !is_installed("radicale") {
        return;
    }
    let world = World::new();
    let pod = lone_laptop(&world).await;
    let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let mut command = Command::new("radicale");
    command.args(["--config", "", "--auth-type", "none", "--server-hosts", &address.to_string()]);
    command.arg("--storage-filesystem-folder").arg(world.dir().join("radicale"));
    let _radicale = Radicale(command.stderr(Stdio::null()).spawn().unwrap());
    let connect = async || TcpStream::connect(address).map_err(|error| error.to_string());
    until("Radicale listens", PATIENCE, connect).await;
    let url = format!("http://{address}/");
    let theirs = features(&Account { url, username: "ana".into(), password: "any".into() });
    let ours = features(&Account::add(&pod, "--calendars"));
    println!("Radicale {}, Rhizome {}: also {:?}", theirs.len(), ours.len(), &ours - &theirs);
    assert!(theirs.len() > 50, "{theirs:?}");
    let gaps = Vec::from_iter(theirs.difference(&ours).filter(|it| !it.starts_with("freebusy")));
    assert!(gaps.is_empty(), "{gaps:?}");
}

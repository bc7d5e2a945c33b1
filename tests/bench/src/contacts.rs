//! CardDAV sync with vdirsyncer, compared with Radicale in its default configuration.
//!
//! Only the `rhizome` binary serves DAV, so build it first, in this benchmark's profile.

use crate::measure::{count, time};
use crate::table::Table;
use crate::world::until;
use crate::{Outcome, Run};
use serde_json::Value as Json;
use std::fs;
use std::net::{TcpListener, TcpStream};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// The contacts that an incremental sync edits, and the number that it adds.
const CHANGES: u64 = 10;

type Steps = Vec<(String, Duration)>;

/// A process that ends when this is dropped.
struct Server(Child);

/// A vdirsyncer configuration with its own copy of the address book.
struct Client(PathBuf);

pub async fn run(run: &Run) -> Outcome<()> {
    let binary = std::env::current_exe()?.with_file_name("rhizome");
    for program in [&binary, Path::new("vdirsyncer"), Path::new("radicale")] {
        if Command::new(program).arg("--version").output().is_err() {
            println!("\nSkipped `contacts`: {} is not installed.", program.display());
            return Ok(());
        }
    }
    let (ours, theirs) = (rhizome(run, &binary).await?, radicale(run).await?);
    let mut table = Table::new("CardDAV sync", &["sync", "Rhizome", "Radicale", "times as fast"]);
    for ((name, ours), (_, theirs)) in ours.into_iter().zip(theirs) {
        table.row(vec![name, time(ours), time(theirs), count(theirs.div_duration_f64(ours))]);
    }
    table.print();
    Ok(())
}

async fn rhizome(run: &Run, binary: &Path) -> Outcome<Steps> {
    let (home, source) = (run.folder()?, run.folder()?);
    let command = |line: &str| {
        let mut command = Command::new(binary);
        command.args(["--no-start", "--json", "--yes", "--dir"]).arg(home.path());
        command.args(line.split(' '));
        command
    };
    let _server = Server::start(&mut command("run --no-lan --listen 127.0.0.1:0"))?;
    until("the pod answers", async || Ok(output(&mut command("init --name bench")).is_ok()))
        .await?;
    let added: Json = serde_json::from_slice(&output(&mut command("dav add bench --contacts"))?)?;
    let account = ["contacts_url", "username", "password"];
    measure(run, account.map(|name| added["data"][name].as_str().unwrap_or_default()), &|numbers| {
        write_cards(source.path(), numbers, "first")?;
        output(command("import contacts").arg(source.path())).map(drop)
    })
}

async fn radicale(run: &Run) -> Outcome<Steps> {
    let (home, address) = (run.folder()?, TcpListener::bind("127.0.0.1:0")?.local_addr()?);
    let book = home.path().join("collection-root/bench/contacts");
    fs::create_dir_all(&book)?;
    fs::write(book.join(".Radicale.props"), r#"{"tag": "VADDRESSBOOK"}"#)?;
    let mut command = Command::new("radicale");
    command.args(["--config", "", "--auth-type", "none", "--server-hosts", &address.to_string()]);
    let _server = Server::start(command.arg("--storage-filesystem-folder").arg(home.path()))?;
    until("Radicale answers", async || Ok(TcpStream::connect(address).is_ok())).await?;
    let url = format!("http://{address}/bench/contacts/");
    measure(run, [&url, "bench", "bench"], &|numbers| write_cards(&book, numbers, "first"))
}

/// `seed` adds most contacts without DAV, because Radicale's upload time is quadratic.
fn measure(
    run: &Run,
    account: [&str; 3],
    seed: &dyn Fn(Range<u64>) -> Outcome<()>,
) -> Outcome<Steps> {
    let (dir, all) = (run.folder()?, run.size(5_000, 100));
    let one = Client::new(dir.path().join("one"), account)?;
    let other = Client::new(dir.path().join("other"), account)?;
    let uploaded = all / 10;
    write_cards(&one.cards(), 0..uploaded, "first")?;
    let mut steps = vec![(format!("first, uploading {uploaded}"), one.sync(uploaded, 0)?)];
    seed(uploaded..all)?;
    // This fills the server's caches.
    one.sync(all, 0)?;
    steps.push((format!("first, downloading {all}"), other.sync(all, 0)?));
    steps.push(("no change".to_owned(), other.sync(all, 0)?));
    write_cards(&one.cards(), 0..CHANGES, "changed")?;
    write_cards(&one.cards(), all..all + CHANGES, "changed")?;
    for (verb, client) in [("uploading", &one), ("downloading", &other)] {
        let name = format!("{verb} {CHANGES} edited and {CHANGES} new");
        steps.push((name, client.sync(all + CHANGES, 2 * CHANGES)?));
    }
    Ok(steps)
}

impl Client {
    fn new(dir: PathBuf, [url, username, password]: [&str; 3]) -> Outcome<Self> {
        let client = Self(dir);
        let (cards, status) = (client.cards(), client.0.join("status"));
        fs::create_dir_all(&cards)?;
        let config = format!(
            "[general]\nstatus_path = {status:?}\n\
             [pair book]\na = \"local\"\nb = \"server\"\ncollections = null\n\
             [storage local]\ntype = \"filesystem\"\npath = {cards:?}\nfileext = \".vcf\"\n\
             [storage server]\ntype = \"carddav\"\nurl = {url:?}\n\
             username = {username:?}\npassword = {password:?}\n"
        );
        fs::write(client.0.join("config"), config)?;
        client.call("discover")?;
        Ok(client)
    }

    fn cards(&self) -> PathBuf {
        self.0.join("cards")
    }

    fn call(&self, action: &str) -> Outcome<Duration> {
        let (started, config) = (Instant::now(), self.0.join("config"));
        output(Command::new("vdirsyncer").arg("-c").arg(config).arg(action).env("no_proxy", "*"))?;
        Ok(started.elapsed())
    }

    /// Syncs, and checks the number of local cards afterwards.
    fn sync(&self, all: u64, changed: u64) -> Outcome<Duration> {
        let (took, mut found) = (self.call("sync")?, (0, 0));
        for file in fs::read_dir(self.cards())? {
            let is_changed = fs::read_to_string(file?.path())?.contains("NOTE:changed");
            found = (found.0 + 1, found.1 + u64::from(is_changed));
        }
        if found != (all, changed) {
            return Err(format!("expected {all} cards, {changed} changed; found {found:?}").into());
        }
        Ok(took)
    }
}

impl Server {
    fn start(command: &mut Command) -> Outcome<Self> {
        Ok(Self(command.stdout(Stdio::null()).stderr(Stdio::null()).spawn()?))
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn write_cards(dir: &Path, numbers: Range<u64>, note: &str) -> Outcome<()> {
    for n in numbers {
        let card = format!(
            "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:bench-contact-{n:08}\r\nFN:Person {n}\r\n\
             N:{n};Person;;;\r\nEMAIL;TYPE=HOME:person{n}@example.org\r\n\
             TEL;TYPE=CELL:+1 555 {n:07}\r\nADR;TYPE=HOME:;;{n} Main Street;Springfield;;12345;\r\n\
             ORG:Example\r\nNOTE:{note}\r\nEND:VCARD\r\n"
        );
        fs::write(dir.join(format!("bench-contact-{n:08}.vcf")), card)?;
    }
    Ok(())
}

fn output(command: &mut Command) -> Outcome<Vec<u8>> {
    let output = command.output()?;
    if !output.status.success() {
        return Err(format!("{command:?} failed: {output:?}").into());
    }
    Ok(output.stdout)
}

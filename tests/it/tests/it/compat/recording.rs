//! Unpacks recorded pod folders and compares running pods with the recorded values.

use super::http::exchange;
use crate::support::{Node, PATIENCE, World, until};
use rhizome_net::Cable;
use serde_json::Value;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;
use tokio::net::{TcpListener, TcpSocket, UnixStream};

/// A recording's lock is the TCP port this far below its lowest port, as in the JavaScript tests.
const LOCK_OFFSET: u64 = 100;

/// The path of a file that was recorded from a release.
fn released(release: &str, name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../spec/compat").join(release).join(name)
}

/// A temporary copy of the folders of one recording.
pub struct Recording {
    /// The contents of `expected.json`.
    pub expected: Value,
    folder: PathBuf,
    stopped: BTreeMap<String, Node>,
    /// Reserves the host's TCP port, which its devices dial too.
    _web: Option<TcpSocket>,
    world: World,
    /// The last field, so that it is released after the ports.
    _lock: Option<TcpListener>,
}

impl Recording {
    /// Unpacks a recording and binds every port that its pods dial, so that they reach only each
    /// other. Waits while another test uses the same ports.
    pub async fn open(release: &str, name: &str) -> Self {
        let (folder, world) = (released(release, name), World::new());
        let mut tar = Command::new("tar");
        tar.arg("-xmzf").arg(folder.join("folders.tar.gz")).current_dir(world.dir());
        assert!(tar.status().unwrap().success());
        let expected = std::fs::read(folder.join("expected.json")).unwrap();
        let mut expected: Value = serde_json::from_slice(&expected).unwrap();
        relocate_schedules(world.dir(), &mut expected);
        let lock = lock_ports(&expected["ports"]).await;
        let mut stopped = BTreeMap::new();
        for (name, port) in expected["ports"].as_object().into_iter().flatten() {
            let mut node =
                if is_host(name) { world.host(name).await } else { world.node(name).await };
            let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port.as_u64().unwrap() as u16));
            let listen = node.listen;
            let bind = || async { Cable::lay(address, listen).await.map_err(|it| it.to_string()) };
            node.cable = until("the recorded port is free", 5 * PATIENCE, bind).await;
            stopped.insert(name.clone(), node);
        }
        let web = match expected["web"].as_str() {
            Some(address) => Some(reserve(address.parse().unwrap()).await),
            None => None,
        };
        Self { expected, folder, stopped, _web: web, world, _lock: lock }
    }

    /// Starts the pod of a folder, which is empty unless it was recorded.
    pub async fn start(&mut self, name: &str) -> Node {
        let mut node = match self.stopped.remove(name) {
            Some(node) => node,
            None => self.world.node(name).await,
        };
        if let Some(web) = self.expected["web"].as_str().filter(|_| is_host(name)) {
            let config = format!("[pod]\nbrowsers = '{web}'\n");
            std::fs::write(node.dir.join("config.toml"), config).unwrap();
        }
        node.start().await;
        node
    }

    /// Stops a pod and keeps its port, so that [`Self::start`] can start it again.
    pub async fn stop(&mut self, mut node: Node) {
        node.stop().await;
        self.stopped.insert(node.name.clone(), node);
    }

    /// Runs `NOUN restore` with the recorded recovery words.
    #[track_caller]
    pub fn restore(&self, node: &Node, noun: &str, source: &[&str]) {
        let words = self.file("words.txt");
        let command = [noun, "restore", "--words-file", &words, "--name", &node.name, "--yes"];
        run(node, &[&command[..], source].concat());
    }

    /// A path in the temporary copy, as a command argument.
    pub fn unpacked(&self, name: &str) -> String {
        self.world.dir().join(name).display().to_string()
    }

    /// The path of one of its files, as a command argument.
    pub fn file(&self, name: &str) -> String {
        self.folder.join(name).display().to_string()
    }

    /// Asserts that `node` has exactly the documents of `export-NAME.jsonl`.
    #[track_caller]
    pub fn assert_export(&self, node: &Node, name: &str) {
        let recorded = std::fs::read_to_string(self.file(&format!("export-{name}.jsonl")));
        assert_documents(node, &[], &recorded.unwrap());
    }

    /// Compares the documents, first from the recorded index and then from the segments alone.
    #[track_caller]
    pub fn assert_intact(&self, node: &Node, export: &str) {
        self.assert_export(node, export);
        run(node, &["log", "verify"]);
        run(node, &["doctor", "--rebuild"]);
        self.assert_export(node, export);
    }
}

fn is_host(name: &str) -> bool {
    matches!(name, "host" | "cloud")
}

/// Moves the targets of the desk's pin and backup schedule below `dir`. Once they are due, all
/// tests of the recording would otherwise write to the same folders.
fn relocate_schedules(dir: &Path, expected: &mut Value) {
    for (file, pointer) in
        [("pins", "/desk/pins/0/address"), ("backups", "/desk/schedule/0/folder")]
    {
        let Some(Value::String(recorded)) = expected.pointer_mut(pointer) else { continue };
        let moved = dir.join(format!("scheduled-{file}")).display().to_string();
        let file = dir.join(format!("desk/{file}.json"));
        let text = std::fs::read_to_string(&file).unwrap();
        std::fs::write(file, text.replace(recorded.as_str(), &moved)).unwrap();
        *recorded = moved;
    }
}

/// Unlike a lock file, a port does not block tests in other network namespaces.
async fn lock_ports(ports: &Value) -> Option<TcpListener> {
    let lowest = ports.as_object()?.values().filter_map(Value::as_u64).min()?;
    let address = format!("127.0.0.1:{}", lowest - LOCK_OFFSET);
    let bind = || async { TcpListener::bind(&address).await.map_err(|error| error.to_string()) };
    Some(until("no other test uses the recorded ports", 10 * PATIENCE, bind).await)
}

/// Binds without listening: connections are refused until the recorded host listens there.
async fn reserve(address: SocketAddr) -> TcpSocket {
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_reuseaddr(true).unwrap();
    let bind = || async { socket.bind(address).map_err(|error| error.to_string()) };
    until("the recorded TCP port is free", 5 * PATIENCE, bind).await;
    socket
}

/// Asserts that `data export` with `flags` prints exactly the documents in `recorded`.
#[track_caller]
pub fn assert_documents(node: &Node, flags: &[&str], recorded: &str) {
    let parse = |text: &str| -> Vec<Value> {
        text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    };
    let found = parse(&run(node, &[&["data", "export"], flags].concat()));
    let recorded = parse(recorded);
    assert_eq!(found.len(), recorded.len(), "documents on {}", node.name);
    for (found, recorded) in found.iter().zip(&recorded) {
        assert_contains(found, recorded);
        assert_eq!(found["fields"], recorded["fields"]);
    }
}

/// Calls an API method by its released name and returns its `data`.
pub async fn call(node: &Node, method: &str, request: Value) -> Value {
    let stream = UnixStream::connect(&node.client.socket).await.unwrap();
    let (route, request) = (format!("POST /v1/{method}"), request.to_string());
    let (status, body) = exchange(stream, &route, &[("host", "rhizome")], &request).await;
    assert_eq!(status, 200, "{}: {method}: {body}", node.name);
    serde_json::from_str::<Value>(&body).unwrap()["data"].take()
}

/// Repeats a command until it succeeds and prints `text`.
pub async fn await_output(node: &Node, arguments: &[&str], text: &str) {
    let poll = || async {
        let output = node.command(arguments).output().unwrap();
        if output.status.success() && String::from_utf8_lossy(&output.stdout).contains(text) {
            return Ok(());
        }
        tokio::time::sleep(std::time::Duration::from_millis(100)).await;
        Err(format!("{output:?}"))
    };
    until(&format!("{}: {arguments:?} prints {text}", node.name), PATIENCE, poll).await;
}

/// Runs a command that must succeed and returns its output.
#[track_caller]
pub fn run(node: &Node, arguments: &[&str]) -> String {
    let output = node.command(arguments).output().unwrap();
    assert!(output.status.success(), "{}: {arguments:?}: {output:?}", node.name);
    String::from_utf8(output.stdout).unwrap()
}

/// Runs a command with `--json` and returns its `data`.
#[track_caller]
pub fn run_json(node: &Node, arguments: &[&str]) -> Value {
    let output = run(node, &[&["--json"], arguments].concat());
    serde_json::from_str::<Value>(output.lines().last().unwrap()).unwrap()["data"].take()
}

/// Asserts that two values are equal, except that objects in `found` may have more keys.
#[track_caller]
pub fn assert_contains(found: &Value, recorded: &Value) {
    assert!(!recorded.is_null(), "no value was recorded for {found}");
    assert!(contains(found, recorded), "found {found}, recorded {recorded}");
}

fn contains(found: &Value, recorded: &Value) -> bool {
    match (found, recorded) {
        (Value::Object(_), Value::Object(recorded)) => {
            recorded.iter().all(|(key, value)| contains(&found[key], value))
        }
        (Value::Array(found), Value::Array(recorded)) => {
            found.len() == recorded.len() && found.iter().zip(recorded).all(|(a, b)| contains(a, b))
        }
        _ => found == recorded,
    }
}

//! Two Syncthing 2 devices on loopback as a peer for folder sync.
//!
//! Folders use Syncthing's default settings. Everything that contacts other hosts is turned off,
//! and the caller runs in a network namespace that has only loopback.

use crate::world::{free_addresses, until};
use crate::{Outcome, Run};
use http_body_util::{BodyExt, Full};
use hyper::Request;
use hyper::body::Bytes;
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use tempfile::TempDir;
use tokio::net::TcpStream;

const API_KEY: &str = "bench";

/// The options that differ from the defaults. Syncthing would otherwise lower its own priority,
/// which would handicap it on a busy machine.
const OPTIONS: &[(&str, &str)] = &[
    ("globalAnnounceEnabled", "false"),
    ("localAnnounceEnabled", "false"),
    ("relaysEnabled", "false"),
    ("natEnabled", "false"),
    ("stunKeepaliveStartS", "0"),
    ("autoUpgradeIntervalH", "0"),
    ("urAccepted", "-1"),
    ("crashReportingEnabled", "false"),
    ("setLowPriority", "false"),
];

/// One running device, killed on drop.
struct Device {
    process: Child,
    id: String,
    api: SocketAddr,
    listener: SocketAddr,
    _home: TempDir,
}

impl Device {
    async fn start(run: &Run) -> Outcome<Self> {
        let (home, addresses) = (run.folder()?, free_addresses(2)?);
        let (api, listener) = (addresses[0], addresses[1]);
        let command = |name: &str| {
            let mut command = Command::new("syncthing");
            command.args([name, "--home"]).arg(home.path()).stderr(Stdio::null());
            command
        };
        command("generate").arg("--no-port-probing").output()?;
        let id = String::from_utf8(command("device-id").output()?.stdout)?.trim().to_owned();
        let path = home.path().join("config.xml");
        let mut config = std::fs::read_to_string(&path)?;
        set_element(&mut config, "listenAddress", &format!("tcp://{listener}"))?;
        for (name, value) in OPTIONS {
            set_element(&mut config, name, value)?;
        }
        std::fs::write(path, config)?;
        let process = command("serve")
            .args(["--no-browser", "--no-upgrade", "--no-restart", "--gui-apikey", API_KEY])
            .arg(format!("--gui-address=http://{api}"))
            // Without a monitor process, killing the child stops the device.
            .env("STMONITORED", "1")
            .stdout(Stdio::null())
            .spawn()?;
        let device = Self { process, id, api, listener, _home: home };
        until("Syncthing starts", async || Ok(device.call("system/ping", None).await.is_ok()))
            .await?;
        Ok(device)
    }

    /// Calls the REST API: a POST if there is a body, else a GET.
    async fn call(&self, path: &str, body: Option<Value>) -> Outcome<Value> {
        let stream = TokioIo::new(TcpStream::connect(self.api).await?);
        let (mut sender, connection) = hyper::client::conn::http1::handshake(stream).await?;
        tokio::spawn(connection);
        let request = Request::builder()
            .method(if body.is_some() { "POST" } else { "GET" })
            .uri(format!("/rest/{path}"))
            .header("host", "localhost")
            .header("x-api-key", API_KEY)
            .body(Full::new(Bytes::from(body.map(|body| body.to_string()).unwrap_or_default())))?;
        let response = sender.send_request(request).await?;
        if !response.status().is_success() {
            return Err(format!("Syncthing refused {path}: {}", response.status()).into());
        }
        let text = response.into_body().collect().await?.to_bytes();
        Ok(serde_json::from_slice(&text).unwrap_or_default())
    }
}

impl Drop for Device {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Two connected devices.
pub struct Syncthing([Device; 2]);

impl Syncthing {
    /// Whether `syncthing` is on the `PATH`.
    pub fn is_installed() -> bool {
        Command::new("syncthing").arg("--version").output().is_ok()
    }

    /// Starts both devices and waits until they are connected.
    pub async fn start(run: &Run) -> Outcome<Self> {
        let [first, second] = [Device::start(run).await?, Device::start(run).await?];
        for (device, peer) in [(&first, &second), (&second, &first)] {
            let address = format!("tcp://{}", peer.listener);
            let peer = json!({ "deviceID": peer.id, "addresses": [address] });
            device.call("config/devices", Some(peer)).await?;
        }
        until("the Syncthing devices connect", async || {
            let status = first.call("system/connections", None).await?;
            Ok(status["connections"][&second.id]["connected"] == true)
        })
        .await?;
        Ok(Self([first, second]))
    }

    /// Adds the shared folder on one of the two devices.
    pub async fn add_folder(&self, device: usize, dir: &Path) -> Outcome<()> {
        let devices = self.0.each_ref().map(|device| json!({ "deviceID": device.id }));
        let folder = json!({ "id": "bench", "path": dir, "devices": devices });
        self.0[device].call("config/folders", Some(folder)).await.map(drop)
    }
}

/// Replaces the text of the first XML element with this name.
fn set_element(config: &mut String, name: &str, value: &str) -> Outcome<()> {
    let (open, close) = (format!("<{name}>"), format!("</{name}>"));
    let range = config.find(&open).zip(config.find(&close));
    let (start, end) = range.ok_or_else(|| format!("Syncthing's config.xml has no {open}"))?;
    config.replace_range(start + open.len()..end, value);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_option_is_replaced_and_a_missing_one_is_an_error() {
        let mut config = "<nat>true</nat><relays>true</relays>".to_owned();
        set_element(&mut config, "relays", "false").unwrap();
        assert_eq!(config, "<nat>true</nat><relays>false</relays>");
        assert!(set_element(&mut config, "stun", "0").is_err());
    }
}

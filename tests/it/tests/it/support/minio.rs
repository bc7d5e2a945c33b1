//! A MinIO server on loopback, with one empty bucket. The benchmarks include this file too.

use rhizome_bucket::S3Config;
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

const ACCESS_KEY_ID: &str = "test";
const SECRET_ACCESS_KEY: &str = "testtest";
const START_TIMEOUT: Duration = Duration::from_secs(120);

/// The server. Dropping it ends the process.
pub struct Minio {
    pub address: SocketAddr,
    process: Child,
    dir: tempfile::TempDir,
}

impl Minio {
    /// Starts it and blocks until it is ready. `None` if `minio` is not installed.
    pub fn start() -> Option<Self> {
        let dir = tempfile::tempdir().expect("a temporary folder");
        std::fs::create_dir_all(dir.path().join("data/rhizome")).expect("a writable folder");
        let address = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).and_then(|it| it.local_addr());
        let address = address.expect("a free port");
        let process = match spawn(dir.path(), address) {
            Err(error) if error.kind() == ErrorKind::NotFound => return None,
            process => process.expect("minio starts"),
        };
        let minio = Self { address, process, dir };
        minio.wait_until_ready();
        Some(minio)
    }

    /// The bucket `s3://rhizome` and its credentials.
    pub fn config(&self) -> S3Config {
        S3Config {
            url: "s3://rhizome".to_owned(),
            endpoint: format!("http://{}", self.address),
            region: None,
            access_key_id: ACCESS_KEY_ID.to_owned(),
            secret_access_key: SECRET_ACCESS_KEY.to_owned(),
        }
    }

    /// Kills the process and keeps its data.
    pub fn stop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }

    /// Starts it again at the same address.
    pub fn restart(&mut self) {
        self.stop();
        self.process = spawn(self.dir.path(), self.address).expect("minio starts");
        self.wait_until_ready();
    }

    fn wait_until_ready(&self) {
        let health = || {
            let (mut stream, mut response) = (TcpStream::connect(self.address)?, String::new());
            stream.set_read_timeout(Some(START_TIMEOUT))?;
            stream.write_all(b"GET /minio/health/cluster HTTP/1.0\r\nHost: localhost\r\n\r\n")?;
            stream.read_to_string(&mut response).map(|_| response)
        };
        let since = Instant::now();
        while !health().is_ok_and(|response| response.contains(" 200 ")) {
            assert!(since.elapsed() < START_TIMEOUT, "minio is not ready: {:?}", health());
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}

impl Drop for Minio {
    fn drop(&mut self) {
        self.stop();
    }
}

fn spawn(dir: &Path, address: SocketAddr) -> io::Result<Child> {
    Command::new("minio")
        .args(["server", "--quiet", "--address", &address.to_string(), "-S", "certs", "data"])
        .envs([("MINIO_ROOT_USER", ACCESS_KEY_ID), ("MINIO_ROOT_PASSWORD", SECRET_ACCESS_KEY)])
        .envs([("MINIO_UPDATE", "off"), ("MINIO_BROWSER", "off"), ("MINIO_CI_CD", "on")])
        .current_dir(dir)
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
}

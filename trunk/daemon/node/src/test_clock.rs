//! Lets a test advance a pod's clock by days. It is not a supported setting.
//!
//! `RHIZOME_TEST_CLOCK` names a loopback TCP port. The test sends the number of days by which the
//! clock is ahead, one line for each change, and the pod echoes each line once it has applied it.
//! If ` upkeep` follows the number, the pod first runs its periodic history and collection steps.
//! ` retention` runs only the history retention, which costs far less.

use crate::snapshot::expired_history;
use crate::{Identity, Node, PodError};
use rhizome_api::ApiError;
use rhizome_cluster::HistoryPolicy;
use rhizome_home::clock;
use std::io;
use std::net::Ipv4Addr;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

const VARIABLE: &str = "RHIZOME_TEST_CLOCK";

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// The connection to the test.
pub(crate) struct TestClock(BufReader<TcpStream>);

impl TestClock {
    /// Connects and applies the first line, if the variable is set.
    pub(crate) async fn connect() -> Result<Option<Self>, PodError> {
        let Ok(port) = std::env::var(VARIABLE) else { return Ok(None) };
        let connected = async {
            let port: u16 = port.parse().map_err(io::Error::other)?;
            let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await?;
            let mut this = Self(BufReader::new(stream));
            this.step(None).await.map(|()| Some(this))
        };
        let failed =
            |error: io::Error| PodError::Setting { name: VARIABLE, reason: error.to_string() };
        connected.await.map_err(failed)
    }

    /// Follows the test until it disconnects.
    pub(crate) async fn run(mut self, node: Node) {
        while self.step(Some(&node)).await.is_ok() {}
    }

    async fn step(&mut self, node: Option<&Node>) -> io::Result<()> {
        let mut line = String::new();
        self.0.read_line(&mut line).await?;
        let mut words = line.split_whitespace();
        let days: u32 = words.next().unwrap_or_default().parse().map_err(io::Error::other)?;
        clock::set_offset_ms(u64::from(days) * DAY_MS);
        let step = words.next();
        let all = node.into_iter().flat_map(|node| [node.identities(), node.spaces()].concat());
        for replica in Vec::from_iter(all) {
            let result = match step {
                Some("upkeep") => upkeep(&replica).await,
                Some("retention") if !replica.hosted => {
                    expired_history::check(&replica, clock::now_ms(), || false).await
                }
                _ => Ok(()),
            };
            if let Err(error) = result {
                tracing::warn!(%error, "upkeep failed");
            }
        }
        self.0.write_all(line.as_bytes()).await
    }
}

async fn upkeep(replica: &Identity) -> Result<(), ApiError> {
    if !replica.hosted {
        replica.maintain_history(HistoryPolicy::default(), clock::now_ms()).await?;
    }
    replica.collect_garbage(clock::now_ms()).await.map(drop)
}

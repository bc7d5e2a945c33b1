//! Relays standard input and output to the MCP library through [`Framing`].

use crate::framing::{self, Effects, Framing};
use rhizome_home::blocking::lock;
use serde_json::Value;
use std::io;
use std::sync::{Arc, Mutex};
use tokio::io::{
    AsyncBufRead, AsyncBufReadExt, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader,
    DuplexStream, Stdin, Stdout, duplex,
};
use tokio::task::JoinHandle;

/// The library's limit for a message.
const LINE_BYTES_MAX: u64 = 16 << 20;

const PIPE_BYTES: usize = 64 << 10;

struct Relay {
    framing: Mutex<Framing>,
    stdout: tokio::sync::Mutex<Stdout>,
}

/// Returns the library's transport, and a task that ends once the library has closed it and all
/// responses are written.
pub(crate) fn open() -> ((DuplexStream, DuplexStream), JoinHandle<io::Result<()>>) {
    let (stdin, stdout) = rmcp::transport::stdio();
    let ((requests, reader), (writer, responses)) = (duplex(PIPE_BYTES), duplex(PIPE_BYTES));
    let relay = Arc::new(Relay { framing: Mutex::default(), stdout: stdout.into() });
    tokio::spawn(Arc::clone(&relay).read(stdin, requests));
    ((reader, writer), tokio::spawn(relay.respond(responses)))
}

impl Relay {
    async fn read(self: Arc<Self>, stdin: Stdin, mut server: DuplexStream) -> io::Result<()> {
        let (mut stdin, mut line) = (BufReader::new(stdin), Vec::new());
        loop {
            let mut is_too_long = false;
            while !read_line(&mut stdin, &mut line).await? {
                is_too_long = true;
            }
            let effects = if is_too_long {
                let to_client = vec![framing::refusal("the message is larger than 16 MiB")];
                Effects { to_server: Vec::new(), to_client }
            } else if line.is_empty() {
                return Ok(());
            } else {
                lock(&self.framing).receive(&line)
            };
            write(&mut *self.stdout.lock().await, &effects.to_client).await?;
            write(&mut server, &effects.to_server).await?;
        }
    }

    async fn respond(self: Arc<Self>, server: DuplexStream) -> io::Result<()> {
        let mut lines = BufReader::new(server).lines();
        while let Some(line) = lines.next_line().await? {
            let messages = lock(&self.framing).send(serde_json::from_str(&line)?);
            write(&mut *self.stdout.lock().await, &messages).await?;
        }
        Ok(())
    }
}

/// Replaces `line` with the next one. Returns false if that continues beyond the limit.
async fn read_line(from: &mut (impl AsyncBufRead + Unpin), line: &mut Vec<u8>) -> io::Result<bool> {
    line.clear();
    let bytes = from.take(LINE_BYTES_MAX).read_until(b'\n', line).await?;
    Ok((bytes as u64) < LINE_BYTES_MAX || line.ends_with(b"\n"))
}

async fn write(to: &mut (impl AsyncWrite + Unpin), messages: &[Value]) -> io::Result<()> {
    for message in messages {
        to.write_all(format!("{message}\n").as_bytes()).await?;
    }
    to.flush().await
}

//! A three-member etcd cluster on loopback as a peer for commits, with its default settings.
//!
//! The client sends gRPC requests to the leader over one connection. It declares the few protobuf
//! fields that it uses, because etcd's client crates need `protoc` to build.

use crate::measure::Series;
use crate::world::{free_addresses, until};
use crate::{Outcome, Run, documents};
use h2::client::SendRequest;
use hyper::Request;
use hyper::body::Bytes;
use prost::Message;
use std::net::SocketAddr;
use std::process::{Child, Command, Stdio};
use tempfile::TempDir;
use tokio::net::TcpStream;

const MEMBERS: usize = 3;

/// Receive buffer: the default is too small for 256 concurrent responses.
const WINDOW_BYTES: u32 = 4 << 20;

/// A gRPC message starts with a compression flag and a 32-bit length.
const PREFIX_BYTES: usize = 5;

#[derive(Message)]
struct PutRequest {
    #[prost(string, tag = "1")]
    key: String,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

#[derive(Message)]
struct ResponseHeader {
    #[prost(uint64, tag = "2")]
    member_id: u64,
}

#[derive(Message)]
struct StatusResponse {
    #[prost(message, optional, tag = "1")]
    header: Option<ResponseHeader>,
    #[prost(uint64, tag = "4")]
    leader: u64,
}

/// A member process, killed on drop.
struct Member(Child);

impl Drop for Member {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// A running cluster.
pub struct Cluster {
    leader: SendRequest<Bytes>,
    _members: Vec<Member>,
    _dir: TempDir,
}

impl Cluster {
    /// Starts a cluster and waits for a leader. Returns `None` if `etcd` is not on the `PATH`.
    pub async fn start(run: &Run) -> Outcome<Option<Self>> {
        if Command::new("etcd").arg("--version").output().is_err() {
            return Ok(None);
        }
        let (dir, addresses) = (run.folder()?, free_addresses(2 * MEMBERS)?);
        let (peers, clients) = addresses.split_at(MEMBERS);
        let cluster: Vec<_> = (0..MEMBERS).map(|n| format!("m{n}=http://{}", peers[n])).collect();
        let mut members = Vec::new();
        for (n, (peer, client)) in peers.iter().zip(clients).enumerate() {
            let process = Command::new("etcd")
                .current_dir(dir.path())
                .arg(format!("--name=m{n}"))
                .arg(format!("--initial-cluster={}", cluster.join(",")))
                .arg(format!("--listen-peer-urls=http://{peer}"))
                .arg(format!("--initial-advertise-peer-urls=http://{peer}"))
                .arg(format!("--listen-client-urls=http://{client}"))
                .arg(format!("--advertise-client-urls=http://{client}"))
                .stdout(Stdio::null())
                .stderr(Stdio::null())
                .spawn()?;
            members.push(Member(process));
        }
        let (mut leader, mut attempt) = (None, 0);
        until("etcd elects a leader", async || {
            attempt += 1;
            leader = connect_to_leader(clients[attempt % MEMBERS]).await.ok();
            Ok(leader.is_some())
        })
        .await?;
        Ok(leader.map(|leader| Self { leader, _members: members, _dir: dir }))
    }

    /// Puts the documents `from..to` as JSON. Each writer waits for its commit.
    pub async fn put(&self, writers: u64, from: u64, to: u64) -> Outcome<Series> {
        let clients = (0..writers).map(|_| self.leader.clone()).collect();
        documents::by(clients, from, to, |client, n| async move {
            let key = documents::path(n).as_str().to_owned();
            let value = serde_json::to_vec(&documents::note(n))?;
            call::<()>(&client, "KV/Put", PutRequest { key, value }).await?;
            Ok(client)
        })
        .await
    }
}

async fn connect_to_leader(address: SocketAddr) -> Outcome<SendRequest<Bytes>> {
    let stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    let (client, connection) = h2::client::Builder::new()
        .initial_connection_window_size(WINDOW_BYTES)
        .data_frame_budget(WINDOW_BYTES as usize)
        .handshake(stream)
        .await?;
    tokio::spawn(connection);
    let status: StatusResponse = call(&client, "Maintenance/Status", ()).await?;
    match status.header {
        Some(header) if header.member_id == status.leader => Ok(client),
        _ => Err("this member is not the leader".into()),
    }
}

async fn call<T: Message + Default>(
    client: &SendRequest<Bytes>,
    method: &str,
    message: impl Message,
) -> Outcome<T> {
    let request = Request::post(format!("http://localhost/etcdserverpb.{method}"))
        .header("content-type", "application/grpc")
        .body(())?;
    let mut frame = vec![0];
    frame.extend(u32::try_from(message.encoded_len())?.to_be_bytes());
    message.encode(&mut frame)?;
    let (response, mut upload) = client.clone().ready().await?.send_request(request, false)?;
    upload.send_data(frame.into(), true)?;
    let (head, mut body) = response.await?.into_parts();
    let mut reply = Vec::new();
    while let Some(chunk) = body.data().await.transpose()? {
        body.flow_control().release_capacity(chunk.len())?;
        reply.extend(chunk);
    }
    let trailers = body.trailers().await?.unwrap_or(head.headers);
    match (trailers.get("grpc-status"), reply.get(PREFIX_BYTES..)) {
        (Some(status), Some(reply)) if status == "0" => Ok(T::decode(reply)?),
        _ => Err(format!("etcd refused {method}: {trailers:?}").into()),
    }
}

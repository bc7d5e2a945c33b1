//! What the pod counts, as text for Prometheus: `GET /metrics` on an address of its own.
//!
//! Every crate counts with the facade `metrics`, which costs next to nothing while nobody listens.
//! Here the listener is, and what is only looked up when somebody asks: who holds how much, who
//! lags behind. Labels name devices by id and never anything a person wrote.

mod inventory;

use crate::server::{Callers, serve};
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use inventory::{Inventory, family};
use metrics::{counter, describe_counter, describe_gauge, describe_histogram, gauge};
use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle};
use rhizome_node::Node;
use rhizome_node::identity::facts::Facts;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::time::timeout;

/// One per process: several pods in one process (as in tests) share what is counted.
static RECORDER: OnceLock<PrometheusHandle> = OnceLock::new();

/// The form of Prometheus' text.
const TEXT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// The figure of how many events each connected device lacks.
const LAG: &str = "rhizome_replication_lag_entries";

/// What a healthy pod may never count. It is shown as 0: an alert on an increase misses a series
/// that begins at 1.
const RARE: [&str; 10] = [
    "rhizome_net_frames_too_long_total",
    "rhizome_raft_leader_changes_total",
    "rhizome_raft_membership_changes_total",
    "rhizome_raft_refused_total",
    "rhizome_store_damaged_reads_total",
    "rhizome_store_damages_total",
    "rhizome_store_failures_total",
    "rhizome_store_repairs_total",
    "rhizome_store_torn_tails_total",
    "rhizome_store_write_errors_total",
];

/// How often samples are summed up.
const UPKEEP_EVERY: Duration = Duration::from_secs(30);

/// From here on, what is counted is kept.
fn record() -> io::Result<&'static PrometheusHandle> {
    if let Some(handle) = RECORDER.get() {
        return Ok(handle);
    }
    let recorder = PrometheusBuilder::new().build_recorder();
    let handle = RECORDER.get_or_init(|| recorder.handle());
    metrics::set_global_recorder(recorder).map_err(io::Error::other)?;
    describe();
    RARE.iter().for_each(|name| counter!(*name).increment(0));
    Ok(handle)
}

/// Serves the figures of `pod` at `address` until the pod ends. Returns where it listens.
pub async fn start(node: &Node, address: SocketAddr) -> io::Result<SocketAddr> {
    let listener = rhizome_net::listen_tcp(address).await?;
    let listening = listener.local_addr()?;
    let handle = record()?;
    let inventory = Arc::new(Inventory::default());
    let metrics = get(move |State(node)| async move { scrape(&node, handle, &inventory).await });
    let app = crate::health::routes().route("/metrics", metrics).with_state(node.clone());
    let stopping = node.clone();
    let stopped = async move {
        // Each sample is kept until it is summed up, and nobody may ever ask.
        while timeout(UPKEEP_EVERY, stopping.asked_to_stop()).await.is_err() {
            handle.run_upkeep();
        }
    };
    node.tasks().spawn(serve(listener, Callers::Anybody, app, stopped));
    tracing::info!(%listening, "serving metrics");
    Ok(listening)
}

async fn scrape(node: &Node, handle: &PrometheusHandle, inventory: &Inventory) -> Response {
    let measured = look_up(node).await + &inventory.render(node).await;
    handle.run_upkeep();
    ([(header::CONTENT_TYPE, TEXT_TYPE)], handle.render() + &measured).into_response()
}

/// What nobody counts as it happens. Returns the lines about devices that are connected: the
/// recorder would go on showing those that have left.
async fn look_up(node: &Node) -> String {
    let identities = node.identities();
    let (hosted, own): (Vec<_>, Vec<_>) = identities.iter().partition(|one| one.hosted);
    gauge!("rhizome_identities_open", "kind" => "own").set(own.len() as f64);
    gauge!("rhizome_identities_open", "kind" => "hosted").set(hosted.len() as f64);
    if let Ok(free) = fs4::available_space(node.dir()) {
        gauge!("rhizome_disk_free_bytes").set(free as f64);
    }
    // Updates the memory gauges.
    let _ = rhizome_node::limits::is_out_of_memory(node);
    let mut lag = Vec::new();
    for identity in own {
        let Ok(facts) = Facts::of(identity).await else { continue };
        for peer in facts.status.ready_peers() {
            lag.push((format!("{{device=\"{}\"}}", peer.device), peer.lacking as f64));
        }
        let waiting = facts.status.control_waiting;
        gauge!("rhizome_control_waiting_records").set(waiting as f64);
    }
    family(LAG, lag)
}

/// The name and HELP text of every metric. A repository rule keeps the list complete.
fn help() -> impl Iterator<Item = (&'static str, &'static str)> {
    include_str!("prometheus/help.txt").lines().filter_map(|line| line.split_once(' '))
}

/// The list has no types; the exporter uses the description of whichever type is recorded.
fn describe() {
    for (name, text) in help() {
        describe_counter!(name, text);
        describe_gauge!(name, text);
        describe_histogram!(name, text);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_identity::DeviceKind;
    use rhizome_node::PodOptions;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;

    async fn get(address: SocketAddr) -> String {
        let mut stream = TcpStream::connect(address).await.unwrap();
        let request = "GET /metrics HTTP/1.1\r\nHost: pod\r\nConnection: close\r\n\r\n";
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut text = String::new();
        stream.read_to_string(&mut text).await.unwrap();
        text
    }

    /// The value of the first line that begins with `name`.
    fn value(text: &str, name: &str) -> Option<f64> {
        let line = text.lines().find(|line| line.starts_with(name))?;
        line.rsplit(' ').next()?.parse().ok()
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn what_is_written_is_counted_and_nothing_a_person_wrote_is_shown() {
        let dir = tempfile::tempdir().unwrap();
        let options = PodOptions { dir: dir.path().to_owned(), ..PodOptions::default() };
        let node = Node::start(options, |_, _| ()).await.unwrap();
        let address = start(&node, SocketAddr::from(([127, 0, 0, 1], 0))).await.unwrap();
        let identity = node.create_identity("Aurelia", "heron", DeviceKind::Laptop).unwrap();
        let before = value(&get(address).await, "rhizome_store_append_bytes_total").unwrap_or(0.0);
        identity.handle.write("org.example.app", None, vec![0xa0]).await.unwrap();
        let text = get(address).await;
        assert!(text.starts_with("HTTP/1.1 200"), "{text}");
        assert!(value(&text, "rhizome_store_append_bytes_total").unwrap() > before, "{text}");
        assert!(value(&text, "rhizome_identities_open{kind=\"own\"}").unwrap() >= 1.0, "{text}");
        assert!(value(&text, "rhizome_write_seconds_count").unwrap() >= 1.0, "{text}");
        assert!(value(&text, "rhizome_disk_free_bytes").unwrap() > 0.0, "{text}");
        assert!(value(&text, "rhizome_store_torn_tails_total").is_some(), "{text}");
        for word in ["Aurelia", "heron", "org.example.app"] {
            assert!(!text.contains(word), "{word} in {text}");
        }
        drop(identity);
        node.stop().await;
    }
}

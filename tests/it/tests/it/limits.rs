//! A host slows a flooding tenant, serves the others, and stays within its memory.

use crate::spaces::{eventually, person, refused, run};
use crate::support::{Node, PATIENCE, World, add_peer, random, until};
use rhizome_api::Durability;
use serde_json::json;
use std::io::{Read, Write};
use std::net::TcpStream;

const MEMORY_CAP: u64 = 256 << 20;

pub async fn restart_with(cloud: &mut Node, settings: &str) {
    cloud.kill();
    std::fs::create_dir_all(&cloud.dir).unwrap();
    let config = format!("[pod]\nmetrics = '{}'\n{settings}\n", cloud.listen);
    std::fs::write(cloud.dir.join("config.toml"), config).unwrap();
    cloud.start().await;
}

pub fn metric(cloud: &Node, series: &str) -> u64 {
    let (mut stream, mut text) = (TcpStream::connect(cloud.listen).unwrap(), String::new());
    stream.write_all(b"GET /metrics HTTP/1.1\r\nHost: pod\r\nConnection: close\r\n\r\n").unwrap();
    stream.read_to_string(&mut text).unwrap();
    text.lines().find_map(|line| line.strip_prefix(series)?.trim().parse().ok()).unwrap_or(0)
}

async fn warnings(node: &Node) -> String {
    format!("{:?}", node.status().await.warnings)
}

async fn is_warned(node: &Node, text: &str) {
    eventually(node, "status", |status| status["warnings"].to_string().contains(text)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_flooding_tenant_is_throttled_while_another_is_served() {
    let world = World::new();
    let mut cloud = world.host("cloud").await;
    let cap = format!("host_memory = '{MEMORY_CAP}B'");
    restart_with(&mut cloud, &format!("{cap}\ntenant_bandwidth = '64KiB'\ntenant_burst_s = 2"))
        .await;
    let (flooder, quiet) = tokio::join!(person(&world, "flooder"), person(&world, "quiet"));
    for tenant in [&flooder, &quiet] {
        add_peer(tenant, &cloud).await;
        tenant.ordered_by(&["cloud"]).await;
    }
    // 4 MiB that do not compress: a minute at the limit.
    let flood = async |round: u32| {
        for n in 0..32 {
            let noise = (0..32).flat_map(|_| random::<4096>());
            let text = String::from_iter(noise.map(|byte| char::from(b'@' + byte % 63)));
            flooder.set(&format!("flood/{round}-{n}"), json!({ "text": text })).await;
        }
    };
    let others = async {
        is_warned(&flooder, "cloud is slowing sync: the account has reached its bandwidth").await;
        for n in 0..10 {
            quiet.commit(&format!("notes/{n}"), json!({ "n": n })).await;
        }
    };
    tokio::join!(flood(0), others);
    flood(1).await;
    assert!(!flooder.status().await.order.committed_all);
    assert!(!warnings(&quiet).await.contains("host limit"));
    assert!(metric(&cloud, r#"rhizome_throttled_total{limit="tenant_bandwidth"}"#) > 0);
    assert_eq!(metric(&cloud, r#"rhizome_rejected_total{reason="tenant_memory"}"#), 0);
    assert_peak_memory(&cloud);

    restart_with(&mut cloud, &cap).await;
    flooder.settle(Durability::Committed).await;
    assert_eq!(metric(&cloud, r#"rhizome_throttled_total{limit="tenant_bandwidth"}"#), 0);
    assert_peak_memory(&cloud);
}

fn assert_peak_memory(cloud: &Node) {
    let status = std::fs::read_to_string(format!("/proc/{}/status", cloud.pid())).unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.strip_suffix("kB"));
    assert!(peak.unwrap().trim().parse::<u64>().unwrap() << 10 < MEMORY_CAP, "{peak:?} kB");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_without_memory_refuses_clearly_and_a_rate_limit_loses_nothing() {
    let world = World::new();
    let mut cloud = world.host("cloud").await;
    let (ana, ben, ()) = tokio::join!(person(&world, "Ana"), person(&world, "Ben"), cloud.start());
    add_peer(&ana, &cloud).await;
    ana.ordered_by(&["cloud"]).await;

    restart_with(&mut cloud, "host_memory = '1MiB'").await;
    for n in 0..100 {
        ana.set(&format!("notes/{n}"), json!({ "n": n })).await;
    }
    is_warned(&ana, "cloud refuses connections: the host is low on memory").await;
    assert!(warnings(&cloud).await.contains("host_memory"));
    let invitation = run(&cloud, "admin invite create")["url"].take();
    let add = format!("peer add {}", invitation.as_str().unwrap());
    refused(&ben, &add, 4, "low on memory");
    assert!(metric(&cloud, r#"rhizome_rejected_total{reason="host_memory"}"#) >= 2);

    restart_with(&mut cloud, "tenant_rate = 40\ntenant_burst_s = 1").await;
    is_warned(&ana, "limit of changes per second").await;
    ana.settle(Durability::Committed).await;
    run(&ben, &add);
    let cleared = async || {
        tokio::time::sleep(std::time::Duration::from_millis(500)).await;
        Some(warnings(&ana).await).filter(|all| all.contains("host limit")).map_or(Ok(()), Err)
    };
    until("the warning expires", PATIENCE, cleared).await;
}

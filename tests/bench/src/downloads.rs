//! The bytes that a returning device downloads when one or two peers hold what it missed.

use crate::documents;
use crate::measure::size;
use crate::table::Table;
use crate::world::{LOOK_PAUSE, Node, random, until};
use crate::{Outcome, Run};
use rhizome_block::Block;
use rhizome_identity::DeviceKind;
use rhizome_net::Link;
use rhizome_replica::PinSet;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::pin::pin;
use std::time::Duration;

/// Documents per event: about 60 kB.
const DOCUMENTS: u64 = 200;

/// Blocks per attachment, of 256 KiB each.
const BLOCKS: usize = 8;

/// Duplicates may still be in flight until the connections have been nearly idle for this long.
const QUIET: Duration = Duration::from_secs(1);
const QUIET_BYTES_MAX: u64 = 16 << 10;

#[derive(Clone, Copy)]
enum Payload {
    Events(u64),
    Attachments(u64),
}

/// Measures events and attachments.
pub async fn run(run: &Run) -> Outcome<()> {
    let columns = ["backlog", "peers", "payload", "downloaded", "ratio"];
    let mut table = Table::new("Bytes downloaded by a returning device", &columns);
    let events = ("events", Payload::Events(run.size(128, 32)));
    let attachments = ("attachments", Payload::Attachments(run.size(4, 2)));
    for (name, payload) in [events, attachments] {
        for peers in 1..=2 {
            let (written, downloaded) = measure(run, payload, peers).await?;
            let (written, downloaded) = (written as f64, downloaded as f64);
            let ratio = format!("{:.2}", downloaded / written);
            table.row(vec![name.into(), peers.to_string(), size(written), size(downloaded), ratio]);
        }
    }
    table.print();
    Ok(())
}

/// Returns the bytes of the payload, and the UDP bytes that the returning device received.
async fn measure(run: &Run, payload: Payload, peers: usize) -> Outcome<(usize, u64)> {
    let dirs = [run.folder()?, run.folder()?, run.folder()?];
    let author = Node::found(dirs[0].path(), DeviceKind::Desktop).await?;
    let log = author.handle.write(documents::APP, None, documents::set(0)).await?.log;
    let (mut others, mut addresses) = (Vec::new(), author.address());
    for dir in &dirs[1..=peers] {
        author.admit(dir.path(), DeviceKind::Phone, addresses.clone()).await?;
        let node = Node::open(dir.path()).await?;
        node.belong().await?;
        documents::reach(&node.handle, log, 1).await?;
        addresses.extend(node.address());
        others.push(node);
    }
    others.pop().ok_or("no device")?.pod.stop().await;

    let written = write(&author, payload).await?;
    let receive = async |node: &Node| match payload {
        Payload::Events(count) => documents::reach(&node.handle, log, 1 + count).await,
        Payload::Attachments(count) => {
            let device = node.handle.device();
            let kept = author.handle.until(move |it| it.sets_of(&device).count() as u64 >= count);
            Outcome::Ok(kept.await?)
        }
    };
    for relay in &others {
        receive(relay).await?;
    }
    let returned = Node::open(dirs[peers].path()).await?;
    let synced = async {
        until("all peers are connected", async || Ok(returned.links() == peers)).await?;
        receive(&returned).await
    };
    let downloaded = received_during(&returned, synced).await?;
    for node in others.into_iter().chain([returned, author]) {
        node.pod.stop().await;
    }
    if downloaded < written as u64 {
        return Err(format!("counted only {downloaded} of {written} bytes").into());
    }
    Ok((written, downloaded))
}

async fn write(author: &Node, payload: Payload) -> Outcome<usize> {
    let mut bytes = 0;
    match payload {
        Payload::Events(count) => {
            for n in 0..count {
                let body = documents::set_all(n * DOCUMENTS..(n + 1) * DOCUMENTS);
                bytes += body.len();
                author.handle.write(documents::APP, None, body).await?;
            }
        }
        Payload::Attachments(count) => {
            for _ in 0..count {
                let block = |_| Block::raw(random::<1024>().repeat(256));
                let blocks: Vec<Block> = (0..BLOCKS).map(block).collect();
                bytes += blocks.iter().map(|block| block.bytes.len()).sum::<usize>();
                let cids = blocks.iter().map(|block| block.cid).collect();
                author.handle.pin(PinSet::attachment(cids, blocks)).await?;
            }
        }
    }
    Ok(bytes)
}

/// Counts the bytes on every connection, including replaced ones, until `work` and traffic end.
async fn received_during(node: &Node, work: impl Future<Output = Outcome<()>>) -> Outcome<u64> {
    let (identity, seen) = (node.pod.current()?, RefCell::new(BTreeMap::new()));
    let count = || {
        let (mut seen, links) = (seen.borrow_mut(), identity.links());
        seen.extend(links.values().filter_map(|(number, it)| Some((*number, it.link()?.clone()))));
        seen.values().map(Link::received_bytes).sum::<u64>()
    };
    let mut settled = pin!(async {
        work.await?;
        let mut bytes = 0;
        while count() > bytes + QUIET_BYTES_MAX {
            bytes = count();
            tokio::time::sleep(QUIET).await;
        }
        Ok(count())
    });
    loop {
        count();
        if let Ok(bytes) = tokio::time::timeout(LOOK_PAUSE, &mut settled).await {
            return bytes;
        }
    }
}

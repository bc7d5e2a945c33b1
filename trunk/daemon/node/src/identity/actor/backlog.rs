//! What waits to be sent to a tenant's device, in bytes: it may ask for much, and read nothing.
//!
//! Blocks are read from the disk no faster than they leave, for an honest device may ask for
//! hundreds of megabytes at once. All else has windows of its own; who gets beyond them is hung up
//! on.

use super::Ask;
use crate::identity::handle::Handle;
use rhizome_block::Cid;
use rhizome_identity::DeviceId;
use rhizome_replica::{Message, SetMessage, WANT_MAX};
use serde_bytes::ByteBuf;
use tokio::sync::{mpsc, watch};

/// Most bytes that wait for all devices of one tenant. One that begins with a large library has
/// some 45 MiB waiting.
pub(super) const BYTES_MAX: usize = 192 << 20;

/// While more waits for a device, no blocks are read for it.
const BYTES_LOW: usize = 4 << 20;

/// So many blocks are read at once, each of two mebibytes at most.
const BLOCKS_AT_ONCE: usize = 8;

/// Most blocks that a device has asked for and not got: twice what a replica ever waits for.
const ASKED_MAX: usize = 1 << 17;

/// About how many bytes wait for one connection. Clones share the count.
#[derive(Clone, Default)]
pub struct Backlog(watch::Sender<usize>);

impl Backlog {
    /// A message waits no more.
    pub fn take(&self, message: &Message) {
        self.0.send_modify(|bytes| *bytes = bytes.saturating_sub(weight(message)));
    }

    pub(crate) fn bytes(&self) -> usize {
        *self.0.borrow()
    }

    /// What waited is dropped.
    pub fn clear(&self) {
        self.0.send_replace(0);
    }
}

/// Has a device answered no faster than it reads.
pub struct Brake {
    backlog: Backlog,
    asked: mpsc::Sender<Cid>,
}

impl Brake {
    /// For the connection of a device with this number, until it is dropped.
    pub fn new(handle: Handle, (device, connection): (DeviceId, u64), backlog: Backlog) -> Self {
        let (asked, mut queue) = mpsc::channel(ASKED_MAX);
        let mut waiting = backlog.0.subscribe();
        handle.tasks.clone().spawn(async move {
            let mut cids = Vec::new();
            while queue.recv_many(&mut cids, BLOCKS_AT_ONCE).await > 0
                && waiting.wait_for(|bytes| *bytes <= BYTES_LOW).await.is_ok()
                && !queue.is_closed()
            {
                let ask = Ask::PeerHasRoom { device, connection, cids: std::mem::take(&mut cids) };
                // A look comes after the batch: by then the answer is counted.
                if handle.ask.send(ask).await.is_err() || handle.look(|_, _| ()).await.is_err() {
                    return;
                }
            }
        });
        Self { backlog, asked }
    }

    pub(super) fn bytes(&self) -> usize {
        self.backlog.bytes()
    }

    /// A message waits from now on.
    pub(super) fn add(&self, message: &Message) {
        self.backlog.0.send_modify(|bytes| *bytes += weight(message));
    }

    /// Notes blocks that are wanted, for when there is room. `false`: they are too many.
    pub(super) fn put_off(&self, cids: &[Cid]) -> bool {
        cids.iter().take(WANT_MAX).all(|cid| self.asked.try_send(*cid).is_ok())
    }
}

/// About what a message takes in memory; the small ones are bounded by their number.
fn weight(message: &Message) -> usize {
    const NAME_BYTES: usize = 64;
    let sum = |all: &[ByteBuf]| all.iter().map(|one| one.len()).sum();
    match message {
        Message::Blocks { blocks } | Message::Copies { blocks } => {
            blocks.iter().map(|(_, bytes)| bytes.len()).sum()
        }
        Message::Run { run } => run.bytes() + NAME_BYTES * run.events(),
        Message::Control { records: all }
        | Message::Order { entries: all, .. }
        | Message::Seals { seals: all } => sum(all),
        Message::Offer { manifest } | Message::Checkpoint { manifest, .. } => manifest.len(),
        Message::Release { block } => block.len(),
        Message::Begin { base, manifest, .. } => base.len() + manifest.len(),
        Message::Kept { pins: cids } | Message::WantBlocks { cids } | Message::Lacks { cids } => {
            NAME_BYTES * cids.len()
        }
        Message::Sets(SetMessage::List { held, known, .. }) => {
            NAME_BYTES * (held.len() + known.len())
        }
        Message::Sets(SetMessage::Digests(digests)) => digests.len(),
        Message::Heads { heads } => NAME_BYTES * heads.len(),
        Message::Hello(hello) => NAME_BYTES * (hello.heads.len() + hello.pins.len()),
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::identity::Identity;
    use crate::{Node, PodOptions};
    use rhizome_block::Block;
    use rhizome_identity::DeviceKind;
    use rhizome_replica::{Part, PinSet};
    use std::sync::Arc;

    /// An identity with a block of a mebibyte, and a connection that nobody reads.
    struct Unread {
        node: Node,
        identity: Arc<Identity>,
        cid: Cid,
        backlog: Backlog,
        queue: mpsc::Receiver<Message>,
    }

    impl Unread {
        async fn new(dir: &std::path::Path) -> Self {
            let options = PodOptions { dir: dir.to_owned(), ..PodOptions::default() };
            let node = Node::start(options, |_, _| ()).await.unwrap();
            let identity = node.create_identity("mine", "laptop", DeviceKind::Laptop).unwrap();
            let (handle, block) = (&identity.handle, Block::raw(vec![1; 1 << 20]));
            let (cid, backlog, (outbox, queue)) =
                (block.cid, Backlog::default(), mpsc::channel(999));
            handle.pin(PinSet::attachment(vec![cid], vec![block])).await.unwrap();
            handle.peer_up(handle.device, 1, outbox, Some(backlog.clone())).await.unwrap();
            Self { node, identity, cid, backlog, queue }
        }

        async fn say(&self, message: &Message, times: usize) {
            let handle = &self.identity.handle;
            for _ in 0..times {
                handle.peer_said(handle.device, 1, message.clone()).await.unwrap();
                handle.look(|_, _| ()).await.unwrap();
            }
        }

        async fn end(self) {
            drop((self.identity, self.backlog));
            self.node.stop().await;
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn blocks_are_read_no_faster_than_they_leave() {
        let dir = tempfile::tempdir().unwrap();
        let mut unread = Unread::new(dir.path()).await;
        unread.say(&Message::WantBlocks { cids: vec![unread.cid] }, 200).await;
        assert!(unread.queue.len() < 16, "{} wait", unread.queue.len());
        let mut sent = 0;
        while sent < 200 / BLOCKS_AT_ONCE {
            let message = unread.queue.recv().await.unwrap();
            sent += usize::from(matches!(message, Message::Blocks { .. }));
            unread.backlog.take(&message);
        }
        unread.end().await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn who_asks_on_and_reads_nothing_is_hung_up_on() {
        let dir = tempfile::tempdir().unwrap();
        let unread = Unread::new(dir.path()).await;
        unread.backlog.0.send_replace(BYTES_MAX - (4 << 20));
        unread.say(&Message::Damaged { parts: vec![Part::Block { cid: unread.cid }] }, 20).await;
        assert!((4..10).contains(&unread.queue.len()), "{} wait", unread.queue.len());
        unread.end().await;
    }
}

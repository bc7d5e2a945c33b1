//! Merges the blocks that a tenant's device uploads into large messages, on a host with a bucket.
//!
//! Every batch of the actor costs paid requests. Only the blocks' own stream waits here, so writes
//! are not delayed, and nothing is acknowledged before the actor has stored it.

use crate::limits::HeldBytes;
use crate::peers::session::screen_frame;
use crate::{Identity, Node};
use rhizome_block::Cid;
use rhizome_identity::DeviceId;
use rhizome_net::FrameReceiver;
use rhizome_replica::Message;
use serde_bytes::ByteBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// A group of this size, plus its last message, still fits into one pack.
const BYTES_MAX: usize = 15 << 20;

/// A smaller message is not part of a bulk upload, and starts no group.
const BYTES_MIN: usize = 64 << 10;

/// A device that sends nothing for this long probably waits for the next request.
const SILENCE: Duration = Duration::from_millis(100);

/// After 2 s without blocks, the replica would request them from another device too.
const WAIT_MAX: Duration = Duration::from_millis(1500);

struct Group<'a> {
    identity: &'a Identity,
    from: (DeviceId, u64),
    blocks: Vec<(Cid, ByteBuf)>,
    bytes: HeldBytes,
    deadline: Instant,
}

/// Passes a stream of blocks to the replica, until it ends.
pub(super) async fn read(
    node: &Node,
    identity: &Arc<Identity>,
    from: (DeviceId, u64),
    receiver: FrameReceiver,
) {
    let bytes = HeldBytes::new(node, from.1);
    let mut group = Group { identity, from, blocks: Vec::new(), bytes, deadline: Instant::now() };
    gather(node, identity, &mut group, receiver).await;
    group.deliver().await;
}

async fn gather(
    node: &Node,
    identity: &Arc<Identity>,
    group: &mut Group<'_>,
    mut receiver: FrameReceiver,
) -> Option<()> {
    loop {
        let pause = timeout_at(group.deadline, identity.inflow.silent_for(SILENCE));
        let frame = tokio::select! {
            biased;
            frame = identity.inflow.receive(&mut receiver) => frame.ok()??,
            _ = pause, if !group.blocks.is_empty() => {
                group.deliver().await?;
                continue;
            }
        };
        // Near its limit the quota measures the store, which must then include every block.
        let may_wait = identity.quota.as_ref().is_none_or(|it| it.surely_fits(frame.len() as u64));
        if !may_wait {
            group.deliver().await?;
        }
        match screen_frame(node, identity, group.from, &frame).await.continue_value()? {
            // An empty message says that the device lacks blocks.
            Some(Message::Blocks { blocks }) if may_wait && !blocks.is_empty() => {
                group.add(blocks, frame.len()).await?;
            }
            Some(other) => {
                group.deliver().await?;
                group.send(other).await?;
            }
            None => {}
        }
    }
}

/// Its methods return `None` if the actor has ended.
impl Group<'_> {
    async fn add(&mut self, blocks: Vec<(Cid, ByteBuf)>, bytes: usize) -> Option<()> {
        if self.blocks.is_empty() {
            self.deadline = Instant::now() + WAIT_MAX;
        }
        self.blocks.extend(blocks);
        self.bytes.set(self.bytes.get() + bytes);
        if !(BYTES_MIN..BYTES_MAX).contains(&self.bytes.get()) || Instant::now() >= self.deadline {
            self.deliver().await?;
        }
        Some(())
    }

    async fn deliver(&mut self) -> Option<()> {
        if !self.blocks.is_empty() {
            let blocks = std::mem::take(&mut self.blocks);
            self.send(Message::Blocks { blocks }).await?;
            // A query is answered after the batch, which frees the blocks' memory.
            self.identity.handle.look(|_, _| ()).await.ok()?;
            self.bytes.set(0);
        }
        Some(())
    }

    async fn send(&self, message: Message) -> Option<()> {
        self.identity.handle.peer_said(self.from.0, self.from.1, message).await.ok()
    }
}

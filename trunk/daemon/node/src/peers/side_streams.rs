//! Messages of a session that travel beside its stream.
//!
//! Of blocks, megabytes are under way at once, which takes a slow line minutes. On the session's
//! stream every change would wait behind them. They only answer what was asked for, so it does not
//! matter what overtakes them.
//!
//! Of whom a device reaches only the last word counts, and a session goes on without any.

use crate::Node;
use crate::identity::Identity;
use crate::identity::actor::Backlog;
use crate::limits::Bandwidth;
use crate::peers::run_verifier::RunVerifier;
use crate::peers::session::{OUTBOX_MAX, hear_frame};
use crate::peers::{BLOCKS_STREAM, block_groups};
use rhizome_channel::REACH_STREAM;
use rhizome_identity::DeviceId;
use rhizome_net::{FrameReceiver, FrameSender, Link};
use rhizome_replica::Message;
use std::sync::Arc;
use tokio::sync::{mpsc, watch};

/// Sends them over a link. Each stream is opened when its first message comes.
pub(super) struct SideStreams {
    link: Link,
    tasks: crate::Tasks,
    /// What waits for this link, where that is counted.
    pub(super) backlog: Option<Backlog>,
    upload: Option<Arc<Bandwidth>>,
    blocks: Option<mpsc::Sender<Message>>,
    reach: Option<watch::Sender<Message>>,
}

impl SideStreams {
    pub(super) fn over(
        node: &Node,
        link: Link,
        tasks: crate::Tasks,
        backlog: Option<Backlog>,
    ) -> Self {
        Self { link, tasks, backlog, upload: Bandwidth::upload(node), blocks: None, reach: None }
    }

    /// Never waits. `false`: the other side does not read them, and the session cannot go on.
    pub(super) fn send_blocks(&mut self, blocks: Message) -> bool {
        let outbox = self.blocks.get_or_insert_with(|| {
            let (outbox, queue) = mpsc::channel(OUTBOX_MAX);
            let (backlog, upload) = (self.backlog.clone(), self.upload.clone());
            self.tasks.spawn(write_blocks(self.link.clone(), queue, backlog, upload));
            outbox
        });
        outbox.try_send(blocks).is_ok()
    }

    /// Never waits, and replaces a word that has not left yet.
    pub(super) fn send_reach(&mut self, reach: Message) {
        if let Some(last) = &self.reach {
            last.send_replace(reach);
            return;
        }
        let (last, told) = watch::channel(reach);
        self.tasks.spawn(write_reach(self.link.clone(), told));
        self.reach = Some(last);
    }
}

async fn write_blocks(
    link: Link,
    mut queue: mpsc::Receiver<Message>,
    backlog: Option<Backlog>,
    upload: Option<Arc<Bandwidth>>,
) {
    if let Ok((mut sender, _)) = link.open(BLOCKS_STREAM).await {
        if let Some(upload) = upload {
            sender.set_meter(upload);
        }
        while let Some(blocks) = queue.recv().await
            && write(&mut sender, &blocks).await
        {
            backlog.iter().for_each(|backlog| backlog.take(&blocks));
        }
    }
    // The next blocks must still be read: they find nobody here, and end the session.
    drop(queue);
    backlog.iter().for_each(Backlog::clear);
}

async fn write_reach(link: Link, mut last: watch::Receiver<Message>) {
    let Ok((mut sender, _)) = link.open(REACH_STREAM).await else { return };
    loop {
        let reach = last.borrow_and_update().clone();
        if !write(&mut sender, &reach).await || last.changed().await.is_err() {
            return;
        }
    }
}

/// `false`: nobody reads the stream any more.
async fn write(sender: &mut FrameSender, message: &Message) -> bool {
    match message.to_bytes() {
        Ok(frame) => sender.send(&frame).await.is_ok() && sender.flush().await.is_ok(),
        Err(error) => {
            tracing::error!(%error, "cannot send a message");
            true
        }
    }
}

/// Brings what comes on one of these streams to the replica, until it ends.
pub(super) async fn read(
    node: Node,
    identity: Arc<Identity>,
    (device, connection): (DeviceId, u64),
    (kind, mut receiver): (u8, FrameReceiver),
) {
    if let Some(download) = Bandwidth::download(&node).filter(|_| kind == BLOCKS_STREAM) {
        receiver.set_meter(download);
    }
    if kind == BLOCKS_STREAM && identity.hosted && node.storage().is_some() {
        return block_groups::read(&node, &identity, (device, connection), receiver).await;
    }
    let mut verifier = RunVerifier::default();
    while let Ok(Some(frame)) = identity.inflow.receive(&mut receiver).await {
        if !hear_frame(&node, &identity, (device, connection), &mut verifier, &frame).await {
            return;
        }
    }
}

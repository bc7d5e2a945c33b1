//! Blocks of attachments and checkpoints travel on a stream of their own.
//!
//! Megabytes of them are under way at once, which takes a slow line minutes. On the session's
//! stream every change would wait behind them. They only answer what was asked for, so it does not
//! matter what overtakes them.

use crate::identity::Identity;
use crate::peers::BLOCKS_STREAM;
use crate::peers::session::{OUTBOX_MAX, hear_frame};
use crate::pod::Pod;
use rhizome_identity::DeviceId;
use rhizome_net::{FrameReceiver, Link};
use rhizome_replica::Message;
use std::sync::Arc;
use tokio::sync::mpsc;

/// Sends blocks over a link. The stream is opened when the first ones come.
pub(super) struct Bulk {
    link: Link,
    outbox: Option<mpsc::Sender<Message>>,
}

impl Bulk {
    pub(super) const fn over(link: Link) -> Self {
        Self { link, outbox: None }
    }

    /// Never waits. `false`: the other side does not read them, and the session cannot go on.
    pub(super) fn send(&mut self, blocks: Message) -> bool {
        let outbox = self.outbox.get_or_insert_with(|| {
            let (outbox, queue) = mpsc::channel(OUTBOX_MAX);
            tokio::spawn(write(self.link.clone(), queue));
            outbox
        });
        outbox.try_send(blocks).is_ok()
    }
}

async fn write(link: Link, mut queue: mpsc::Receiver<Message>) {
    let Ok((mut sender, _)) = link.open(BLOCKS_STREAM).await else { return };
    while let Some(message) = queue.recv().await {
        match message.to_bytes() {
            Ok(frame) if sender.send(&frame).await.is_ok() && sender.flush().await.is_ok() => {}
            Ok(_) => return,
            Err(error) => tracing::error!(%error, "blocks cannot be sent"),
        }
    }
}

/// Brings blocks to the replica until their stream ends.
pub(super) async fn read(
    pod: Pod,
    identity: Arc<Identity>,
    (device, connection): (DeviceId, u64),
    mut receiver: FrameReceiver,
) {
    while let Ok(Some(frame)) = identity.inflow.receive(&mut receiver).await {
        if !hear_frame(&pod, &identity, (device, connection), &frame).await {
            return;
        }
    }
}

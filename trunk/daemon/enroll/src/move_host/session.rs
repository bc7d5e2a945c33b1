//! A sync session with a host that bypasses this device's replica.

use super::{Transfer, full, stalled};
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, decode};
use rhizome_channel::{ADDRESS_STREAM, Addresses, SESSION_STREAM};
use rhizome_identity::DeviceId;
use rhizome_net::{FrameReceiver, FrameSender, Link};
use rhizome_node::peers::connection::Connection;
use rhizome_node::peers::{BLOCKS_STREAM, dial, session};
use rhizome_node::timing::Timing;
use rhizome_node::{Identity, Tasks};
use rhizome_replica::{Hello, Message, Part};
use std::sync::Arc;
use tokio::time::timeout;

pub(super) struct Session {
    pub(super) hello: Hello,
    pub(super) inbox: Inbox,
    pub(super) outbox: Outbox,
}

impl Session {
    /// Replaces the replica's connection to `host` until the session is dropped.
    pub(super) async fn open(
        transfer: &Transfer<'_>,
        host: DeviceId,
        addresses: Vec<String>,
    ) -> Result<Self, ApiError> {
        let Transfer { node, identity, .. } = *transfer;
        let (keys, id) = (identity.home.keys()?.device, identity.id());
        let is_new = host == transfer.new;
        // The host closes the current connection first, which would wake the dialler.
        let _current = identity.link(&host).map(|link| Registration::new(transfer, link));
        let link = dial::dial_as(node, &id, &keys, host, addresses).await;
        let link = link.map_err(|missed| lost(is_new, &missed.why))?;
        let registration = Registration::new(transfer, link);
        let opened = registration.link.open(SESSION_STREAM).await;
        let (sender, messages) = opened.map_err(|error| lost(is_new, &error))?;
        let mut inbox = Inbox { registration, is_new, messages, blocks: None, addresses: None };
        let mut outbox = Outbox { sender, is_new };
        let is_opening = |it: &Message| matches!(it, Message::Hello(_) | Message::Compare);
        loop {
            match inbox.find(|it| Some(it).filter(is_opening)).await? {
                Message::Hello(hello) => return Ok(Self { hello, inbox, outbox }),
                // The host proposes to compare digests. Any other message makes it list its sets,
                // and a full host still accepts this one.
                _ => outbox.send(&Message::Kept { pins: Vec::new() }).await?,
            }
        }
    }

    /// Reads a block from the host's disk, and checks its hash.
    pub(super) async fn read(&mut self, part: Part) -> Result<Option<Block>, ApiError> {
        self.outbox.send(&Message::Damaged { parts: vec![part] }).await?;
        let copies = |it| if let Message::Copies { blocks } = it { Some(blocks) } else { None };
        let copy = self.inbox.find(copies).await?.pop();
        let block = copy.map(|(cid, bytes)| Block { cid, bytes: bytes.into_vec() });
        let is_other = |block: &Block| matches!(part, Part::Block { cid } if cid != block.cid);
        Ok(block.filter(|block| block.holds() && !is_other(block)))
    }

    /// The index of the host's first order entry, or the next index if it has none.
    pub(super) async fn history_start(&mut self) -> Result<u64, ApiError> {
        let (mut low, mut high) = (1, self.hello.order.i.saturating_add(1));
        while low < high {
            let i = if low == 1 { 1 } else { low.midpoint(high) };
            match self.read(Part::Entry { i }).await? {
                Some(_) => high = i,
                None => low = i + 1,
            }
        }
        Ok(low)
    }
}

pub(super) struct Outbox {
    sender: FrameSender,
    is_new: bool,
}

impl Outbox {
    pub(super) async fn send(&mut self, message: &Message) -> Result<(), ApiError> {
        let frame =
            message.to_bytes().map_err(|error| rhizome_node::api_error::internal(&error))?;
        self.sender.send(&frame).await.map_err(|error| lost(self.is_new, &error))
    }
}

pub(super) struct Inbox {
    registration: Registration,
    is_new: bool,
    messages: FrameReceiver,
    blocks: Option<FrameReceiver>,
    addresses: Option<FrameReceiver>,
}

impl Inbox {
    pub(super) const fn link(&self) -> &Link {
        &self.registration.link
    }

    /// The next message on any stream. Cancel safe.
    pub(super) async fn next(&mut self) -> Result<Message, ApiError> {
        let is_new = self.is_new;
        let frame = loop {
            tokio::select! {
                biased;
                stream = self.registration.link.accept_stream() => {
                    match stream.map_err(|error| lost(is_new, &error))? {
                        (BLOCKS_STREAM, _, receiver) => self.blocks = Some(receiver),
                        (ADDRESS_STREAM, _, receiver) if is_new => self.addresses = Some(receiver),
                        _ => {}
                    }
                }
                Some(frame) = receive(self.addresses.as_mut()) => {
                    if decode::<Addresses>(&frame).is_ok_and(|told| told.full) {
                        return Err(full());
                    }
                }
                frame = receive(Some(&mut self.messages)) => {
                    break frame.ok_or_else(|| lost(is_new, &"the session ended"))?;
                }
                Some(frame) = receive(self.blocks.as_mut()) => break frame,
            }
        };
        Message::from_bytes(&frame).map_err(|it| ApiError::from_error(Problem::PEER_REFUSED, &it))
    }

    async fn find<T>(&mut self, pick: impl Fn(Message) -> Option<T>) -> Result<T, ApiError> {
        let search = async {
            loop {
                if let Some(found) = pick(self.next().await?) {
                    return Ok(found);
                }
            }
        };
        timeout(Timing::get().stall, search).await.map_err(|_| stalled())?
    }
}

async fn receive(stream: Option<&mut FrameReceiver>) -> Option<Vec<u8>> {
    stream?.receive().await.ok()?.map(Vec::from)
}

/// Keeps the dialler from replacing the connection: a host accepts one for each device.
struct Registration {
    identity: Arc<Identity>,
    tasks: Tasks,
    link: Link,
    connection: u64,
}

impl Registration {
    fn new(transfer: &Transfer<'_>, link: Link) -> Self {
        let (identity, tasks) = (Arc::clone(transfer.identity), transfer.node.tasks());
        let connection = session::register(&identity, link.peer(), Connection::Link(link.clone()));
        Self { identity, tasks, link, connection }
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        self.link.close(0, "the copy ended");
        let identity = Arc::clone(&self.identity);
        let (host, connection) = (self.link.peer(), self.connection);
        self.tasks.spawn(async move { session::end(&identity, host, connection).await });
    }
}

fn lost(is_new: bool, cause: &dyn std::fmt::Display) -> ApiError {
    let which = if is_new { "new" } else { "old" };
    let message = format!("cannot reach the {which} cloud peer: {cause}");
    ApiError::new(Problem::PEER_UNREACHABLE, message)
}

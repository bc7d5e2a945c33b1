//! Browsers that are devices: a WebSocket with a channel in it, by which both sides prove their
//! keys (`root/channel`). So it matters little which page opened it, and no token is asked for.
//!
//! Inside it the session is the one that pods have over QUIC, and so is linking. `wire` carries
//! their frames.

#[cfg(feature = "hosting")]
mod account;
pub(crate) mod forwarded;
mod relay;
mod space;
mod wire;

use crate::wire::{forbidden, upgrade_tracked, websocket};
use axum::body::Bytes;
use axum::extract::ws::{CloseFrame, Message as Packet};
use axum::http::request::Parts;
use axum::response::Response;
use forwarded::Socket;
use futures_util::{SinkExt, StreamExt};
use rhizome_channel::{
    ADDRESS_STREAM, Called, Channel, ChannelError, LINK_NAME, LINK_STREAM, MESSAGE_BYTES_MAX,
    REACH_STREAM, SESSION_STREAM,
};
use rhizome_channel::{HOSTS_STREAM, PRESENCE_STREAM, SPACE_PREFIX};
use rhizome_enroll::linking::{self, Dialer};
use rhizome_home::clock;
use rhizome_identity::{DeviceId, OtherProtocol, PROTOCOL, SigningKeys};
use rhizome_node::Node;
use rhizome_node::identity::Identity;
use rhizome_node::identity::actor::Backlog;
use rhizome_node::limits::{self, Metered};
use rhizome_node::peers::connection::{Connection, SocketConnection};
use rhizome_node::peers::handshakes::Handshakes;
use rhizome_node::peers::other_hosts;
use rhizome_node::peers::session::{self, FRAMES_AT_ONCE, OUTBOX_MAX};
use rhizome_node::peers::{addresses, last_seen, outdated, presence};
use rhizome_node::timing::Timing;
use rhizome_replica::Message;
use rhizome_signup::ACCOUNT_PREFIX;
use rhizome_signup::relay::RELAY_STREAM;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{Instant, MissedTickBehavior, interval, interval_at, timeout};
use tracing::instrument;
use wire::{News, SILENT_MAX, Wire};

/// How long the handshake may take.
const GREETING: Duration = Duration::from_secs(10);

/// How long linking may take: the code holds for two minutes, and somebody types.
const LINKED_WITHIN: Duration = Duration::from_secs(300);

/// How often the browser is asked whether it is still there, and told that the pod is.
const ASKED: Duration = Duration::from_secs(25);

/// The same for a newcomer, which dials again after 20 s without a word, and is told nothing while
/// somebody types.
const NEWCOMER_ASKED: Duration = Duration::from_secs(8);

/// How much a newcomer may say in all: its messages have a kilobyte or so, and anybody may be one.
const NEWCOMER_BYTES_MAX: u64 = 128 << 10;

/// How often it is told where the other devices are, if that changed.
const TOLD: Duration = Duration::from_secs(60);

/// The close code, which names the protocol: from 4000 for protocol 1, in the range that is free
/// for applications (RFC 6455, 7.4.2).
const CLOSED: u16 = 3999 + PROTOCOL as u16;

const OTHER_PROTOCOL: &str = "this page and the pod run different versions of Rhizome";

/// What somebody is told who had to make way.
const CROWDED: &str = "too many connections";

const UNAUTHENTICATED: &str = "device authentication failed";

/// Opens a WebSocket for a device that dials from `from`; its handshake counts among `greeted`.
pub async fn open(
    node: Node,
    from: IpAddr,
    greeted: &'static Handshakes,
    parts: &mut Parts,
) -> Response {
    match websocket(parts, MESSAGE_BYTES_MAX).await {
        Ok(upgrade) => upgrade_tracked(node.tasks(), upgrade, async move |mut socket| {
            run(&node, from, greeted, &mut socket).await;
        }),
        Err(why) => forbidden(&why),
    }
}

async fn run(node: &Node, from: IpAddr, greeted: &Handshakes, socket: &mut Socket) {
    let (reason, patience) = match receive(node, from, greeted, socket).await {
        Ok((identity, channel)) => {
            let (device, wire) = (channel.peer(), Wire::new(socket, channel));
            (serve(node, &identity, device, wire).await, SILENT_MAX)
        }
        // Nobody waits for a stranger who does not read.
        Err(reason) => (reason, Duration::ZERO),
    };
    if let Some(reason) = reason {
        let frame = CloseFrame { code: CLOSED, reason: reason.into() };
        // Whoever is gone need not hear it.
        let _ = timeout(patience, socket.send(Packet::Close(Some(frame)))).await;
    }
}

/// The identity that a caller comes for. Otherwise why it ends, if there is somebody to tell; a
/// newcomer has been linked by then.
async fn receive(
    node: &Node,
    from: IpAddr,
    greeted: &Handshakes,
    socket: &mut Socket,
) -> Result<(Arc<Identity>, Channel), Option<&'static str>> {
    let first = greeted.run(from, timeout(GREETING, packet(socket))).await.ok_or(CROWDED)?;
    let first = first.ok().flatten().ok_or(UNAUTHENTICATED)?;
    let called = Called::hear(&first, &clock::random()).map_err(|_| UNAUTHENTICATED)?;
    let owner = greeted.run(from, forwarded::owner(node, called.name(), from)).await;
    if let Some(owner) = owner.ok_or(CROWDED)?? {
        forwarded::relay(socket, first, &owner).await;
        return Err(None);
    }
    // The handshake of an outdated device goes on, so that the other devices can name it.
    match called.other_protocol() {
        Some(OtherProtocol::Older) if node.by_name(called.name()).is_some() => {}
        Some(_) => return Err(Some(OTHER_PROTOCOL)),
        None => {}
    }
    let proven =
        greeted.run(from, timeout(GREETING, greet(node, called, socket))).await.ok_or(CROWDED)?;
    let (name, channel) = proven.ok().flatten().ok_or(UNAUTHENTICATED)?;
    let channel = match channel {
        Ok(channel) => channel,
        Err(ChannelError::Protocol { device, .. }) => {
            outdated::note_refused(node, &name, device).await;
            return Err(Some(OTHER_PROTOCOL));
        }
        Err(_) => return Err(Some(UNAUTHENTICATED)),
    };
    if name == LINK_NAME {
        // It has proven nothing yet, so its handshake goes on.
        let wire = Wire::new(socket, channel).hearing(NEWCOMER_BYTES_MAX);
        let wire = wire.metered(limits::address_meter(node, from));
        let linking = timeout(LINKED_WITHIN, link_newcomer(node, from, wire));
        return Err(greeted.run(from, linking).await.ok_or(CROWDED)?.ok().flatten());
    }
    if name.starts_with(SPACE_PREFIX) {
        let conversation = space::converse(node, &name, from, socket, channel);
        greeted.run(from, conversation).await.ok_or(CROWDED)?;
        return Err(None);
    }
    #[cfg(feature = "hosting")]
    if name.starts_with(ACCOUNT_PREFIX) {
        let conversation = account::converse(node, &name, from, socket, channel);
        let _ = greeted.run(from, timeout(account::TIMEOUT, conversation)).await.ok_or(CROWDED)?;
        return Err(None);
    }
    let home = node.by_name(&name).ok_or(None)?;
    if limits::refuses(node, &home) {
        return Err(Some(limits::OUT_OF_MEMORY));
    }
    Ok((node.open(&home).map_err(|_| "identity is not available")?, channel))
}

/// Both sides prove who they are. Returns what was asked for.
async fn greet(
    node: &Node,
    called: Called,
    socket: &mut Socket,
) -> Option<(String, Result<Channel, ChannelError>)> {
    let name = called.name().to_owned();
    let keys = match name.as_str() {
        // Any page may call so, and would know this computer again by a key that stays. A newcomer
        // expects none: the code proves who answers.
        LINK_NAME => SigningKeys::from_secret(clock::random()),
        // Only a host's transport key is public.
        name if name.starts_with(ACCOUNT_PREFIX) && node.options().host => {
            SigningKeys::from_secret(*node.transport().secret())
        }
        name => {
            node.by_name(name.strip_prefix(SPACE_PREFIX).unwrap_or(name))?
                .keys()
                .ok()?
                .device
                .signing
        }
    };
    let (answered, answer) = called.answer(&keys);
    socket.send(Packet::Binary(answer.into())).await.ok()?;
    Some((name, answered.finish(&packet(socket).await?)))
}

/// The next message with bytes.
async fn packet(socket: &mut Socket) -> Option<Bytes> {
    loop {
        match socket.next().await?.ok()? {
            Packet::Binary(bytes) => return Some(bytes),
            Packet::Close(_) => return None,
            Packet::Text(_) | Packet::Ping(_) | Packet::Pong(_) => {}
        }
    }
}

/// Carries the session of a device until it ends.
#[instrument(level = "error", name = "session", parent = identity.handle.span(), skip_all,
    fields(peer = %device.short()))]
async fn serve(
    node: &Node,
    identity: &Arc<Identity>,
    device: DeviceId,
    wire: Wire<'_>,
) -> Option<&'static str> {
    let line = SocketConnection::default();
    let socket = Connection::Socket(line.clone());
    let connection = session::register(identity, device, socket.clone());
    let metered = Metered::start(node, identity, (device, connection), socket);
    let wire = wire.metered(metered.as_ref().map(Metered::meter));
    let stranger = session::part_from_stranger(Arc::clone(identity), device, connection);
    let stranger = node.tasks().spawn(stranger);
    let (outbox, queue) = mpsc::channel(OUTBOX_MAX);
    let backlog = limits::backlog(node, identity, connection);
    let reason = match identity.handle.peer_up(device, connection, outbox, backlog.clone()).await {
        Ok(()) => {
            node.tasks().spawn(last_seen::note_come(node.clone(), Arc::clone(identity), device));
            Timing::get().delay_hello(line.asked_to_close()).await;
            carry(node, identity, (device, connection), &line, wire, (queue, backlog)).await
        }
        Err(_) => None,
    };
    stranger.abort();
    line.ended();
    session::end(identity, device, connection).await;
    reason
}

/// Says what the identity queues, and hands it what is heard. Returns why it ends, if there is
/// somebody to tell.
async fn carry(
    node: &Node,
    identity: &Arc<Identity>,
    (device, connection): (DeviceId, u64),
    line: &SocketConnection,
    mut wire: Wire<'_>,
    (mut queue, backlog): (mpsc::Receiver<Message>, Option<Backlog>),
) -> Option<&'static str> {
    let (mut told, mut telling) = (Told::default(), interval(TOLD));
    let (mut batch, mut keepalive) = (Vec::new(), interval(ASKED));
    keepalive.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut present = presence::Outbox::new(identity, device);
    let mut relay = relay::Relay::default();
    // Before the session: a browser hangs up as soon as it learns that this host was removed.
    told.send_hosts(identity, device, &mut wire).await?;
    loop {
        tokio::select! {
            biased;
            why = line.asked_to_close() => {
                // What was said before is heard: a removed device is shown why.
                batch.extend(std::iter::from_fn(|| queue.try_recv().ok()));
                say_all(&mut wire, &mut batch)?;
                wire.flush().await?;
                return Some(why);
            }
            count = queue.recv_many(&mut batch, FRAMES_AT_ONCE), if wire.is_idle() => {
                if count == 0 {
                    wire.flush().await?;
                    return None;
                }
                if let Some(backlog) = &backlog {
                    batch.iter().for_each(|message| backlog.take(message));
                }
                say_all(&mut wire, &mut batch)?;
            }
            _ = telling.tick() => told.refresh(node, identity, device, &mut wire).await?,
            () = line.asked_to_refresh() => told.refresh(node, identity, device, &mut wire).await?,
            () = present.ready(), if wire.is_idle() => {
                for frame in present.take(identity).await {
                    wire.say(PRESENCE_STREAM, &frame)?;
                }
            }
            Some(frame) = relay.next(), if wire.is_idle() => wire.say(RELAY_STREAM, &frame)?,
            news = wire.next() => match news? {
                News::Frame(SESSION_STREAM | REACH_STREAM, frame) => {
                    let passed = pass_on(node, identity, (device, connection), line, &frame);
                    if let Err(why) = passed.await {
                        return why;
                    }
                }
                News::Frame(PRESENCE_STREAM, frame) => {
                    presence::receive(identity, device, frame).await;
                }
                News::Frame(HOSTS_STREAM, frame) => {
                    other_hosts::receive_from_browser(identity, device, &frame).await;
                }
                News::Frame(RELAY_STREAM, frame) => {
                    relay.receive(node, identity, device, &frame).await;
                }
                _ => {}
            },
            // Last: who is called silent has said nothing that is still unread.
            _ = keepalive.tick() => wire.keep_alive()?,
        }
    }
}

/// The addresses and host records that a browser has been sent.
#[derive(Default)]
struct Told {
    addresses: Option<Vec<u8>>,
    hosts: Vec<Vec<u8>>,
}

impl Told {
    /// Sends what has changed.
    async fn refresh(
        &mut self,
        node: &Node,
        identity: &Identity,
        device: DeviceId,
        wire: &mut Wire<'_>,
    ) -> Option<()> {
        let now = addresses::told_addresses(node, identity, device).await;
        if let Some(addresses) = now.as_ref().filter(|_| now != self.addresses) {
            wire.say(ADDRESS_STREAM, addresses)?;
        }
        self.addresses = now;
        self.send_hosts(identity, device, wire).await
    }

    async fn send_hosts(
        &mut self,
        identity: &Identity,
        device: DeviceId,
        wire: &mut Wire<'_>,
    ) -> Option<()> {
        let records = other_hosts::for_browser(identity, device).await;
        let now = Vec::from_iter(records.iter().map(|record| record.to_vec()));
        for record in now.iter().rev().filter(|record| !self.hosts.contains(record)) {
            wire.say(HOSTS_STREAM, record)?;
        }
        self.hosts = now;
        Some(())
    }
}

/// Hands a message to the identity. An error ends the session, for a reason that may be told.
async fn pass_on(
    node: &Node,
    identity: &Arc<Identity>,
    (device, connection): (DeviceId, u64),
    line: &SocketConnection,
    frame: &[u8],
) -> Result<(), Option<&'static str>> {
    let message = Message::from_bytes(frame).map_err(|error| {
        tracing::warn!(peer = %device.short(), %error, "malformed message");
        Some("protocol violation")
    })?;
    let sized = (&message, frame.len());
    let is_admitted = tokio::select! {
        biased;
        is_admitted = limits::admit_message(node, identity, connection, sized) => is_admitted,
        _ = line.asked_to_close() => false,
    };
    if is_admitted && session::takes(node, identity, device, sized).await {
        identity.handle.peer_said(device, connection, message).await.map_err(|_| None)?;
    }
    Ok(())
}

fn say_all(wire: &mut Wire<'_>, batch: &mut Vec<Message>) -> Option<()> {
    for message in batch.drain(..) {
        let is_reach = matches!(message, Message::Reach { .. });
        let stream = if is_reach { REACH_STREAM } else { SESSION_STREAM };
        match message.to_bytes() {
            Ok(frame) => wire.say(stream, &frame)?,
            Err(error) => tracing::error!(%error, "cannot send a message"),
        }
    }
    Some(())
}

/// Carries what a newcomer and the one who lets it in say.
async fn link_newcomer(node: &Node, address: IpAddr, mut wire: Wire<'_>) -> Option<&'static str> {
    let (answers, mut queue) = mpsc::channel(OUTBOX_MAX);
    let dialer = Dialer { address, answers };
    let mut asking = interval_at(Instant::now() + NEWCOMER_ASKED, NEWCOMER_ASKED);
    loop {
        tokio::select! {
            biased;
            answer = queue.recv(), if wire.is_idle() => wire.say(LINK_STREAM, &answer?)?,
            _ = asking.tick() => wire.keep_alive()?,
            news = wire.next() => {
                let News::Frame(_, frame) = news? else { continue };
                if !linking::said(node, &dialer, frame).await {
                    // The refusal that was just queued is its answer.
                    wire.say(LINK_STREAM, &queue.recv().await?)?;
                    wire.flush().await?;
                    return Some("no link code is active");
                }
            }
        }
    }
}

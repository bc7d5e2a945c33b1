//! The session with one device: its frames are read and written for as long as the link lives.
//!
//! Per device the newest connection counts. Nothing is noted of whoever does not belong to the
//! identity.

use crate::Node;
use crate::checkpoint_sync;
use crate::identity::Identity;
use crate::identity::repair;
use crate::limits::{self, Metered};
use crate::order::voters;
use crate::peers::addresses::{hear_addresses, tell_addresses, tell_all};
use crate::peers::connection::Connection;
use crate::peers::feature_streams::FeatureStreams;
use crate::peers::inflow::Inflow;
use crate::peers::last_seen::{self, Missed};
use crate::peers::run_verifier::RunVerifier;
use crate::peers::side_streams::{self, SideStreams};
use crate::peers::{
    BLOCKS_STREAM, HOSTS_STREAM, ORDER_STREAM, dial, is_live, other_hosts, presence,
};
use crate::quota::{duplicate_bytes, oversized_set};
use crate::timing::Timing;
use rhizome_channel::{ADDRESS_STREAM, PRESENCE_STREAM, REACH_STREAM, SESSION_STREAM};
use rhizome_home::clock::Moment;
use rhizome_identity::DeviceId;
use rhizome_net::{FrameReceiver, FrameSender, Link, LinkError};
use rhizome_replica::{CloseReason, Message, Replica};
use std::ops::ControlFlow::{self, Break, Continue};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinHandle;
use tracing::{Instrument, instrument};

/// Most messages that wait for a slow connection before it is closed.
pub const OUTBOX_MAX: usize = 8192;

/// Most frames put into one write.
pub const FRAMES_AT_ONCE: usize = 64;

/// Most short streams of one kind that are read at once on a link: each may hold an unfinished
/// frame, and those that wait hold no more than the link's window.
const READ_AT_ONCE_MAX: usize = 8;

/// Most links of a tenant, those of strangers included: each costs its host memory.
const TENANT_LINKS_MAX: usize = 64;

/// With this code a device closes a link to one that it does not know.
const NOT_ADMITTED: u32 = 3;

/// With this one it closes them while it has no room for what it is sent.
const NO_ROOM: u32 = 4;

/// With this one it closes them while its copy of the identity does not open.
pub const NOT_OPENED: u32 = 5;

/// How long whoever ended a session is given to say why, before the link is closed for it.
const LAST_WORD: Duration = Duration::from_millis(250);

/// How long a removed device is given to read why.
const GOODBYE: Duration = Duration::from_secs(5);

/// How long a device may stay that does not belong to the identity: by then it has shown the record
/// that lets it in.
const ADMITTED_WITHIN: Duration = Duration::from_secs(60);

/// How long a device that is there takes to acknowledge something, and how often it is looked.
const ANSWERED_WITHIN: Duration = Duration::from_secs(2);
const LOOK_PAUSE: Duration = Duration::from_millis(20);

/// Closes a link. From here on nothing is heard over it; whoever was removed still hears why.
pub fn close(identity: &Identity, device: &DeviceId, connection: u64, reason: CloseReason) {
    if let Some(link) = identity.connections().remove(device, connection) {
        tracing::info!(peer = %device.short(), ?reason, "closing a connection");
        match reason {
            CloseReason::NotAdmitted => {
                link.close(NOT_ADMITTED, "device does not belong to the identity");
            }
            CloseReason::Anew if identity.handle.store.is_full() => {
                link.close(NO_ROOM, "out of storage space");
            }
            CloseReason::Anew => link.close(0, "restarting the session"),
            CloseReason::Misbehaved => link.close(2, "protocol violation"),
            CloseReason::Revoked => {
                identity.tasks().spawn(async move {
                    // It hangs up once it has read what was sent.
                    let _ = tokio::time::timeout(GOODBYE, link.closed()).await;
                    link.close(2, "device was removed");
                });
            }
        }
    }
    identity.wake.notify_one();
}

/// Closes the links over which nobody answers just now, `but` one. That to a device which was
/// switched off lasts for a minute otherwise, and who is there is dialled again.
pub async fn part_from_silent(node: &Node, identity: &Arc<Identity>, but: DeviceId) {
    let heard = |(device, (connection, line)): (&DeviceId, &(u64, Connection))| {
        line.link()
            .filter(|_| *device != but)
            .map(|link| (*device, *connection, link.clone(), link.received_bytes()))
    };
    let mut silent: Vec<_> = identity.links().iter().filter_map(heard).collect();
    tell_all(node, identity);
    let since = Instant::now();
    while !silent.is_empty() && since.elapsed() < ANSWERED_WITHIN {
        tokio::time::sleep(LOOK_PAUSE).await;
        silent.retain(|(.., link, bytes)| link.received_bytes() == *bytes);
    }
    for (device, connection, ..) in silent {
        close(identity, &device, connection, CloseReason::Anew);
    }
}

/// Whether this connection of a device still counts, and the device belongs to the identity.
struct Standing {
    connection: u64,
    live: bool,
}

impl Standing {
    async fn holds(&mut self, identity: &Identity, device: DeviceId) -> bool {
        if identity.connections().id(&device) != Some(self.connection) {
            return false;
        }
        if !self.live {
            // Whoever is removed later loses the link.
            self.live = is_live(identity, device).await;
        }
        self.live
    }

    /// The same; where not, the link is closed. Its reader would keep it, and the identity, for as
    /// long as a stranger likes.
    async fn holds_or_parts(&mut self, identity: &Identity, device: DeviceId) -> bool {
        let holds = self.holds(identity, device).await;
        if !holds {
            close(identity, &device, self.connection, CloseReason::NotAdmitted);
        }
        holds
    }
}

/// Notes the connection of a device, which counts from now on. Returns its number.
pub fn register(identity: &Identity, device: DeviceId, line: Connection) -> u64 {
    voters::note_link(identity);
    identity.connections().insert(device, line)
}

/// Carries the session over a link until it ends.
#[instrument(level = "error", name = "session", parent = &identity.handle.span, skip_all,
    fields(peer = %link.peer().short()))]
pub async fn serve(node: Node, identity: Arc<Identity>, link: Link, dialled: bool) {
    let (device, begun, tasks) = (link.peer(), Moment::now(), node.tasks());
    let line = Connection::Link(link.clone());
    let connection = register(&identity, device, line.clone());
    let _metered = Metered::start(&node, &identity, (device, connection), line);
    tasks.spawn(tell_addresses(node.clone(), Arc::clone(&identity), link.clone()));
    let watch = tasks.spawn(dial::watch(Arc::downgrade(&identity), link.clone()));
    let mut session = !dialled || open_session(&node, &identity, &link, connection).await;
    let stranger = tasks.spawn(part_from_stranger(Arc::clone(&identity), device, connection));
    let mut standing = Standing { connection, live: false };
    let [mut hearing, mut blocks, mut reach, mut present] = [(); 4].map(|()| tasks.spawn(async {}));
    let relay = tasks.spawn(presence::write(Arc::clone(&identity), link.clone()));
    let [calls, hosts] = [(); 2].map(|()| Arc::new(Semaphore::new(READ_AT_ONCE_MAX)));
    let (mut has_begun, mut features) = (dialled, FeatureStreams::default());
    let mut why = if session { None } else { link.ended() };
    while session {
        match link.accept_stream().await {
            // One only: each may hold an unfinished frame.
            Ok((SESSION_STREAM, sender, receiver)) if !has_begun => {
                has_begun = true;
                accept_session(&node, &identity, &link, connection, (sender, receiver)).await;
            }
            Ok((ORDER_STREAM, sender, receiver)) => {
                if standing.holds(&identity, device).await {
                    let (identity, call) = (Arc::clone(&identity), (sender, receiver));
                    tasks.spawn(crate::order::answer(identity, device, call, Arc::clone(&calls)));
                }
            }
            Ok((kind @ (BLOCKS_STREAM | REACH_STREAM), _, receiver)) => {
                if standing.holds(&identity, device).await {
                    let (identity, from) = (Arc::clone(&identity), (device, connection));
                    let read = side_streams::read(node.clone(), identity, from, (kind, receiver));
                    let reading = if kind == BLOCKS_STREAM { &mut blocks } else { &mut reach };
                    std::mem::replace(reading, tasks.spawn(read.in_current_span())).abort();
                }
            }
            Ok((PRESENCE_STREAM, _, receiver)) if standing.holds(&identity, device).await => {
                let read = presence::read(Arc::clone(&identity), device, receiver);
                std::mem::replace(&mut present, tasks.spawn(read)).abort();
            }
            Ok((ADDRESS_STREAM, _, receiver)) if !identity.hosted => {
                // What was told before counts no more; one at a time bounds what a stranger costs.
                hearing.abort();
                let heard = hear_addresses(Arc::clone(&identity), link.clone(), receiver);
                hearing = tasks.spawn(heard.in_current_span());
            }
            Ok((ADDRESS_STREAM, ..)) => {}
            Ok((HOSTS_STREAM, sender, receiver)) => {
                if standing.holds(&identity, device).await {
                    let (identity, told) = (Arc::clone(&identity), (sender, receiver));
                    tasks.spawn(other_hosts::hear(identity, device, told, Arc::clone(&hosts)));
                }
            }
            // A new device asks before its session has introduced it.
            Ok((checkpoint_sync::STREAM, ..)) if !standing.holds(&identity, device).await => {}
            Ok(_) if !standing.holds_or_parts(&identity, device).await => session = false,
            Ok(stream) => features.serve(&node, &identity, device, stream),
            Err(error) => {
                tracing::debug!(%error, "connection ended");
                why = Some(error);
                session = false;
            }
        }
    }
    [hearing, blocks, reach, present, relay, stranger, watch].iter().for_each(JoinHandle::abort);
    part(&identity, (device, connection), why, (dialled, begun)).await;
}

/// Starts the session on a connection that this device dialled. Returns whether that succeeded.
async fn open_session(node: &Node, identity: &Arc<Identity>, link: &Link, connection: u64) -> bool {
    checkpoint_sync::before_session(node, identity, link, true).await;
    let Ok(stream) = link.open(SESSION_STREAM).await else { return false };
    begin(node, identity, link, connection, stream).await;
    let identity = Arc::clone(identity);
    node.tasks().spawn(async move { voters::plan_voters(&identity).await });
    true
}

/// Starts the session on a connection that the peer dialled.
async fn accept_session(
    node: &Node,
    identity: &Arc<Identity>,
    link: &Link,
    connection: u64,
    stream: (FrameSender, FrameReceiver),
) {
    checkpoint_sync::before_session(node, identity, link, false).await;
    begin(node, identity, link, connection, stream).await;
    node.tasks().spawn(voters::plan_in_place_of(Arc::clone(identity), link.peer()));
}

/// Ends the session of a link, and notes why that ended.
async fn part(
    identity: &Arc<Identity>,
    (device, connection): (DeviceId, u64),
    why: Option<LinkError>,
    (dialled, begun): (bool, Moment),
) {
    // Strangers who dial are not noted: there may be any number.
    match why.as_ref().and_then(told_why).filter(|_| dialled) {
        Some(missed) => identity.missed().insert(device, missed),
        None => identity.missed().remove(&device),
    };
    if last_seen::has_outslept_links(begun) {
        return forget(identity, device, connection).await;
    }
    end(identity, device, connection).await;
    if matches!(why, Some(LinkError::Silent)) && is_live(identity, device).await {
        last_seen::fell_silent(identity, device);
    }
}

/// What keeps the other device from taking part, if it closed the link for that.
pub fn told_why(error: &LinkError) -> Option<Missed> {
    let LinkError::ClosedByPeer { code, .. } = error else { return None };
    match u32::try_from(*code) {
        Ok(NOT_ADMITTED) => Some(Missed::estranged()),
        Ok(NO_ROOM) => Some(Missed::full()),
        Ok(limits::OUT_OF_MEMORY_CODE) => Some(Missed::out_of_memory()),
        Ok(NOT_OPENED) => Some(Missed::unopened()),
        _ => None,
    }
}

/// Closes a connection if who is at its other end does not turn out to be a device of the identity,
/// or if too many wait for that, or are connected to a host.
pub async fn part_from_stranger(identity: Arc<Identity>, device: DeviceId, connection: u64) {
    if identity.hosted && identity.connections().count() > TENANT_LINKS_MAX {
        return close(&identity, &device, connection, CloseReason::Anew);
    }
    if is_live(&identity, device).await {
        return;
    }
    if let Ok(_one) = identity.strangers.try_acquire() {
        let known = move |replica: &Replica| replica.control().state().is_live(&device);
        let known = identity.handle.until(known);
        if tokio::time::timeout(ADMITTED_WITHIN, known).await.is_ok() {
            return;
        }
    }
    close(&identity, &device, connection, CloseReason::NotAdmitted);
}

async fn begin(
    node: &Node,
    identity: &Arc<Identity>,
    link: &Link,
    connection: u64,
    (sender, receiver): (FrameSender, FrameReceiver),
) {
    let (device, (outbox, queue)) = (link.peer(), mpsc::channel(OUTBOX_MAX));
    let backlog = limits::backlog(node, identity, connection);
    let beside = SideStreams::over(node, link.clone(), identity.tasks(), backlog.clone());
    identity.tasks().spawn(write_frames(link.clone(), sender, beside, queue).in_current_span());
    if identity.handle.peer_up(device, connection, outbox, backlog).await.is_ok() {
        let reading = read_frames(node.clone(), Arc::clone(identity), device, connection, receiver);
        identity.tasks().spawn(reading.in_current_span());
        identity.tasks().spawn(last_seen::note_come(node.clone(), Arc::clone(identity), device));
        if identity.is_damaged() {
            repair::heal_on_link(identity);
        } else {
            repair::scrub(identity);
        }
    }
}

async fn write_frames(
    link: Link,
    mut sender: FrameSender,
    mut beside: SideStreams,
    mut queue: mpsc::Receiver<Message>,
) {
    Timing::get().delay_hello(link.closed()).await;
    let mut batch = Vec::new();
    while queue.recv_many(&mut batch, FRAMES_AT_ONCE).await > 0 {
        let mut frames = Vec::with_capacity(batch.len());
        for message in batch.drain(..) {
            match message {
                Message::Blocks { .. } => {
                    if !beside.send_blocks(message) {
                        return;
                    }
                }
                Message::Reach { .. } => beside.send_reach(message),
                _ => {
                    beside.backlog.iter().for_each(|backlog| backlog.take(&message));
                    match message.to_bytes() {
                        Ok(frame) => frames.push(frame),
                        Err(error) => tracing::error!(%error, "cannot send a message"),
                    }
                }
            }
        }
        if sender.send_many(&frames).await.is_err() || sender.flush().await.is_err() {
            return;
        }
    }
    // What was said is heard before the stream ends.
    let _ = sender.finish().await;
}

/// Whether the replica gets a message. A host refuses what exceeds the quota, and a pod answers
/// requests for evicted blocks itself.
pub async fn takes(
    node: &Node,
    identity: &Arc<Identity>,
    device: DeviceId,
    (message, bytes): (&Message, usize),
) -> bool {
    if let Message::Damaged { parts } = message
        && !identity.hosted
        && !parts.is_empty()
        && is_live(identity, device).await
    {
        crate::file_cache::repairs::note_request(identity, device, parts);
    }
    if let Message::Run { run } = message {
        crate::identity::copied::inspect(identity, run).await;
    }
    if Box::pin(crate::file_cache::supply::intercept(identity, device, message)).await {
        return false;
    }
    let has_cache = identity.hosted && matches!(message, Message::Declined { .. });
    if has_cache && is_live(identity, device).await {
        crate::collection::sole_copies::note_cache(identity, &device);
    }
    if identity.quota.is_none() && !(identity.hosted && may_cost_much(message, bytes)) {
        return true;
    }
    // To ask the actor also keeps a tenant to one such message of a stream in each batch.
    let is_live = is_live(identity, device).await;
    let Some(quota) = &identity.quota else { return true };
    if !is_live {
        // Nothing of it is stored but records that the identity signed.
        return !matches!(message, Message::Control { .. }) || quota.takes_records();
    }
    if let Some(set) = oversized_set(identity, quota, message) {
        if quota.note_declined() {
            tell_all(node, identity);
        }
        // The device then offers its other sets. The actor may have ended before its links did.
        let _ = identity.handle.send_to(device, Message::Declined { pins: vec![set] }).await;
        return false;
    }
    let duplicates = duplicate_bytes(&identity.handle, message).await;
    let fit = quota.fit(message, bytes.saturating_sub(duplicates));
    if fit.is_news {
        tell_all(node, identity);
    }
    if !fit.is_heard && matches!(message, Message::Run { .. }) {
        // The actor may have ended before its links did.
        let _ = identity.handle.no_room().await;
    }
    fit.is_heard
}

/// Whether a message of so many bytes, or the answer to it, may take much memory.
const fn may_cost_much(message: &Message, bytes: usize) -> bool {
    use Message::{Damaged, Hello, Introduce, Refused, Want};
    bytes > 64 << 10
        || matches!(message, Message::WantReleases { .. } | Message::Compare | Message::Sets(_))
        || matches!(message, Hello(_) | Introduce | Want { .. } | Refused { .. } | Damaged { .. })
}

/// Brings one message to the replica. `false`: no more is heard over this connection.
pub(super) async fn hear_frame(
    node: &Node,
    identity: &Arc<Identity>,
    (device, connection): (DeviceId, u64),
    verifier: &mut RunVerifier,
    frame: &[u8],
) -> bool {
    match screen_frame(node, identity, (device, connection), frame).await {
        Continue(Some(message)) => {
            verifier.deliver(identity, (device, connection), message).await.is_ok()
        }
        screened => screened.is_continue(),
    }
}

/// Decodes a frame and applies the limits and the quota. Returns the message if the replica is to
/// get it, and `Break` if the session has ended.
pub(super) async fn screen_frame(
    node: &Node,
    identity: &Arc<Identity>,
    (device, connection): (DeviceId, u64),
    frame: &[u8],
) -> ControlFlow<(), Option<Message>> {
    match Message::from_bytes(frame) {
        Ok(message) => {
            let sized = (&message, frame.len());
            if !limits::admit_message(node, identity, connection, sized).await {
                return Break(());
            }
            Continue(takes(node, identity, device, sized).await.then_some(message))
        }
        Err(error) => {
            tracing::warn!(peer = %device.short(), %error, "malformed message");
            close(identity, &device, connection, CloseReason::Misbehaved);
            Break(())
        }
    }
}

async fn read_frames(
    node: Node,
    identity: Arc<Identity>,
    device: DeviceId,
    connection: u64,
    mut receiver: FrameReceiver,
) {
    // A stranger keeps nobody waiting.
    let unheeded = Inflow::default();
    let inflow = if is_live(&identity, device).await { &identity.inflow } else { &unheeded };
    let mut verifier = RunVerifier::default();
    while let Ok(Some(frame)) = inflow.receive(&mut receiver).await {
        if !hear_frame(&node, &identity, (device, connection), &mut verifier, &frame).await {
            return;
        }
    }
    // The other side has said its last word. It may close the link itself, and say why.
    let ended = identity.links().get(&device).cloned();
    if let Some((_, link)) = ended.filter(|(current, _)| *current == connection) {
        let _ = tokio::time::timeout(LAST_WORD, link.closed()).await;
        link.close(0, "the session ended");
    }
}

/// A connection has ended, over which a device was heard until now.
pub async fn end(identity: &Arc<Identity>, device: DeviceId, connection: u64) {
    identity.connections().remove(&device, connection);
    if !identity.hosted {
        last_seen::note_relayed(identity).await;
    }
    forget(identity, device, connection).await;
    if is_live(identity, device).await {
        last_seen::write(identity, &[device]);
    }
}

/// A connection has ended.
async fn forget(identity: &Identity, device: DeviceId, connection: u64) {
    identity.connections().remove(&device, connection);
    // The actor may have ended before its links did.
    let _ = identity.handle.peer_down(device, connection).await;
    if is_live(identity, device).await {
        identity.wake.notify_one();
    }
}

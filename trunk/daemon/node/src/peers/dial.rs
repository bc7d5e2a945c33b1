//! Reaching the other devices of an identity: whoever is missing is dialled, again and again.
//!
//! All that are missing are tried at once, and all addresses of each: most devices sleep most of
//! the time, and one that is there must not wait for those that are not. Hosted identities are
//! never dialled for: their devices come to us. What is said over a link is [`crate::peers`]'.

use crate::Node;
use crate::identity::Identity;
use crate::peers::dialer::{Dial, DialError};
use crate::peers::last_seen::{Instead, Missed};
use crate::peers::{punch, session, successor};
use crate::timing::Backoff;
use futures_util::stream::{FuturesUnordered, StreamExt};
use rhizome_channel::server_name;
use rhizome_home::addresses_of;
use rhizome_home::clock;
use rhizome_identity::{DeviceId, DeviceKeys, IdentityId};
use rhizome_net::{Carrier, Expect, Link};
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};
use tokio::task::{AbortHandle, JoinError, JoinSet};

/// Bounds of the pause between two tries to reach a device: soon after a network comes back, and
/// seldom enough for a device that is gone for days.
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(20);

/// The longest pause while a cloud peer is reached, which passes everything on: each try costs some
/// 13 kB. Whoever starts, or is seen in the local network, does not wait for it, nor a voter that
/// is missed.
const PAUSE_BESIDE_HOST_MAX: Duration = Duration::from_secs(300);

/// How often a connected space is checked without a reason. A pod can have hundreds, and frequent
/// checks would keep its thread pool from shrinking.
const SPACE_IDLE_PAUSE: Duration = Duration::from_secs(600);

/// How long a device that was removed waits before it asks others again: a removal is undone only
/// where two were written at once.
const REMOVED_PAUSE: Duration = Duration::from_secs(600);

/// By how much the device with the greater id waits after a link ended: when both dial at once,
/// each takes the other's link for the newer one and closes its own.
const LATER: Duration = Duration::from_millis(200);

/// Most devices dialled at once: more than a person has, and few enough for a router at home.
const DIALLED_MAX: usize = 32;

/// The pause before each hole punching attempt. It gives LAN addresses a head start.
const PUNCH_PAUSE: Duration = Duration::from_secs(1);

/// Bounds of the pause between two attempts to replace a tunnel with UDP.
const UDP_RETRY_MIN: Duration = Duration::from_secs(5);
const UDP_RETRY_MAX: Duration = Duration::from_secs(300);

/// A link that lasted this long was a good one, whyever it ended.
const STEADY: Duration = Duration::from_secs(60);

/// So many links may end early before pauses grow: a device that restarts, two that dial at once.
const BRIEF_LINKS: u32 = 3;

/// The longest time from one connection to the next, if it synced events and closed normally.
const PAUSE_AFTER_PROGRESS_MAX: Duration = Duration::from_secs(1);

/// When a device may be tried again.
struct Pause {
    until: Instant,
    /// How long it lasts while no try succeeds.
    backoff: Backoff,
    /// When the last link began.
    linked: Option<Instant>,
    /// How many links in a row ended early: the other one answers, and does not want us (yet).
    brief: u32,
    /// The most events that both devices held at a normal close.
    shared_events: u64,
}

impl Pause {
    fn new(until: Instant) -> Self {
        let backoff = Backoff::new(2 * PAUSE_MIN, PAUSE_MAX);
        Self { until, backoff, linked: None, brief: 0, shared_events: 0 }
    }

    /// A try failed.
    fn failed(&mut self, now: Instant, length_max: Duration) {
        self.backoff.set_max(length_max);
        self.until = now + jittered(self.backoff.step());
    }

    /// A link begins: how soon another one may, should this one end at once.
    fn linked(&mut self, now: Instant) {
        let early = self.linked.replace(now).is_some_and(|last| now - last < STEADY);
        self.brief = if early { self.brief.saturating_add(1) } else { 0 };
        self.backoff.reset();
        self.until = now + LATER;
        if self.brief > BRIEF_LINKS {
            let length = PAUSE_MIN * 2_u32.saturating_pow(self.brief.min(16));
            self.until = self.until.max(now + jittered(length.min(PAUSE_MAX)));
        }
    }

    /// A connection closed normally. If it made progress, the peer is not rejecting this device.
    fn closed(&mut self, shared_events: u64) {
        if let Some(linked) = self.linked.filter(|_| shared_events > self.shared_events) {
            self.shared_events = shared_events;
            // Any lower, and `woken` would lift the pause altogether.
            self.brief = self.brief.min(BRIEF_LINKS + 1);
            self.until = self.until.min(linked + jittered(PAUSE_AFTER_PROGRESS_MAX));
        }
    }

    /// Something changed: an address is known, a link ended, the network is another.
    fn woken(&mut self, now: Instant, turn: Duration) {
        self.backoff.reset();
        let pause = if self.brief <= BRIEF_LINKS { turn } else { PAUSE_MAX };
        self.until = self.until.min(now + pause);
    }
}

/// A try under way.
struct Dialled {
    /// The addresses that were known when it began.
    addresses: Vec<String>,
    dial: AbortHandle,
}

impl Dialled {
    /// Ends a try that knows other addresses than those known now.
    fn is_current(&self, identity: &Identity, device: &DeviceId) -> bool {
        let current = self.addresses == addresses_known(identity, device);
        if !current {
            self.dial.abort();
        }
        current
    }
}

fn addresses_known(identity: &Identity, device: &DeviceId) -> Vec<String> {
    identity.home.meta().map(|meta| addresses_of(&meta, device)).unwrap_or_default()
}

/// Keeps every device whose address is known connected.
pub async fn keep_connected(node: Node, identity: Arc<Identity>) {
    let mut pauses: BTreeMap<DeviceId, Pause> = BTreeMap::new();
    let mut dialled: BTreeMap<DeviceId, Dialled> = BTreeMap::new();
    let (mut dials, mut sessions) = (JoinSet::new(), FuturesUnordered::new());
    let (mut is_fresh, mut heard_removed, mut generation) = (true, None, None);
    let mut meeting = JoinSet::new();
    loop {
        if identity.handle.ask.is_closed() || node.is_stopping() {
            return;
        }
        let rests = rests(&node, &identity, &mut heard_removed).await;
        // Whom it has dialled, it still hears out.
        if rests && dialled.is_empty() {
            let _ = tokio::time::timeout(PAUSE_MAX, identity.wake.notified()).await;
            continue;
        }
        // A compaction restarts all sessions, which is no reason to back off.
        let before = generation.replace(identity.handle.store.renewed().start().generation);
        pauses.retain(|_, _| before == generation);
        let mut next = if identity.is_space() { SPACE_IDLE_PAUSE } else { PAUSE_MAX };
        for device in missing(&identity).await.into_iter().filter(|_| !rests) {
            let now = Instant::now();
            // Who has just started is awaited by nobody yet, and dials at once.
            let turn = if is_fresh { Duration::ZERO } else { turn(&identity, &device) };
            let pause = pauses.entry(device).or_insert_with(|| Pause::new(now + turn));
            if pause.until > now {
                next = next.min(pause.until - now);
            } else if dialled.len() < DIALLED_MAX && !dialled.contains_key(&device) {
                let addresses = addresses_known(&identity, &device);
                let (node, identity, at) = (node.clone(), Arc::clone(&identity), addresses.clone());
                let dial = async move { (device, dial(&node, &identity, device, at).await) };
                dialled.insert(device, Dialled { addresses, dial: dials.spawn(dial) });
            }
        }
        is_fresh = false;
        tokio::select! {
            () = tokio::time::sleep(next) => {}
            Some(tried) = dials.join_next() => {
                // One that was given up must not keep the others from being waited for.
                let Ok((device, link)) = tried else { continue };
                dialled.remove(&device);
                let now = Instant::now();
                let pause = pauses.entry(device).or_insert_with(|| Pause::new(now));
                match link {
                    Ok(link) => {
                        pause.linked(now);
                        let (node, identity) = (node.clone(), Arc::clone(&identity));
                        sessions.push(node.tasks().spawn(serve(node, identity, link)));
                    }
                    Err(missed) => {
                        pause.failed(now, pause_max(&identity, device).await);
                        note_missed(&node, &identity, (device, missed), &mut meeting);
                    }
                }
            }
            Some(ended) = sessions.next() => note_closed(&identity, &mut pauses, ended).await,
            () = identity.handle.tracker.opened() => note_opened(&node, &identity, &mut dialled),
            () = identity.wake.notified() => {
                // Who was seen somewhere else is not waited for where it was.
                dialled.retain(|device, one| one.is_current(&identity, device));
                for (device, pause) in &mut pauses {
                    pause.woken(Instant::now(), turn(&identity, device));
                }
            }
        }
    }
}

/// A new connection in a space can confirm its voter's address, which the keyring then records.
fn note_opened(node: &Node, identity: &Arc<Identity>, dialled: &mut BTreeMap<DeviceId, Dialled>) {
    cancel_connected(identity, dialled);
    if identity.is_space() && !identity.hosted {
        node.hooks().for_each(|hook| hook.space_changed(node, identity));
    }
}

/// Cancels the dials to devices that have connected meanwhile. A late handshake would replace that
/// connection, and the data in flight would be sent again. Replacing a tunnel is worth that.
fn cancel_connected(identity: &Identity, dialled: &mut BTreeMap<DeviceId, Dialled>) {
    let is_direct = |link: Link| *link.carrier() == Carrier::Udp && !link.is_stalled();
    let is_connected = |device: &DeviceId| identity.link(device).is_some_and(is_direct);
    dialled.extract_if(.., |device, _| is_connected(device)).for_each(|(_, it)| it.dial.abort());
}

/// Shortens the pause after a session that closed normally and made progress.
async fn note_closed(
    identity: &Identity,
    pauses: &mut BTreeMap<DeviceId, Pause>,
    ended: Result<Option<Option<DeviceId>>, JoinError>,
) {
    let Ok(Some(Some(device))) = ended else { return };
    let shared = identity.handle.look(move |replica, _| replica.events_shared_with(&device)).await;
    if let (Ok(shared), Some(pause)) = (shared, pauses.get_mut(&device)) {
        pause.closed(shared);
    }
}

/// Records a failed dial. A new kind of failure in a space can mean that the space has moved.
fn note_missed(
    node: &Node,
    identity: &Arc<Identity>,
    (device, missed): (DeviceId, Missed),
    meeting: &mut JoinSet<Option<()>>,
) {
    let instead = missed.instead;
    meeting.try_join_next();
    if instead == Instead::Renewed && meeting.is_empty() {
        meeting.spawn(successor::meet(node.clone(), Arc::clone(identity), device));
    }
    let before = identity.missed().insert(device, missed);
    if identity.is_space() && before.is_none_or(|before| before.instead != instead) {
        node.hooks().for_each(|hook| hook.space_changed(node, identity));
    }
}

/// Runs the session of a dialled connection. A tunnel is replaced as soon as UDP works.
/// Returns the peer if the connection closed normally.
pub(super) async fn serve(node: Node, identity: Arc<Identity>, link: Link) -> Option<DeviceId> {
    let (tasks, weak) = (node.tasks(), Arc::downgrade(&identity));
    let session = tasks.spawn(session::serve(node.clone(), identity, link.clone(), true));
    if *link.carrier() != Carrier::Udp {
        tokio::select! {
            // The peer closes the tunnel when it accepts the new connection.
            biased;
            _ = return_to_udp(&node, &weak, &link) => {}
            _ = link.closed() => {}
        }
    }
    let _ = session.await;
    (link.close_code() == Some(0)).then(|| link.peer())
}

async fn return_to_udp(node: &Node, identity: &Weak<Identity>, tunnel: &Link) -> Option<()> {
    let (device, mut backoff) = (tunnel.peer(), Backoff::new(UDP_RETRY_MIN, UDP_RETRY_MAX));
    let seed = *identity.upgrade()?.home.keys().ok()?.device.signing.secret();
    let dial = Dial::new(node, tunnel.name(), Expect::Key(device)).with_key(seed);
    loop {
        tokio::time::sleep(jittered(backoff.step())).await;
        let addresses = addresses_known(&*identity.upgrade()?, &device);
        if let Some(link) = dial.working_udp(&addresses).await {
            node.tasks().spawn(session::serve(node.clone(), identity.upgrade()?, link, true));
            return Some(());
        }
    }
}

/// Whether this device dials nobody now: it was removed, and has `asked` a while ago whether that
/// still holds.
async fn rests(node: &Node, identity: &Arc<Identity>, asked: &mut Option<Instant>) -> bool {
    let removed = is_removed(identity).await;
    if removed && asked.is_some_and(|at| at.elapsed() < REMOVED_PAUSE) {
        return true;
    }
    if removed && !identity.is_space() {
        node.hooks().for_each(|hook| hook.device_removed(node, identity));
    }
    *asked = removed.then(Instant::now);
    false
}

/// Whether this device was removed, as far as it knows.
pub async fn is_removed(identity: &Identity) -> bool {
    let me = identity.handle.device;
    let look = identity.handle.look(move |replica, _| {
        replica.control().state().device(&me).is_some_and(|one| !one.is_live())
    });
    look.await.unwrap_or(false)
}

/// How long this device leaves it to another one to dial.
fn turn(identity: &Identity, device: &DeviceId) -> Duration {
    if identity.handle.device < *device { Duration::ZERO } else { LATER }
}

/// A pause between half and all of `length`, so that two devices do not dial in step for ever.
fn jittered(length: Duration) -> Duration {
    let [dice] = clock::random::<1>();
    length / 2 + length.mul_f64(f64::from(dice) / 512.0)
}

/// Probes a connection during outages, and reports its stalls.
pub async fn watch(identity: Weak<Identity>, link: Link) {
    tokio::join!(link.probe_outages(), report_stalls(identity, &link));
}

/// Has the device at the other end of a link dialled whenever that stalls. The link stays until
/// there is a new one.
async fn report_stalls(identity: Weak<Identity>, link: &Link) {
    while identity.upgrade().is_some_and(|identity| !identity.hosted) {
        link.stalls().await;
        let Some(identity) = identity.upgrade() else { return };
        tracing::debug!(peer = %link.peer().short(), "connection stalled");
        identity.wake.notify_one();
        // It may be closing.
        let _ = identity.handle.peer_stalled(link.peer()).await;
    }
}

/// Live devices that are not connected, or whose link has stalled.
async fn missing(identity: &Identity) -> Vec<DeviceId> {
    let me = identity.handle.device;
    let live = identity.handle.look(move |replica, _| {
        let state = replica.control().state();
        let live = state.devices().filter(|(id, one)| one.is_live() && *id != me);
        live.map(|(id, _)| id).collect::<Vec<_>>()
    });
    let mut live = live.await.unwrap_or_default();
    if identity.is_space()
        && let Ok(meta) = identity.home.meta()
    {
        // Most members are reached only through the host.
        live.retain(|device| !addresses_of(&meta, device).is_empty());
    }
    let links = identity.links();
    let is_missing = |one: &DeviceId| links.get(one).is_none_or(|(_, line)| line.is_stalled());
    live.into_iter().filter(is_missing).collect()
}

/// The longest pause between two tries to reach a device.
async fn pause_max(identity: &Identity, device: DeviceId) -> Duration {
    let look = identity.handle.look(move |replica, _| {
        let (state, voters) = (replica.control().state(), replica.control().committed_state());
        let is_needed = voters.voters().contains(&device) && !replica.reaches_voter(&device);
        let hosts = state.devices().filter(|(_, one)| !one.holds_keys() && !is_needed);
        hosts.map(|(id, _)| id).collect::<Vec<_>>()
    });
    let hosts = look.await.unwrap_or_default();
    let passes_on = |host: &DeviceId| {
        let is_full = identity.full_hosts().get(host) == Some(&true);
        !is_full && identity.link(host).is_some_and(|link| !link.is_stalled())
    };
    match !hosts.contains(&device) && hosts.iter().any(passes_on) {
        true => PAUSE_BESIDE_HOST_MAX,
        false => PAUSE_MAX,
    }
}

/// Dials the known addresses of a device, with two hole punching attempts meanwhile and one after.
async fn dial(
    node: &Node,
    identity: &Identity,
    device: DeviceId,
    addresses: Vec<String>,
) -> Result<Link, Missed> {
    let keys = identity.home.keys().map_err(|_| Missed::nowhere())?;
    let name = server_name(&identity.id());
    let dial = Dial::new(node, &name, Expect::Key(device)).with_key(*keys.device.signing.secret());
    let punch_later = || async {
        tokio::time::sleep(PUNCH_PAUSE + 4 * turn(identity, &device)).await;
        punch::connect(identity, device, dial).await
    };
    let punched = async {
        match punch_later().await {
            None => punch_later().await,
            link => link,
        }
    };
    // The same path would pass the handshake again, and may again carry nothing.
    let has_stalled = identity.link(&device).is_some_and(|link| link.is_stalled());
    let outcome = tokio::select! {
        outcome = connect(if has_stalled { dial.probed() } else { dial }, device, &addresses) => {
            outcome
        }
        Some(link) = punched => Ok(link),
    };
    match outcome {
        Err(missed) => punch::connect(identity, device, dial).await.ok_or(missed),
        connected => connected,
    }
}

/// Dials `addresses` as the device with these keys, whose identity need not be open here.
pub async fn dial_as(
    node: &Node,
    identity: &IdentityId,
    keys: &DeviceKeys,
    device: DeviceId,
    addresses: Vec<String>,
) -> Result<Link, Missed> {
    let name = server_name(identity);
    let dial = Dial::new(node, &name, Expect::Key(device)).with_key(*keys.signing.secret());
    connect(dial, device, &addresses).await
}

async fn connect<'a>(
    dial: Dial<'a>,
    device: DeviceId,
    addresses: &'a [String],
) -> Result<Link, Missed> {
    dial.connect(addresses).await.map_err(|DialError(errors)| {
        for error in &errors {
            tracing::debug!(peer = %device.short(), %error, "cannot reach a device");
        }
        errors.first().map_or_else(Missed::nowhere, Missed::by)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How long the pauses are when every link ends at once and wakes us, in milliseconds.
    fn pauses(links: usize, lasting: Duration) -> Vec<u128> {
        let mut now = Instant::now();
        let mut pause = Pause::new(now);
        let mut found = Vec::new();
        for _ in 0..links {
            pause.linked(now);
            let ended = now + lasting;
            pause.woken(ended, Duration::ZERO);
            let next = pause.until.max(ended);
            found.push((next - ended).as_millis());
            now = next;
        }
        found
    }

    #[test]
    fn a_device_that_ends_every_link_at_once_is_dialled_less_and_less() {
        let pauses = pauses(20, Duration::from_millis(1));
        assert!(pauses[..4].iter().all(|pause| *pause < 200), "{pauses:?}");
        assert!(pauses[12..].iter().all(|pause| *pause >= 9_000), "{pauses:?}");
        assert!(pauses.iter().all(|pause| *pause <= PAUSE_MAX.as_millis()), "{pauses:?}");
    }

    #[test]
    fn news_shortens_a_long_pause_also_after_links_that_ended_at_once() {
        let now = Instant::now();
        let mut pause = Pause::new(now);
        (0..9).for_each(|_| pause.linked(now));
        (0..20).for_each(|_| pause.failed(now, PAUSE_BESIDE_HOST_MAX));
        assert!(pause.until >= now + PAUSE_BESIDE_HOST_MAX / 2);
        pause.woken(now, Duration::ZERO);
        assert_eq!(pause.until, now + PAUSE_MAX);
    }

    #[test]
    fn only_connections_that_sync_new_events_keep_the_pause_short() {
        let mut pause = Pause::new(Instant::now());
        let mut reconnect = |shared_events| {
            let now = pause.until;
            pause.linked(now);
            pause.closed(shared_events);
            pause.woken(now, Duration::ZERO);
            (pause.until - now).as_millis()
        };
        let syncing: Vec<_> = (1..=20).map(&mut reconnect).collect();
        assert!(syncing[4..].iter().all(|ms| (500..=1_000).contains(ms)), "{syncing:?}");
        let idle = [20; 8].map(reconnect);
        assert!(idle[3..].iter().all(|ms| *ms >= 10_000), "{idle:?}");
    }

    #[test]
    fn a_link_that_lasted_is_made_again_at_once() {
        assert_eq!(pauses(20, STEADY), [0; 20]);
    }
}

//! Cloud peers and other addresses: seeing and trying them. Adding one is `hosting`'s.

use rhizome_api::peer::{
    AddAnswer, AddRequest, ListAnswer, Peer, TestAnswer, TestRequest, TestStep,
};
use rhizome_api::{ApiError, DeviceKind, Problem, word};
use rhizome_channel::{LINK_NAME, server_name};
use rhizome_enroll::add_host::Way;
use rhizome_home::addresses_of;
use rhizome_net::{ConnectError, Expect, Link, PeerAddress};
use rhizome_node::Caller;
use rhizome_node::holdings::{Holding, IDENTITY, SPACE};
use rhizome_node::identity::Identity;
use rhizome_node::identity::facts::{Facts, Member};
use rhizome_node::identity::pins;
use rhizome_node::peers::dialer::{self, Route};
use rhizome_node::peers::last_seen::Missed;
use rhizome_node::peers::session::told_why;
use rhizome_node::{HOST_NAME, Node};
use std::fmt::Display;
use std::time::{Duration, Instant};
use tokio::sync::Mutex;
use tokio::task::block_in_place;

/// How long a device takes to find that its copy does not open.
const OPENED_WITHIN: Duration = Duration::from_millis(500);

/// How long one is given that has said so before: a busy one must not pass for mended.
const REOPENED_WITHIN: Duration = Duration::from_secs(5);

/// Adds a cloud peer.
pub async fn add(caller: &Caller, request: AddRequest) -> Result<AddAnswer, ApiError> {
    /// Whoever tries again finds what the first try left.
    static TURN: Mutex<()> = Mutex::const_new(());
    // Whoever asks may go away in the middle of it, and what was begun has to be ended.
    let caller = caller.clone();
    let adding = caller.node().tasks().spawn(async move {
        let _alone = TURN.lock().await;
        rhizome_enroll::add_host::add(&caller, &request.address).await
    });
    let added = adding.await.map_err(|error| ApiError::from_error(Problem::INTERNAL, &error))?;
    added.ok_or(rhizome_node::PodError::Closing)?
}

/// The cloud peers, and other devices whose address is known.
pub async fn list(caller: &Caller) -> Result<ListAnswer, ApiError> {
    let identity = caller.identity()?;
    let mut facts = Facts::of(&identity).await?;
    block_in_place(|| facts.count_attachments(identity.handle.index()))?;
    let mut peers = Vec::new();
    for member in facts.others() {
        let addresses = addresses_of(&facts.meta, &member.id);
        if member.kind != DeviceKind::CloudPeer && addresses.is_empty() {
            continue;
        }
        let index = identity.handle.index();
        let holds_bytes = block_in_place(|| pins::held_bytes(index, &facts, &member.id))?;
        let device = facts.device(member);
        let last_error = facts.missed(&member.id).map(|missed| missed.why.clone());
        let quota_bytes = facts.meta.quotas.get(&member.id.to_string()).map(|told| told.bytes);
        peers.push(Peer { device, addresses, holds_bytes, quota_bytes, last_error });
    }
    peers.sort_by(|a, b| (&a.device.name, &a.device.id).cmp(&(&b.device.name, &b.device.id)));
    Ok(ListAnswer { peers })
}

/// A sentence for each holding, besides the identity, that a removed cloud peer keeps.
pub(super) async fn left_on(node: &Node, identity: &Identity, peer: &Member) -> Vec<String> {
    if peer.trusted {
        return Vec::new();
    }
    let holdings = node.holdings(identity).await;
    let mut left = Vec::new();
    for holding in &holdings {
        left.extend(stays_on(holding, peer));
        let Some(space) = holding.replica().filter(|_| holding.host() == Some(peer.id)) else {
            continue;
        };
        let name = &peer.name;
        match Box::pin(only_on_hosts(space)).await {
            Ok(files) if files.is_empty() => {}
            Ok(files) => left.push(format!(
                "only {name} is known to store {files} of {holding}. They are lost with that \
                 account, unless you first move the space or run rhizome folder cache all"
            )),
            Err(error) => left.push(format!("cannot check {holding}'s files: {}", error.message)),
        }
    }
    left
}

/// Counts the synced files whose only copy is on a host of this space.
async fn only_on_hosts(space: &Identity) -> Result<String, ApiError> {
    let (facts, mut files) = (Facts::of(space).await?, Vec::new());
    let hosts = Vec::from_iter(facts.others().filter(|it| !it.trusted).map(|it| it.id));
    for host in hosts {
        files.extend(rhizome_node::file_cache::last_copies(space, host).await?);
    }
    Ok(files.join("; "))
}

/// Describes a holding that is, or may be, on `peer`, with the way to move it.
pub(super) fn stays_on(holding: &Holding, peer: &Member) -> Option<String> {
    let (host, name) = (&peer.name, word(holding.name()));
    Some(match holding.kind() {
        IDENTITY => return None,
        kind if holding.id().is_empty() => format!("cannot check whether any {kind} is on {host}"),
        _ if holding.host() != Some(peer.id) => return None,
        SPACE => format!(
            "{holding} stays on {host}; an owner can move it with rhizome space host {name}"
        ),
        rhizome_api::holding::LINK => format!(
            "{name} cannot move: removing {host} revokes them if it is connected, and otherwise \
             it can serve them until they expire"
        ),
        _ => format!("{holding} is published on {host}; see docs/guide/move.md"),
    })
}

/// How a peer is dialled.
struct Dial {
    addresses: Vec<String>,
    name: String,
    seed: [u8; 32],
    expect: Expect,
    /// How long it may take to say that its copy does not open, if it has one.
    opened_within: Option<Duration>,
}

/// Tries to reach a peer, step by step.
pub async fn test(caller: &Caller, request: TestRequest) -> Result<TestAnswer, ApiError> {
    let node = caller.node();
    let identity = caller.identity()?;
    let facts = Facts::of(&identity).await?;
    let text = request.peer.trim();
    let mut trial = Trial { answer: TestAnswer { peer: text.to_owned(), ..TestAnswer::default() } };
    let dial = match facts.find(text) {
        Ok(member) => match trial.live(node, &identity, member).await {
            true => return Ok(trial.answer),
            false => trial.known(&identity, &facts, member)?,
        },
        Err(unknown) => stranger(node, text).ok_or(unknown)?,
    };
    trial.dial(node, dial).await;
    Ok(trial.answer)
}

/// Somebody who is no device of the identity: an invitation or an address.
fn stranger(node: &Node, text: &str) -> Option<Dial> {
    let Way { addresses, expect, .. } = rhizome_enroll::add_host::parse(text).ok()?;
    let (name, seed) = (HOST_NAME.to_owned(), *node.transport().secret());
    Some(Dial { addresses, name, seed, expect, opened_within: None })
}

/// How long a question and its answer take, where any pod is: every one listens for new devices.
async fn knock(node: &Node, at: &Route) -> Result<Duration, ConnectError> {
    let knocked = dialer::Dial::new(node, LINK_NAME, Expect::Any).over(at.clone()).await?;
    let round_trip = knocked.rtt();
    knocked.close(0, "test finished");
    Ok(round_trip)
}

struct Trial {
    answer: TestAnswer,
}

impl Trial {
    fn step(&mut self, what: impl Into<String>, ok: bool, detail: impl Display) {
        self.answer.steps.push(TestStep { what: what.into(), ok, detail: detail.to_string() });
    }

    fn reached(&mut self, round_trip: Duration) {
        self.answer.reachable = true;
        self.answered(round_trip);
    }

    fn answered(&mut self, round_trip: Duration) {
        self.answer.round_trip_ms = u64::try_from(round_trip.as_millis()).ok();
    }

    /// Looks whether somebody is still at the other end of the connection that is there. A second
    /// one in the name of the identity would replace it, so a stranger knocks.
    async fn live(&mut self, node: &Node, identity: &Identity, member: &Member) -> bool {
        let Some(line) = identity.connections().transport(&member.id) else { return false };
        let Some(link) = line.link() else {
            self.step("connection", true, "open (browser)");
            self.answer.reachable = true;
            return true;
        };
        if link.ended().is_some() {
            return false;
        }
        let Some(at) = &Route::of(link) else {
            self.step("connection", true, "open (WebSocket)");
            self.reached(link.rtt());
            return true;
        };
        self.step("connection", true, format!("open to {at}"));
        match knock(node, at).await {
            Ok(round_trip) => self.reached(round_trip),
            Err(error) => self.step(format!("reach {at}"), false, Missed::by(&error).why),
        }
        true
    }

    /// A device whose copy does not open hangs up at once.
    async fn copy(&mut self, link: &Link, within: Duration) {
        let ended = tokio::time::timeout(2 * link.rtt() + within, link.closed()).await;
        if ended.is_ok_and(|why| told_why(&why) == Some(Missed::unopened())) {
            self.step("its copy", false, Missed::unopened().why);
            self.answer.reachable = false;
        }
    }

    /// Nobody is hosted there: says whether a pod is there at all.
    async fn no_host(&mut self, node: &Node, at: &Route) {
        match knock(node, at).await {
            Ok(round_trip) => {
                self.step(format!("reach {at}"), true, "reachable");
                let why = "it is not a host: its operator must start it with --host";
                self.step("host", false, why);
                self.answered(round_trip);
            }
            Err(error) => self.step(format!("reach {at}"), false, Missed::by(&error).why),
        }
    }

    fn known(
        &mut self,
        identity: &Identity,
        facts: &Facts,
        member: &Member,
    ) -> Result<Dial, ApiError> {
        let addresses = addresses_of(&facts.meta, &member.id);
        match addresses.is_empty() {
            true => self.step("address", false, format!("no known address for {}", member.name)),
            false => self.step("address", true, addresses.join(", ")),
        }
        let opened_within = if facts.is_unopened(member) { REOPENED_WITHIN } else { OPENED_WITHIN };
        Ok(Dial {
            addresses,
            name: server_name(&identity.id()),
            seed: *identity.home.keys()?.device.signing.secret(),
            expect: Expect::Key(member.id),
            opened_within: Some(opened_within),
        })
    }

    async fn dial(&mut self, node: &Node, dial: Dial) {
        let mut routes = Vec::new();
        for text in &dial.addresses {
            let Ok(address) = text.parse::<PeerAddress>() else { continue };
            match address.resolve().await {
                Ok(sockets) => routes.extend(sockets.into_iter().map(Route::Udp)),
                Err(error) => self.step(format!("look up {}", address.host()), false, error),
            }
        }
        routes.extend(Route::tunnels(node, &dial.addresses));
        let dialer = dialer::Dial::new(node, &dial.name, dial.expect).with_key(dial.seed);
        for route in routes {
            let begun = Instant::now();
            match dialer.over(route.clone()).await {
                Ok(link) => {
                    self.step(format!("reach {route}"), true, "reachable");
                    self.step("key", true, link.peer());
                    self.reached(link.rtt());
                    if let Some(within) = dial.opened_within {
                        self.copy(&link, within).await;
                    }
                    link.close(0, "test finished");
                    return;
                }
                Err(ConnectError::UnknownName { .. }) if dial.name == HOST_NAME => {
                    self.no_host(node, &route).await;
                }
                Err(error @ ConnectError::Protocol { .. }) => {
                    self.step(format!("reach {route}"), false, error);
                    self.answered(begun.elapsed());
                }
                Err(error) => self.step(format!("reach {route}"), false, Missed::by(&error).why),
            }
        }
    }
}

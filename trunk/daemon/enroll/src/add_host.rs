//! Adding a cloud peer: the device's side of the hosting conversation. `trunk/daemon/host` has the
//! other.

use rhizome_api::peer::{AddAnswer, Peer};
use rhizome_api::{ApiError, Problem, word};
use rhizome_channel::is_websocket;
use rhizome_identity::{Acceptance, DeviceId, DeviceKind, Signature};
use rhizome_net::{Expect, FrameReceiver, InviteError, Link, PeerAddress, PeerInvite, TunnelUrl};
use rhizome_node::Caller;
use rhizome_node::api_error;
use rhizome_node::identity::Identity;
use rhizome_node::identity::control::control_log;
use rhizome_node::identity::device::describe;
use rhizome_node::identity::facts::Facts;
use rhizome_node::peers::addresses::{tell_all, until_announced};
use rhizome_node::peers::conversation::HOST_STREAM;
use rhizome_node::peers::conversation::{HostMessage, hear, say};
use rhizome_node::peers::dialer::{Dial, Route};
use rhizome_node::peers::is_live;
use rhizome_node::{HOST_NAME, Node};
use rhizome_replica::{Command, RevokeReason};
use serde_bytes::ByteBuf;
use std::time::Duration;

/// How long a host may take for each of its answers: it writes a little, and may be busy.
const ANSWERED_WITHIN: Duration = Duration::from_secs(60);

/// Extra time for each control record, which the host verifies and stores before it answers.
const PER_RECORD: Duration = Duration::from_millis(30);

/// How often a host that says nothing is looked for.
const KNOCK_PAUSE: Duration = Duration::from_secs(3);

/// How long adding a host waits for the addresses that it announces.
const ANNOUNCE_TIMEOUT: Duration = Duration::from_secs(10);

/// What a host can see, for the person to know before it happens.
const SEES: &[&str] = &["your IP address", "when you sync", "how much you store"];

/// What it cannot.
const CANNOT_SEE: &[&str] = &["contents", "names of apps and devices", "which documents exist"];

/// Asks the pod at `address` to become a cloud peer of the current identity.
pub async fn add(caller: &Caller, address: &str) -> Result<AddAnswer, ApiError> {
    let node = caller.node();
    let identity = caller.identity()?;
    let way = parse(address)?;
    let link = connect(node, &way, address).await?;
    let before = Facts::of(&identity).await?;
    let device = ask(node, &identity, &link, &way, Some(way.address_of(&link))).await?;
    let known = before.members.contains_key(&device);
    note_addresses(&identity, device, &way.addresses)?;
    tell_all(node, &identity);
    // Space invites and linking codes that are created next need the host's WebSocket address.
    let _ = tokio::time::timeout(ANNOUNCE_TIMEOUT, until_announced(&identity, device)).await;
    let device = describe(&identity, device).await;
    let peer = Peer { device, addresses: way.addresses, ..Peer::default() };
    let words = |words: &[&str]| words.iter().map(ToString::to_string).collect();
    Ok(AddAnswer { peer, sees: words(SEES), cannot_see: words(CANNOT_SEE), known })
}

/// Like [`add`], but no device learns the host's addresses. Returns its key and those addresses.
///
/// # Errors
///
/// Fails if the host is unreachable or refuses.
pub async fn enroll_only(
    caller: &Caller,
    address: &str,
) -> Result<(DeviceId, Vec<String>), ApiError> {
    let (node, identity, way) = (caller.node(), caller.identity()?, parse(address)?);
    let device = ask(node, &identity, &connect(node, &way, address).await?, &way, None).await?;
    Ok((device, way.addresses))
}

async fn connect(node: &Node, way: &Way, address: &str) -> Result<Link, ApiError> {
    let link = Dial::new(node, HOST_NAME, way.expect).probed().connect(&way.addresses).await;
    link.map_err(|error| {
        error.explain(way.unreachable().hint(format!("rhizome peer test {}", word(address))))
    })
}

/// What leads to a host.
pub struct Way {
    /// The host and port of the first address, for messages.
    pub address: PeerAddress,
    /// Its UDP and WebSocket addresses; at least one.
    pub addresses: Vec<String>,
    /// The key it must prove, if that is known.
    pub expect: Expect,
    /// What it lets somebody in for.
    pub code: Option<String>,
}

impl Way {
    /// The error for a host that does not respond.
    #[must_use]
    pub fn unreachable(&self) -> ApiError {
        ApiError::new(Problem::PEER_UNREACHABLE, format!("cannot reach {}", self.addresses[0]))
    }

    /// The address that `link` was opened with.
    #[must_use]
    pub fn address_of(&self, link: &Link) -> String {
        match Route::of(link) {
            Some(Route::Tunnel(url)) => url.to_string(),
            _ => self.addresses[0].clone(),
        }
    }
}

/// Parses an invitation or an address, optionally followed by a space and a WebSocket address.
///
/// # Errors
///
/// Fails if either part is malformed.
pub fn parse(text: &str) -> Result<Way, ApiError> {
    let split = text.trim().rsplit_once(' ').filter(|(_, via)| via.contains("://"));
    let Some((first, via)) = split else { return parse_one(text) };
    let mut way = parse_one(first.trim_end_matches([',', ' ']))?;
    way.addresses.push(via.parse::<TunnelUrl>().map_err(|error| invalid(via, &error))?.to_string());
    Ok(way)
}

fn invalid(address: &str, error: &rhizome_net::AddressError) -> ApiError {
    ApiError::new(Problem::INVALID, format!("cannot use `{address}` as a peer address: {error}"))
}

fn parse_one(address: &str) -> Result<Way, ApiError> {
    match address.parse::<PeerInvite>() {
        Ok(PeerInvite { address, key, code }) => {
            let addresses = vec![address.to_string()];
            return Ok(Way { address, addresses, expect: Expect::Key(key), code });
        }
        Err(InviteError::NoScheme) => {}
        Err(error) => {
            let error = ApiError::from_error(Problem::INVALID, &error);
            return Err(error.hint("copy the whole invitation and put it in quotes"));
        }
    }
    let parsed = match address.contains("://") {
        true => address.parse().map(|url: TunnelUrl| (url.to_string(), url.authority().clone())),
        false => address.parse().map(|udp: PeerAddress| (udp.to_string(), udp)),
    };
    let (text, address) = parsed.map_err(|error| invalid(address, &error))?;
    Ok(Way { address, addresses: vec![text], expect: Expect::Any, code: None })
}

/// Notes where the new peer is and lets the pod dial it.
fn note_addresses(
    identity: &Identity,
    device: DeviceId,
    addresses: &[String],
) -> Result<(), ApiError> {
    let noted = identity.home.change_meta(|meta| {
        // A connected host does not announce its addresses again, so other transports keep theirs.
        let known = meta.addresses.entry(device.to_string()).or_default();
        known.retain(|old| addresses.iter().all(|new| is_websocket(new) != is_websocket(old)));
        known.splice(..0, addresses.iter().cloned());
        meta.unanswered.remove(&device.to_string());
    });
    noted?;
    // It was missed for want of this.
    identity.missed().remove(&device);
    identity.wake.notify_one();
    Ok(())
}

/// Has the hosts dialled that were being added when the pod ended. One that took the identity in is
/// a cloud peer like any; of another, status says that it keeps no copy, and what helps.
pub async fn dial_unanswered(identity: &Identity) {
    for (name, address) in identity.home.meta().unwrap_or_default().unanswered {
        let Ok(device) = name.parse() else { continue };
        // Whoever has an address counts as a device that may know what this disk forgot.
        let belongs = is_live(identity, device).await;
        let noted = identity.home.change_meta(|meta| {
            if meta.unanswered.remove(&name).is_some() && belongs {
                meta.addresses.entry(name).or_insert_with(|| vec![address]);
            }
        });
        if let Err(error) = noted {
            tracing::warn!(%error, "cannot save a peer address");
        }
        identity.wake.notify_one();
    }
}

/// Hears what a host says next, for as long as it is there: a link takes a minute to notice that
/// nobody is at its other end, so somebody knocks meanwhile.
async fn hear_host(
    node: &Node,
    link: &Link,
    receiver: &mut FrameReceiver,
    timeout: Duration,
) -> Result<HostMessage, ApiError> {
    let gone = async {
        loop {
            tokio::time::sleep(KNOCK_PAUSE).await;
            let route = Route::of(link).expect("this side dialled");
            match Dial::new(node, HOST_NAME, Expect::Any).over(route).await {
                Ok(knocked) => knocked.close(0, "probe finished"),
                Err(error) => return error,
            }
        }
    };
    let heard = tokio::time::timeout(timeout, hear(receiver));
    tokio::select! {
        heard = heard => heard.unwrap_or_else(|_| {
            let silent = ApiError::new(Problem::PEER_UNREACHABLE, "the host is not responding");
            Err(silent.hint("try again, or contact the host's operator"))
        }),
        error = gone => {
            let told = ApiError::new(Problem::PEER_UNREACHABLE, "lost the connection to the host");
            Err(told.caused_by(&error).hint("add the host again when it is reachable"))
        }
    }
}

/// `address` is saved for [`dial_unanswered`].
async fn ask(
    node: &Node,
    identity: &Identity,
    link: &Link,
    way: &Way,
    address: Option<String>,
) -> Result<DeviceId, ApiError> {
    let (host, code) = (&way.address, way.code.clone());
    let (mut sender, mut receiver) =
        link.open(HOST_STREAM).await.map_err(|error| api_error::internal(&error))?;
    let (genesis, records) = records(identity).await?;
    let timeout = ANSWERED_WITHIN + PER_RECORD * u32::try_from(records.len()).unwrap_or(u32::MAX);
    let records = newest_within_frame(records);
    say(&mut sender, &HostMessage::Ask { genesis, records, code }).await?;
    let (device, signature, in_use) = match hear_host(node, link, &mut receiver, timeout).await? {
        HostMessage::Accept { device, signature, in_use } => (device, signature, in_use),
        other => return Err(unexpected(host, &other)),
    };
    let is_new = admit(identity, address, device, signature).await? && !in_use;
    let hosted = async {
        let (_, records) = self::records(identity).await?;
        say(&mut sender, &HostMessage::Admitted { records }).await?;
        match hear_host(node, link, &mut receiver, timeout).await? {
            HostMessage::Hosted => Ok(device),
            other => Err(unexpected(host, &other)),
        }
    };
    let hosted = hosted.await;
    if hosted.is_err() && is_new {
        // It would stay in the list as a device that nobody ever hears of.
        let revoke = Command::Revoke { device, reason: RevokeReason::Retired };
        if let Err(error) = identity.handle.command(revoke).await {
            tracing::warn!(
                error = &error as &dyn std::error::Error,
                "cannot remove the refusing host"
            );
        }
    }
    hosted
}

/// The first request is one frame, because the host has not seen the invitation yet. Only a host
/// that has the older records reads these, to learn whether it was removed.
fn newest_within_frame(mut records: Vec<ByteBuf>) -> Vec<ByteBuf> {
    // The rest is for the genesis, the invitation and the records' length prefixes.
    let mut free = rhizome_net::FRAME_BYTES_MAX - (128 << 10);
    let too_many = records.iter().rposition(|record| {
        free = free.saturating_sub(record.len());
        free == 0
    });
    records.split_off(too_many.map_or(0, |at| at + 1))
}

/// Lets the key of a host in. `false`: it belongs already, as when another device was quicker.
async fn admit(
    identity: &Identity,
    address: Option<String>,
    device: DeviceId,
    signature: Signature,
) -> Result<bool, ApiError> {
    if is_live(identity, device).await {
        return Ok(false);
    }
    let root = identity.handle.look(|replica, _| replica.control().state().root()).await?;
    let acceptance =
        Acceptance { root, signing: device, sealing: None, kind: DeviceKind::CloudPeer };
    let name = free_name(identity).await?;
    let asked = address.map(|address| (device.to_string(), address));
    identity.home.change_meta(|meta| meta.unanswered.extend(asked))?;
    match identity.handle.command(Command::Admit { acceptance, signature, name }).await {
        Ok(_) => Ok(true),
        Err(_) if is_live(identity, device).await => Ok(false),
        Err(error) => Err(ApiError::from_error(Problem::NOT_PERMITTED, &error)),
    }
}

/// `cloud`, or with a number behind it where another device is called so.
async fn free_name(identity: &Identity) -> Result<String, ApiError> {
    let facts = Facts::of(identity).await?;
    let is_free = |name: &String| !facts.members.values().any(|one| one.live && one.name == *name);
    let numbered = (2..).map(|n| format!("cloud-{n}"));
    let mut names = std::iter::once("cloud".to_owned()).chain(numbered);
    Ok(names.find(is_free).expect("there are more numbers than devices"))
}

async fn records(identity: &Identity) -> Result<(ByteBuf, Vec<ByteBuf>), ApiError> {
    let closed = || ApiError::new(Problem::INTERNAL, "the identity is closed");
    control_log(identity).await.ok_or_else(closed)
}

fn unexpected(host: &PeerAddress, message: &HostMessage) -> ApiError {
    let why = match message {
        HostMessage::Refused { why } => api_error::quoted(why),
        _ => "unexpected response".to_owned(),
    };
    ApiError::new(Problem::PEER_REFUSED, format!("the host at {host} refused: {why}"))
}

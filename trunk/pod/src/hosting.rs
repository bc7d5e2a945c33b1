//! Becoming somebody's cloud peer, and asking to have one.
//!
//! The asking device shows the genesis and control log, which hold no contents; the host makes a
//! device key for this one identity and accepts with it; the asking device admits that key by a
//! control record. A host answers only if its pod was started for hosting, and takes in whom it
//! invited.
//!
//! In this folder:
//!
//! - `invitations`: codes that let somebody be hosted here
//! - `arrivals`: one device at a time brings an identity
//! - `tenants`: who is hosted here: naming, limiting and removing them
//! - `quota`: how much each may store
//! - `idle`: closing those that nobody uses

pub mod arrivals;
pub mod idle;
pub mod invitations;
pub mod quota;
pub mod tenants;

use crate::api_error;
use crate::clock;
use crate::home::{IdentityHome, IdentityMeta, Tenancy};
use crate::identity::Identity;
use crate::identity::close::close_and_wait;
use crate::identity::device::describe;
use crate::identity::facts::Facts;
use crate::identity::handle::AskError;
use crate::linking::control_log;
use crate::peers::addresses::tell_all;
use crate::peers::conversation::{HostMessage, hear, say};
use crate::peers::is_live;
use crate::pod::{HOST_NAME, Pod, PodError};
use rhizome_api::peer::{AddAnswer, Peer};
use rhizome_api::{ApiError, Problem, word};
use rhizome_identity::{
    Acceptance, Author, ControlLog, ControlRecord, DeviceId, DeviceKeys, DeviceKind, Genesis,
    KeyFile, Signature,
};
use rhizome_net::{
    Expect, FrameReceiver, FrameSender, Incoming, InviteError, Link, PeerAddress, PeerInvite,
};
use rhizome_replica::{Command, Replica, RevokeReason};
use serde_bytes::ByteBuf;
use std::time::Duration;

/// Kind of the stream that carries this conversation.
const HOST_STREAM: u8 = 5;

/// A host with less room takes nobody in: those it has need the rest.
pub const FREE_BYTES_TAKEN_IN: u64 = 64 << 20;

/// How long a host may take for each of its answers: it writes a little, and may be busy.
const ANSWERED_WITHIN: Duration = Duration::from_secs(60);

/// How long a host may take to follow the records that let it in.
const TAKEN_WITHIN: Duration = Duration::from_secs(20);

/// How often a host that says nothing is looked for.
const KNOCK_PAUSE: Duration = Duration::from_secs(3);

/// With less room, a write that failed did so for lack of it.
const FREE_BYTES_FULL: u64 = 1 << 20;

/// What somebody is told who brings no invitation that is open.
const NOT_INVITED: &str = "it takes in only whom it invited, and this invitation is none, was \
                           used, has expired or was revoked. Whoever runs it makes one: \
                           rhizome admin invite create";

/// What a host says then.
const DISK_FULL: &str = "its disk is full; only who runs it can make room";

/// What a host can see, for the person to know before it happens.
const SEES: &[&str] = &["your IP address", "when you sync", "how much you store"];

/// What it cannot.
const CANNOT_SEE: &[&str] = &["contents", "names of apps and devices", "which documents there are"];

/// Asks the pod at `address` to become a cloud peer of the current identity.
pub async fn add(pod: &Pod, address: &str) -> Result<AddAnswer, ApiError> {
    let identity = pod.current()?;
    let Way { address: target, expect, code } = parse(address)?;
    let sockets = target.resolve().await;
    let sockets =
        sockets.map_err(|error| ApiError::from_error(Problem::PEER_UNREACHABLE, &error))?;
    let mut last = None;
    for socket in sockets {
        // A key that stays would tell the host that two identities are one person's.
        let seed: [u8; 32] = clock::random();
        match pod.inner.endpoint.connect(socket, HOST_NAME, seed, expect).await {
            Ok(link) => {
                let before = Facts::of(&identity).await?;
                let device = ask(pod, &identity, &link, &target, code).await?;
                let known = before.members.contains_key(&device);
                note_address(&identity, device, &target)?;
                tell_all(pod, &identity);
                let peer = Peer {
                    device: describe(&identity, device).await,
                    addresses: vec![target.to_string()],
                    ..Peer::default()
                };
                let words = |words: &[&str]| words.iter().map(ToString::to_string).collect();
                let (sees, cannot_see) = (words(SEES), words(CANNOT_SEE));
                return Ok(AddAnswer { peer, sees, cannot_see, known });
            }
            Err(error) => last = Some(error),
        }
    }
    let error = ApiError::new(Problem::PEER_UNREACHABLE, format!("cannot reach {target}"));
    let error = error.hint(format!("rhizome peer test {}", word(address)));
    Err(match last {
        Some(cause) => crate::api_error::undialled(&cause, error),
        None => error,
    })
}

/// What leads to a host.
pub struct Way {
    /// Where it is.
    pub address: PeerAddress,
    /// The key it must prove, if that is known.
    pub expect: Expect,
    /// What it lets somebody in for.
    pub code: Option<String>,
}

/// Reads an invitation, which also names the host's key, or an address.
pub fn parse(address: &str) -> Result<Way, ApiError> {
    match address.parse::<PeerInvite>() {
        Ok(PeerInvite { address, key, code }) => {
            return Ok(Way { address, expect: Expect::Key(key), code });
        }
        Err(InviteError::NoScheme) => {}
        Err(error) => {
            let error = ApiError::from_error(Problem::INVALID, &error);
            return Err(error.hint("copy the whole invitation, within quotes"));
        }
    }
    let parsed = address.parse::<PeerAddress>();
    let parsed = parsed.map_err(|error| ApiError::from_error(Problem::INVALID, &error))?;
    Ok(Way { address: parsed, expect: Expect::Any, code: None })
}

/// Notes where the new peer is and lets the pod dial it.
fn note_address(
    identity: &Identity,
    device: DeviceId,
    address: &PeerAddress,
) -> Result<(), ApiError> {
    let noted = identity.home.change_meta(|meta| {
        meta.addresses.insert(device.to_string(), vec![address.to_string()]);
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
            tracing::warn!(%error, "cannot note an address");
        }
        identity.wake.notify_one();
    }
}

/// Hears what a host says next, for as long as it is there: a link takes a minute to notice that
/// nobody is at its other end, so somebody knocks meanwhile.
async fn hear_host(
    pod: &Pod,
    link: &Link,
    receiver: &mut FrameReceiver,
) -> Result<HostMessage, ApiError> {
    let gone = async {
        loop {
            tokio::time::sleep(KNOCK_PAUSE).await;
            let (at, seed) = (link.remote_addr(), clock::random());
            match pod.inner.endpoint.connect(at, HOST_NAME, seed, Expect::Any).await {
                Ok(knocked) => knocked.close(0, "only a look"),
                Err(error) => return error,
            }
        }
    };
    let heard = tokio::time::timeout(ANSWERED_WITHIN, hear(receiver));
    tokio::select! {
        heard = heard => heard.unwrap_or_else(|_| {
            let silent = ApiError::new(Problem::PEER_UNREACHABLE, "the host does not answer");
            Err(silent.hint("try again, or ask whoever runs it"))
        }),
        error = gone => {
            let told = ApiError::new(Problem::PEER_UNREACHABLE, "the host went away meanwhile");
            Err(told.caused_by(&error).hint("add it again once it is there"))
        }
    }
}

async fn ask(
    pod: &Pod,
    identity: &Identity,
    link: &Link,
    host: &PeerAddress,
    code: Option<String>,
) -> Result<DeviceId, ApiError> {
    let (mut sender, mut receiver) =
        link.open(HOST_STREAM).await.map_err(|error| api_error::internal(&error))?;
    let (genesis, records) = records(identity).await?;
    say(&mut sender, &HostMessage::Ask { genesis, records, code }).await?;
    let (device, signature, in_use) = match hear_host(pod, link, &mut receiver).await? {
        HostMessage::Accept { device, signature, in_use } => (device, signature, in_use),
        other => return Err(unexpected(host, &other)),
    };
    let is_new = admit(identity, host, device, signature).await? && !in_use;
    let hosted = async {
        let (_, records) = self::records(identity).await?;
        say(&mut sender, &HostMessage::Admitted { records }).await?;
        match hear_host(pod, link, &mut receiver).await? {
            HostMessage::Hosted => Ok(device),
            other => Err(unexpected(host, &other)),
        }
    };
    let hosted = hosted.await;
    if hosted.is_err() && is_new {
        // It would stay in the list as a device that nobody ever hears of.
        let revoke = Command::Revoke { device, reason: RevokeReason::Retired };
        if let Err(error) = identity.handle.command(revoke).await {
            tracing::warn!(error = &error as &dyn std::error::Error, "a host that refused stays");
        }
    }
    hosted
}

/// Lets the key of a host in. `false`: it belongs already, as when another device was quicker.
async fn admit(
    identity: &Identity,
    host: &PeerAddress,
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
    let asked = (device.to_string(), host.to_string());
    identity.home.change_meta(|meta| meta.unanswered.extend([asked]))?;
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
        _ => "it answered something else".to_owned(),
    };
    ApiError::new(Problem::PEER_REFUSED, format!("the host at {host} refused: {why}"))
}

/// What a host says to whom it could not serve.
pub fn refusal(pod: &Pod, error: &ApiError) -> String {
    let is_full = fs4::available_space(pod.dir()).is_ok_and(|free| free < FREE_BYTES_FULL);
    // Where it keeps its files is nobody else's business.
    let folder = pod.dir().join("").display().to_string();
    if is_full { DISK_FULL.to_owned() } else { error.to_string().replace(&folder, "") }
}

/// Answers somebody who wants to be hosted.
pub async fn answer(pod: Pod, incoming: Incoming) {
    let Ok((HOST_STREAM, mut sender, mut receiver)) = incoming.link.accept_stream().await else {
        return;
    };
    if let Err(error) = converse(&pod, &mut sender, &mut receiver).await {
        tracing::info!(%error, "did not become a host");
        let _ = say(&mut sender, &HostMessage::Refused { why: refusal(&pod, &error) }).await;
    }
    let _ = sender.finish().await;
    // The asking side closes once it has read the answer.
    incoming.link.closed().await;
}

async fn converse(
    pod: &Pod,
    sender: &mut FrameSender,
    receiver: &mut FrameReceiver,
) -> Result<(), ApiError> {
    let HostMessage::Ask { genesis, records, code } = hear(receiver).await? else {
        return Err(refused("the conversation begins with a question"));
    };
    let genesis = Genesis::from_bytes(&genesis)
        .map_err(|error| ApiError::from_error(Problem::PEER_REFUSED, &error))?;
    genesis.verify().map_err(|error| ApiError::from_error(Problem::PEER_REFUSED, &error))?;
    let home = pod.inner.home.identity(&genesis.identity_id());
    let code = code.unwrap_or_default();
    let is_invited = pod.inner.invitations.lets_in(&code);
    // Whoever merely knows of an identity keeps nobody waiting.
    let _turn =
        if is_invited { pod.inner.arrivals.turn(genesis.identity_id()).await } else { None };
    let before = match home.genesis() {
        Ok(_) if !home.meta()?.hosted => {
            return Err(refused("this pod holds that identity itself"));
        }
        Ok(_) => Some(known_device(pod, &home, &records).await?),
        Err(_) if fs4::available_space(pod.dir()).is_ok_and(|free| free < FREE_BYTES_TAKEN_IN) => {
            return Err(refused(DISK_FULL));
        }
        Err(_) if !is_invited => return Err(refused(NOT_INVITED)),
        Err(_) if pod.is_crowded() => return Err(PodError::Crowded.into()),
        Err(_) => None,
    };
    let (device, in_use) = match &before {
        Some((device, false)) => (device.clone(), true),
        _ => (DeviceKeys::from_bytes(&clock::random()), false),
    };
    let acceptance = Acceptance::of(&device, genesis.root(), DeviceKind::CloudPeer);
    let signature = acceptance.sign(&device.signing);
    say(sender, &HostMessage::Accept { device: device.device_id(), signature, in_use }).await?;
    let HostMessage::Admitted { records } = hear(receiver).await? else {
        return Err(refused("the device was not admitted"));
    };
    match before {
        None => begin(pod, &genesis, device, &records, &code).await?,
        Some((former, was_removed)) => {
            let identity = pod.open(&home)?;
            follow(&identity, &records, device.device_id()).await?;
            drop(identity);
            if was_removed {
                change_keys(pod, &home, &former, device).await?;
            }
        }
    }
    say(sender, &HostMessage::Hosted).await
}

fn refused(why: &str) -> ApiError {
    ApiError::new(Problem::PEER_REFUSED, why)
}

/// Begins to host an identity. Nothing is written for who merely asks.
async fn begin(
    pod: &Pod,
    genesis: &Genesis,
    device: DeviceKeys,
    records: &[ByteBuf],
    code: &str,
) -> Result<(), ApiError> {
    let id = device.device_id();
    if !lets_in(genesis, records, &id) {
        return Err(refused("the device was not admitted"));
    }
    let invitation = pod.inner.invitations.spend(code)?;
    let (since_ms, quota_bytes) = (clock::now_ms(), invitation.quota_bytes);
    let meta = IdentityMeta {
        name: invitation.label.clone().unwrap_or_default(),
        hosted: true,
        tenancy: Some(Tenancy { since_ms, quota_bytes, ..Tenancy::default() }),
        ..IdentityMeta::default()
    };
    let keys = KeyFile { device, kit: None };
    let home = match settle_in(pod, genesis, &keys, &meta).await {
        Ok(home) => home,
        Err(error) => {
            pod.inner.invitations.give_back(&invitation)?;
            return Err(error);
        }
    };
    let identity = pod.open(&home)?;
    follow(&identity, records, id).await
}

/// Makes the folder of an identity that is hosted from now on, one after the other.
async fn settle_in(
    pod: &Pod,
    genesis: &Genesis,
    keys: &KeyFile,
    meta: &IdentityMeta,
) -> Result<IdentityHome, ApiError> {
    static TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    let _alone = TURN.lock().await;
    let id = genesis.identity_id();
    if pod.inner.home.identity(&id).genesis().is_ok() {
        return Err(refused("another device adds this host just now"));
    }
    // Rows of an earlier time here, of somebody who was removed, are of another store.
    crate::hosting::tenants::empty_index(pod, &id)?;
    let home = pod.inner.home.create(genesis, keys, meta)?;
    pod.admit(&home).map_err(|error: PodError| api_error::internal(&error))?;
    Ok(home)
}

/// The keys with which an identity is hosted here, and whether they were removed from it. Whoever
/// asks may know of a removal that this host never heard of.
async fn known_device(
    pod: &Pod,
    home: &IdentityHome,
    records: &[ByteBuf],
) -> Result<(DeviceKeys, bool), ApiError> {
    let identity = pod.open(home)?;
    check_room_for_records(&identity)?;
    take(&identity, records).await?;
    let me = identity.handle.device;
    let look = identity.handle.look(move |replica, _| {
        replica.control().state().device(&me).is_some_and(|one| !one.is_live())
    });
    let was_removed = look.await?;
    Ok((home.keys()?.device, was_removed))
}

/// Refuses where a tenant has used up what control records may take beyond its quota.
pub fn check_room_for_records(identity: &Identity) -> Result<(), ApiError> {
    match identity.quota.as_ref().is_none_or(quota::Quota::takes_records) {
        true => Ok(()),
        false => Err(refused("this identity has used up its room here")),
    }
}

/// Takes control records. One may lose to what this host has, and a later one win over that.
async fn take(identity: &Identity, records: &[ByteBuf]) -> Result<(), ApiError> {
    for bytes in records {
        let record = ControlRecord::from_bytes(bytes)
            .map_err(|error| api_error::record(&error, Problem::PEER_REFUSED))?;
        match identity.handle.command(Command::Take(Box::new(record))).await {
            Ok(_) => {}
            Err(error @ AskError::Disk { .. }) => return Err(error.into()),
            Err(error) => {
                tracing::debug!(error = &error as &dyn std::error::Error, "a record is not taken");
            }
        }
    }
    Ok(())
}

/// Takes the records that let a device in, and waits until they are what counts here.
async fn follow(
    identity: &Identity,
    records: &[ByteBuf],
    device: DeviceId,
) -> Result<(), ApiError> {
    take(identity, records).await?;
    let last = records.last().and_then(|bytes| ControlRecord::from_bytes(bytes).ok());
    let follows = move |replica: &Replica| {
        let control = replica.control();
        control.state().is_live(&device)
            && last.as_ref().is_none_or(|it| fits(it, control, &device))
    };
    match tokio::time::timeout(TAKEN_WITHIN, identity.handle.until(follows)).await {
        Ok(Ok(())) => Ok(()),
        _ => Err(refused("this host knows another history of the identity, which counts more")),
    }
}

/// Whether the last record of whoever asks counts here, or lets the host in once more: its author
/// was away when another device did that.
fn fits(last: &ControlRecord, control: &ControlLog, host: &DeviceId) -> bool {
    let at = |height| control.chain_from(height).first().map(|one| one.cid());
    let belongs = matches!(last.author(), Author::Device(by) if control.state().is_live(&by));
    let was_away = || at(last.height().saturating_sub(1)) == Some(last.prev());
    at(last.height()) == Some(last.cid()) || last.admits(host) && belongs && was_away()
}

/// A device that was removed never comes back. The host may, as a new one, and has what it kept.
async fn change_keys(
    pod: &Pod,
    home: &IdentityHome,
    former: &DeviceKeys,
    device: DeviceKeys,
) -> Result<(), ApiError> {
    static TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    let _alone = TURN.lock().await;
    let current = home.keys()?.device.device_id();
    if current != former.device_id() {
        return Err(refused("another device adds this host at the same time"));
    }
    let identity = pod.open(home)?;
    close_and_wait(pod, &identity).await?;
    home.write_keys(&KeyFile { device, kit: None })?;
    drop(identity);
    pod.admit(home).map_err(|error: PodError| api_error::internal(&error))?;
    pod.open(home).map(drop).map_err(|error| api_error::internal(&error))
}

/// Whether control records make a device one of the identity.
fn lets_in(genesis: &Genesis, records: &[ByteBuf], device: &DeviceId) -> bool {
    let mut control = ControlLog::new(genesis.clone());
    for record in records.iter().filter_map(|bytes| ControlRecord::from_bytes(bytes).ok()) {
        // One that does not hold lets nobody in.
        let _ = control.insert(record);
    }
    control.state().is_live(device)
}

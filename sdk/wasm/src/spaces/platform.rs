//! [`SpacePlatform`] for JavaScript, which stores replicas and opens sockets on request. The
//! requests are listed in `sdk/js/src/spaces/replica/host.js`.

use super::{connection, hex, unhex};
use crate::browser::Browser;
use rhizome_api::binding::Binding;
use rhizome_api::status::Finding;
use rhizome_api::{ApiError, Problem, Secret};
use rhizome_block::{Block, Cid, Gather};
use rhizome_channel::is_websocket;
use rhizome_handlers::space::{
    Connection, Freshness, Lock, Membership, NOTES, Peers, Profile, Slot, SpacePlatform, SyncWait,
    Unsent,
};
use rhizome_handlers::{BoxFuture, Pending, Platform, quarantine};
use rhizome_identity::{
    ControlLog, DeviceId, DeviceKeys, Genesis, IdentityId, KeyFile, SigningKeys,
};
use rhizome_replica::PinSet;
use rhizome_space::contact::Handle;
use rhizome_space::keyring::{self, Entry};
use rhizome_space::proposal::InboxRequest;
use rhizome_space::{Person, Response, binding};
use serde_json::{Value as Json, json};
use std::any::Any;
use std::collections::BTreeSet;
use std::future::ready;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// A pod defaults to the identity's name, which this replica does not store.
const DEFAULT_MEMBER_NAME: &str = "Guest";

const SYNC_TIMEOUT: Duration = Duration::from_secs(15);

const FETCH_INTERVAL: Duration = Duration::from_millis(50);

/// For how many intervals a fetch waits for a connection that is being dialled.
const DIAL_INTERVALS: u32 = 40;

/// The spaces of one identity.
pub(crate) struct BrowserSpaces {
    identity: Arc<Browser>,
    /// Whether the other members are replicas in this program.
    is_local: bool,
    keyring: Mutex<Option<Keyring>>,
    copies: Mutex<Vec<LocalCopy>>,
    transfer_lock: Lock<()>,
}

/// The decoded keyring, at one revision of the identity.
#[derive(Clone)]
struct Keyring {
    revision: u32,
    entries: Arc<[Entry]>,
    bindings: Arc<[Binding]>,
}

/// What is known of one space on this device.
struct LocalCopy {
    id: IdentityId,
    slot: Arc<Slot>,
    replica: Option<Arc<Browser>>,
    /// Whether its storage exists; `None` until JavaScript has looked.
    exists: Option<bool>,
    /// The values of [`NOTES`], once they are read. Storage removes a note by emptying it.
    notes: Option<[String; NOTES.len()]>,
    has_task: bool,
}

impl BrowserSpaces {
    pub(crate) fn new(identity: Arc<Browser>, is_local: bool) -> Self {
        let (keyring, copies, transfer_lock) = Default::default();
        Self { identity, is_local, keyring, copies, transfer_lock }
    }

    /// Starts or wakes the task of each membership, and returns whether there are bindings.
    pub(super) fn refresh(self: &Arc<Self>) -> Result<bool, ApiError> {
        let Keyring { entries, bindings, .. } = self.keyring()?;
        for entry in entries.iter() {
            let membership = Membership::new(self.clone(), entry.space());
            if self.copy(entry.space(), |copy| std::mem::replace(&mut copy.has_task, true)) {
                membership.slot().wake();
            } else {
                self.identity.spawn(async move { membership.maintain().await });
            }
        }
        Ok(!bindings.is_empty())
    }

    /// Waits for the membership changes in progress, and prevents further ones.
    pub(super) async fn stop(&self) {
        let slots = Vec::from_iter(lock(&self.copies).iter().map(|copy| Arc::clone(&copy.slot)));
        for slot in slots {
            std::mem::forget(slot.turn().await);
        }
    }

    /// Records that JavaScript has opened or is closing the replica of a space.
    pub(super) fn set_replica(&self, space: IdentityId, replica: Option<Arc<Browser>>) {
        self.copy(space, |copy| (copy.replica, copy.exists) = (replica, Some(true)));
    }

    /// Has JavaScript perform an operation on a space, or on the identity.
    pub(super) fn request(&self, op: &str, id: IdentityId, mut fields: Json) -> Pending<'_, Json> {
        fields["op"] = op.into();
        fields["space"] = (id != self.identity.id()).then(|| id.to_string()).into();
        Box::pin(async { self.identity.request(fields).await })
    }

    fn copy<T>(&self, id: IdentityId, access: impl FnOnce(&mut LocalCopy) -> T) -> T {
        let mut copies = lock(&self.copies);
        let at = position(&mut copies, id);
        access(&mut copies[at])
    }

    fn keyring(&self) -> Result<Keyring, ApiError> {
        let revision = self.identity.with(|replica, _| replica.membership_revision())?;
        let (mut cache, index) = (lock(&self.keyring), self.identity.index());
        if let Some(keyring) = cache.as_ref().filter(|it| it.revision == revision) {
            return Ok(keyring.clone());
        }
        let (entries, bindings) = (keyring::entries(index)?.into(), binding::all(index)?.into());
        Ok(cache.insert(Keyring { revision, entries, bindings }).clone())
    }
}

impl SpacePlatform for BrowserSpaces {
    fn profile(&self) -> Profile {
        Profile { sync_timeout: SYNC_TIMEOUT, accepts_connections: self.is_local, is_page: true }
    }

    fn identity(&self) -> Arc<dyn Platform> {
        self.identity.clone()
    }

    fn member_name(&self) -> Result<String, ApiError> {
        Ok(DEFAULT_MEMBER_NAME.to_owned())
    }

    fn entries(&self, _: Freshness) -> Result<Arc<[Entry]>, ApiError> {
        Ok(self.keyring()?.entries)
    }

    fn bindings(&self, _: Freshness) -> Result<Arc<[Binding]>, ApiError> {
        Ok(self.keyring()?.bindings)
    }

    fn transfer_lock(&self) -> &Lock<()> {
        &self.transfer_lock
    }

    fn slot(&self, space: IdentityId) -> Arc<Slot> {
        self.copy(space, |copy| Arc::clone(&copy.slot))
    }

    fn open<'a>(&'a self, of: &'a Membership) -> Pending<'a, Option<Arc<dyn Platform>>> {
        Box::pin(async {
            if self.copy(of.id(), |copy| copy.replica.is_none() && copy.exists != Some(false)) {
                self.request("openSpace", of.id(), Json::Null).await?;
            }
            Ok(self.copy(of.id(), |copy| Some(copy.replica.clone()? as Arc<dyn Platform>)))
        })
    }

    fn store<'a>(
        &'a self,
        of: &'a Membership,
        _: &'a Entry,
        genesis: &'a Genesis,
        keys: &'a DeviceKeys,
    ) -> Pending<'a, ()> {
        Box::pin(async {
            if self.open(of).await?.is_none_or(|space| space.device() != keys.device_id()) {
                let keys = KeyFile { device: keys.clone(), kit: None }.to_bytes();
                let files = json!({ "genesis": hex(&genesis.to_bytes()), "keys": hex(&keys) });
                self.request("storeSpace", of.id(), files).await?;
                self.copy(of.id(), |copy| copy.exists = Some(true));
            }
            Ok(())
        })
    }

    fn close<'a>(&'a self, of: &'a Membership, delete: bool) -> Pending<'a, ()> {
        Box::pin(async move {
            self.request("closeSpace", of.id(), json!({ "erase": delete })).await?;
            if delete {
                self.copy(of.id(), |copy| (copy.exists, copy.notes) = (Some(false), None));
            }
            Ok(())
        })
    }

    fn has_copy(&self, of: &Membership) -> bool {
        self.copy(of.id(), |copy| copy.exists == Some(true))
    }

    fn note(&self, of: &Membership, name: &str) -> Option<String> {
        let at = NOTES.iter().position(|known| *known == name)?;
        self.copy(of.id(), |copy| Some(copy.notes.as_ref()?[at].clone()))
            .filter(|it| !it.is_empty())
    }

    fn write_note<'a>(
        &'a self,
        of: &'a Membership,
        name: &'a str,
        text: Option<String>,
    ) -> Pending<'a, ()> {
        Box::pin(async move {
            let note = json!({ "name": name, "text": text.unwrap_or_default() });
            self.request("writeNote", of.id(), note).await?;
            self.copy(of.id(), |copy| copy.notes = None);
            self.prepare(of, &mut None).await
        })
    }

    fn device_keys(&self, replica: &dyn Platform) -> Result<DeviceKeys, ApiError> {
        as_browser(replica).with(|replica, _| replica.keys.clone())
    }

    fn take<'a>(&'a self, replica: &'a dyn Platform, log: &'a ControlLog) -> Pending<'a, ()> {
        Box::pin(async move {
            let records = Vec::from_iter(log.chain_from(1).iter().map(|it| it.to_bytes()));
            as_browser(replica).with(|replica, clock| replica.admitted(clock, &records))??;
            self.flush(replica).await
        })
    }

    fn unsent<'a>(
        &'a self,
        space: &'a dyn Platform,
        own: BTreeSet<DeviceId>,
    ) -> Pending<'a, Unsent> {
        Box::pin(async move {
            let mut unsent = as_browser(space).with(|replica, _| replica.unsent())??;
            // Those of this device's current keys are already counted as changes.
            for entry in quarantine::entries(space).await? {
                let author = entry.range.log.author;
                if author != space.device() && own.contains(&author) {
                    unsent.quarantined += entry.waiting().len() as u64;
                }
            }
            Ok(unsent)
        })
    }

    fn fetch<'a>(&'a self, replica: &'a dyn Platform, cids: &'a [Cid]) -> Pending<'a, ()> {
        Box::pin(async move {
            let (browser, mut asked, mut waits) =
                (as_browser(replica), Vec::new(), 0..DIAL_INTERVALS);
            loop {
                let ready = browser.with(|it, _| it.ready_links())?;
                let has_new_peer = ready.iter().any(|link| !asked.contains(link));
                asked = ready;
                if browser.with(|it, _| it.request_blocks(cids, has_new_peer))?? {
                    replica.sleep(FETCH_INTERVAL).await;
                } else if browser.with(|it, _| it.has_blocks(cids))?
                    || waits.next().is_none()
                    || replica.timeout(FETCH_INTERVAL, self.offline(replica)).await.is_some()
                {
                    return Ok(());
                }
            }
        })
    }

    fn block<'a>(&'a self, replica: &'a dyn Platform, cid: Cid) -> Pending<'a, Option<Vec<u8>>> {
        Box::pin(as_browser(replica).local_block(cid))
    }

    fn keep<'a>(&'a self, replica: &'a dyn Platform, blocks: Vec<Block>) -> Pending<'a, ()> {
        now(as_browser(replica).with(|replica, clock| replica.keep_blocks(clock, blocks)).flatten())
    }

    fn pin<'a>(&'a self, replica: &'a dyn Platform, set: PinSet) -> Pending<'a, ()> {
        now(as_browser(replica).with(|replica, clock| replica.pin_set(clock, set)).flatten())
    }

    fn connect<'a>(
        &'a self,
        id: IdentityId,
        credential: &'a SigningKeys,
        peers: &'a Peers,
    ) -> Pending<'a, Box<dyn Connection>> {
        match self.is_local {
            true => now(connection::connect_locally(&self.identity, credential, peers)),
            false => Box::pin(connection::connect(&self.identity, id, credential, peers)),
        }
    }

    fn addresses<'a>(
        &'a self,
        replica: &'a dyn Platform,
        device: DeviceId,
    ) -> Pending<'a, Vec<String>> {
        Box::pin(async move {
            if self.is_local {
                return Ok(vec!["memory".to_owned()]);
            }
            // JavaScript stores only WebSocket addresses, but invite links need the others too.
            let mut all = advertised(replica, device)?;
            if all.is_empty() {
                let entries = self.keyring()?.entries;
                let entry = entries.iter().find(|entry| entry.space() == replica.id());
                all = entry.and_then(|entry| entry.voters().remove(&device)).unwrap_or_default();
            }
            let fields = json!({ "device": device.to_string() });
            let stored = self.request("addresses", replica.id(), fields).await?;
            for address in stored.as_array().into_iter().flatten().filter_map(Json::as_str) {
                all.extend((!all.iter().any(|it| it == address)).then(|| address.to_owned()));
            }
            Ok(all)
        })
    }

    fn dial<'a>(&'a self, replica: &'a dyn Platform, peers: Peers) -> Pending<'a, ()> {
        Box::pin(async move {
            let mut pairs = Vec::new();
            for (peer, addresses) in &peers {
                let usable = addresses.iter().filter(|at| is_websocket(at));
                pairs.extend(usable.map(|at| json!([peer.to_string(), at])));
            }
            let voter =
                replica.look(|it, _| it.control().state().voters().first().copied()).await?;
            let fields = json!({ "peers": pairs, "voter": voter.map(|it| it.to_string()) });
            self.request("dial", replica.id(), fields).await.map(drop)
        })
    }

    fn connected(&self, replica: &dyn Platform) -> Vec<DeviceId> {
        as_browser(replica).with(|replica, _| replica.links.peers()).unwrap_or_default()
    }

    fn sponsor<'a>(
        &'a self,
        of: &'a Membership,
        person: &'a Person,
        space: &'a dyn Platform,
    ) -> Pending<'a, ()> {
        Box::pin(async move {
            let (host, addresses) = of.enroll_host(person, space).await?;
            self.dial(space, [(host, addresses)].gather()).await?;
            // Native devices need the QUIC addresses, which the host sends once it is connected.
            let mut wait = SyncWait::new(self, space);
            while advertised(space, host)?.is_empty() && wait.tick().await {}
            of.make_voter(space, host, &advertised(space, host)?).await
        })
    }

    fn serve_inbox<'a>(
        &'a self,
        space: &'a dyn Platform,
        request: InboxRequest,
    ) -> Pending<'a, Response> {
        now(as_browser(space).with(|it, _| it.serve_inbox(it.device(), request)).flatten())
    }

    fn request_handle<'a>(
        &'a self,
        handle: &'a Handle,
        letter: Option<Vec<u8>>,
        bytes_max: usize,
    ) -> Pending<'a, (u16, Vec<u8>)> {
        Box::pin(async move {
            let body = letter.as_deref().map(hex);
            let fields = json!({ "url": handle.url(), "body": body, "bytesMax": bytes_max as u64 });
            let response = self.request("fetch", self.identity.id(), fields).await?;
            let unreachable = || {
                let message = format!("cannot reach the server of {handle}");
                ApiError::new(Problem::PEER_UNREACHABLE, message)
                    .hint("check the handle and the connection; the server may need an update")
            };
            let status = response["status"].as_u64().ok_or_else(unreachable)?;
            Ok((status as u16, unhex(&response["body"])?))
        })
    }

    fn advice<'a>(
        &'a self,
        _: &'a Membership,
        space: &'a dyn Platform,
    ) -> Pending<'a, Vec<Finding>> {
        let full = || {
            let detail = "the space's quota on its host is used up".to_owned();
            Finding::problem("space", detail, "an owner must delete attachments and free the quota")
        };
        now(as_browser(space).with(|it, _| Vec::from_iter(it.has_full_host().then(full))))
    }

    fn rescue_key(&self, _: &Membership, _: &Secret) -> Result<DeviceKeys, ApiError> {
        let message = "leaving with the recovery kit needs a native pod";
        Err(ApiError::new(Problem::POD_NOT_UNDERSTOOD, message)
            .hint("use the `rhizome` command or the console on a linked computer"))
    }

    fn idle(&self, duration: Duration) -> BoxFuture<'_, ()> {
        let ms = duration.as_millis() as u64;
        Box::pin(async move {
            drop(self.request("idle", self.identity.id(), json!({ "ms": ms })).await);
        })
    }

    fn flush<'a>(&'a self, replica: &'a dyn Platform) -> Pending<'a, ()> {
        Box::pin(async { as_browser(replica).request(json!({ "op": "kept" })).await.map(drop) })
    }

    fn offline<'a>(&'a self, replica: &'a dyn Platform) -> BoxFuture<'a, ()> {
        Box::pin(async { drop(self.request("offline", replica.id(), Json::Null).await) })
    }

    fn prepare<'a>(&'a self, of: &'a Membership, _: &'a mut Option<DeviceKeys>) -> Pending<'a, ()> {
        Box::pin(async {
            if self.copy(of.id(), |copy| copy.notes.is_some()) {
                return Ok(());
            }
            // First, because reading the notes of a closed replica loads its storage too.
            if of.find_entry()?.is_some_and(|entry| !entry.left) {
                self.open(of).await?;
            }
            let texts = self.request("readNotes", of.id(), json!({ "names": NOTES })).await?;
            let notes = std::array::from_fn(|at| texts[at].as_str().unwrap_or_default().to_owned());
            let exists = Some(texts.is_array());
            self.copy(of.id(), |copy| (copy.exists, copy.notes) = (exists, Some(notes)));
            Ok(())
        })
    }
}

/// The replica behind a handler's view of it.
pub(super) fn as_browser(replica: &dyn Platform) -> &Browser {
    (replica as &dyn Any).downcast_ref().expect("every replica in this program is a `Browser`")
}

fn advertised(replica: &dyn Platform, device: DeviceId) -> Result<Vec<String>, ApiError> {
    as_browser(replica).with(|replica, _| replica.links.advertised(&device).to_vec())
}

/// Where a space is in `copies`. An unknown one is added.
fn position(copies: &mut Vec<LocalCopy>, id: IdentityId) -> usize {
    copies.iter().position(|copy| copy.id == id).unwrap_or_else(|| {
        let (slot, replica, exists, notes, has_task) = Default::default();
        copies.push(LocalCopy { id, slot, replica, exists, notes, has_task });
        copies.len() - 1
    })
}

fn now<T: Send + 'static>(outcome: Result<T, ApiError>) -> Pending<'static, T> {
    Box::pin(ready(outcome))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

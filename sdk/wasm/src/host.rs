//! JavaScript's side: its files, its clock, its randomness, and the class it holds.

mod storage;

use crate::browser::Environment;
use crate::device::Device;
use crate::dispatch::{json_text, parsed};
use crate::earlier_data::EarlierData;
use crate::index::{IndexSnapshot, SavedIndex};
use crate::joining::{Joined, Joining, Step};
use crate::links::Outgoing;
use crate::replica::{Clock, Founded, Replica};
use rhizome_api::{ApiError, Problem};
use rhizome_identity::DeviceKind;
use rhizome_replica::Tick;
use rhizome_store::Disk;
use std::cell::RefCell;
use std::io::{Error, ErrorKind, Result};
use std::sync::{Arc, MutexGuard};
use wasm_bindgen::prelude::*;

#[wasm_bindgen]
extern "C" {
    /// What `sdk/js/src/disks` gives. All of it is done when it returns; what it throws is told.
    pub type Host;

    #[wasm_bindgen(method)]
    fn now(this: &Host) -> f64;
    #[wasm_bindgen(method)]
    fn random(this: &Host, bytes: &mut [u8]);
    #[wasm_bindgen(method)]
    fn wake(this: &Host);
    #[wasm_bindgen(method)]
    fn reason(this: &Host, error: &JsValue) -> String;

    #[wasm_bindgen(method, catch)]
    fn create(this: &Host, name: &str) -> std::result::Result<(), JsValue>;
    #[wasm_bindgen(method, catch)]
    fn append(this: &Host, name: &str, bytes: &[u8]) -> std::result::Result<(), JsValue>;
    #[wasm_bindgen(method, catch)]
    fn sync(this: &Host, name: &str) -> std::result::Result<(), JsValue>;
    #[wasm_bindgen(method, catch, js_name = readAt)]
    fn read_at(
        this: &Host,
        name: &str,
        offset: f64,
        buffer: &mut [u8],
    ) -> std::result::Result<usize, JsValue>;
    #[wasm_bindgen(method, catch)]
    fn size(this: &Host, name: &str) -> std::result::Result<f64, JsValue>;
    #[wasm_bindgen(method, catch)]
    fn truncate(this: &Host, name: &str, size: f64) -> std::result::Result<(), JsValue>;
    #[wasm_bindgen(method, catch)]
    fn names(this: &Host) -> std::result::Result<String, JsValue>;
    #[wasm_bindgen(method, catch)]
    fn remove(this: &Host, name: &str) -> std::result::Result<(), JsValue>;
    #[wasm_bindgen(method, catch)]
    fn rename(this: &Host, from: &str, to: &str) -> std::result::Result<(), JsValue>;
    #[wasm_bindgen(method, catch, js_name = syncFolder)]
    fn sync_folder(this: &Host) -> std::result::Result<(), JsValue>;
}

thread_local! {
    /// The hosts of open replicas. A [`Disk`] may go to another thread, and what JavaScript gave
    /// may not: so a disk holds a place in this list, on the one thread that there is.
    static HOSTS: RefCell<Vec<Option<Host>>> = const { RefCell::new(Vec::new()) };
}

/// The files of one host.
struct HostDisk(usize);

impl HostDisk {
    fn new(host: &Host) -> Self {
        let host: Host = JsValue::from(host).unchecked_into();
        HOSTS.with_borrow_mut(|hosts| {
            let free = hosts.iter().position(Option::is_none).unwrap_or(hosts.len());
            hosts.resize_with(hosts.len().max(free + 1), || None);
            hosts[free] = Some(host);
            Self(free)
        })
    }

    fn ask<T>(&self, ask: impl FnOnce(&Host) -> std::result::Result<T, JsValue>) -> Result<T> {
        self.host(|host| ask(host).map_err(|error| read(&host.reason(&error))))
    }

    fn host<T>(&self, call: impl FnOnce(&Host) -> T) -> T {
        HOSTS.with_borrow(|hosts| call(hosts[self.0].as_ref().expect("a disk owns its slot")))
    }
}

impl Environment for HostDisk {
    fn tick(&self) -> Tick {
        self.host(tick)
    }

    fn wake(&self) {
        self.host(Host::wake);
    }
}

impl Drop for HostDisk {
    fn drop(&mut self) {
        HOSTS.with_borrow_mut(|hosts| hosts[self.0] = None);
    }
}

/// An error as [`Host::reason`] tells it: Node's word for its kind, then what it says.
fn read(reason: &str) -> Error {
    let (kind, what) = reason.split_once(' ').unwrap_or((reason, ""));
    let kind = match kind {
        "ENOENT" => ErrorKind::NotFound,
        "EEXIST" => ErrorKind::AlreadyExists,
        "ENOSPC" => ErrorKind::StorageFull,
        "EDQUOT" => ErrorKind::QuotaExceeded,
        "EROFS" => ErrorKind::ReadOnlyFilesystem,
        "EACCES" | "EPERM" => ErrorKind::PermissionDenied,
        _ => ErrorKind::Other,
    };
    Error::new(kind, what)
}

/// JavaScript counts in doubles, which hold every size below 2^53.
fn number(size: u64) -> f64 {
    size as f64
}

impl Disk for HostDisk {
    fn create(&self, name: &str) -> Result<()> {
        self.ask(|host| host.create(name))
    }

    fn append(&self, name: &str, bytes: &[u8]) -> Result<()> {
        self.ask(|host| host.append(name, bytes))
    }

    fn sync(&self, name: &str) -> Result<()> {
        self.ask(|host| host.sync(name))
    }

    fn read_at(&self, name: &str, offset: u64, buffer: &mut [u8]) -> Result<usize> {
        self.ask(|host| host.read_at(name, number(offset), buffer))
    }

    fn len(&self, name: &str) -> Result<u64> {
        self.ask(|host| host.size(name)).map(|size| size as u64)
    }

    fn truncate(&self, name: &str, len: u64) -> Result<()> {
        self.ask(|host| host.truncate(name, number(len)))
    }

    fn list(&self) -> Result<Vec<String>> {
        let names = self.ask(Host::names)?;
        Ok(names.lines().map(str::to_owned).collect())
    }

    fn remove(&self, name: &str) -> Result<()> {
        self.ask(|host| host.remove(name))
    }

    fn rename(&self, from: &str, to: &str) -> Result<()> {
        self.ask(|host| host.rename(from, to))
    }

    fn sync_dir(&self) -> Result<()> {
        self.ask(Host::sync_folder)
    }
}

fn tick(host: &Host) -> Tick {
    let mut entropy = [0; 32];
    host.random(&mut entropy);
    Tick { now_ms: host.now() as u64, entropy }
}

/// Errors go as the JSON of the local API.
fn told(error: &ApiError) -> JsValue {
    json_text(error).into()
}

/// The files of a new identity.
#[wasm_bindgen(js_name = Founded, getter_with_clone)]
pub struct HostFounded {
    /// The first record.
    pub genesis: Vec<u8>,
    /// Secrets of this device.
    pub keys: Vec<u8>,
}

/// An index that was saved, as JavaScript hands it over.
#[wasm_bindgen(js_name = Index)]
pub struct HostIndex(SavedIndex);

#[wasm_bindgen(js_class = Index)]
impl HostIndex {
    /// Opens it, if it fits the host's disk, of which the end alone is read.
    pub fn open(host: &Host, chunks: Vec<js_sys::Uint8Array>) -> Option<HostIndex> {
        let chunks = chunks.iter().map(js_sys::Uint8Array::to_vec);
        crate::saved::open(storage::empty_index(host), chunks, &HostDisk::new(host)).map(Self)
    }
}

/// A replica, as JavaScript holds it.
#[wasm_bindgen(js_name = Replica)]
pub struct HostReplica {
    device: Device,
    /// The rest of the index that is being saved.
    saving: Option<IndexSnapshot>,
}

impl HostReplica {
    fn lock(&self) -> MutexGuard<'_, Replica> {
        self.device.browser().lock()
    }

    fn with<T>(
        &self,
        call: impl FnOnce(&mut Replica, &mut Clock<'_>) -> std::result::Result<T, ApiError>,
    ) -> std::result::Result<T, JsValue> {
        self.device.browser().with(call).flatten().map_err(|error| told(&error))
    }
}

fn open(
    host: &Host,
    founded: &Founded,
    index: Option<HostIndex>,
) -> std::result::Result<Replica, JsValue> {
    let index = index.map_or_else(|| storage::empty_index(host), |index| index.0);
    let opened =
        Replica::open(founded, Arc::new(HostDisk::new(host)), Some(index), &mut || tick(host));
    opened
        .and_then(|replica| storage::with_block_store(host, replica))
        .map_err(|error| told(&error))
}

#[wasm_bindgen(js_class = Replica)]
impl HostReplica {
    /// Makes an identity whose first device this is.
    pub fn found(host: &Host, name: &str) -> std::result::Result<HostFounded, JsValue> {
        let founded = Replica::found(&mut || tick(host), name, DeviceKind::Browser);
        let Founded { genesis, keys } = founded.map_err(|error| told(&error))?;
        Ok(HostFounded { genesis, keys })
    }

    /// Opens what the host's disk holds, with the index that was saved last, if it fits: only what
    /// was written since is read.
    pub fn open(
        host: &Host,
        genesis: Vec<u8>,
        keys: Vec<u8>,
        index: Option<HostIndex>,
    ) -> std::result::Result<HostReplica, JsValue> {
        let replica = open(host, &Founded { genesis, keys }, index)?;
        Ok(Self { device: Device::new(replica, Box::new(HostDisk::new(host))), saving: None })
    }

    /// Answers each request, of the method at its place, with an envelope; both are JSON.
    pub fn ask(&mut self, methods: Vec<String>, requests: Vec<String>) -> Vec<String> {
        let asked: Vec<(String, String)> = methods.into_iter().zip(requests).collect();
        self.device.ask_all(&asked)
    }

    /// Takes a snapshot of the index, if it is time to save it; sooner if the app `rests`.
    #[wasm_bindgen(js_name = snapshotIndex)]
    pub fn snapshot_index(&mut self, rests: bool) -> bool {
        let snapshot = self.lock().saved_index(rests);
        self.saving = snapshot;
        self.saving.is_some()
    }

    /// The next chunk of the last snapshot.
    #[wasm_bindgen(js_name = indexChunk)]
    pub fn index_chunk(&mut self) -> Option<Vec<u8>> {
        self.saving.as_mut()?.next()
    }

    /// Reads the disk again, after it lost what it had taken.
    #[wasm_bindgen(js_name = readAgain)]
    pub fn read_again(&mut self) -> std::result::Result<(), JsValue> {
        self.with(|replica, clock| replica.read_again(clock))
    }

    /// Begins to listen.
    pub fn watch(&mut self, request: &str) -> std::result::Result<u32, JsValue> {
        self.with(|replica, clock| replica.watch(clock, request))
    }

    /// Ends to listen.
    pub fn unwatch(&mut self, id: u32) {
        self.lock().unwatch(id);
    }

    /// Pairs of a listener and an event, as JSON; empty if there are none.
    pub fn news(&mut self) -> String {
        let news = self.lock().news();
        if news.is_empty() {
            return String::new();
        }
        json_text(&news)
    }

    /// The messages of [`crate::Browser::poll`], as JSON; empty if there are none.
    pub fn poll(&self) -> String {
        let messages = self.device.browser().poll();
        if messages.is_empty() {
            String::new()
        } else {
            serde_json::Value::from(messages).to_string()
        }
    }

    /// Takes the JSON result of an operation, or its error.
    pub fn respond(&self, id: u32, is_ok: bool, json: &str) {
        let result = if is_ok { parsed(json) } else { parsed(json).and_then(Err) };
        self.device.browser().respond(id, result);
    }

    /// Drops a request that waits.
    pub fn cancel(&self, id: u32) {
        self.device.browser().cancel(id);
    }

    /// Takes the records that let this device in, as [`HostStep::records`] gave them.
    pub fn admitted(
        &mut self,
        records: Vec<js_sys::Uint8Array>,
    ) -> std::result::Result<(), JsValue> {
        let records: Vec<Vec<u8>> = records.iter().map(js_sys::Uint8Array::to_vec).collect();
        self.with(|replica, clock| replica.admitted(clock, &records))
    }

    /// Writes some of the documents that this device held before; `true`: there are more.
    #[wasm_bindgen(js_name = bringAlong)]
    pub fn bring_along(
        &mut self,
        data: &mut HostEarlierData,
    ) -> std::result::Result<bool, JsValue> {
        self.with(|replica, clock| replica.bring_along(clock, &mut data.0))
    }

    /// Begins a connection, which was just opened, to a device; returns its number.
    pub fn dial(&mut self, device: &str) -> std::result::Result<u32, JsValue> {
        let device = device
            .parse()
            .map_err(|error| told(&ApiError::from_error(Problem::INVALID, &error)))?;
        self.with(|replica, clock| Ok(replica.dial(clock, device)))
    }

    /// The name under which others dial this device.
    pub fn device(&self) -> String {
        self.lock().device().to_string()
    }

    /// Whether a device was removed, while this one reaches the current voters.
    #[wasm_bindgen(js_name = isReplaced)]
    pub fn is_replaced(&self, device: &str) -> bool {
        let locked = self.lock();
        let replica = locked.engine().replica();
        let known = device.parse().ok().and_then(|id| replica.control().state().device(&id));
        known.is_some_and(|it| !it.is_live()) && replica.may_order()
    }

    /// Another device has opened a connection to this one; returns its number.
    pub fn called(&mut self) -> u32 {
        self.lock().called()
    }

    /// Makes another device of the identity: the fields of [`HostStep`] that are to be stored.
    pub fn twin(&mut self, name: &str) -> std::result::Result<HostStep, JsValue> {
        self.with(|replica, clock| replica.twin(clock, name)).map(HostStep::from)
    }

    /// Takes a message of a connection.
    pub fn hear(&mut self, link: u32, bytes: &[u8]) -> std::result::Result<(), JsValue> {
        self.with(|replica, clock| replica.hear(clock, link, bytes))
    }

    /// A connection has ended.
    #[wasm_bindgen(js_name = hangUp)]
    pub fn hang_up(&mut self, link: u32) -> std::result::Result<(), JsValue> {
        self.with(|replica, clock| replica.hang_up(clock, link))
    }

    /// A device has closed a connection with the number of its protocol.
    #[wasm_bindgen(js_name = refusedBy)]
    pub fn refused_by(&mut self, device: &str, protocol: u32) -> std::result::Result<(), JsValue> {
        self.with(|replica, _| {
            device.parse().into_iter().for_each(|it| replica.refused_by(it, protocol));
            Ok(())
        })
    }

    /// What to do with a connection next, once everything before it is durable.
    pub fn outgoing(&mut self) -> Option<HostOutgoing> {
        self.lock().outgoing().map(|outgoing| match outgoing {
            Outgoing::Say(link, bytes) => HostOutgoing { link, bytes: Some(bytes) },
            Outgoing::Close(link) => HostOutgoing { link, bytes: None },
        })
    }

    /// Pairs of a device and where it is reached, as JSON: those that others told since this was
    /// asked; empty if there are none.
    pub fn addresses(&mut self) -> String {
        let addresses = self.lock().addresses();
        if addresses.is_empty() {
            return String::new();
        }
        json_text(&addresses)
    }

    /// How this device stands to the others, as JSON.
    pub fn standing(&self) -> String {
        let standing = self.lock().standing();
        json_text(&standing)
    }

    /// See [`crate::Browser::space_step`].
    #[wasm_bindgen(js_name = spaceStep)]
    pub fn space_step(&self, name: &str, json: &str) -> std::result::Result<String, JsValue> {
        let outcome = self.device.browser().space_step(name, json);
        outcome.map(|json| json.to_string()).map_err(|error| told(&error))
    }

    /// See [`crate::Browser::route_now`].
    pub fn route(&self, method: &str, request: &str) -> std::result::Result<String, JsValue> {
        let outcome = self.device.browser().route_now(method, request);
        outcome.map(|json| json.to_string()).map_err(|error| told(&error))
    }

    /// See [`crate::Browser::attach_space`].
    #[wasm_bindgen(js_name = attachSpace)]
    pub fn attach_space(&self, space: &HostReplica) -> std::result::Result<(), JsValue> {
        self.device.browser().attach_space(space.device.browser()).map_err(|error| told(&error))
    }

    /// See [`Replica::membership_revision`].
    #[wasm_bindgen(js_name = membershipRevision)]
    pub fn membership_revision(&self) -> u32 {
        self.lock().membership_revision()
    }

    /// See [`Replica::presence_revision`].
    #[wasm_bindgen(js_name = presenceRevision)]
    pub fn presence_revision(&self) -> u32 {
        self.lock().presence_revision()
    }

    /// Does a little of what can wait: compaction if the app `rests`, else indexing. `true`: there
    /// is more.
    pub fn idle(&mut self, rests: bool) -> std::result::Result<bool, JsValue> {
        self.with(
            |replica, clock| if rests { replica.compact_next(clock) } else { replica.idle(clock) },
        )
    }
}

/// The documents of an earlier identity, as JavaScript holds them.
#[wasm_bindgen(js_name = EarlierData)]
pub struct HostEarlierData(EarlierData);

#[wasm_bindgen(js_class = EarlierData)]
impl HostEarlierData {
    /// Takes those on the host's disk. Its index may show what the log has lost.
    pub fn of(
        host: &Host,
        genesis: Vec<u8>,
        keys: Vec<u8>,
        index: Option<HostIndex>,
    ) -> std::result::Result<HostEarlierData, JsValue> {
        let earlier = open(host, &Founded { genesis, keys }, index)?;
        EarlierData::of(earlier).map(Self).map_err(|error| told(&error))
    }

    /// Whether changes are missing among them.
    #[wasm_bindgen(js_name = isDamaged)]
    pub fn is_damaged(&self) -> bool {
        self.0.is_damaged()
    }

    /// The documents that were stored in parts, one on each line.
    #[wasm_bindgen(js_name = splitDocuments)]
    pub fn split_documents(&self) -> String {
        self.0.split_documents().to_owned()
    }
}

/// What to do with a connection: send these bytes, or end it if there are none.
#[wasm_bindgen(js_name = Outgoing, getter_with_clone)]
pub struct HostOutgoing {
    /// Its number.
    pub link: u32,
    /// The message.
    pub bytes: Option<Vec<u8>>,
}

/// A linking under way, as JavaScript holds it.
#[wasm_bindgen(js_name = Joining)]
pub struct HostJoining {
    host: Host,
    joining: Joining,
}

/// What to do next for a linking: one of the fields says it.
#[wasm_bindgen(js_name = Step, getter_with_clone)]
#[derive(Default)]
pub struct HostStep {
    /// Send this.
    pub say: Option<Vec<u8>>,
    /// Show these digits.
    pub digits: Option<String>,
    /// Store this identity: its first record. The fields below belong to it.
    pub genesis: Option<Vec<u8>>,
    /// Secrets of this device.
    pub keys: Option<Vec<u8>>,
    /// The records that let it in.
    pub records: Vec<js_sys::Uint8Array>,
    /// What people call the identity.
    pub name: Option<String>,
    /// The device to dial from now on.
    pub device: Option<String>,
    /// Others to dial, as JSON: pairs of a device and an address.
    pub others: Option<String>,
    /// It is over, with this error of the local API; empty if all is well.
    pub ended: Option<String>,
}

impl From<Joined> for HostStep {
    fn from(joined: Joined) -> Self {
        Self {
            genesis: Some(joined.founded.genesis),
            keys: Some(joined.founded.keys),
            records: joined.records.iter().map(|one| one.as_slice().into()).collect(),
            name: Some(joined.name),
            device: Some(joined.device.to_string()),
            others: serde_json::to_string(&joined.others).ok(),
            ..Self::default()
        }
    }
}

#[wasm_bindgen(js_class = Joining)]
impl HostJoining {
    /// Begins with the code that another device shows.
    pub fn begin(host: Host, code: &str, name: &str) -> std::result::Result<HostJoining, JsValue> {
        let joining = Joining::begin(&mut || tick(&host), code, name);
        let joining = joining.map_err(|error| told(&error))?;
        Ok(Self { host, joining })
    }

    /// A connection was opened.
    pub fn dial(&mut self) {
        let Self { host, joining } = self;
        joining.dial(&mut || tick(host));
    }

    /// Takes a message; `false`: the connection is of no use.
    pub fn hear(&mut self, bytes: &[u8]) -> bool {
        let Self { host, joining } = self;
        joining.hear(&mut || tick(host), bytes)
    }

    /// The connection has ended.
    #[wasm_bindgen(js_name = hangUp)]
    pub fn hang_up(&mut self) {
        self.joining.hang_up();
    }

    /// When to call `tick`, in milliseconds since 1970.
    pub fn deadline(&self) -> Option<f64> {
        self.joining.deadline_ms().map(number)
    }

    /// The deadline has passed.
    pub fn tick(&mut self) {
        let Self { host, joining } = self;
        joining.tick(&mut || tick(host));
    }

    /// The identity is stored.
    pub fn stored(&mut self) {
        let Self { host, joining } = self;
        joining.stored(&mut || tick(host));
    }

    /// The person gave up.
    pub fn cancel(&mut self) {
        let Self { host, joining } = self;
        joining.cancel(&mut || tick(host));
    }

    /// What to do next.
    pub fn next(&mut self) -> Option<HostStep> {
        let rest = HostStep::default();
        self.joining.next_step().map(|step| match step {
            Step::Say(bytes) => HostStep { say: Some(bytes), ..rest },
            Step::Show(digits) => HostStep { digits: Some(digits), ..rest },
            Step::Store(joined) => (*joined).into(),
            Step::End(outcome) => {
                let error = outcome.err();
                let text = error.map(|error| serde_json::to_string(&error));
                let text = text.map(|text| text.expect("an error has a JSON form"));
                HostStep { ended: Some(text.unwrap_or_default()), ..rest }
            }
        })
    }
}

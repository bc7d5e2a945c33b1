//! Letting a device in: drives the admitting machine of `root/identity` over a link, as the person
//! says.
//!
//! Every step a machine wants remembered is a file before anything is said, so a pod killed at any
//! moment goes on where it was: [`resume`] restores both sides when the pod starts.
//!
//! In this folder:
//!
//! - `joining`: the other side, a device that is let in
//! - `long_control`: it fetches the control records that its admission does not hold
//! - `earlier_data`: what such a device had before comes along
//! - `relay`: linking through a cloud peer
//! - `invitation`: the addresses and links shown with a code
//! - `relink`: a device that was removed is linked again

mod dialling;
pub mod earlier_data;
mod invitation;
mod joining;
mod long_control;
pub(crate) mod relay;
pub mod relink;

pub use joining::{first_sync, join};
pub use relay::server::{RelayListener, forward as relay_to_admitter};

use data_encoding::HEXLOWER;
use invitation::Offer;
use relay::client::Registrations;
use rhizome_api::device::{Device, LinkAnswer, LinkConfirmRequest, LinkEvent};
use rhizome_api::{ApiError, Empty, Problem, Secret};
use rhizome_block::{CborError, encode};
use rhizome_channel::LINK_STREAM;
use rhizome_home::clock::{self, Moment};
use rhizome_identity::link::{
    ADMISSION_BYTES_MAX, Admission, Admitter, AdmitterEffect, AdmitterInput, AdmitterOutcome, Code,
    Introduction, Invite, Refusal,
};
use rhizome_identity::{Acceptance, DeviceId};
use rhizome_net::Incoming;
use rhizome_node::Caller;
use rhizome_node::Node;
use rhizome_node::api_error;
use rhizome_node::device_kind;
use rhizome_node::identity::Identity;
use rhizome_node::identity::control::control_log;
use rhizome_node::identity::device::describe;
use rhizome_node::identity::facts::Facts;
use rhizome_node::local_port::PortGuard;
use rhizome_replica::{Command, Replica};
use rhizome_request::device_error::link_refused as refused;
use serde_bytes::ByteBuf;
use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;

/// File of an admitting machine, in the identity's folder.
const ADMITTER_NOTE: &str = "linking";

/// Most bytes of control records in an admission. Names and addresses are there as well.
const RECORDS_BYTES_MAX: usize = ADMISSION_BYTES_MAX - (256 << 10);

/// Most inputs that wait for a linking machine; people and one peer produce them.
const INPUTS_MAX: usize = 32;

/// How long nobody is heard after a message that did not find the code, whoever calls and over
/// however many connections: 60,000 tries while a code lasts, among 415 million rendezvous. All
/// wait in one line, so hundreds of strangers delay a newcomer by a second.
const MISS_PAUSE: Duration = Duration::from_millis(2);

/// How long a newcomer that was answered for the last time is given to hear it and hang up.
const GOODBYE: Duration = Duration::from_secs(5);

/// How long to wait for the port of web pages.
const DOOR: Duration = Duration::from_secs(1);

/// The one linking that this pod may have under way on either side.
#[derive(Default)]
pub struct Linking {
    session: Mutex<Option<mpsc::Sender<DeskInput>>>,
    newcomer: tokio::sync::Mutex<Option<JoinHandle<()>>>,
    /// Held while a device that joined brings along what it had.
    pub settling: tokio::sync::Mutex<()>,
    /// Held while one that was linked again brings back what it wrote.
    pub bringing_along: tokio::sync::Mutex<()>,
}

enum DeskInput {
    /// A newcomer said something.
    Said(Vec<u8>, Dialer),
    /// The person typed the digits.
    Typed(LinkConfirmRequest, oneshot::Sender<Result<(), ApiError>>),
    /// The person gave up.
    Cancel,
}

impl Linking {
    fn session(&self) -> Option<mpsc::Sender<DeskInput>> {
        let session = self.session.lock().unwrap_or_else(PoisonError::into_inner);
        session.clone().filter(|session| !session.is_closed())
    }

    fn open(&self) -> Option<mpsc::Receiver<DeskInput>> {
        let mut session = self.session.lock().unwrap_or_else(PoisonError::into_inner);
        if session.as_ref().is_some_and(|session| !session.is_closed()) {
            return None;
        }
        let (sender, receiver) = mpsc::channel(INPUTS_MAX);
        *session = Some(sender);
        Some(receiver)
    }
}

/// Goes on with linkings that a kill interrupted.
pub fn resume(node: &Node) {
    joining::resume(node);
    for identity in node.identities() {
        let Some(bytes) = identity.home.note(ADMITTER_NOTE) else { continue };
        match (Admitter::from_bytes(&bytes), node.state::<Linking>().open()) {
            (Ok(machine), Some(inputs)) => {
                let (events, _) = mpsc::channel(INPUTS_MAX);
                let (node, _door, begun) =
                    (node.clone(), node.local_port().hold_open(), Moment::now());
                let relays = Registrations::default();
                let admitting = Admitting { node, identity, machine, events, _door, begun, relays };
                admitting.node.tasks().spawn_graceful(admitting.run_until_stopped(inputs));
            }
            (Err(error), _) => tracing::error!(%error, "cannot resume linking"),
            (_, None) => {}
        }
    }
}

/// Shows a code and waits until a device was linked or the code is burned.
pub async fn start_link(
    caller: &Caller,
    events: mpsc::Sender<LinkEvent>,
) -> Result<LinkAnswer, ApiError> {
    let node = caller.node();
    let identity = caller.identity()?;
    rhizome_node::identity::membership::only_admins(&identity).await?;
    Box::pin(renew_checkpoint(&identity)).await?;
    let inputs = node.state::<Linking>().open().ok_or_else(|| {
        let busy = ApiError::new(Problem::LINK_BUSY, "linking is already in progress");
        busy.hint("rhizome device link --cancel")
    })?;
    let _door = node.local_port().hold_open();
    let root = identity.handle.look(|replica, _| replica.control().state().root());
    let invite = Invite {
        identity: identity.id(),
        root: root.await?,
        device: identity.handle.device(),
        code: Code::from_random(clock::random()),
        random: clock::random(),
    };
    let machine = Admitter::new(clock::now_ms(), &invite);
    let admitting = Admitting {
        node: node.clone(),
        identity: Arc::clone(&identity),
        machine,
        events,
        _door,
        begun: Moment::now(),
        relays: Registrations::default(),
    };
    // On its own: whoever shows the code may go away while a device is being let in.
    let running = admitting.node.tasks().spawn_graceful(admitting.run_until_stopped(inputs));
    match running.await.map_err(|error| api_error::internal(&error))? {
        Some(AdmitterOutcome::Linked(device)) => {
            let device = describe(&identity, device).await;
            Ok(LinkAnswer { may_replace: predecessors(&identity, &device).await, device })
        }
        Some(AdmitterOutcome::Unclaimed(_)) => Err(ApiError::new(
            Problem::LINK_EXPIRED,
            "the device was approved but never fetched its keys",
        )
        .hint("rhizome device list")),
        Some(AdmitterOutcome::Refused(why)) => Err(refused(why)),
        None => Err(ApiError::new(Problem::INTERRUPTED, "linking was interrupted")),
    }
}

/// The absent devices that `new` may replace.
async fn predecessors(identity: &Identity, new: &Device) -> Vec<Device> {
    let Ok(mut facts) = Facts::of(identity).await else { return Vec::new() };
    facts.overlook_stalled(identity);
    let mut devices = facts.devices();
    // A peer reports a device as connected for a minute after its storage was erased.
    let is_namesake = |old: &Device| old.name == new.name && !old.connected;
    let is_alike = |old: &Device| old.kind == new.kind && old.path.is_none();
    devices.retain(|it| it.trusted && !it.this && it.id != new.id);
    devices.retain(|it| is_namesake(it) || is_alike(it));
    devices.sort_by_key(|it| !is_namesake(it));
    devices
}

/// After a restore, a host may have no history and only the checkpoint of a removed device. A new
/// device does not trust that, so it could not sync through the host.
///
/// # Errors
///
/// Fails if the identity is closed.
pub async fn renew_checkpoint(identity: &Identity) -> Result<(), ApiError> {
    let is_needed = identity.handle.look(|replica, access| {
        let mut devices = replica.control().state().devices();
        devices.any(|(_, it)| it.is_live() && !it.holds_keys())
            && !matches!(replica.standing(access), Ok(None))
            && !matches!(replica.lacks_trusted_checkpoint(access), Ok(false))
    });
    if is_needed.await?
        && let Err(error) = rhizome_node::snapshot::cut_confirmed(identity).await
    {
        tracing::warn!(%error, "cannot create a checkpoint for the new device");
    }
    Ok(())
}

/// The person typed the digits that the newcomer shows.
pub async fn confirm(caller: &Caller, request: LinkConfirmRequest) -> Result<Empty, ApiError> {
    let session = caller.node().state::<Linking>().session().ok_or_else(nobody_waits)?;
    let (reply, answer) = oneshot::channel();
    session.send(DeskInput::Typed(request, reply)).await.map_err(|_| nobody_waits())?;
    answer.await.map_err(|_| nobody_waits())??;
    Ok(Empty {})
}

fn nobody_waits() -> ApiError {
    ApiError::new(Problem::LINK_EXPIRED, "no such device is waiting to be linked")
}

/// Burns the code that is shown.
pub async fn cancel(caller: &Caller) -> Result<Empty, ApiError> {
    cancel_session(caller.node()).await;
    Ok(Empty {})
}

async fn cancel_session(node: &Node) {
    if let Some(session) = node.state::<Linking>().session() {
        // One that has just ended needs no cancelling.
        let _ = session.send(DeskInput::Cancel).await;
    }
}

/// A newcomer that dialled.
#[derive(Clone)]
pub struct Dialer {
    /// From where.
    pub address: IpAddr,
    /// What is said to it.
    pub answers: mpsc::Sender<Vec<u8>>,
}

/// A newcomer said something. `false`: no code is shown, as it is told.
pub async fn said(node: &Node, dialer: &Dialer, bytes: Vec<u8>) -> bool {
    if relay_to_admitter(node, dialer, &bytes)
        || relay::server::forward_to_nodes(node, dialer, &bytes).await
    {
        return true;
    }
    let Some(session) = node.state::<Linking>().session() else {
        if relay::server::may_resume(node, &bytes) {
            return true;
        }
        let no = rhizome_identity::link::refusal(Refusal::NoSuchCode);
        let _ = dialer.answers.send(no).await;
        return false;
    };
    session.send(DeskInput::Said(bytes, dialer.clone())).await.is_ok()
}

/// Answers a newcomer that dialled.
pub async fn answer(node: Node, incoming: Incoming) {
    let Ok((LINK_STREAM, mut sender, mut receiver)) = incoming.link.accept_stream().await else {
        return;
    };
    let (answers, mut queue) = mpsc::channel::<Vec<u8>>(INPUTS_MAX);
    let writing = node.tasks().spawn(async move {
        while let Some(bytes) = queue.recv().await {
            if sender.send(&bytes).await.is_err() || sender.flush().await.is_err() {
                return;
            }
        }
        let _ = sender.finish().await;
    });
    let dialer = Dialer { address: incoming.link.remote_addr().ip(), answers };
    while let Ok(Some(bytes)) = receiver.receive().await {
        if !said(&node, &dialer, bytes.to_vec()).await {
            break;
        }
    }
    drop(dialer);
    // What was queued is sent before the link is dropped, and heard before it is closed.
    let _ = writing.await;
    let _ = tokio::time::timeout(GOODBYE, incoming.link.closed()).await;
}

/// Drives an admitting machine.
struct Admitting {
    node: Node,
    identity: Arc<Identity>,
    machine: Admitter,
    events: mpsc::Sender<LinkEvent>,
    /// The newcomer may be a page of this computer's browser.
    _door: PortGuard,
    begun: Moment,
    relays: Registrations,
}

impl Admitting {
    /// A code ends while the computer sleeps, and though its clock is put back.
    fn now_ms(&self) -> u64 {
        self.begun.steady_ms().max(clock::now_ms())
    }

    /// Runs to its end, or until the pod ends; then it goes on when the pod starts again.
    async fn run_until_stopped(self, inputs: mpsc::Receiver<DeskInput>) -> Option<AdmitterOutcome> {
        let node = self.node.clone();
        tokio::select! {
            outcome = self.run(inputs) => outcome,
            () = node.asked_to_stop() => None,
        }
    }

    async fn run(mut self, mut inputs: mpsc::Receiver<DeskInput>) -> Option<AdmitterOutcome> {
        self.relays = Registrations::start(&self.node, &self.identity, &self.machine).await;
        // Who spoke last in the exchange that took the code, and whose message is being answered.
        let (mut newcomer, mut speaker): (Option<Dialer>, Option<Dialer>) = (None, None);
        let mut todo = self.machine.step(self.now_ms(), AdmitterInput::Opened);
        let mut watched = true;
        let mut typed: Option<oneshot::Sender<Result<(), ApiError>>> = None;
        loop {
            let peer = speaker.as_ref().or(newcomer.as_ref());
            if let Some(outcome) = self.perform_all(std::mem::take(&mut todo), peer).await {
                let right = match outcome {
                    AdmitterOutcome::Refused(why) => Err(refused(why)),
                    _ => Ok(()),
                };
                typed.take().map(|reply| reply.send(right));
                return Some(outcome);
            }
            typed.take().map(|reply| reply.send(Ok(())));
            if speaker.take().is_some() && self.machine.session().is_none() {
                tokio::time::sleep(MISS_PAUSE).await;
            }
            let input = tokio::select! {
                next = inputs.recv() => match next? {
                    DeskInput::Said(bytes, dialer) => {
                        if self.machine.is_of_exchange(&bytes) {
                            newcomer = Some(dialer.clone());
                        }
                        speaker = Some(dialer);
                        AdmitterInput::Received(bytes)
                    }
                    DeskInput::Typed(request, reply) if self.is_meant(&request.session) => {
                        typed = Some(reply);
                        AdmitterInput::Typed(request.digits)
                    }
                    DeskInput::Typed(_, reply) => {
                        let _ = reply.send(Err(nobody_waits()));
                        continue;
                    }
                    DeskInput::Cancel => match self.machine.admitted_device() {
                        // It was let in, and may never come for its keys.
                        Some(device) => {
                            let outcome = AdmitterOutcome::Unclaimed(device);
                            self.finish(outcome).await;
                            return Some(outcome);
                        }
                        None => AdmitterInput::Declined,
                    },
                },
                () = until(self.now_ms(), self.machine.deadline()) => AdmitterInput::DeadlinePassed,
                news = news_of(&self.identity, self.machine.admitted_device()) => news,
                // A code that nobody looks at any more is burned; an admission goes on.
                () = self.events.closed(), if watched => {
                    watched = false;
                    AdmitterInput::Declined
                }
            };
            todo = self.machine.step(self.now_ms(), input);
        }
    }

    /// Does what the machine asks for, and what follows from that. Returns the end, if it came.
    async fn perform_all(
        &mut self,
        todo: Vec<AdmitterEffect>,
        peer: Option<&Dialer>,
    ) -> Option<AdmitterOutcome> {
        self.relays.update(&self.machine);
        let mut todo = VecDeque::from(todo);
        while let Some(effect) = todo.pop_front() {
            match effect {
                AdmitterEffect::Finish(outcome) => {
                    self.finish(outcome).await;
                    return Some(outcome);
                }
                AdmitterEffect::Admit(introduction) => {
                    let next = self.admit(&introduction).await;
                    todo.extend(self.machine.step(self.now_ms(), next));
                }
                effect => self.perform(effect, peer).await,
            }
        }
        None
    }

    /// What people call the exchange, once a newcomer has taken the code.
    fn session_name(&self) -> Option<String> {
        self.machine.session().map(|session| HEXLOWER.encode(&session[..8]))
    }

    /// Whether digits are for this exchange: those for an earlier one would burn its code.
    fn is_meant(&self, session: &str) -> bool {
        self.session_name().is_some_and(|name| session.is_empty() || session == name)
    }

    async fn perform(&mut self, effect: AdmitterEffect, peer: Option<&Dialer>) {
        match effect {
            AdmitterEffect::Persist(bytes) => {
                if let Err(error) = self.identity.home.write_note(ADMITTER_NOTE, &bytes) {
                    tracing::error!(%error, "cannot save linking progress");
                }
            }
            AdmitterEffect::ShowCode { code, expires_ms } => self.show(&code, expires_ms).await,
            AdmitterEffect::Send(bytes) => {
                if let Some(peer) = peer {
                    // Nobody waits for a caller that does not read: a newcomer asks again.
                    let _ = peer.answers.try_send(bytes);
                }
            }
            AdmitterEffect::AskPerson { name, kind } => {
                let session = self.session_name().unwrap_or_default();
                let kind = device_kind::to_api(kind);
                let address = peer.map_or_else(String::new, |peer| peer.address.to_string());
                let asking = LinkEvent::Asking { session, name, kind, address };
                let _ = self.events.send(asking).await;
            }
            AdmitterEffect::Admit(_) | AdmitterEffect::Finish(_) => {}
        }
    }

    async fn show(&mut self, code: &Code, expires_ms: u64) {
        let addresses = self.node.addresses();
        let hosts = self.relays.ready().await;
        let Offer { qr_text, relays, phone } = Offer::new(&self.node, &self.identity, code, hosts);
        let (words, phone) = (Secret(code.to_string()), Some(phone));
        let mut web = self.node.local_port().watch_address();
        let opened = tokio::time::timeout(DOOR, web.wait_for(Option::is_some)).await;
        let page = opened.ok().and_then(Result::ok).and_then(|address| *address);
        let page = page.map(|address| format!("ws://{address}"));
        let shown = LinkEvent::Code { words, qr_text, expires_ms, addresses, page, relays, phone };
        let _ = self.events.send(shown).await;
    }

    /// Lets the newcomer in by a control record, unless that was done before a crash.
    async fn admit(&self, introduction: &Introduction) -> AdmitterInput {
        let device = introduction.signing;
        let handle = &self.identity.handle;
        let known = handle.look(move |replica, _| replica.control().state().is_live(&device));
        let root = handle.look(|replica, _| replica.control().state().root()).await;
        let (Ok(known), Ok(root)) = (known.await, root) else { return AdmitterInput::NotAdmitted };
        if !known {
            let acceptance = Acceptance {
                root,
                signing: device,
                sealing: Some(introduction.sealing),
                kind: introduction.kind,
            };
            let (signature, name) = (introduction.acceptance, introduction.name.clone());
            let command = Command::Admit { acceptance, signature, name };
            if let Err(error) = handle.command(command).await {
                tracing::error!(error = &error as &dyn std::error::Error, "cannot enroll a device");
                return AdmitterInput::NotAdmitted;
            }
        }
        match self.admission().await {
            Some(bytes) => AdmitterInput::Admitted(bytes),
            None => AdmitterInput::NotAdmitted,
        }
    }

    async fn admission(&self) -> Option<Vec<u8>> {
        let meta = self.identity.home.meta().ok()?;
        let (genesis, mut records) = control_log(&self.identity).await?;
        records.truncate(fitting(&records));
        let me = self.identity.handle.device().to_string();
        let mut addresses = meta.addresses;
        let live = rhizome_node::peers::addresses::live_ids(&self.identity).await?;
        addresses.retain(|device, _| live.contains(device));
        addresses.insert(me, self.node.told_addresses());
        addresses.values_mut().for_each(|known| known.retain(|at| !rhizome_net::has_zone(at)));
        let (name, kit_key_id) = (meta.name, meta.kit_key_id);
        let rest = Admission::default();
        let bytes = encode(&Admission { genesis, records, name, kit_key_id, addresses, ..rest });
        bytes.ok().filter(|bytes| bytes.len() <= ADMISSION_BYTES_MAX)
    }

    async fn finish(&self, outcome: AdmitterOutcome) {
        self.identity.home.remove_note(ADMITTER_NOTE);
        if let AdmitterOutcome::Linked(device) = outcome {
            let device = describe(&self.identity, device).await;
            let _ = self.events.send(LinkEvent::Linked { device }).await;
            self.identity.wake.notify_one();
        }
    }
}

/// How many records an admission brings along. After many years there may be more than it holds;
/// the newcomer asks for the rest.
fn fitting(records: &[ByteBuf]) -> usize {
    let sizes = records.iter().scan(0, |bytes, record| {
        *bytes += record.len();
        Some(*bytes)
    });
    sizes.take_while(|bytes| *bytes <= RECORDS_BYTES_MAX).count()
}

/// What becomes of an admitted device, heard by any other way than linking: what it says last may
/// get lost with a process, and nobody says it again.
async fn news_of(identity: &Identity, admitted: Option<DeviceId>) -> AdmitterInput {
    let Some(device) = admitted else { return std::future::pending().await };
    let is_live = move |replica: &Replica| replica.control().state().is_live(&device);
    let is_here = move |replica: &Replica| replica.is_peer_ready(&device);
    let heard = identity.handle.until(move |replica| is_here(replica) || !is_live(replica)).await;
    match (heard, identity.handle.look(move |replica, _| is_live(replica)).await) {
        (Ok(()), Ok(true)) => AdmitterInput::Heard,
        (Ok(()), Ok(false)) => AdmitterInput::Removed,
        // The identity is closing; linking goes on when it is opened again.
        _ => std::future::pending().await,
    }
}

/// Resolves at a deadline, or never.
async fn until(now_ms: u64, deadline_ms: Option<u64>) {
    match deadline_ms {
        Some(at) => tokio::time::sleep(Duration::from_millis(at.saturating_sub(now_ms))).await,
        None => std::future::pending().await,
    }
}

/// A file of this pod cannot be read.
fn unreadable(error: &CborError) -> ApiError {
    let newer = matches!(error, CborError::Version { .. });
    ApiError::from_error(if newer { Problem::FORMAT } else { Problem::DAMAGED }, error)
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_identity::link::{Newcomer, NewcomerEffect, NewcomerInput};
    use rhizome_identity::{DeviceKeys, DeviceKind};
    use rhizome_node::PodOptions;
    use std::net::Ipv4Addr;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_caller_that_reads_no_answers_keeps_nobody_waiting() {
        let dir = tempfile::tempdir().unwrap();
        let options = PodOptions { dir: dir.path().to_owned(), ..PodOptions::default() };
        let node = Node::start(options, |features, _| crate::register(features)).await.unwrap();
        node.create_identity("me", "laptop", DeviceKind::Laptop).unwrap();
        let (events, mut shown) = mpsc::channel(1);
        let (answers, _unread) = mpsc::channel(1);
        let dialer = Dialer { address: Ipv4Addr::LOCALHOST.into(), answers };
        let (code, keys) = (Code::from_random(clock::random()), DeviceKeys::from_bytes(&[1; 64]));
        let stranger = Newcomer::new(0, code, &keys, "Eve", DeviceKind::Phone, &[2; 64]);
        let hello = stranger.unwrap().step(0, NewcomerInput::Opened).pop();
        let Some(NewcomerEffect::Send(hello)) = hello else { panic!("it greets") };
        let owner = Caller::owner(&node);
        let others = async {
            shown.recv().await.unwrap();
            for _ in 0..3 {
                assert!(said(&node, &dialer, hello.clone()).await);
            }
            cancel(&owner).await.unwrap();
        };
        let both = async { tokio::join!(start_link(&owner, events), others).0 };
        let ended = tokio::time::timeout(Duration::from_secs(30), both).await;
        assert_eq!(ended.expect("the person is heard").unwrap_err().id, Problem::LINK_REFUSED.id);
        node.stop().await;
    }
}

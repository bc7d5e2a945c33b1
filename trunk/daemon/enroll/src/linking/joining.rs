//! Becoming a device of an identity that exists: drives the newcomer's machine of `root/identity`.

use super::dialling::{Line, Unreached, dial};
use super::long_control::whole_admission;
use super::relink;
use super::{INPUTS_MAX, refused, unreadable, until};
use crate::linking::Linking;
use crate::linking::earlier_data::{self, Earlier};
use rhizome_api::device::{JoinAnswer, JoinEvent, JoinRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_block::{decode, encode};
use rhizome_home::IdentityMeta;
use rhizome_home::clock::{self, Moment};
use rhizome_home::platform;
use rhizome_identity::link::{
    Admission, Code, Invitation, Joining, Newcomer, NewcomerEffect, NewcomerInput, NewcomerOutcome,
    Refusal,
};
use rhizome_identity::{DeviceKeys, Genesis, IdentityId, KeyFile};
use rhizome_node::Caller;
use rhizome_node::Node;
use rhizome_node::device_kind;
use rhizome_node::documents::quarantine::review;
use rhizome_node::documents::totals::Totals;
use rhizome_node::identity::Identity;
use rhizome_node::identity::control::take_records;
use rhizome_node::identity::device::describe;
use rhizome_node::identity::facts::Facts;
use rhizome_node::identity::handle::AskError;
use rhizome_node::names::tell_apart;
use rhizome_node::order::voters::plan_voters;
use rhizome_node::peers::conversation::SavedJoining;
use rhizome_node::peers::dial::is_removed;
use rhizome_replica::Replica;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::{mpsc, oneshot};
use tokio::task::block_in_place;

/// File of a newcomer's machine, in the pod's folder.
const NEWCOMER_FILE: &str = "joining";

/// File of an admission that was stored and not taken in yet, in the identity's folder.
const ADMISSION_NOTE: &str = "admission";

/// How long nothing may arrive at a device that joined before `join` answers all the same.
const FIRST_SYNC: Duration = Duration::from_secs(60);

/// How often people are told how much has arrived.
const PROGRESS: Duration = Duration::from_millis(200);

/// The least time for a response. A slow dial can use up the whole retry interval.
const RESPONSE_MS_MIN: u64 = 2_000;

/// Goes on with what a kill interrupted.
pub fn resume(node: &Node) {
    for identity in node.identities() {
        let Some(bytes) = identity.home.note(ADMISSION_NOTE) else { continue };
        node.tasks().spawn(async move {
            if let Err(error) = take_admission(&identity, &bytes).await {
                tracing::error!(%error, "cannot apply a saved admission");
            }
        });
    }
    if let Ok(bytes) = std::fs::read(node.dir().join(NEWCOMER_FILE)) {
        let node = node.clone();
        node.tasks().spawn(async move {
            let (events, _) = mpsc::channel(INPUTS_MAX);
            if let Err(error) = resume_join(&node, &bytes, events).await {
                tracing::warn!(%error, "resumed linking failed");
            }
        });
    }
}

/// Joins the identity of the device that shows a code.
pub async fn join(
    caller: &Caller,
    request: JoinRequest,
    events: mpsc::Sender<JoinEvent>,
) -> Result<JoinAnswer, ApiError> {
    let node = caller.node();
    let (code, mut at) = parse_code(request.code.expose())?;
    // Before anything is waited for: the person has agreed for the one in use now.
    let earlier = if request.apart { None } else { caller.identity().ok() };
    at.extend(request.at);
    at.extend(rhizome_node::peers::lan::linking_addresses(node, !at.is_empty()).await);
    let mut known = BTreeSet::new();
    at.retain(|address| known.insert(address.clone()));
    if at.is_empty() {
        return Err(ApiError::new(
            Problem::PEER_UNREACHABLE,
            "cannot join: the other device's address is unknown",
        )
        .hint("rhizome device join --at HOST:PORT"));
    }
    let keys = DeviceKeys::from_bytes(&clock::random());
    // It is called what it was called before, unless the two are to know nothing of each other.
    let was = match &earlier {
        Some(earlier) => Some(describe(earlier, earlier.handle.device()).await),
        None => None,
    };
    let was = was.filter(|was| !was.name.is_empty());
    // The original of a copied folder keeps the name.
    let is_copy = earlier.as_ref().is_some_and(|it| relink::is_new_computer(it));
    let name = request.name.or_else(|| Some(was.as_ref().filter(|_| !is_copy)?.name.clone()));
    let name = name.unwrap_or_else(platform::computer_name);
    let kind = request.kind.or(was.map(|was| was.kind));
    let kind = kind.map_or_else(device_kind::guessed, device_kind::from_api);
    let machine = Newcomer::new(clock::now_ms(), code, &keys, &name, kind, &clock::random())
        .map_err(|error| ApiError::from_error(Problem::INVALID, &error))?;
    let brings = match &earlier {
        // Linked again, a removed device brings what it was given back: that was agreed to before.
        Some(earlier) if !request.unasked || is_removed(earlier).await => Some(earlier.id()),
        _ => None,
    };
    // It is closed and reopened if this pod gets new keys.
    drop(earlier);
    run_newcomer(node, machine, Plan { at, brings }, events).await
}

/// A code as typed, or the text of a QR code, which brings addresses along.
fn parse_code(text: &str) -> Result<(Code, Vec<String>), ApiError> {
    let text = text.trim();
    if let Ok(invitation) = text.parse::<Invitation>() {
        return Ok((*invitation.code(), invitation.addresses().to_vec()));
    }
    let code = text.parse::<Code>();
    let code = code.map_err(|error| ApiError::from_error(Problem::INVALID, &error))?;
    Ok((code, Vec::new()))
}

async fn resume_join(
    node: &Node,
    bytes: &[u8],
    events: mpsc::Sender<JoinEvent>,
) -> Result<JoinAnswer, ApiError> {
    let saved: SavedJoining = decode(bytes).map_err(|error| unreadable(&error))?;
    let machine = Newcomer::from_bytes(&saved.machine)
        .map_err(|error| ApiError::from_error(Problem::DAMAGED, &error))?;
    run_newcomer(node, machine, Plan { at: saved.at, brings: saved.brings }, events).await
}

/// How a newcomer joins.
struct Plan {
    /// Where the other device may be.
    at: Vec<String>,
    /// The identity whose documents come along.
    brings: Option<IdentityId>,
}

/// Drives a newcomer's machine on its own: whoever asked may go away, and the trusted device may be
/// letting it in by then. A later attempt takes the place of one that still runs.
async fn run_newcomer(
    node: &Node,
    machine: Newcomer,
    plan: Plan,
    events: mpsc::Sender<JoinEvent>,
) -> Result<JoinAnswer, ApiError> {
    let mut running = node.state::<Linking>().newcomer.lock().await;
    if let Some(earlier) = running.take() {
        earlier.abort();
        // It has ended, one way or the other, before its file is written anew.
        let _ = earlier.await;
    }
    let (reply, answer) = oneshot::channel();
    let node = node.clone();
    *running = Some(node.tasks().spawn_graceful(async move {
        tokio::select! {
            joined = newcomer(&node, machine, plan, events) => {
                // Whoever asked may have gone away.
                let _ = reply.send(joined);
            }
            () = node.asked_to_stop() => {}
        }
    }));
    drop(running);
    let interrupted = || ApiError::new(Problem::INTERRUPTED, "joining was interrupted");
    answer.await.map_err(|_| interrupted())?
}

async fn newcomer(
    node: &Node,
    machine: Newcomer,
    plan: Plan,
    events: mpsc::Sender<JoinEvent>,
) -> Result<JoinAnswer, ApiError> {
    let (joined, line, dialled) = (None, None, String::new());
    let (unreached, told) = (Unreached::default(), events.clone());
    let mut joining = JoiningTask {
        node,
        machine,
        plan,
        events,
        joined,
        line,
        dialled,
        unreached,
        strangers: Vec::new(),
        said: Vec::new(),
    };
    joining.run().await?;
    let identity = joining.joined.ok_or_else(|| {
        ApiError::new(Problem::INTERRUPTED, "linking ended before the identity was received")
    })?;
    arrive(node, identity, &told).await
}

/// Waits for the documents of the identity that was joined, and brings those along that were here.
async fn arrive(
    node: &Node,
    identity: Arc<Identity>,
    told: &mpsc::Sender<JoinEvent>,
) -> Result<JoinAnswer, ApiError> {
    let meta = identity.home.meta()?;
    let mut joined = rhizome_api::identity::Identity {
        id: identity.id().to_string(),
        name: meta.name,
        current: true,
        kit_key_id: meta.kit_key_id,
        kit_confirmed: false,
        kit_here: false,
        locked: false,
    };
    // Whoever asked may have gone away.
    let _ = told.send(JoinEvent::Joined { identity: joined.clone() }).await;
    identity.wake.notify_one();
    let used_before = Caller::owner(node).identity().ok();
    if !earlier_data::brings(&identity) {
        node.choose(&identity.id())?;
    }
    let began = Instant::now();
    let earlier = earlier_data::settle_in(node, &identity, told).await;
    // Whatever lacks sooner than that was written a moment ago.
    let incomplete = began.elapsed() >= FIRST_SYNC
        && !identity.handle.look(|replica, _| has_caught_up(replica)).await?;
    let Earlier { adopted, apart, mut history_in, waits, left, outdated_kit } = earlier;
    plan_voters(&identity).await;
    relink::bring_along(node, &identity).await;
    if identity.handle.store().is_full() {
        let message = "this device is linked, but its disk is too full to store the documents";
        let hint = "free up disk space; the documents then sync automatically";
        return Err(ApiError::new(Problem::DISK, message).hint(hint));
    }
    let facts = Facts::of(&identity).await?;
    let quarantined = review::summary(&*identity, &facts).await?.waiting;
    let totals = block_in_place(|| Totals::of(&identity, &facts))?;
    let attachments_missing = block_in_place(|| totals.missing(identity.handle.index()))?;
    let is_untold = apart.is_none() && adopted == 0 && waits.is_none();
    let superseded = history_in.as_mut().filter(|_| apart.is_none());
    joined.name = tell_apart(node, &identity, superseded).await?;
    let apart = if is_untold { earlier_data::beside(node, &identity, used_before) } else { apart };
    Ok(JoinAnswer {
        attachments_missing,
        identity: joined,
        device: describe(&identity, identity.handle.device()).await,
        documents: totals.documents,
        adopted,
        apart,
        waits,
        left,
        history_in,
        outdated_kit,
        quarantined,
        incomplete,
        history_pending: rhizome_node::checkpoint_sync::progress(&identity).is_some(),
    })
}

/// Whether all is here that a connected device said was ordered, and that the one had which let
/// this one in: a host may lag, or lie.
fn has_caught_up(replica: &Replica) -> bool {
    let status = replica.status();
    status.ready_peers().any(|peer| peer.order_at <= status.applied.i)
        && status.applied == status.end
        && replica.is_as_far_as_its_admission()
}

/// Waits until everything a connected device offers is here, nothing came for too long, or the disk
/// is full.
pub async fn first_sync(identity: &Identity, told: &mpsc::Sender<JoinEvent>) {
    let synced = identity.handle.until(has_caught_up);
    let mut synced = std::pin::pin!(synced);
    let (me, mut since, mut before) = (identity.handle.device(), Instant::now(), 0);
    while identity.inflow.silence(since) < FIRST_SYNC && !identity.handle.store().is_full() {
        tokio::select! {
            _ = &mut synced => return,
            () = tokio::time::sleep(PROGRESS) => {}
        }
        let Ok(status) = identity.handle.look(|replica, _| replica.status()).await else { return };
        // What is written here meanwhile is no progress.
        let theirs = status.logs.iter().filter(|log| log.log.author != me);
        let changes = theirs.map(|log| log.held).sum();
        if before == changes {
            continue;
        }
        (since, before) = (Instant::now(), changes);
        let ahead = status.peers.iter().map(|peer| peer.ahead).max().unwrap_or_default();
        // Whoever asked may have gone away, or be slow; the next one says more.
        let _ =
            told.try_send(JoinEvent::Progress { changes, total: ahead.saturating_add(changes) });
    }
    tracing::info!("initial sync continues in the background");
}

/// Drives a newcomer's machine.
struct JoiningTask<'a> {
    node: &'a Node,
    machine: Newcomer,
    plan: Plan,
    events: mpsc::Sender<JoinEvent>,
    joined: Option<Arc<Identity>>,
    line: Option<Line>,
    /// The address at the other end of the line.
    dialled: String,
    /// Why nobody was reached the last time.
    unreached: Unreached,
    /// Who answered, and shows no such code.
    strangers: Vec<String>,
    /// What was said last.
    said: Vec<u8>,
}

impl JoiningTask<'_> {
    async fn run(&mut self) -> Result<(), ApiError> {
        // A new computer may have its clock put right at any moment.
        let (begun, mut input) = (Moment::now(), NewcomerInput::Opened);
        loop {
            let is_redial = self.line.is_none();
            let mut todo = self.machine.step(begun.steady_ms(), input);
            while !todo.is_empty() {
                let mut more = Vec::new();
                for effect in std::mem::take(&mut todo) {
                    match effect {
                        NewcomerEffect::Finish(outcome) => return self.finish(outcome),
                        NewcomerEffect::Join(joining) => {
                            let stored = self.store(*joining).await;
                            if matches!(&stored, Err(error) if error.id == Problem::EXISTS.id) {
                                // It never will be, and is not tried at each start.
                                self.forget();
                            }
                            self.joined = Some(stored?);
                            let stored = NewcomerInput::Stored;
                            more.extend(self.machine.step(begun.steady_ms(), stored));
                        }
                        effect => self.perform(effect).await?,
                    }
                }
                todo = more;
            }
            let earliest = if is_redial { begun.steady_ms() + RESPONSE_MS_MIN } else { 0 };
            let deadline = self.machine.deadline().map(|deadline| deadline.max(earliest));
            input = tokio::select! {
                said = self.hear_no_stranger() => match said {
                    Some(bytes) => NewcomerInput::Received(bytes),
                    _ => {
                        self.line = None;
                        until(begun.steady_ms(), deadline).await;
                        NewcomerInput::DeadlinePassed
                    }
                },
                () = until(begun.steady_ms(), deadline) => {
                    // What was not answered is said again over a new line: the trusted device may
                    // have started anew, and an old line would only be silent.
                    self.line = None;
                    NewcomerInput::DeadlinePassed
                }
            };
        }
    }

    async fn perform(&mut self, effect: NewcomerEffect) -> Result<(), ApiError> {
        match effect {
            NewcomerEffect::Persist(machine) => {
                let saved = SavedJoining::new(machine, self.plan.at.clone(), self.plan.brings);
                let bytes = encode(&saved).expect("bytes and text have a DAG-CBOR form");
                let path = self.node.dir().join(NEWCOMER_FILE);
                rhizome_store::write_private(&path, &bytes)
                    .map_err(|error| ApiError::from_error(Problem::DISK, &error))
            }
            NewcomerEffect::Send(bytes) => {
                self.say(&bytes).await;
                // Waiting would not help.
                let refusal =
                    self.unreached.other_protocol.take().filter(|_| self.joined.is_none());
                refusal.map_or(Ok(()), |error| Err(*error)).inspect_err(|_| self.forget())
            }
            NewcomerEffect::ShowDigits(digits) => {
                self.refuse_if_unfit().await?;
                let _ = self.events.send(JoinEvent::Digits { digits }).await;
                Ok(())
            }
            NewcomerEffect::Join(_) | NewcomerEffect::Finish(_) => Ok(()),
        }
    }

    /// Ends before this device is let in as one that would never come.
    async fn refuse_if_unfit(&self) -> Result<(), ApiError> {
        let Some((admitter, identity)) = self.machine.admitter() else { return Ok(()) };
        let fits = relink::may_join(self.node, &identity, admitter).await;
        fits.inspect_err(|_| self.forget())
    }

    /// Whether this answer is a stranger's, who shows no code: other pods of the network were found
    /// as well. Then it is the turn of the next address, if there is one.
    fn is_stranger(&mut self, said: &[u8]) -> bool {
        let is =
            said == rhizome_identity::link::refusal(Refusal::NoSuchCode) && self.plan.at.len() > 1;
        if is {
            self.plan.at.retain(|address| *address != self.dialled);
            self.strangers.push(format!("{} does not recognize this code", self.dialled));
        }
        is
    }

    /// What the trusted device says; a stranger in its place is left at once for the next address.
    async fn hear_no_stranger(&mut self) -> Option<Vec<u8>> {
        loop {
            let said = hear(&mut self.line).await?;
            if !self.is_stranger(&said) {
                return Some(said);
            }
            self.line = None;
            self.say(&self.said.clone()).await;
        }
    }

    /// Says something to the trusted device; what gets lost is said again by the machine.
    async fn say(&mut self, bytes: &[u8]) {
        bytes.clone_into(&mut self.said);
        if self.line.is_none() {
            match dial(self.node, &self.plan.at).await {
                Ok((line, address)) => (self.line, self.dialled) = (Some(line), address),
                Err(unreached) => self.unreached = unreached,
            }
        }
        if let Some((sender, _, _)) = &mut self.line
            && (sender.send(bytes).await.is_err() || sender.flush().await.is_err())
        {
            self.line = None;
        }
    }

    /// Stores the identity that this device now belongs to.
    async fn store(&mut self, joining: Joining) -> Result<Arc<Identity>, ApiError> {
        let damaged = |error: &(dyn std::error::Error + 'static)| {
            ApiError::from_error(Problem::DAMAGED, error)
        };
        let admission =
            whole_admission(self.node, &joining, &self.machine.keys(), &self.plan.at).await?;
        let genesis = Genesis::from_bytes(&admission.genesis).map_err(|error| damaged(&error))?;
        genesis.verify().map_err(|error| damaged(&error))?;
        if genesis.identity_id() != joining.identity {
            let message = "the other device sent a different identity than it announced";
            return Err(ApiError::new(Problem::PEER_REFUSED, message));
        }
        let home = self.node.home().identity(&joining.identity);
        if home.genesis().is_err() {
            let meta = IdentityMeta {
                name: admission.name.clone(),
                kit_key_id: admission.kit_key_id.clone(),
                addresses: admission.addresses.clone(),
                ..IdentityMeta::default()
            };
            let keys = KeyFile { device: self.machine.keys(), kit: None };
            self.node.home().create(&genesis, &keys, &meta)?;
        } else {
            let (keys, records) = (self.machine.keys(), &admission.records);
            // One that belongs already may have no other way to hear where the others are.
            let mut told = admission.addresses.clone();
            told.retain(|device, _| home.meta().is_ok_and(|it| !it.addresses.contains_key(device)));
            home.change_meta(|meta| meta.addresses.extend(told))?;
            relink::renew(self.node, &home, keys, &genesis, records).await?;
            home.change_meta(|meta| {
                meta.addresses.extend(admission.addresses.clone());
                meta.restoring = None;
            })?;
        }
        let admission = encode(&admission).expect("bytes and text have a DAG-CBOR form");
        home.write_note(ADMISSION_NOTE, &admission)?;
        self.node.admit(&home)?;
        let identity = self.node.open(&home)?;
        take_admission(&identity, &admission).await?;
        // A kill before this has it all done again.
        let earlier = match self.plan.brings {
            Some(id) if id == identity.id() => {
                earlier_data::given_back(self.node, &identity).await?
            }
            brings => self
                .node
                .identities()
                .into_iter()
                .find(|one| brings == Some(one.id()) && !one.hosted),
        };
        if let Some(earlier) = earlier {
            earlier_data::remember(self.node, &identity, &earlier)?;
        }
        Ok(identity)
    }

    fn forget(&self) {
        if let Err(error) = std::fs::remove_file(self.node.dir().join(NEWCOMER_FILE)) {
            tracing::debug!(%error, "cannot remove the linking state file");
        }
    }

    fn finish(&self, outcome: NewcomerOutcome) -> Result<(), ApiError> {
        self.forget();
        match outcome {
            NewcomerOutcome::Linked => Ok(()),
            NewcomerOutcome::Refused(why) => Err(refused(why)),
            NewcomerOutcome::Silence => {
                let mut message = "timed out waiting for the other device".to_owned();
                let why = [self.strangers.as_slice(), &self.unreached.reasons].concat();
                if !why.is_empty() {
                    message = format!("{message}: {}", why.join("; "));
                }
                Err(ApiError::new(Problem::LINK_EXPIRED, message))
            }
            NewcomerOutcome::Cancelled => {
                Err(ApiError::new(Problem::INTERRUPTED, "linking was cancelled"))
            }
        }
    }
}

/// Takes the control records of an admission in and chooses the identity.
async fn take_admission(identity: &Arc<Identity>, bytes: &[u8]) -> Result<(), ApiError> {
    let admission: Admission = decode(bytes).map_err(|error| unreadable(&error))?;
    take_records(identity, &admission.records, Problem::DAMAGED, |error| {
        tracing::debug!(error = &error as &dyn std::error::Error, "control record rejected");
        // On other errors the note stays: without the records this device may know no peer.
        if matches!(error, AskError::Refused(_)) { Ok(()) } else { Err(error.into()) }
    })
    .await?;
    identity.home.remove_note(ADMISSION_NOTE);
    identity.wake.notify_one();
    Ok(())
}

async fn hear(line: &mut Option<Line>) -> Option<Vec<u8>> {
    match line {
        Some((_, queue, _)) => queue.recv().await,
        None => std::future::pending().await,
    }
}

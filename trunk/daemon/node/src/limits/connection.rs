//! Charges the traffic and buffers of one connection to an account.

use super::account::{Account, Payer};
use super::{accounts, lock, notice};
use crate::identity::actor::Backlog;
use crate::peers::connection::Connection;
use crate::{Identity, Node};
use rhizome_identity::DeviceId;
use rhizome_net::{Meter, Pause, Usage};
use rhizome_replica::Message;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

/// After passing this much to the actor, a connection waits for it to catch up.
const QUEUED_BYTES_MAX: usize = 1 << 20;

/// A run is charged in parts, so that it does not hold up the tenant's other devices.
const EVENTS_PER_CHARGE: usize = 64;

/// A longer run is part of a bulk upload.
const INTERACTIVE_EVENTS_MAX: usize = 8;

/// The meters of tenants' sessions, by connection number.
#[derive(Default)]
pub(super) struct Sessions(Mutex<BTreeMap<u64, Arc<ConnectionMeter>>>);

impl Sessions {
    fn find(node: &Node, connection: u64) -> Option<Arc<ConnectionMeter>> {
        lock(&node.state::<Self>().0).get(&connection).cloned()
    }
}

pub(super) struct ConnectionMeter {
    guest: Arc<Account>,
    /// Set once the device is known to be a member.
    tenant: OnceLock<Arc<Account>>,
    incomplete_bytes: AtomicUsize,
    queued_bytes: AtomicUsize,
    backlog: Backlog,
    /// Cancelled when the session has ended or must end.
    pub(super) closing: CancellationToken,
}

impl ConnectionMeter {
    pub(super) fn new(guest: Arc<Account>) -> Arc<Self> {
        Arc::new(Self {
            guest,
            tenant: OnceLock::new(),
            incomplete_bytes: AtomicUsize::new(0),
            queued_bytes: AtomicUsize::new(0),
            backlog: Backlog::default(),
            closing: CancellationToken::new(),
        })
    }

    fn account(&self) -> &Arc<Account> {
        self.tenant.get().unwrap_or(&self.guest)
    }

    pub(super) fn is_charged_to(&self, account: &Account) -> bool {
        std::ptr::eq(&**self.account(), account) && !self.closing.is_cancelled()
    }

    pub(super) fn buffered(&self) -> usize {
        self.incomplete_bytes.load(Ordering::Relaxed) + self.backlog.bytes()
    }
}

impl Meter for ConnectionMeter {
    fn charge(&self, usage: Usage) -> Option<Pause> {
        // The streams of a closed connection drain at once, which frees their buffers.
        self.account().charge(usage).filter(|_| !self.closing.is_cancelled())
    }

    fn resize_buffer(&self, from_bytes: usize, to_bytes: usize) {
        self.incomplete_bytes.fetch_add(to_bytes.wrapping_sub(from_bytes), Ordering::Relaxed);
    }
}

/// Applies a tenant's limits to a session. Keep it until the session ends.
pub struct Metered {
    node: Node,
    connection: u64,
    meter: Arc<ConnectionMeter>,
    task: AbortOnDropHandle<Option<()>>,
}

impl Metered {
    /// Returns `None` unless `identity` is a tenant. The streams of a QUIC connection are paced
    /// from now on; other transports must apply [`Self::meter`].
    pub fn start(
        node: &Node,
        identity: &Identity,
        (device, connection): (DeviceId, u64),
        line: Connection,
    ) -> Option<Self> {
        let accounts = accounts(node).filter(|_| identity.hosted)?;
        let payer = identity.home.sponsor().as_ref().unwrap_or(&identity.home).folder_name();
        let meter = ConnectionMeter::new(accounts.get(Payer::Guests(payer.clone())));
        meter.guest.add_connection(&meter);
        line.link().inspect(|link| link.set_meter(meter.clone()));
        lock(&node.state::<Sessions>().0).insert(connection, Arc::clone(&meter));
        let (tenant, handle) = (accounts.get(Payer::Tenant(payer)), identity.handle.clone());
        let shared = Arc::clone(&meter);
        let task = node.tasks().spawn(async move {
            let as_member = async {
                handle.until(move |it| it.control().state().is_live(&device)).await.ok()?;
                shared.tenant.get_or_init(|| tenant).add_connection(&shared);
                notice::send(shared.account(), line.link()?).await
            };
            shared.closing.run_until_cancelled(as_member).await;
            shared.closing.cancelled().await;
            line.close(0, "memory limit exceeded");
        });
        Some(Self { node: node.clone(), connection, meter, task: AbortOnDropHandle::new(task) })
    }

    /// The meter of the session.
    #[must_use]
    pub fn meter(&self) -> Arc<dyn Meter> {
        self.meter.clone()
    }
}

impl Drop for Metered {
    fn drop(&mut self) {
        // First, or the task could take the cancellation for an exceeded limit.
        self.task.abort();
        self.meter.closing.cancel();
        lock(&self.node.state::<Sessions>().0).remove(&self.connection);
    }
}

/// Counts received bytes that are held back from the actor towards `tenant_memory`.
pub(crate) struct HeldBytes {
    meter: Option<Arc<ConnectionMeter>>,
    bytes: usize,
}

impl HeldBytes {
    pub(crate) fn new(node: &Node, connection: u64) -> Self {
        Self { meter: Sessions::find(node, connection), bytes: 0 }
    }

    pub(crate) const fn get(&self) -> usize {
        self.bytes
    }

    pub(crate) fn set(&mut self, bytes: usize) {
        self.meter.iter().for_each(|meter| meter.resize_buffer(self.bytes, bytes));
        self.bytes = bytes;
    }
}

impl Drop for HeldBytes {
    fn drop(&mut self) {
        self.set(0);
    }
}

/// The counter of a session's unsent bytes, if the identity is a tenant.
#[must_use]
pub fn backlog(node: &Node, identity: &Identity, connection: u64) -> Option<Backlog> {
    let find = || Sessions::find(node, connection).map(|meter| meter.backlog.clone());
    identity.hosted.then(|| find().unwrap_or_default())
}

/// Waits until a message of `bytes` may go to the actor. Returns `false` if the session has ended.
pub async fn admit_message(
    node: &Node,
    identity: &Identity,
    connection: u64,
    (message, bytes): (&Message, usize),
) -> bool {
    if !identity.hosted || accounts(node).is_none() {
        return true;
    }
    let Some(meter) = Sessions::find(node, connection) else { return false };
    let events = if let Message::Run { run } = message { run.events() } else { 0 };
    if let (1..=INTERACTIVE_EVENTS_MAX, Some(tenant)) = (events, meter.tenant.get()) {
        tenant.note_interactive_write();
    }
    for charged in (0..events).step_by(EVENTS_PER_CHARGE) {
        if let Some(delay) = meter.account().charge_events(EVENTS_PER_CHARGE.min(events - charged))
            && tokio::time::timeout(delay, meter.closing.cancelled()).await.is_ok()
        {
            return false;
        }
    }
    if meter.queued_bytes.fetch_add(bytes, Ordering::Relaxed) > QUEUED_BYTES_MAX {
        meter.queued_bytes.store(bytes, Ordering::Relaxed);
        return identity.handle.look(|_, _| ()).await.is_ok();
    }
    true
}

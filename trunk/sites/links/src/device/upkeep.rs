//! Keeps links up to date, repairs them, and finishes revocations. Every running pod of the
//! identity does this. This module decides when a link needs a request; `reconcile` makes it.

use super::activity::Activity;
use super::client::Client;
use super::manage::withdraw;
use super::reconcile::Pass;
use super::record::Record;
use super::removals::Removals;
use super::source::Current;
use crate::protocol::{LinkId, Status};
use futures_util::future::select_all;
use rhizome_api::ApiError;
use rhizome_files::Digest;
use rhizome_node::{Identity, Node};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::time::sleep;

/// Lets a burst of changes end before the next pass.
const SETTLE_PAUSE: Duration = Duration::from_secs(1);

/// The pause is also this many times as long as the last pass took to read the sources.
const PAUSE_FACTOR: u32 = 20;

/// Minimum time between two looks for a first link while the identity is being written.
const KEYRING_INTERVAL: Duration = Duration::from_secs(30);

/// How long a link is trusted to match the host, or is left alone after a failure.
const CHECK_INTERVAL: Duration = Duration::from_secs(60 * 60);
const RETRY_INTERVAL: Duration = Duration::from_secs(30);

/// Runs until the identity closes.
pub(crate) async fn run(node: Node, identity: Arc<Identity>) {
    let work = async {
        let (mut upkeep, mut changes) = (Upkeep::default(), node.state::<Activity>().changes());
        loop {
            let (mut pulse, mut connections) =
                (identity.handle.pulse(), identity.connections().watch());
            pulse.mark_unchanged();
            let mut records = Record::all(&identity)
                .inspect_err(|error| tracing::warn!(%error, "cannot read the links"))
                .unwrap_or_default();
            // A host that is restored from a backup serves revoked links again, until they expire.
            records.retain(|record| !record.deleted || !record.is_expired());
            if records.is_empty() {
                let _ = pulse.changed().await;
                tokio::select! {
                    () = sleep(KEYRING_INTERVAL) => {}
                    _ = changes.changed() => {}
                }
                continue;
            }
            let mut pass = Pass::new(vec![pulse]);
            // Boxed, so that identities without links do not carry the large future.
            let is_done = Box::pin(upkeep.pass(&node, &identity, records, &mut pass)).await;
            let (mut pulses, reading) = pass.end();
            let written = select_all(pulses.iter_mut().map(|it| Box::pin(it.changed())));
            tokio::select! {
                _ = written => {}
                _ = changes.changed() => {}
                () = connections.changed() => {}
                () = sleep(if is_done { CHECK_INTERVAL } else { RETRY_INTERVAL }) => {}
            }
            sleep(SETTLE_PAUSE.max(reading * PAUSE_FACTOR)).await;
        }
    };
    let _: Result<(), _> = identity.handle.while_open(work).await;
}

/// A link needs no request while this stays the same.
#[derive(Eq, PartialEq)]
struct Inputs {
    /// `None` for a link that does not depend on its source.
    source: Option<Digest>,
    approval: String,
    is_frozen: bool,
    has_ended: bool,
    has_fault: bool,
    connection: u64,
}

struct Checked {
    inputs: Inputs,
    outcome: Result<bool, ApiError>,
    at: Instant,
}

impl Checked {
    fn interval(&self) -> Duration {
        if matches!(self.outcome, Ok(true)) { CHECK_INTERVAL } else { RETRY_INTERVAL }
    }
}

/// A connected cloud peer during a pass.
struct Host {
    client: Client,
    connection: u64,
    removals: Removals,
    /// Its links, once one of them has needed a request.
    statuses: Option<Vec<Status>>,
}

#[derive(Default)]
struct Upkeep {
    checked: BTreeMap<LinkId, Checked>,
}

impl Upkeep {
    /// Returns whether it left nothing to retry.
    async fn pass(
        &mut self,
        node: &Node,
        identity: &Arc<Identity>,
        mut records: Vec<Record>,
        pass: &mut Pass,
    ) -> bool {
        // Revocations first: they must not wait for an upload.
        records.sort_by_key(|record| !record.revoked);
        let (activity, mut is_done) = (node.state::<Activity>(), true);
        for client in Client::all(node, identity).await.unwrap_or_default() {
            let connections = identity.connections();
            let is_ready = connections.ready_devices().contains(&client.host);
            let Some(connection) = connections.id(&client.host).filter(|_| is_ready) else {
                continue;
            };
            let Ok(removals) = Removals::of(identity).await else { return false };
            let (id, mut host) =
                (client.id(), Host { client, connection, removals, statuses: None });
            pass.has_waited = false;
            for record in &mut records {
                if record.host != id || activity.is_creating(&record.id) {
                    continue;
                }
                let outcome = self.tend(&mut host, record, pass).await;
                is_done &= matches!(outcome, Ok(true));
                let failure = outcome.err().map(|it| format!("not up to date: {}", it.message));
                activity.failures.set(&record.id, failure);
            }
        }
        is_done
    }

    async fn tend(
        &mut self,
        host: &mut Host,
        record: &mut Record,
        pass: &mut Pass,
    ) -> Result<bool, ApiError> {
        let has_ended = record.has_ended();
        let current = match has_ended || record.snapshot || record.is_legacy() {
            true => None,
            false => Some(pass.read(&host.client, record).await?),
        };
        let node = host.client.node.clone();
        let faults = &node.state::<Activity>().faults;
        let inputs = Inputs {
            source: current.as_ref().map(Current::fingerprint),
            approval: record.approval.id.clone(),
            is_frozen: record.question().is_some() || host.removals.expose(record),
            has_ended,
            has_fault: faults.get(&record.id).is_some(),
            connection: host.connection,
        };
        if let Some(last) = self.checked.get(&record.id)
            && last.inputs == inputs
            && last.at.elapsed() < last.interval()
        {
            return last.outcome.clone();
        }
        let outcome = host.check(record, current, pass).await;
        let inputs = Inputs { has_fault: faults.get(&record.id).is_some(), ..inputs };
        let checked = Checked { inputs, outcome: outcome.clone(), at: Instant::now() };
        self.checked.insert(record.id.clone(), checked);
        outcome
    }
}

impl Host {
    /// Returns whether the host now has what it should.
    async fn check(
        &mut self,
        record: &mut Record,
        current: Option<Current>,
        pass: &mut Pass,
    ) -> Result<bool, ApiError> {
        let client = &self.client;
        let statuses = match &mut self.statuses {
            Some(statuses) => statuses,
            none => none.insert(client.list().await?),
        };
        let status = statuses.iter().find(|status| status.id == record.id);
        match status {
            _ if !record.has_ended() => pass.reconcile(client, record, status, current).await,
            None => record.mark_deleted(&client.identity).await.map(|()| true),
            Some(_) if record.revoked => withdraw(client, record).await.map(|()| true),
            // The host's clock may be behind.
            Some(_) => Ok(false),
        }
    }
}

//! Makes the host serve what one link should: it follows, withdraws and repairs.

use super::activity::{Activity, notice};
use super::client::Client;
use super::create::register_again;
use super::legacy;
use super::list::{Basis, Mode};
use super::moved;
use super::plan::Plan;
use super::publish::Draft;
use super::record::Record;
use super::removals::Removals;
use super::source::{Current, Holders, Pulses, check_current};
use crate::protocol::Status;
use rhizome_api::link::{LinkSource, LinkState};
use rhizome_api::{ApiError, Problem};
use rhizome_handlers::outgoing::Catalog;
use std::time::{Duration, Instant};
use tokio::time::sleep;

/// How long another device's revocation may take to arrive after the host has deleted the link.
const REVOCATION_DELAY: Duration = Duration::from_secs(2);

const EMPTY: &str = "its source is empty or withheld, or was moved or deleted";

/// What the links of one pass share.
pub(super) struct Pass {
    /// The folders that were read since the last wait.
    catalog: Catalog,
    /// Of the replicas that were read.
    pulses: Pulses,
    /// How long it took to read them.
    reading: Duration,
    /// Whether revocations that preceded the host's list have had time to arrive.
    pub(super) has_waited: bool,
}

/// What the host has done to a link that should work.
pub(super) fn fault(record: &Record, status: Option<&Status>) -> Option<String> {
    let was_served = record.was_published() || record.is_legacy() && status.is_none();
    let fault = match status.filter(|status| status.state != LinkState::Incomplete) {
        _ if record.has_ended() || record.deleted => return None,
        Some(Status { state: LinkState::Expired, .. }) => "its cloud peer's clock is ahead",
        Some(status) if status.damaged > 0 => "its copy on the cloud peer is damaged",
        None if was_served => "its cloud peer has lost it",
        _ => return None,
    };
    Some(fault.to_owned())
}

impl Pass {
    pub(super) fn new(pulses: Pulses) -> Self {
        let (catalog, reading) = (Catalog::with_previews(), Duration::ZERO);
        Self { catalog, pulses, reading, has_waited: false }
    }

    /// Releases the replicas. Returns their pulses, and how long it took to read them.
    pub(super) fn end(self) -> (Pulses, Duration) {
        (self.pulses, self.reading)
    }

    pub(super) async fn read(
        &mut self,
        client: &Client,
        record: &Record,
    ) -> Result<Current, ApiError> {
        let holders = self.open(client, record).await?;
        let started = Instant::now();
        let current = Current::read(holders, record, &mut self.catalog).await;
        self.reading += started.elapsed();
        current
    }

    async fn open(&mut self, client: &Client, record: &Record) -> Result<Holders, ApiError> {
        let holders = Holders::open(client, record.space.as_deref(), &record.source).await?;
        holders.check_current(&mut self.pulses).await?;
        Ok(holders)
    }

    /// After a wait, the next link must not bring back what was deleted meanwhile.
    fn forget_folders(&mut self) {
        self.catalog = Catalog::with_previews();
    }

    /// For a link that has not ended. Returns whether there is nothing left to retry.
    pub(super) async fn reconcile(
        &mut self,
        client: &Client,
        record: &mut Record,
        status: Option<&Status>,
        mut current: Option<Current>,
    ) -> Result<bool, ApiError> {
        let (faults, fault) = (&client.node.state::<Activity>().faults, fault(record, status));
        let served = status.filter(|status| status.state != LinkState::Incomplete);
        let is_whole = fault.is_none();
        faults.set(&record.id, fault);
        match served {
            // Its first upload has not finished.
            None if is_whole => return Ok(status.is_none()),
            None => {
                current = None;
                self.rule_out_revocation(client, record).await?;
            }
            Some(it) if is_whole && record.snapshot && record.published() == Some(&it.revision) => {
                return Ok(true);
            }
            Some(_) => {}
        }
        if record.is_legacy() {
            let holders = self.open(client, record).await?;
            let upgraded = legacy::upgrade(client, record, (served, holders), &mut self.catalog);
            let upgraded = upgraded.await?;
            check_unchanged(client, record)?;
            upgraded.save(&client.identity).await?;
            *record = upgraded;
        }
        let current = match current {
            Some(current) => current,
            None => self.read(client, record).await?,
        };
        let current = Box::pin(self.with_saved_files(client, record, served, current)).await?;
        let is_frozen = settle_identity(client, record, &current).await?;
        if served.is_none() && record.basis(is_frozen) == Basis::Host {
            // Only the host had its list. The fault stays until `link.update`.
            return Ok(true);
        }
        let plan = Plan { client, record, current: &current, is_frozen, is_damaged: !is_whole };
        let publishing = Box::pin(self.publish(&plan, served));
        let revision = current.holders.while_open(publishing).await?;
        record.mark_published(&client.identity, &revision).await?;
        Ok(true)
    }

    /// A link that another device has revoked looks like a lost one until the mark arrives.
    async fn rule_out_revocation(
        &mut self,
        client: &Client,
        record: &Record,
    ) -> Result<(), ApiError> {
        if !std::mem::replace(&mut self.has_waited, true) {
            self.forget_folders();
            sleep(REVOCATION_DELAY).await;
        }
        check_current(&client.identity, &mut self.pulses).await?;
        check_unchanged(client, record)
    }

    /// New contents of a followed file or note may be another one. The evidence, its earlier
    /// contents under a new name, may still be only on the disk.
    async fn with_saved_files(
        &mut self,
        client: &Client,
        record: &Record,
        served: Option<&Status>,
        current: Current,
    ) -> Result<Current, ApiError> {
        let is_on_disk = match record.mode() {
            Mode::Follow => matches!(record.source, LinkSource::Files { .. }),
            Mode::Text => served.is_some() && !moved::vaults(&current)?.is_empty(),
            Mode::Fixed | Mode::Snapshot => false,
        };
        if !is_on_disk || is_frozen(client, record).await? {
            return Ok(current);
        }
        let plan = Plan { client, record, current: &current, is_frozen: false, is_damaged: false };
        let revision = plan.draft(&mut self.catalog).await?.revision(record);
        if served.is_some_and(|status| status.revision == revision) {
            return Ok(current);
        }
        let replica = current.holders.context.0.identity()?.id();
        drop(current);
        self.forget_folders();
        client.node.save_files(replica).await;
        let mut current = self.read(client, record).await?;
        if record.mode() == Mode::Text {
            current.doubt = moved::question(client, record, &current, &mut self.catalog).await?;
        }
        Ok(current)
    }

    /// Returns the revision that the host serves.
    async fn publish(
        &mut self,
        plan: &Plan<'_>,
        served: Option<&Status>,
    ) -> Result<String, ApiError> {
        let Plan { client, record, current, is_frozen, is_damaged } = *plan;
        let (draft, activity) =
            (plan.draft(&mut self.catalog).await?, client.node.state::<Activity>());
        activity.shortfalls.set(&record.id, shortfall(current, &draft));
        let revision = draft.revision(record);
        if !is_damaged && served.is_some_and(|status| status.revision == revision) {
            return Ok(revision);
        }
        self.forget_folders();
        if served.is_none() {
            register_again(client, record).await?;
        }
        let staged = draft.stage(client, record, &current.holders.context, None).await?;
        if is_damaged || !staged.is_served {
            // An upload can take hours.
            check_unchanged(client, record)?;
            if !is_frozen && Removals::of(&client.identity).await?.expose(record) {
                return Err(changed());
            }
            staged.commit(client, record).await?;
        }
        let lack = notice(&staged.omitted);
        activity.faults.set(&record.id, lack.clone().filter(|_| staged.has_loss));
        match lack {
            Some(lack) if staged.may_grow => return Err(ApiError::new(Problem::PARTIAL, lack)),
            lack => activity.omissions.set(&record.id, lack),
        }
        Ok(staged.revision)
    }
}

/// Stores where the source is, or the question about it. Returns whether the link is frozen.
async fn settle_identity(
    client: &Client,
    record: &mut Record,
    current: &Current,
) -> Result<bool, ApiError> {
    match &current.doubt {
        _ if record.question().is_some() => {}
        Some(doubt) if record.mode().follows() => {
            record.ask(&client.identity, doubt).await?;
        }
        _ => record.mark_followed(&client.identity, &current.anchors).await?,
    }
    is_frozen(client, record).await
}

async fn is_frozen(client: &Client, record: &Record) -> Result<bool, ApiError> {
    Ok(record.question().is_some() || Removals::of(&client.identity).await?.expose(record))
}

/// Fails if the link was revoked, approved again or frozen since its record was read.
fn check_unchanged(client: &Client, record: &Record) -> Result<(), ApiError> {
    let now = record.reload(&client.identity)?;
    let is_same = now.approval.id == record.approval.id && now.question() == record.question();
    if is_same && !now.revoked && !now.deleted { Ok(()) } else { Err(changed()) }
}

fn changed() -> ApiError {
    ApiError::new(Problem::ABORTED, "the link has changed meanwhile")
}

fn shortfall(current: &Current, draft: &Draft) -> Option<String> {
    let emptiness = || format!("it shows nothing: {}", current.absence().unwrap_or(EMPTY));
    draft.is_empty().then(emptiness).or_else(|| notice(draft.excess()))
}

//! Handles the link requests of a tenant's devices.

use super::audit::{Audit, damaged_links};
use super::entry::{Entry, expiry_ms};
use super::store::Store;
use super::{scrub, web};
use crate::protocol::{
    BLOCKS_MAX, BlockName, Created, LinkId, Planned, Request, Status, from_frame, to_frame, total,
};
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock;
use rhizome_host::records;
use rhizome_node::hosted::FREE_BYTES_TAKEN_IN;
use rhizome_node::quota::charged_bytes;
use rhizome_node::{Identity, Node, PeerStream};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// Listing reads a record for each.
const LINKS_MAX: usize = 500;

/// Bounds the part of an entry that a tenant chooses freely.
const HEAD_BYTES_MAX: usize = 1024;

/// How far listings may exceed the quota, so that a full tenant can still take files out of a link.
const OVERDRAFT_BYTES: u64 = 16 << 20;

/// How many stored blocks a plan reads, besides those that were corrupt. The scrub reads the rest.
const PLAN_READS_MAX: usize = 32;

/// Serves one request.
pub(crate) async fn serve(node: Node, stream: PeerStream) {
    let PeerStream { identity, device, mut sender, mut receiver } = stream;
    let Ok(Some(frame)) = receiver.receive().await else { return };
    let result =
        rhizome_host::sponsoring::authorize(&node, &identity, device).await.and_then(|()| {
            let ((request, blocks), tenant) = (from_frame(&frame)?, &identity.id());
            let store = Store { node: &node, tenant };
            store.locked(|| Responder { store, tenant: &identity }.perform(request, blocks))
        });
    // Causes can name the host's files.
    let frame = match result.map_err(|error| ApiError { causes: Vec::new(), ..error }) {
        Ok((body, bytes)) => to_frame(&Ok::<_, ApiError>(body), &bytes),
        Err(error) => to_frame(&Err::<Value, _>(error), &[]),
    };
    if sender.send(&frame).await.is_ok() {
        // The device reports a lost response.
        let _ = sender.finish().await;
    }
}

struct Responder<'a> {
    store: Store<'a>,
    tenant: &'a Identity,
}

impl Responder<'_> {
    /// Returns the response's body, and the bytes that follow it.
    fn perform(&self, request: Request, bytes: &[u8]) -> Result<(Value, Vec<u8>), ApiError> {
        let body = match request {
            Request::List { now_ms } => json!(self.list(now_ms)?),
            Request::Create { seed, lifetime_s, traffic_bytes_max, expires_ms } => {
                let id = LinkId::of(&self.store.tenant.to_string(), seed);
                json!(self.create(&id, lifetime_s, expires_ms, traffic_bytes_max)?)
            }
            Request::Plan { id, blocks } => json!(self.plan(&id, &blocks)?),
            Request::Put { id, blocks, is_listing } => {
                self.put(&id, &blocks, bytes, is_listing).map(|()| Value::Null)?
            }
            Request::Commit { id, blocks, head, revision } => {
                json!(self.commit(&id, &blocks, &head, &revision)?)
            }
            Request::Read { id, block } => {
                return Ok((Value::Null, self.read(&id, block.as_ref())?));
            }
            Request::Revoke { id } => self.store.delete(&id).map(|()| Value::Null)?,
        };
        Ok((body, Vec::new()))
    }

    fn list(&self, device_ms: u64) -> Result<Vec<Status>, ApiError> {
        let (mut links, damaged) = (Vec::new(), damaged_links(self.store)?);
        for (id, stored_bytes) in self.store.usage()? {
            let entry = match self.store.entry(&id) {
                // Such a link is lost, and its owner's pod registers it again.
                Err(error) if error.id == Problem::DAMAGED.id => None,
                entry => entry?,
            };
            match entry.filter(|entry| !entry.may_be_deleted(clock::now_ms(), device_ms)) {
                Some(entry) => links.push(Status {
                    damaged: damaged.get(&id).copied().unwrap_or(0),
                    ..entry.status(self.store.node, &id, stored_bytes)
                }),
                None => self.store.delete(&id)?,
            }
        }
        // Restores the charge if the tenant's folder was recreated.
        self.store.note(links.iter().map(|link| link.stored_bytes).sum())?;
        Ok(links)
    }

    fn create(
        &self,
        id: &LinkId,
        lifetime_s: u64,
        original_ms: Option<u64>,
        traffic: u64,
    ) -> Result<Created, ApiError> {
        let (store, node) = (self.store, self.store.node);
        rhizome_host::signup::require_invited(node, &self.tenant.home, "links")?;
        let (origin, usage) = (web::origin(node, &self.tenant.home)?, store.usage()?);
        if usage.len() >= LINKS_MAX && !usage.contains_key(id) {
            let message = format!("an identity can have at most {LINKS_MAX} links on a host");
            return Err(ApiError::new(Problem::TOO_LARGE, message));
        }
        if self.free_bytes(false) == 0 {
            return Err(ApiError::new(Problem::QUOTA, "the quota on the host is used up"));
        }
        let now_ms = clock::now_ms();
        let expires_ms = expiry_ms(now_ms, lifetime_s, original_ms).ok_or_else(|| {
            ApiError::new(Problem::PRECONDITION, "the link has expired by the host's clock")
        })?;
        store.charge(id, |bytes| bytes.or(Some(0)))?;
        let entry = records::update(node, &Entry::key(id), |old: Option<Entry>| {
            let mut entry = old.unwrap_or_default();
            if entry.head.is_some() {
                return Err(ApiError::new(Problem::ABORTED, "another device completed the link"));
            }
            (entry.tenant, entry.traffic_bytes_max) = (store.tenant.to_string(), traffic);
            (entry.created_ms, entry.expires_ms) = (now_ms, expires_ms);
            Ok((entry.clone(), entry))
        })?;
        Ok(Created { origin, status: entry.status(node, id, 0) })
    }

    fn plan(&self, id: &LinkId, blocks: &BTreeSet<BlockName>) -> Result<Planned, ApiError> {
        let (entry, audit) = (self.live(id)?, Audit { store: self.store, id });
        let mut suspects = audit.damage()?.corrupt().clone();
        suspects.extend(blocks.iter().take(PLAN_READS_MAX).cloned());
        let usable = audit.run(&entry, &suspects)?;
        // Corrupt blocks are not charged, so that their replacements fit the quota.
        self.store.charge(id, |_| Some(total(&usable)))?;
        let (missing, free_bytes) = (blocks - &usable, self.free_bytes(false));
        Ok(Planned { missing, free_bytes, revision: entry.revision })
    }

    fn put(
        &self,
        id: &LinkId,
        names: &[BlockName],
        mut bytes: &[u8],
        is_listing: bool,
    ) -> Result<(), ApiError> {
        let (entry, added, node) = (self.live(id)?, total(names), self.store.node);
        if added != bytes.len() as u64 {
            return Err(ApiError::new(Problem::INVALID, "the blocks do not match their names"));
        }
        if added > self.free_bytes(is_listing && entry.head.is_some()) {
            return Err(ApiError::new(Problem::QUOTA, "the link does not fit the quota"));
        }
        let is_full = |free| free < added + FREE_BYTES_TAKEN_IN;
        if node.storage().is_none() && fs4::available_space(node.dir()).is_ok_and(is_full) {
            return Err(ApiError::new(Problem::DISK, "the host's disk is too full for the link"));
        }
        self.store.charge(id, |stored| Some(stored.unwrap_or(0) + added))?;
        let split = |name| Some((name, bytes.split_off(..BlockName::bytes(name))?));
        self.store.put(id, &Vec::from_iter(names.iter().filter_map(split)))
    }

    fn commit(
        &self,
        id: &LinkId,
        blocks: &BTreeSet<BlockName>,
        head: &str,
        revision: &str,
    ) -> Result<Status, ApiError> {
        if head.len() + revision.len() > HEAD_BYTES_MAX || blocks.len() as u64 > BLOCKS_MAX {
            return Err(ApiError::new(Problem::TOO_LARGE, "the link is too large for this host"));
        }
        let (node, audit) = (self.store.node, Audit { store: self.store, id });
        let (entry, damage) = (self.live(id)?, audit.damage()?);
        if !blocks.is_subset(&audit.run(&entry, damage.corrupt())?) {
            let message = "the host lacks blocks of the link, which another device has changed";
            return Err(ApiError::new(Problem::ABORTED, message));
        }
        // The revision is set last, so that the device repeats an interrupted deletion.
        Entry::change(node, id, |entry| {
            (entry.head, entry.revision) = (Some(head.to_owned()), String::new());
        })?;
        let unused = &self.store.blocks(id)? - blocks;
        self.store.remove(id, &Vec::from_iter(&unused))?;
        audit.commit(head, blocks)?;
        self.store.charge(id, |_| Some(total(blocks)))?;
        let entry = Entry::change(node, id, |entry| revision.clone_into(&mut entry.revision))?;
        Ok(entry.status(node, id, total(blocks)))
    }

    fn read(&self, id: &LinkId, block: Option<&BlockName>) -> Result<Vec<u8>, ApiError> {
        let entry = self.store.entry(id)?.ok_or_else(|| crate::unknown(id.as_str()))?;
        let bytes = match block {
            Some(name) => scrub::read(self.store, id, name)?.ok(),
            None if (Audit { store: self.store, id }).damage()?.is_head_corrupt() => None,
            None => entry.head.map(String::into_bytes),
        };
        bytes.ok_or_else(|| {
            ApiError::new(Problem::DAMAGED, "the host's copy of the link is damaged")
        })
    }

    fn live(&self, id: &LinkId) -> Result<Entry, ApiError> {
        let entry = self.store.entry(id)?.filter(|entry| !entry.is_expired());
        entry.ok_or_else(|| ApiError::new(Problem::UNKNOWN_NAME, "the link is expired or revoked"))
    }

    fn free_bytes(&self, may_overdraw: bool) -> u64 {
        self.tenant.quota.as_ref().map_or(u64::MAX, |quota| {
            let overdrawn = quota.bytes().saturating_add(OVERDRAFT_BYTES);
            let limit = if may_overdraw { overdrawn } else { quota.ample() };
            limit.saturating_sub(charged_bytes(&self.tenant.home))
        })
    }
}

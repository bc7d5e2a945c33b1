//! Handles the link requests of a tenant's devices.

use super::entry::Entry;
use super::store::Store;
use super::web;
use crate::protocol::{
    BLOCKS_MAX, BlockName, Created, LIFETIME_S_MAX, LinkId, Planned, Request, Status, from_frame,
    to_frame, total,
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
    let result = result.map_err(|error| ApiError { causes: Vec::new(), ..error });
    if sender.send(&to_frame(&result, &[])).await.is_ok() {
        // The device reports a lost response.
        let _ = sender.finish().await;
    }
}

struct Responder<'a> {
    store: Store<'a>,
    tenant: &'a Identity,
}

impl Responder<'_> {
    fn perform(&self, request: Request, bytes: &[u8]) -> Result<Value, ApiError> {
        Ok(match request {
            Request::List => json!(self.list()?),
            Request::Create { seed, lifetime_s, traffic_bytes_max } => {
                let id = LinkId::of(&self.store.tenant.to_string(), seed);
                json!(self.create(&id, lifetime_s, traffic_bytes_max)?)
            }
            Request::Plan { id, blocks } => json!(self.plan(&id, &blocks)?),
            Request::Put { id, blocks, is_listing } => {
                self.put(&id, &blocks, bytes, is_listing).map(|()| Value::Null)?
            }
            Request::Commit { id, blocks, head, revision } => {
                json!(self.commit(&id, &blocks, &head, &revision)?)
            }
            Request::Revoke { id } => self.store.delete(&id).map(|()| Value::Null)?,
        })
    }

    fn list(&self) -> Result<Vec<Status>, ApiError> {
        let mut links = Vec::new();
        for (id, stored_bytes) in self.store.usage()? {
            match self.store.entry(&id)?.filter(|entry| !entry.is_expired()) {
                Some(entry) => links.push(entry.status(self.store.node, &id, stored_bytes)),
                None => self.store.delete(&id)?,
            }
        }
        // Restores the charge if the tenant's folder was recreated.
        self.store.note(links.iter().map(|link| link.stored_bytes).sum())?;
        Ok(links)
    }

    fn create(&self, id: &LinkId, lifetime_s: u64, traffic: u64) -> Result<Created, ApiError> {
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
        store.charge(id, |bytes| bytes.or(Some(0)))?;
        let now_ms = clock::now_ms();
        let entry = records::update(node, &Entry::key(id), |old: Option<Entry>| {
            let mut entry = old.unwrap_or_default();
            if entry.head.is_some() {
                return Err(ApiError::new(Problem::ABORTED, "another device completed the link"));
            }
            (entry.tenant, entry.traffic_bytes_max) = (store.tenant.to_string(), traffic);
            entry.created_ms = now_ms;
            entry.expires_ms = now_ms + lifetime_s.min(LIFETIME_S_MAX) * 1000;
            Ok((entry.clone(), entry))
        })?;
        Ok(Created { origin, status: entry.status(node, id, 0) })
    }

    fn plan(&self, id: &LinkId, blocks: &BTreeSet<BlockName>) -> Result<Planned, ApiError> {
        let (entry, stored) = (self.live(id)?, self.store.blocks(id)?);
        self.store.charge(id, |_| Some(total(&stored)))?;
        let (missing, free_bytes) = (blocks - &stored, self.free_bytes(false));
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
        let (node, _, stored) = (self.store.node, self.live(id)?, self.store.blocks(id)?);
        if !blocks.is_subset(&stored) {
            let message = "the host lacks blocks of the link, which another device has changed";
            return Err(ApiError::new(Problem::ABORTED, message));
        }
        // The revision is set last, so that the device repeats an interrupted deletion.
        Entry::change(node, id, |entry| {
            (entry.head, entry.revision) = (Some(head.to_owned()), String::new());
        })?;
        self.store.remove(id, &Vec::from_iter(stored.difference(blocks)))?;
        self.store.charge(id, |_| Some(total(blocks)))?;
        let entry = Entry::change(node, id, |entry| revision.clone_into(&mut entry.revision))?;
        Ok(entry.status(node, id, total(blocks)))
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

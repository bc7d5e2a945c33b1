//! How many documents there are, and which attachments they refer to.
//!
//! Both are read from the counters that `trunk/documents/doc` maintains.

use crate::identity::Identity;
use crate::identity::facts::Facts;
use crate::identity::pins;
use crate::identity::scan_cache::ScanCache;
use rhizome_api::ApiError;
use rhizome_block::Cid;
use rhizome_doc::{Documents, referenced_attachments};
use rhizome_log::Index;
use rhizome_request::walk::{Walk, apps};
use rhizome_request::{api_error, is_internal};
use rhizome_schema::DocPath;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// What an identity's documents are.
#[derive(Default)]
pub struct Totals {
    /// How many there are that people or apps wrote.
    pub documents: u64,
    /// The first block of each attachment that they refer to, and the bytes of its contents.
    attachments: Arc<BTreeMap<Cid, u64>>,
    scans: Arc<ScanCache>,
}

/// The part of the [`Totals`] that takes no work per attachment.
#[derive(Default)]
pub struct DocumentCounts {
    /// How many documents people or apps wrote.
    pub documents: u64,
    /// How many records a checkpoint needs: also deleted and internal documents.
    pub(crate) records: u64,
    /// The documents with conflicts, by app.
    pub(crate) conflicted: BTreeMap<String, BTreeSet<DocPath>>,
}

/// How many documents there are that people or apps wrote.
pub fn count(index: &dyn Index) -> Result<u64, ApiError> {
    apps(index)?.iter().map(|app| count_in(index, app)).sum()
}

fn count_in(index: &dyn Index, app: &str) -> Result<u64, ApiError> {
    let count = Documents::new(app).count_documents(index, &|first| !is_internal(app, first));
    count.map_err(|error| api_error::documents(&error))
}

/// When a document last changed, in milliseconds by its writer's clock. Reads all documents.
///
/// # Errors
///
/// Fails if the index is unreadable or corrupt.
pub fn newest_ms(index: &dyn Index) -> Result<Option<u64>, ApiError> {
    let mut newest = None;
    for app in apps(index)? {
        Walk::new(index, &app, None, None).each(|_, record| {
            newest = newest.max(Some(record.changed_ms()));
            true
        })?;
    }
    Ok(newest)
}

impl DocumentCounts {
    /// Reads the counters of all apps.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn of(identity: &Identity, facts: &Facts) -> Result<Self, ApiError> {
        let (index, failed) = (identity.handle.index(), |error| api_error::documents(&error));
        let mut totals = Self::default();
        for app in facts.apps() {
            let documents = Documents::new(&app);
            totals.documents += count_in(index, &app)?;
            totals.records += documents.count_records(index).map_err(failed)?;
            let conflicted = documents.conflicted(index, None, usize::MAX).map_err(failed)?;
            if !conflicted.is_empty() {
                totals.conflicted.insert(app, BTreeSet::from_iter(conflicted));
            }
        }
        Ok(totals)
    }
}

impl Totals {
    /// Reads the counters of all apps, and every attachment reference.
    pub fn of(identity: &Identity, facts: &Facts) -> Result<Self, ApiError> {
        let (index, scans) = (identity.handle.index(), Arc::clone(&facts.barrier.scans));
        let attachments = scans.get("referenced attachments", || {
            let found = referenced_attachments(index).map(BTreeMap::from_iter);
            found.map_err(|error| api_error::documents(&error))
        })?;
        Ok(Self { documents: DocumentCounts::of(identity, facts)?.documents, attachments, scans })
    }

    /// How many attachments the documents refer to.
    #[must_use]
    pub fn attachments(&self) -> u64 {
        self.attachments.len() as u64
    }

    /// How many attachments begin with none of these blocks.
    pub fn not_among<'a>(&self, blocks: impl Iterator<Item = &'a Cid>) -> u64 {
        let among: BTreeSet<&Cid> =
            blocks.filter(|cid| self.attachments.contains_key(cid)).collect();
        (self.attachments.len() - among.len()) as u64
    }

    /// How many attachments are not on this device as a whole.
    pub fn missing(&self, index: &dyn Index) -> Result<u64, ApiError> {
        // Comparing this key is cheap while it shares the allocation of the cached one.
        let key = ("missing attachments", Arc::clone(&self.attachments));
        Ok(*self.scans.get(key, || self.scan_missing(index))?)
    }

    fn scan_missing(&self, index: &dyn Index) -> Result<u64, ApiError> {
        let kept = pins::kept_of(index, self.attachments.keys().copied())?;
        Ok((self.attachments.len() - kept.len()) as u64)
    }

    /// The first block of each attachment, and the bytes of its contents.
    pub fn each_attachment(&self) -> impl Iterator<Item = (Cid, u64)> {
        self.attachments.iter().map(|(link, bytes)| (*link, *bytes))
    }
}

//! How far the newest change of a document has travelled, as one device alone can tell.

use crate::index::SavedIndex;
use rhizome_api::Durability;
use rhizome_doc::{Doc, Documents};
use rhizome_log::LogId;
use rhizome_replica::Replica;

/// What it takes to tell.
#[derive(Clone, Copy)]
pub struct Here<'a> {
    /// The documents.
    pub index: &'a SavedIndex,
    /// Who belongs.
    pub replica: &'a Replica,
}

impl Here<'_> {
    /// `Local` while a change of this device has no place, whoever holds it by now; `Copied` while
    /// only those of others have none. So an app can tell its own writes, as Firestore's do.
    pub fn durability(self, documents: &Documents, doc: &Doc) -> Durability {
        if doc.at.is_some() && !doc.pending {
            return Durability::Committed;
        }
        let (me, state) = (self.replica.device(), self.replica.control().state());
        // What this device wrote before it joined is in logs of nobody who belongs.
        let is_own = |log: &LogId| log.author == me || state.device(&log.author).is_none();
        match documents.is_pending_in(self.index, &doc.path, &is_own) {
            Ok(false) if doc.pending => Durability::Copied,
            _ => Durability::Local,
        }
    }
}

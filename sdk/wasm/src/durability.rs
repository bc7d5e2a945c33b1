//! How far the newest change of a document has travelled, as one device alone can tell.

use crate::index::SavedIndex;
use rhizome_api::Durability;
use rhizome_doc::{Doc, Documents};
use rhizome_log::{LogId, Position};
use rhizome_replica::Replica;
use rhizome_schema::DocPath;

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
        self.durability_of(documents, &doc.path, doc.at, doc.pending)
    }

    /// The same, given a document's committed position and whether it has pending changes.
    pub fn durability_of(
        self,
        documents: &Documents,
        path: &DocPath,
        at: Option<Position>,
        is_pending: bool,
    ) -> Durability {
        if at.is_some() && !is_pending {
            return Durability::Committed;
        }
        let (me, state) = (self.replica.device(), self.replica.control().state());
        // What this device wrote before it joined is in logs of nobody who belongs.
        let is_own = |log: &LogId| log.author == me || state.device(&log.author).is_none();
        match documents.is_pending_in(self.index, path, &is_own) {
            Ok(false) if is_pending => Durability::Copied,
            _ => Durability::Local,
        }
    }
}

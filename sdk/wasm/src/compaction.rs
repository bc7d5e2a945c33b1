//! Compacts edited texts and lists while the app is at rest, so that keystrokes rarely have to.
//!
//! JavaScript owns the timer. A document that drops out of the queue keeps its trailing edits until
//! it is edited again.

use crate::replica::{Clock, Replica};
use rhizome_api::ApiError;
use rhizome_doc::{Change, Documents};
use rhizome_engine::Work;
use rhizome_log::Overlay;
use rhizome_schema::DocPath;
use std::sync::Arc;

/// Limits the background work that follows a large sync.
const QUEUED_MAX: usize = 64;

/// The documents to compact, with their apps. The most recently edited one is last.
#[derive(Default)]
pub struct Compaction(Vec<(Arc<str>, DocPath)>);

impl Compaction {
    /// Queues the documents that a batch left with trailing edits.
    pub fn note(&mut self, changes: &[(Arc<str>, Change)]) {
        for (app, change) in changes.iter().filter(|(_, change)| change.is_compactable) {
            let document = (Arc::clone(app), change.path.clone());
            self.0.retain(|queued| *queued != document);
            if self.0.len() == QUEUED_MAX {
                self.0.remove(0);
            }
            self.0.push(document);
        }
    }
}

impl Replica {
    /// Compacts the texts and lists of one edited document. Returns whether more are queued.
    ///
    /// # Errors
    ///
    /// Fails if the disk refuses the batch.
    pub fn compact_next(&mut self, clock: &mut Clock<'_>) -> Result<bool, ApiError> {
        let Some((app, path)) = self.compaction.0.pop() else { return Ok(false) };
        let compact = Work::Edit(Box::new(move |overlay: &mut Overlay<'_>| {
            // An unreadable record stays unchanged, and its next reader gets the error.
            let _ = Documents::new(&app).compact(overlay, &path);
            Box::new(|| {})
        }));
        self.work(clock, compact)?;
        Ok(!self.compaction.0.is_empty())
    }
}

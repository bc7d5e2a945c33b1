//! Indexes of fields: built behind the first query that needs them, a stretch at a time, whenever
//! the host has nothing else to do. One that a query finds damaged is built again in the same way.

use crate::replica::{Clock, Replica};
use rhizome_api::ApiError;
use rhizome_doc::{AnswerError, Building, Documents, Plan, Query, WantedIndex};
use rhizome_engine::Work;
use rhizome_log::Overlay;
use rhizome_request::api_error;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

/// Documents or entries looked at in one stretch: some milliseconds.
const STRETCH_ROWS: usize = 1024;

/// Most indexes that wait; a query beyond looks at every document, as it did before.
const WAITING_MAX: usize = 8;

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// Days since 1970.
fn day(ms: u64) -> u32 {
    u32::try_from(ms / DAY_MS).unwrap_or(u32::MAX)
}

/// Indexes that queries would rather read. Clones share them.
#[derive(Clone, Default)]
pub struct Indexing {
    waiting: Arc<Mutex<VecDeque<WantedIndex>>>,
}

impl Indexing {
    /// Whether nothing waits.
    pub fn is_empty(&self) -> bool {
        self.waiting().is_empty()
    }

    /// The documents of an app, whose queries note here which indexes they find damaged.
    pub fn documents(&self, app: &str) -> Documents {
        let indexing = self.clone();
        Documents::new(app).on_damaged_index(move |wanted| indexing.note(wanted))
    }

    /// Notes what a query would need to be quick.
    fn note(&self, wanted: WantedIndex) {
        let mut waiting = self.waiting();
        if waiting.len() < WAITING_MAX && !waiting.contains(&wanted) {
            waiting.push_back(wanted);
        }
    }

    fn waiting(&self) -> MutexGuard<'_, VecDeque<WantedIndex>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Replica {
    /// How a query is answered now; the index it lacks is built from here on, and those that it
    /// reads are noted as used today.
    pub(crate) fn plan(
        &mut self,
        documents: &Documents,
        query: &Query,
        now_ms: u64,
    ) -> Result<Plan, AnswerError> {
        let plan = documents.plan(&self.index, query)?;
        for parts in plan.to_keep(day(now_ms)) {
            self.indexing.note(WantedIndex::new(documents, &query.scope, parts));
        }
        Ok(plan)
    }

    /// Does a little of what can wait; `true`: there is more.
    pub fn idle(&mut self, clock: &mut Clock<'_>) -> Result<bool, ApiError> {
        let Some(wanted) = self.indexing.waiting().front().cloned() else {
            return Ok(false);
        };
        let today = day(clock().now_ms);
        let told = Arc::new(OnceLock::new());
        let tell = Arc::clone(&told);
        let stretch = Work::Edit(Box::new(move |overlay: &mut Overlay<'_>| {
            let building = wanted.keep(overlay, STRETCH_ROWS, today);
            // It is read behind the batch.
            Box::new(move || drop(tell.set(building)))
        }));
        self.work(clock, stretch)?;
        match told.get() {
            Some(Ok(Building::More)) => {}
            Some(Err(error)) => {
                self.indexing.waiting().pop_front();
                return Err(api_error::documents(error));
            }
            Some(Ok(Building::Complete | Building::Full)) | None => {
                self.indexing.waiting().pop_front();
                self.saved.lacks_fields = true;
            }
        }
        Ok(!self.indexing.is_empty())
    }
}

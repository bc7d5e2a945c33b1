//! An open identity as the [`Platform`] of `trunk/documents/handlers`.

use crate::documents::counted::Counted;
use crate::documents::writes;
use crate::identity::facts::Facts;
use crate::identity::handle::{AskError, EditError, WriteDone};
use crate::identity::{Identity, pins};
use crate::{checkpoint_sync, pipelining};
use futures_util::TryFutureExt;
use rhizome_api::data::FetchHistoryAnswer;
use rhizome_api::{ApiError, Durability, Problem};
use rhizome_block::Cid;
use rhizome_doc::{AnswerError, Batch, Documents, Plan, Query, Record};
use rhizome_handlers::write::Wait;
use rhizome_handlers::{
    BoxFuture, EditGuard, IndexEdit, Look, Pending, Platform, Progress, Reached, Rows, Snapshot,
};
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_identity::{DeviceId, IdentityId};
use rhizome_log::{Index, LogId, Overlay, Position};
use rhizome_replica::{BringBack, Command, CommandError, Outcome, Replica, Tick};
use rhizome_schema::DocPath;
use std::collections::BTreeSet;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

impl Platform for Identity {
    fn id(&self) -> IdentityId {
        self.handle.identity
    }

    fn device(&self) -> DeviceId {
        self.handle.device
    }

    fn is_space(&self) -> bool {
        self.home.is_space()
    }

    fn has_moved(&self) -> bool {
        self.handle.has_moved()
    }

    fn index(&self) -> &dyn Index {
        self.handle.index()
    }

    fn snapshot(&self, rows: Rows) -> Snapshot<'_> {
        Box::new(Counted::new(match rows {
            Rows::Documents => self.handle.all_documents(),
            Rows::WithCommitted => self.handle.listeners.barrier.with_committed(self.index()),
            Rows::All => self.handle.point_in_time(),
        }))
    }

    fn documents(&self, app: &str) -> Documents {
        self.handle.documents(app)
    }

    fn prepare_query(
        &self,
        documents: &Documents,
        query: &Query,
    ) -> Result<(Snapshot<'_>, Plan), AnswerError> {
        let index = self.handle.for_query(documents, query)?;
        let plan = self.handle.plan_in(&index, documents, query)?;
        Ok((Box::new(Counted::new(index)), plan))
    }

    fn refold_for<'a>(
        &'a self,
        documents: &'a Documents,
        is_read: &'a (dyn Fn(&DocPath) -> bool + Sync),
    ) -> BoxFuture<'a, ()> {
        Box::pin(self.handle.refold_for(documents, is_read))
    }

    fn progress(&self) -> Pending<'_, Box<dyn Progress + '_>> {
        Box::pin(Facts::of(self).map_ok(|facts| Box::new(facts) as _))
    }

    fn run_look(&self, look: Look) -> Pending<'_, ()> {
        Box::pin(self.handle.look(look).err_into())
    }

    fn run_edit(&self, edit: IndexEdit) -> Pending<'_, ()> {
        let edit = |overlay: &mut Overlay<'_>| {
            edit(overlay);
            Ok(())
        };
        Box::pin(self.handle.edit(edit).map_err(|error| match error {
            EditError::Ask(error) => error.into(),
            EditError::Document(error) => crate::api_error::documents(&error),
        }))
    }

    fn run_blocking(&self, work: &mut dyn FnMut()) {
        block_in_place(work);
    }

    fn until(&self, done: Box<dyn Fn(&Replica) -> bool + Send>) -> Pending<'_, ()> {
        Box::pin(self.handle.until(done).err_into())
    }

    fn check_attachments(&self, documents: &Documents, batch: &Batch) -> Result<(), ApiError> {
        self.handle.admit(documents, batch)
    }

    fn stored_attachments(&self, links: &[Cid]) -> Result<BTreeSet<Cid>, ApiError> {
        block_in_place(|| pins::kept_of(self.index(), links.iter().copied()))
    }

    fn append<'a>(&'a self, app: &'a str, body: Vec<u8>) -> Pending<'a, WriteDone> {
        let reserve = self.reserve_for_deletion(&body);
        Box::pin(self.handle.write(app, None, body).map_err(|error| {
            drop(reserve);
            match error {
                AskError::Refused(CommandError::Removed) if self.is_space() => {
                    ApiError::new(Problem::NOT_PERMITTED, "this device was removed from the space")
                        .hint("rhizome space list")
                }
                error => error.into(),
            }
        }))
    }

    fn bring_back(&self, events: BringBack) -> Pending<'_, WriteDone> {
        Box::pin(self.handle.bring_back(events).err_into())
    }

    fn command(&self, command: Command) -> Pending<'_, Result<Outcome, CommandError>> {
        Box::pin(async move {
            match self.handle.command(command).await {
                Err(AskError::Refused(refusal)) => Ok(Err(refusal)),
                outcome => Ok(Ok(outcome?)),
            }
        })
    }

    fn replicated(&self, (log, seq): (LogId, u64), wait: Wait) -> Pending<'_, Reached> {
        Box::pin(writes::travelled(self, (log, seq), wait).map_ok(move |facts| Reached {
            durability: facts.durability_of(&log, seq).max(wait.level),
            copies: facts.copies(&log, seq),
        }))
    }

    fn read_barrier<'a>(
        &'a self,
        limited: Option<&'a str>,
        barrier: Pending<'a, ()>,
    ) -> Pending<'a, ()> {
        Box::pin(self.latest.passed(limited, barrier))
    }

    fn fetch_history<'a>(
        &'a self,
        progress: &'a (dyn Fn(u64, u64) + Sync),
    ) -> Pending<'a, FetchHistoryAnswer> {
        Box::pin(checkpoint_sync::fetch_history(self, progress))
    }

    fn lock_edits(&self) -> Pending<'_, Box<dyn EditGuard + '_>> {
        Box::pin(async { Ok(Box::new(self.handle.edit_shared().await?) as _) })
    }

    fn unblock_pipeline(&self) {
        pipelining::pass();
    }

    fn yield_now(&self) -> BoxFuture<'_, ()> {
        Box::pin(tokio::task::yield_now())
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'_, ()> {
        Box::pin(tokio::time::sleep(duration))
    }

    fn tick(&self) -> Tick {
        Tick { now_ms: clock::now_ms(), entropy: clock::random() }
    }

    fn now_us(&self) -> u64 {
        static START: LazyLock<Instant> = LazyLock::new(Instant::now);
        u64::try_from(START.elapsed().as_micros()).unwrap_or(u64::MAX)
    }
}

impl Progress for Facts {
    fn name(&self, device: &DeviceId) -> String {
        Self::name(self, device)
    }

    fn durability_at(&self, at: Position) -> Durability {
        Self::durability_at(self, at)
    }

    fn pending_event(&self, log: &LogId, seq: u64) -> Durability {
        self.durability_of(log, seq).min(Durability::Copied)
    }

    fn document(&self, _: &Documents, _: &DocPath, record: &Record) -> Durability {
        self.durability(record)
    }
}

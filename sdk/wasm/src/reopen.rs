//! Opening the disk once more while listeners stay: after it refused, and where the history that it
//! holds does not count any more or is left to nobody else.

use crate::durability::Here;
use crate::journal::StoreJournal;
use crate::opening::{self, OpeningError};
use crate::replica::{Clock, Replica, refused};
use rhizome_api::ApiError;
use rhizome_engine::{EngineError, PruneHooks, Work};
use rhizome_replica::{Effect, Input, JournalStart, Pruned};

impl Replica {
    /// Does what the engine asks for about its own journal, if it asks for anything.
    pub(crate) fn settle_history(
        &mut self,
        clock: &mut Clock<'_>,
        effects: &[Effect],
    ) -> Result<(), ApiError> {
        let begins = effects.iter().find_map(|effect| match effect {
            Effect::Begin(journal_start) => Some(&**journal_start),
            _ => None,
        });
        let begun = match begins {
            Some(journal_start) => {
                self.begin(journal_start).map_err(|error| refused(&error.into()))?
            }
            None => false,
        };
        if begins.is_some() && !begun {
            self.keep_history();
        }
        if begun || self.engine.rewinds() { self.reopen(clock, false) } else { Ok(()) }
    }

    /// Writes the journal anew, so that it begins at a checkpoint. `false`: not now.
    pub(crate) fn begin(&self, journal_start: &JournalStart) -> Result<bool, EngineError> {
        let at = journal_start.seen.i;
        let lacks_nothing = self.base_at()? < at && at <= self.engine.replica().applied().i;
        let approve = &|pruned: &Pruned| !lacks_nothing || self.stays_the_same(pruned);
        let hooks = PruneHooks { approve, ..PruneHooks::default() };
        Ok(self.engine.prune(&self.index, &self.journal(), journal_start, hooks)?.is_ok())
    }

    /// The place of the order at which the journal begins.
    pub(crate) fn base_at(&self) -> Result<u64, EngineError> {
        Ok(self.look(rhizome_replica::Replica::standing)?.map_or(0, |base| base.seen.i))
    }

    /// Drops no history any more that peers have dropped, until the pod is opened again: it would
    /// be tried in vain at every meeting.
    pub(crate) fn keep_history(&mut self) {
        self.keeps_history = true;
        self.engine.prune_with_peers(false);
    }

    /// Reads the disk again, and meets the devices that are connected anew. If bytes were `lost`,
    /// no log of this device goes on where it was.
    pub(crate) fn reopen(&mut self, clock: &mut Clock<'_>, lost: bool) -> Result<(), ApiError> {
        self.batches += 1;
        self.read_disk().map_err(|error| refused(&error))?;
        if lost {
            self.engine.start_new_incarnations();
        }
        self.engine.prune_with_peers(!self.keeps_history);
        self.links.close_all();
        self.list_evicted()?;
        self.spaces.invalidate();
        self.watches.look_again(Here { index: &self.index, replica: self.engine.replica() })?;
        let (journal, opened) = (StoreJournal(&self.store), vec![Work::Input(Input::Opened)]);
        let opened = self.engine.batch(clock, &self.index, &journal, opened);
        opened.map(drop).map_err(|error| refused(&error.into()))
    }

    fn read_disk(&mut self) -> Result<(), OpeningError> {
        let Self { genesis, keys, disk, index, store, engine, damage, .. } = self;
        let index = &*index;
        let mut open = || {
            let (read, engine, found) = opening::open(genesis, keys, disk, index)?;
            *store = read;
            damage.note(found);
            Ok::<_, OpeningError>(engine)
        };
        if engine.rewinds() {
            engine.rewind(index)?;
        }
        *engine = open()?;
        engine.rewind_to_end(index, open)
    }
}

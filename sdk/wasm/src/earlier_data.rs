//! What a device held before it joined an identity: its documents come along.
//!
//! The earlier identity stays on its disk as it was, and its documents are written into the new
//! one as `trunk/request` says. (A pod that administers carries whole logs over instead:
//! `trunk/pod/src/linking/earlier_data.rs`.)

use crate::group_commit::GROUP_BYTES_MAX;
use crate::replica::{Clock, Replica};
use rhizome_api::ApiError;
use rhizome_doc::{Batch, Documents};
use rhizome_request::earlier_data::{Move, every, plan_move, stays};
use rhizome_schema::DocPath;

/// Most documents that are written with one append, each by an event of its own.
const AT_ONCE: usize = 100;

/// An earlier identity, and which of its documents are still to be written.
pub struct EarlierData {
    earlier: Replica,
    rest: Vec<(String, DocPath)>,
}

impl EarlierData {
    /// Takes all documents of an identity.
    pub fn of(earlier: Replica) -> Result<Self, ApiError> {
        let rest = every(&earlier.index)?;
        Ok(Self { earlier, rest })
    }
}

impl Replica {
    /// Writes some of the documents; `true`: there are more. To begin again does no harm.
    pub fn bring_along(
        &mut self,
        clock: &mut Clock<'_>,
        data: &mut EarlierData,
    ) -> Result<bool, ApiError> {
        let (mut writes, mut bytes) = (Vec::new(), 0);
        for _ in 0..AT_ONCE {
            let Some((app, path)) = data.rest.pop_if(|_| bytes < GROUP_BYTES_MAX) else { break };
            let Move::Write(write) = plan_move(&data.earlier.index, &self.index, &app, &path)?
            else {
                continue;
            };
            let checked = self.check(Documents::new(&app), &Batch::new(vec![write]));
            if let Some(checked) = unless_it_stays(checked)? {
                bytes += checked.body.len();
                writes.push(checked);
            }
        }
        for outcome in self.write_all(clock, writes) {
            unless_it_stays(outcome)?;
        }
        Ok(!data.rest.is_empty())
    }
}

/// A document that stays where it is keeps no other from coming along.
fn unless_it_stays<T>(outcome: Result<T, ApiError>) -> Result<Option<T>, ApiError> {
    match outcome {
        Err(error) if stays(&error) => Ok(None),
        outcome => outcome.map(Some),
    }
}

//! Batches that were refused where the order placed them, on their way through a checkpoint.
//!
//! No record holds what they say, and a checkpoint stands for the events that did. So it carries
//! each of them for as long as one of its documents was not written since
//! (`docs/format/checkpoint.md`). Telling a person of them is the layer above's.

use crate::documents::{DocumentError, Documents, damaged};
use crate::event_rows::{Outcome, OutcomeKind, Said};
use crate::keys;
use crate::mutation::{Batch, Op};
use crate::record::Record;
use crate::state::VisitCommitted;
use rhizome_log::{Index, LogId, Overlay, Position};
use rhizome_schema::DocPath;
use rhizome_schema::binary::BinaryError;

/// Begins the key of such a batch in a checkpoint. No path's key does, and all of those come first.
pub const REFUSED_KEY: u8 = 0xff;

impl Documents {
    /// Visits the refused batches that still say something, as [`Documents::export_committed`]
    /// visits records, and to be put behind those. `read` reads one from the journal.
    pub fn export_refused(
        &self,
        index: &dyn Index,
        read: &dyn Fn(&LogId, u64) -> Option<Said>,
        visit: &mut VisitCommitted<'_>,
    ) -> Result<(), DocumentError> {
        for (log, seq, mut outcome) in self.outcomes(index)? {
            let (OutcomeKind::Refused, Some(at)) = (outcome.kind, outcome.at) else { continue };
            outcome.said = outcome.said.or_else(|| read(&log, seq));
            let Some(said) = &outcome.said else { continue };
            if self.says_something(index, said, at)? {
                let key = [&[REFUSED_KEY][..], &log.to_bytes(), &seq.to_be_bytes()].concat();
                if visit(&key, &outcome.to_bytes(), 0).is_break() {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Whether a batch that was refused there writes a document that nobody has written since.
    fn says_something(
        &self,
        index: &dyn Index,
        said: &Said,
        at: Position,
    ) -> Result<bool, DocumentError> {
        let Ok(batch) = Batch::from_body(&said.body) else { return Ok(false) };
        for mutation in batch.ops.iter().filter(|mutation| !matches!(mutation.op, Op::Delete)) {
            if self.committed_at(index, &mutation.path)?.is_none_or(|written| written <= at) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Where the last committed change of a document took effect.
    fn committed_at(
        &self,
        index: &dyn Index,
        path: &DocPath,
    ) -> Result<Option<Position>, DocumentError> {
        let Some(view) = index.get(&self.keys.view(path))? else { return Ok(None) };
        let Some((bytes, _)) = self.committed_bytes(index, &path.key(), &view)? else {
            return Ok(None);
        };
        Ok(Record::from_bytes(&bytes).map_err(damaged("document"))?.at)
    }

    /// Takes in what [`Documents::export_refused`] gave out; `event` is its key but for the first
    /// byte.
    pub(crate) fn import_refused(
        &self,
        overlay: &mut Overlay<'_>,
        event: &[u8],
        bytes: &[u8],
    ) -> Result<(), BinaryError> {
        if event.len() != LogId::BYTES + 8 || Outcome::from_bytes(bytes)?.said.is_none() {
            return Err(BinaryError { what: "refused batch" });
        }
        overlay.put(self.keys.with(keys::OUTCOME, event), bytes.to_vec());
        Ok(())
    }
}

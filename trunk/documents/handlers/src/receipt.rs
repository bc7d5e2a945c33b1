//! Write receipts, which `data.wait` takes: a log id and a sequence number, in hex.

use crate::write::WriteDone;
use data_encoding::HEXLOWER;
use rhizome_api::{ApiError, Problem};
use rhizome_log::LogId;

/// The suffix of a conditional write's receipt. Its outcome is unknown once its history is pruned.
const CONDITIONAL: &str = "t";

/// The receipt for a write.
#[must_use]
pub fn of(done: &WriteDone, has_condition: bool) -> String {
    let place = HEXLOWER.encode(&[&done.log.to_bytes()[..], &done.seq.to_be_bytes()].concat());
    place + if has_condition { CONDITIONAL } else { "" }
}

/// Whether a receipt is for a write with a read set or a precondition.
#[must_use]
pub fn is_conditional(receipt: &str) -> bool {
    receipt.ends_with(CONDITIONAL)
}

/// The log and sequence number in a receipt.
///
/// # Errors
///
/// Fails if the receipt is malformed.
pub fn read(receipt: &str) -> Result<(LogId, u64), ApiError> {
    let place = receipt.strip_suffix(CONDITIONAL).unwrap_or(receipt);
    let bytes = HEXLOWER.decode(place.as_bytes()).ok();
    let parts = bytes.as_deref().and_then(|bytes| {
        let (log, seq) = bytes.split_first_chunk::<{ LogId::BYTES }>()?;
        Some((LogId::from_bytes(log), u64::from_be_bytes(seq.try_into().ok()?)))
    });
    parts.ok_or_else(|| ApiError::new(Problem::INVALID, "invalid write receipt"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_block::{Cid, Codec};
    use rhizome_log::EventId;

    #[test]
    fn a_receipt_names_the_write_it_was_made_for() {
        let log = LogId::from_bytes(&[7; LogId::BYTES]);
        let done = WriteDone { log, seq: 300, id: EventId(Cid::of(Codec::DagCbor, b"x")) };
        for has_condition in [true, false] {
            let receipt = of(&done, has_condition);
            assert_eq!(read(&receipt).unwrap(), (log, 300));
            assert_eq!(is_conditional(&receipt), has_condition);
        }
        let receipt = of(&done, false);
        for wrong in ["", "00", &receipt[2..], "zz"] {
            assert_eq!(read(wrong).unwrap_err().id, "RZ-0104", "{wrong}");
        }
    }
}

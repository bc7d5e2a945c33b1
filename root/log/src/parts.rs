//! Splits a large write into consecutive events of one log, and joins them again.
//!
//! The write takes effect with its last part. See `docs/format/batch.md`.

/// Maximum size of an unsplit body, and of a part with its header. With the largest dependency
/// list and padding, the encrypted event stays within 1 MiB.
pub const PART_BYTES_MAX: usize = 832 << 10;

/// Maximum number of parts; bounds the memory that joining needs.
const PARTS_MAX: u8 = 16;

/// Prefix and version of a part. No CBOR item starts with `ff`.
const MAGIC: &[u8] = b"\xffpart\x01";

const CONTENT_BYTES_MAX: usize = PART_BYTES_MAX - MAGIC.len() - 2;

/// One event's share of a large write.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct BodyPart<'a> {
    index: u8,
    count: u8,
    content: &'a [u8],
}

impl<'a> BodyPart<'a> {
    /// The event bodies for `body`. It stays whole if it fits one part or needs too many.
    #[must_use]
    pub fn split(body: Vec<u8>) -> Vec<Vec<u8>> {
        let chunks = body.chunks(CONTENT_BYTES_MAX);
        let count = u8::try_from(chunks.len()).unwrap_or(u8::MAX);
        if body.len() <= PART_BYTES_MAX || count > PARTS_MAX {
            return vec![body];
        }
        (0..).zip(chunks).map(|(index, chunk)| [MAGIC, &[index, count], chunk].concat()).collect()
    }

    /// Parses an event body, or returns `None` if it is not a part.
    #[must_use]
    pub fn read(body: &'a [u8]) -> Option<Self> {
        let (&[index, count], content) = body.strip_prefix(MAGIC)?.split_first_chunk()?;
        let is_valid = index < count && count <= PARTS_MAX && body.len() <= PART_BYTES_MAX;
        is_valid.then_some(Self { index, count, content })
    }

    /// Whether `body` is a part other than the last, which has no effect by itself.
    #[must_use]
    pub fn is_leading(body: &[u8]) -> bool {
        BodyPart::read(body).is_some_and(|part| part.index + 1 < part.count)
    }

    /// The sequence numbers of the earlier parts, if this one is at `seq`.
    fn earlier(&self, seq: u64) -> std::ops::Range<u64> {
        seq.saturating_sub(self.index.into())..seq
    }

    /// The whole write, if `body` is its last part, at `seq`, and `read` returns all the others.
    ///
    /// # Errors
    ///
    /// The first error of `read`.
    pub fn join<E>(
        body: &[u8],
        seq: u64,
        mut read: impl FnMut(u64) -> Result<Option<Vec<u8>>, E>,
    ) -> Result<Option<Vec<u8>>, E> {
        let is_last = |part: &BodyPart<'_>| part.index + 1 == part.count && seq > part.index.into();
        let Some(last) = BodyPart::read(body).filter(is_last) else { return Ok(None) };
        let mut whole = Vec::new();
        for (index, seq) in (0..).zip(last.earlier(seq)) {
            match read(seq)?.as_deref().and_then(BodyPart::read) {
                Some(part) if (part.index, part.count) == (index, last.count) => {
                    whole.extend_from_slice(part.content);
                }
                _ => return Ok(None),
            }
        }
        whole.extend_from_slice(last.content);
        Ok(Some(whole))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn join(log: &[Vec<u8>]) -> Option<Vec<u8>> {
        let read = |seq: u64| Ok::<_, ()>(log.get(seq as usize - 1).cloned());
        BodyPart::join(log.last().unwrap(), log.len() as u64, read).unwrap()
    }

    #[test]
    fn only_all_parts_in_order_give_the_body() {
        let body: Vec<u8> = (0..2 * PART_BYTES_MAX).map(|n| (n % 251) as u8).collect();
        let mut parts = BodyPart::split(body.clone());
        assert_eq!(parts.len(), 3);
        assert!(parts[1].starts_with(b"\xffpart\x01\x01\x03"));
        assert!(join(&parts) == Some(body));
        assert_eq!((join(&parts[..2]), join(&parts[1..])), (None, None));
        parts.swap(0, 1);
        assert_eq!(join(&parts), None);
        assert_eq!(BodyPart::split(parts.remove(0)).len(), 1, "a reissued part is not split again");
    }
}

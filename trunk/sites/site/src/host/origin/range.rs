//! The `Range` header (RFC 9110, 14).

use std::ops::Range;

/// The requested part of a file, which is empty if the range cannot be satisfied. `None` means that
/// the header is ignored, as the standard allows: it is invalid or has several ranges.
pub(super) fn select(header: &str, size: u64) -> Option<Range<u64>> {
    let ranges = http_range_header::parse_range_header(header).ok().filter(|it| it.len() == 1)?;
    let part = ranges.validate(size).unwrap_or_default().pop();
    Some(part.map_or(size..size, |part| *part.start()..part.end() + 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_clamped_refused_or_ignored() {
        let of_ten = |range: &str| select(&format!("bytes={range}"), 10);
        let huge = format!("2-{}", u64::MAX);
        for (range, part) in [("0-0", 0..1), ("4-", 4..10), ("-3", 7..10), ("-30", 0..10)] {
            assert_eq!(of_ten(range), Some(part));
        }
        assert_eq!(select("bytes=-3", 0), Some(0..0));
        assert_eq!(of_ten(&huge), Some(2..10));
        assert!(["10-", "12-20", "-0"].iter().all(|range| of_ten(range).unwrap().is_empty()));
        assert!(["", "-", "5-2", "a-b", "0-1,4-5"].iter().all(|range| of_ten(range).is_none()));
    }
}

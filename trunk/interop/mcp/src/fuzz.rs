//! The entry point of the fuzz target for message framing and recurrence rules.

use crate::complete::rule::{Clock, normalized};
use crate::framing::{Effects, Framing};
use jiff::tz::{TimeZone, offset};
use serde_json::{Value, json};

/// Treats each line as a client's message and as a recurrence rule. Returns how many of these the
/// input had: a valid message, an answered batch, a valid rule.
///
/// # Panics
///
/// If a batch stays unanswered, or a rule in standard notation is refused or changes.
#[doc(hidden)]
#[must_use]
pub fn fuzz_lines(bytes: &[u8]) -> u32 {
    let (mut framing, mut all, mut has_rule) = (Framing::default(), Effects::default(), false);
    for line in bytes.split(|byte| *byte == b'\n') {
        let effects = framing.receive(line);
        all.to_server.extend(effects.to_server);
        all.to_client.extend(effects.to_client);
        has_rule |= is_rule(&String::from_utf8_lossy(line));
    }
    // The server responds late, and in another order.
    for request in all.to_server.iter().rev().filter(|it| it.get("method").is_some()) {
        if let Some(id) = request.get("id") {
            all.to_client.extend(framing.send(json!({ "jsonrpc": "2.0", "id": id, "result": {} })));
        }
    }
    assert!(framing.is_idle(), "a batch still waits");
    let has_batch = all.to_client.iter().any(Value::is_array);
    [!all.to_server.is_empty(), has_batch, has_rule].map(u32::from).iter().sum()
}

fn is_rule(text: &str) -> bool {
    let mut is_valid = false;
    for clock in [Clock::Date, Clock::Floating, Clock::Zoned(TimeZone::fixed(offset(-8)))] {
        let Ok(rule) = normalized(text, &clock, 0) else { continue };
        assert!(
            rule.starts_with("FREQ=") && rule.bytes().all(|it| it.is_ascii_graphic()),
            "{rule}"
        );
        assert_eq!(normalized(&rule, &clock, 0).as_ref(), Ok(&rule));
        is_valid = true;
    }
    is_valid
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn truncated_and_damaged_copies_of_the_seed_keep_the_invariants() {
        let seed = include_bytes!("../../../../tests/fuzz/corpus/mcp/batch-and-rules");
        assert_eq!(fuzz_lines(seed), 3);
        for at in 0..seed.len() {
            assert!(fuzz_lines(&seed[..at]) <= 3);
            for byte in *b"09-+;=,TZ\"" {
                assert!(fuzz_lines(&[&seed[..at], &[byte], &seed[at + 1..]].concat()) > 0);
            }
        }
    }
}

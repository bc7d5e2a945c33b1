//! The lines that an assistant sends: JSON-RPC messages and batches, and recurrence rules.

/// Returns how many of these the input had: a valid message, an answered batch, a valid rule.
pub fn run(bytes: &[u8]) -> u32 {
    rhizome_mcp::fuzz_lines(bytes)
}

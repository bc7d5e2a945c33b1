//! Reads the output of test runners: Rust's libtest, and Node's in the Test Anything Protocol.

const SKIP: &str = " # SKIP";

/// Skip reasons that mean a missing tool, as opposed to a fixture or an operating system feature.
const MISSING_TOOL: &[&str] = &["not installed", "no Chromium", "no rhizome"];

/// Prefixes of lines that only report progress or success.
const PROGRESS: &[&str] =
    &["TAP version ", "# Subtest: ", "1..", "test result: ok.", r#"{"reason":"#];

/// The lines that report a skipped test, indented.
pub fn skips(output: &str) -> String {
    let lines = output.lines().filter(|line| line.contains(SKIP));
    lines.map(|line| format!("  {}\n", line.trim())).collect()
}

/// Whether a line reports a test that was skipped for a missing tool.
pub fn is_tool_skip(line: &str) -> bool {
    let reason = line.split_once(SKIP).map_or("", |(_, reason)| reason);
    MISSING_TOOL.iter().any(|phrase| reason.contains(phrase))
}

/// Removes passing tests. Unrecognized lines stay, so that the cause of a crash is never hidden.
pub fn failures(output: &str) -> String {
    let mut kept = String::new();
    let mut lines = output.lines().peekable();
    while let Some(line) = lines.next() {
        let is_extra_blank = line.is_empty() && kept.ends_with("\n\n");
        if is_tap_pass(line) {
            if lines.next_if(|next| next.trim() == "---").is_some() {
                lines.find(|next| next.trim() == "...");
            }
        } else if !is_progress(line) && !is_extra_blank {
            kept.extend([line, "\n"]);
        }
    }
    kept
}

fn is_tap_pass(line: &str) -> bool {
    let number = line.trim_start().strip_prefix("ok ").and_then(|rest| rest.split(' ').next());
    number.is_some_and(|number| number.parse::<u32>().is_ok())
}

fn is_progress(line: &str) -> bool {
    let is_dots = line.starts_with('.') && line.chars().all(|c| ". /0123456789".contains(c));
    let is_count = line.starts_with("running ") && line.trim_end_matches('s').ends_with(" test");
    is_dots || is_count || PROGRESS.iter().any(|prefix| line.trim_start().starts_with(prefix))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passing_node_tests_are_removed() {
        let pass = "# Subtest: a\nok 1 - a\n  ---\n  duration_ms: 1\n  ...\n";
        let nested = "    # Subtest: b\n    ok 1 - b\n";
        let failure = "# Error: no package 'vite'\nnot ok 2 - c\n  ---\n  exitCode: 1\n  ...\n";
        let output = ["TAP version 13\n", pass, nested, failure, pass, "1..3\n"].concat();
        assert_eq!(failures(&output), failure);
    }

    #[test]
    fn passing_rust_tests_are_removed() {
        let pass = "running 90 tests\n....... 87/90\n...\ntest result: ok. 90 passed\n";
        let failure = "---- a stdout ----\n./a: 1 != 2\n\ntest result: FAILED. 0 passed\n";
        assert_eq!(failures(&[pass, "running 1 test\n", failure, pass].concat()), failure);
    }
}

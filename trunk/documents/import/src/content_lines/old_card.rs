//! Where vCard 2.1 differs from later versions.

/// The encoding is named within this many bytes of a line.
const HEAD_BYTES_MAX: usize = 200;

/// Whether the first line of `rest` continues the base64 value of `line`. It need not be indented.
pub(super) fn continues(line: &[u8], rest: &[u8]) -> bool {
    let head = line[..line.len().min(HEAD_BYTES_MAX)].split(|byte| *byte == b':').next();
    let next = rest.split(|byte| matches!(byte, b'\r' | b'\n')).next().unwrap_or_default();
    head.unwrap_or_default().windows(6).any(|word| word.eq_ignore_ascii_case(b"BASE64"))
        && !next.is_empty()
        && next.iter().all(|byte| byte.is_ascii_alphanumeric() || b"+/= ".contains(byte))
}

/// A value in the syntax of version 3.0, if that differs. A backslash escapes only a separator.
pub(super) fn escaped(value: &str) -> Option<String> {
    let escaped = value.replace('\\', r"\\").replace(r"\\;", r"\;").replace(r"\\,", r"\,");
    (escaped != value).then_some(escaped)
}

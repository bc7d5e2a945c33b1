//! The XML body of a CardDAV or CalDAV request and, after a line `--`, an object for its query.

/// Returns how many stages the input passed: well-formed XML, a known request, a matching query.
pub fn run(bytes: &[u8]) -> u32 {
    let parts = std::str::from_utf8(bytes).ok().and_then(|text| text.split_once("\n--\n"));
    let (body, object) = parts.map_or((bytes, ""), |(body, object)| (body.as_bytes(), object));
    rhizome_dav::groupware::fuzz_request(body, object)
}

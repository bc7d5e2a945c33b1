//! A photo or video whose location is removed for a link.

/// Returns 0 if the file is refused, 1 if it is accepted as it is, and 2 if it is changed.
///
/// # Panics
///
/// If the parser reads outside the file, or the result depends on how the file is split.
pub fn run(bytes: &[u8]) -> u32 {
    let mut read = |offset: u64, length| Some(bytes[offset as usize..][..length].to_vec());
    let Ok(patches) = rhizome_location::plan("a.mp4", bytes.len() as u64, &mut read) else {
        return 0;
    };
    let (mut whole, mut split) = (bytes.to_vec(), bytes.to_vec());
    patches.apply(0, &mut whole);
    let (first, second) = split.split_at_mut(bytes.len() / 2);
    patches.apply(0, first);
    patches.apply(first.len() as u64, second);
    assert!(whole == split);
    1 + u32::from(whole != bytes)
}

//! A file whose location is removed for a link.

use rhizome_location::{LocationError, plan};
use std::pin::pin;
use std::task::{Context, Poll, Waker};

/// Returns 0 if the file is refused as a video, 1 if it is accepted as it is, and 2 if it is
/// changed.
///
/// # Panics
///
/// If the parser reads outside the file, or the result depends on how the file is split.
pub fn run(bytes: &[u8]) -> u32 {
    // These names reach the parsers of tags, PDFs and text.
    clean("a.m4a", bytes);
    clean("a", bytes);
    clean("a.mp4", bytes)
}

fn clean(name: &str, bytes: &[u8]) -> u32 {
    let (mut source, mut context) = (bytes, Context::from_waker(Waker::noop()));
    let patches = match pin!(plan(name, bytes.len() as u64, &mut source)).poll(&mut context) {
        Poll::Ready(Ok(patches)) => patches,
        Poll::Ready(Err(LocationError::Unreadable)) | Poll::Pending => panic!("a read failed"),
        Poll::Ready(Err(_)) => return 0,
    };
    let (mut whole, mut split) = (bytes.to_vec(), bytes.to_vec());
    patches.apply(0, &mut whole);
    let (first, second) = split.split_at_mut(bytes.len() / 2);
    patches.apply(0, first);
    patches.apply(first.len() as u64, second);
    assert!(whole == split);
    1 + u32::from(whole != bytes)
}

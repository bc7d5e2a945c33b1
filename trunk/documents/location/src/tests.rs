//! Each fixture has the place name `Zermatt` and a GPS position, written by ExifTool or FFmpeg.

mod containers;
mod others;

use super::*;
use exif::{In, Tag};
use std::pin::pin;
use std::task::{Context, Poll, Waker};

const PICTURES: [(&str, &[u8]); 4] = [
    ("a.jpg", include_bytes!("../fixtures/located.jpg")),
    ("a.png", include_bytes!("../fixtures/located.png")),
    ("a.webp", include_bytes!("../fixtures/located.webp")),
    ("a.HEIC", include_bytes!("../fixtures/located.heic")),
];
const VIDEO: &[u8] = include_bytes!("../fixtures/located.mp4");
const FRAGMENTED: &[u8] = include_bytes!("../fixtures/fragmented.mp4");
const SUBTITLED: &[u8] = include_bytes!("../fixtures/subtitled.webm");
const SONG: &[u8] = include_bytes!("../fixtures/located.m4a");
const OTHERS: [(&str, &[u8]); 6] = [
    ("fragmented.mp4", FRAGMENTED),
    ("subtitled.webm", SUBTITLED),
    ("a.m4a", SONG),
    ("a.mp4", VIDEO),
    ("a.webm", include_bytes!("../fixtures/located.webm")),
    ("a.gif", include_bytes!("../fixtures/located.gif")),
];

fn planned(name: &str, length: usize, mut source: &[u8]) -> Result<Patches, LocationError> {
    let planning = pin!(plan(name, length as u64, &mut source));
    let Poll::Ready(planned) = planning.poll(&mut Context::from_waker(Waker::noop())) else {
        panic!("a file in memory does not wait");
    };
    planned
}

fn cleaned(name: &str, file: &[u8]) -> Result<Vec<u8>, LocationError> {
    let (patches, mut copy) = (planned(name, file.len(), file)?, file.to_vec());
    for (number, chunk) in copy.chunks_mut(7).enumerate() {
        patches.apply(7 * number as u64, chunk);
    }
    Ok(copy)
}

fn has(file: &[u8], text: &str) -> bool {
    file.windows(text.len()).any(|it| it == text.as_bytes())
}

fn tags(file: &[u8]) -> Vec<String> {
    let exif = exif::Reader::new().read_from_container(&mut std::io::Cursor::new(file)).unwrap();
    assert_eq!(exif.get_field(Tag::Orientation, In::PRIMARY).unwrap().value.get_uint(0), Some(6));
    exif.fields().map(|field| field.tag.to_string()).collect()
}

#[test]
fn a_picture_keeps_only_its_orientation_and_time() {
    for (name, file) in PICTURES {
        assert!(has(file, "Zermatt") && tags(file).contains(&"GPSLatitude".to_owned()), "{name}");
        let clean = cleaned(name, file).unwrap();
        assert!(!has(&clean, "Zermatt"), "{name}");
        assert_eq!(tags(&clean), ["Orientation", "DateTimeOriginal"], "{name}");
    }
}

#[test]
fn a_video_loses_its_position_and_its_text_track() {
    let clean = cleaned("a.mp4", VIDEO).unwrap();
    for text in ["Zermatt", "+46.0207", "GPS 46"] {
        assert!(has(VIDEO, text) && !has(&clean, text), "{text}");
    }
    assert!(has(&clean, "vide"));
}

#[test]
fn a_cleaned_file_still_follows_its_format() {
    for (name, file) in OTHERS {
        let clean = cleaned(name, file).unwrap();
        assert_eq!(cleaned(name, &clean), Ok(clean), "{name}");
    }
}

#[test]
fn appended_data_is_blanked() {
    for (name, file) in PICTURES.into_iter().chain([("a.mp4", VIDEO)]) {
        let clean = cleaned(name, &[file, PICTURES[0].1].concat()).unwrap();
        assert!(!has(&clean, "Zermatt"), "{name}");
    }
}

#[test]
fn contents_decide_the_format_and_other_files_are_unchanged() {
    for (real, file) in PICTURES.into_iter().chain(OTHERS) {
        assert!(has(file, "Zermatt"), "{real}");
        for name in [real, "photo", "a.heic", "a.txt"] {
            assert!(!has(&cleaned(name, file).unwrap(), "Zermatt"), "{real} as {name}");
        }
    }
    for name in ["a.jpg", "a.srw", "scan"] {
        assert_eq!(cleaned(name, b"II*\0 a TIFF file"), Err(LocationError::Unsupported));
    }
    assert_eq!(cleaned("a.txt", b"Zermatt").unwrap(), b"Zermatt");
    assert_eq!(cleaned("a.jpg", b""), Ok(Vec::new()));
    assert_eq!(cleaned("a.jpg", b"no picture at all"), Err(LocationError::Damaged));
    assert_eq!(cleaned("a.DNG", b"II*\0"), Err(LocationError::Unsupported));
    assert_eq!(planned("a.jpg", 9, b""), Err(LocationError::Unreadable));
}

#[test]
fn a_truncated_file_is_refused_or_has_no_place_name() {
    for (name, file) in PICTURES.into_iter().chain(OTHERS) {
        for length in (0..file.len()).step_by(13) {
            let clean = cleaned(name, &file[..length]).unwrap_or_default();
            assert!(!has(&clean, "Zermatt"), "{name} at {length}");
        }
    }
}

#[test]
fn bytes_between_jpeg_segments_are_blanked() {
    let photo = PICTURES[0].1;
    let end = pictures::jpeg_header(photo).len();
    let clean = cleaned("a.jpg", &[&photo[..end], b"Zermatt", &photo[end..]].concat()).unwrap();
    assert!(!has(&clean, "Zermatt") && clean.ends_with(&photo[end..]));
}

#[test]
fn overlapping_patches_give_one_result_in_any_chunks() {
    let mut edits = Edits::default();
    edits.write(6..9, b"cd".to_vec());
    edits.blank(2..7);
    edits.write(1..4, b"ab".to_vec());
    edits.write(2..3, b"x".to_vec());
    edits.write(10..11, b"too long".to_vec());
    let patches = edits.finish();
    for size in 1..=12 {
        let mut file = *b"............";
        file.chunks_mut(size).zip((0..).step_by(size)).for_each(|(it, at)| patches.apply(at, it));
        assert_eq!(&file, b".ab\0\0\0cd\0.\0.");
    }
}

/// A search of all patches for each chunk would take 10 billion steps.
#[test]
fn a_chunk_visits_only_its_own_patches() {
    let mut edits = Edits::default();
    (0..100_000).for_each(|number| edits.write(3 * number..3 * number + 2, vec![7]));
    let patches = edits.finish();
    for number in 0..100_000 {
        let mut chunk = [1; 3];
        patches.apply(3 * number, &mut chunk);
        assert_eq!(chunk, [7, 0, 1]);
    }
}

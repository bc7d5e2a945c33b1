//! Which media data stays in MP4, HEIF and WebM.

use super::*;
use memchr::memmem::{find, find_iter};

const STALE: &[u8] = include_bytes!("../../fixtures/stale-location.mov");

fn boxed(kind: &[u8; 4], parts: &[&[u8]]) -> Vec<u8> {
    let body = parts.concat();
    [&(body.len() as u32 + 8).to_be_bytes(), kind, &body[..]].concat()
}

fn words(numbers: &[u32]) -> Vec<u8> {
    numbers.iter().flat_map(|number| number.to_be_bytes()).collect()
}

/// A track without samples, unless `tables` come first and replace the empty ones.
fn track(id: u32, handler: &[u8; 4], tables: &[&[u8]]) -> Vec<u8> {
    let empty = [b"stco", b"stsc", b"stsz"].map(|kind| boxed(kind, &[&[0; 12]])).concat();
    let information = boxed(b"minf", &[&boxed(b"stbl", &[&tables.concat(), &empty])]);
    let media = boxed(b"mdia", &[&boxed(b"hdlr", &[&[0; 8], handler]), &information]);
    boxed(b"trak", &[&boxed(b"tkhd", &[&words(&[0, 0, 0, id])]), &media])
}

/// The cleaned `data`, which is at offset 8, with zeros shown as dots.
fn media_data(data: &[u8], index: &[&[u8]], fragment: &[u8]) -> Result<String, LocationError> {
    let movie = boxed(b"moov", &[&boxed(b"mvhd", &[]), &index.concat()]);
    let clean = cleaned("a.mov", &[&boxed(b"mdat", &[data]), &movie, fragment].concat())?;
    Ok(String::from_utf8_lossy(&clean[8..8 + data.len()]).replace('\0', "."))
}

/// A HEIF file with an item of each type and contents. `Zermatt` follows each item.
fn heif(items: &[(&[u8; 4], &[u8])], references: &[u8]) -> Vec<u8> {
    let (mut data, mut entries, mut locations) = (Vec::new(), Vec::new(), Vec::new());
    for (id, (kind, bytes)) in (1..).zip(items) {
        entries.extend(boxed(b"infe", &[&[2, 0, 0, 0, 0, id, 0, 0], *kind, &[0]]));
        locations.extend([0, id, 0, 0, 0, 1]);
        locations.extend(words(&[8 + data.len() as u32, bytes.len() as u32]));
        data.extend([bytes, &b"Zermatt"[..]].concat());
    }
    let count = [0, items.len() as u8];
    let children = [
        boxed(b"hdlr", &[&[0; 8], b"pict"]),
        boxed(b"iinf", &[&[0; 4], &count, &entries]),
        boxed(b"iloc", &[&[0, 0, 0, 0, 0x44, 0], &count, &locations]),
        boxed(b"iref", &[&[0; 4], references]),
        boxed(b"iprp", &[&boxed(b"ipco", &[&boxed(b"udes", &[b"Zermatt"])])]),
        boxed(b"idat", &[b"Zermatt"]),
    ];
    [boxed(b"mdat", &[&data]), boxed(b"meta", &[&[0; 4], &children.concat()])].concat()
}

#[test]
fn an_earlier_index_among_the_frames_is_blanked() {
    let clean = cleaned("a.mov", STALE).unwrap();
    for text in ["hoov", "+48.8584", "002.2945"] {
        assert!(has(STALE, text) && !has(&clean, text), "{text}");
    }
    let frames = find(STALE, b"mdat").unwrap()..find(STALE, b"hoov").unwrap() - 4;
    assert_eq!(clean[frames.clone()], STALE[frames]);
}

#[test]
fn only_the_chunks_of_kept_tracks_stay() {
    let runs = boxed(b"stsc", &[&words(&[0, 2, 1, 2, 1, 2, 1, 1])]);
    let listed = boxed(b"stsz", &[&words(&[0, 0, 3, 1, 2, 3])]);
    let compact = boxed(b"stz2", &[&words(&[0, 8, 3]), &[1, 2, 3]]);
    let narrow = boxed(b"stco", &[&words(&[0, 2, 9, 14])]);
    let video = track(1, b"vide", &[&runs, &listed, &narrow]);
    assert_eq!(media_data(b"xabbxxcccx", &[&video], b"").unwrap(), ".abb..ccc.");
    let gps = track(1, b"meta", &[&runs, &listed, &narrow]);
    assert_eq!(media_data(b"xabbxxcccx", &[&gps], b"").unwrap(), "..........");

    let wide = boxed(b"co64", &[&words(&[0, 2, 0, 9, 0, 14])]);
    let mut video = track(1, b"vide", &[&runs, &compact, &wide]);
    for unused in [b"stco", b"stsz"] {
        let at = find(&video, unused).unwrap();
        video[at..at + 4].copy_from_slice(b"free");
    }
    assert_eq!(media_data(b"xabbxxcccx", &[&video], b"").unwrap(), ".abb..ccc.");

    let outside = track(1, b"vide", &[&runs, &listed, &boxed(b"stco", &[&words(&[0, 1, 30])])]);
    assert_eq!(media_data(b"x", &[&outside], b""), Err(LocationError::Damaged));
}

#[test]
fn quicktime_sound_is_measured_by_its_description() {
    let stereo = boxed(b"twos", &[&[0; 16], &[0, 2, 0, 16], &[0; 8]]);
    let tables = [
        boxed(b"stsd", &[&words(&[0, 1]), &stereo]),
        boxed(b"stsc", &[&words(&[0, 1, 1, 2, 1])]),
        boxed(b"stsz", &[&words(&[0, 1, 2])]),
        boxed(b"stco", &[&words(&[0, 1, 9])]),
    ];
    let sound = track(1, b"soun", &[&tables.concat()]);
    assert_eq!(media_data(b"xllrrllrrx", &[&sound], b"").unwrap(), ".llrrllrr.");
}

#[test]
fn only_the_runs_of_kept_tracks_stay_in_a_fragment() {
    let extends = boxed(b"mvex", &[&boxed(b"trex", &[&words(&[0, 1, 1, 0, 2, 0])])]);
    let index = [track(1, b"vide", &[]), track(2, b"soun", &[]), track(3, b"meta", &[]), extends];
    let part = |header: &[u32], run: &[u32]| {
        boxed(b"traf", &[&boxed(b"tfhd", &[&words(header)]), &boxed(b"trun", &[&words(run)])])
    };
    // The video has a base offset and the default size. The sound follows it, and lists its sizes.
    let (video, sound) = (part(&[1, 1, 0, 8], &[1, 2, 1]), part(&[0, 2], &[0x300, 2, 9, 1, 9, 2]));
    let gps = part(&[0x10, 3, 3], &[0, 1]);
    let kept =
        |parts: &[&[u8]]| media_data(b"xvvvvsssgggx", &[&index.concat()], &boxed(b"moof", parts));
    assert_eq!(kept(&[&video, &sound, &gps]).unwrap(), ".vvvvsss....");
    assert_eq!(kept(&[&video, &gps, &sound]), Err(LocationError::Unsupported));
}

#[test]
fn subtitles_go_and_frames_stay_in_fragments_and_webm() {
    // How the frames of MPEG-4 and the key frames of VP8 start.
    for (file, mark) in [(FRAGMENTED, &b"\0\0\x01\xb6"[..]), (SUBTITLED, b"\x9d\x01\x2a")] {
        let clean = cleaned("a", file).unwrap();
        assert!(has(file, "GPS 46") && !has(&clean, "46.0207") && has(file, "46.0207"));
        let frames = Vec::from_iter(find_iter(file, mark));
        assert!(
            !frames.is_empty() && frames.iter().all(|at| clean[*at..][..8] == file[*at..][..8])
        );
    }
}

#[test]
fn heif_keeps_only_pictures_and_cleans_jpeg_items() {
    let (photo, describes) = (PICTURES[0].1, boxed(b"cdsc", &[&[0, 3, 0, 1, 0, 1]]));
    let items = [(b"jpeg", photo), (b"hvc1", b"pixels"), (b"iptc", b"Zermatt")];
    let clean = cleaned("a.hif", &heif(&items, &describes)).unwrap();
    assert_eq!(clean[8..8 + photo.len()], cleaned("a.jpg", photo).unwrap());
    assert!(has(&clean, "pixels") && !has(&clean, "Zermatt"));
    assert_eq!(cleaned("a.hif", &heif(&items, b"")), Err(LocationError::Unsupported));
}

#[test]
fn a_song_keeps_its_title_cover_and_chapters_and_a_voice_memo_loses_its_address() {
    let clean = cleaned("a.m4a", SONG).unwrap();
    assert!(["Song", "covr", "Overture"].into_iter().all(|text| has(&clean, text)));
    assert!(has(SONG, "loci") && !has(&clean, "loci") && !has(&clean, "Zermatt"));

    let title = boxed(b"\xa9nam", &[b"Bahnhofstrasse 5"]);
    let list = boxed(b"ilst", &[&title, &boxed(b"\xa9too", &[b"com.apple.VoiceMemos (iOS)"])]);
    let user_data = boxed(b"udta", &[&boxed(b"meta", &[&[0; 4], &list])]);
    let clean = cleaned("a.m4a", &boxed(b"moov", &[&boxed(b"mvhd", &[]), &user_data])).unwrap();
    assert!(has(&clean, "VoiceMemos") && !has(&clean, "Bahnhofstrasse"));
}

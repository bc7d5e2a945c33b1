//! Locations inside PDFs and sound files. They are found by their signatures, so a file without a
//! location stays as it is, and a signed PDF stays valid.

use crate::LocationError::{self, Unsupported};
use crate::patches::{Edits, has_gps};
use crate::pictures::{self, EXIF};
use crate::source::{File, Source};
use memchr::memmem::{find, find_iter};
use std::ops::Range;

/// A PDF is searched in steps of this length.
const STEP_BYTES: usize = 8 << 20;

/// How far an XMP packet or a picture's header is followed beyond the step in which it starts.
const OVERLAP_BYTES: usize = 2 << 20;

/// The tags of a sound file are within this distance of its start or end, or in its ID3 tag.
const TAG_BYTES_MAX: u64 = 1 << 20;

/// The longest EXIF segment, and the longest XMP value that is erased.
const VALUE_BYTES_MAX: usize = 1 << 16;

/// The XMP properties that name a place, besides those that start with `GPS`.
const PLACES: [&[u8]; 12] = [
    b"Latitude",
    b"Longitude",
    b"Longtitude",
    b"Location",
    b"LocationCreated",
    b"LocationShown",
    b"Sublocation",
    b"City",
    b"State",
    b"ProvinceState",
    b"Country",
    b"CountryCode",
];

const SOUND_EXTENSIONS: [&str; 11] =
    ["mp3", "aac", "flac", "ogg", "oga", "opus", "wav", "aif", "aiff", "caf", "mka"];

const SOUND_SIGNATURES: [&[u8]; 6] =
    [b"ID3\x02", b"ID3\x03", b"ID3\x04", b"fLaC", b"OggS\0", b"caff\0"];

/// What precedes the position of a field recording, in iXML and in GUANO.
const RECORDER_MARKS: [&[u8]; 2] = [b"<LOCATION_GPS>", b"Loc Position:"];

/// Cleans the JPEG pictures that have a location, and erases places in XMP. Compressed and
/// encrypted streams cannot be overwritten in place.
pub(crate) async fn clean_pdf(
    file: &mut File<'_, impl Source>,
    edits: &mut Edits,
) -> Result<(), LocationError> {
    let mut cleaned: Vec<Range<u64>> = Vec::new();
    for offset in (0..file.length()).step_by(STEP_BYTES) {
        let window = file.read_up_to(offset, (STEP_BYTES + OVERLAP_BYTES) as u64).await?;
        let mut end = 0;
        for start in find_iter(&window, b"\xff\xd8\xff") {
            let before = window[start.saturating_sub(8)..start].trim_ascii_end();
            // The next step does not see a keyword that ends this one.
            if start < end || start >= STEP_BYTES + 8 || !before.ends_with(b"stream") {
                continue;
            }
            let header = pictures::jpeg_header(&window[start..]);
            end = start + header.len();
            if has_exif_position(header) || has_xmp_place(header) || has_iptc_place(header) {
                pictures::inner(header, offset + start as u64, edits)?;
                cleaned.push(offset + start as u64..offset + end as u64);
            }
        }
        for packet in xmp_packets(&window).take_while(|packet| packet.start < STEP_BYTES) {
            let start = offset + packet.start as u64;
            let picture = cleaned.get(cleaned.partition_point(|header| header.end <= start));
            if !picture.is_some_and(|header| header.contains(&start)) {
                xmp_places(&window[packet]).into_iter().for_each(|place| edits.erase(start, place));
            }
        }
    }
    Ok(())
}

pub(crate) fn is_sound(extension: &str, start: &[u8]) -> bool {
    SOUND_EXTENSIONS.contains(&extension)
        || SOUND_SIGNATURES.iter().any(|signature| start.starts_with(signature))
        || matches!(start, [b'R', _, _, _, _, _, _, _, b'W', b'A', b'V', b'E', ..])
}

/// Refuses a sound file with a position in its tags or its cover. Converters copy a video's.
pub(crate) async fn check_sound(
    file: &mut File<'_, impl Source>,
    start: &[u8],
) -> Result<(), LocationError> {
    // The length of an ID3 tag has seven bits in each byte.
    let digits = start.strip_prefix(b"ID3").and_then(|rest| rest.get(3..7)).unwrap_or_default();
    let id3_bytes = digits.iter().fold(0, |bytes, digit| (bytes << 7) | u64::from(digit & 0x7f));
    let first = 0..file.length().min(id3_bytes + TAG_BYTES_MAX);
    let last = file.length().saturating_sub(TAG_BYTES_MAX)..file.length();
    let last = (last.end > first.end).then_some(last);
    for range in [first].into_iter().chain(last) {
        let bytes = file.read(range.start, range.end - range.start).await?;
        if has_text_position(&bytes) || has_exif_position(&bytes) || has_xmp_place(&bytes) {
            return Err(Unsupported);
        }
    }
    Ok(())
}

/// Finds a recorder's position, or one in the form of ISO 6709, such as `+46.0207+007.7491/`.
fn has_text_position(bytes: &[u8]) -> bool {
    fn degrees(text: &[u8]) -> Option<&[u8]> {
        let digits = |text: &[u8]| text.iter().take_while(|it| it.is_ascii_digit()).count();
        let [b'+' | b'-', rest @ ..] = text else { return None };
        let fraction = rest[digits(rest)..].strip_prefix(b".").filter(|_| digits(rest) > 0)?;
        (digits(fraction) >= 3).then(|| &fraction[digits(fraction)..])
    }
    let has_value = |mark: &[u8]| {
        let mut values =
            find_iter(bytes, mark).map(|at| bytes[at + mark.len()..].trim_ascii_start());
        values.any(|value| matches!(value, [b'+' | b'-' | b'0'..=b'9', ..]))
    };
    let is_position = |at| degrees(&bytes[at..]).and_then(degrees).is_some();
    RECORDER_MARKS.into_iter().any(has_value)
        || memchr::memchr2_iter(b'+', b'-', bytes).any(is_position)
}

fn has_exif_position(bytes: &[u8]) -> bool {
    let mut end = 0;
    find_iter(bytes, EXIF).any(|at| {
        // The length of a JPEG segment precedes its body, and counts itself.
        let Some([high, low]) = bytes[..at].last_chunk().filter(|_| at >= end) else {
            return false;
        };
        end = bytes.len().min(at - 2 + usize::from(u16::from_be_bytes([*high, *low])));
        bytes.get(at + EXIF.len()..end).is_some_and(has_gps)
    })
}

/// Finds the datasets for a city and a place within it.
fn has_iptc_place(header: &[u8]) -> bool {
    let has = |mark: &[u8]| find(header, mark).is_some();
    has(b"8BIM\x04\x04") && (has(b"\x1c\x02\x5a\0") || has(b"\x1c\x02\x5c\0"))
}

fn has_xmp_place(bytes: &[u8]) -> bool {
    xmp_packets(bytes).any(|packet| !xmp_places(&bytes[packet]).is_empty())
}

fn xmp_packets(bytes: &[u8]) -> impl Iterator<Item = Range<usize>> {
    let mut end = 0;
    std::iter::from_fn(move || {
        let start = end + find(&bytes[end..], b"<rdf:RDF")?;
        end = find(&bytes[start..], b"</rdf:RDF>").map_or(bytes.len(), |length| start + length);
        Some(start..end)
    })
}

/// The values of the properties that are places, whether attributes or elements.
fn xmp_places(packet: &[u8]) -> Vec<Range<usize>> {
    let (mut places, mut at) = (Vec::new(), 0);
    while let Some(skipped) = memchr::memchr(b':', &packet[at..]) {
        let colon = at + skipped;
        let letters = packet[colon + 1..].iter().take_while(|it| it.is_ascii_alphanumeric());
        at = colon + 1 + letters.count();
        let name = &packet[colon + 1..at];
        let is_gps = name.get(..3).is_some_and(|start| start.eq_ignore_ascii_case(b"GPS"));
        if (is_gps || PLACES.contains(&name))
            && let Some(value) = xmp_value(packet, colon..at)
        {
            at = value.end;
            // XML has no 0xff, which would be the header of a further JPEG segment.
            let text = packet[value.clone()].trim_ascii();
            places.extend((!text.is_empty() && !text.contains(&0xff)).then_some(value));
        }
    }
    places
}

/// The value of the property whose colon and local name are at `name`.
fn xmp_value(packet: &[u8], name: Range<usize>) -> Option<Range<usize>> {
    let prefix = packet[..name.start].iter().rposition(|it| b"<\t\n\r /\"'>".contains(it))?;
    let rest = &packet[name.end..packet.len().min(name.end + VALUE_BYTES_MAX)];
    let (start, end) = match (packet[prefix], rest) {
        (b'<', [b'>' | b' ' | b'\t' | b'\r' | b'\n', ..]) => {
            let start = memchr::memchr(b'>', rest).filter(|at| !rest[..*at].ends_with(b"/"))? + 1;
            let closing = [b"</", &packet[prefix + 1..name.end], b">"].concat();
            (start, find(&rest[start..], &closing)?)
        }
        (_, [b'=', quote @ (b'"' | b'\''), value @ ..]) => (2, memchr::memchr(*quote, value)?),
        _ => return None,
    };
    Some(name.end + start..name.end + start + end)
}

//! Files that exist to hold positions: GPS tracks, maps, location histories and photos' sidecars.

use crate::LocationError::{self, Positions};
use crate::patches::Edits;
use crate::source::{File, Source};
use memchr::memmem::{find, find_iter};

/// `.fit` is also used for astronomers' pictures, so only its signature counts.
const EXTENSIONS: [&str; 8] = ["gpx", "kml", "kmz", "tcx", "nmea", "igc", "geojson", "topojson"];

const XML_ROOTS: [&[u8]; 3] = [b"gpx", b"kml", b"TrainingCenterDatabase"];

/// How drones write positions into subtitles.
const SUBTITLE_MARKS: [&[u8]; 4] = [b"[latitude", b"GPS(", b"GPS (", b"HOME("];

/// The ends of keys in Google's location history and albums, and in ExifTool's sidecars.
const JSON_KEYS: [&[u8]; 6] = [
    b"\"latitudeE7\"",
    b"\"latE7\"",
    b"\"semanticSegments\"",
    b"\"placeLocation\"",
    b"GPSLatitude\"",
    b"GPSCoordinates\"",
];

/// The keys of the positions in a sidecar of Google Takeout.
const SIDECAR_KEYS: [&[u8]; 2] = [b"\"geoData\"", b"\"geoDataExif\""];

/// How much of a JSON file is searched. A sidecar has about 1 KiB.
const JSON_BYTES_MAX: u64 = 1 << 20;

/// Whether a file is a track or a map, by its name in lower case, or by its start.
pub(crate) fn is_track(name: &str, start: &[u8]) -> bool {
    // Exports of fitness services compress each track.
    let extension = name.trim_end_matches(".gz").rsplit_once('.').map_or("", |(_, it)| it);
    let (root, has) = (xml_root(start).unwrap_or_default(), |mark| find(start, mark).is_some());
    let is_nmea = matches!(text(start), [b'$', b'G', _, _, _, _, b',', ..]);
    EXTENSIONS.contains(&extension)
        || name.ends_with(".fit.gz")
        || matches!(start, [12 | 14, _, _, _, _, _, _, _, b'.', b'F', b'I', b'T', ..])
        || is_nmea
        || XML_ROOTS.contains(&root)
        // The sidecar of a Sony camera's video.
        || root == b"NonRealTimeMeta" && has(b"Latitude")
        || extension == "srt" && SUBTITLE_MARKS.into_iter().any(has)
}

pub(crate) fn is_xmp(start: &[u8]) -> bool {
    xml_root(start) == Some(b"xmpmeta")
}

pub(crate) fn is_json(start: &[u8]) -> bool {
    matches!(text(start), [b'{' | b'[', ..])
}

/// Empties the positions of a Takeout sidecar, and refuses other known records of positions.
pub(crate) async fn clean_json(
    file: &mut File<'_, impl Source>,
    edits: &mut Edits,
) -> Result<(), LocationError> {
    let json = file.read_up_to(0, JSON_BYTES_MAX).await?;
    let has = |key| values(&json, key).next().is_some();
    let is_feature = |value: &[u8]| value.starts_with(b"\"Feature");
    let is_map = has(b"\"coordinates\"") && values(&json, b"\"type\"").any(is_feature);
    if is_map || JSON_KEYS.into_iter().any(has) {
        return Err(Positions);
    }
    for value in SIDECAR_KEYS.into_iter().flat_map(|key| values(&json, key)) {
        if value.starts_with(b"null") {
            continue;
        }
        // Anything but a flat object of numbers in a short file is no sidecar.
        let object = value.strip_prefix(b"{").filter(|_| file.length() <= JSON_BYTES_MAX);
        let object = object.ok_or(Positions)?;
        let end = memchr::memchr3(b'}', b'{', b'[', object).filter(|end| object[*end] == b'}');
        let start = json.len() - object.len();
        edits.erase(0, start..start + end.ok_or(Positions)?);
    }
    Ok(())
}

/// The rest of `json` from each value whose key ends with `key`.
fn values<'a>(json: &'a [u8], key: &'a [u8]) -> impl Iterator<Item = &'a [u8]> {
    find_iter(json, key).filter_map(move |at| {
        Some(json[at + key.len()..].trim_ascii_start().strip_prefix(b":")?.trim_ascii_start())
    })
}

/// Skips a byte order mark and white space.
fn text(start: &[u8]) -> &[u8] {
    start.strip_prefix(b"\xef\xbb\xbf").unwrap_or(start).trim_ascii_start()
}

/// The name of the first element, without its namespace prefix.
fn xml_root(start: &[u8]) -> Option<&[u8]> {
    let mut rest = text(start).strip_prefix(b"<")?;
    while let [b'?' | b'!', ..] = rest {
        let end: &[u8] = if rest.starts_with(b"!--") { b"-->" } else { b">" };
        rest = rest[find(rest, end)? + end.len()..].trim_ascii_start().strip_prefix(b"<")?;
    }
    let name = rest.split(|byte| byte.is_ascii_whitespace() || b"/>".contains(byte)).next()?;
    name.rsplit(|byte| *byte == b':').next()
}

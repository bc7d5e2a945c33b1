//! A photo's capture date: from its sidecar, else from its EXIF data, else from its name.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use std::io::Cursor;

/// No time zone is further from UTC.
const OFFSET_S_MAX: i64 = 14 * 60 * 60;

/// The start of an MP4 or QuickTime movie header of version 0. Its creation time follows.
const MOVIE_HEADER: &[u8; 12] = b"\0\0\0\x6cmvhd\0\0\0\0";

/// The seconds from 1904, when movie times start, to 1970.
const MOVIE_EPOCH_S: i64 = 2_082_844_800;

/// When a photo was taken.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Date {
    /// Where it is from.
    pub origin: Origin,
    /// The instant. A time without an offset counts as UTC.
    pub unix_ms: i64,
    /// The local time if it is known, or else UTC.
    pub local: DateTime,
    /// The offset of `local`, if that is known to be local time.
    offset_minutes: Option<i16>,
    /// Whether a sidecar contradicts the file's own date.
    pub is_correction: bool,
}

/// The least reliable comes first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Origin {
    /// The file's name.
    Name,
    /// Its EXIF data.
    Exif,
    /// A Takeout's sidecar.
    Sidecar,
}

/// The Unix time in the movie header that `piece` of a video contains, unless the clock was unset.
#[must_use]
pub fn movie_time_s(piece: &[u8]) -> Option<i64> {
    let found = piece.windows(MOVIE_HEADER.len() + 4).find_map(|it| it.strip_prefix(MOVIE_HEADER));
    let seconds = u32::from_be_bytes(found?.try_into().ok()?);
    Some(i64::from(seconds) - MOVIE_EPOCH_S).filter(|seconds| *seconds > 0)
}

/// An instant as `2019-03-04T10:15:00Z`.
#[must_use]
pub fn instant_text(unix_ms: i64) -> Option<String> {
    Timestamp::from_second(unix_ms.div_euclid(1_000)).ok().map(|it| it.to_string())
}

impl Date {
    /// Marks a sidecar's date as a correction if the video has another time.
    #[must_use]
    pub fn against_movie(self, movie_s: Option<i64>) -> Self {
        let differs = movie_s.is_some_and(|it| (it - self.unix_ms / 1_000).abs() > OFFSET_S_MAX);
        let is_correction = self.is_correction || differs && self.origin == Origin::Sidecar;
        Self { is_correction, ..self }
    }

    /// The date in a file's EXIF data, or else in its name.
    #[must_use]
    pub fn of_file(file: &[u8], name: &str) -> Option<Self> {
        Self::of_exif(file).or_else(|| Self::of_name(name))
    }

    /// The date as `2019-03-04T10:15:00`, followed by its offset if that is known.
    #[must_use]
    pub fn text(&self) -> String {
        let zone = match self.offset_minutes {
            None => String::new(),
            Some(minutes) => {
                let sign = if minutes < 0 { '-' } else { '+' };
                format!("{sign}{:02}:{:02}", minutes.abs() / 60, minutes.abs() % 60)
            }
        };
        format!("{}{zone}", self.local)
    }

    /// The date of a photo whose sidecar has the time `taken_s`. `head` is the file's beginning.
    #[must_use]
    pub fn of(taken_s: Option<i64>, head: &[u8], name: &str) -> Option<Self> {
        let own = Self::of_file(head, name);
        let taken = taken_s.and_then(|seconds| Timestamp::from_second(seconds).ok());
        let Some(taken) = taken.filter(|it| Offset::UTC.to_datetime(*it).year() > 0) else {
            return own;
        };
        // A sidecar has only UTC. The camera's time gives the month, unless the user corrected it.
        let utc = Offset::UTC.to_datetime(taken);
        let agrees = |local: &DateTime| local.duration_since(utc).as_secs().abs() <= OFFSET_S_MAX;
        let local = own.map(|date| date.local).filter(agrees).unwrap_or(utc);
        let is_correction = own.is_some_and(|date| !agrees(&date.local));
        let (origin, unix_ms) = (Origin::Sidecar, taken.as_millisecond());
        Some(Self { origin, unix_ms, local, offset_minutes: None, is_correction })
    }

    fn new(
        origin: Origin,
        [year, rest @ ..]: [i16; 6],
        offset_minutes: Option<i16>,
    ) -> Option<Self> {
        let [month, day, hour, minute, second] = rest.map(|it| i8::try_from(it).unwrap_or(-1));
        let local = DateTime::new(year, month, day, hour, minute, second, 0).ok()?;
        let offset = Offset::from_seconds(i32::from(offset_minutes.unwrap_or(0)) * 60).ok()?;
        let unix_ms = offset.to_timestamp(local).ok()?.as_millisecond();
        (year > 0).then_some(Self { origin, unix_ms, local, offset_minutes, is_correction: false })
    }

    fn of_exif(head: &[u8]) -> Option<Self> {
        // Editors often leave a broken pointer, such as that to a thumbnail which they removed.
        let mut reader = exif::Reader::new();
        let read = reader.continue_on_error(true).read_from_container(&mut Cursor::new(head));
        let data = read.or_else(|error| error.distill_partial_result(drop)).ok()?;
        let text = |tag| match &data.get_field(tag, exif::In::PRIMARY)?.value {
            exif::Value::Ascii(lines) => lines.first().cloned(),
            _ => None,
        };
        let time = text(exif::Tag::DateTimeOriginal).or_else(|| text(exif::Tag::DateTimeDigitized));
        let mut at = exif::DateTime::from_ascii(&time?).ok()?;
        let has_offset = text(exif::Tag::OffsetTimeOriginal).map(|it| at.parse_offset(&it).is_ok());
        let offset = at.offset.filter(|_| has_offset == Some(true));
        let [month, day, hour, minute, second] =
            [at.month, at.day, at.hour, at.minute, at.second].map(i16::from);
        let year = i16::try_from(at.year).ok()?;
        Self::new(Origin::Exif, [year, month, day, hour, minute, second], offset)
    }

    /// Reads `IMG_20190304_101500.jpg`, `2019-03-04 10.15.00.jpg` and the like.
    fn of_name(name: &str) -> Option<Self> {
        let runs = name.split(|it: char| !it.is_ascii_digit()).filter(|run| !run.is_empty());
        let runs = Vec::from_iter(runs);
        (0..runs.len()).find_map(|start| {
            let lengths = Vec::from_iter(runs[start..].iter().map(|run| run.len()));
            let digits = runs[start..].concat();
            let digits = match lengths[..] {
                [14 | 17, ..] | [8, 6 | 9, ..] | [4, 2, 2, 2, 2, 2, ..] | [4, 2, 2, 6, ..] => {
                    digits
                }
                [8, ..] | [4, 2, 2, ..] => format!("{}120000", &digits[..8]),
                _ => return None,
            };
            let ranges = [0..4, 4..6, 6..8, 8..10, 10..12, 12..14];
            let numbers = ranges.map(|range| digits[range].parse::<i16>().unwrap_or(-1));
            Self::new(Origin::Name, numbers, None).filter(|_| (1970..2100).contains(&numbers[0]))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use exif::{Field, In, Tag, Value};

    /// A JPEG file that has only EXIF data.
    fn jpeg(time: &str, offset: &str) -> Vec<u8> {
        let field = |tag, text: &str| {
            let value = Value::Ascii(vec![text.as_bytes().to_vec()]);
            Field { tag, ifd_num: In::PRIMARY, value }
        };
        let fields = [field(Tag::DateTimeOriginal, time), field(Tag::OffsetTimeOriginal, offset)];
        let (mut writer, mut tiff) = (exif::experimental::Writer::new(), Cursor::new(Vec::new()));
        fields.iter().for_each(|field| writer.push_field(field));
        writer.write(&mut tiff, false).unwrap();
        let tiff = tiff.into_inner();
        let length = u16::try_from(tiff.len() + 8).unwrap().to_be_bytes();
        [&b"\xff\xd8\xff\xe1"[..], &length[..], &b"Exif\0\0"[..], &tiff[..]].concat()
    }

    fn date(taken_s: Option<i64>, head: &[u8], name: &str) -> String {
        let show = |it: Date| format!("{:?} {} {}", it.origin, it.local, it.unix_ms / 1_000);
        Date::of(taken_s, head, name).map(show).unwrap_or_default()
    }

    #[test]
    fn the_sidecar_gives_the_time_and_the_camera_the_local_month() {
        let (head, name) = (jpeg("2020:01:01 00:30:00", "+01:00"), "IMG_20190304_101500.jpg");
        assert_eq!(date(Some(1577835000), &head, name), "Sidecar 2020-01-01T00:30:00 1577835000");
        assert_eq!(date(Some(1577835000), b"", "a"), "Sidecar 2019-12-31T23:30:00 1577835000");
        assert_eq!(date(Some(-86400), &head, name), "Sidecar 1969-12-31T00:00:00 -86400");
        assert_eq!(date(Some(i64::MAX), &head, name), "Exif 2020-01-01T00:30:00 1577835000");
        let unset = jpeg("0000:00:00 00:00:00", "");
        assert_eq!(date(None, &unset, name), "Name 2019-03-04T10:15:00 1551694500");
    }

    #[test]
    fn the_text_has_a_known_offset_and_only_a_contradicting_sidecar_is_a_correction() {
        let head = jpeg("2020:01:01 00:30:00", "-03:30");
        assert_eq!(Date::of_file(&head, "a").unwrap().text(), "2020-01-01T00:30:00-03:30");
        assert_eq!(Date::of_file(b"", "20190304101500").unwrap().text(), "2019-03-04T10:15:00");
        let correction = |taken_s, head| {
            let date = Date::of(Some(taken_s), head, "a").filter(|it| it.is_correction);
            date.and_then(|it| instant_text(it.unix_ms))
        };
        assert_eq!(correction(86_400, &head[..]).as_deref(), Some("1970-01-02T00:00:00Z"));
        assert_eq!([correction(1577851200, &head[..]), correction(86_400, b"")], [None, None]);
    }

    #[test]
    fn a_broken_pointer_to_the_thumbnail_does_not_hide_the_date() {
        let mut head = jpeg("2020:01:01 00:30:00", "+01:00");
        head[34..38].copy_from_slice(&[0, 0, 0xff, 0]);
        assert!(exif::Reader::new().read_from_container(&mut Cursor::new(&head)).is_err());
        assert_eq!(date(None, &head, "a"), "Exif 2020-01-01T00:30:00 1577835000");
    }

    #[test]
    fn only_a_whole_date_in_a_name_counts() {
        for name in ["PXL_20190304_101500123.jpg", "2019-03-04 at 10.15.00.png", "20190304101500"] {
            assert_eq!(date(None, b"", name), "Name 2019-03-04T10:15:00 1551694500", "{name}");
        }
        assert_eq!(
            date(None, b"", "IMG-20190304-WA0001.jpg"),
            "Name 2019-03-04T12:00:00 1551700800"
        );
        for name in ["IMG_2019.jpg", "20191304.jpg", "120190304.jpg", "10000101.jpg", "04-03-2019"]
        {
            assert_eq!(date(None, b"", name), "", "{name}");
        }
    }
}

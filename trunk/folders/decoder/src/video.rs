//! Takes the poster, length and date of a video with ffmpeg, which also reads GIF, BMP and TIFF.
//!
//! Each call names the demuxer, and allows no other format and no protocol but `file`. A playlist
//! or a reference inside the file therefore opens nothing.

use crate::program::{self, OUTPUT_FILE};
use crate::{Failure, picture};
use jiff::fmt::temporal::Pieces;
use rhizome_files::media::INPUT_FILE;
use rhizome_files::pack::{Dated, Entry};
use serde_json::Value;

const PROBE_BYTES_MAX: u64 = 1 << 20;

/// The first frame, with square pixels. `V` skips cover art.
const POSTER: &str =
    "-map 0:V:0 -frames:v 1 -vf scale=iw*sar:ih -c:v mjpeg -q:v 2 -pix_fmt yuvj444p -f mjpeg -";

/// Unlike JPEG, PNG keeps transparency.
const STILL: &str = "-frames:v 1 -c:v png -compression_level 1 -f image2pipe -";

pub(crate) fn derive(demuxer: &str, entry: &mut Entry) -> Result<(), Failure> {
    let input = format!(
        "-v error -threads 1 -protocol_whitelist file -format_whitelist {demuxer} -f {demuxer} \
         -i {INPUT_FILE}"
    );
    let run = |program, rest: &str| {
        let arguments = Vec::from_iter(input.split(' ').chain(rest.split(' ')));
        program::run(program, "ffmpeg", &arguments)
    };
    if entry.video {
        run("ffprobe", "-show_format -of json")?;
        let probe = program::read(OUTPUT_FILE, PROBE_BYTES_MAX)?;
        describe(&serde_json::from_slice::<Value>(&probe).unwrap_or_default()["format"], entry);
    }
    run("ffmpeg", if entry.video { POSTER } else { STILL })?;
    picture::derive_converted(&std::fs::read(OUTPUT_FILE)?, entry)
}

fn describe(format: &Value, entry: &mut Entry) {
    let seconds = format["duration"].as_str().and_then(|text| text.parse::<f64>().ok());
    let seconds = seconds.filter(|seconds| (0.0..1e9).contains(seconds));
    entry.duration_ms = seconds.map(|seconds| (seconds * 1e3).round() as u64);
    let tags = ["com.apple.quicktime.creationdate", "creation_time"].into_iter();
    if let Some(taken) = tags.filter_map(|tag| format["tags"][tag].as_str()).find_map(time) {
        (entry.taken, entry.dated) = (Some(taken), Some(Dated::Metadata));
    }
}

/// A camera without a clock writes 1904 or 1970.
fn time(text: &str) -> Option<String> {
    let pieces = Pieces::parse(text).ok().filter(|pieces| pieces.date().year() > 1970)?;
    let local = pieces.date().to_datetime(pieces.time()?).strftime("%Y-%m-%dT%H:%M:%S");
    let zone = match pieces.to_numeric_offset().map(|offset| offset.seconds() / 60) {
        None => String::new(),
        Some(_) if text.ends_with('Z') => "Z".to_owned(),
        Some(minutes) => {
            let sign = if minutes < 0 { '-' } else { '+' };
            format!("{sign}{:02}:{:02}", minutes.abs() / 60, minutes.abs() % 60)
        }
    };
    Some(format!("{local}{zone}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_container_time_keeps_its_offset_and_an_unset_clock_is_ignored() {
        assert_eq!(time("2019-03-04T10:15:00-0330").unwrap(), "2019-03-04T10:15:00-03:30");
        assert_eq!(time("2019-03-04T10:15:00.250000Z").unwrap(), "2019-03-04T10:15:00Z");
        assert_eq!(["1970-01-01T00:00:00Z", "2019-03-04", "soon"].map(time), [None, None, None]);
    }
}

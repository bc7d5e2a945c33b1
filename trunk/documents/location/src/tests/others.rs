//! Files other than photos and videos.

use super::*;

#[track_caller]
fn assert_unchanged(name: &str, file: &[u8]) {
    assert_eq!(planned(name, file.len(), file), Ok(Patches::default()), "{name}");
}

fn pdf(padding: usize, stream: &[u8]) -> Vec<u8> {
    [b"%PDF-1.7\n", &vec![0; padding][..], b"stream\r\n", stream, b"\nendstream\n%%EOF"].concat()
}

#[test]
fn records_of_positions_are_refused_by_name_or_contents() {
    for (name, file) in [
        ("run.GPX", &b"anything"[..]),
        ("a.kmz", b"PK\x03\x04"),
        ("run.tcx.gz", b"\x1f\x8b"),
        ("run.fit.gz", b"\x1f\x8b"),
        ("run", b"\x0e\x10\x43\x08\x78\x06\0\0.FIT"),
        ("a.xml", b"\xef\xbb\xbf<?xml version=\"1.0\"?>\n<!-- a > b -->\n<gpx version=\"1.1\">"),
        ("a.txt", b"<k:kml>"),
        ("a.log", b"$GNRMC,123519,A,4601.242,N"),
        ("DJI_1.SRT", b"1\n00:00:00,000 --> 00:00:00,033\n[latitude: 46.0207]"),
        ("Records.json", br#"{"locations": [{"latitudeE7" : 460207000}]}"#),
        ("a.json", br#"{"type": "Feature", "geometry": {"coordinates": [7.7, 46.0]}}"#),
        ("a.jpg.json", br#"[{"EXIF:GPSLatitude": 46.0207}]"#),
        ("a.json", br#"{"geoData": {"place": {}, "latitude": 46.0207}}"#),
    ] {
        assert_eq!(cleaned(name, file), Err(LocationError::Positions), "{name}");
    }
    assert_eq!(cleaned("a.xml", b"<x:xmpmeta>"), Err(LocationError::Unsupported));
}

#[test]
fn files_that_only_resemble_them_stay() {
    assert_unchanged("stars.fit", b"SIMPLE  =                    T");
    assert_unchanged("a.html", b"<!doctype html><p><gpx>");
    assert_unchanged("film.srt", b"1\n00:00:00,000 --> 00:00:00,033\nThe GPS is off.");
    assert_unchanged("a.md", br#"[Takeout](a) has `"latitudeE7": 1`"#);
    assert_unchanged(
        "a.json",
        br#"{"keys": ["geoData"], "text": "\"geoData\": 1", "geoData": null}"#,
    );
}

#[test]
fn a_takeout_sidecar_loses_only_its_positions() {
    let sidecar = br#"{"geoData": {"latitude": 46.0}, "title": "a", "geoDataExif":{"x": 7}}"#;
    let expected = br#"{"geoData": {                }, "title": "a", "geoDataExif":{      }}"#;
    assert_eq!(cleaned("a.jpg.supplemental-metadata.json", sidecar).unwrap(), expected);
}

#[test]
fn a_pdf_loses_the_places_in_its_xmp() {
    let xmp = |latitude: &str, city: &str| {
        let attributes = format!("exif:GPSLatitude='{latitude}' dc:format=\"pdf\"");
        let elements =
            format!("<p:State/><p:City xml:lang='de'>{city}</p:City><p:Title>A</p:Title>");
        let outside = "<ram:City>Invoice</ram:City>";
        pdf(0, format!("<rdf:RDF><a {attributes}>{elements}</a></rdf:RDF>{outside}").as_bytes())
    };
    assert_eq!(cleaned("a", &xmp("46,1N", "Zermatt")).unwrap(), xmp("     ", "       "));
    assert_unchanged("a.pdf", &xmp("", ""));
}

#[test]
fn a_photo_in_a_pdf_is_cleaned_wherever_it_starts() {
    let (photo, step) = (PICTURES[0].1, 8 << 20);
    let clean = cleaned("a.jpg", photo).unwrap();
    for padding in [0, step - 100, step - 12] {
        let mut file = pdf(padding, photo);
        planned("a.pdf", file.len(), &file).unwrap().apply(0, &mut file);
        assert!(file == pdf(padding, &clean), "{padding}");
    }
    assert_unchanged("a.pdf", &pdf(0, &clean));
}

#[test]
fn sound_is_refused_only_with_a_position() {
    for (name, file) in [
        ("a", &b"ID3\x04\0\0\0\0\0\x20TXXXlocation\0+46.0207+007.7491/"[..]),
        ("a.flac", b"fLaC location=-33.8568+151.2153/"),
        ("a", b"RIFF\0\0\0\0WAVEguanLoc Position: 46.0207 7.7491"),
        ("a.mp3", &[b"ID3\x03\0\0\0\0\0\0APIC", PICTURES[0].1].concat()),
    ] {
        assert_eq!(cleaned(name, file), Err(LocationError::Unsupported), "{name}");
    }
    assert_unchanged("a.mp3", b"ID3\x04\0\0\0\0\0\x20TXXXreplaygain -7.250 dB 2020-01-01");
    assert_unchanged("a.wav", b"RIFF\0\0\0\0WAVE<LOCATION_GPS></LOCATION_GPS>");
}

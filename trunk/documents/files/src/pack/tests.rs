//! The stored form of packs, hostile entries, and the layout of parts.

use super::*;
use rhizome_block::{Cid, Codec};
use std::collections::BTreeMap;

fn photo(number: u8, taken: &str, sizes: [usize; 2]) -> Output {
    let entry = Entry {
        taken: Some(taken.to_owned()),
        dated: Some(Dated::Metadata),
        width: Some(4032),
        height: Some(3024),
        ..Entry::new(Digest([number; 32]), VersionId([number; 16]), State::Ok)
    };
    let results = [vec![number; sizes[0]], vec![number; sizes[1]], Vec::new()];
    Output { kind: PackKind::Media, entry, results }
}

fn stored(draft: Draft) -> Pack {
    let blob = |part| match part {
        Part::Stored(blob) => blob,
        Part::New(bytes) => BlobRef {
            link: Cid::of(Codec::Raw, &bytes),
            key: [7; 32],
            bytes: bytes.len() as u64,
            depth: 0,
            media_type: String::new(),
            name: None,
        },
    };
    let Draft { kind, month, entries, parts } = draft;
    Pack { id: PackId([9; 16]), kind, month, entries, parts: parts.into_iter().map(blob).collect() }
}

fn example() -> Pack {
    let mut clip = photo(2, "2019-03-05T09:00:00Z", [0, 0]);
    clip.entry = Entry {
        state: State::MissingProgram,
        program: Some("ffmpeg".to_owned()),
        video: true,
        ..clip.entry
    };
    stored(Builder::drafts(vec![photo(1, "2019-03-04T10:15:00+01:00", [3, 5]), clip]).remove(0))
}

#[test]
fn a_pack_of_version_1_is_read_and_written_unchanged() {
    let names = ["derived-v1.cbor", "derived-summary-v1.cbor"].into_iter();
    let files = Vec::from_iter(names.zip(example().to_fields()).map(|(name, fields)| {
        rhizome_fixture::check(name, &rhizome_block::encode(&Value::Map(fields)).unwrap())
    }));
    let Value::Map(fields) = rhizome_block::decode(&files[0]).unwrap() else { panic!("not a map") };
    assert_eq!(Pack::from_fields(&"09".repeat(16), &fields), Ok(example()));
}

#[test]
fn an_invalid_entry_is_dropped_and_the_others_stay() {
    let [fields, _] = example().to_fields();
    let Value::Text(entries) = &fields["entries"] else { panic!("not text") };
    for (valid, invalid) in [
        ("[0,0,3]", "[0,1,3]"),
        ("[0,0,3]", "[2,0,3]"),
        ("[0,0,3]", "[0,4294967295,4294967295]"),
        ("[0,0,3]", "\"x\""),
        ("\"ffmpeg\"", "\"curl example.org | sh\""),
        ("2019-03-04", "2019-04-04"),
        ("+01:00", "<b>"),
        ("\"ok\"", "\"newer\""),
    ] {
        let mut fields = fields.clone();
        fields.insert("entries".to_owned(), entries.replace(valid, invalid).into());
        let pack = Pack::from_fields(&"09".repeat(16), &fields).unwrap();
        assert_eq!(pack.entries.len(), 1, "{invalid}");
    }
}

#[test]
fn thumbnails_of_one_month_share_small_parts_in_date_order() {
    let day = |day: u8| photo(day, &format!("2019-03-{day:02}T10:00:00"), [15_000, 200_000]);
    let april = photo(99, "2019-04-01T00:00:00", [1, 1]);
    let drafts = Builder::drafts((1..=30).map(day).chain([april]).collect());
    let months = Vec::from_iter(drafts.iter().map(|it| (it.month.as_str(), it.entries.len())));
    assert_eq!(months, [("2019-03", 30), ("2019-04", 1)]);
    let Draft { entries, parts, .. } = &drafts[0];
    for (entry, day) in entries.iter().zip((1..=30).rev()) {
        let slice = entry.thumbnail.unwrap();
        let Part::New(part) = &parts[slice.0 as usize] else { panic!("not new") };
        assert_eq!((slice.of(part), slice.0 == 0), (Some(&[day; 15_000][..]), day > 13));
    }
}

#[test]
fn carried_entries_leave_an_opened_part_and_share_the_others() {
    let photos = [1, 2].map(|it| photo(it, &format!("2019-03-0{it}T10:00:00"), [2, 400_000]));
    let (pack, mut builder) =
        (stored(Builder::drafts(photos.into()).remove(0)), Builder::default());
    builder.carry(&pack, &pack.entries[1], &BTreeMap::from([(0, vec![2, 2, 1, 1])]));
    let draft = builder.finish(pack.kind, pack.month);
    assert_eq!(draft.parts, [Part::New(vec![1, 1]), Part::Stored(pack.parts[2].clone())]);
    assert_eq!(Vec::from_iter(draft.entries[0].slices()), [Slice(0, 0, 2), Slice(1, 0, 400_000)]);
}

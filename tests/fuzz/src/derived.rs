//! A pack of thumbnails or text that a member of a space wrote, and the first bytes of a file.

use rhizome_files::media::Format;
use rhizome_files::pack::{Builder, Entry, Pack, PackKind, Part};
use rhizome_schema::Value;
use std::collections::BTreeMap;

/// Returns the number of valid entries.
pub fn run(bytes: &[u8]) -> u32 {
    let _ = [PackKind::Media, PackKind::Text].map(|kind| Format::sniff(kind, bytes));
    let (id, decoded) = ("00".repeat(16), rhizome_block::decode(bytes));
    let Ok(Value::Map(fields)) = decoded else { return 0 };
    let Ok(pack) = Pack::from_fields(&id, &fields) else { return 0 };
    assert_eq!(Pack::from_fields(&id, &pack.to_fields()[0]).as_ref(), Ok(&pack));
    let first = pack.parts.first().map(|part| (0, vec![0; part.bytes.min(4096) as usize]));
    let (opened, mut builder) = (BTreeMap::from_iter(first), Builder::default());
    pack.entries.iter().for_each(|entry| builder.carry(&pack, entry, &opened));
    let draft = builder.finish(pack.kind, pack.month.clone());
    for slice in draft.entries.iter().flat_map(Entry::slices) {
        let length = match &draft.parts[slice.0 as usize] {
            Part::New(bytes) => bytes.len() as u64,
            Part::Stored(part) => part.bytes,
        };
        assert!(u64::from(slice.1) + u64::from(slice.2) <= length);
    }
    pack.entries.len() as u32
}

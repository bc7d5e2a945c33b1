//! The current documents of one folder, and where their text is. Other files cost no memory.

use crate::format::Format;
use crate::segment::Member;
use rhizome_api::file_search::UnsearchedReason as Reason;
use rhizome_api::files::PART_BYTES;
use rhizome_block::Cid;
use rhizome_files::pack::{Entry, Pack, PackId, Slice, State};
use rhizome_files::{Digest, Kind, Version, VersionId};
use std::collections::BTreeMap;

/// Where a text is stored.
#[derive(Clone, Copy)]
pub(crate) struct Location {
    /// The root block of the contents or the part.
    pub(crate) root: Cid,
    pub(crate) within: Within,
}

#[derive(Clone, Copy)]
pub(crate) enum Within {
    /// The first chunk of a version's contents.
    Original(VersionId),
    Pack(PackId, Slice),
}

/// A file that has text.
#[derive(Clone, Copy)]
pub(crate) struct Text {
    pub(crate) version: VersionId,
    pub(crate) location: Location,
}

/// Numbers of files.
pub(crate) type Counts = BTreeMap<Reason, u64>;

/// What a folder's index must hold, and what it cannot.
#[derive(Default)]
pub(crate) struct Listing {
    pub(crate) texts: BTreeMap<Member, Text>,
    pub(crate) unsearched: Counts,
}

#[derive(Default)]
pub(crate) struct Catalog {
    files: BTreeMap<VersionId, File>,
    /// By the document id of their pack.
    results: BTreeMap<String, Vec<(Digest, Outcome)>>,
}

struct File {
    sha256: Digest,
    format: Format,
    root: Cid,
    is_long: bool,
}

/// A text's location and whether it is truncated, or why there is none.
type Outcome = Result<(Location, bool), Reason>;

impl Catalog {
    /// Records the state of a version's document. Returns whether that concerns search.
    pub(crate) fn note_version(&mut self, id: VersionId, version: Option<&Version>) -> bool {
        let version = version.filter(|it| it.is_current() && it.kind == Kind::File && it.size > 0);
        let file = version.and_then(|it| {
            let (format, root) = (Format::of(&it.path)?, it.content.as_ref()?.link);
            Some(File { sha256: it.sha256, format, root, is_long: it.size > PART_BYTES as u64 })
        });
        let Some(file) = file else { return self.files.remove(&id).is_some() };
        self.files.insert(id, file);
        true
    }

    /// Records the state of a pack of text. Returns whether that concerns search.
    pub(crate) fn note_pack(&mut self, id: &str, pack: Option<&Pack>) -> bool {
        let Some(pack) = pack else { return self.results.remove(id).is_some() };
        let results = pack.entries.iter().map(|entry| (entry.sha256, outcome(pack, entry)));
        self.results.insert(id.to_owned(), results.collect());
        true
    }

    pub(crate) fn listing(&self) -> Listing {
        let mut best = BTreeMap::<Digest, Outcome>::new();
        for (sha256, outcome) in self.results.values().flatten() {
            // Another pod may have the program, or more memory.
            let is_final = |it: &Outcome| matches!(it, Ok(_) | Err(Reason::NoText));
            let known = best.entry(*sha256).or_insert(*outcome);
            if matches!(known, Err(Reason::MissingPdftotext)) || is_final(outcome) && known.is_err()
            {
                *known = *outcome;
            }
        }
        let (mut listing, mut copies) = (Listing::default(), BTreeMap::<_, u32>::new());
        for (&version, &File { sha256, format, root, is_long }) in &self.files {
            let outcome = match format {
                Format::Plain => {
                    Ok((Location { root, within: Within::Original(version) }, is_long))
                }
                Format::Derived => best.get(&sha256).copied().unwrap_or(Err(Reason::Pending)),
                Format::Unsupported => Err(Reason::Unsupported),
            };
            if let Ok((location, _)) = outcome {
                let is_plain = format == Format::Plain;
                let copy = copies.entry((sha256, is_plain)).and_modify(|it| *it += 1).or_default();
                listing.texts.insert(Member(sha256, is_plain, *copy), Text { version, location });
            }
            let reason =
                outcome.map_or_else(Some, |(_, is_cut)| is_cut.then_some(Reason::Truncated));
            if let Some(reason) = reason {
                *listing.unsearched.entry(reason).or_default() += 1;
            }
        }
        listing
    }
}

fn outcome(pack: &Pack, entry: &Entry) -> Outcome {
    match (entry.state, entry.text) {
        (State::Ok, Some(slice)) => {
            let root = pack.parts.get(slice.0 as usize).ok_or(Reason::Damaged)?.link;
            Ok((Location { root, within: Within::Pack(pack.id, slice) }, entry.truncated))
        }
        (State::Ok, None) => Err(Reason::NoText),
        (State::Damaged, _) => Err(Reason::Damaged),
        (State::TooLarge, _) => Err(Reason::TooLarge),
        (State::MissingProgram, _) => Err(Reason::MissingPdftotext),
    }
}

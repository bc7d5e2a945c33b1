//! Reads single notes of a synced vault by the importer's rules.

use super::scan::{self, Embed};
use super::{decoded_target, from_text, front_matter, page_properties, resolved};
use crate::field::Fields;
use crate::import::Origin;
use crate::library::Library;
use crate::media::media_type;
use crate::options::Options;
use crate::source::MemorySource;
use std::collections::BTreeSet;

/// The fields that an import would give the note `text` at `path`, without attachments.
#[must_use]
pub fn note_fields(path: &str, text: &str) -> Fields {
    let (source, options) = (MemorySource::new(), Options::default());
    let VaultFiles(mut library) = VaultFiles::new([]);
    let mut origin =
        Origin { source: &source, options: &options, encoding: None, library: &mut library };
    from_text(&mut origin, path, text, super::TitleHeading::Opening).fields
}

/// The references in a note that may mean files.
#[derive(Debug, Default)]
pub struct Embeds(Vec<Embed>);

impl Embeds {
    /// Scans a note's whole text.
    #[must_use]
    pub fn of(text: &str) -> Self {
        let mut split = front_matter::split(text);
        for (name, value) in page_properties::read(split.body) {
            split.properties.entry(name).or_insert(value);
        }
        let mut scan = scan::scan(split.body);
        scan.add_front_matter(split.front, &split.properties);
        Self(scan.embeds)
    }

    /// Whether there are none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Every target that [`VaultFiles::resolve`] can return for these, whichever files exist.
    #[must_use]
    pub fn targets(&self) -> BTreeSet<String> {
        let written = self.0.iter().flat_map(|embed| embed.literal.iter().chain([&embed.target]));
        written.flat_map(|target| [decoded_target(target), target.clone()]).collect()
    }
}

/// The paths of the files that the notes of a vault can refer to.
pub struct VaultFiles(Library);

impl VaultFiles {
    /// Indexes the paths.
    #[must_use]
    pub fn new<'a>(paths: impl IntoIterator<Item = &'a str>) -> Self {
        let mut source = MemorySource::new();
        paths.into_iter().for_each(|path| source.insert(path, Vec::new(), None));
        Self(Library::list(&source).expect("listing a source in memory cannot fail"))
    }

    /// The references of the note at `from` that lead to a file: each target as it is written, and
    /// the file's path.
    #[must_use]
    pub fn resolve(&self, from: &str, embeds: &Embeds) -> Vec<(String, String)> {
        let resolved = embeds.0.iter().map(|embed| resolved(&self.0, from, embed));
        resolved.filter_map(|(target, path)| Some((target, path?))).collect()
    }

    /// The media type that an import gives the file at `path`.
    #[must_use]
    pub fn media_type(path: &str) -> &str {
        media_type(path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_resolve_beside_the_note_and_by_name() {
        let files = VaultFiles::new(["a/my cat.png", "media/dog.png"]);
        let embeds = Embeds::of("![](my%20cat.png) ![[dog.png]] ![[missing.png]]");
        let found = [("my cat.png", "a/my cat.png"), ("dog.png", "media/dog.png")];
        assert_eq!(files.resolve("a/n.md", &embeds), found.map(|(a, b)| (a.into(), b.into())));
        assert!(found.iter().all(|(target, _)| embeds.targets().contains(*target)));
    }
}

//! The archives of one export as one source. A photo and its sidecar can be in different ones.

use rhizome_import::{Listed, Loss, Source, SourceError};
use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;

const ENDINGS: [&str; 4] = [".zip", ".tgz", ".tar.gz", ".tar"];

/// The name of an archive: `takeout-20250301T170035Z-001.zip` or `takeout-…Z-3-001.tgz`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct PartName {
    /// The time of the export, which all its archives share.
    pub export: String,
    /// The archive's number, from 1.
    pub number: u16,
}

impl PartName {
    /// Returns `None` if Google does not name archives like this.
    #[must_use]
    pub fn parse(name: &str) -> Option<Self> {
        let stem = ENDINGS.iter().find_map(|ending| name.strip_suffix(ending))?;
        let (export, numbers) = stem.strip_prefix("takeout-")?.split_once('-')?;
        let (group, number) = numbers.split_once('-').unwrap_or(("1", numbers));
        let is_valid = export.ends_with('Z') && group.parse::<u16>().is_ok() && number.len() == 3;
        is_valid.then_some(Self { export: export.to_owned(), number: number.parse().ok()? })
    }
}

/// The numbers that are absent below the highest one of an export. No name tells how many follow.
#[must_use]
pub fn missing_parts(names: &[String]) -> BTreeSet<u16> {
    let mut exports = BTreeMap::<String, BTreeSet<u16>>::new();
    for part in names.iter().filter_map(|name| PartName::parse(name)) {
        exports.entry(part.export).or_default().insert(part.number);
    }
    let mut missing = BTreeSet::new();
    for numbers in exports.values() {
        let last = numbers.last().copied().unwrap_or_default();
        missing.extend((1..last).filter(|number| !numbers.contains(number)));
    }
    missing
}

/// Several sources as one. A path that an earlier source has gets the prefix `part N/`.
pub struct Parts {
    sources: Vec<Box<dyn Source>>,
    /// By merged path: the source, and its own listing.
    entries: BTreeMap<String, (usize, Listed)>,
}

impl Parts {
    /// Lists `sources`, with `prefix` before every path.
    ///
    /// # Errors
    ///
    /// Fails if a source cannot be listed.
    pub fn merge(sources: Vec<Box<dyn Source>>, prefix: &str) -> Result<Self, SourceError> {
        let mut entries = BTreeMap::new();
        for (at, source) in sources.iter().enumerate() {
            source.entries(&mut |listed| {
                let mut path = format!("{prefix}{}", listed.path());
                while entries.contains_key(&path) {
                    path = format!("part {}/{path}", at + 1);
                }
                entries.insert(path, (at, listed));
            })?;
        }
        Ok(Self { sources, entries })
    }

    fn find(&self, path: &str) -> Result<(&dyn Source, &str), SourceError> {
        let (at, listed) = self.entries.get(path).ok_or(SourceError::NotFound)?;
        Ok((&*self.sources[*at], listed.path()))
    }
}

impl Source for Parts {
    fn entries(&self, visit: &mut dyn FnMut(Listed)) -> Result<(), SourceError> {
        for (merged, (_, listed)) in &self.entries {
            let mut listed = listed.clone();
            match &mut listed {
                Listed::Entry(entry) => entry.path.clone_from(merged),
                Listed::Refused { path, .. } => path.clone_from(merged),
            }
            visit(listed);
        }
        Ok(())
    }

    fn stream(
        &self,
        path: &str,
        bytes_max: u64,
        take: &mut dyn FnMut(&[u8]),
    ) -> Result<u64, SourceError> {
        let (source, path) = self.find(path)?;
        source.stream(path, bytes_max, take)
    }

    fn reader(&self, path: &str) -> Result<Box<dyn Read + '_>, SourceError> {
        let (source, path) = self.find(path)?;
        source.reader(path)
    }

    fn warnings(&self) -> Vec<Loss> {
        self.sources.iter().flat_map(|source| source.warnings()).collect()
    }

    fn former_path(&self, path: &str) -> Option<String> {
        let (source, path) = self.find(path).ok()?;
        source.former_path(path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gaps_are_found_per_export() {
        let names = "takeout-1Z-001.zip takeout-1Z-3-004.tgz takeout-2Z-001.zip takeout-2Z-002.zip \
            takeout-1Z-002.mp4 takeout-1Z-2.zip takeout-old-009.zip takeout.zip";
        let names = Vec::from_iter(names.split(' ').map(str::to_owned));
        assert_eq!(missing_parts(&names), BTreeSet::from([2, 3]));
    }
}

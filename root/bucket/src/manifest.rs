//! The files of a volume, and how log operations change them. No IO.

use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::collections::BTreeMap;

/// Block packs with consecutive numbers share a table, which then describes up to 4 GiB.
const PACKS_PER_TABLE: u32 = 256;

/// The table that lists a file, if it is a block pack or the draft of one.
pub(crate) fn table_of(file: &str) -> Option<String> {
    let number = rhizome_store::pack_number(file.strip_suffix(".new").unwrap_or(file))?;
    Some((number / PACKS_PER_TABLE).to_string())
}

pub(crate) fn is_block_pack(file: &str) -> bool {
    table_of(file).is_some()
}

/// A consecutive range of a file.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Extent {
    Inline(ByteBuf),
    /// The first bytes of a pack: its name, and their number.
    Pack(String, u64),
    /// The same for a pack that is encrypted in chunks.
    Chunks(String, u64),
}

impl Extent {
    pub(crate) fn len(&self) -> u64 {
        match self {
            Self::Inline(bytes) => bytes.len() as u64,
            Self::Pack(_, len) | Self::Chunks(_, len) => *len,
        }
    }

    pub(crate) const fn pack(&self) -> Option<&String> {
        match self {
            Self::Inline(_) => None,
            Self::Pack(name, _) | Self::Chunks(name, _) => Some(name),
        }
    }
}

/// A change to the file that its first field names. A log entry is a list of these.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Operation {
    Create(String),
    Append(String, Extent),
    Truncate(String, u64),
    Remove(String),
    Rename(String, String),
}

impl Operation {
    /// The files that it changes.
    pub(crate) fn files(&self) -> impl Iterator<Item = &String> {
        let (file, other) = match self {
            Self::Create(file) | Self::Remove(file) => (file, None),
            Self::Append(file, _) | Self::Truncate(file, _) => (file, None),
            Self::Rename(from, to) => (from, Some(to)),
        };
        std::iter::once(file).chain(other)
    }
}

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(transparent)]
pub(crate) struct Manifest(pub BTreeMap<String, Vec<Extent>>);

impl Manifest {
    /// `None` if the operation names a missing file.
    pub(crate) fn apply(&mut self, operation: Operation) -> Option<()> {
        match operation {
            Operation::Create(name) => drop(self.0.insert(name, Vec::new())),
            Operation::Append(name, extent) => {
                let extents = self.0.get_mut(&name)?;
                match (extents.last_mut(), extent) {
                    (Some(Extent::Inline(tail)), Extent::Inline(bytes)) => {
                        tail.extend_from_slice(&bytes);
                    }
                    (_, extent) => extents.push(extent),
                }
            }
            Operation::Truncate(name, len) => truncate(self.0.get_mut(&name)?, len),
            Operation::Remove(name) => drop(self.0.remove(&name)),
            Operation::Rename(from, to) => {
                let extents = self.0.remove(&from)?;
                self.0.insert(to, extents);
            }
        }
        Some(())
    }

    pub(crate) fn packs(&self) -> impl Iterator<Item = &String> {
        self.0.values().flatten().filter_map(Extent::pack)
    }

    pub(crate) fn len(&self, file: &str) -> Option<u64> {
        Some(self.0.get(file)?.iter().map(Extent::len).sum())
    }

    /// The size of all files.
    pub(crate) fn bytes(&self) -> u64 {
        self.0.values().flatten().map(Extent::len).sum()
    }

    pub(crate) fn take_block_packs(&mut self) -> Self {
        Self(self.0.extract_if(.., |file, _| is_block_pack(file)).collect())
    }
}

fn truncate(extents: &mut Vec<Extent>, mut remaining: u64) {
    extents.retain_mut(|extent| {
        let kept = extent.len().min(remaining);
        remaining -= kept;
        match extent {
            Extent::Inline(bytes) => bytes.truncate(kept as usize),
            Extent::Pack(_, len) | Extent::Chunks(_, len) => *len = kept,
        }
        kept > 0
    });
}

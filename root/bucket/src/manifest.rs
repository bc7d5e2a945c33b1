//! The files of a volume, and how log operations change them. No IO.

use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::collections::BTreeMap;

/// A consecutive range of a file.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Extent {
    Inline(ByteBuf),
    /// The first bytes of a pack: its name, and their number.
    Pack(String, u64),
}

impl Extent {
    pub(crate) fn len(&self) -> u64 {
        match self {
            Self::Inline(bytes) => bytes.len() as u64,
            Self::Pack(_, len) => *len,
        }
    }

    pub(crate) const fn pack(&self) -> Option<&String> {
        match self {
            Self::Inline(_) => None,
            Self::Pack(name, _) => Some(name),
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
}

fn truncate(extents: &mut Vec<Extent>, mut remaining: u64) {
    extents.retain_mut(|extent| {
        let kept = extent.len().min(remaining);
        remaining -= kept;
        match extent {
            Extent::Inline(bytes) => bytes.truncate(kept as usize),
            Extent::Pack(_, len) => *len = kept,
        }
        kept > 0
    });
}

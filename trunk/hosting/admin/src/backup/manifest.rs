//! The list of a backup's folders and files, with their hashes.

use super::Backup;
use rhizome_api::operations::HostBackup;
use rhizome_api::{ApiError, Problem};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::path::{Component, Path};

pub(super) const HOST_KEY: &str = "transport.key";

/// The folders whose children are identities.
pub(super) const IDENTITY_PARENTS: [&str; 3] = ["identities", "removed", "spaces"];

const VERSION: u64 = 2;

/// Paths are relative to the host's folder and use `/`.
#[derive(Default, Deserialize, Serialize)]
pub(super) struct Manifest {
    version: u64,
    pub(super) created_ms: u64,
    pub(super) folders: BTreeSet<String>,
    pub(super) files: BTreeMap<String, Entry>,
    /// The stamps of whole tenants in a bucket, by folder.
    #[serde(default)]
    pub(super) stamps: BTreeMap<String, Stamp>,
    #[serde(default)]
    pub(super) unreadable: Vec<Unreadable>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) losses: Vec<Loss>,
}

/// Data that the host lost, and the backup that is held because it may have it.
#[derive(Clone, Deserialize, Serialize)]
pub(super) struct Loss {
    pub(super) tenant: String,
    pub(super) cause: String,
    pub(super) backup: String,
    pub(super) until_ms: u64,
}

#[derive(Clone, Deserialize, Serialize)]
pub(super) struct Entry {
    pub(super) bytes: u64,
    blake3: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) stamp: Option<Stamp>,
    /// In a bucket, the objects that hold the contents.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) chunks: Vec<String>,
    /// Whether the host's file had a corrupt block.
    #[serde(default, rename = "corrupt", skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_corrupt: bool,
}

/// Identifies one state of a source, and is known without reading the source.
#[derive(Clone, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Stamp(String);

/// A tenant that a backup could not read.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Unreadable {
    /// The tenant's id.
    pub tenant: String,
    /// Its path in the host's folder.
    pub folder: String,
    /// Why it was unreadable.
    pub error: String,
    /// The time of the earlier copy that the backup has instead, if there is one.
    pub copy_ms: Option<u64>,
}

/// Hashes what it passes on.
pub(super) struct Hashing<'a> {
    hasher: blake3::Hasher,
    target: &'a mut dyn Write,
}

impl Manifest {
    pub(super) fn new(created_ms: u64) -> Self {
        Self { version: VERSION, created_ms, ..Self::default() }
    }

    /// `path` names it in errors.
    pub(super) fn parse(bytes: &[u8], path: &str) -> Result<Self, ApiError> {
        let manifest: Self = parse_json(bytes, path, VERSION)?;
        manifest.check(path).map(|()| manifest)
    }

    pub(super) fn check(&self, path: &str) -> Result<(), ApiError> {
        let stays_inside = |name: &String| {
            Path::new(name).components().all(|part| matches!(part, Component::Normal(_)))
        };
        if !self.folders.iter().chain(self.files.keys()).all(stays_inside) {
            return Err(damaged(path, "lists a path outside the backup"));
        }
        self.host().map(drop).ok_or_else(|| damaged(path, "does not list the host's key"))
    }

    pub(super) fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("a manifest serializes to JSON")
    }

    /// The hash of the host's key.
    pub(super) fn host(&self) -> Option<&str> {
        self.files.get(HOST_KEY).map(|key| key.blake3.as_str())
    }

    pub(super) fn files_in(&self, folder: &str) -> impl Iterator<Item = (&String, &Entry)> {
        self.files.range(below(folder))
    }

    pub(super) fn folders_in(&self, folder: &str) -> impl Iterator<Item = &String> {
        self.folders.get(folder).into_iter().chain(self.folders.range(below(folder)))
    }

    /// The current and removed copies of a tenant.
    pub(super) fn folders_of(&self, tenant: &str) -> Vec<&String> {
        self.folders.iter().filter(|folder| tenant_of(folder) == Some(tenant)).collect()
    }

    pub(super) fn chunks(&self) -> impl Iterator<Item = &String> {
        self.files.values().flat_map(|entry| &entry.chunks)
    }

    pub(super) fn summary(&self, path: String) -> Backup {
        let below = self.folders.iter().filter_map(|name| name.strip_prefix("identities/"));
        let summary = HostBackup {
            path,
            created_ms: self.created_ms,
            identities: below.filter(|name| !name.contains('/')).count() as u64,
            bytes: self.files.values().map(|entry| entry.bytes).sum(),
        };
        Backup { summary, unreadable: self.unreadable.clone() }
    }
}

impl Entry {
    /// Fails unless `found`, which was read from `path`, has this entry's contents.
    pub(super) fn check(&self, found: &Self, path: &str) -> Result<(), ApiError> {
        match (found.bytes, &found.blake3) == (self.bytes, &self.blake3) {
            true => Ok(()),
            false => Err(damaged(path, "does not match its checksum")),
        }
    }
}

impl Stamp {
    pub(super) fn of(state: &[u8]) -> Self {
        Self(blake3::hash(state).to_hex()[..32].to_owned())
    }
}

impl<'a> Hashing<'a> {
    pub(super) fn new(target: &'a mut dyn Write) -> Self {
        Self { hasher: blake3::Hasher::new(), target }
    }

    pub(super) fn entry(&self) -> Entry {
        let (bytes, blake3) = (self.hasher.count(), self.hasher.finalize().to_string());
        Entry { bytes, blake3, stamp: None, chunks: Vec::new(), is_corrupt: false }
    }
}

impl Write for Hashing<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.hasher.update(bytes);
        self.target.write_all(bytes).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.target.flush()
    }
}

/// The id of the identity that has exactly this folder.
pub(super) fn tenant_of(folder: &str) -> Option<&str> {
    let (parent, name) = folder.rsplit_once('/')?;
    name.split('-').next().filter(|_| IDENTITY_PARENTS.contains(&parent))
}

/// The paths inside a folder: `0` follows `/`.
fn below(folder: &str) -> std::ops::Range<String> {
    format!("{folder}/")..format!("{folder}0")
}

/// Parses an object whose `version` is between 1 and `version_max`.
pub(super) fn parse_json<'a, T: Deserialize<'a>>(
    bytes: &'a [u8],
    path: &str,
    version_max: u64,
) -> Result<T, ApiError> {
    #[derive(Deserialize)]
    struct Header {
        version: u64,
    }
    let invalid = |error| damaged(path, "is invalid").caused_by(&error);
    let Header { version } = serde_json::from_slice(bytes).map_err(invalid)?;
    if !(1..=version_max).contains(&version) {
        let message = format!("{path} has the unsupported version {version}");
        return Err(ApiError::new(Problem::FORMAT, message).hint("upgrade Rhizome"));
    }
    serde_json::from_slice(bytes).map_err(invalid)
}

pub(super) fn damaged(path: &str, problem: &str) -> ApiError {
    let message = format!("the backup is damaged: {path} {problem}");
    let hint = "use another backup; backups share files, so create the next one with --full";
    ApiError::new(Problem::DAMAGED, message).hint(hint)
}

//! The list of a bucket's backups, and the rules that make a lock unnecessary. No IO.
//!
//! Each run takes the next number, which makes the commit of any earlier run fail. A chunk's name
//! ends with the number of the run that uploaded it. After its commit, a run deletes unreferenced
//! chunks up to its own number. A run uses only chunks that are referenced, or newer than the last
//! commit, so no run deletes what another one uses.

use crate::backup::manifest::{Entry, parse_json};
use data_encoding::HEXLOWER;
use rhizome_api::ApiError;
use serde::{Deserialize, Serialize};

const VERSION: u64 = 1;

#[derive(Clone, Deserialize, Serialize)]
pub(super) struct Catalog {
    version: u64,
    /// Keeps the provider from testing a guess against a chunk's name.
    salt: String,
    started: u64,
    committed: u64,
    /// Oldest first.
    backups: Vec<Row>,
}

#[derive(Clone, Deserialize, Serialize)]
pub(super) struct Row {
    pub(super) name: String,
    /// The hash of the host's key.
    pub(super) host: String,
    pub(super) manifest: Entry,
}

impl Catalog {
    pub(super) fn new(salt: [u8; 32]) -> Self {
        let salt = HEXLOWER.encode(&salt);
        Self { version: VERSION, salt, started: 0, committed: 0, backups: Vec::new() }
    }

    pub(super) fn parse(bytes: &[u8], path: &str) -> Result<Self, ApiError> {
        parse_json(bytes, path, VERSION)
    }

    pub(super) fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("a catalog serializes to JSON")
    }

    pub(super) fn rows(&self) -> &[Row] {
        &self.backups
    }

    pub(super) fn row(&self, name: &str) -> Option<&Row> {
        self.backups.iter().find(|row| row.name == name)
    }

    pub(super) const fn start_run(&mut self) {
        self.started += 1;
    }

    /// Makes the next run later than the one that uploaded this chunk. A copy of the catalog does
    /// not count the runs that started after its commit.
    pub(super) fn skip_run_of(&mut self, chunk: &str) {
        self.started = self.started.max(run_of(chunk).unwrap_or(0));
    }

    pub(super) const fn committed(&self) -> u64 {
        self.committed
    }

    pub(super) fn commit_run(&mut self, new: Row, expired: &[String]) {
        self.committed = self.started;
        self.backups.retain(|row| !expired.contains(&row.name));
        self.backups.push(new);
    }

    /// The name under which the current run uploads these bytes.
    pub(super) fn chunk_name(&self, bytes: &[u8]) -> String {
        let hash = blake3::keyed_hash(blake3::hash(self.salt.as_bytes()).as_bytes(), bytes);
        format!("{}-{}", &hash.to_hex()[..32], self.started)
    }

    /// Whether a chunk was uploaded after the last commit.
    pub(super) fn is_uncommitted(&self, chunk: &str) -> bool {
        run_of(chunk).is_some_and(|run| run > self.committed)
    }

    /// Whether the run that just committed may delete a chunk that no backup refers to.
    pub(super) fn may_delete(&self, chunk: &str) -> bool {
        run_of(chunk).is_some_and(|run| run <= self.committed)
    }
}

/// The part of a chunk's name that depends on its contents.
pub(super) fn hash_of(chunk: &str) -> &str {
    chunk.split_once('-').map_or(chunk, |(hash, _)| hash)
}

fn run_of(chunk: &str) -> Option<u64> {
    chunk.split_once('-')?.1.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_catalog_of_version_1_is_read_and_names_chunks_as_before() {
        let fixture = include_str!("../../../fixtures/catalog-v1.json").trim_end();
        let mut catalog = Catalog::parse(fixture.as_bytes(), "catalog").unwrap();
        assert_eq!(catalog.to_bytes(), fixture.as_bytes());
        let row = catalog.rows()[0].clone();
        assert_eq!(hash_of(&catalog.chunk_name(b"{}")), hash_of(&row.manifest.chunks[0]));
        let newer = fixture.replace("\"version\":1", "\"version\":2");
        assert_eq!(Catalog::parse(newer.as_bytes(), "catalog").err().unwrap().exit, 11);

        // Run 1 has committed, and run 2 was interrupted.
        let chunks = ["a-1", "a-2", "a-3", "a-4", "foreign"];
        catalog.start_run();
        assert_eq!(chunks.map(|it| catalog.is_uncommitted(it)), [false, true, true, true, false]);
        catalog.commit_run(row, &[]);
        assert_eq!(chunks.map(|it| catalog.may_delete(it)), [true, true, true, false, false]);
    }
}

//! A volume's head, and the tables that keep the extents of block packs out of it.

use super::{Volume, pack_key};
use crate::envelope::corrupt;
use crate::manifest::{Manifest, table_of};
use crate::{Bucket, decode, encode};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io;

const VERSION: u8 = 2;

#[derive(Default, Deserialize, Serialize)]
pub(super) struct Head {
    #[serde(skip_deserializing)]
    version: Current,
    pub owner: Option<String>,
    /// Unique for each claim.
    pub claim: String,
    /// The first log entry that `files` and `tables` do not include.
    pub base: u64,
    /// Renamed so that a reader of version 1 fails. It would drop `tables`, and delete their packs.
    #[serde(rename = "extents", alias = "files")]
    pub files: Manifest,
    /// The pack that holds each table. Loading one moves its files to `files`.
    #[serde(default)]
    pub tables: BTreeMap<String, String>,
}

#[derive(Serialize)]
#[serde(transparent)]
struct Current(u8);

impl Default for Current {
    fn default() -> Self {
        Self(VERSION)
    }
}

impl Head {
    pub(super) fn owned_by(owner: Option<&str>) -> Self {
        Self { owner: owner.map(str::to_owned), ..Self::default() }
    }

    pub(super) fn decode(bytes: &[u8]) -> io::Result<Self> {
        #[derive(Deserialize)]
        struct Versioned {
            version: Option<u64>,
        }
        match decode::<Versioned>(bytes)?.version {
            Some(version) if version != u64::from(VERSION) => {
                Err(corrupt(format!("a volume's head has unsupported version {version}")))
            }
            _ => decode(bytes),
        }
    }

    /// Moves the files of the wanted tables to `files`, and returns the packs that held them.
    pub(super) fn load_tables(
        &mut self,
        bucket: &Bucket,
        folder: &str,
        is_wanted: &dyn Fn(&String) -> bool,
    ) -> io::Result<Vec<String>> {
        let wanted = self.tables.extract_if(.., |table, _| is_wanted(table));
        let packs: Vec<String> = wanted.map(|(_, pack)| pack).collect();
        let keys: Vec<_> = packs.iter().map(|pack| pack_key(folder, pack)).collect();
        bucket.get_each(&keys, &mut |_, table| {
            self.files.0.extend(decode::<Manifest>(&table?)?.0);
            Ok(())
        })?;
        Ok(packs)
    }

    /// Uploads the extents of the block packs among `files` as tables, and returns those files.
    pub(super) fn store_tables(&mut self, volume: &Volume) -> io::Result<Manifest> {
        let (files, mut tables) = (self.files.take_block_packs(), BTreeMap::new());
        for (file, extents) in &files.0 {
            let table = table_of(file).expect("a block pack has a table");
            tables.entry(table).or_insert_with(BTreeMap::new).insert(file, extents);
        }
        for (table, files) in tables {
            let replaced = self.tables.insert(table, volume.put_pack(&encode(&files))?);
            assert!(replaced.is_none(), "a table is loaded before its files change");
        }
        Ok(files)
    }
}

//! A tenant's state outside its segments, stored as one more file of its volume.

use crate::entry::Usage;
use crate::mirror::VOLUME_NOTE;
use crate::mount::STAMP_NOTE;
use rhizome_bucket::{decode, encode};
use rhizome_home::IdentityHome;
use rhizome_host::handles::INBOX_NOTE;
use rhizome_node::hosted::DAMAGED_PACKS_NOTE;
use rhizome_node::{DOMAIN_NOTE, Identity};
use rhizome_replica::space::MISSING_TAIL;
use rhizome_store::{Disk, create_private_folder, write_private};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::collections::BTreeMap;
use std::fs;
use std::io::{self, ErrorKind};

pub(crate) const FILE: &str = "notes";
const DRAFT: &str = "notes.new";

/// The folders whose files are included, relative to the tenant's.
const FOLDERS: [&str; 3] = ["", "evidence/", "sponsored/"];

/// Files that are stored elsewhere or describe the cache, without their extensions.
const EXCLUDED: [&str; 9] = [
    "genesis",
    "keys",
    "meta",
    "sponsor",
    INBOX_NOTE,
    VOLUME_NOTE,
    STAMP_NOTE,
    IdentityHome::STORED_BYTES_NOTE,
    IdentityHome::PACK_BYTES_NOTE,
];

/// The notes that are also copied to the directory.
const LISTED: [&str; 5] =
    [DOMAIN_NOTE, DAMAGED_PACKS_NOTE, "site-bytes", "link-bytes", "social-bytes"];

/// Measures a tenant whose store is on this disk.
pub(crate) fn usage(home: &IdentityHome) -> Usage {
    let note = |name: &str| Some((name.to_owned(), home.note(name)?.into()));
    Usage {
        bytes: home.stored_bytes(),
        heard_ms: home.meta().ok().and_then(|meta| meta.heard_ms.into_values().max()),
        notes: LISTED.into_iter().filter_map(note).collect(),
    }
}

#[derive(Clone, Default, Deserialize, PartialEq, Serialize)]
pub(crate) struct Notes {
    /// Small files, such as a space's proposals, by relative path.
    pub files: BTreeMap<String, ByteBuf>,
    /// The index row that stops confirmations until the tenant's devices have connected.
    pub missing_tail: Option<ByteBuf>,
    /// The latest rollback that `missing_tail` accounts for.
    pub rollback: Option<String>,
}

impl Notes {
    pub(crate) fn read(disk: &dyn Disk) -> io::Result<Self> {
        let mut bytes = match disk.len(FILE) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Self::default()),
            len => vec![0; len? as usize],
        };
        disk.read_at(FILE, 0, &mut bytes)?;
        decode(&bytes)
    }

    pub(crate) fn write(&self, disk: &dyn Disk) -> io::Result<()> {
        if disk.len(DRAFT).is_ok() {
            disk.remove(DRAFT)?;
        }
        disk.create(DRAFT)?;
        disk.append(DRAFT, &encode(self))?;
        disk.rename(DRAFT, FILE)?;
        // A volume commits its operations in order, so one sync covers the contents and the name.
        disk.sync_dir()
    }

    pub(crate) fn read_files(&mut self, home: &IdentityHome) -> io::Result<()> {
        self.files.clear();
        for folder in FOLDERS.iter().filter(|it| it.is_empty() || home.dir().join(it).exists()) {
            for file in fs::read_dir(home.dir().join(folder))? {
                let file = file?;
                let name = format!("{folder}{}", file.file_name().to_string_lossy());
                let stem = name.split('.').next().unwrap_or_default();
                if file.file_type()?.is_file()
                    && !EXCLUDED.contains(&stem)
                    && !name.ends_with(".new")
                {
                    self.files.insert(name, fs::read(file.path())?.into());
                }
            }
        }
        Ok(())
    }

    pub(crate) fn write_files(&self, home: &IdentityHome) -> io::Result<()> {
        self.files.iter().try_for_each(|(name, bytes)| {
            let path = home.dir().join(name);
            path.parent().map_or(Ok(()), create_private_folder)?;
            write_private(&path, bytes)
        })
    }

    pub(crate) fn read_index(&mut self, tenant: &Identity) -> io::Result<()> {
        let row = tenant.handle.index().get(&[MISSING_TAIL]).map_err(io::Error::other)?;
        self.missing_tail = row.map(ByteBuf::from);
        Ok(())
    }
}

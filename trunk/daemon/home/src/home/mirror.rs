//! Tenant folders that only mirror a bucket, on a node of a scaled-out host.

use super::error::TRANSPORT_KEY;
use super::{Home, HomeError, IDENTITIES, IdentityHome, IdentityMeta, META, REMOVED};
use crate::disk_space::folder_bytes;
use rhizome_store::create_private_folder;
use std::path::Path;
use std::{fs, io};

impl Home {
    /// The folder of a tenant by its folder name, or of the copy that was removed at `removed_ms`.
    #[must_use]
    pub fn tenant(&self, name: &str, removed_ms: Option<u64>) -> IdentityHome {
        let removed = removed_ms.map(|ms| self.dir.join(REMOVED).join(format!("{name}-{ms}")));
        IdentityHome { dir: removed.unwrap_or_else(|| self.dir.join(IDENTITIES).join(name)) }
    }

    /// Creates `target` atomically, with `meta` and an empty store. `fill` adds the other files.
    /// Calls must not overlap.
    ///
    /// # Errors
    ///
    /// Fails if `target` holds an identity or the disk fails.
    pub fn install(
        &self,
        target: &IdentityHome,
        meta: &IdentityMeta,
        fill: &dyn Fn(&Path) -> io::Result<()>,
    ) -> io::Result<()> {
        let draft = IdentityHome { dir: self.run_dir().join("new-tenant") };
        draft.delete().map_err(io::Error::other)?;
        create_private_folder(&draft.store_dir())?;
        fs::write(draft.dir.join(META), meta.to_bytes())?;
        fill(&draft.dir)?;
        if !target.is_begun() {
            target.delete().map_err(io::Error::other)?;
        }
        target.dir.parent().map_or(Ok(()), create_private_folder)?;
        rhizome_store::rename(&draft.dir, &target.dir)
    }

    /// Replaces the transport key with the one that all nodes share.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn set_transport_key(&self, seed: &[u8; 32]) -> Result<(), HomeError> {
        IdentityHome { dir: self.dir.clone() }.write_twice(TRANSPORT_KEY, seed)
    }
}

impl IdentityHome {
    /// The note that holds the size of a store that is not in use on this node.
    #[doc(hidden)]
    pub const STORED_BYTES_NOTE: &str = "stored-bytes";

    /// The note that holds the size of the packs of a store in use, if they are in a bucket.
    #[doc(hidden)]
    pub const PACK_BYTES_NOTE: &str = "pack-bytes";

    /// The size of the store, whether it is on this disk or in a bucket.
    #[must_use]
    pub fn stored_bytes(&self) -> u64 {
        let noted = |name| String::from_utf8(self.note(name)?).ok()?.parse::<u64>().ok();
        noted(Self::STORED_BYTES_NOTE).unwrap_or_else(|| {
            folder_bytes(&self.store_dir()) + noted(Self::PACK_BYTES_NOTE).unwrap_or(0)
        })
    }
}

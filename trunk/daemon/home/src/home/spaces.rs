//! The folders of spaces, which are separate from those of identities.

use super::{Home, HomeError, IdentityHome, IdentityMeta};
use rhizome_identity::{Genesis, IdentityId, KeyFile};
use rhizome_store::create_private_folder;
use std::path::PathBuf;

const SPACES: &str = "spaces";

impl Home {
    /// The folder of a space, whether or not it exists.
    #[must_use]
    pub fn space(&self, space: &IdentityId) -> IdentityHome {
        IdentityHome { dir: self.dir.join(SPACES).join(self.identity(space).folder_name()) }
    }

    /// The folders of all spaces.
    ///
    /// # Errors
    ///
    /// Fails if the folder cannot be listed.
    pub fn spaces(&self) -> Result<Vec<IdentityHome>, HomeError> {
        let path = self.dir.join(SPACES);
        if path.is_dir() { Self::homes(path) } else { Ok(Vec::new()) }
    }

    /// The folder of the index that all spaces share.
    #[must_use]
    pub fn spaces_index(&self) -> PathBuf {
        self.dir.join(SPACES).join("index")
    }

    /// Creates the folder of a space.
    ///
    /// # Errors
    ///
    /// Fails if the space exists or the folder cannot be written.
    pub fn create_space(
        &self,
        genesis: &Genesis,
        keys: &KeyFile,
        meta: &IdentityMeta,
    ) -> Result<IdentityHome, HomeError> {
        let path = self.dir.join(SPACES);
        create_private_folder(&path).map_err(|source| HomeError::File { path, source })?;
        Self::create_at(self.space(&genesis.identity_id()), genesis, keys, meta)
    }
}

impl IdentityHome {
    /// Whether this is a member's copy of a space. A host keeps spaces among its tenants.
    #[must_use]
    pub fn is_space(&self) -> bool {
        self.dir.parent().is_some_and(|parent| parent.ends_with(SPACES))
    }
}

//! Isolates a pod that is restored to an earlier date. An offline restore alone would let the
//! restored spaces reach their hosts.

use rhizome_api::pin::ISOLATED_FILE;
use rhizome_api::{ApiError, Problem};
use rhizome_node::Node;
use std::fs::File;
use tokio::task::block_in_place;

/// When dropped, it ends the isolation of a pod that still has no identity.
pub(super) struct Isolation<'a>(&'a Node);

impl<'a> Isolation<'a> {
    /// Fails if the pod has an identity, unless it is isolated already and the restore resumes.
    pub(super) fn begin(node: &'a Node) -> Result<Self, ApiError> {
        let marker = node.dir().join(ISOLATED_FILE);
        if !marker.exists() && !node.home().identities()?.is_empty() {
            let message = "cannot restore an earlier date into a pod that has an identity";
            return Err(ApiError::new(Problem::EXISTS, message).hint("use a new pod: --dir NEW"));
        }
        let created = block_in_place(|| {
            File::create(&marker).and_then(|file| rhizome_home::platform::sync_file(&file))
        });
        created.map_err(|error| ApiError::from_error(Problem::LOCAL_FILE, &error))?;
        Ok(Self(node))
    }
}

impl Drop for Isolation<'_> {
    fn drop(&mut self) {
        if self.0.home().identities().is_ok_and(|all| all.is_empty()) {
            let _ = std::fs::remove_file(self.0.dir().join(ISOLATED_FILE));
        }
    }
}

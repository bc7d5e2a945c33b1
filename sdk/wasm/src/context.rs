//! The caller of a request in a browser: always the owner, because there are no grants.

use crate::browser::Browser;
use crate::spaces::BrowserSpaces;
use rhizome_api::ApiError;
use rhizome_handlers::space::SpacePlatform;
use rhizome_handlers::{Context, Platform};
use rhizome_lens::registry::Registry;
use std::sync::Arc;

/// A request to one replica. JavaScript has already chosen between the identity and its spaces.
pub(crate) struct BrowserContext(pub Arc<Browser>);

impl Context for BrowserContext {
    fn replica(&self) -> Result<Arc<dyn Platform>, ApiError> {
        Ok(Arc::clone(&self.0) as _)
    }

    fn person(&self) -> Result<Arc<dyn Platform>, ApiError> {
        self.replica()
    }

    fn spaces(&self) -> Result<Arc<dyn SpacePlatform>, ApiError> {
        // Without storage for spaces, handlers still read the keyring.
        let bare = |_| Arc::new(BrowserSpaces::new(Arc::clone(&self.0), false));
        Ok(self.0.spaces().unwrap_or_else(bare))
    }

    fn schemas(&self) -> &Registry {
        &self.0.schemas
    }

    /// A page whose storage is full can still read through its schema.
    fn allows_unsaved_schemas(&self) -> bool {
        true
    }
}

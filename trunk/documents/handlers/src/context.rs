//! The caller of one request, and the replicas that it can reach.

use crate::outgoing::IgnoreRules;
use crate::platform::{BoxFuture, Platform};
use crate::space::SpacePlatform;
use rhizome_api::app::Grant;
use rhizome_api::{ApiError, Problem};
use rhizome_identity::DeviceId;
use rhizome_lens::registry::Registry;
use rhizome_schema::CollectionPath;
use std::sync::Arc;

/// The caller of one request. The defaults describe an owner with one replica.
pub trait Context: Send + Sync {
    /// The replica that the request acts on: a space, or else [`Context::person`].
    ///
    /// # Errors
    ///
    /// Fails if there is no identity, or it does not open.
    fn replica(&self) -> Result<Arc<dyn Platform>, ApiError>;

    /// The caller's own identity, also in a request for a space.
    ///
    /// # Errors
    ///
    /// As for [`Context::replica`].
    fn person(&self) -> Result<Arc<dyn Platform>, ApiError>;

    /// The platform for the spaces of [`Context::person`].
    ///
    /// # Errors
    ///
    /// As for [`Context::replica`].
    fn spaces(&self) -> Result<Arc<dyn SpacePlatform>, ApiError>;

    /// Another of the caller's identities, in which this device is `device`.
    fn identity_of(&self, _device: &DeviceId) -> Option<Arc<dyn Platform>> {
        None
    }

    /// The grant that limits an app; `None` for the owner.
    fn grant(&self) -> Option<&Grant> {
        None
    }

    /// Whether the caller may not write any collection.
    fn is_read_only(&self) -> bool {
        false
    }

    /// Checks the caller's permission to read a collection of any app.
    ///
    /// # Errors
    ///
    /// Fails with `NOT_PERMITTED`.
    fn check_read(&self, _app: &str, _collection: &CollectionPath) -> Result<(), ApiError> {
        Ok(())
    }

    /// Checks the caller's permission to write a collection of any app.
    ///
    /// # Errors
    ///
    /// Fails with `NOT_PERMITTED`.
    fn check_write(&self, _app: &str, _collection: &CollectionPath) -> Result<(), ApiError> {
        Ok(())
    }

    /// Compiles a folder's `.rhizomeignore`.
    ///
    /// # Errors
    ///
    /// Fails in a browser, where the matcher would be too large a download.
    fn ignore_rules(&self, _text: &[u8]) -> Result<IgnoreRules, ApiError> {
        let message = "this folder has ignore rules, which only a computer can apply";
        Err(ApiError::new(Problem::PRECONDITION, message).hint("share it from a computer"))
    }

    /// The cache of compiled schemas.
    fn schemas(&self) -> &Registry;

    /// Whether `schema.add` succeeds if the schema cannot be stored, and is only cached.
    fn allows_unsaved_schemas(&self) -> bool;
}

/// Receives the events of a streaming method.
pub trait Events<E>: Send + Sync {
    /// Sends an event, waiting for a slow reader. A reader that disconnects cancels the request.
    fn send(&self, event: E) -> BoxFuture<'_, ()>;

    /// Sends a progress event, unless the reader is behind.
    fn try_send(&self, event: E);
}

/// The app that a request names, or else the app of the grant.
///
/// # Errors
///
/// Fails if the name is invalid.
pub fn app_of(grant: Option<&Grant>, named: Option<String>) -> Result<String, ApiError> {
    rhizome_request::app(named.or_else(|| grant.map(|grant| grant.app.clone())))
}

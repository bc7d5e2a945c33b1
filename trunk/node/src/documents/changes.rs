//! The changes feed of an open identity.

use crate::identity::Identity;
use rhizome_api::ApiError;
use rhizome_api::changes::{ChangesAnswer, ChangesRequest};
use rhizome_home::blocking::block_in_place;

impl Identity {
    /// Reads one page of a collection's changes, in commit order.
    ///
    /// # Errors
    ///
    /// If the request is invalid, the identity is closed or its index is unreadable.
    pub async fn changes(&self, request: ChangesRequest) -> Result<ChangesAnswer, ApiError> {
        let order = self.handle.look(|replica, _| replica.order_origin()).await?;
        block_in_place(|| {
            let index = self.handle.listeners.barrier.with_committed(self.handle.index());
            rhizome_request::changes(&index, order, request)
        })
    }
}

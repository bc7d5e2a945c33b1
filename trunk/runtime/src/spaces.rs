//! In-process access to spaces.

use crate::{Handle, Pod};
use futures_util::stream::{BoxStream, StreamExt, iter, once};
use rhizome_api::ApiError;
use rhizome_node::{Caller, Identity};
use rhizome_service::methods::answer;
use rhizome_service::reply::Reply;
use std::sync::Arc;

impl Pod {
    /// The replica that holds an app's `paths`: the space that they are bound to, or `identity`.
    #[doc(hidden)]
    pub async fn holder(
        &self,
        identity: &Arc<Identity>,
        app: &str,
        paths: &[&str],
    ) -> Result<Arc<Identity>, ApiError> {
        rhizome_sharing::binding::holder(&self.node, identity, app, paths).await
    }

    /// Resolves once a binding of `identity` moves an app's `paths` out of the replica `from`.
    #[doc(hidden)]
    pub async fn rebound(&self, identity: &Handle, app: &str, paths: &[&str], from: &Handle) {
        let (identity, from) = (identity.identity(), from.identity());
        rhizome_sharing::binding::moved(&self.node, identity, app, paths, from).await;
    }

    /// The replica of a space of the current identity, by name or id.
    ///
    /// # Errors
    ///
    /// Fails if the space is unknown, or this device is not enrolled in it yet.
    pub fn space(&self, space: &str) -> Result<Arc<Identity>, ApiError> {
        rhizome_sharing::open_now(&self.node, &self.current()?, space)
    }

    /// Calls a local API method as the owner. Yields its envelope, or the lines of its stream.
    #[doc(hidden)]
    pub fn respond(&self, method: &'static str, json: Vec<u8>) -> BoxStream<'static, Vec<u8>> {
        let lines = |reply| match reply {
            Reply::Envelope { json, .. } => iter([json]).boxed(),
            Reply::Lines(lines) => lines,
        };
        let reply = answer(Caller::owner(&self.node), method, json.into());
        once(reply).flat_map(lines).map(Vec::from).boxed()
    }
}

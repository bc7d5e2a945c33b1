//! Encrypted links, which people without an account open in a browser.
//!
//! A device encrypts a copy of the selection under keys of the link's own (`device`), so a link
//! shares no block and no key with private data. Its cloud peer stores and serves that copy
//! (`host`). `docs/format/links.md` specifies the formats.
#![expect(clippy::disallowed_methods, reason = "IO shell: owns connections and timers")]

mod cipher;
mod device;
mod host;
mod listing;
mod protocol;
#[cfg(test)]
mod tests;

pub use host::web::Viewer;

use async_trait::async_trait;
use axum::Router;
use rhizome_api::{ApiError, Problem};
use rhizome_identity::{DeviceId, IdentityId};
use rhizome_node::{Features, Identity, IdentityHook, Node, PodOptions};
use std::sync::Arc;

/// Registers the link methods and their upkeep, and on a host the stream for tenants' requests.
pub fn register(features: &mut Features, options: &PodOptions, viewer: Viewer) {
    features.add_state(device::activity::Activity::default());
    features.add_state(device::client::StreamLock::default());
    features.add_state(device::rows::Texts::default());
    features.add_state(host::scrub::Suspects::default());
    features.add_state(host::store::Locks::default());
    features.add_state(host::traffic::Unsaved::default());
    features.add_state(viewer);
    if options.host {
        features.add_stream(protocol::STREAM, |node, stream| {
            Box::pin(host::responder::serve(node, stream))
        });
    }
    features.add_holdings(rhizome_api::holding::LINK, |node, identity| {
        Box::pin(device::holdings::list(node, identity))
    });
    features.add_hook(Hook);
    rhizome_node::add_methods! { features;
        stream LinkCreate => device::create::create;
        stream LinkUpdate => device::update::update;
        bare LinkList => device::manage::list;
        plain LinkRevoke => device::manage::revoke;
        bare AdminLinkList => host::admin::list;
        plain AdminLinkDisable => host::admin::disable;
        plain AdminLinkEnable => host::admin::enable;
    }
}

/// On a host, starts saving traffic counts and scrubbing, and returns the public routes.
pub fn start(node: &Node) -> Router<Node> {
    if !node.options().host {
        return Router::new();
    }
    node.tasks().spawn(host::traffic::run(node.clone()));
    node.tasks().spawn(host::scrub::run(node.clone()));
    host::web::routes()
}

struct Hook;

#[async_trait]
impl IdentityHook for Hook {
    fn opened(&self, node: &Node, identity: &Arc<Identity>) {
        if !identity.hosted {
            node.tasks().spawn(device::upkeep::run(node.clone(), Arc::clone(identity)));
        }
    }

    async fn removing_host(&self, node: &Node, identity: &Arc<Identity>, host: DeviceId) {
        if let Err(error) = device::manage::revoke_all(node, identity, host).await {
            tracing::warn!(%error, "cannot revoke the links on a cloud peer that is removed");
        }
    }

    fn tenant_deleted(&self, node: &Node, tenant: &IdentityId) -> Result<(), ApiError> {
        host::store::delete_all(node, tenant)
    }
}

fn unknown(id: &str) -> ApiError {
    ApiError::new(Problem::UNKNOWN_NAME, format!("no link has the id `{id}`"))
}

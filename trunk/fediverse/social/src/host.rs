//! Plugs accounts into a node.

mod account;
mod admin;
mod blocklist;
mod cache;
mod conversations;
mod delivery;
mod directory;
mod fetch;
mod keys;
mod life_cycle;
mod log;
mod lookup;
mod neighbours;
mod outages;
mod outbound;
mod quota;
mod refresh;
mod relay;
mod reports;
mod routes;
mod slots;
mod store;

pub use account::{Account, refused};
pub use conversations::keep_cached;
pub use directory::{account_count, domain_of, is_blocked, origin};
pub use keys::SigningKey;
pub use neighbours::{Neighbour, PublicPost, neighbours};
pub use outages::failing_server;
pub use outbound::check_settings;
pub use routes::{discovery_routes, router, serve_page_object, wants_activity};

use rhizome_api::ApiError;
use rhizome_identity::IdentityId;
use rhizome_node::{Features, Identity, IdentityHook, Node};
use std::sync::Arc;

/// Registers the caches and the operator's methods.
pub fn register(features: &mut Features) {
    features.add_state(cache::Cache::default());
    features.add_state(delivery::Workers::default());
    features.add_state(directory::Cache::default());
    features.add_state(keys::InstanceKey::default());
    features.add_state(neighbours::Index::default());
    features.add_state(outbound::Outbound::default());
    features.add_state(refresh::Permits::default());
    features.add_state(routes::Admission::default());
    features.add_hook(Hook);
    rhizome_node::add_methods! { features;
        bare AdminSocialStatus => admin::status;
        plain AdminSocialEnable => admin::enable;
        plain AdminSocialDisable => admin::disable;
        plain AdminSocialBlock => admin::block;
        plain AdminSocialUnblock => admin::unblock;
        plain AdminSocialSuspend => admin::suspend;
        plain AdminSocialResume => admin::resume;
        plain AdminSocialDismiss => admin::dismiss;
    }
}

/// Adds delivery to the host's ticks.
pub fn start(node: &Node) {
    rhizome_host::reconcile::set_extra_steps(node, delivery::tick);
}

struct Hook;

impl IdentityHook for Hook {
    fn opened(&self, node: &Node, identity: &Arc<Identity>) {
        // Other nodes may have changed the account, but only this one writes the tenant's folder.
        if identity.hosted && node.storage().is_some() {
            node.tasks().spawn(quota::refresh(node.clone(), identity.id()));
        }
    }

    fn tenant_deleted(&self, node: &Node, tenant: &IdentityId) -> Result<(), ApiError> {
        life_cycle::purge_tenant(node, tenant)
    }
}

//! Public sites: UnixFS folders under signed IPNS names.
//!
//! A device holds the signing key and uploads blocks (`device`). Its cloud peer stores them and
//! serves each site on its own origin (`host`). `docs/format/site.md` specifies the formats.
#![expect(clippy::disallowed_methods, reason = "IO shell: owns connections, files and timers")]

mod device;
mod host;
mod manifest;
mod name;
pub mod protocol;
mod release;

pub use device::client::{connect, link_to_host};
pub use device::clone::clone;
pub use device::manage::{history, list, rollback, unpublish};
pub use device::publish::publish;
pub use host::address::is_site_host;
pub use host::origin::router;
pub use host::site::{Mirror, Mirrors, Site, set_mirrors};
pub use host::{admin, catalog, compression};

use rhizome_api::{ApiError, Problem};
use rhizome_identity::IdentityId;
use rhizome_node::{Features, Identity, IdentityHook, Node};
use std::sync::Arc;

/// Registers the site stream, the catalog, record renewal and the site methods.
pub fn register(features: &mut Features) {
    features.add_state(catalog::Catalog::default());
    features.add_state(host::account::Locks::default());
    features.add_state(host::block_cache::BlockCache::default());
    features.add_state(device::staleness::Notices::default());
    features.add_state(host::site::MirrorSlot::default());
    features.add_state(device::client::StreamLock::default());
    features.add_stream(protocol::STREAM, |node, stream| {
        Box::pin(host::responder::serve(node, stream))
    });
    features.add_holdings(rhizome_node::holdings::SITE, |node, identity| {
        Box::pin(device::holdings::list(node, identity))
    });
    features.add_hook(Hook);
    rhizome_node::add_methods! { features;
        stream SitePublish => publish;
        bare SiteList => list;
        plain SiteHistory => history;
        plain SiteRollback => rollback;
        plain SiteUnpublish => unpublish;
        stream SiteClone => clone;
        bare AdminSiteList => admin::list;
        plain AdminSiteTakedown => admin::takedown;
        plain AdminSiteRestore => admin::restore;
        plain AdminSiteDelete => admin::delete;
    }
}

/// Lets the host find the owners of site certificates. Call it before the host's listeners start.
pub fn start(node: &Node) {
    rhizome_host::certificates::set_site_owner(node, host::address::owner);
}

struct Hook;

impl IdentityHook for Hook {
    fn opened(&self, node: &Node, identity: &Arc<Identity>) {
        if !identity.hosted {
            node.tasks().spawn(device::renewal::run(node.clone(), Arc::clone(identity)));
        }
    }

    fn tenant_deleted(&self, node: &Node, tenant: &IdentityId) -> Result<(), ApiError> {
        host::account::delete_sites(node, tenant)
    }
}

fn unverified(reason: impl std::fmt::Display) -> ApiError {
    ApiError::new(Problem::SITE_UNVERIFIED, format!("cannot verify the site: {reason}"))
}

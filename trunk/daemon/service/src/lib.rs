//! The methods of the local API and the grants of apps, independent of any transport.
//!
//! A transport authenticates a request, builds a [`rhizome_node::Caller`], calls
//! [`methods::answer`] and encodes the [`reply::Reply`].
#![expect(clippy::disallowed_methods, reason = "IO shell: owns files and timers")]

pub mod app_audit;
pub mod apps;
#[cfg(feature = "hosting")]
pub mod audit;
pub mod consent;
mod context;
pub mod methods;
pub mod urls;

pub use context::PodContext;
pub use rhizome_node::methods::{reply, request, streams};

use apps::Apps;
use rhizome_api::ApiError;
use rhizome_identity::IdentityId;
use rhizome_node::peers::path_probe;
use rhizome_node::{Features, IdentityHook, Node, PodOptions};

/// Registers the API's state and methods, and the hook that moves grants with their documents.
pub fn register(features: &mut Features, options: &PodOptions) {
    features.add_protocol(methods::netcheck::PROBE_NAME, methods::netcheck::report_address);
    features.add_protocol(path_probe::NAME, path_probe::answer);
    features.add_state(Apps::open(&options.dir));
    features.add_state(app_audit::AuditLog::new(&options.dir));
    features.add_state(consent::Consent::default());
    features.add_state(methods::doctor::DoctorLock::default());
    features.add_state(rhizome_lens::registry::Registry::default());
    features.add_state(rhizome_reduce::stream::EventIds::default());
    features.add_hook(MoveGrants);
    methods::register(features);
}

struct MoveGrants;

impl IdentityHook for MoveGrants {
    fn documents_moved(
        &self,
        node: &Node,
        from: &IdentityId,
        to: &IdentityId,
    ) -> Result<(), ApiError> {
        node.state::<Apps>().follow(from, to)
    }

    fn documents_returned(&self, node: &Node, from: &IdentityId, to: &IdentityId) {
        if let Err(error) = node.state::<Apps>().come_back(from, to) {
            tracing::error!(%error, "cannot restore app grants; authorize the apps again");
        }
    }
}

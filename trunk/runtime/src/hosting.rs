//! The parts of a pod that need the `hosting` feature.

use crate::pod::register;
use crate::{Pod, PodError, PodOptions, PodSettings};
use rhizome_api::ApiError;
use rhizome_fleet::Fleet;
use rhizome_http::Extension;
use rhizome_node::{Features, Node};

impl Pod {
    /// The number of identities hosted here for others, open or not.
    #[must_use]
    pub fn tenants(&self) -> usize {
        rhizome_host::tenant_count(&self.node)
    }

    /// The invitation for a new host's first tenant. `None` once there is a tenant or another
    /// invitation, or after it was revoked.
    ///
    /// # Errors
    ///
    /// Fails if the invitations file cannot be read or written.
    pub fn first_invitation(&self) -> Result<Option<String>, ApiError> {
        rhizome_host::first_invitation(&self.node)
    }

    /// Starts the node, the public listeners and a host's background loops.
    pub(crate) async fn open(
        options: PodOptions,
        settings: PodSettings,
        extension: Extension,
    ) -> Result<Self, PodError> {
        let mut site = rhizome_http::public::PublicSite::new(&options, &settings)?;
        #[cfg(feature = "admin")]
        rhizome_admin::mount(&mut site, &options, &settings)?;
        site.mount(rhizome_site::is_site_host, rhizome_site::router());
        #[cfg(feature = "social")]
        if options.host {
            rhizome_social::check_settings(&settings)?;
            let routes = rhizome_social::router().merge(rhizome_mastodon::router());
            site.mount(|node, name| rhizome_social::domain_of(node, name).is_some(), routes);
            site.routes = site.routes.merge(rhizome_social::discovery_routes());
        }
        let fleet = Fleet::join(&options, &settings)?;
        let configure = |features: &mut Features, options: &PodOptions| {
            features.settings = settings;
            if let Some(fleet) = &fleet {
                fleet.register(features);
            }
            register(features, options);
            (extension.register)(features, options);
        };
        let node = Node::start(options, configure).await?;
        rhizome_site::start(&node);
        #[cfg(feature = "social")]
        rhizome_social::start(&node);
        site.routes = site.routes.merge(rhizome_gateway::start(&node));
        site.routes = site.routes.merge(rhizome_links::start(&node));
        if let Err(error) = rhizome_http::start_public(&node, site).await {
            // Otherwise the open identities would stay locked until the process exits.
            node.stop().await;
            return Err(error);
        }
        if let Some(fleet) = &fleet {
            fleet.start(&node);
        }
        rhizome_host::start(&node);
        #[cfg(feature = "admin")]
        rhizome_admin::start(&node);
        Ok(Self { node, fleet })
    }
}

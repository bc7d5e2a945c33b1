//! A node with all features registered and started.

use rhizome_api::ApiError;
use rhizome_fleet::Fleet;
use rhizome_identity::DeviceKind;
use rhizome_node::{Caller, Features, Handle, Identity, Node, PodError, PodOptions, PodSettings};
use std::net::SocketAddr;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;

/// The body of an `async fn` is compiled in each crate that awaits it. Behind a plain function that
/// returns this type, the pod's servers are compiled once, not again in every app.
pub(crate) type Boxed<T> = Pin<Box<dyn Future<Output = Result<T, PodError>> + Send>>;

/// A running pod. Clones share it.
#[derive(Clone)]
pub struct Pod {
    pub(crate) node: Node,
    fleet: Option<Arc<Fleet>>,
}

fn register(features: &mut Features, options: &PodOptions) {
    rhizome_enroll::register(features, options);
    rhizome_pinning::register(features, options);
    rhizome_host::register(features, options);
    rhizome_sharing::register(features);
    rhizome_site::register(features);
    rhizome_gateway::register(features, options);
    rhizome_service::register(features, options);
    #[cfg(feature = "console")]
    rhizome_console::register(features);
    #[cfg(feature = "admin")]
    rhizome_admin::register(features);
}

impl Pod {
    /// Opens the folder and this device's identities, and starts listening.
    ///
    /// # Errors
    ///
    /// Fails if the folder or a listen address cannot be used, or if none of its identities opens.
    pub async fn start(options: PodOptions) -> Result<Self, PodError> {
        Self::start_with(options, PodSettings::default()).await
    }

    /// Like [`Pod::start`], with further settings.
    ///
    /// # Errors
    ///
    /// Also fails if a setting is invalid.
    pub async fn start_with(options: PodOptions, settings: PodSettings) -> Result<Self, PodError> {
        Self::start_boxed(options, settings).await
    }

    fn start_boxed(options: PodOptions, settings: PodSettings) -> Boxed<Self> {
        Box::pin(Self::start_features(options, settings))
    }

    async fn start_features(options: PodOptions, settings: PodSettings) -> Result<Self, PodError> {
        let mut site = rhizome_http::public::PublicSite::new(&options, &settings)?;
        #[cfg(feature = "admin")]
        rhizome_admin::mount(&mut site, &options, &settings)?;
        site.mount(rhizome_site::is_site_host, rhizome_site::router());
        let fleet = Fleet::join(&options, &settings)?;
        let configure = |features: &mut Features, options: &PodOptions| {
            features.settings = settings;
            if let Some(fleet) = &fleet {
                fleet.register(features);
            }
            register(features, options);
        };
        let node = Node::start(options, configure).await?;
        site.routes = site.routes.merge(rhizome_gateway::start(&node));
        if let Err(error) = rhizome_http::start(&node, site).await {
            // Otherwise the open identities would stay locked until the process exits.
            node.stop().await;
            return Err(error);
        }
        if let Some(fleet) = &fleet {
            fleet.start(&node);
        }
        rhizome_host::start(&node);
        #[cfg(feature = "console")]
        rhizome_console::start(&node);
        #[cfg(feature = "admin")]
        rhizome_admin::start(&node);
        rhizome_enroll::linking::resume(&node);
        node.accept_peers();
        Ok(Self { node, fleet })
    }

    /// Lets the console offer exports. `program` is the path of the `rhizome` command.
    #[cfg(feature = "console")]
    pub fn enable_console_export(&self, program: std::path::PathBuf) {
        rhizome_console::enable_export(&self.node, program);
    }

    /// Stops accepting work, flushes queued writes, and joins the pod's tasks.
    pub async fn stop(&self) {
        match &self.fleet {
            Some(fleet) => fleet.stop(&self.node).await,
            None => self.node.stop().await,
        }
    }

    /// Requests shutdown without waiting for it.
    pub fn ask_to_stop(&self) {
        self.node.ask_to_stop();
    }

    /// Resolves once shutdown has been requested.
    pub async fn asked_to_stop(&self) {
        self.node.asked_to_stop().await;
    }

    /// The pod's folder.
    #[must_use]
    pub fn dir(&self) -> &Path {
        self.node.dir()
    }

    /// Whether the folder was moved, removed or replaced since the pod started.
    #[must_use]
    pub fn is_moved(&self) -> bool {
        self.node.is_moved()
    }

    /// The local address of the QUIC endpoint.
    #[must_use]
    pub fn listening(&self) -> SocketAddr {
        self.node.listening()
    }

    /// The addresses that other devices should dial.
    #[must_use]
    pub fn addresses(&self) -> Vec<String> {
        self.node.addresses()
    }

    /// The WebSocket addresses that browser devices should dial.
    #[must_use]
    pub fn browser_addresses(&self) -> Vec<String> {
        self.node.browser_addresses()
    }

    /// The kinds of user data that features have registered, as `status` names them.
    #[must_use]
    pub fn holding_kinds(&self) -> Vec<&'static str> {
        self.node.holding_kinds()
    }

    /// The open identities.
    #[must_use]
    pub fn identities(&self) -> Vec<Arc<Identity>> {
        self.node.identities()
    }

    /// The owner's selected identity, or the only one.
    ///
    /// # Errors
    ///
    /// Fails if the pod has no identity, or the selected one does not open.
    pub fn current(&self) -> Result<Arc<Identity>, PodError> {
        Caller::owner(&self.node).identity()
    }

    /// Resolves once [`Pod::current`] is no longer this identity: the owner selected another one,
    /// or its documents moved to an identity that this device joined.
    pub async fn leaves(&self, identity: &Handle) {
        Caller::owner(&self.node).leaves(identity).await;
    }

    /// Creates and selects an identity with this device as its first device.
    ///
    /// # Errors
    ///
    /// Fails if the device name is invalid or the identity's folder cannot be written.
    pub fn create_identity(
        &self,
        name: &str,
        device_name: &str,
        kind: DeviceKind,
    ) -> Result<Arc<Identity>, PodError> {
        self.node.create_identity(name, device_name, kind)
    }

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
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn stop_joins_all_tasks_and_closes_the_listeners() {
        let dir = tempfile::tempdir().unwrap();
        let (dir, browsers) = (dir.path().to_owned(), Some(([127, 0, 0, 1], 0).into()));
        let options = PodOptions { dir, browsers, host: true, ..PodOptions::default() };
        let pod = Pod::start(options).await.unwrap();
        pod.create_identity("Ana", "laptop", DeviceKind::Laptop).unwrap();
        let address = pod.browser_addresses()[0].replace("ws://", "");
        let _idle = tokio::net::TcpStream::connect(&address).await.unwrap();
        assert!(pod.node.tasks().running() > 0);
        pod.stop().await;
        assert_eq!(pod.node.tasks().running(), 0);
        assert!(tokio::net::TcpStream::connect(&address).await.is_err());
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_pod_that_does_not_start_leaves_no_identity_locked() {
        let dir = tempfile::tempdir().unwrap();
        let options = PodOptions { dir: dir.path().to_owned(), ..Default::default() };
        let pod = Pod::start(options.clone()).await.unwrap();
        pod.create_identity("Ana", "laptop", DeviceKind::Laptop).unwrap();
        pod.stop().await;
        let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let metrics = Some(taken.local_addr().unwrap());
        let failed = Pod::start(PodOptions { metrics, ..options.clone() }).await.err();
        assert!(matches!(failed, Some(crate::PodError::Metrics { .. })), "{failed:?}");
        Pod::start(options).await.unwrap().stop().await;
    }
}

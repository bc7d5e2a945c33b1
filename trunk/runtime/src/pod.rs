//! A node with all features registered and started.

use rhizome_http::Extension;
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
    #[cfg(feature = "hosting")]
    pub(crate) fleet: Option<Arc<rhizome_fleet::Fleet>>,
}

pub(crate) fn register(features: &mut Features, options: &PodOptions) {
    rhizome_enroll::register(features);
    rhizome_backup::register(features, options);
    #[cfg(feature = "pins")]
    rhizome_pinning::register(features, options);
    #[cfg(feature = "hosting")]
    rhizome_host::register(features, options);
    rhizome_sharing::register(features);
    #[cfg(feature = "folders")]
    rhizome_syncing::register(features, options);
    #[cfg(feature = "hosting")]
    rhizome_site::register(features);
    #[cfg(feature = "hosting")]
    rhizome_gateway::register(features, options);
    #[cfg(all(feature = "hosting", feature = "console"))]
    rhizome_links::register(features, options, rhizome_links::Viewer(rhizome_console::asset));
    #[cfg(all(feature = "hosting", not(feature = "console")))]
    rhizome_links::register(features, options, rhizome_links::Viewer(|_| None));
    #[cfg(feature = "social")]
    rhizome_social::register(features);
    #[cfg(feature = "social")]
    rhizome_posting::register(features, rhizome_importing::open_source);
    rhizome_importing::register(features);
    #[cfg(feature = "folders")]
    rhizome_searching::register(features);
    rhizome_service::register(features, options);
    #[cfg(feature = "console")]
    rhizome_export::register(features, options, rhizome_directory::sync_paths);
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
        Self::start_boxed(options, settings, Extension::default()).await
    }

    pub(crate) fn start_boxed(
        options: PodOptions,
        settings: PodSettings,
        extension: Extension,
    ) -> Boxed<Self> {
        Box::pin(async move {
            let pod = Self::open(options, settings, extension).await?;
            rhizome_http::start(&pod.node, extension);
            #[cfg(feature = "console")]
            rhizome_console::start(&pod.node);
            rhizome_enroll::linking::resume(&pod.node);
            #[cfg(feature = "folders")]
            rhizome_syncing::start(&pod.node);
            pod.node.accept_peers();
            Ok(pod)
        })
    }

    #[cfg(not(feature = "hosting"))]
    async fn open(
        options: PodOptions,
        settings: PodSettings,
        extension: Extension,
    ) -> Result<Self, PodError> {
        if options.host || options.browsers.is_some() || options.metrics.is_some() {
            let reason = "`host`, `browsers` and `metrics` need the `hosting` feature".to_owned();
            return Err(PodError::Setting { name: "host", reason });
        }
        let configure = |features: &mut Features, options: &PodOptions| {
            features.settings = settings;
            register(features, options);
            (extension.register)(features, options);
        };
        Ok(Self { node: Node::start(options, configure).await? })
    }

    /// Lets the console offer exports. The pod must serve its local API, which they read from.
    #[cfg(feature = "console")]
    pub fn offer_console_export(&self) {
        rhizome_console::enable_export(&self.node);
    }

    /// Lets the console browse pinned backups. The caller must serve the returned requests. This is
    /// for the `rhizome` command, and not part of the stable interface.
    #[cfg(all(feature = "console", feature = "pins"))]
    #[doc(hidden)]
    #[must_use]
    pub fn offer_console_backups(&self) -> crate::BackupJobs {
        rhizome_console::enable_backups(&self.node, rhizome_pinning::location)
    }

    /// Stops accepting work, flushes queued writes, and joins the pod's tasks.
    pub async fn stop(&self) {
        #[cfg(feature = "hosting")]
        if let Some(fleet) = &self.fleet {
            return fleet.stop(&self.node).await;
        }
        self.node.stop().await;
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

    /// The open spaces. Not part of the stable interface.
    #[doc(hidden)]
    #[must_use]
    pub fn spaces(&self) -> Vec<Arc<Identity>> {
        self.node.spaces()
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
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_service::methods::answer;
    use rhizome_service::reply::Reply;

    /// Registers what a build without `folders`, `hosting` and `pins` has.
    #[tokio::test(flavor = "multi_thread")]
    async fn without_optional_features_status_works_and_their_methods_say_why_they_fail() {
        let dir = tempfile::tempdir().unwrap();
        let options = PodOptions { dir: dir.path().to_owned(), ..PodOptions::default() };
        let register = |features: &mut Features, options: &PodOptions| {
            rhizome_enroll::register(features);
            rhizome_backup::register(features, options);
            rhizome_sharing::register(features);
            rhizome_importing::register(features);
            rhizome_service::register(features, options);
        };
        let node = Node::start(options, register).await.unwrap();
        node.create_identity("Ana", "laptop", DeviceKind::Laptop).unwrap();
        let call = async |method| match answer(Caller::owner(&node), method, "{}".into()).await {
            Reply::Envelope { json, .. } => String::from_utf8(json.to_vec()).unwrap(),
            Reply::Lines(_) => panic!("{method} is not a stream"),
        };
        let status = call("status").await;
        assert!(status.contains("laptop"), "{status}");
        for method in ["folder.list", "pin.list", "site.list", "admin.tenant.list"] {
            let response = call(method).await;
            assert!(response.contains("built without"), "{response}");
        }
        node.stop().await;
    }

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

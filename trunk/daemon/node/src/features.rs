//! How crates above the node plug into it: state, methods, protocols, holdings and identity hooks.

use crate::file_cache::BlockSource;
use crate::holdings::ListHoldings;
use crate::methods::Methods;
use crate::{Identity, Node, PodSettings};
use async_trait::async_trait;
use futures_util::future::BoxFuture;
use rhizome_api::recovery::{RestoreEvent, RestoredFolder};
use rhizome_api::status::{Finding, StatusAnswer};
use rhizome_api::{ApiError, Secret};
use rhizome_block::Cid;
use rhizome_channel::SPACE_PREFIX;
use rhizome_identity::{DeviceId, IdentityId};
use rhizome_net::{FrameReceiver, FrameSender, Incoming};
use std::any::{Any, type_name};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Serves the connections for one TLS server name. Any `async fn(Node, Incoming)` is a protocol.
pub trait Protocol: Send + Sync {
    /// Serves one connection. The peer is not authenticated yet.
    fn accept(&self, node: Node, incoming: Incoming) -> BoxFuture<'static, ()>;
}

impl<F, Served> Protocol for F
where
    F: Fn(Node, Incoming) -> Served + Send + Sync,
    Served: Future<Output = ()> + Send + 'static,
{
    fn accept(&self, node: Node, incoming: Incoming) -> BoxFuture<'static, ()> {
        Box::pin(self(node, incoming))
    }
}

/// A stream that a live device opened on its connection.
pub struct PeerStream {
    /// The identity of the connection.
    pub identity: Arc<Identity>,
    /// The authenticated device.
    pub device: DeviceId,
    /// Frames to the device.
    pub sender: FrameSender,
    /// Frames from the device.
    pub receiver: FrameReceiver,
}

type NewBlockSource = Box<dyn Fn() -> Box<dyn BlockSource> + Send + Sync>;

type StreamHandler = fn(Node, PeerStream) -> BoxFuture<'static, ()>;

/// Callbacks for the life cycle of identities. Hooks run in registration order.
#[async_trait]
pub trait IdentityHook: Send + Sync {
    /// The identity was opened. Runs under its opening lock, so longer work belongs in a task.
    fn opened(&self, _node: &Node, _identity: &Arc<Identity>) {}

    /// The control log changed. Also runs once after opening.
    async fn control_changed(&self, _node: &Node, _identity: &Arc<Identity>) {}

    /// A space was opened, or its control log or its connections changed. The other hooks do not
    /// run for spaces.
    fn space_changed(&self, _node: &Node, _space: &Arc<Identity>) {}

    /// This device was removed from the identity. May run more than once.
    fn device_removed(&self, _node: &Node, _identity: &Identity) {}

    /// A host is about to delete the last copy of a tenant's data.
    ///
    /// # Errors
    ///
    /// An error postpones the deletion.
    fn tenant_deleted(&self, _node: &Node, _tenant: &IdentityId) -> Result<(), ApiError> {
        Ok(())
    }

    /// `peer.move` has moved the handle and is about to remove the cloud peer `old`. `words` are
    /// the recovery words, if the user gave them.
    ///
    /// # Errors
    ///
    /// An error names data that would stay behind, and stops the move unless it is forced.
    async fn leaving_host(
        &self,
        _node: &Node,
        _identity: &Arc<Identity>,
        _old: DeviceId,
        _words: Option<&Secret>,
    ) -> Result<(), ApiError> {
        Ok(())
    }

    /// The cloud peer `host` is about to be removed. It accepts no request afterwards.
    async fn removing_host(&self, _node: &Node, _identity: &Arc<Identity>, _host: DeviceId) {}

    /// This device joined `identity` and brought the documents that it wrote as the device
    /// `earlier`. Runs before [`Self::documents_moved`], and may write to `identity`.
    ///
    /// # Errors
    ///
    /// An error makes the pod retry the move later.
    async fn documents_adopted(
        &self,
        _identity: &Arc<Identity>,
        _earlier: DeviceId,
    ) -> Result<(), ApiError> {
        Ok(())
    }

    /// The documents of `from` now live in `to`, which this device joined.
    ///
    /// # Errors
    ///
    /// An error makes the pod retry the move later.
    fn documents_moved(
        &self,
        _node: &Node,
        _from: &IdentityId,
        _to: &IdentityId,
    ) -> Result<(), ApiError> {
        Ok(())
    }

    /// This device was removed from `from`, and uses its earlier identity `to` again.
    fn documents_returned(&self, _node: &Node, _from: &IdentityId, _to: &IdentityId) {}

    /// The start of the feature's newest intact backup of the whole identity, in Unix milliseconds.
    fn backed_up_ms(&self, _node: &Node, _identity: &Identity) -> Option<u64> {
        None
    }

    /// The verified bytes of those blocks of an identity or space that the feature's backups have.
    async fn backed_up_blocks(
        &self,
        _node: &Node,
        _replica: &Identity,
        _cids: &[Cid],
    ) -> BTreeMap<Cid, Vec<u8>> {
        BTreeMap::new()
    }

    /// Attachments of an identity or space may be lost. Stores those that its backups have.
    async fn repair_from_backups(&self, _node: &Node, _replica: &Arc<Identity>) {}

    /// Versions of a folder may have expired, and their contents are about to be released. Deletes
    /// what was derived from them, and returns whether it wrote anything.
    ///
    /// # Errors
    ///
    /// An error ends the expiry pass before the release.
    async fn versions_expired(
        &self,
        _replica: &Arc<Identity>,
        _folder: rhizome_files::FolderId,
    ) -> Result<bool, ApiError> {
        Ok(false)
    }

    /// Saves what belongs in the identity or space `replica`, but is only on the disk so far. It
    /// must end within a bounded time. The feature's holdings report what remains unsaved.
    async fn save_files(&self, _node: &Node, _replica: IdentityId) {}

    /// A clause for each directory of one of the identity's spaces that may have unsaved files.
    ///
    /// # Errors
    ///
    /// Fails if the directories cannot be listed.
    fn unsaved_files(
        &self,
        _node: &Node,
        _identity: &Arc<Identity>,
        _space: &str,
    ) -> Result<Vec<String>, ApiError> {
        Ok(Vec::new())
    }

    /// The caller's identity was restored. Syncs the feature's folders with new subdirectories of
    /// `parent`, and waits for their files.
    ///
    /// # Errors
    ///
    /// Fails if the folders cannot be listed.
    async fn restore_folders(
        &self,
        _caller: &crate::Caller,
        _parent: &std::path::Path,
        _events: &tokio::sync::mpsc::Sender<RestoreEvent>,
    ) -> Result<Vec<RestoredFolder>, ApiError> {
        Ok(Vec::new())
    }

    /// Fills in the feature's part of the identity's status.
    fn status(&self, _node: &Node, _identity: &Identity, _status: &mut StatusAnswer) {}

    /// The feature's warnings about the identity, for `status` and `doctor`.
    fn warnings(&self, _node: &Node, _identity: &Identity) -> Vec<Finding> {
        Vec::new()
    }
}

/// Everything that features register when a node starts.
#[derive(Default)]
pub struct Features {
    states: Vec<Box<dyn Any + Send + Sync>>,
    protocols: BTreeMap<&'static str, Box<dyn Protocol>>,
    hooks: Vec<Box<dyn IdentityHook>>,
    holdings: Vec<(&'static str, ListHoldings)>,
    streams: BTreeMap<u8, StreamHandler>,
    block_source: Option<NewBlockSource>,
    /// The handlers that [`Node::methods`] returns.
    pub methods: Methods,
    /// The hook that [`Node::storage`] returns.
    pub storage: Option<Arc<dyn crate::storage::SharedStorage>>,
    /// The settings that [`Node::settings`] returns.
    pub settings: PodSettings,
    /// The store that [`Node::records`] returns; files in the pod's folder by default.
    pub records: Option<Arc<dyn rhizome_records::Records>>,
}

impl Features {
    /// Adds state that lives as long as the node; [`Node::state`] finds it by type. It must not
    /// hold a [`Node`], which would be a reference cycle.
    pub fn add_state<T: Any + Send + Sync>(&mut self, state: T) {
        let is_new = !self.states.iter().any(|other| other.is::<T>());
        assert!(is_new, "{} is registered twice", type_name::<T>());
        self.states.push(Box::new(state));
    }

    /// Serves `server_name` with the pod's transport key. [`SPACE_PREFIX`] stands for all names
    /// with that prefix, which are served with device keys.
    pub fn add_protocol(&mut self, server_name: &'static str, protocol: impl Protocol + 'static) {
        let replaced = self.protocols.insert(server_name, Box::new(protocol));
        assert!(replaced.is_none(), "{server_name} is registered twice");
    }

    /// Serves a stream kind. A connection has one such stream at a time: the handler is cancelled
    /// when the device opens the next one or disconnects.
    pub fn add_stream(&mut self, kind: u8, handler: StreamHandler) {
        assert!(self.streams.insert(kind, handler).is_none(), "stream {kind} is registered twice");
    }

    pub(crate) fn stream_handler(&self, kind: u8) -> Option<StreamHandler> {
        self.streams.get(&kind).copied()
    }

    /// Registers a kind of user data. The life-cycle test fails until it has a row for the kind.
    pub fn add_holdings(&mut self, kind: &'static str, list: ListHoldings) {
        assert!(
            self.holdings.iter().all(|(other, _)| *other != kind),
            "{kind} is registered twice"
        );
        self.holdings.push((kind, list));
    }

    pub(crate) fn holdings(&self) -> &[(&'static str, ListHoldings)] {
        &self.holdings
    }

    /// Gives each identity and space that is not hosted a source of the blocks that it lacks.
    pub fn set_block_source<S: BlockSource + 'static>(
        &mut self,
        new: impl Fn() -> S + Send + Sync + 'static,
    ) {
        self.block_source = Some(Box::new(move || -> Box<dyn BlockSource> { Box::new(new()) }));
    }

    pub(crate) fn new_block_source(&self) -> Option<Box<dyn BlockSource>> {
        self.block_source.as_ref().map(|new| new())
    }

    /// Adds a hook after the existing ones.
    pub fn add_hook(&mut self, hook: impl IdentityHook + 'static) {
        self.hooks.push(Box::new(hook));
    }

    pub(crate) fn state<T: Any>(&self) -> &T {
        self.find_state().unwrap_or_else(|| panic!("{} is not registered", type_name::<T>()))
    }

    pub(crate) fn find_state<T: Any>(&self) -> Option<&T> {
        self.states.iter().find_map(|state| state.downcast_ref())
    }

    pub(crate) fn protocol_names(&self) -> impl Iterator<Item = &'static str> {
        self.protocols.keys().copied().filter(|name| *name != SPACE_PREFIX)
    }

    pub(crate) fn protocol_named(&self, server_name: &str) -> Option<&dyn Protocol> {
        let is_space = server_name.starts_with(SPACE_PREFIX);
        self.protocols.get(if is_space { SPACE_PREFIX } else { server_name }).map(Box::as_ref)
    }

    pub(crate) fn hooks(&self) -> &[Box<dyn IdentityHook>] {
        &self.hooks
    }
}

//! The streams of one connection that features serve.

use crate::{Identity, Node, PeerStream};
use rhizome_identity::DeviceId;
use rhizome_net::{FrameReceiver, FrameSender};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio_util::task::AbortOnDropHandle;

/// The running handlers by stream kind. Dropping this cancels them.
#[derive(Default)]
pub(super) struct FeatureStreams(BTreeMap<u8, AbortOnDropHandle<Option<()>>>);

impl FeatureStreams {
    /// Starts the stream's handler. An unknown kind is ignored: the device may be newer.
    pub(super) fn serve(
        &mut self,
        node: &Node,
        identity: &Arc<Identity>,
        device: DeviceId,
        (kind, sender, receiver): (u8, FrameSender, FrameReceiver),
    ) {
        let Some(handler) = node.features().stream_handler(kind) else { return };
        let stream = PeerStream { identity: Arc::clone(identity), device, sender, receiver };
        let task = node.tasks().spawn(handler(node.clone(), stream));
        self.0.insert(kind, AbortOnDropHandle::new(task));
    }
}

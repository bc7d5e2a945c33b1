//! Shared spaces in a pod. This crate is the platform for `rhizome_handlers::space`, and adds what
//! only a pod does: answering other members, recovery and diagnosis.
//!
//! Each identity has a task that follows its keyring, and each membership has a task that keeps
//! this device enrolled. A failure is recorded for that space only, and retried.
//!
//! IO shell: owns connections, folders and timers.

mod access;
pub mod binding;
mod client;
mod copied;
mod departed;
mod diagnosis;
mod folder;
mod folder_lock;
mod following;
mod forwarding;
mod handle_client;
mod health;
mod holdings;
mod hosting;
mod inbox;
mod keyring;
mod lost_voter;
mod membership;
mod moving;
mod platform;
mod reconcile;
mod rescue;
mod responder;
pub mod restore;
mod reupload;
mod stranded;
mod takeover;
mod unsent_copy;

pub use access::{check_listed, enter, id_of, is_removed, open_now};
pub use diagnosis::alarms;
pub use holdings::list as holdings;
pub use hosting::host;
pub use lost_voter::{SpaceLoss, Takeover};
pub use moving::{MovedSpaces, move_spaces};
pub use platform::platform;
pub use rescue::rescue;
pub use responder::Responder;
pub use takeover::reform;
pub use unsent_copy::APP as UNSENT_APP;

use keyring::Keyrings;
use membership::Slots;
use rhizome_channel::{SPACE_PREFIX, SPACE_STREAM};
use rhizome_identity::IdentityId;
use rhizome_node::{Features, Identity, IdentityHook, Node};
use std::sync::Arc;

/// Registers the space conversation and the tasks that open spaces.
pub fn register(features: &mut Features) {
    features.add_state(binding::Bindings::default());
    features.add_state(binding::TransferLock::default());
    features.add_state(Keyrings::default());
    features.add_state(Slots::default());
    features.add_protocol(SPACE_PREFIX, responder::accept);
    features.add_holdings(rhizome_node::holdings::SPACE, |node, identity| {
        Box::pin(holdings::list(node, identity))
    });
    features.add_stream(SPACE_STREAM, |_, stream| Box::pin(forwarding::serve(stream)));
    features.add_hook(Hook);
}

struct Hook;

#[async_trait::async_trait]
impl IdentityHook for Hook {
    fn opened(&self, node: &Node, identity: &Arc<Identity>) {
        if !identity.hosted {
            node.tasks().spawn(reconcile::follow_keyring(node.clone(), Arc::clone(identity)));
        }
    }

    async fn control_changed(&self, node: &Node, identity: &Arc<Identity>) {
        node.state::<Slots>().wake(identity.id());
    }

    async fn save_files(&self, node: &Node, replica: IdentityId) {
        let found = node.identities().into_iter().find(|it| it.id() == replica && !it.hosted);
        if let Some(identity) = found {
            unsent_copy::copy_all(node, &identity).await;
        }
    }

    fn space_changed(&self, node: &Node, space: &Arc<Identity>) {
        node.state::<Slots>().wake(space.id());
    }
}

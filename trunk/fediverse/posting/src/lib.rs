//! A Fediverse account as documents in the pod.
//!
//! IO shell: talks to the host, and reads and writes the pod.
//!
//! The pure `plan` compares each document, its sync marker and the host's entry. `sync` performs
//! the steps over a stream that `responder` serves. `docs/format/social-pod.md` has the formats.

mod background;
mod client;
mod commands;
mod document;
mod import;
mod keyring;
mod life_cycle;
mod moving;
mod plan;
mod protocol;
mod responder;
mod store;
mod sync;

use async_trait::async_trait;
use rhizome_api::{ApiError, Secret};
use rhizome_identity::DeviceId;
use rhizome_import::Source;
use rhizome_node::{Features, Identity, IdentityHook, Node};
use std::path::Path;
use std::sync::Arc;

/// Opens a folder or an archive for `social.import`. The arguments are its path, the encoding of
/// its file names, and a folder for temporary files.
pub type OpenSource = fn(&Path, Option<&str>, &Path) -> std::io::Result<Box<dyn Source>>;

/// Registers the stream, the holding, the background sync and the `social.*` methods.
pub fn register(features: &mut Features, open_source: OpenSource) {
    features.add_state(import::SourceOpener(open_source));
    features.add_state(client::Slots::default());
    features.add_stream(protocol::STREAM, |node, stream| Box::pin(responder::serve(node, stream)));
    features.add_holdings(rhizome_api::holding::SOCIAL, |node, identity| {
        Box::pin(background::holdings(node, identity))
    });
    features.add_hook(Hook);
    rhizome_node::add_methods! { features;
        plain SocialEnable => life_cycle::enable;
        stream SocialRestore => life_cycle::restore;
        stream SocialMove => moving::run;
        plain SocialDisable => life_cycle::disable;
        bare SocialStatus => commands::status;
        stream SocialSync => commands::sync_now;
        plain SocialPost => commands::post;
        plain SocialRelate => commands::relate;
        bare SocialLogin => commands::login;
        bare SocialLogout => commands::logout;
        stream SocialImport => import::run;
    }
}

/// Reads bytes as a message and as an account list. This is the entry point for fuzzing.
#[must_use]
pub fn is_input(bytes: &[u8]) -> bool {
    protocol::from_frame::<protocol::Request>(bytes).is_ok()
        || protocol::from_frame::<protocol::Response>(bytes).is_ok()
        || !import::list::parse(bytes, true).0.is_empty()
}

struct Hook;

#[async_trait]
impl IdentityHook for Hook {
    fn opened(&self, node: &Node, identity: &Arc<Identity>) {
        if !identity.hosted {
            node.tasks().spawn(background::run(node.clone(), Arc::clone(identity)));
        }
    }

    async fn control_changed(&self, node: &Node, identity: &Arc<Identity>) {
        if identity.hosted
            && let Err(error) = responder::revoke_removed(node, identity).await
        {
            tracing::warn!(%error, "cannot revoke the Mastodon tokens of removed devices");
        }
    }

    async fn leaving_host(
        &self,
        node: &Node,
        identity: &Arc<Identity>,
        old: DeviceId,
        words: Option<&Secret>,
    ) -> Result<(), ApiError> {
        life_cycle::leave(node, identity, old, words).await.map_err(|mut error| {
            error.message = format!("your Fediverse account has not moved: {}", error.message);
            error
        })
    }
}

//! Connects the fleet to the node.

use crate::mirror::volume_of;
use crate::routing::{Request, server_name};
use crate::{Fleet, lock, unavailable};
use rhizome_api::{ApiError, Problem};
use rhizome_channel::SPACE_PREFIX;
use rhizome_home::IdentityHome;
use rhizome_home::blocking::block_in_place;
use rhizome_net::{Incoming, Link};
use rhizome_node::storage::{Forwarded, Mounted, SharedStorage, TenantChange};
use rhizome_node::{Identity, Node, PodError, limits};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::Ordering;
use tokio::sync::mpsc::WeakSender;

#[async_trait::async_trait]
impl SharedStorage for Fleet {
    fn is_available(&self) -> bool {
        self.signals.is_up.load(Ordering::Relaxed)
    }

    fn mount(&self, node: &Node, home: &IdentityHome) -> Result<Mounted, PodError> {
        block_in_place(|| self.mount_tenant(node, home))
    }

    fn change(
        &self,
        node: &Node,
        home: &IdentityHome,
        change: TenantChange<'_>,
    ) -> Result<IdentityHome, ApiError> {
        tokio::task::block_in_place(|| self.change_tenant(node, home, change)).inspect_err(
            |error| {
                // The write may have taken effect, so every node must read the directory again.
                if error.id == Problem::HOST_STORAGE.id {
                    self.signals.must_refresh.store(true, Ordering::Relaxed);
                    self.signals.unannounced.fetch_add(1, Ordering::Relaxed);
                }
            },
        )
    }

    fn save_notes(&self, tenant: &Identity) -> Result<(), ApiError> {
        let slot = self.slots.of(&tenant.home);
        let saved = block_in_place(|| match &mut *lock(&slot.mount) {
            Some(mount) => mount.save_notes(&tenant.home, Some(tenant)),
            None => Err(io::Error::other("the tenant is closed")),
        });
        saved.map_err(unavailable)
    }

    async fn route(&self, node: &Node, mut incoming: Incoming) -> Option<Incoming> {
        if incoming.name == server_name(&self.id) {
            incoming = self.respond(node, incoming.link).await?;
        }
        let Incoming { name, peer, link, .. } = &incoming;
        let Some(home) = node.by_name(name.strip_prefix(SPACE_PREFIX).unwrap_or(name)) else {
            return Some(incoming);
        };
        // The node will refuse it. Claiming and forwarding both take memory.
        if limits::is_out_of_memory(node) && node.open_in(&home).is_none() {
            return Some(incoming);
        }
        let conversation = Forwarded::Connection(name.clone(), *peer);
        let owner = tokio::select! {
            biased;
            _ = link.closed() => return None,
            owner = self.forward(node, &home, link.remote_addr(), conversation) => owner,
        };
        match owner {
            Ok(None) => return Some(incoming),
            Ok(Some(owner)) => link.splice(&owner).await,
            Err(_) => link.close(1, "host storage is unavailable"),
        }
        None
    }

    async fn forward(
        &self,
        node: &Node,
        home: &IdentityHome,
        from: SocketAddr,
        conversation: Forwarded,
    ) -> Result<Option<Link>, ApiError> {
        // Not a tenant: the operator's own identity, or a new one.
        if volume_of(home).is_err() {
            return Ok(None);
        }
        self.reach_owner(node, home, &Request::Forward(from, conversation)).await.map_err(|error| {
            tracing::warn!(tenant = home.folder_name(), %error, "cannot route a connection");
            unavailable(error)
        })
    }

    async fn relay_linking(
        &self,
        node: &Node,
        from: IpAddr,
        message: &[u8],
        responses: WeakSender<Vec<u8>>,
    ) -> bool {
        self.offer_linking(node, from, message, responses).await.is_some()
    }
}

//! [`SpacePlatform`] for a pod: folders, QUIC, and the recovery features that only a pod has.

use crate::binding::{self, TransferLock};
use crate::client::Connection;
use crate::membership::{Membership, Slots};
use crate::{departed, folder, health, inbox, keyring};
use rhizome_api::binding::Binding;
use rhizome_api::status::Finding;
use rhizome_api::{ApiError, Secret};
use rhizome_block::{Block, Cid};
use rhizome_handlers::files::BlobRef;
use rhizome_handlers::space::{self, Freshness, Peers, Profile, Slot, SpacePlatform, Unsent};
use rhizome_handlers::{BoxFuture, Pending, Platform};
use rhizome_home::addresses_of;
use rhizome_home::blocking::block_in_place;
use rhizome_identity::{ControlLog, DeviceId, DeviceKeys, Genesis, IdentityId, SigningKeys};
use rhizome_node::file_cache::{Exposure, Lease, await_blocks, fetch_files, local_block};
use rhizome_node::timing::Timing;
use rhizome_node::{Identity, Node};
use rhizome_replica::PinSet;
use rhizome_space::contact::Handle;
use rhizome_space::keyring::Entry;
use rhizome_space::proposal::InboxRequest;
use rhizome_space::{Person, Response};
use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

const FOREIGN: &str = "every replica in a pod is an `Identity`";

/// How long fetched blocks stay in the cache at least. The caller reads them at once.
const READ_LEASE: Duration = Duration::from_secs(2);

/// The same for the parts of an upload, which have no manifest yet.
const UPLOAD_LEASE: Duration = Duration::from_mins(10);

/// The platform for the spaces of one of the pod's identities.
#[must_use]
pub fn platform(node: &Node, identity: &Arc<Identity>) -> Arc<dyn SpacePlatform> {
    Arc::new(Pod { node: node.clone(), identity: Arc::clone(identity) })
}

pub(crate) fn into_identity(replica: Arc<dyn Platform>) -> Arc<Identity> {
    (replica as Arc<dyn Any + Send + Sync>).downcast().expect(FOREIGN)
}

fn as_identity(replica: &dyn Platform) -> &Identity {
    (replica as &dyn Any).downcast_ref().expect(FOREIGN)
}

struct Pod {
    node: Node,
    identity: Arc<Identity>,
}

impl Pod {
    fn local(&self, of: &space::Membership) -> Membership {
        Membership::of(&self.node, &self.identity, of.clone())
    }
}

impl SpacePlatform for Pod {
    fn profile(&self) -> Profile {
        Profile {
            sync_timeout: Timing::get().lost_voter,
            accepts_connections: true,
            is_page: false,
        }
    }

    fn identity(&self) -> Arc<dyn Platform> {
        self.identity.clone()
    }

    fn member_name(&self) -> Result<String, ApiError> {
        Ok(self.identity.home.meta()?.name)
    }

    fn entries(&self, freshness: Freshness) -> Result<Arc<[Entry]>, ApiError> {
        match freshness {
            Freshness::Cached => keyring::cached(&self.node, &self.identity),
            Freshness::Current => keyring::read(&self.node, &self.identity),
        }
    }

    fn bindings(&self, freshness: Freshness) -> Result<Arc<[Binding]>, ApiError> {
        match freshness {
            Freshness::Cached => binding::cached(&self.node, &self.identity),
            Freshness::Current => binding::refresh(&self.node, &self.identity),
        }
    }

    fn transfer_lock(&self) -> &space::Lock<()> {
        &self.node.state::<TransferLock>().0
    }

    fn slot(&self, space: IdentityId) -> Arc<Slot> {
        self.node.state::<Slots>().get(self.identity.id(), space).0
    }

    fn open<'a>(&'a self, of: &'a space::Membership) -> Pending<'a, Option<Arc<dyn Platform>>> {
        Box::pin(async { Ok(self.local(of).replica()?.map(|space| space as Arc<dyn Platform>)) })
    }

    fn store<'a>(
        &'a self,
        of: &'a space::Membership,
        entry: &'a Entry,
        genesis: &'a Genesis,
        keys: &'a DeviceKeys,
    ) -> Pending<'a, ()> {
        Box::pin(async { block_in_place(|| self.local(of).write_folder(entry, genesis, keys)) })
    }

    fn close<'a>(&'a self, of: &'a space::Membership, delete: bool) -> Pending<'a, ()> {
        Box::pin(async move { self.local(of).close(delete) })
    }

    fn has_copy(&self, of: &space::Membership) -> bool {
        self.node.home().space(&of.id()).dir().exists() && self.check_role(of).is_ok()
    }

    fn note(&self, of: &space::Membership, name: &str) -> Option<String> {
        let home = self.node.home().space(&of.id());
        // A note that cannot be read still exists.
        let bytes = home.dir().join(name).exists().then(|| home.note(name).unwrap_or_default())?;
        Some(String::from_utf8_lossy_owned(bytes))
    }

    fn write_note<'a>(
        &'a self,
        of: &'a space::Membership,
        name: &'a str,
        text: Option<String>,
    ) -> Pending<'a, ()> {
        Box::pin(async move {
            let home = self.node.home().space(&of.id());
            match text {
                Some(text) => home.write_note(name, text.as_bytes())?,
                None => home.remove_note(name),
            }
            Ok(())
        })
    }

    fn device_keys(&self, replica: &dyn Platform) -> Result<DeviceKeys, ApiError> {
        Ok(as_identity(replica).home.keys()?.device)
    }

    fn take<'a>(&'a self, replica: &'a dyn Platform, log: &'a ControlLog) -> Pending<'a, ()> {
        Box::pin(folder::take(as_identity(replica), log))
    }

    fn unsent<'a>(
        &'a self,
        space: &'a dyn Platform,
        own: BTreeSet<DeviceId>,
    ) -> Pending<'a, Unsent> {
        Box::pin(departed::unsent(as_identity(space), own))
    }

    fn fetch<'a>(&'a self, replica: &'a dyn Platform, cids: &'a [Cid]) -> Pending<'a, ()> {
        let identity = as_identity(replica);
        Box::pin(async move {
            let lease = identity.file_cache().lease(cids);
            await_blocks(identity, cids).await?;
            Lease::drop_after(vec![lease], identity, READ_LEASE);
            Ok(())
        })
    }

    fn block<'a>(&'a self, replica: &'a dyn Platform, cid: Cid) -> Pending<'a, Option<Vec<u8>>> {
        Box::pin(local_block(as_identity(replica), cid))
    }

    fn fetch_files<'a>(
        &'a self,
        replica: &'a dyn Platform,
        files: &'a [BlobRef],
    ) -> Pending<'a, Vec<Cid>> {
        Box::pin(fetch_files(as_identity(replica), files))
    }

    fn lost_files<'a>(
        &'a self,
        replica: &'a dyn Platform,
        files: &'a [BlobRef],
    ) -> Pending<'a, Vec<Cid>> {
        Box::pin(async move {
            let identity = as_identity(replica);
            let exposure = Exposure::of(identity, false).await?;
            let lost = files.iter().filter(|file| exposure.is_lost(file));
            let (roots, mut lost) =
                (block_in_place(|| Vec::from_iter(lost.map(|file| file.link))), Vec::new());
            for roots in roots.chunks(rhizome_block::tree::WINDOW) {
                let pinned =
                    rhizome_node::file_cache::read_from_backups(identity, roots.to_vec()).await;
                lost.extend(roots.iter().filter(|root| !pinned.contains_key(root)));
            }
            Ok(lost)
        })
    }

    fn keep<'a>(&'a self, replica: &'a dyn Platform, blocks: Vec<Block>) -> Pending<'a, ()> {
        let (identity, cids) =
            (as_identity(replica), Vec::from_iter(blocks.iter().map(|it| it.cid)));
        Lease::drop_after(vec![identity.file_cache().lease(&cids)], identity, UPLOAD_LEASE);
        Box::pin(async move { Ok(identity.handle.keep(blocks).await.map(drop)?) })
    }

    fn pin<'a>(&'a self, replica: &'a dyn Platform, set: PinSet) -> Pending<'a, ()> {
        Box::pin(async { Ok(as_identity(replica).handle.pin(set).await.map(drop)?) })
    }

    fn connect<'a>(
        &'a self,
        id: IdentityId,
        credential: &'a SigningKeys,
        peers: &'a Peers,
    ) -> Pending<'a, Box<dyn space::Connection>> {
        Box::pin(async move { Connection::open(&self.node, &id, credential, peers).await })
    }

    fn addresses<'a>(
        &'a self,
        replica: &'a dyn Platform,
        device: DeviceId,
    ) -> Pending<'a, Vec<String>> {
        Box::pin(async move {
            Ok(match device == replica.device() {
                true => self.node.told_addresses(),
                false => addresses_of(&as_identity(replica).home.meta()?, &device),
            })
        })
    }

    fn dial<'a>(&'a self, replica: &'a dyn Platform, peers: Peers) -> Pending<'a, ()> {
        Box::pin(async { folder::add_addresses(as_identity(replica), peers) })
    }

    fn connected(&self, replica: &dyn Platform) -> Vec<DeviceId> {
        as_identity(replica).connections().devices().into_iter().collect()
    }

    fn sponsor<'a>(
        &'a self,
        of: &'a space::Membership,
        person: &'a Person,
        space: &'a dyn Platform,
    ) -> Pending<'a, ()> {
        Box::pin(async { self.local(of).sponsor(person, as_identity(space)).await })
    }

    fn serve_inbox<'a>(
        &'a self,
        space: &'a dyn Platform,
        request: InboxRequest,
    ) -> Pending<'a, Response> {
        Box::pin(inbox::serve(as_identity(space), space.device(), request))
    }

    fn request_handle<'a>(
        &'a self,
        handle: &'a Handle,
        letter: Option<Vec<u8>>,
        bytes_max: usize,
    ) -> Pending<'a, (u16, Vec<u8>)> {
        Box::pin(crate::handle_client::request(handle, letter, bytes_max))
    }

    fn rescue_key(&self, of: &space::Membership, words: &Secret) -> Result<DeviceKeys, ApiError> {
        Ok(self.local(of).rescue_key(words)?.1)
    }

    fn idle(&self, duration: Duration) -> BoxFuture<'_, ()> {
        Box::pin(tokio::time::sleep(duration))
    }

    fn sent_bytes(&self, replica: &dyn Platform) -> u64 {
        health::sent_bytes(as_identity(replica))
    }

    fn announce(&self, of: &space::Membership) -> Result<(), ApiError> {
        rhizome_node::peers::addresses::tell_all(&self.node, &self.local(of).ready()?);
        Ok(())
    }

    fn check_role(&self, of: &space::Membership) -> Result<(), ApiError> {
        self.local(of).check_folder()
    }

    fn prepare<'a>(
        &'a self,
        of: &'a space::Membership,
        candidate: &'a mut Option<DeviceKeys>,
    ) -> Pending<'a, ()> {
        Box::pin(async move {
            let membership = self.local(of);
            membership.discard_unfinished_restore()?;
            membership.replace_copied_key(candidate).await
        })
    }

    fn save_folders<'a>(&'a self, of: &'a space::Membership) -> Pending<'a, ()> {
        Box::pin(async { self.local(of).save_folders().await })
    }

    fn promote_copy<'a>(&'a self, of: &'a space::Membership) -> Pending<'a, ()> {
        Box::pin(async { self.local(of).promote_copy().await })
    }

    fn upkeep<'a>(
        &'a self,
        of: &'a space::Membership,
        person: &'a Person,
        entry: &'a Entry,
    ) -> Pending<'a, ()> {
        Box::pin(async { self.local(of).upkeep(person, entry).await })
    }

    fn follow_voter<'a>(&'a self, of: &'a space::Membership) -> Pending<'a, ()> {
        Box::pin(async { self.local(of).follow_voter().await })
    }

    fn advice<'a>(
        &'a self,
        of: &'a space::Membership,
        space: &'a dyn Platform,
    ) -> Pending<'a, Vec<Finding>> {
        Box::pin(async { self.local(of).advice(as_identity(space)).await })
    }
}

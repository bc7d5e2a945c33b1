//! What spaces need from a pod or a browser.

use super::{Connection, Lock, Membership, Peers, Slot, Unsent};
use crate::files::content::FETCH_TIMEOUT;
use crate::{BoxFuture, Pending, Platform};
use rhizome_api::binding::Binding;
use rhizome_api::status::Finding;
use rhizome_api::{ApiError, Secret};
use rhizome_block::{Block, Cid};
use rhizome_files::BlobRef;
use rhizome_identity::{ControlLog, DeviceId, DeviceKeys, Genesis, IdentityId, SigningKeys};
use rhizome_replica::PinSet;
use rhizome_space::contact::Handle;
use rhizome_space::keyring::Entry;
use rhizome_space::proposal::InboxRequest;
use rhizome_space::{Person, Response};
use std::collections::BTreeSet;
use std::future::{pending, ready};
use std::sync::Arc;
use std::time::Duration;

/// The ways in which platforms differ on purpose.
#[derive(Clone, Copy, Debug)]
pub struct Profile {
    /// How long a request waits for other devices before it continues without them.
    pub sync_timeout: Duration,
    /// Whether other members can connect to this device. If not, its spaces need a cloud peer.
    pub accepts_connections: bool,
    /// Whether the program starts on every visit, so that requests arrive before its connections.
    pub is_page: bool,
}

/// Whether a read of the keyring may use a cache.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Freshness {
    /// The result may lack what other devices wrote a moment ago.
    Cached,
    /// The result is current, and replaces the cache.
    Current,
}

/// One identity on this device, with the storage and the network for its spaces.
///
/// A `replica` argument is the identity's or that of one of its spaces. Methods with a default are
/// for features that only one platform has.
pub trait SpacePlatform: Send + Sync {
    /// How this platform behaves.
    fn profile(&self) -> Profile;

    /// The replica of the member's own identity.
    fn identity(&self) -> Arc<dyn Platform>;

    /// The name of a new member who gives none.
    fn member_name(&self) -> Result<String, ApiError>;

    /// The entries of the keyring.
    fn entries(&self, freshness: Freshness) -> Result<Arc<[Entry]>, ApiError>;

    /// The bindings of the keyring.
    fn bindings(&self, freshness: Freshness) -> Result<Arc<[Binding]>, ApiError>;

    /// Held while a binding changes: two merges of the same text would insert its changes twice.
    fn transfer_lock(&self) -> &Lock<()>;

    /// The state of one membership in memory. Returns the same slot on every call.
    fn slot(&self, space: IdentityId) -> Arc<Slot>;

    /// Opens the replica of a space. Returns `None` if this device has none.
    fn open<'a>(&'a self, of: &'a Membership) -> Pending<'a, Option<Arc<dyn Platform>>>;

    /// Stores a replica with these device keys. Existing documents are kept.
    fn store<'a>(
        &'a self,
        of: &'a Membership,
        entry: &'a Entry,
        genesis: &'a Genesis,
        keys: &'a DeviceKeys,
    ) -> Pending<'a, ()>;

    /// Closes the replica of a space, and deletes it if `delete` is set.
    fn close<'a>(&'a self, of: &'a Membership, delete: bool) -> Pending<'a, ()>;

    /// Whether this identity has a copy of the space here, open or not.
    fn has_copy(&self, of: &Membership) -> bool;

    /// One of the [`NOTES`](super::NOTES) that are stored with the copy of a space.
    fn note(&self, of: &Membership, name: &str) -> Option<String>;

    /// Stores or removes such a note.
    fn write_note<'a>(
        &'a self,
        of: &'a Membership,
        name: &'a str,
        text: Option<String>,
    ) -> Pending<'a, ()>;

    /// This device's keys in a replica.
    fn device_keys(&self, replica: &dyn Platform) -> Result<DeviceKeys, ApiError>;

    /// Gives a replica all records of `log`, which after a reform may branch off anywhere.
    fn take<'a>(&'a self, replica: &'a dyn Platform, log: &'a ControlLog) -> Pending<'a, ()>;

    /// What only this device and the member's `own` other devices have.
    fn unsent<'a>(
        &'a self,
        space: &'a dyn Platform,
        own: BTreeSet<DeviceId>,
    ) -> Pending<'a, Unsent>;

    /// Asks other devices for the encrypted blocks that a replica lacks, and waits for them.
    fn fetch<'a>(&'a self, replica: &'a dyn Platform, cids: &'a [Cid]) -> Pending<'a, ()>;

    /// An encrypted block that is stored here or was just fetched.
    fn block<'a>(&'a self, replica: &'a dyn Platform, cid: Cid) -> Pending<'a, Option<Vec<u8>>>;

    /// Fetches files, and returns the first block of each that is unavailable. By default only
    /// that block is fetched, because a browser could not store the others.
    fn fetch_files<'a>(
        &'a self,
        replica: &'a dyn Platform,
        files: &'a [BlobRef],
    ) -> Pending<'a, Vec<Cid>> {
        Box::pin(async move {
            let mut unavailable = Vec::new();
            for file in files {
                let cids = [file.link];
                if self.block(replica, file.link).await?.is_some() {
                    continue;
                }
                replica.timeout(FETCH_TIMEOUT, self.fetch(replica, &cids)).await.transpose()?;
                if self.block(replica, file.link).await?.is_none() {
                    unavailable.push(file.link);
                }
            }
            Ok(unavailable)
        })
    }

    /// The first block of each of these files that is known to be on no device.
    fn lost_files<'a>(
        &'a self,
        _replica: &'a dyn Platform,
        _files: &'a [BlobRef],
    ) -> Pending<'a, Vec<Cid>> {
        Box::pin(ready(Ok(Vec::new())))
    }

    /// Stores encrypted blocks.
    fn keep<'a>(&'a self, replica: &'a dyn Platform, blocks: Vec<Block>) -> Pending<'a, ()>;

    /// Pins stored blocks, so that they replicate.
    fn pin<'a>(&'a self, replica: &'a dyn Platform, set: PinSet) -> Pending<'a, ()>;

    /// Connects to whichever of `peers` answers first for the space or identity `id`.
    fn connect<'a>(
        &'a self,
        id: IdentityId,
        credential: &'a SigningKeys,
        peers: &'a Peers,
    ) -> Pending<'a, Box<dyn Connection>>;

    /// The known addresses of one of a replica's devices, which may be this one.
    fn addresses<'a>(
        &'a self,
        replica: &'a dyn Platform,
        device: DeviceId,
    ) -> Pending<'a, Vec<String>>;

    /// Adds addresses to a replica, and has it dial the devices that are not connected.
    fn dial<'a>(&'a self, replica: &'a dyn Platform, peers: Peers) -> Pending<'a, ()>;

    /// The devices to which a replica is connected.
    fn connected(&self, replica: &dyn Platform) -> Vec<DeviceId>;

    /// Has one of the person's cloud peers host a space, unless one does.
    fn sponsor<'a>(
        &'a self,
        of: &'a Membership,
        person: &'a Person,
        space: &'a dyn Platform,
    ) -> Pending<'a, ()>;

    /// Handles a request for the proposal inbox of a space whose voter is this device.
    fn serve_inbox<'a>(
        &'a self,
        space: &'a dyn Platform,
        request: InboxRequest,
    ) -> Pending<'a, Response>;

    /// Sends a GET to a handle's URL, or a POST of `letter`, and follows no redirect. Returns the
    /// status and the body, which may be cut off after `bytes_max`.
    fn request_handle<'a>(
        &'a self,
        handle: &'a Handle,
        letter: Option<Vec<u8>>,
        bytes_max: usize,
    ) -> Pending<'a, (u16, Vec<u8>)>;

    /// The rescue key of a membership, given the words of the recovery kit.
    fn rescue_key(&self, of: &Membership, words: &Secret) -> Result<DeviceKeys, ApiError>;

    /// Sleeps in a background task, without keeping the program alive.
    fn idle(&self, duration: Duration) -> BoxFuture<'_, ()>;

    /// Resolves once a replica's earlier writes are durable, if its writes do not wait for that.
    fn flush<'a>(&'a self, _replica: &'a dyn Platform) -> Pending<'a, ()> {
        done()
    }

    /// Resolves once it is known that waiting for a replica's peers is in vain.
    fn offline<'a>(&'a self, _replica: &'a dyn Platform) -> BoxFuture<'a, ()> {
        Box::pin(pending())
    }

    /// The bytes that a replica has uploaded, if the transport reports them.
    fn sent_bytes(&self, _replica: &dyn Platform) -> u64 {
        0
    }

    /// Tells a space's connected devices the addresses of the others.
    fn announce(&self, _of: &Membership) -> Result<(), ApiError> {
        Ok(())
    }

    /// Refuses a space that this program already serves in another role.
    fn check_role(&self, _of: &Membership) -> Result<(), ApiError> {
        Ok(())
    }

    /// Prepares the storage of a space for a reconciliation. `candidate` keeps new device keys
    /// between attempts to enroll them.
    fn prepare<'a>(
        &'a self,
        _of: &'a Membership,
        _candidate: &'a mut Option<DeviceKeys>,
    ) -> Pending<'a, ()> {
        done()
    }

    /// Saves a space's synced directories before the member leaves. Fails if files that the other
    /// members could still receive stay unsaved.
    fn save_folders<'a>(&'a self, _of: &'a Membership) -> Pending<'a, ()> {
        done()
    }

    /// Makes a copy from a backup writable once this device is enrolled.
    fn promote_copy<'a>(&'a self, _of: &'a Membership) -> Pending<'a, ()> {
        done()
    }

    /// The platform's own upkeep of an enrolled device, after each reconciliation.
    fn upkeep<'a>(
        &'a self,
        _of: &'a Membership,
        _person: &'a Person,
        _entry: &'a Entry,
    ) -> Pending<'a, ()> {
        done()
    }

    /// Adopts a successor of an unreachable voter. Fails if there are candidates to try again.
    fn follow_voter<'a>(&'a self, _of: &'a Membership) -> Pending<'a, ()> {
        done()
    }

    /// What keeps a space from working, each with its remedy.
    fn advice<'a>(
        &'a self,
        _of: &'a Membership,
        _space: &'a dyn Platform,
    ) -> Pending<'a, Vec<Finding>> {
        done()
    }
}

fn done<T: Default + Send + 'static>() -> Pending<'static, T> {
    Box::pin(ready(Ok(T::default())))
}

//! Creates, opens and deletes this device's replica of a space.

use crate::membership::Membership;
use rhizome_api::{ApiError, Problem};
use rhizome_handlers::space::Peers;
use rhizome_home::blocking::block_in_place;
use rhizome_home::earlier_keys::EARLIER_NOTE;
use rhizome_home::{IdentityHome, IdentityMeta};
use rhizome_identity::{ControlLog, DeviceKeys, Genesis, KeyFile};
use rhizome_node::Identity;
use rhizome_node::identity::control::take_copied_records;
use rhizome_space::keyring::Entry;
use serde_json::{Value, json};
use std::sync::Arc;

const CLAIM_NOTE: &str = "membership";

/// The identity that uses a folder, with a copy of its keyring entry. A stolen device can
/// overwrite the keyring, but not this copy of the rescue key.
pub(crate) struct Claim {
    pub(crate) identity: String,
    pub(crate) entry: Entry,
}

impl Claim {
    pub(crate) fn read(home: &IdentityHome) -> Option<Self> {
        let note: Value = serde_json::from_slice(&home.note(CLAIM_NOTE)?).ok()?;
        let entry = Entry::from_json(note["entry"].clone())?;
        Some(Self { identity: note["identity"].as_str()?.to_owned(), entry })
    }
}

impl Membership {
    pub(crate) fn home(&self) -> IdentityHome {
        self.node.home().space(&self.id())
    }

    /// Opens the replica. Returns `None` if this device has none yet.
    pub(crate) fn replica(&self) -> Result<Option<Arc<Identity>>, ApiError> {
        let is_open = |space: &Arc<Identity>| !space.handle.is_closed();
        if let Some(space) = self.folder.replica().filter(is_open) {
            return Ok(Some(space));
        }
        block_in_place(|| {
            let Some(locked) = self.folder.lock_unless_closing() else {
                let message = "the space is closing on this device; try again";
                return Err(ApiError::new(Problem::ABORTED, message));
            };
            let home = self.home();
            self.check_folder()?;
            if home.genesis().is_err() && !home.store_dir().exists() {
                return Ok(None);
            }
            self.node.admit(&home)?;
            let space = self.node.open(&home)?;
            locked.set_replica(&space);
            Ok(Some(space))
        })
    }

    /// Refuses a space that this pod already serves in another role: it has one key per space.
    pub(crate) fn check_folder(&self) -> Result<(), ApiError> {
        let member = self.find_entry()?.map(|entry| entry.member());
        let is_foreign = |claim: Claim| {
            claim.identity != self.identity.id().to_string() && Some(claim.entry.member()) != member
        };
        let message = if self.node.home().identity(&self.id()).dir().exists() {
            "this pod hosts the space, so it cannot also be a member's device"
        } else if Claim::read(&self.home()).is_some_and(is_foreign) {
            "another identity on this pod is already in the space"
        } else {
            return Ok(());
        };
        Err(ApiError::new(Problem::EXISTS, message).hint("use another pod: rhizome --dir FOLDER"))
    }

    pub(crate) fn write_folder(
        &self,
        entry: &Entry,
        genesis: &Genesis,
        keys: &DeviceKeys,
    ) -> Result<(), ApiError> {
        let (locked, home) = (self.folder.lock(), self.home());
        self.check_folder()?;
        let file = KeyFile { device: keys.clone(), kit: None };
        if home.genesis().is_err() {
            self.node.clear_space_index(&self.id())?;
            self.node.home().create_space(genesis, &file, &IdentityMeta::default())?;
        }
        let earlier = home.keys()?.device;
        if earlier.device_id() != keys.device_id() {
            locked.closing(|| self.node.close_space(self.id()))?;
            self.node.clear_space_index(&self.id())?;
            // With the earlier keys, the user can restore unsent changes from quarantine.
            home.write_note(EARLIER_NOTE, &*earlier.to_bytes())?;
            home.write_keys(&file)?;
        }
        match Claim::read(&home) {
            Some(claim) if claim.entry.member() == entry.member() => Ok(()),
            _ => self.claim(entry),
        }
    }

    pub(crate) fn claim(&self, entry: &Entry) -> Result<(), ApiError> {
        let note = json!({ "identity": self.identity.id().to_string(), "entry": entry });
        Ok(self.home().write_note(CLAIM_NOTE, note.to_string().as_bytes())?)
    }

    /// Closes the replica, and deletes it if `delete` is set. Another identity's is left alone.
    pub(crate) fn close(&self, delete: bool) -> Result<(), ApiError> {
        block_in_place(|| {
            let locked = self.folder.lock();
            if self.check_folder().is_err() || !self.home().dir().exists() {
                return Ok(());
            }
            locked.closing(|| self.node.close_space(self.id()))?;
            if delete {
                self.node.clear_space_index(&self.id())?;
                self.home().delete()?;
            }
            Ok(())
        })
    }
}

/// Gives a replica all records of `log`, which after a reform may branch off anywhere.
pub(crate) async fn take(space: &Identity, log: &ControlLog) -> Result<(), ApiError> {
    let records: Vec<_> = log.chain_from(1).iter().map(|it| it.to_bytes().into()).collect();
    take_copied_records(space, &records).await
}

/// Adds to the addresses that a replica knows, and wakes its dialer.
pub(crate) fn add_addresses(space: &Identity, peers: Peers) -> Result<(), ApiError> {
    if !peers.is_empty() {
        space.home.change_meta(|meta| {
            for (peer, mut addresses) in peers {
                let known = meta.addresses.entry(peer.to_string()).or_default();
                addresses.retain(|address| !known.contains(address));
                known.extend(addresses);
            }
        })?;
    }
    space.wake.notify_one();
    Ok(())
}

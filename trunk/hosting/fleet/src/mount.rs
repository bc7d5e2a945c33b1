//! The life cycle of a tenant's cache: mounted while it is open, then stamped, then evicted.

use crate::entry::Usage;
use crate::mirror::volume_of;
use crate::notes::Notes;
use crate::ownership::{Owner, Slot};
use crate::{Fleet, directory, lock, log_failure};
use rhizome_bucket::{LocalCache, ObjectDisk, Volume, decode, encode};
use rhizome_home::IdentityHome;
use rhizome_node::hosted::was_damaged;
use rhizome_node::identity::{Handover, OpenIdentityError};
use rhizome_node::order::RESTORED_NOTE;
use rhizome_node::storage::Mounted;
use rhizome_node::{Identity, Node, PodError};
use rhizome_store::{Mark, StoreFolder, sync_folder};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

/// Exists while the cache is closed and complete.
pub(crate) const STAMP_NOTE: &str = "cache-stamp";

/// No store reaches this mark, so a store that is expected to counts as incomplete.
const UNREACHABLE: Mark = Mark { generation: u32::MAX, segment: u32::MAX, offset: u64::MAX };

pub(crate) struct Mount {
    pub disk: Arc<ObjectDisk>,
    /// The notes in the volume.
    saved: Notes,
    /// The directory's rollback when the volume was mounted.
    rollback: Option<String>,
    /// The usage in the directory.
    pub reported: Usage,
}

/// A tenant's part of the node's cache of block packs.
pub(crate) fn pack_folder(home: &IdentityHome) -> PathBuf {
    home.dir().join("pack-cache")
}

/// Tells the quota how much is in the bucket only. Not synced, because every mount writes it.
fn note_pack_bytes(home: &IdentityHome, bytes: u64) -> io::Result<()> {
    let path = home.dir().join(IdentityHome::PACK_BYTES_NOTE);
    fs::write(path.with_extension("new"), bytes.to_string())?;
    fs::rename(path.with_extension("new"), path)
}

impl Fleet {
    pub(crate) fn mount_tenant(
        &self,
        node: &Node,
        home: &IdentityHome,
    ) -> Result<Mounted, PodError> {
        let slot = self.slots.of(home);
        let mut mounted = lock(&slot.mount);
        let id = home.genesis()?.identity_id();
        // Fails while an earlier instance of the tenant is still closing.
        let folder = StoreFolder::open(&home.store_dir()).map_err(OpenIdentityError::from)?;
        let mount = match mounted.take().filter(|mount| !mount.disk.volume().is_stopped()) {
            Some(mount) => mount,
            None => {
                let Owner::This(volume) = self.locate(home).map_err(PodError::Storage)? else {
                    return Err(PodError::OnOtherNode);
                };
                let mount = Mount::open(self, home, &folder, volume).map_err(PodError::Storage)?;
                if !mount.disk.is_reused() {
                    node.forget_rows(&id)?;
                    home.change_meta(|meta| meta.checked_ms = None)?;
                }
                mount
            }
        };
        let mount = mounted.insert(mount);
        let mut whole = Mark::default();
        if mount.saved.rollback != mount.rollback {
            // An index would vouch for the end of the segments.
            node.forget_rows(&id)?;
            home.write_note(RESTORED_NOTE, &[])?;
            whole = UNREACHABLE;
        }
        let missing_tail = mount.saved.missing_tail.as_ref().map(|row| row.to_vec());
        Ok(Mounted {
            disk: Arc::clone(&mount.disk) as _,
            handover: Handover { whole, missing_tail },
        })
    }
}

impl Mount {
    fn open(
        fleet: &Fleet,
        home: &IdentityHome,
        folder: &StoreFolder,
        volume: Arc<Volume>,
    ) -> io::Result<Self> {
        let entry = directory::read(&fleet.bucket, &home.folder_name())?;
        let mirrored = volume_of(home)?;
        let copy = entry.live().filter(|copy| copy.volume == mirrored);
        let reported =
            copy.ok_or_else(|| io::Error::other("the tenant was removed"))?.usage.clone();
        let stamp = home.note(STAMP_NOTE);
        if stamp.is_some() {
            fs::remove_file(home.dir().join(STAMP_NOTE))?;
            sync_folder(home.dir())?;
        }
        let stamp = stamp.and_then(|bytes| decode(&bytes).ok());
        let tenant = home.clone();
        let local = LocalCache {
            journal: Arc::new(folder.segments_disk()?),
            packs: Arc::clone(&fleet.pack_cache),
            pack_folder: pack_folder(home),
            on_resize: Box::new(move |bytes| {
                log_failure("record a tenant's size", note_pack_bytes(&tenant, bytes));
            }),
        };
        let disk = Arc::new(ObjectDisk::open(volume, local, stamp)?);
        let saved = Notes::read(&*disk)?;
        if !disk.is_reused() {
            home.remove_note(RESTORED_NOTE);
            saved.write_files(home)?;
        }
        home.remove_note(IdentityHome::STORED_BYTES_NOTE);
        Ok(Self { disk, saved, rollback: mirrored.rollback, reported })
    }

    /// Writes the notes if they changed. Only an open tenant has an index to read.
    pub(crate) fn save_notes(
        &mut self,
        home: &IdentityHome,
        open: Option<&Identity>,
    ) -> io::Result<()> {
        let mut notes = self.saved.clone();
        notes.read_files(home)?;
        if let Some(tenant) = open.filter(|tenant| !tenant.is_closed()) {
            notes.read_index(tenant)?;
            notes.rollback.clone_from(&self.rollback);
        }
        if notes != self.saved {
            notes.write(&*self.disk)?;
            self.saved = notes;
        }
        Ok(())
    }

    pub(crate) fn close(mut self, home: &IdentityHome) {
        let is_damaged = || home.meta().is_err() || was_damaged(home);
        if self.disk.volume().is_stopped() {
            return;
        }
        let stamp = self.save_notes(home, None).and_then(|()| self.disk.close());
        if let Some(stamp) = log_failure("close a tenant's cache", stamp).filter(|_| !is_damaged())
        {
            let written = home.write_note(STAMP_NOTE, &encode(&stamp));
            log_failure("stamp a tenant's cache", written.map_err(io::Error::other));
        }
    }
}

impl Slot {
    pub(crate) fn unmount(&self, fleet: &Fleet) {
        if let Some(mut mount) = lock(&self.mount).take() {
            // Other nodes learn of damage from this report.
            if was_damaged(&self.home) {
                log_failure("report a tenant", fleet.report_usage(&self.home, &mut mount, None));
            }
            mount.close(&self.home);
        }
    }

    /// Disconnects the devices of a tenant whose claim has ended. They redial and find the owner.
    pub(crate) fn close_if_stopped(&self, node: &Node) -> io::Result<()> {
        let is_stopped =
            || lock(&self.mount).as_ref().is_some_and(|it| it.disk.volume().is_stopped());
        if !is_stopped() {
            return Ok(());
        }
        let open = node.open_in(&self.home);
        let stale = open.filter(|_| is_stopped()).map(|open| (open.id(), Arc::downgrade(&open)));
        let Some((id, stale)) = stale else { return Ok(()) };
        tracing::warn!(tenant = self.home.folder_name(), "closing a tenant: its claim has ended");
        node.close_if(id, |open| stale.ptr_eq(&Arc::downgrade(open))).map_err(io::Error::other)
    }

    /// Records what the directory reports, unless the tenant is mounted here.
    pub(crate) fn note_usage(&self, usage: &Usage) -> io::Result<()> {
        let Some(_unmounted) = self.mount.try_lock().ok().filter(|mount| mount.is_none()) else {
            return Ok(());
        };
        for (name, bytes) in &usage.notes {
            if self.home.note(name).as_ref() != Some(bytes) {
                self.home.write_note(name, bytes).map_err(io::Error::other)?;
            }
        }
        self.write_size(usage.bytes)
    }

    /// Deletes the cached segments and their index rows, if they are invalid or unused for `age`.
    pub(crate) fn evict(&self, node: &Node, age: Duration) -> io::Result<()> {
        let Ok(mount) = self.mount.try_lock() else { return Ok(()) };
        let segments = self.home.store_dir().join("segments");
        let stamped = fs::metadata(self.home.dir().join(STAMP_NOTE)).and_then(|it| it.modified());
        let is_recent = stamped.is_ok_and(|at| at.elapsed().unwrap_or_default() < age);
        if mount.is_some() || is_recent || !segments.exists() {
            return Ok(());
        }
        self.write_size(self.home.stored_bytes())?;
        self.home.remove_note(STAMP_NOTE);
        // Its timers would make this node open a tenant that may have moved.
        self.home.remove_note("collection.json");
        self.forget_rows(node)?;
        fs::remove_dir_all(segments)
    }

    /// Ends the claim and deletes the folder.
    pub(crate) fn discard(&self, node: &Node) -> io::Result<()> {
        let (mut mount, mut claim) = (lock(&self.mount), lock(&self.claim));
        claim.take().inspect(|volume| volume.stop());
        *mount = None;
        if self.home.store_dir().join("segments").exists() {
            log_failure("delete a tenant's index rows", self.forget_rows(node));
        }
        self.home.delete().map_err(io::Error::other)
    }

    fn forget_rows(&self, node: &Node) -> io::Result<()> {
        let id = self.home.genesis().map_err(io::Error::other)?.identity_id();
        node.forget_rows(&id).map_err(io::Error::other)
    }

    fn write_size(&self, bytes: u64) -> io::Result<()> {
        fs::write(self.home.dir().join(IdentityHome::STORED_BYTES_NOTE), bytes.to_string())
    }
}

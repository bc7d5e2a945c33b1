//! Keeps this node's tenant folders equal to the bucket's directory.
//!
//! The TLS handshake needs a tenant's key without a request, and the rest of the host reads
//! folders. A mirrored folder is disposable.

use crate::Fleet;
use crate::entry::{Entry, TenantCopy, VolumeRef};
use crate::ownership::Slot;
use rhizome_bucket::{Listed, decode, encode};
use rhizome_home::{Home, IdentityHome, IdentityMeta, clock};
use rhizome_identity::KeyFile;
use rhizome_node::Node;
use rhizome_store::{create_private_folder, write_private};
use std::collections::BTreeMap;
use std::{fs, io};

/// Marks a folder as a mirror, and names its volume.
pub(crate) const VOLUME_NOTE: &str = "volume";

/// Holds tenant folders that may be more than a cache, for the operator to delete.
pub(crate) const UNUSED_FOLDER: &str = "unused-tenants";

/// `None` before the node has started.
type Running<'a> = Option<(&'a Fleet, &'a Node)>;

pub(crate) struct Mirror {
    home: Home,
    entries: BTreeMap<String, Mirrored>,
}

#[derive(Default)]
struct Mirrored {
    is_listed: bool,
    revision: u64,
    tag: Option<String>,
    /// The local folders, by their time of removal.
    folders: Vec<Option<u64>>,
}

impl Mirror {
    /// Finds the mirrored folders, and sets aside those from before a migration.
    pub(crate) fn scan(home: &Home) -> io::Result<Self> {
        let mut entries = BTreeMap::<String, Mirrored>::new();
        for folder in tenant_folders(home)? {
            if folder.note(VOLUME_NOTE).is_some() {
                entries.entry(entry_name(&folder)).or_default().folders.push(folder.removed_ms());
            } else if folder.meta().is_ok() {
                set_aside(home, &folder)?;
            }
        }
        Ok(Self { home: home.clone(), entries })
    }

    /// Sets aside the tenants that the bucket does not know, as after a rollback.
    pub(crate) fn set_aside_unlisted(&mut self) -> io::Result<()> {
        for (name, unlisted) in self.entries.extract_if(.., |_, known| !known.is_listed) {
            tracing::warn!(
                tenant = name,
                "tenant is not in the bucket; moving it to unused-tenants/"
            );
            for removed_ms in unlisted.folders {
                set_aside(&self.home, &self.home.tenant(&name, removed_ms))?;
            }
        }
        Ok(())
    }

    /// Records that the bucket has an entry, even if it is unreadable.
    pub(crate) fn set_listed(&mut self, name: &str) {
        self.entries.entry(name.to_owned()).or_default().is_listed = true;
    }

    pub(crate) fn is_current(&self, object: &Listed) -> bool {
        object.tag.is_some()
            && self.entries.get(&object.name).is_some_and(|it| it.tag == object.tag)
    }

    pub(crate) fn set_current(&mut self, object: &Listed) {
        self.entries.entry(object.name.clone()).or_default().tag.clone_from(&object.tag);
    }

    /// Makes an identity's folders match its entry, unless a later revision was applied.
    pub(crate) fn apply(
        &mut self,
        running: Running<'_>,
        name: &str,
        entry: &Entry,
    ) -> io::Result<()> {
        let known = self.entries.entry(name.to_owned()).or_default();
        if entry.revision < known.revision {
            return Ok(());
        }
        known.revision = entry.revision;
        for removed_ms in known.folders.clone() {
            let folder = self.home.tenant(name, removed_ms);
            let volume = volume_of(&folder).ok().filter(|_| folder.check_files().is_ok());
            let is_of = |it: &TenantCopy| {
                it.removed_ms == removed_ms && volume.as_ref() == Some(&it.volume)
            };
            if !entry.copies.iter().any(is_of) {
                let is_rolled_back = |it: &TenantCopy| {
                    volume.as_ref().is_some_and(|own| {
                        own.id == it.volume.id && own.rollback != it.volume.rollback
                    })
                };
                // After a rollback, a cache can be the only copy of the latest writes.
                let may_be_newer = entry.copies.iter().any(is_rolled_back)
                    && folder.store_dir().join("segments").exists();
                match running {
                    None if may_be_newer => set_aside(&self.home, &folder)?,
                    _ => uninstall(running, &folder)?,
                }
                known.folders.retain(|other| *other != removed_ms);
            }
        }
        for copy in &entry.copies {
            let folder = self.home.tenant(name, copy.removed_ms);
            if !known.folders.contains(&copy.removed_ms) {
                install(&self.home, &folder, copy)?;
                known.folders.push(copy.removed_ms);
            }
            update(running, &folder, copy)?;
        }
        Ok(())
    }
}

/// The folders of current and removed tenants, including those whose `meta.json` is unreadable.
pub(crate) fn tenant_folders(home: &Home) -> io::Result<Vec<IdentityHome>> {
    let mut folders = home.identities().map_err(io::Error::other)?;
    folders.retain(|folder| folder.meta().map_or(true, |meta| meta.hosted));
    folders.extend(home.removed().map_err(io::Error::other)?);
    Ok(folders)
}

pub(crate) fn entry_name(folder: &IdentityHome) -> String {
    folder.folder_name().split('-').next().unwrap_or_default().to_owned()
}

pub(crate) fn volume_of(folder: &IdentityHome) -> io::Result<VolumeRef> {
    decode(&fs::read(folder.dir().join(VOLUME_NOTE))?)
}

fn set_aside(home: &Home, folder: &IdentityHome) -> io::Result<()> {
    let unused = home.dir().join(UNUSED_FOLDER);
    create_private_folder(&unused)?;
    let target = unused.join(folder.folder_name());
    let dated = || target.with_extension(clock::now_ms().to_string());
    fs::rename(folder.dir(), if target.exists() { dated() } else { target.clone() })
}

pub(crate) fn install(home: &Home, folder: &IdentityHome, copy: &TenantCopy) -> io::Result<()> {
    let mut meta = IdentityMeta::default();
    copy.update(&mut meta);
    home.install(folder, &meta, &|draft| {
        fs::write(draft.join("genesis"), &copy.genesis)?;
        copy.sponsor.iter().try_for_each(|name| fs::write(draft.join("sponsor"), name))?;
        write_private(&draft.join("keys"), &copy.keys)?;
        write_private(&draft.join(VOLUME_NOTE), &encode(&copy.volume))
    })
}

fn uninstall(running: Running<'_>, folder: &IdentityHome) -> io::Result<()> {
    let Some((fleet, node)) = running.filter(|_| folder.removed_ms().is_none()) else {
        return folder.delete().map_err(io::Error::other);
    };
    node.expel(folder);
    close(node, folder)?;
    fleet.pack_cache.clear(&crate::mount::pack_folder(folder));
    fleet.slots.of(folder).discard(node)?;
    // A connection that arrived before `expel` may have opened it again.
    close(node, folder)
}

fn update(running: Running<'_>, folder: &IdentityHome, copy: &TenantCopy) -> io::Result<()> {
    let has_new_terms = folder.meta().map_err(io::Error::other)?.tenancy != copy.tenancy;
    folder.change_meta(|meta| copy.update(meta)).map_err(io::Error::other)?;
    let has_new_keys = folder.note("keys").as_ref() != Some(&*copy.keys);
    if has_new_keys {
        let (keys, _) = KeyFile::from_bytes(&copy.keys).map_err(io::Error::other)?;
        folder.write_keys(&keys).map_err(io::Error::other)?;
    }
    let slot = running.and_then(|(fleet, _)| fleet.slots.find(folder));
    slot.unwrap_or_else(|| Slot::new(folder)).note_usage(&copy.usage)?;
    if copy.removed_ms.is_some() {
        return Ok(());
    }
    let sponsor = folder.sponsor().filter(|sponsor| volume_of(sponsor).is_ok());
    if let Some(sponsor) = sponsor.filter(|sponsor| !sponsor.has_sponsored(folder)) {
        folder.set_sponsor(&sponsor).map_err(io::Error::other)?;
    }
    let Some((_, node)) = running else { return Ok(()) };
    node.admit(folder).map_err(io::Error::other)?;
    if has_new_terms || has_new_keys {
        folder.sponsored().iter().chain([folder]).try_for_each(|one| close(node, one))?;
    }
    Ok(())
}

fn close(node: &Node, folder: &IdentityHome) -> io::Result<()> {
    let id = node.open_in(folder).map(|open| open.id());
    id.map_or(Ok(()), |id| node.close_if(id, |_| true)).map_err(io::Error::other)
}

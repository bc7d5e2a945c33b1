//! The engine's [`Store`] on a simulated device. It uses every freedom that the trait allows.

use crate::network::{Replica, Write};
use crate::oracle::show;
use crate::world::{Call, Handle, World, crash, trace};
use rhizome_block::{Cid, Codec};
use rhizome_files::{BlobRef, Digest, ExpiredVersion, RelPath, Version, VersionId};
use rhizome_folder::{Change, Lookup, Pause, Status, Store, StoreError, Update};
use std::cell::RefMut;
use std::collections::BTreeSet;
use std::io::{Cursor, Read};

impl Handle<'_> {
    fn replica(&self, call: Call) -> Result<RefMut<'_, Replica>, StoreError> {
        Ok(RefMut::map(self.pod(call)?, |world| &mut world.network.replicas[self.device]))
    }

    fn pod(&self, call: Call) -> Result<RefMut<'_, World>, StoreError> {
        self.enter(call).map_err(|why| StoreError::Unavailable(why.to_owned()))
    }
}

fn link(version: &Version) -> Cid {
    version.content.as_ref().expect("the store is not asked for empty contents").link
}

impl Store for Handle<'_> {
    fn status(&mut self) -> Result<Status, StoreError> {
        let world = self.pod(Call::Read)?;
        if world.devices[self.device].incomplete {
            return Ok(Status::Paused(Pause::Incomplete));
        }
        Ok(Status::Ready)
    }

    fn is_behind(&mut self) -> Result<bool, StoreError> {
        Ok(self.world.borrow().network.replicas[self.device].is_behind)
    }

    fn current(&mut self, visit: &mut dyn FnMut(Update)) -> Result<(), StoreError> {
        let mut replica = self.replica(Call::Read)?;
        replica.changed = Some(BTreeSet::new());
        replica.current().for_each(|version| visit(Update::Version(Box::new(version.clone()))));
        Ok(())
    }

    fn ended(&mut self, visit: &mut dyn FnMut(Version)) -> Result<(), StoreError> {
        let replica = self.replica(Call::Read)?;
        replica.versions().filter(|version| !version.is_current()).cloned().for_each(visit);
        Ok(())
    }

    fn expired(&mut self, visit: &mut dyn FnMut(ExpiredVersion)) -> Result<(), StoreError> {
        // Part of the read that `ended` began, so it is no further opportunity for a fault.
        let world = self.world.borrow();
        world.network.replicas[self.device].expired.iter().copied().for_each(visit);
        Ok(())
    }

    fn changes(&mut self) -> Result<Option<Vec<Update>>, StoreError> {
        let world = &mut *self.pod(Call::Read)?;
        let replica = &mut world.network.replicas[self.device];
        if world.rng.one_in(30) && world.plan.loses_track {
            replica.changed = None;
        }
        let Some(changed) = replica.changed.as_mut().map(std::mem::take) else { return Ok(None) };
        let updates = changed.into_iter().map(|id| match replica.lookup(id) {
            Lookup::Found(version) if version.is_current() || world.rng.one_in(2) => {
                Update::Version(version)
            }
            _ => Update::Gone(id),
        });
        let mut updates: Vec<_> = updates.collect();
        world.rng.shuffle(&mut updates);
        Ok(Some(updates))
    }

    fn lookup(&mut self, id: VersionId) -> Result<Lookup, StoreError> {
        Ok(self.replica(Call::Read)?.lookup(id))
    }

    fn has_content(&mut self, version: &Version) -> Result<bool, StoreError> {
        Ok(self.replica(Call::Read)?.contents.contains_key(&link(version)))
    }

    fn read(&mut self, version: &Version) -> Result<Box<dyn Read + '_>, StoreError> {
        match self.replica(Call::Read)?.contents.get(&link(version)) {
            Some(contents) => Ok(Box::new(Cursor::new(contents.clone()))),
            None => Err(StoreError::Content("a block is missing".to_owned())),
        }
    }

    fn write(
        &mut self,
        _: &RelPath,
        size: u64,
        contents: &mut dyn Read,
    ) -> Result<BlobRef, StoreError> {
        let mut bytes = Vec::new();
        contents.read_to_end(&mut bytes).map_err(|error| StoreError::Content(error.to_string()))?;
        assert!(size > 0 && size == bytes.len() as u64, "{size} is not the size of {bytes:?}");
        let device = &mut self.pod(Call::Write)?.devices[self.device];
        if device.pod_full {
            return Err(StoreError::Full);
        }
        let link = Cid::of(Codec::Raw, &bytes);
        device.uncommitted.insert(link, bytes.into());
        let media_type = "text/plain".to_owned();
        Ok(BlobRef { link, key: [0; 32], bytes: size, depth: 0, media_type, name: None })
    }

    fn commit(&mut self, changes: &[Change], now_ms: u64) -> Result<(), StoreError> {
        let mut world = self.pod(Call::Write)?;
        let is_full = world.devices[self.device].pod_full;
        let crashes = world.crashes_now();
        let count =
            if is_full || crashes { world.rng.below(changes.len() + 1) } else { changes.len() };
        for change in &changes[..count] {
            world.commit(self.device, change.clone(), now_ms);
        }
        if crashes {
            crash();
        }
        if is_full { Err(StoreError::Full) } else { Ok(()) }
    }
}

impl World {
    fn commit(&mut self, device: usize, mut change: Change, now_ms: u64) {
        assert!(change.add.len() <= 2, "too many versions in {change:?}");
        let replica = &mut self.network.replicas[device];
        if self.plan.wrong_parent {
            take_newest_parent(replica, &mut change);
        }
        // A document that does not exist here is not written.
        change.end.retain(|&id| matches!(replica.lookup(id), Lookup::Found(_)));
        let mut added = Vec::new();
        for version in &change.add {
            let link = version.content.as_ref().map(|content| content.link);
            if let Some((link, contents)) =
                link.and_then(|link| self.devices[device].uncommitted.get_key_value(&link))
            {
                replica.contents.insert(*link, contents.clone());
            }
            let contents = link
                .map_or(Some(&[][..]), |link| replica.contents.get(&link).map(|bytes| &**bytes));
            let is_described =
                contents.is_none_or(|contents| Digest::of(contents) == version.sha256);
            assert!(is_described, "{version:?} does not match its contents");
            if self.trace.is_some() {
                added.push(describe(version, contents));
            }
        }
        trace!(self, device, "  commits {} ending {}", added.join(" and "), short(&change.end));
        let unreported = self.network.replicas[device].changed.clone();
        self.network.write(device, Write::Change(change, now_ms));
        if self.plan.omits_own_changes {
            self.network.replicas[device].changed = unreported;
        } else {
            self.devices[device].woken = true;
        }
    }
}

/// The planted bug: an edit replaces the newest versions that the pod knows, instead of the one
/// that was on the disk.
fn take_newest_parent(replica: &Replica, change: &mut Change) {
    if let [version] = &mut change.add[..]
        && version.parents.len() == 1
    {
        let newest = replica.current().filter(|current| current.file == version.file);
        let newest: Vec<_> = newest.map(|current| current.id).collect();
        if !newest.is_empty() && !newest.contains(&version.id) {
            version.parents.clone_from(&newest);
            change.end.extend(newest);
        }
    }
}

fn describe(version: &Version, contents: Option<&[u8]>) -> String {
    let Version { id, file, path, kind, parents, .. } = version;
    let contents = contents.map_or("(contents missing)".to_owned(), show);
    let (id, file, kind, parents) = (id.short(), file.to_string(), kind.as_str(), short(parents));
    format!("{id} ({kind} {}, parents {parents}) {path:?} {contents}", &file[..4])
}

pub fn short(ids: &[VersionId]) -> String {
    format!("[{}]", ids.iter().map(|id| id.short()).collect::<Vec<_>>().join(" "))
}

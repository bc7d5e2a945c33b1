//! Real files in a real folder.

use super::{Disk, Priority};
use crate::platform;
use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// How many files of one folder stay open: enough for the segments a busy pod reads from, far
/// below the 1,024 files a process may open by default on Linux.
const FILES_OPEN_MAX: usize = 64;

/// Room that appends leave on the disk, so that the index can follow what was appended: twice what
/// may wait to be written into it.
const RESERVE_BYTES: u64 = 2 * crate::PENDING_BYTES_MAX as u64;

/// On a small disk the reserve is this part of it, or there would be nothing left to write.
const RESERVE_PART: u64 = 16;

/// The largest hole that is filled with zeros. A larger one is made for a large write, too few of
/// which would fit behind it to pay for that.
const FILLED_BYTES_MAX: u64 = 136 << 10;

/// How long the index waits while too many files are open. One that fails is built anew, and a
/// device that has lost its index confirms nothing until it has heard all others.
const DESCRIPTOR_WAIT: Duration = Duration::from_mins(2);

/// How often it tries meanwhile.
const DESCRIPTOR_PAUSE: Duration = Duration::from_millis(50);

/// How many of a segment's last synced bytes are compared at the next sync.
const TAIL_BYTES: usize = 16;

/// A [`Disk`] of real files in a real folder. It is full a little before the disk is.
#[derive(Debug)]
pub struct FileDisk {
    folder: PathBuf,
    files: Mutex<BTreeMap<String, Opened>>,
    pub(super) reserve_bytes: u64,
    /// How long it waits while too many files are open.
    patience: Duration,
    detects_overwrites: bool,
}

/// The end of a segment at its last sync.
#[derive(Clone, Copy, Debug)]
struct Tail {
    end: u64,
    bytes: [u8; TAIL_BYTES],
}

impl Tail {
    /// Bytes beyond the end of the file read as zeros.
    fn read(file: &File, end: u64) -> io::Result<Self> {
        let (mut bytes, start) = ([0; TAIL_BYTES], end.saturating_sub(TAIL_BYTES as u64));
        platform::read_at(file, start, &mut bytes[..(end - start) as usize])?;
        Ok(Self { end, bytes })
    }

    /// One changed byte is ordinary corruption, which a repair handles.
    fn check(&self, file: &File) -> io::Result<()> {
        let found = Self::read(file, self.end)?.bytes;
        if found.iter().zip(&self.bytes).filter(|(now, then)| now != then).count() <= 1 {
            return Ok(());
        }
        Err(io::Error::other("a file was overwritten while it was in use; stop the pod"))
    }
}

/// A file that stays open.
#[derive(Clone, Debug)]
struct Opened {
    file: Arc<File>,
    /// Where what was appended ends, if the file is longer.
    end: Option<u64>,
    /// Whether the system said that it has a name: some never do.
    had_name: bool,
    tail: Option<Tail>,
}

impl Opened {
    /// What is written to a file that lost its name is gone when the process ends.
    fn check_name(&self) -> io::Result<()> {
        if self.had_name && !platform::has_name(&self.file) {
            let what = "a file was removed or replaced while it was in use; stop the pod";
            return Err(io::Error::other(what));
        }
        Ok(())
    }

    fn len(&self) -> io::Result<u64> {
        match self.end {
            Some(end) => Ok(end),
            None => Ok(self.file.metadata()?.len()),
        }
    }
}

/// Whether so little room is left on the disk of `folder` that a [`FileDisk`] there takes no
/// appends.
pub fn is_short_of_room(folder: &Path) -> io::Result<bool> {
    Ok(!has_room_for(folder, 0)?)
}

/// Whether a [`FileDisk`] in `folder` would take so many bytes more.
pub fn has_room_for(folder: &Path, bytes: u64) -> io::Result<bool> {
    Ok(platform::free_bytes(folder)? >= reserve_bytes(folder)?.saturating_add(bytes))
}

/// Whether a [`FileDisk`] in `folder` would accept `bytes` more with this priority.
///
/// # Errors
///
/// Fails if the free space cannot be measured.
pub fn has_space_for(folder: &Path, bytes: u64, priority: Priority) -> io::Result<bool> {
    let reserve = reserve_for(reserve_bytes(folder)?, priority);
    Ok(platform::free_bytes(folder)? >= reserve.saturating_add(bytes))
}

const fn reserve_for(reserve_bytes: u64, priority: Priority) -> u64 {
    match priority {
        Priority::Bulk => reserve_bytes + reserve_bytes / 2,
        Priority::Freeing => reserve_bytes - reserve_bytes / 4,
    }
}

fn reserve_bytes(folder: &Path) -> io::Result<u64> {
    Ok((platform::total_bytes(folder)? / RESERVE_PART).min(RESERVE_BYTES))
}

impl FileDisk {
    /// Uses `folder`, which is made if it is missing.
    pub fn open(folder: &Path) -> io::Result<Self> {
        if !folder.is_dir() {
            platform::create_folder(folder)?;
        }
        let reserve_bytes = reserve_bytes(folder)?;
        let (folder, files) = (folder.to_owned(), Mutex::default());
        Ok(Self {
            folder,
            files,
            reserve_bytes,
            patience: Duration::ZERO,
            detects_overwrites: false,
        })
    }

    /// Makes the sync of a segment fail if another program has overwritten it in place, as `cp`
    /// does. Later appends would follow a gap, and be lost at the next start.
    #[must_use]
    pub fn detecting_overwrites(self) -> Self {
        Self { detects_overwrites: true, ..self }
    }

    /// Checks the previous tail of a segment that was just synced, and records the new one.
    fn advance_tail(&self, name: &str, opened: &Opened) -> io::Result<()> {
        if !self.detects_overwrites || !name.ends_with(".car") {
            return Ok(());
        }
        opened.tail.map_or(Ok(()), |tail| tail.check(&opened.file))?;
        let tail = Tail::read(&opened.file, opened.len()?)?;
        if let Some(opened) = self.files().get_mut(name) {
            opened.tail = Some(tail);
        }
        Ok(())
    }

    /// The same for files of the index, which may use the room that others leave for it.
    pub(crate) fn open_for_index(folder: &Path) -> io::Result<Self> {
        Ok(Self { reserve_bytes: 0, patience: DESCRIPTOR_WAIT, ..Self::open(folder)? })
    }

    /// Does something that takes a descriptor.
    fn opening<T>(&self, open: impl Fn() -> io::Result<T>) -> io::Result<T> {
        let mut waited = Duration::ZERO;
        loop {
            match open() {
                Err(error) if platform::is_out_of_descriptors(&error) && waited < self.patience => {
                    std::thread::sleep(DESCRIPTOR_PAUSE);
                    waited += DESCRIPTOR_PAUSE;
                }
                opened => return opened,
            }
        }
    }

    fn append_leaving(&self, reserve_bytes: u64, name: &str, bytes: &[u8]) -> io::Result<()> {
        let opened = self.file(name)?;
        self.check_room(reserve_bytes, bytes.len())?;
        let end = opened.len()?;
        platform::write_at(&opened.file, end, bytes)?;
        if opened.end.is_some() {
            self.ends_at(name, Some(end + bytes.len() as u64));
        }
        Ok(())
    }

    fn check_room(&self, reserve_bytes: u64, bytes: usize) -> io::Result<()> {
        let free = platform::free_bytes(&self.folder)?;
        if free >= reserve_bytes.saturating_add(bytes as u64) {
            return Ok(());
        }
        let (free, kept) = (free >> 10, reserve_bytes >> 10);
        let what = format!("{free} KiB are free, and {kept} KiB are reserved for the index");
        Err(io::Error::new(io::ErrorKind::StorageFull, what))
    }

    /// Gives a small hole its blocks. Otherwise it gets them as it is written, and every few syncs
    /// have to note that as well: a fifth of their time on ext4.
    fn fill_hole(&self, file: &File, offset: u64, bytes: u64) -> io::Result<()> {
        if bytes > FILLED_BYTES_MAX {
            return Ok(());
        }
        self.check_room(self.reserve_bytes, bytes as usize)?;
        platform::write_at(file, offset, &vec![0; bytes as usize])
    }

    fn path(&self, name: &str) -> PathBuf {
        assert!(!name.contains(['/', '\\']), "a name stays within its folder");
        self.folder.join(name)
    }

    fn files(&self) -> MutexGuard<'_, BTreeMap<String, Opened>> {
        self.files.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn file(&self, name: &str) -> io::Result<Opened> {
        self.opening(|| self.file_now(name))
    }

    /// A pack stays open only from a write until its sync. A host has thousands of them per tenant,
    /// and its descriptor limit counts tenants.
    fn file_to_read(&self, name: &str) -> io::Result<Opened> {
        if crate::pack_number(name).is_none() {
            return self.file(name);
        }
        if let Some(opened) = self.files().get(name) {
            return Ok(opened.clone());
        }
        let file = Arc::new(self.opening(|| platform::open_file(&self.path(name)))?);
        Ok(Opened { file, end: None, had_name: false, tail: None })
    }

    fn file_now(&self, name: &str) -> io::Result<Opened> {
        let mut files = self.files();
        if let Some(opened) = files.get(name) {
            return Ok(opened.clone());
        }
        let file = Arc::new(platform::open_file(&self.path(name))?);
        if files.len() >= FILES_OPEN_MAX {
            // Where one ends that is longer is known here alone.
            let closes = files.iter().find(|(_, opened)| opened.end.is_none());
            if let Some(closes) = closes.map(|(name, _)| name.clone()) {
                files.remove(&closes);
            }
        }
        let opened = Opened { had_name: platform::has_name(&file), file, end: None, tail: None };
        files.insert(name.to_owned(), opened.clone());
        Ok(opened)
    }

    /// Notes where what was appended to a file ends; `None`: where the file does.
    fn ends_at(&self, name: &str, end: Option<u64>) {
        if let Some(opened) = self.files().get_mut(name) {
            opened.end = end;
        }
    }

    fn forget(&self, name: &str) {
        self.files().remove(name);
    }
}

impl Disk for FileDisk {
    fn create(&self, name: &str) -> io::Result<()> {
        self.opening(|| platform::create_file(&self.path(name))).map(drop)
    }

    fn append(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.append_leaving(self.reserve_bytes, name, bytes)
    }

    fn append_to_free_room(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.append_leaving(self.reserve_bytes / 2, name, bytes)
    }

    fn append_with_priority(&self, name: &str, bytes: &[u8], priority: Priority) -> io::Result<()> {
        self.append_leaving(reserve_for(self.reserve_bytes, priority), name, bytes)
    }

    fn preallocate(&self, name: &str, len: u64) -> io::Result<()> {
        let opened = self.file(name)?;
        let end = opened.len()?;
        let found = opened.file.metadata()?.len();
        if found < len {
            opened.file.set_len(len)?;
        }
        self.ends_at(name, Some(end));
        // Where this fails the hole stays, and reads the same.
        let _ = self.fill_hole(&opened.file, found, len.saturating_sub(found));
        Ok(())
    }

    fn sync(&self, name: &str) -> io::Result<()> {
        let opened = self.file(name)?;
        let started = Instant::now();
        rhizome_system::sync_data(&opened.file)?;
        metrics::histogram!("rhizome_store_fsync_seconds").record(started.elapsed());
        if crate::pack_number(name).is_some() {
            self.forget(name);
        }
        opened.check_name()?;
        self.advance_tail(name, &opened)
    }

    fn write_back(&self, name: &str) -> io::Result<()> {
        self.sync(name)
    }

    fn read_at(&self, name: &str, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        let opened = self.file_to_read(name)?;
        let rest = opened.end.map(|end| end.saturating_sub(offset));
        let rest = rest.and_then(|rest| usize::try_from(rest).ok()).unwrap_or(usize::MAX);
        let wanted = buffer.len().min(rest);
        platform::read_at(&opened.file, offset, &mut buffer[..wanted])
    }

    fn len(&self, name: &str) -> io::Result<u64> {
        self.file_to_read(name)?.len()
    }

    fn truncate(&self, name: &str, len: u64) -> io::Result<()> {
        self.file(name)?.file.set_len(len)?;
        if let Some(opened) = self.files().get_mut(name) {
            opened.end = None;
            opened.tail = opened.tail.filter(|tail| tail.end <= len);
        }
        Ok(())
    }

    fn list(&self) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in std::fs::read_dir(&self.folder)? {
            let entry = entry?;
            if entry.file_type()?.is_file() {
                names.extend(entry.file_name().into_string().ok());
            }
        }
        names.sort_unstable();
        Ok(names)
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        self.forget(name);
        std::fs::remove_file(self.path(name))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.forget(from);
        self.forget(to);
        rhizome_system::rename(self.path(from), self.path(to))
    }

    fn sync_dir(&self) -> io::Result<()> {
        self.opening(|| platform::sync_folder(&self.folder))
    }
}

//! A writable tree whose every operation goes straight to a local folder. Nothing is buffered in
//! this process, so killing it loses no completed write.

mod inodes;

use crate::handles::{Handles, Listing, dots, read_at};
use crate::platform::{DirBuilderExt, FileExt, OpenOptionsExt, PermissionsExt};
use crate::{TTL, lock};
use fuser::{
    Errno, FileAttr, FileHandle, FileType, Filesystem, FopenFlags, Generation, INodeNo, LockOwner,
    Mode, OpenAccMode, OpenFlags, Owner, RenameFlags, ReplyAttr, ReplyCreate, ReplyData,
    ReplyDirectory, ReplyEmpty, ReplyEntry, ReplyOpen, ReplyStatfs, ReplyWrite, Request,
    SecurityContext, SetAttr, TimeOrNow, WriteFlags,
};
use inodes::Inodes;
use std::ffi::OsStr;
use std::fs::{self, DirBuilder, File, Metadata, Permissions};
use std::io;
use std::path::Path;
use std::sync::Mutex;
use std::time::SystemTime;

/// Leaves out the set-id bits.
const PERMISSION_BITS: u32 = 0o777;

fn permission_bits(mode: Mode) -> u32 {
    u32::from(mode.bits()) & PERMISSION_BITS
}

const BLOCK_BYTES: u32 = 4096;
const NAME_BYTES_MAX: u32 = 255;

pub(crate) struct Draft {
    /// Stays locked while a path is in use, so that no rename comes between.
    inodes: Mutex<Inodes>,
    files: Handles<(INodeNo, File)>,
    listings: Handles<Listing>,
}

impl Draft {
    pub(crate) fn new(folder: &Path) -> Self {
        let inodes = Mutex::new(Inodes::new(folder));
        Self { inodes, files: Handles::new(), listings: Handles::new() }
    }

    fn at<T>(&self, inode: INodeNo, act: impl FnOnce(&Path) -> io::Result<T>) -> Result<T, Errno> {
        let inodes = lock(&self.inodes);
        Ok(act(&inodes.path(inode)?)?)
    }

    /// Runs `create` on an entry's path, and returns the entry's attributes.
    fn entry<T>(
        &self,
        parent: INodeNo,
        name: &OsStr,
        create: impl FnOnce(&Path) -> io::Result<T>,
    ) -> Result<(FileAttr, T), Errno> {
        let mut inodes = lock(&self.inodes);
        let path = inodes.path(parent)?.join(name);
        let (created, metadata) = (create(&path)?, path.symlink_metadata()?);
        Ok((attributes(inodes.look_up(parent, name), &metadata)?, created))
    }

    /// A file that was deleted or replaced still has attributes while it is open.
    fn stat(&self, inode: INodeNo) -> Result<FileAttr, Errno> {
        let metadata = match self.files.find(|(open, _)| *open == inode) {
            Some(open) => open.1.metadata()?,
            None => lock(&self.inodes).metadata(inode)?,
        };
        attributes(inode, &metadata)
    }

    fn list(&self, folder: INodeNo) -> Result<Listing, Errno> {
        let (mut inodes, mut listing) = (lock(&self.inodes), dots(folder));
        for entry in inodes.path(folder)?.read_dir()? {
            let entry = entry?;
            let kind = FileType::from_std(entry.file_type()?).ok_or(Errno::EIO)?;
            listing.push((inodes.number(folder, &entry.file_name()), kind, entry.file_name()));
        }
        Ok(listing)
    }

    fn resize(&self, inode: INodeNo, handle: Option<FileHandle>, size: u64) -> Result<(), Errno> {
        match handle {
            Some(handle) => Ok(self.files.get(handle)?.1.set_len(size)?),
            None => self.at(inode, |path| File::options().write(true).open(path)?.set_len(size)),
        }
    }

    fn set_mode(&self, inode: INodeNo, mode: Mode) -> Result<(), Errno> {
        let permissions = Permissions::from_mode(permission_bits(mode));
        match self.files.find(|(open, _)| *open == inode) {
            Some(open) => Ok(open.1.set_permissions(permissions)?),
            None => self.at(inode, |path| fs::set_permissions(path, permissions)),
        }
    }

    fn set_modified(&self, inode: INodeNo, time: TimeOrNow) -> Result<(), Errno> {
        let time = if let TimeOrNow::SpecificTime(time) = time { time } else { SystemTime::now() };
        match self.files.find(|(open, _)| *open == inode) {
            Some(open) => Ok(open.1.set_modified(time)?),
            None => self.at(inode, |path| File::open(path)?.set_modified(time)),
        }
    }
}

impl Filesystem for Draft {
    fn lookup(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        reply_entry(self.entry(parent, name, |_| Ok(())), reply);
    }

    fn forget(&self, _: &Request, inode: INodeNo, count: u64) {
        lock(&self.inodes).forget(inode, count);
    }

    fn getattr(&self, _: &Request, inode: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        match self.stat(inode) {
            Ok(attributes) => reply.attr(&TTL, &attributes),
            Err(error) => reply.error(error),
        }
    }

    /// A site has no owners or access times. Ignoring them lets `cp -a` and `rsync -a` succeed.
    fn setattr(
        &self,
        request: &Request,
        inode: INodeNo,
        SetAttr { mode, size, mtime, .. }: SetAttr,
        handle: Option<FileHandle>,
        _kill_suid_gid: bool,
        reply: ReplyAttr,
    ) {
        let change = || {
            // These calls would follow a link out of the draft.
            if self.stat(inode)?.kind == FileType::Symlink {
                return Ok(());
            }
            size.map_or(Ok(()), |size| self.resize(inode, handle, size))?;
            mtime.map_or(Ok(()), |time| self.set_modified(inode, time))?;
            mode.map_or(Ok(()), |mode| self.set_mode(inode, mode))
        };
        match change() {
            Ok(()) => self.getattr(request, inode, handle, reply),
            Err(error) => reply.error(error),
        }
    }

    fn readlink(&self, _: &Request, inode: INodeNo, reply: ReplyData) {
        match self.at(inode, Path::read_link) {
            Ok(target) => reply.data(target.as_os_str().as_encoded_bytes()),
            Err(error) => reply.error(error),
        }
    }

    fn mkdir(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: Mode,
        _umask: Mode,
        _: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        let create = |path: &Path| DirBuilder::new().mode(permission_bits(mode)).create(path);
        reply_entry(self.entry(parent, name, create), reply);
    }

    fn symlink(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        target: &Path,
        _: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        let create = |path: &Path| crate::platform::symlink(target, path);
        reply_entry(self.entry(parent, name, create), reply);
    }

    fn unlink(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        reply_done(lock(&self.inodes).unlink(parent, name, |path| fs::remove_file(path)), reply);
    }

    fn rmdir(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        reply_done(lock(&self.inodes).unlink(parent, name, |path| fs::remove_dir(path)), reply);
    }

    fn rename(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        new_parent: INodeNo,
        new_name: &OsStr,
        flags: RenameFlags,
        _: Option<Owner>,
        reply: ReplyEmpty,
    ) {
        // The kernel has already checked this flag.
        if !RenameFlags::RENAME_NOREPLACE.contains(flags) {
            return reply.error(Errno::EINVAL);
        }
        let rename = || {
            let mut inodes = lock(&self.inodes);
            let from = inodes.path(parent)?.join(name);
            inodes.unlink(new_parent, new_name, |to| fs::rename(from, to))?;
            inodes.rename((parent, name), (new_parent, new_name));
            Ok(())
        };
        reply_done(rename(), reply);
    }

    fn create(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: Mode,
        _umask: Mode,
        _: OpenFlags,
        _kill_suid_gid: bool,
        _: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyCreate,
    ) {
        let mut options = File::options();
        options.read(true).write(true).create_new(true).mode(permission_bits(mode));
        match self.entry(parent, name, |path| options.open(path)) {
            Ok((attributes, file)) => {
                let handle = self.files.insert((attributes.ino, file));
                reply.created(&TTL, &attributes, Generation(0), handle, FopenFlags::empty());
            }
            Err(error) => reply.error(error),
        }
    }

    fn open(&self, _: &Request, inode: INodeNo, flags: OpenFlags, _: bool, reply: ReplyOpen) {
        let (mut options, mode) = (File::options(), flags.acc_mode());
        options.read(mode != OpenAccMode::O_WRONLY).write(mode != OpenAccMode::O_RDONLY);
        self.files.reply_opened(self.at(inode, |path| Ok((inode, options.open(path)?))), reply);
    }

    fn read(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        offset: u64,
        size: u32,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyData,
    ) {
        match self.files.get(handle).and_then(|open| read_at(&open.1, offset, size as usize)) {
            Ok(bytes) => reply.data(&bytes),
            Err(error) => reply.error(error),
        }
    }

    fn write(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        offset: u64,
        bytes: &[u8],
        _: WriteFlags,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyWrite,
    ) {
        match self.files.get(handle).and_then(|open| Ok(open.1.write_all_at(bytes, offset)?)) {
            Ok(()) => reply.written(bytes.len() as u32),
            Err(error) => reply.error(error),
        }
    }

    fn fsync(&self, _: &Request, _: INodeNo, handle: FileHandle, _: bool, reply: ReplyEmpty) {
        reply_done(self.files.get(handle).and_then(|open| Ok(open.1.sync_all()?)), reply);
    }

    fn release(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        _: OpenFlags,
        _: Option<LockOwner>,
        _flush: bool,
        reply: ReplyEmpty,
    ) {
        self.files.remove(handle);
        reply.ok();
    }

    fn opendir(&self, _: &Request, _: INodeNo, _: OpenFlags, reply: ReplyOpen) {
        self.listings.reply_opened(Ok(Listing::new()), reply);
    }

    fn readdir(
        &self,
        _: &Request,
        inode: INodeNo,
        handle: FileHandle,
        at: u64,
        reply: ReplyDirectory,
    ) {
        self.listings.reply_entries(handle, at, reply, || self.list(inode));
    }

    fn fsyncdir(&self, _: &Request, inode: INodeNo, _: FileHandle, _: bool, reply: ReplyEmpty) {
        reply_done(self.at(inode, |path| File::open(path)?.sync_all()), reply);
    }

    fn releasedir(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        _: OpenFlags,
        reply: ReplyEmpty,
    ) {
        self.listings.remove(handle);
        reply.ok();
    }

    /// File managers check the free space before they copy.
    fn statfs(&self, _: &Request, _: INodeNo, reply: ReplyStatfs) {
        let space = |path: &Path| Ok([fs4::total_space(path)?, fs4::available_space(path)?]);
        match self.at(INodeNo::ROOT, space) {
            Ok(bytes) => {
                let [total, free] = bytes.map(|bytes| bytes / u64::from(BLOCK_BYTES));
                reply.statfs(total, free, free, 0, 0, BLOCK_BYTES, NAME_BYTES_MAX, BLOCK_BYTES);
            }
            Err(error) => reply.error(error),
        }
    }
}

fn attributes(ino: INodeNo, metadata: &Metadata) -> Result<FileAttr, Errno> {
    Ok(FileAttr { ino, ..FileAttr::try_from(metadata)? })
}

fn reply_entry(entry: Result<(FileAttr, ()), Errno>, reply: ReplyEntry) {
    match entry {
        Ok((attributes, ())) => reply.entry(&TTL, &attributes, Generation(0)),
        Err(error) => reply.error(error),
    }
}

fn reply_done(outcome: Result<(), Errno>, reply: ReplyEmpty) {
    match outcome {
        Ok(()) => reply.ok(),
        Err(error) => reply.error(error),
    }
}

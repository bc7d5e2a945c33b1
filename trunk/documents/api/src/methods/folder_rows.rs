//! The `folder.*` and `share.*` rows of the table of methods.

/// Declares the given methods, followed by the `folder.*` and `share.*` methods.
macro_rules! with_folder_rows { ($($rows:tt)*) => { with_link_rows! {
    $($rows)*

    /// Starts to sync a directory on the pod's computer. Supports a dry run.
    FolderAdd = "folder.add": folder::AddRequest => folder::AddAnswer
        { apps: No, space: Named, lens: No, console: No, audit: No };
    /// Lists all folders, including those that this device does not sync.
    FolderList = "folder.list": Empty => folder::ListAnswer
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Returns the progress, skipped paths and held deletions of synced folders.
    FolderStatus = "folder.status": folder::StatusRequest => folder::ListAnswer
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Scans now, and waits until the directories and this pod agree.
    FolderWait = "folder.wait": folder::WaitRequest => folder::ListAnswer, folder::WaitEvent
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Pauses a folder on this device, also across restarts.
    FolderPause = "folder.pause": folder::FolderRequest => folder::FolderStatus
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Resumes a paused folder.
    FolderResume = "folder.resume": folder::FolderRequest => folder::FolderStatus
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Applies a folder's held deletions.
    FolderConfirm = "folder.confirm": folder::FolderRequest => folder::FolderStatus
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Cancels a folder's held deletions. Supports a dry run.
    FolderRestore = "folder.restore": folder::RestoreRequest => files::Changed
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Returns or sets how much file content this pod stores.
    FolderCache = "folder.cache": folder::CacheRequest => folder::CacheAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Stops syncing a folder on this device. Its files and versions stay.
    FolderRemove = "folder.remove": folder::FolderRequest => folder::FolderStatus
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Selects the paths of a folder that are written to this disk.
    FolderOnly = "folder.only": folder::OnlyRequest => folder::FolderStatus
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Deletes a folder's old versions or empties its trash, and frees the space.
    FolderExpire = "folder.expire": folder::ExpireRequest => folder::ExpireAnswer
        { apps: No, space: Named, lens: No, console: No, audit: No };
    /// Renames a folder on all devices.
    FolderRename = "folder.rename": folder::RenameRequest => folder::FolderStatus
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Deletes a folder on all devices, and removes no file from any disk.
    FolderDelete = "folder.delete": folder::DeleteRequest => folder::DeleteAnswer
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Deletes a folder and all of its versions permanently, and removes no file from any disk.
    FolderPurge = "folder.purge": folder::DeleteRequest => folder::DeleteAnswer
        { apps: No, space: Named, lens: No, console: No, audit: No };
    /// Restores a deleted folder whose retention has not ended.
    FolderUndelete = "folder.undelete": folder::FolderRequest => folder::FolderStatus
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Turns a vault on or off, and moves notes into or out of it.
    FolderNotes = "folder.notes": folder::NotesRequest => folder::FolderStatus
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Sets how long a folder keeps ended versions.
    FolderKeep = "folder.keep": folder::KeepRequest => folder::FolderStatus
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Copies a private folder, directory or file to a space, and keeps the copy up to date.
    ShareCreate = "share.create": share::ShareCreateRequest => share::ShareCreated
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Stops a share. If the state is `withdrawing`, the pod finishes when it reaches the space.
    ShareStop = "share.stop": share::ShareStopRequest => share::Share
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Lists the shares, each compared with its original now.
    ShareList = "share.list": Empty => share::SharesAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
} } }

pub(super) use with_folder_rows;

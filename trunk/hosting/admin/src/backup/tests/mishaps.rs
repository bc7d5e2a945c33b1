//! Missing files, killed commands and unreadable directory entries.

use super::*;

#[test]
fn a_missing_bucket_file_does_not_become_a_folder() {
    let (dir, parent) = (host(), tempdir().unwrap());
    let to = parent.path().join("bucket.json");
    let error = create(dir.path(), &to, None, &silent).unwrap_err();
    assert!(error.message.contains("the bucket's file is missing") && !to.exists());
    fs::create_dir(&to).unwrap();
    create(dir.path(), &to, None, &silent).unwrap();
}

#[test]
fn an_unreadable_directory_entry_keeps_the_current_and_the_removed_copy() {
    let (dir, to) = (host(), tempdir().unwrap());
    for folder in ["identities/a", "removed/a-1"] {
        fs::create_dir_all(dir.path().join(folder)).unwrap();
        fs::write(dir.path().join(folder).join("note"), folder).unwrap();
    }
    create(dir.path(), to.path(), None, &silent).unwrap();
    let key = blake3::hash(&fs::read(dir.path().join(HOST_KEY)).unwrap()).to_string();
    let (backups, mut draft) = store::begin(dir.path(), to.path()).unwrap();
    let mut builder = Builder::new(&mut *draft, None, 0, &silent);
    builder.give_up_tenant("a", &ApiError::new(Problem::DAMAGED, "unreadable"));
    assert!(builder.add_last_copies(&History::new(&*backups, &key)).unwrap());
    let files: Vec<String> = builder.manifest().files.keys().cloned().collect();
    assert_eq!(files, ["identities/a/note", "removed/a-1/note"]);
}

#[test]
fn a_backup_deletes_only_the_scratch_folders_of_killed_ones() {
    let (dir, to) = (host(), tempdir().unwrap());
    let in_use = scratch::Scratch::new(dir.path()).unwrap();
    let run = dir.path().join("run");
    let stale = run.join(format!("backup-{}", rhizome_bucket::unique_name()));
    let folders = [in_use.path(), run.join("backup-notes"), stale];
    folders.iter().for_each(|folder| fs::create_dir_all(folder.join("identities")).unwrap());
    create(dir.path(), to.path(), None, &silent).unwrap();
    assert_eq!(folders.map(|folder| folder.exists()), [true, true, false]);
}

#[cfg(unix)]
#[test]
fn a_replaced_bucket_file_keeps_its_owner() {
    use std::os::unix::fs::{MetadataExt, chown};
    let parent = tempdir().unwrap();
    let path = parent.path().join("bucket.json");
    fs::write(&path, "old").unwrap();
    // Only root can give a file away.
    let _ = chown(&path, Some(1234), Some(1234));
    let owner = || path.metadata().map(|it| (it.uid(), it.gid())).unwrap();
    let before = owner();
    crate::platform::replace_keeping_owner(&path, &|new| fs::write(new, "new")).unwrap();
    assert_eq!((owner(), fs::read_to_string(&path).unwrap()), (before, "new".to_owned()));
    assert_eq!(names(parent.path()).unwrap(), ["bucket.json"]);
}

#[test]
fn a_restore_installs_nothing_before_its_folder_is_prepared() {
    let (dir, to, target) = (host(), tempdir().unwrap(), tempdir().unwrap());
    create(dir.path(), to.path(), None, &silent).unwrap();
    let refuse = |_: &Path| -> Result<(), ApiError> { Err(ApiError::new(Problem::USAGE, "no")) };
    restore(to.path(), None, target.path(), None, &refuse, &silent).unwrap_err();
    let prepare = |staged: &Path| -> Result<(), ApiError> {
        fs::write(staged.join("note"), "").map_err(failed("write", staged))
    };
    restore(to.path(), None, target.path(), None, &prepare, &silent).unwrap();
    assert!(target.path().join("note").exists());
}

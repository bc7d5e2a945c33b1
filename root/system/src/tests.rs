//! Tests on real temporary files. `cargo verify windows` also runs them under Wine.

use super::*;
use std::fs;
use std::time::{Duration, UNIX_EPOCH};

#[test]
fn new_private_files_and_folders_are_closed_to_others() {
    let top = tempfile::tempdir().unwrap();
    let shared = top.path().join("shared");
    fs::create_dir(&shared).unwrap();
    #[cfg(unix)]
    fs::set_permissions(&shared, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    #[cfg(windows)]
    windows::set_access_list(&shared, "D:P(A;OICI;FA;;;WD)").unwrap();
    assert!(is_open_to_others(&shared).unwrap());
    create_private_folder(&shared.join("a/b")).unwrap();
    create_private_folder(&shared.join("a/b")).unwrap();
    sync_file(&create_private_file(&shared.join("key")).unwrap()).unwrap();
    for name in ["a", "a/b", "key"] {
        assert!(!is_open_to_others(&shared.join(name)).unwrap(), "{name}");
    }
    assert!(is_open_to_others(&shared).unwrap(), "an existing folder is left as it is");
    assert!(create_private_file(&shared.join("key")).is_err());
    assert!(create_private_folder(&shared.join("key/c")).is_err());
}

#[test]
fn a_file_that_is_restored_with_its_old_time_has_a_recent_change() {
    let top = tempfile::tempdir().unwrap();
    let (path, old) = (top.path().join("a"), UNIX_EPOCH + Duration::from_secs(1_000_000_000));
    fs::write(&path, "a").unwrap();
    let before = last_change(&path).unwrap();
    File::options().write(true).open(&path).unwrap().set_modified(old).unwrap();
    rename(&path, top.path().join("b")).unwrap();
    let after = last_change(&top.path().join("b")).unwrap();
    assert!(after.file == before.file && after.file != 0 && after.at >= before.at, "{after:?}");
}

#[test]
fn only_an_existing_folder_syncs() {
    let top = tempfile::tempdir().unwrap();
    sync_folder(top.path()).unwrap();
    assert_eq!(sync_folder(&top.path().join("a")).unwrap_err().kind(), io::ErrorKind::NotFound);
}

#[test]
#[cfg(any(target_os = "linux", target_os = "macos", windows))]
fn memory_is_measured() {
    assert!((1..memory_total().unwrap()).contains(&memory_used().unwrap()));
}

#[cfg(windows)]
mod on_windows {
    use super::*;
    use std::os::windows::fs::OpenOptionsExt;

    #[test]
    fn the_prefix_stays_only_where_it_matters() {
        let plain = |text: &str| plain_path(text.into()).into_os_string();
        assert_eq!(plain(r"\\?\C:\Users\Ana"), r"C:\Users\Ana");
        assert_eq!(plain(r"\\?\UNC\nas\photos\a"), r"\\nas\photos\a");
        for kept in [r"\\?\C:\dot.", r"\\?\Volume{1}\a", r"C:\a"] {
            assert_eq!(plain(kept), kept);
        }
    }

    #[test]
    fn an_exclusive_rename_replaces_nothing() {
        let top = tempfile::tempdir().unwrap();
        let [a, b, c] = ["a", "b", "c"].map(|name| top.path().join(name));
        fs::write(&a, "a").unwrap();
        fs::write(&b, "b").unwrap();
        assert_eq!(windows::rename_new(&a, &b).unwrap_err().kind(), io::ErrorKind::AlreadyExists);
        windows::rename_new(&a, &c).unwrap();
        assert_eq!([b, c].map(|path| fs::read_to_string(path).unwrap()), ["b", "a"]);
        assert_eq!(windows::volume(top.path()), windows::Volume::Native);
    }

    #[test]
    fn a_rename_is_repeated_until_the_file_is_closed() {
        let top = tempfile::tempdir().unwrap();
        let [a, b] = ["a", "b"].map(|name| top.path().join(name));
        fs::write(&a, "a").unwrap();
        let scanner = File::options().read(true).share_mode(0).open(&a).unwrap();
        assert!(windows::is_in_use(&rename(&a, &b).unwrap_err()));
        let scanner = std::cell::Cell::new(Some(scanner));
        let attempt = || (fs::rename(&a, &b), drop(scanner.take())).0;
        windows::retry(windows::is_in_use, attempt).unwrap();
        assert!(b.exists());
    }
}

//! Stored bytes of released formats. `UPDATE_FIXTURES=1` writes a missing file.

use std::path::PathBuf;

/// The stored bytes, which must equal `current`.
#[track_caller]
pub(crate) fn stored(name: &str, current: &[u8]) -> Vec<u8> {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("fixtures").join(name);
    if !path.exists() && std::env::var_os("UPDATE_FIXTURES").is_some() {
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(&path, current).unwrap();
    }
    let stored = std::fs::read(&path)
        .unwrap_or_else(|error| panic!("{name}: {error}; UPDATE_FIXTURES=1 writes a new one"));
    assert!(stored == current, "{name} no longer reads as it was written");
    stored
}

//! Finds the program under test.

use std::path::PathBuf;

/// The `rhizome` binary of the same build. `cargo verify it` builds it before the tests run.
/// Cargo puts tests below the binary's folder, at a depth that depends on its version.
pub fn binary() -> PathBuf {
    let test = std::env::current_exe().unwrap();
    let name = format!("rhizome{}", std::env::consts::EXE_SUFFIX);
    let found = test.ancestors().map(|folder| folder.join(&name)).find(|path| path.is_file());
    found.unwrap_or_else(|| panic!("no {name} above {}: run `cargo build`", test.display()))
}

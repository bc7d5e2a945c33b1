//! The desktop session. `run` owns the main thread, and the tray icon with it.

#[cfg(not(any(windows, target_os = "macos")))]
mod freedesktop;
#[cfg(any(windows, target_os = "macos"))]
mod native;
#[cfg(windows)]
pub mod registry;

#[cfg(not(any(windows, target_os = "macos")))]
pub use freedesktop::{has_display, notify, pick_folder, run};
#[cfg(any(windows, target_os = "macos"))]
pub use native::{has_display, notify, pick_folder, run};

use std::path::Path;
use std::process::Command;

const PICKER_TITLE: &str = "Choose a folder for Rhizome";

/// A command that opens no terminal window.
#[cfg(windows)]
pub fn command(program: &Path) -> Command {
    use std::os::windows::process::CommandExt;
    const CREATE_NO_WINDOW: u32 = 0x0800_0000;
    let mut command = Command::new(program);
    command.creation_flags(CREATE_NO_WINDOW);
    command
}

#[cfg(not(windows))]
pub fn command(program: &Path) -> Command {
    Command::new(program)
}

//! The flags of `folder add` that choose the directions of a sync.

use clap::Args;
use rhizome_api::folder::Mode;

/// At most one is set. With none, a directory keeps its mode.
#[derive(Args, Debug)]
#[group(multiple = false)]
pub(super) struct ModeFlags {
    /// Send changes, and never change the directory's files; it may be read-only.
    #[arg(long)]
    send_only: bool,
    /// Like --send-only, but deleting a file here keeps it on other devices.
    #[arg(long)]
    upload_only: bool,
    /// Receive changes, and send none.
    #[arg(long)]
    receive_only: bool,
    /// Send and receive, as a new directory does by default.
    #[arg(long)]
    two_way: bool,
}

impl ModeFlags {
    pub(super) fn chosen(&self) -> Option<Mode> {
        let flags = [
            (self.send_only, Mode::SendOnly),
            (self.upload_only, Mode::UploadOnly),
            (self.receive_only, Mode::ReceiveOnly),
            (self.two_way, Mode::TwoWay),
        ];
        flags.into_iter().find_map(|(is_set, mode)| is_set.then_some(mode))
    }
}

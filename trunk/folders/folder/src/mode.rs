//! The directions in which a directory syncs.

use crate::config::Config;
use crate::report::Reason;

/// Which changes pass between a directory and its folder.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub enum Mode {
    /// All changes, in both directions.
    #[default]
    TwoWay,
    /// Local changes are saved, and no file on the disk is changed.
    SendOnly,
    /// Incoming changes are written. Local ones are listed, and deleted files come back.
    ReceiveOnly,
    /// Like [`Mode::SendOnly`], but a local deletion ends no version.
    UploadOnly,
}

impl Config {
    /// Why local changes are not saved, if they are not.
    pub(crate) fn save_refusal(&self) -> Option<Reason> {
        match self.mode {
            _ if self.read_only => Some(Reason::ReadOnly),
            Mode::ReceiveOnly => Some(Reason::ReceiveOnly),
            Mode::TwoWay | Mode::SendOnly | Mode::UploadOnly => None,
        }
    }

    /// Whether local changes become versions.
    pub(crate) fn saves(&self) -> bool {
        self.save_refusal().is_none()
    }

    /// Whether local deletions end versions.
    pub(crate) fn spreads_deletions(&self) -> bool {
        self.saves() && self.mode != Mode::UploadOnly
    }

    /// Whether the engine may change the files on the disk.
    pub(crate) const fn writes_disk(&self) -> bool {
        matches!(self.mode, Mode::TwoWay | Mode::ReceiveOnly)
    }
}

//! The directions in which a directory syncs.

use crate::config::Config;
use crate::report::Reason;
use rhizome_files::RelPath;

/// The formats of cameras, scanners and recorders, which number their files and reuse the numbers.
const RECORDING_EXTENSIONS: &str = "3gp aac arw avi avif bmp cr2 cr3 crw dng flac gif heic heif \
    insv jpeg jpg m2ts m4a m4v mkv mod mov mp3 mp4 mpg mts mxf nef nrw ogg opus orf pdf pef png \
    raf raw rw2 srw tif tiff wav webm webp wma wmv";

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

    /// Whether other contents at `path` are a new file, so that the earlier one must be kept. The
    /// user may have deleted it between two scans, and a memory card has no inodes to show that.
    pub(crate) fn reuses_name(&self, path: &RelPath) -> bool {
        let extension = path.name().rsplit_once('.').map_or("", |(_, extension)| extension);
        self.mode == Mode::UploadOnly
            && RECORDING_EXTENSIONS.split(' ').any(|known| extension.eq_ignore_ascii_case(known))
    }

    /// Whether the engine may change the files on the disk.
    pub(crate) const fn writes_disk(&self) -> bool {
        matches!(self.mode, Mode::TwoWay | Mode::ReceiveOnly)
    }
}

//! Ignore rules: the defaults, followed by the `.rhizomeignore` at the top of the folder.

use crate::error::about;
use crate::platform::Dir;
use ignore::gitignore::{Gitignore, GitignoreBuilder};
use rhizome_files::RelPath;
use rhizome_folder::DiskError;
pub use rhizome_folder::IGNORE_FILE;
use std::path::Path;

/// The rules that precede those of [`IGNORE_FILE`], which can negate them with `!`.
///
/// rsync's temporary names, such as `.notes.Ab3dEf`, are missing because `.env.backup` looks alike.
pub const DEFAULT_RULES: &[&str] = &[
    // Syncing a repository file by file corrupts it.
    ".[gG][iI][tT]",
    // Vim, Emacs, Kate, GNOME and JetBrains.
    ".*.sw[a-px]",
    ".sw[a-px]",
    "*~",
    ".#*",
    r"\#*#",
    ".*.kate-swp",
    ".goutputstream-*",
    "*___jb_tmp___",
    "*___jb_old___",
    // Microsoft Office, LibreOffice and Obsidian.
    "~$*",
    "~*.tmp",
    ".~lock.*#",
    "**/.obsidian/workspace*.json",
    // Partial transfers, and files that were deleted while open.
    "*.crdownload",
    "*.crswap",
    ".fuse_hidden*",
    ".nfs????????????????*",
    // Syncthing, Dropbox, Nextcloud and ownCloud, Resilio Sync, and Google Drive.
    ".stfolder",
    ".stfolder.removed-*",
    ".stversions",
    ".stignore",
    ".syncthing.*.tmp",
    "~syncthing~*.tmp",
    ".dropbox",
    ".dropbox.attr",
    ".dropbox.cache",
    ".sync_*.db*",
    ".csync_journal.db*",
    ".nextcloudsync.log*",
    ".owncloudsync.log*",
    "/.sync/",
    "*.!sync",
    ".tmp.drivedownload",
    ".tmp.driveupload",
    // Rhizome's backups and pins. Each would contain all earlier ones.
    "rhizome-????-??-??T*Z-*.car",
    "rhizome-????-??-??T*Z-*.car.spaces",
    "rhizome-pins",
    ".rhizome-unfinished-*",
    // File managers.
    ".DS_Store",
    "._*",
    "Thumbs.db",
    "desktop.ini",
    // The top directory of a disk.
    "/lost+found",
    "/.Trash-*",
    "/.Trashes",
    "/.Spotlight-V100",
    "/.fseventsd",
    "/$RECYCLE.BIN",
    "/System Volume Information",
];

/// Bounds the memory and time that compiling the rules takes.
const BYTES_MAX: u64 = 1 << 20;

/// Compiled rules.
#[derive(Debug)]
pub(crate) struct Rules {
    source: Vec<u8>,
    matcher: Gitignore,
    problems: Vec<String>,
    /// The path of the pod's own folder, which no rule can include again.
    pod: Option<String>,
}

impl Rules {
    /// Reads the rules' text. An unreadable file is an error, or ignored files would be uploaded.
    pub(crate) fn read(top: &Dir) -> Result<Vec<u8>, DiskError> {
        let source = top.read_file(IGNORE_FILE.as_ref(), BYTES_MAX);
        source.map(Option::unwrap_or_default).map_err(|error| about("read `.rhizomeignore`", error))
    }

    pub(crate) fn compile(source: Vec<u8>, pod: Option<String>) -> Result<Self, DiskError> {
        let mut builder = GitignoreBuilder::new(".");
        for rule in DEFAULT_RULES {
            builder.add_line(None, rule).expect("the default rules are valid");
        }
        let mut problems = Vec::new();
        let text = String::from_utf8_lossy(&source);
        for (index, line) in text.trim_start_matches('\u{feff}').lines().enumerate() {
            // Paths are matched in NFC.
            if let Err(error) = builder.add_line(None, &rhizome_files::nfc(line)) {
                problems.push(format!("the rule in line {} has no effect: {error}", index + 1));
            }
        }
        let matcher = builder
            .build()
            .map_err(|error| DiskError::Other(format!("cannot use `.rhizomeignore`: {error}")))?;
        Ok(Self { source, matcher, problems, pod })
    }

    /// Whether they were compiled from these arguments.
    pub(crate) fn are_from(&self, source: &[u8], pod: Option<&str>) -> bool {
        self.source == source && self.pod.as_deref() == pod
    }

    /// Describes the lines that are not valid rules.
    pub(crate) fn problems(&self) -> &[String] {
        &self.problems
    }

    /// Whether the rules match this entry itself.
    pub(crate) fn matches(&self, path: impl AsRef<Path>, is_directory: bool) -> bool {
        self.pod.as_ref().is_some_and(|pod| path.as_ref() == Path::new(pod))
            || self.matcher.matched(path, is_directory).is_ignore()
    }

    /// Whether they match it or an ancestor. As in Git, no rule includes a file again whose
    /// directory is ignored.
    pub(crate) fn covers(&self, path: &RelPath, is_directory: bool) -> bool {
        let text = path.as_str();
        self.matches(text, is_directory)
            || text.match_indices('/').any(|(end, _)| self.matches(&text[..end], true))
    }
}

/// The path of the pod's folder within the directory `top`, if it is there.
pub(crate) fn locate_pod(top: &Path, pod: &Path) -> Result<Option<String>, DiskError> {
    let top = top.canonicalize().map_err(|error| about("open the directory", error))?;
    let pod = pod.canonicalize().map_err(|error| about("locate the pod's folder", error))?;
    if top.starts_with(&pod) {
        return Err(DiskError::Other("the directory is inside the pod's folder".to_owned()));
    }
    let Ok(inner) = pod.strip_prefix(&top) else { return Ok(None) };
    let names = Vec::from_iter(inner.iter().map(|name| name.to_string_lossy()));
    Ok(Some(rhizome_files::nfc(&names.join("/"))))
}

//! The Unix file operations that the file systems use.

pub(crate) use std::os::unix::fs::{
    DirBuilderExt, FileExt, OpenOptionsExt, PermissionsExt, symlink,
};

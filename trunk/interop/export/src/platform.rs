//! What differs between systems: permissions and symbolic links.

use std::io;
use std::path::Path;

/// Lets everyone who may read a file run it.
pub(crate) fn make_executable(file: &std::fs::File) -> io::Result<()> {
    let permissions = file.metadata()?.permissions();
    #[cfg(unix)]
    let permissions = {
        use std::os::unix::fs::PermissionsExt;
        PermissionsExt::from_mode(permissions.mode() | ((permissions.mode() & 0o444) >> 2))
    };
    file.set_permissions(permissions)
}

/// Removes all permissions of the group and of others from a file or directory.
pub(crate) fn make_private(path: &Path) -> io::Result<()> {
    let permissions = path.metadata()?.permissions();
    #[cfg(unix)]
    let permissions = {
        use std::os::unix::fs::PermissionsExt;
        PermissionsExt::from_mode(permissions.mode() & 0o7700)
    };
    std::fs::set_permissions(path, permissions)
}

/// Replaces a file with a link to the path that it contains. The file stays where the system, the
/// disk or that path allows no link.
pub(crate) fn make_link(path: &Path) -> io::Result<()> {
    #[cfg(unix)]
    {
        use std::io::Write;
        use std::os::unix::ffi::OsStrExt;
        let target = std::fs::read(path)?;
        std::fs::remove_file(path)?;
        let linked = std::os::unix::fs::symlink(std::ffi::OsStr::from_bytes(&target), path);
        linked.or_else(|_| std::fs::File::create_new(path)?.write_all(&target))
    }
    #[cfg(not(unix))]
    {
        path.symlink_metadata().map(drop)
    }
}

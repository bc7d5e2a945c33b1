//! Everything of the local API that differs between systems: where it listens, who may connect,
//! what the computer is called, whom files belong to.
//!
//! On Unix it is a socket in a private folder. On Windows it is a named pipe that only the pod's
//! user can open.

use rhizome_api::socket_path;
use std::fs::{File, OpenOptions, TryLockError};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::Instant;

#[cfg(windows)]
pub use rhizome_system::windows;
pub use rhizome_system::{
    create_private_file, create_private_folder, has_battery, is_open_to_others, last_change,
    memory_total, memory_used, plain_path, real_path, rename, sync_file,
};

/// The file that only one pod of a folder can lock.
const LOCK: &str = "lock";

/// How long a pod that was told to end is waited for: it may have much to write.
const CLOSING_LIMIT: Duration = Duration::from_secs(10);

/// How often it is looked whether it has ended.
const CLOSING_PAUSE: Duration = Duration::from_millis(5);

/// Longest name of a computer that is taken for a device's name.
const NAME_CHARACTERS_MAX: usize = 64;

/// What accepts connections of the local API.
pub type Listener = system::Listener;

/// Where the local API listens.
pub struct Door {
    /// What accepts connections.
    pub listener: Listener,
    /// What others knock at.
    pub sign: Sign,
}

/// Shows others that a pod listens here; dropping it takes that away.
pub struct Sign {
    path: PathBuf,
    file: Option<FileId>,
}

impl Sign {
    fn at(path: PathBuf) -> Self {
        Self { file: system::file_id(&path), path }
    }
}

impl Drop for Sign {
    fn drop(&mut self) {
        // Another folder may be in the place of this one's by now, with a pod of its own.
        if system::file_id(&self.path) == self.file {
            // If it stays, the next pod removes it.
            let _ = std::fs::remove_file(&self.path);
        }
    }
}

/// Tells a file from another one that has taken its name: its device, and its number there.
pub type FileId = (u64, u64);

/// Which file a pod of this folder locks, where the system tells. A copy of the folder has another.
pub fn lock_id(dir: &Path) -> Option<FileId> {
    system::file_id(&dir.join("run").join(LOCK))
}

/// This process's claim on a pod's folder. It is taken before anything there is opened and let go
/// of last; the system does so, too, when the process ends, however it ends.
#[derive(Debug)]
pub struct Claim {
    _lock: File,
}

/// The one path of a folder, however it is spelt: pods and whoever asks them meet by it. A folder
/// that is not there yet has the path that it will have.
#[must_use]
pub fn real_folder(dir: &Path) -> PathBuf {
    let dir = std::path::absolute(dir).unwrap_or_else(|_| dir.to_owned());
    let real = dir.ancestors().find_map(|above| {
        let below = dir.strip_prefix(above).ok()?;
        Some(real_path(above).ok()?.join(below))
    });
    // Joining nothing leaves a slash at the end.
    real.unwrap_or(dir).components().collect()
}

/// Takes the pod's folder for this process, if no other pod serves it. One that still opens it, or
/// was told to end and still closes it, is waited for: it shows no sign yet, or none any more.
pub async fn claim(dir: &Path) -> io::Result<Claim> {
    let dir = real_folder(dir);
    let sign = system::sign(&socket_path(&dir));
    let run = dir.join("run");
    rhizome_store::create_private_folder(&run)?;
    let lock = OpenOptions::new().create(true).truncate(false).write(true).open(run.join(LOCK))?;
    if lock_in_time(&lock, || !sign.exists()).await? {
        // What a pod left that was killed would tell others that this one listens already.
        drop(Sign::at(sign));
        return Ok(Claim { _lock: lock });
    }
    Err(io::Error::new(io::ErrorKind::AddrInUse, "another pod is using this folder"))
}

/// Waits until no pod has the folder open, not even one that closes it. `false` if that takes long.
pub async fn is_let_go(dir: &Path) -> bool {
    let Ok(lock) = File::open(dir.join("run").join(LOCK)) else { return true };
    lock_in_time(&lock, || true).await.unwrap_or(true)
}

/// Locks a file that somebody else may hold, waiting while `goes_on` and not too long.
async fn lock_in_time(file: &File, goes_on: impl Fn() -> bool) -> io::Result<bool> {
    let deadline = Instant::now() + CLOSING_LIMIT;
    loop {
        match file.try_lock() {
            Ok(()) => return Ok(true),
            Err(TryLockError::Error(error)) => return Err(error),
            Err(TryLockError::WouldBlock) if goes_on() && Instant::now() < deadline => {
                tokio::time::sleep(CLOSING_PAUSE).await;
            }
            Err(TryLockError::WouldBlock) => return Ok(false),
        }
    }
}

/// Listens. What an earlier pod left is removed.
pub async fn open_door(dir: &Path) -> io::Result<Door> {
    let dir = real_folder(dir);
    let (listener, sign) = system::listen(&dir, &socket_path(&dir)).await?;
    Ok(Door { listener, sign: Sign::at(sign) })
}

/// A connection to the local API of a pod.
pub type Connection = system::Connection;

/// Connects to the socket at `path`, if it is in the hands of whoever owns `dir`.
pub async fn connect(path: &Path, dir: &Path) -> io::Result<Connection> {
    system::connect(path, dir).await
}

/// Where the pod of whoever runs this program is, unless somebody says otherwise: in `RHIZOME_DIR`,
/// or where this system keeps the data of programs. `None`: there is no home folder.
#[must_use]
pub fn usual_folder() -> Option<PathBuf> {
    let named = std::env::var_os("RHIZOME_DIR").filter(|dir| !dir.is_empty()).map(PathBuf::from);
    named.or_else(default_folder)
}

/// Like [`usual_folder`], without `RHIZOME_DIR`.
#[must_use]
pub fn default_folder() -> Option<PathBuf> {
    let dirs = directories::ProjectDirs::from("", "", "rhizome")?;
    Some(local_unless_roaming(dirs.data_local_dir(), dirs.data_dir()).to_owned())
}

/// The two differ only on Windows, where a roaming profile would copy a device's keys and journal
/// to other computers. A pod that an earlier version created there stays in use.
fn local_unless_roaming<'a>(local: &'a Path, roaming: &'a Path) -> &'a Path {
    let is_used = |dir: &Path| dir.read_dir().is_ok_and(|mut entries| entries.next().is_some());
    if is_used(roaming) && !is_used(local) { roaming } else { local }
}

/// Networks that programs make for themselves: nobody else is there.
const INNER_NETWORKS: [&str; 5] = ["docker", "br-", "veth", "virbr", "podman"];

/// Most networks that are named: whoever dials tries them all.
const NETWORKS_MAX: usize = 4;

/// Where other computers reach a socket that listens on all networks of this one. First comes the
/// one that leads to the rest of the world.
pub fn network_addresses(listening: SocketAddr) -> Vec<String> {
    let found = if_addrs::get_if_addrs().unwrap_or_else(|error| {
        tracing::warn!(%error, "cannot list network interfaces");
        Vec::new()
    });
    let usable = |one: &IpAddr| one.is_ipv4() || listening.is_ipv6();
    let mut addresses: Vec<IpAddr> = found
        .into_iter()
        .filter(|one| !one.is_loopback() && !one.is_link_local())
        .filter(|one| !INNER_NETWORKS.iter().any(|inner| one.name.starts_with(inner)))
        .map(|one| one.ip())
        .filter(usable)
        .collect();
    let outward = [outward("0.0.0.0:0", "192.0.2.1:9"), outward("[::]:0", "[2001:db8::1]:9")];
    addresses.sort_unstable_by_key(|ip| (!outward.contains(&Some(*ip)), *ip));
    addresses.dedup();
    addresses.truncate(NETWORKS_MAX);
    addresses.into_iter().map(|ip| SocketAddr::new(ip, listening.port()).to_string()).collect()
}

/// From which address this computer would speak to one far away. Nothing is sent.
fn outward(from: &str, to: &str) -> Option<IpAddr> {
    let socket = std::net::UdpSocket::bind(from).ok()?;
    socket.connect(to).ok()?;
    socket.local_addr().ok().map(|local| local.ip())
}

/// What the computer is called, for a device that got no name.
pub fn computer_name() -> String {
    let name = system::host_name().unwrap_or_default();
    let name: String = name.trim().chars().take(NAME_CHARACTERS_MAX).collect();
    if name.is_empty() { "this computer".to_owned() } else { name }
}

/// Creates a temporary folder in `place`, for its owner alone.
///
/// # Errors
///
/// Fails if `place` is missing or not writable.
pub fn private_temp_dir(place: &Path, prefix: &str) -> io::Result<tempfile::TempDir> {
    let mut builder = tempfile::Builder::new();
    #[cfg(unix)]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
    builder.prefix(prefix).tempdir_in(place)
}

#[cfg(unix)]
mod system {
    use std::fs::Permissions;
    use std::io;
    use std::os::unix::fs::{MetadataExt, PermissionsExt};
    use std::path::{Path, PathBuf};
    use tokio::net::{UnixListener, UnixStream};

    pub(super) type Listener = UnixListener;
    pub(super) type Connection = UnixStream;

    pub(super) async fn connect(path: &Path, dir: &Path) -> io::Result<Connection> {
        check_owner(path, dir)?;
        UnixStream::connect(path).await
    }

    /// A socket outside of `dir` lies where others may write, so its folder must have the same
    /// owner as `dir` and be closed to everybody else.
    fn check_owner(path: &Path, dir: &Path) -> io::Result<()> {
        if path.starts_with(dir) {
            return Ok(());
        }
        let folder = path.parent().unwrap_or(Path::new("/"));
        let (theirs, ours) = (std::fs::symlink_metadata(folder)?, std::fs::metadata(dir)?);
        if !theirs.is_dir() || theirs.uid() != ours.uid() || theirs.mode() & 0o077 != 0 {
            let message = format!("{} is not private to the current user", folder.display());
            return Err(io::Error::new(io::ErrorKind::PermissionDenied, message));
        }
        Ok(())
    }

    pub(super) async fn listen(dir: &Path, path: &Path) -> io::Result<(Listener, PathBuf)> {
        let folder = path.parent().unwrap_or(Path::new("/"));
        rhizome_store::create_private_folder(folder)?;
        if path.starts_with(dir) {
            std::fs::set_permissions(folder, Permissions::from_mode(0o700))?;
        }
        check_owner(path, dir)?;
        // A socket is in the folder before anybody listens at it, so it gets its name afterwards.
        let unnamed = path.with_file_name("new.sock");
        match std::fs::remove_file(&unnamed) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        let listener = UnixListener::bind(&unnamed)?;
        std::fs::set_permissions(&unnamed, Permissions::from_mode(0o600))?;
        std::fs::rename(&unnamed, path)?;
        Ok((listener, sign(path)))
    }

    pub(super) fn file_id(path: &Path) -> Option<super::FileId> {
        std::fs::symlink_metadata(path).ok().map(|found| (found.dev(), found.ino()))
    }

    /// The socket itself.
    pub(super) fn sign(path: &Path) -> PathBuf {
        path.to_owned()
    }

    pub(super) fn host_name() -> Option<String> {
        rustix::system::uname().nodename().to_str().ok().map(str::to_owned)
    }
}

#[cfg(windows)]
mod system {
    use interprocess::local_socket::tokio::prelude::*;
    use interprocess::local_socket::{GenericNamespaced, ListenerOptions};
    use interprocess::os::windows::local_socket::ListenerOptionsExt;
    use interprocess::os::windows::security_descriptor::SecurityDescriptor;
    use rhizome_system::windows::user_of;
    use std::io;
    use std::path::{Path, PathBuf};
    use std::time::Duration;
    use widestring::U16CString;

    /// Keeps a persistent error, such as a lack of handles, from spinning.
    const ACCEPT_RETRY: Duration = Duration::from_millis(100);

    /// The server end of the named pipe.
    pub struct Listener(LocalSocketListener);

    pub(super) type Connection = LocalSocketStream;

    impl axum::serve::Listener for Listener {
        type Io = Connection;
        type Addr = ();

        async fn accept(&mut self) -> (Connection, ()) {
            loop {
                match self.0.accept().await {
                    Ok(connection) => return (connection, ()),
                    Err(error) => tracing::warn!(%error, "cannot accept a pipe connection"),
                }
                tokio::time::sleep(ACCEPT_RETRY).await;
            }
        }

        fn local_addr(&self) -> io::Result<()> {
            Ok(())
        }
    }

    /// Checks the server's user before anything is sent: after a crash, another user could create
    /// a pipe with the recorded name.
    pub(super) async fn connect(path: &Path, _dir: &Path) -> io::Result<Connection> {
        let name = std::fs::read_to_string(sign(path))?;
        let connection = Connection::connect(name.to_ns_name::<GenericNamespaced>()?).await?;
        let server = connection.peer_creds()?.pid().map(user_of).transpose()?;
        if server != Some(user_of(std::process::id())?) {
            let message = "the pod's pipe belongs to another user";
            return Err(io::Error::new(io::ErrorKind::PermissionDenied, message));
        }
        Ok(connection)
    }

    /// The name is random because all users share one namespace for pipes.
    pub(super) async fn listen(_dir: &Path, path: &Path) -> io::Result<(Listener, PathBuf)> {
        let suffix = data_encoding::HEXLOWER.encode(&crate::clock::random::<16>());
        let name = format!("rhizome-{suffix}");
        // SDDL: a protected access list whose only entry allows this user everything.
        let access = format!("D:P(A;;GA;;;{})", user_of(std::process::id())?);
        let access = SecurityDescriptor::deserialize(&U16CString::from_str_truncate(access))?;
        let listener = ListenerOptions::new()
            .name(name.as_str().to_ns_name::<GenericNamespaced>()?)
            .security_descriptor(access)
            .create_tokio()?;
        rhizome_store::write_private(&sign(path), name.as_bytes())?;
        Ok((Listener(listener), sign(path)))
    }

    /// A folder with open files cannot be moved here.
    pub(super) const fn file_id(_path: &Path) -> Option<super::FileId> {
        None
    }

    /// The file that holds the pipe's name.
    pub(super) fn sign(path: &Path) -> PathBuf {
        path.with_extension("pipe")
    }

    pub(super) fn host_name() -> Option<String> {
        std::env::var("COMPUTERNAME").ok()
    }
}

#[cfg(unix)]
#[cfg(test)]
mod tests;

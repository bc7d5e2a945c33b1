//! Everything that differs between systems: owners of files, processes of their own.

#[cfg(windows)]
mod run_key;

use std::io;
use std::path::Path;
use std::process::Command;

#[cfg(windows)]
pub(crate) use run_key::RunKey;

pub(crate) use rhizome_home::platform::create_private_folder as create_private_dir;

/// Creates a new private folder for the owner of the folder `like`.
pub(crate) fn create_dir_like(path: &Path, like: &Path) -> io::Result<()> {
    #[cfg(unix)]
    {
        use std::os::unix::fs::DirBuilderExt;
        std::fs::DirBuilder::new().mode(0o700).create(path)?;
        let (user, group) = ordinary_owner(like).unzip();
        std::os::unix::fs::lchown(path, user, group)
    }
    #[cfg(not(unix))]
    {
        let _ = like;
        match path.try_exists()? {
            true => Err(io::ErrorKind::AlreadyExists.into()),
            false => create_private_dir(path),
        }
    }
}

/// Whether a folder belongs to another user than this process runs as.
pub(crate) fn is_others(folder: &Path) -> io::Result<bool> {
    #[cfg(unix)]
    {
        use std::os::unix::fs::MetadataExt;
        Ok(std::fs::metadata(folder)?.uid() != rustix::process::geteuid().as_raw())
    }
    #[cfg(not(unix))]
    {
        std::fs::metadata(folder).map(|_| false)
    }
}

/// Whether this process may write in a folder, and what it makes there is not of the folder's
/// owner, who could not use it. Some disks give all files one owner, whoever writes.
pub(crate) fn would_take_over(folder: &Path) -> bool {
    #[cfg(unix)]
    if is_others(folder).unwrap_or(false) {
        use std::os::unix::fs::MetadataExt;
        let made = tempfile::tempfile_in(folder).and_then(|file| file.metadata());
        return made.is_ok_and(|made| folder.metadata().is_ok_and(|it| it.uid() != made.uid()));
    }
    #[cfg(not(unix))]
    let _ = folder;
    false
}

/// The user and group ids of a folder's owner, unless that is root or the system has no such ids.
pub(crate) fn ordinary_owner(folder: &Path) -> Option<(u32, u32)> {
    #[cfg(unix)]
    {
        use std::os::unix::fs::MetadataExt;
        folder.metadata().ok().map(|it| (it.uid(), it.gid())).filter(|(user, _)| *user != 0)
    }
    #[cfg(not(unix))]
    {
        let _ = folder;
        None
    }
}

/// Makes a command run as the owner of a folder.
pub(crate) fn run_as_owner(command: &mut Command, folder: &Path) {
    #[cfg(unix)]
    if let Some((user, group)) = ordinary_owner(folder) {
        use std::os::unix::process::CommandExt;
        command.uid(user).gid(group);
    }
    #[cfg(not(unix))]
    let _ = (command, folder);
}

/// Whether every user can reach and run a program.
pub(crate) fn is_executable_by_all(program: &Path) -> bool {
    #[cfg(unix)]
    {
        use std::os::unix::fs::MetadataExt;
        program.ancestors().all(|path| path.metadata().is_ok_and(|it| it.mode() & 0o001 != 0))
    }
    #[cfg(not(unix))]
    program.exists()
}

/// Lets this process open as many files as the system allows it: each identity that is hosted takes
/// two while its devices are connected, and a process begins with room for a few hundred.
pub(crate) fn open_many_files() {
    #[cfg(unix)]
    {
        use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
        /// From macOS's `OPEN_MAX`: it says that there is no limit, and takes no more than this.
        const MACOS_MAX: u64 = 10_240;
        let Rlimit { current: Some(current), maximum } = getrlimit(Resource::Nofile) else {
            return;
        };
        for wanted in [maximum, Some(MACOS_MAX)] {
            let is_more = wanted.is_none_or(|wanted| wanted > current);
            if is_more && setrlimit(Resource::Nofile, Rlimit { current: wanted, maximum }).is_ok() {
                return;
            }
        }
    }
}

/// Waits until somebody presses Ctrl-C or closes the terminal, or the system asks this process to
/// end.
pub(crate) async fn asked_to_end() -> io::Result<()> {
    #[cfg(unix)]
    {
        use tokio::signal::unix::{SignalKind, signal};
        let mut end = signal(SignalKind::terminate())?;
        let mut hang_up = dies_of_hang_up().then(|| signal(SignalKind::hangup())).transpose()?;
        tokio::select! {
            pressed = tokio::signal::ctrl_c() => pressed,
            _ = end.recv() => Ok(()),
            Some(()) = async { hang_up.as_mut()?.recv().await } => Ok(()),
        }
    }
    #[cfg(windows)]
    {
        let mut close = tokio::signal::windows::ctrl_close()?;
        tokio::select! {
            pressed = tokio::signal::ctrl_c() => pressed,
            _ = close.recv() => Ok(()),
            () = session_end() => Ok(()),
        }
    }
}

/// Waits until the user signs out or Windows shuts down. Windows then waits for this process.
#[cfg(windows)]
async fn session_end() {
    static ENDING: tokio::sync::Notify = tokio::sync::Notify::const_new();
    let handler = || {
        ENDING.notify_one();
        loop {
            std::thread::park();
        }
    };
    // This fails without a desktop, as over SSH, where no session ends.
    std::thread::spawn(move || rhizome_home::platform::windows::on_session_end(handler));
    ENDING.notified().await;
}

/// Runs `editor` on a file through the shell, because it may include flags.
pub(crate) fn editor_command(editor: &str, file: &Path) -> Command {
    #[cfg(unix)]
    {
        // Ctrl-C is the editor's.
        let mut command = Command::new("sh");
        command.args(["-c", &format!("trap : INT; {editor} \"$1\""), "sh"]).arg(file);
        command
    }
    #[cfg(windows)]
    {
        use std::os::windows::process::CommandExt;
        // The prompt would expand a `%` in the path, but not in the value of a variable.
        let mut command = Command::new("cmd");
        command.raw_arg(format!("/d /s /c \"{editor} \"%RHIZOME_EDITED%\"\""));
        command.env("RHIZOME_EDITED", file);
        command
    }
}

/// Whether this process is known not to ignore SIGHUP, as it does under `nohup`: listening would
/// undo that. Only Linux says so without unsafe code (`proc_pid_status(5)`).
#[cfg(unix)]
fn dies_of_hang_up() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    ignored.is_some_and(|mask| u64::from_str_radix(mask.trim(), 16).is_ok_and(|it| it & 1 == 0))
}

/// Runs a program in the place of this one: keys, signals and the exit code are its own. Returns
/// only if that cannot be started.
pub(crate) async fn hand_over(mut command: Command) -> io::Error {
    #[cfg(unix)]
    {
        use std::os::unix::process::CommandExt;
        command.exec()
    }
    #[cfg(not(unix))]
    match tokio::task::spawn_blocking(move || command.status()).await {
        Ok(Ok(ended)) => std::process::exit(ended.code().unwrap_or(1)),
        Ok(Err(error)) => error,
        Err(error) => io::Error::other(error),
    }
}

/// Makes the process a group of its own, so that Ctrl-C for us does not reach it, and hands it none
/// of the files that we were given: a script would wait for its lock or its pipe for ever.
pub(crate) fn detach(command: &mut Command) {
    #[cfg(unix)]
    {
        use std::os::unix::process::CommandExt;
        close_fds::set_fds_cloexec_threadsafe(3, &[]);
        command.process_group(0);
    }
    #[cfg(not(unix))]
    {
        use std::os::windows::process::CommandExt;
        /// From the system's process creation flags: no console, no signals of this one.
        const DETACHED_PROCESS: u32 = 0x0000_0008;
        static ONCE: std::sync::Once = std::sync::Once::new();
        ONCE.call_once(disinherit_standard_streams);
        command.creation_flags(DETACHED_PROCESS);
    }
}

/// Replaces the output handles with duplicates that cannot be inherited. A child inherits the
/// originals even if its own output is redirected.
#[cfg(windows)]
fn disinherit_standard_streams() {
    use filedescriptor::{FileDescriptor, StdioDescriptor};
    use std::os::windows::io::AsRawHandle;
    let is_shared = io::stdout().as_raw_handle() == io::stderr().as_raw_handle();
    // Dropping these closes the originals.
    let _output = FileDescriptor::redirect_stdio(&io::stdout().lock(), StdioDescriptor::Stdout);
    let errors = FileDescriptor::redirect_stdio(&io::stderr().lock(), StdioDescriptor::Stderr);
    if is_shared {
        std::mem::forget(errors);
    }
}

#[cfg(all(test, unix))]
mod tests {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

    #[test]
    fn a_pod_may_open_as_many_files_as_the_system_allows() {
        let Rlimit { maximum, .. } = getrlimit(Resource::Nofile);
        let Some(most) = maximum else { return };
        let lower = Rlimit { current: Some(most - 1), maximum };
        setrlimit(Resource::Nofile, lower).unwrap();
        super::open_many_files();
        assert_eq!(getrlimit(Resource::Nofile).current, maximum);
    }
}

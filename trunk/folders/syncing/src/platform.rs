//! Starts and ends a decoder process together with the programs that it runs.

pub(crate) use system::{crash_state, isolate, kill_group};

/// The exit code of a Rust program after a panic.
const PANIC_CODE: i32 = 101;

#[cfg(unix)]
mod system {
    use rhizome_files::pack::State;
    use rustix::process::{Pid, Signal, kill_process_group};
    use std::os::unix::process::ExitStatusExt;
    use std::process::ExitStatus;
    use tokio::process::Command;

    pub(crate) fn isolate(command: &mut Command) {
        command.process_group(0);
    }

    /// The leader must not have been reaped, or its id could be another group's.
    pub(crate) fn kill_group(leader: u32) {
        if let Some(leader) = i32::try_from(leader).ok().and_then(Pid::from_raw) {
            let _ = kill_process_group(leader, Signal::KILL);
        }
    }

    /// What a failed decoder shows about its file. `None` if the cause is elsewhere.
    pub(crate) fn crash_state(status: ExitStatus) -> Option<State> {
        match status.signal().and_then(Signal::from_named_raw) {
            // A failed allocation aborts.
            Some(Signal::ABORT | Signal::XCPU | Signal::XFSZ) => Some(State::TooLarge),
            Some(Signal::SEGV) => Some(State::Damaged),
            _ => (status.code() == Some(super::PANIC_CODE)).then_some(State::Damaged),
        }
    }
}

#[cfg(windows)]
mod system {
    use rhizome_files::pack::State;
    use std::process::ExitStatus;
    use tokio::process::Command;

    const IDLE_PRIORITY_CLASS: u32 = 0x40;
    const CREATE_NO_WINDOW: u32 = 0x0800_0000;

    pub(crate) fn isolate(command: &mut Command) {
        command.creation_flags(IDLE_PRIORITY_CLASS | CREATE_NO_WINDOW);
    }

    /// Only the decoder itself ends, when it is dropped.
    pub(crate) const fn kill_group(_: u32) {}

    pub(crate) fn crash_state(status: ExitStatus) -> Option<State> {
        (status.code() == Some(super::PANIC_CODE)).then_some(State::Damaged)
    }
}

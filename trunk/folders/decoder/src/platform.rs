//! Resource limits and signals, which only Unix has. On Windows, the pod's timeout and the limits
//! on file size and pixels remain.

pub(crate) use system::{is_over_limit, limit_this_process};

#[cfg(unix)]
mod system {
    use rustix::process::{Resource, Rlimit, Signal, getrlimit, setrlimit};
    use std::io;
    use std::os::unix::process::ExitStatusExt;
    use std::process::ExitStatus;

    /// Enough for a picture of 200 megapixels.
    const MEMORY_BYTES: u64 = 2 << 30;

    /// For each process.
    const CPU_S: u64 = 120;

    /// For each file that a program writes.
    const OUTPUT_BYTES: u64 = 128 << 20;

    const NICENESS: i32 = 10;

    pub(crate) fn limit_this_process() -> io::Result<()> {
        // It fails only if the priority is lower already.
        let _ = rustix::process::nice(NICENESS);
        // macOS refuses a limit below the address space that it maps into every process.
        if let Err(error) = lower(Resource::Data, MEMORY_BYTES, MEMORY_BYTES)
            && cfg!(target_os = "linux")
        {
            return Err(error);
        }
        // Only the soft limit sends a signal that differs from a kill by somebody else.
        lower(Resource::Cpu, CPU_S, CPU_S + 5)?;
        lower(Resource::Fsize, OUTPUT_BYTES, OUTPUT_BYTES)?;
        // A core file would hold the user's file.
        lower(Resource::Core, 0, 0)
    }

    fn lower(resource: Resource, soft: u64, hard: u64) -> io::Result<()> {
        let Rlimit { current, maximum } = getrlimit(resource);
        let least = |old: Option<u64>, new: u64| Some(old.map_or(new, |old| old.min(new)));
        let limit = Rlimit { current: least(current, soft), maximum: least(maximum, hard) };
        Ok(setrlimit(resource, limit)?)
    }

    /// Whether a limit ended a program. `None` if it was stopped from outside.
    pub(crate) fn is_over_limit(status: ExitStatus) -> Option<bool> {
        match status.signal().and_then(Signal::from_named_raw) {
            Some(Signal::KILL | Signal::TERM | Signal::INT | Signal::HUP) => None,
            signal => Some(matches!(signal, Some(Signal::XCPU | Signal::XFSZ))),
        }
    }
}

#[cfg(not(unix))]
mod system {
    pub(crate) fn limit_this_process() -> std::io::Result<()> {
        Ok(())
    }

    pub(crate) fn is_over_limit(_: std::process::ExitStatus) -> Option<bool> {
        Some(false)
    }
}

//! Runs the decoder process for one file, and checks what it leaves.

use super::original::{Original, unwritten};
use crate::platform;
use rhizome_api::{ApiError, Problem};
use rhizome_files::media::{self, ENTRY_FILE, Format, INPUT_FILE, REQUEST_FILE, Request};
use rhizome_files::pack::{Entry, Output, PackKind, RESULT_BYTES_MAX, State};
use rhizome_home::blocking::block_in_place;
use rhizome_home::platform::private_temp_dir;
use std::env;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;
use tokio::process::{Child, Command};

/// In the pod's folder. It holds one decrypted file at a time.
const SCRATCH_DIRECTORY: &str = "decoding";

/// The decoder limits its own CPU time. This ends one that hangs, or that gets no CPU.
const TIMEOUT: Duration = Duration::from_secs(10 * 60);

/// The variables that programs need to start. The others may hold secrets.
const VARIABLES: [&str; 4] = ["PATH", "LD_LIBRARY_PATH", "LIBHEIF_PLUGIN_PATH", "SystemRoot"];

/// The directory in which decoders work.
pub(super) struct Scratch(PathBuf);

/// Kills a decoder and its programs if it is dropped before the decoder has ended.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        self.0.id().into_iter().for_each(platform::kill_group);
    }
}

impl Scratch {
    /// Deletes what a crash has left.
    pub fn open(pod: &Path) -> Self {
        let dir = pod.join(SCRATCH_DIRECTORY);
        if let Err(error) = fs::remove_dir_all(&dir)
            && error.kind() != ErrorKind::NotFound
        {
            tracing::warn!(%error, "cannot empty the decoder's directory");
        }
        Self(dir)
    }

    /// Fails only for causes outside the file, so that the caller can try again.
    pub async fn decode(
        &mut self,
        program: &Path,
        original: &Original<'_>,
        kind: PackKind,
        format: Format,
    ) -> Result<Output, ApiError> {
        let create = || match fs::create_dir(&self.0) {
            Err(error) if error.kind() != ErrorKind::AlreadyExists => Err(error),
            _ => private_temp_dir(&self.0, "file-"),
        };
        let dir = block_in_place(create).map_err(|it| unwritten(&it))?;
        let is_whole = original.stage(format, &dir.path().join(INPUT_FILE)).await?;
        let (version, state) =
            (original.version(), if is_whole { State::Ok } else { State::TooLarge });
        let request = Request {
            entry: Entry::new(version.sha256, version.id, state),
            name: version.path.name().to_owned(),
            mtime_ms: version.mtime_ms,
        };
        let write = || fs::write(dir.path().join(REQUEST_FILE), serde_json::to_vec(&request)?);
        block_in_place(write).map_err(|it| unwritten(&it))?;
        let failed = |error: io::Error| {
            ApiError::new(Problem::INTERNAL, "the decoder failed").caused_by(&error)
        };
        let status = run(program, dir.path()).await.map_err(failed)?;
        block_in_place(move || collect(dir.path(), status, kind, &request.entry)).map_err(failed)
    }
}

async fn run(program: &Path, dir: &Path) -> io::Result<ExitStatus> {
    let mut command = Command::new(program);
    command.arg(media::COMMAND).arg(dir).env_clear();
    command.envs(VARIABLES.into_iter().filter_map(|name| Some((name, env::var_os(name)?))));
    // The allocator reserves 1 GiB by default, which would count towards the memory limit.
    command.env("MIMALLOC_ARENA_RESERVE", "64MiB");
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).kill_on_drop(true);
    platform::isolate(&mut command);
    let mut running = Running(command.spawn()?);
    tokio::time::timeout(TIMEOUT, running.0.wait()).await?
}

fn collect(dir: &Path, status: ExitStatus, kind: PackKind, asked: &Entry) -> io::Result<Output> {
    let mut entry: Entry = serde_json::from_slice(&read(&dir.join(ENTRY_FILE))?)?;
    if !status.success() {
        let state = platform::crash_state(status);
        entry.state = state.ok_or_else(|| io::Error::other(status.to_string()))?;
    }
    if !entry.suits(kind) || (entry.sha256, entry.version) != (asked.sha256, asked.version) {
        return Err(io::Error::other("its entry is invalid"));
    }
    let mut results: [Vec<u8>; 3] = Default::default();
    if entry.state == State::Ok {
        for role in if kind == PackKind::Media { 0..2 } else { 2..3 } {
            results[role] = read(&dir.join(media::RESULT_FILES[role]))?;
        }
    }
    Ok(Output { kind, entry, results })
}

fn read(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(RESULT_BYTES_MAX as u64 + 1).read_to_end(&mut bytes)?;
    if bytes.len() > RESULT_BYTES_MAX { Err(ErrorKind::FileTooLarge.into()) } else { Ok(bytes) }
}

/// Whether a program is on the pod's `PATH`.
pub(super) fn is_installed(program: &str) -> bool {
    let name = format!("{program}{}", env::consts::EXE_SUFFIX);
    env::split_paths(&env::var_os("PATH").unwrap_or_default()).any(|dir| dir.join(&name).is_file())
}

/// The Debian package that has a program.
pub(super) fn package(program: &str) -> &str {
    match program {
        "heif-convert" => "libheif-examples",
        "pdftotext" => "poppler-utils",
        same => same,
    }
}

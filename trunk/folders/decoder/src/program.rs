//! Runs an installed program, and tells a missing program or codec from a damaged file.

use crate::{Failure, platform};
use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::process::{Command, Stdio};

/// The file that receives a program's standard output.
pub(crate) const OUTPUT_FILE: &str = "stdout";

const ERRORS_FILE: &str = "stderr";
const ERRORS_BYTES_MAX: u64 = 64 << 10;

/// What ffmpeg and libheif print if they were built without a codec, as some distributions do.
const NO_CODEC: [&str; 5] = [
    "Decoder (codec",
    "no decoder found",
    "Unsupported codec",
    "No decoding plugin",
    "has not been built in",
];

/// Runs `program`. `reported` is the name under which it counts as missing.
pub(crate) fn run(
    program: &str,
    reported: &'static str,
    arguments: &[&str],
) -> Result<(), Failure> {
    let mut command = Command::new(program);
    command.args(arguments).env("LC_ALL", "C").stdin(Stdio::null());
    command.stdout(File::create(OUTPUT_FILE)?).stderr(File::create(ERRORS_FILE)?);
    let status = match command.status() {
        Err(error) if error.kind() == ErrorKind::NotFound => {
            return Err(Failure::Missing(reported));
        }
        status => status?,
    };
    if status.success() {
        return Ok(());
    }
    let errors = String::from_utf8_lossy_owned(read(ERRORS_FILE, ERRORS_BYTES_MAX)?);
    // 127 is the exit code of a program whose shared libraries are missing.
    let is_incomplete = status.code() == Some(127) || NO_CODEC.iter().any(|it| errors.contains(it));
    Err(match platform::is_over_limit(status) {
        _ if errors.contains("No space left") => io::Error::from(ErrorKind::StorageFull).into(),
        None => io::Error::other(format!("{program} was stopped")).into(),
        Some(true) => Failure::TooLarge,
        Some(false) if is_incomplete => Failure::Missing(reported),
        Some(false) => Failure::Damaged,
    })
}

/// The beginning of a file.
pub(crate) fn read(name: &str, bytes_max: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(name)?.take(bytes_max).read_to_end(&mut bytes)?;
    Ok(bytes)
}

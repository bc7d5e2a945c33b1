//! The pod that this shell belongs to, and the `rhizome` program that runs it.

use crate::platform;
use directories::BaseDirs;
use rhizome_home::platform::{real_folder, usual_folder};
use sha2::{Digest, Sha256};
use std::fs::{File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;

pub struct Instance {
    dir: PathBuf,
    is_default: bool,
}

impl Instance {
    pub fn of(dir: Option<PathBuf>) -> io::Result<Self> {
        let usual = usual_folder().map(|dir| real_folder(&dir));
        let dir = dir.map(|dir| real_folder(&dir)).or_else(|| usual.clone());
        let dir = dir.ok_or_else(|| io::Error::other("cannot find the data folder: use --dir"))?;
        let is_default = Some(&dir) == usual.as_ref() && std::env::var_os("RHIZOME_DIR").is_none();
        Ok(Self { dir, is_default })
    }

    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Distinguishes the entries of several data folders. It is empty for the default folder.
    pub fn suffix(&self) -> String {
        if self.is_default {
            return String::new();
        }
        let hash = Sha256::digest(self.dir.as_os_str().as_encoded_bytes());
        hash[..4].iter().fold("-".to_owned(), |text, byte| format!("{text}{byte:02x}"))
    }

    /// The command line that starts this shell without a window.
    pub fn background_command(&self) -> io::Result<Vec<String>> {
        let mut words = vec![text(&std::env::current_exe()?)?, "--background".to_owned()];
        if !self.is_default {
            words.extend(["--dir".to_owned(), text(&self.dir)?]);
        }
        Ok(words)
    }

    /// Returns `None` if another shell runs for this pod.
    pub fn lock(&self) -> io::Result<Option<File>> {
        let path = self.lock_path()?;
        path.parent().map_or(Ok(()), std::fs::create_dir_all)?;
        let file = File::options().create(true).write(true).truncate(false).open(path)?;
        match file.try_lock() {
            Ok(()) => Ok(Some(file)),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }

    pub fn has_shell(&self) -> bool {
        let file = self.lock_path().and_then(File::open);
        file.is_ok_and(|file| matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)))
    }

    fn lock_path(&self) -> io::Result<PathBuf> {
        let dirs = base_dirs()?;
        let folder = dirs.runtime_dir().unwrap_or_else(|| dirs.cache_dir());
        Ok(folder.join(format!("rhizome-desktop{}.lock", self.suffix())))
    }

    /// Runs a command of `rhizome`, and returns the data of its JSON response.
    pub fn rhizome(&self, arguments: &[&str]) -> io::Result<serde_json::Value> {
        let name = format!("rhizome{}", std::env::consts::EXE_SUFFIX);
        let program = std::env::current_exe()?.with_file_name(name);
        let mut command = platform::command(&program);
        command.arg("--dir").arg(&self.dir).arg("--json").args(arguments).stdin(Stdio::null());
        let failed = |error| io::Error::other(format!("cannot run {}: {error}", program.display()));
        let mut child =
            command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().map_err(failed)?;
        // Only the first value is read: a pod or browser that it starts may inherit the pipe.
        let output = io::BufReader::new(child.stdout.take().expect("the output is piped"));
        let response = serde_json::Deserializer::from_reader(output).into_iter().next();
        child.wait()?;
        let mut response: serde_json::Value = response.and_then(Result::ok).unwrap_or_default();
        if response["data"].is_null() {
            let message = response["error"]["message"].as_str();
            return Err(io::Error::other(message.unwrap_or("rhizome gave no response")));
        }
        Ok(response["data"].take())
    }
}

pub fn base_dirs() -> io::Result<BaseDirs> {
    BaseDirs::new().ok_or_else(|| io::Error::other("cannot find the home folder"))
}

fn text(path: &Path) -> io::Result<String> {
    let text = path.to_str().filter(|text| !text.contains(char::is_control));
    text.map(str::to_owned).ok_or_else(|| {
        io::Error::other(format!("{} has control characters or is not UTF-8", path.display()))
    })
}

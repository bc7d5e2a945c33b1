//! The host's system service. It runs as the owner of the data folder, never as root.

use super::plan::Plan;
use crate::platform;
use crate::service::quote;
use rhizome_api::{ApiError, Problem, socket_path};
use serde::Serialize;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

pub(super) const SHOW_LOG: &str = "sudo journalctl -u rhizome-peer";

const NAME: &str = "rhizome-peer.service";
const USER: &str = "rhizome";

#[derive(Serialize)]
pub(super) struct Unit {
    pub(super) file: String,
    pub(super) text: String,
    #[serde(skip)]
    dir: PathBuf,
    #[serde(skip)]
    program: PathBuf,
}

impl Unit {
    pub(super) fn new(dir: &Path, unit_dir: &Path) -> Result<Self, ApiError> {
        let failed = |error: std::io::Error| ApiError::from_error(Problem::LOCAL_FILE, &error);
        let (dir, program) = (rhizome_pod::real_folder(dir), std::env::current_exe());
        let (folder, program) = (quote(&dir).map_err(failed)?, program.map_err(failed)?);
        let text = format!(
            include_str!("rhizome-peer.service"),
            program = quote(&program).map_err(failed)?,
            argument = folder.replace('$', "$$"),
            user = user_of(&dir),
            folder = folder,
        );
        Ok(Self { file: unit_dir.join(NAME).display().to_string(), text, dir, program })
    }

    /// Why the service cannot be installed, if it cannot.
    pub(super) fn obstacle(&self, is_pod_running: bool) -> Option<String> {
        let (Self { file, .. }, dir) = (self, self.dir.display());
        let folder_line = self.text.lines().find(|line| line.starts_with("ReadWritePaths="))?;
        let has_files = fs::read_dir(&self.dir).is_ok_and(|mut files| files.next().is_some());
        let is_for_root = platform::ordinary_owner(&self.dir).is_none();
        Some(if systemctl(&["show", "--property=Version"]).is_err() {
            "systemd is not running; use --no-service".to_owned()
        } else if let Err(error) = tempfile::tempfile_in(Path::new(file).parent()?) {
            format!("cannot write {file} ({}); use sudo", error.kind())
        } else if fs::read_to_string(file).is_ok_and(|old| !old.contains(folder_line)) {
            format!("{file} exists for another folder; name that folder with --dir")
        } else if self.dir.starts_with("/var/lib/private") {
            format!("{dir} belongs to a unit with DynamicUser; add the settings to that unit")
        } else if is_pod_running && systemctl(&["is-active", NAME]).is_err() {
            format!("a pod is running in {dir} outside this service; stop it first")
        } else if is_for_root && has_files {
            format!("{dir} belongs to root; give it to an unprivileged user with chown -R")
        } else if is_for_root && !platform::is_executable_by_all(&self.program) {
            format!("user {USER} cannot run {}; copy it to /usr/local/bin", self.program.display())
        } else if !socket_path(&self.dir).starts_with(&self.dir) {
            format!("the path {dir} is too long for the service's socket")
        } else {
            return None;
        })
    }

    /// Creates the user and folder if necessary, writes the settings and the unit, and restarts it.
    pub(super) fn install(&self, plan: &Plan) -> Result<(), ApiError> {
        if platform::ordinary_owner(&self.dir).is_none() {
            run(Command::new("systemd-sysusers").args(["--inline", &format!("u {USER} -")]))?;
            let flags = ["-d", "-m", "700", "-o", USER, "-g", USER];
            run(Command::new("install").args(flags).arg(&self.dir))?;
        }
        for (key, value) in &plan.settings {
            // As the owner: root must not follow links in a folder that the service can change.
            let mut command = Command::new(&self.program);
            platform::run_as_owner(&mut command, &self.dir);
            command.env_clear().arg("--dir").arg(&self.dir).arg("config");
            run(command.args([if value.is_some() { "set" } else { "unset" }, key]).args(value))?;
        }
        write_unit(&self.file, &self.text)?;
        systemctl(&["daemon-reload"])?;
        systemctl(&["enable", NAME])?;
        systemctl(&["restart", NAME]).map_err(|error| error.hint(SHOW_LOG))
    }
}

/// The user of the services for the host in `dir`.
pub(super) fn user_of(dir: &Path) -> String {
    platform::ordinary_owner(dir).map_or(USER.into(), |(user, _)| user.to_string())
}

pub(super) fn write_unit(file: &str, text: &str) -> Result<(), ApiError> {
    let draft = format!("{file}.new");
    fs::write(&draft, text).and_then(|()| fs::rename(&draft, file)).map_err(|error| {
        ApiError::new(Problem::LOCAL_FILE, format!("cannot write {file}")).caused_by(&error)
    })
}

/// Runs a program and returns its output.
pub(super) fn run(command: &mut Command) -> Result<String, ApiError> {
    let failed = ApiError::new(Problem::PRECONDITION, format!("command failed: {command:?}"));
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
    match command.output() {
        Ok(output) if output.status.success() => Ok(text(&output.stdout)),
        Ok(output) => Err(ApiError { causes: vec![text(&output.stderr)], ..failed }),
        Err(error) => Err(failed.caused_by(&error)),
    }
}

pub(super) fn systemctl(arguments: &[&str]) -> Result<(), ApiError> {
    run(Command::new("systemctl").args(arguments)).map(drop)
}

//! A pod's per-user service: a systemd user unit on Linux, a launch agent on macOS, a value of
//! the `Run` key on Windows.

use directories::BaseDirs;
use rhizome_api::{ApiError, Problem};
use rhizome_pod::real_folder;
use service_manager::{
    RestartPolicy, ServiceInstallCtx, ServiceLabel, ServiceManager, ServiceStartCtx, ServiceStatus,
    ServiceStatusCtx, ServiceStopCtx, ServiceUninstallCtx,
};
use sha2::{Digest, Sha256};
use std::io;
use std::path::{Path, PathBuf};

const IS_LAUNCHD: bool = cfg!(target_os = "macos");

/// The service of one data folder, installed or not.
pub(crate) struct Service {
    /// `rhizome` for the default folder; other folders add a hash of their path.
    pub(crate) name: String,
    dir: PathBuf,
}

impl Service {
    /// The service of the pod in `dir`.
    pub(crate) fn of(dir: &Path) -> Self {
        let dir = real_folder(dir);
        let default = rhizome_home::platform::default_folder().map(|it| real_folder(&it));
        let hash = Sha256::digest(dir.as_os_str().as_encoded_bytes());
        let name = match default.as_ref() == Some(&dir) {
            true => "rhizome".to_owned(),
            false => hash[..4].iter().fold("rhizome-".into(), |name, it| format!("{name}{it:02x}")),
        };
        Self { name, dir }
    }

    /// The definition file, if it exists.
    pub(crate) fn file(&self) -> Option<PathBuf> {
        let (dirs, name) = (BaseDirs::new()?, &self.name);
        let file = match IS_LAUNCHD {
            true => dirs.home_dir().join(format!("Library/LaunchAgents/{name}.plist")),
            false => dirs.config_dir().join(format!("systemd/user/{name}.service")),
        };
        file.exists().then_some(file)
    }

    /// Needs no service manager, so it works on every system.
    pub(crate) fn is_installed(&self) -> bool {
        #[cfg(windows)]
        if crate::platform::RunKey::new(&self.name, &self.dir).exists() {
            return true;
        }
        self.file().is_some()
    }

    /// Whether the service manager runs the pod now.
    pub(crate) fn is_running(&self) -> Result<bool, ApiError> {
        let status = || self.manage("query", |it, label| it.status(ServiceStatusCtx { label }));
        Ok(self.is_installed() && status()? == ServiceStatus::Running)
    }

    /// Writes the definition and enables it at login. A failed first attempt leaves no file.
    pub(crate) fn install(&self) -> Result<(), ApiError> {
        let existed = self.is_installed();
        let installed = self.manage("install", |manager, label| {
            let program = std::env::current_exe()?;
            manager.install(ServiceInstallCtx {
                label,
                contents: (!IS_LAUNCHD).then(|| unit(&program, &self.dir)).transpose()?,
                program,
                args: vec!["run".into(), "--dir".into(), self.dir.clone().into()],
                username: None,
                working_directory: None,
                environment: None,
                autostart: true,
                restart_policy: RestartPolicy::OnFailure {
                    delay_secs: None,
                    max_retries: None,
                    reset_after_secs: None,
                },
            })
        });
        if let Some(file) = self.file().filter(|_| installed.is_err() && !existed) {
            // The installation error is the one to report.
            let _ = std::fs::remove_file(file);
        }
        installed
    }

    /// Returns before the pod responds.
    pub(crate) fn start(&self) -> Result<(), ApiError> {
        self.manage("start", |it, label| it.start(ServiceStartCtx { label }))
    }

    /// Stops the service until it is started again, or until the next login.
    pub(crate) fn stop(&self) -> Result<(), ApiError> {
        self.manage("stop", |it, label| it.stop(ServiceStopCtx { label }))
    }

    /// Stops and removes the service. Returns whether there was one.
    pub(crate) fn uninstall(&self) -> Result<bool, ApiError> {
        if !self.is_installed() {
            return Ok(false);
        }
        // Stopping fails if the definition never loaded, which must not prevent its removal.
        if let Err(error) = self.stop()
            && self.is_running()?
        {
            return Err(error);
        }
        self.manage("uninstall", |it, label| it.uninstall(ServiceUninstallCtx { label }))?;
        Ok(true)
    }

    fn manage<T>(
        &self,
        verb: &str,
        action: impl FnOnce(&dyn ServiceManager, ServiceLabel) -> io::Result<T>,
    ) -> Result<T, ApiError> {
        #[cfg(windows)]
        let manager: &dyn ServiceManager = &crate::platform::RunKey::new(&self.name, &self.dir);
        #[cfg(not(windows))]
        let manager: &dyn ServiceManager = if IS_LAUNCHD {
            &service_manager::LaunchdServiceManager::user()
        } else {
            &service_manager::SystemdServiceManager::user()
        };
        let message = format!("cannot {verb} service {}", self.name);
        if !manager.available().unwrap_or(false) {
            let message = format!("{message}: this system has neither systemd nor launchd");
            let hint = "run `rhizome status` at login; it starts the pod in the background";
            return Err(ApiError::new(Problem::PRECONDITION, message).hint(hint));
        }
        self.name.parse().and_then(|label| action(manager, label)).map_err(|error| {
            let hint = "run this in your own login session, without sudo or su";
            ApiError::new(Problem::PRECONDITION, message).caused_by(&error).hint(hint)
        })
    }
}

/// The library's own template does not quote paths.
fn unit(program: &Path, dir: &Path) -> io::Result<String> {
    // systemd expands variables in arguments, but not in the program's path.
    let (program, dir) = (quote(program)?, quote(dir)?.replace('$', "$$"));
    Ok(format!(
        "[Unit]\nDescription=Rhizome pod\n\n\
         [Service]\nExecStart={program} run --dir {dir}\nRestart=on-failure\nRestartSec=5\n\n\
         [Install]\nWantedBy=default.target\n"
    ))
}

/// Quotes one word, following `systemd.syntax(7)`.
pub(crate) fn quote(path: &Path) -> io::Result<String> {
    let text = path.to_str().filter(|text| !text.contains(char::is_control)).ok_or_else(|| {
        io::Error::other(format!("{} has control characters or is not UTF-8", path.display()))
    })?;
    Ok(format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"").replace('%', "%%")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_stay_literal_in_a_unit() {
        let program = Path::new("/my apps/rhizome");
        let text = unit(program, Path::new(r#"/a "b" %h $HOME\"#)).unwrap();
        let line = r#"ExecStart="/my apps/rhizome" run --dir "/a \"b\" %%h $$HOME\\""#;
        assert!(text.lines().any(|it| it == line), "{text}");
        assert!(unit(program, Path::new("/a\nUser=root")).is_err());
    }
}

//! The service manager of Windows: a value of the user's `Run` key, which starts the pod at login.

use service_manager::{
    ServiceInstallCtx, ServiceLevel, ServiceManager, ServiceStartCtx, ServiceStatus,
    ServiceStatusCtx, ServiceStopCtx, ServiceUninstallCtx,
};
use std::fs::{File, TryLockError};
use std::io;
use std::path::Path;
use std::process::Command;
use winsafe::{HKEY, RegistryValue, co};

const RUN: &str = r"Software\Microsoft\Windows\CurrentVersion\Run";

/// The value for one pod.
pub(crate) struct RunKey<'a> {
    /// Names ignore case, and `Rhizome` belongs to the desktop shell.
    value: String,
    dir: &'a Path,
}

impl<'a> RunKey<'a> {
    pub(crate) fn new(service: &str, dir: &'a Path) -> Self {
        Self { value: format!("{service}-pod"), dir }
    }

    pub(crate) fn exists(&self) -> bool {
        HKEY::CURRENT_USER.RegGetValue(Some(RUN), Some(&self.value), co::RRF::RT_ANY).is_ok()
    }
}

impl ServiceManager for RunKey<'_> {
    fn available(&self) -> io::Result<bool> {
        Ok(true)
    }

    /// `status` starts the pod in the background and ends. `run` would keep a console window open.
    fn install(&self, service: ServiceInstallCtx) -> io::Result<()> {
        // The dot keeps the backslash of a drive's top from escaping the quote.
        let dir = self.dir.join(".");
        let line = format!("\"{}\" --dir \"{}\" status", service.program.display(), dir.display());
        let set = HKEY::CURRENT_USER;
        set.RegSetKeyValue(Some(RUN), Some(&self.value), RegistryValue::Sz(line))
            .map_err(io::Error::other)
    }

    fn uninstall(&self, _: ServiceUninstallCtx) -> io::Result<()> {
        let options = co::REG_OPTION::default();
        let key = HKEY::CURRENT_USER.RegOpenKeyEx(Some(RUN), options, co::KEY::SET_VALUE);
        key.and_then(|key| key.RegDeleteValue(Some(&self.value))).map_err(io::Error::other)
    }

    fn start(&self, _: ServiceStartCtx) -> io::Result<()> {
        crate::daemon::launch(self.dir, &[]).map(drop).map_err(|it| io::Error::other(it.message))
    }

    fn stop(&self, _: ServiceStopCtx) -> io::Result<()> {
        let mut command = Command::new(std::env::current_exe()?);
        let ended = command.arg("--dir").arg(self.dir).arg("stop").output()?;
        let cause = || io::Error::other(String::from_utf8_lossy(&ended.stderr).into_owned());
        ended.status.success().then_some(()).ok_or_else(cause)
    }

    fn level(&self) -> ServiceLevel {
        ServiceLevel::User
    }

    fn set_level(&mut self, _: ServiceLevel) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Nothing supervises the pod, so the service runs while a pod holds the folder's lock.
    fn status(&self, _: ServiceStatusCtx) -> io::Result<ServiceStatus> {
        let locked = File::open(self.dir.join("run").join("lock")).map(|file| file.try_lock());
        Ok(match locked {
            Ok(Err(TryLockError::WouldBlock)) => ServiceStatus::Running,
            _ => ServiceStatus::Stopped(None),
        })
    }
}

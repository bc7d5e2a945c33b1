//! The nightly backup that setup schedules: a systemd timer that runs `admin backup create`.

use super::SetupArgs;
use super::systemd::{systemctl, user_of, write_unit};
use crate::platform;
use crate::service::quote;
use clap::Args;
use rhizome_api::{ApiError, Problem, word};
use rhizome_pod::real_folder;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

const SERVICE: &str = "rhizome-backup.service";
const TIMER: &str = "rhizome-backup.timer";

/// Starts the comment in the service that holds the [`Settings`].
const SETTINGS_PREFIX: &str = "# Settings: ";

const KEEP: u32 = 3;

/// The backup flags of `serve setup`.
#[derive(Args, Debug)]
pub(super) struct BackupArgs {
    /// Folder for nightly backups, best on another disk, or a bucket's file from `admin backup
    /// init` [default: beside the host's folder].
    #[arg(long, value_name = "PATH")]
    backup_to: Option<PathBuf>,
    /// Number of nightly backups to keep [default: 3].
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u32).range(1..))]
    backup_keep: Option<u32>,
    /// Schedule no backups.
    #[arg(long, conflicts_with_all = ["backup_to", "backup_keep"])]
    no_backup: bool,
}

#[derive(Deserialize, Serialize)]
struct Settings {
    enabled: bool,
    folder: String,
    keep: u32,
}

#[derive(Serialize)]
pub(super) struct Schedule {
    #[serde(flatten)]
    settings: Settings,
    /// The text of each unit, by path. Empty without systemd.
    units: BTreeMap<String, String>,
    /// Without systemd, the line that the operator must add to a crontab.
    crontab: Option<String>,
}

impl Schedule {
    /// Combines the flags with the installed schedule, and checks the result. Changes nothing.
    pub(super) fn new(args: &SetupArgs, dir: &Path) -> Result<Self, ApiError> {
        let (dir, flags) = (&real_folder(dir), &args.backups);
        let path = |name: &str| args.unit_dir.join(name).display().to_string();
        let installed = if args.no_service { None } else { Settings::read(&path(SERVICE))? };
        let beside = format!("{}-backups", dir.components().as_path().display());
        let old = installed.unwrap_or(Settings { enabled: true, folder: beside, keep: KEEP });
        flags.backup_to.as_deref().map_or(Ok(()), rhizome_admin::backup::check_is_path)?;
        let is_requested = flags.backup_to.is_some() || flags.backup_keep.is_some();
        let folder = flags.backup_to.as_ref().map(|to| real_folder(to).display().to_string());
        let settings = Settings {
            enabled: is_requested || old.enabled && !flags.no_backup,
            folder: folder.unwrap_or(old.folder),
            keep: flags.backup_keep.unwrap_or(old.keep),
        };
        if settings.enabled {
            // The installed schedule may name a bucket's file that has disappeared since.
            rhizome_admin::backup::check_is_path(Path::new(&settings.folder))?;
        }
        if let Some(why) = settings.obstacle(dir, args).filter(|_| settings.enabled) {
            let message = format!("cannot schedule backups to {}: {why}", settings.folder);
            let hint = "name a new folder with --backup-to, or pass --no-backup";
            return Err(ApiError::new(Problem::PRECONDITION, message).hint(hint));
        }
        let program = std::env::current_exe().map_err(|error| failed(&error))?;
        if args.no_service {
            let crontab = settings.enabled.then(|| settings.crontab(&program, dir));
            return Ok(Self { settings, units: BTreeMap::new(), crontab });
        }
        let service = settings.service(&program, dir).map_err(|error| failed(&error))?;
        let timer = include_str!("rhizome-backup.timer").to_owned();
        let units = [(path(SERVICE), service), (path(TIMER), timer)].into();
        Ok(Self { settings, units, crontab: None })
    }

    /// Creates the folder and starts or stops the timer. The host's folder must exist.
    pub(super) fn install(&self, dir: &Path) -> Result<(), ApiError> {
        let Settings { enabled, folder, .. } = &self.settings;
        if self.units.is_empty() {
            return Ok(());
        }
        if *enabled && !Path::new(folder).exists() {
            platform::create_dir_like(Path::new(folder), dir).map_err(|error| failed(&error))?;
        }
        self.units.iter().try_for_each(|(file, text)| write_unit(file, text))?;
        systemctl(&["daemon-reload"])?;
        systemctl(&[if *enabled { "enable" } else { "disable" }, "--now", TIMER])
    }

    pub(super) fn describe_units(&self) -> String {
        self.units.iter().map(|(file, text)| format!("\n# {file}\n{text}")).collect()
    }

    pub(super) fn summary(&self) -> String {
        let Settings { enabled, folder, keep } = &self.settings;
        match &self.crontab {
            Some(line) => format!("No backups are scheduled. Add with crontab -e:\n  {line}\n"),
            None if *enabled && Path::new(folder).is_file() => {
                format!("Nightly backups: the last {keep} in the bucket that {folder} names.\n")
            }
            None if *enabled => {
                format!("Nightly backups: the last {keep} in {folder}. Keep a copy elsewhere.\n")
            }
            None => "No backups are scheduled.\n".to_owned(),
        }
    }
}

impl Settings {
    fn read(file: &str) -> Result<Option<Self>, ApiError> {
        let text = match fs::read_to_string(file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            text => text.map_err(|error| failed(&error))?,
        };
        let line = text.lines().find_map(|line| line.strip_prefix(SETTINGS_PREFIX));
        line.and_then(|line| serde_json::from_str(line).ok()).map(Some).ok_or_else(|| {
            let message = format!("cannot schedule backups: setup did not write {file}");
            ApiError::new(Problem::EXISTS, message).hint("rename that unit and its timer")
        })
    }

    fn obstacle(&self, dir: &Path, args: &SetupArgs) -> Option<&'static str> {
        let folder = Path::new(&self.folder);
        let owner = platform::ordinary_owner(folder);
        let is_foreign = owner.is_none() || dir.exists() && owner != platform::ordinary_owner(dir);
        if folder.starts_with(dir) {
            Some("it is inside the host's folder")
        } else if folder.parent().is_some_and(|it| !it.is_dir() && !dir.starts_with(it)) {
            Some("its parent folder does not exist")
        } else if folder.is_file() && rhizome_fleet::BucketFile::read(folder).is_err() {
            Some("it is neither a folder nor a bucket's file")
        } else if !args.no_service && folder.is_file() && is_foreign {
            Some("the file does not belong to the host's user")
        } else if !args.no_service && folder.exists() && is_foreign {
            Some("it is not a folder of the host's user")
        } else {
            None
        }
    }

    /// Both paths are quoted.
    fn arguments(&self, dir: &str, folder: &str) -> String {
        format!("--dir {dir} admin backup create --to {folder} --keep {}", self.keep)
    }

    fn crontab(&self, program: &Path, dir: &Path) -> String {
        let arguments = self.arguments(&word(&dir.to_string_lossy()), &word(&self.folder));
        format!("0 3 * * * {} {arguments}", word(&program.to_string_lossy())).replace('%', "\\%")
    }

    fn service(&self, program: &Path, dir: &Path) -> io::Result<String> {
        let folders = [quote(dir)?, quote(Path::new(&self.folder))?];
        Ok(format!(
            include_str!("rhizome-backup.service"),
            settings = SETTINGS_PREFIX.to_owned() + &serde_json::to_string(self)?,
            program = quote(program)?,
            arguments = self.arguments(&folders[0], &folders[1]).replace('$', "$$"),
            user = user_of(dir),
            folders = folders.join(" "),
        ))
    }
}

fn failed(error: &io::Error) -> ApiError {
    ApiError::new(Problem::LOCAL_FILE, "cannot schedule backups").caused_by(error)
}

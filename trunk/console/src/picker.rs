//! Lets the user choose a directory in the system's own dialog.
//!
//! The owner token can open the dialog but cannot answer it, so a stolen token reaches only the
//! directory that the user chose.

use crate::desktop;
use rhizome_api::{ApiError, Problem};
use std::io;
use std::process::{Output, Stdio};
use tokio::process::Command;
use tokio::sync::Mutex;

const APPLESCRIPT: &str =
    "activate\nPOSIX path of (choose folder with prompt \"Choose a folder for Rhizome\")";

const POWERSHELL: &str = "Add-Type -AssemblyName System.Windows.Forms; \
    [Console]::OutputEncoding = New-Object Text.UTF8Encoding $false; \
    $dialog = New-Object Windows.Forms.FolderBrowserDialog; \
    $dialog.Description = 'Choose a folder for Rhizome'; \
    if ($dialog.ShowDialog() -eq 'OK') { $dialog.SelectedPath } else { exit 1 }";

const TITLE: &str = "--title=Choose a folder for Rhizome";

/// Programs that print the chosen directory, or exit with 1 if the user cancels.
const DIALOGS: &[(&str, &[&str])] = if cfg!(target_os = "macos") {
    &[("osascript", &["-e", APPLESCRIPT])]
} else if cfg!(windows) {
    &[("powershell", &["-NoProfile", "-STA", "-Command", POWERSHELL])]
} else {
    &[
        ("zenity", &["--file-selection", "--directory", TITLE]),
        ("kdialog", &["--getexistingdirectory", TITLE]),
    ]
};

/// What the user chose a directory for. A choice permits nothing else.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(crate) enum Purpose {
    Sync,
    Backup,
    Site,
}

#[derive(Default)]
pub(crate) struct Picker {
    /// The latest choice. It is locked while a dialog is open.
    chosen: Mutex<Option<(Purpose, String)>>,
}

impl Picker {
    /// Returns the user's choice, or `None` if they cancel. Dropping the future closes the dialog.
    pub(crate) async fn pick(&self, purpose: Purpose) -> Result<Option<String>, ApiError> {
        let hint = match purpose {
            Purpose::Sync => "rhizome folder add FOLDER",
            Purpose::Backup => "type the folder's path",
            Purpose::Site => "rhizome site publish FOLDER",
        };
        self.show_dialog(purpose).await.map_err(|error| error.hint(hint))
    }

    async fn show_dialog(&self, purpose: Purpose) -> Result<Option<String>, ApiError> {
        let mut chosen = self.chosen.try_lock().map_err(|_| failed("one is open already"))?;
        *chosen = None;
        if let Some(output) = desktop::run(&["--pick-folder"]).await {
            let dir = choice(output)?;
            *chosen = dir.clone().map(|dir| (purpose, dir));
            return Ok(dir);
        }
        for (program, arguments) in DIALOGS {
            let mut command = Command::new(program);
            match command.args(*arguments).stdin(Stdio::null()).kill_on_drop(true).output().await {
                Ok(output) => {
                    let dir = choice(output)?;
                    *chosen = dir.clone().map(|dir| (purpose, dir));
                    return Ok(dir);
                }
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(failed(program).caused_by(&error)),
            }
        }
        let programs: Vec<_> = DIALOGS.iter().map(|(program, _)| *program).collect();
        Err(failed(&format!(
            "it needs rhizome-desktop with a portal, or {}",
            programs.join(" or ")
        )))
    }

    /// Fails unless `dir` is the user's latest choice, and was chosen for `purpose`.
    pub(crate) fn check(&self, purpose: Purpose, dir: &str) -> Result<(), ApiError> {
        let wanted = Some((purpose, dir.to_owned()));
        if self.chosen.try_lock().is_ok_and(|chosen| *chosen == wanted) {
            return Ok(());
        }
        let message = "the console can only use a folder that you chose in the folder dialog";
        Err(ApiError::new(Problem::NOT_PERMITTED, message))
    }
}

fn choice(output: Output) -> Result<Option<String>, ApiError> {
    match output.status.code() {
        Some(0) => {
            let line = String::from_utf8(output.stdout).map_err(|_| {
                ApiError::new(Problem::INVALID, "the folder's path is not valid UTF-8")
            })?;
            let dir = line.strip_suffix('\n');
            let dir = if cfg!(windows) { dir.map(|it| it.trim_end_matches('\r')) } else { dir };
            Ok(dir.map(str::to_owned))
        }
        // Zenity also exits with 1 if it has no display.
        _ if String::from_utf8_lossy(&output.stderr).contains("open display") => {
            Err(failed("the pod runs without a desktop"))
        }
        Some(1) => Ok(None),
        _ => Err(failed(&format!("it ended with {}", output.status))),
    }
}

fn failed(cause: &str) -> ApiError {
    ApiError::new(Problem::LOCAL_FILE, format!("cannot show a folder dialog: {cause}"))
}

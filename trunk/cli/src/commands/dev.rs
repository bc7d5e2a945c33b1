//! `rhizome dev`: a web app on several devices, while somebody writes it.
//!
//! Node does the work, with the packages of the project: this finds them, and hands the terminal
//! over. No pod is needed.

use crate::context::Context;
use crate::platform;
use clap::Args;
use rhizome_api::{ApiError, Exit, Problem};
use serde_json::Value as Json;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::Command;

/// What `--json` calls it if it fails.
pub(crate) const NAME: &str = "dev";

/// The package that makes devices, and what of it runs.
const SDK: &str = "@rhizome/sdk";
const START: &str = "src/dev/start.js";

/// The name under which an app that was written for Firestore may have it.
const FIREBASE: &str = "firebase";

/// Flags of `dev`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:\n  rhizome dev\n  rhizome dev --devices 3\n")]
pub(crate) struct DevArgs {
    /// Number of devices, up to 5 [default: the project's setting, or 2].
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u8).range(1..=5))]
    devices: Option<u8>,
}

/// Serves the project around this folder until it is told to end.
pub(super) async fn perform(args: DevArgs, context: &Context) -> Result<Exit, ApiError> {
    let here = std::env::current_dir().map_err(|error| {
        ApiError::new(Problem::LOCAL_FILE, "cannot access the current folder").caused_by(&error)
    })?;
    let mut command = command(&here, args.devices)?;
    if !context.data.color {
        command.env("NO_COLOR", "1");
    }
    let error = platform::hand_over(command).await;
    if error.kind() == ErrorKind::NotFound {
        let error = ApiError::new(
            Problem::PRECONDITION,
            "cannot start the dev server: Node is not installed",
        );
        return Err(error.hint("install Node 26 or later from https://nodejs.org"));
    }
    Err(ApiError::new(Problem::INTERNAL, "cannot start Node").caused_by(&error))
}

/// What serves the project around a folder.
fn command(here: &Path, devices: Option<u8>) -> Result<Command, ApiError> {
    let project = here.ancestors().find(|folder| folder.join("package.json").is_file());
    let project = project.ok_or_else(|| {
        let message = format!("no package.json in {} or any parent folder", here.display());
        ApiError::new(Problem::INVALID, message).hint("npm create @rhizome@latest NAME")
    })?;
    let start = |name| {
        let package = package(project, name, "npm install @rhizome/sdk")?;
        // A package from Git keeps the repository's layout.
        let nested = package.join("sdk/js");
        Ok(if nested.is_dir() { nested } else { package }.join(START))
    };
    let start = start(SDK).or_else(|missing: ApiError| {
        start(FIREBASE).ok().filter(|start| start.is_file()).ok_or(missing)
    })?;
    package(project, "vite", "npm install --save-dev vite")?;
    if !start.is_file() {
        let message = format!("{SDK} in {} is older than this command", project.display());
        let error = ApiError::new(Problem::POD_NOT_UNDERSTOOD, message);
        return Err(error.hint("npm install @rhizome/sdk@latest"));
    }
    let mut command = Command::new("node");
    command.arg(start).current_dir(project);
    if let Some(devices) = devices {
        command.arg(format!("--devices={devices}"));
    }
    Ok(command)
}

/// Where a package lies that a project uses, as Node finds it. `add` is what adds it to a project.
fn package(project: &Path, name: &str, add: &str) -> Result<PathBuf, ApiError> {
    let mut places = project.ancestors().map(|folder| folder.join("node_modules").join(name));
    places.find(|place| place.is_dir()).ok_or_else(|| {
        let text = std::fs::read(project.join("package.json")).unwrap_or_default();
        let manifest: Json = serde_json::from_slice(&text).unwrap_or_default();
        let lists = ["dependencies", "devDependencies"].map(|list| &manifest[list][name]);
        let is_listed = lists.iter().any(|version| !version.is_null());
        let message = format!("{name} is not installed in {}", project.display());
        let next = if is_listed { "npm install" } else { add };
        ApiError::new(Problem::PRECONDITION, message).hint(next)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    /// What somebody is told, and how the command ends.
    fn told(here: &Path) -> (String, u8) {
        let error = command(here, None).unwrap_err();
        (error.hint.unwrap(), error.exit)
    }

    #[test]
    fn whoever_lacks_something_hears_how_to_get_it() {
        let dir = tempfile::tempdir().unwrap();
        let (project, here) = (dir.path().join("todo"), dir.path().join("todo/src"));
        fs::create_dir_all(&here).unwrap();
        assert_eq!(told(&here), ("npm create @rhizome@latest NAME".into(), 2));
        fs::write(project.join("package.json"), r#"{"devDependencies":{"vite":"^8"}}"#).unwrap();
        assert_eq!(told(&here), ("npm install @rhizome/sdk".into(), 6));
        // Packages of several projects may lie above all of them.
        fs::create_dir_all(dir.path().join("node_modules/@rhizome/sdk/src/dev")).unwrap();
        assert_eq!(told(&here), ("npm install".into(), 6));
        fs::create_dir_all(project.join("node_modules/vite")).unwrap();
        assert_eq!(told(&here), ("npm install @rhizome/sdk@latest".into(), 11));
    }

    #[test]
    fn the_package_is_found_under_the_name_of_firebase_and_firebase_is_not_taken_for_it() {
        let dir = tempfile::tempdir().unwrap();
        let (project, sdk) = (dir.path(), dir.path().join("node_modules/firebase"));
        for folder in [sdk.join("src/dev"), project.join("node_modules/vite")] {
            fs::create_dir_all(folder).unwrap();
        }
        fs::write(project.join("package.json"), "{}").unwrap();
        assert_eq!(told(project).0, "npm install @rhizome/sdk");
        fs::write(sdk.join(START), "").unwrap();
        assert_eq!(command(project, None).unwrap().get_args().next().unwrap(), sdk.join(START));
    }

    #[test]
    fn the_project_is_served_from_its_own_folder() {
        let dir = tempfile::tempdir().unwrap();
        let (project, sdk) = (dir.path(), dir.path().join("node_modules").join(SDK));
        let here = project.join("src/parts");
        for folder in [&here, &sdk.join("src/dev"), &project.join("node_modules/vite")] {
            fs::create_dir_all(folder).unwrap();
        }
        fs::write(project.join("package.json"), "{}").unwrap();
        fs::write(sdk.join(START), "").unwrap();
        let command = command(&here, Some(3)).unwrap();
        assert_eq!(command.get_current_dir(), Some(project));
        let given: Vec<_> = command.get_args().collect();
        assert_eq!(given, [sdk.join(START).as_os_str(), "--devices=3".as_ref()]);
    }
}

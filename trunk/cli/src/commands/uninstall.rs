//! `rhizome uninstall`: removes the service and the program, and keeps the data.

use super::service::stop_pod;
use crate::context::Context;
use crate::format::clean;
use crate::prompt;
use crate::service::Service;
use rhizome_api::{ApiError, Exit, Problem, word};
use serde_json::json;
use std::io::ErrorKind;
use std::path::{Component, Path, PathBuf};

/// The name of its JSON envelope.
pub(crate) const NAME: &str = "uninstall";

/// The tarball's list of its files, relative to the prefix. `package/build.sh` writes it.
const FILE_LIST: &str = "share/rhizome/files.txt";

/// Runs the command.
pub(super) async fn perform(context: &Context) -> Result<Exit, ApiError> {
    let program = std::env::current_exe().and_then(|path| match path.is_symlink() {
        true => path.canonicalize(),
        false => Ok(path),
    });
    let program = program.map_err(|error| ApiError::from_error(Problem::LOCAL_FILE, &error))?;
    let prefix = program.ancestors().nth(2).unwrap_or(&program);
    let list = std::fs::read_to_string(prefix.join(FILE_LIST)).unwrap_or_default();
    let files = listed_files(prefix, &list);
    prompt::confirm(context, "Stop the pod and uninstall Rhizome? Your data is kept.").await?;
    let service_removed = Service::of(&context.dir).uninstall()?;
    stop_pod(context).await?;

    let mut text = "The pod is stopped.\n".to_owned();
    if service_removed {
        text += "Removed its service.\n";
    }
    let next = (!files.contains(&program)).then(|| removal_command(prefix, &program));
    if next.is_none() {
        remove(prefix, files, &program)?;
        text += &format!("Removed the program from {}.\n", prefix.display());
    }
    let dir = context.dir.display().to_string();
    if context.dir.exists() {
        text += &format!("Your data and keys remain in {dir}.\n");
    }
    let data = json!({
        "data_dir": dir,
        "service_removed": service_removed,
        "program_removed": next.is_none(),
        "next": next,
    });
    context.show_local(NAME, &data, &[], &clean(&text));
    if let Some(command) = &next {
        context.next_steps(&[(command, "remove the program")]);
    }
    Ok(Exit::Ok)
}

/// Ignores entries that lead out of the prefix.
fn listed_files(prefix: &Path, list: &str) -> Vec<PathBuf> {
    let is_inside = |path: &&Path| path.components().all(|it| matches!(it, Component::Normal(_)));
    let entries = list.lines().filter(|line| !line.is_empty()).map(Path::new);
    entries.filter(is_inside).map(|path| prefix.join(path)).collect()
}

/// Never deletes a folder with contents: under `~/.local`, `share/rhizome` is also the data folder.
fn remove(prefix: &Path, mut files: Vec<PathBuf>, program: &Path) -> Result<(), ApiError> {
    // These two go last, so that the command can be repeated after a failure.
    files.sort_by_key(|file| (file.ends_with(FILE_LIST), file == program));
    for file in &files {
        if let Err(error) = std::fs::remove_file(file)
            && error.kind() != ErrorKind::NotFound
        {
            let message = format!("cannot remove {}", file.display());
            let hint = "repeat this as the user who installed it, for example with sudo";
            return Err(ApiError::new(Problem::LOCAL_FILE, message).caused_by(&error).hint(hint));
        }
        let is_ours = |folder: &&Path| {
            folder.strip_prefix(prefix).is_ok_and(|path| path.iter().any(|name| name == "rhizome"))
        };
        // This stops at the first folder that is not empty.
        let _ = file.ancestors().skip(1).take_while(is_ours).try_for_each(std::fs::remove_dir);
    }
    Ok(())
}

/// A package manager has to remove its own files.
fn removal_command(prefix: &Path, program: &Path) -> String {
    if prefix == Path::new("/usr") && Path::new("/var/lib/dpkg/info/rhizome.list").exists() {
        "sudo apt remove rhizome".to_owned()
    } else if prefix.join(".crates.toml").exists() {
        format!("cargo uninstall --root {} rhizome-cli", word(&prefix.to_string_lossy()))
    } else if cfg!(windows) && program.with_file_name("uninstall.exe").exists() {
        format!("cmd /c {}", word(&program.with_file_name("uninstall.exe").to_string_lossy()))
    } else if cfg!(windows) {
        format!("del \"{}\"", program.display())
    } else {
        format!("rm {}", word(&program.to_string_lossy()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_list_cannot_name_files_outside_the_prefix() {
        let files = listed_files(Path::new("/opt"), "bin/rhizome\n\n/a\n../b\nshare/../../c\n");
        assert_eq!(files, [Path::new("/opt/bin/rhizome")]);
    }
}

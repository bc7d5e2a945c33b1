//! Uses `rhizome-desktop`, if it is installed beside the running program.

use futures_util::StreamExt;
use rhizome_api::device::LinkEvent;
use rhizome_api::{ApiError, Problem};
use rhizome_service::reply::Reply;
use serde_json::{Value, json};
use std::path::Path;
use std::process::{Output, Stdio};
use tokio::process::Command;

/// The program's exit code if this session lacks the feature, such as a portal or a display.
const UNAVAILABLE: i32 = 3;

/// Returns `None` if the program or the feature is missing. Dropping the future ends the program.
pub(crate) async fn run(arguments: &[&str]) -> Option<Output> {
    let output = command(arguments)?.kill_on_drop(true).output().await.ok()?;
    (output.status.code() != Some(UNAVAILABLE)).then_some(output)
}

/// Reads or sets start at login. The state is `on`, `off`, `service` or `unavailable`.
pub(crate) async fn login(dir: &Path, enabled: Option<bool>) -> Result<Value, ApiError> {
    let action = enabled.map_or("status", |enabled| if enabled { "on" } else { "off" });
    let Some(output) = run(&["--dir", &dir.to_string_lossy(), "--login", action]).await else {
        return Ok(json!({ "state": "unavailable" }));
    };
    if !output.status.success() {
        return Err(ApiError::new(
            Problem::LOCAL_FILE,
            String::from_utf8_lossy(&output.stderr).trim(),
        ));
    }
    Ok(json!({ "state": String::from_utf8_lossy(&output.stdout).trim() }))
}

/// Shows a notification for each request in the reply of `device.link`, the only place that has it.
pub(crate) fn announce_link_requests(dir: &Path, reply: Reply) -> Reply {
    let Reply::Lines(lines) = reply else { return reply };
    let dir = dir.to_string_lossy().into_owned();
    Reply::Lines(Box::pin(lines.inspect(move |line| {
        if let Ok(LinkEvent::Asking { name, .. }) = serde_json::from_slice(line)
            && let Some(mut command) = command(&["--dir", &dir, &format!("--link-request={name}")])
        {
            // The console shows the request in any case.
            let _ = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        }
    })))
}

fn command(arguments: &[&str]) -> Option<Command> {
    let name = format!("rhizome-desktop{}", std::env::consts::EXE_SUFFIX);
    let mut command = Command::new(std::env::current_exe().ok()?.with_file_name(name));
    command.args(arguments).env_remove("RHIZOME_DIR").stdin(Stdio::null());
    Some(command)
}

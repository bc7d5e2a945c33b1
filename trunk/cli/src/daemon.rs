//! Finds the pod of a folder, or starts one.

use crate::config::PodConfig;
use crate::{platform, pod_log};
use rhizome_api::pod::PingAnswer;
use rhizome_api::{ApiError, Empty, Exit, PROBLEMS, PodPing, Problem, word};
use rhizome_pod::Client;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tokio::time::Instant;

/// How long a pod may take to answer after it was started. Opening is quick, but the disk may be
/// slow, and the pod before it is given some seconds to close.
pub(crate) const START_LIMIT: Duration = Duration::from_secs(30);

/// How often a pod that is starting is asked.
pub(crate) const START_POLL: Duration = Duration::from_millis(20);

/// How long to go on after our own child ended: another command may have started one, too.
const RACE_LIMIT: Duration = Duration::from_secs(1);

/// What has a host run.
pub(crate) const START_HOST: &str = "rhizome run --host --listen ADDRESS, or start its service";

/// A client of the pod of `dir`, which is started if `start` says so.
pub(crate) async fn reach(dir: &Path, start: bool) -> Result<(Client, PingAnswer), ApiError> {
    let client = Client::new(dir);
    match client.call::<PodPing>(&Empty {}).await {
        Ok((ping, _)) => Ok((client, ping)),
        Err(error) if error.id != Problem::POD_UNREACHABLE.id || !start => Err(error),
        Err(_) if is_started_by_hand(dir)? => Err(host_is_off(dir)),
        Err(_) => {
            let mut start = launch(dir, &[])?;
            let ping = wait_for(&client, &mut start, dir).await?;
            Ok((client, ping))
        }
    }
}

/// Whether commands leave it to a person to start the pod: it hosts, and only a flag said so.
pub(crate) fn is_started_by_hand(dir: &Path) -> Result<bool, ApiError> {
    Ok(rhizome_pod::is_host(dir) && PodConfig::of_surroundings(dir)?.host != Some(true))
}

/// A pod without the flags of a host would answer here, and serve nobody: none is started.
fn host_is_off(dir: &Path) -> ApiError {
    let message = format!("the host in {} is not running", dir.display());
    ApiError::new(Problem::POD_UNREACHABLE, message).hint(START_HOST)
}

/// A pod that is starting.
#[derive(Debug)]
pub(crate) struct Start {
    /// Its process.
    pub(crate) child: Child,
    /// How long the log was before: what stands there was said by others.
    log_from: u64,
}

/// Starts a process of the pod of `dir` with further flags of `run`; whether it comes up, only
/// [`wait_for`] says.
pub(crate) fn launch(dir: &Path, flags: &[String]) -> Result<Start, ApiError> {
    let failed = |source: std::io::Error| {
        let message = format!("cannot start the pod in {}", dir.display());
        let hint = "make this folder writable, or copy it to a writable location";
        ApiError::new(Problem::POD_UNREACHABLE, message).caused_by(&source).hint(hint)
    };
    // Its owner could not use what a pod of somebody else, such as root, writes there.
    if platform::is_others(dir).unwrap_or(false) {
        let message = format!(
            "cannot start the pod in {}: the folder belongs to another user",
            dir.display()
        );
        return Err(ApiError::new(Problem::LOCAL_FILE, message).hint("start it as that user"));
    }
    rhizome_pod::check_folder(dir)?;
    platform::create_private_dir(&dir.join("run")).map_err(failed)?;
    let log = pod_log::open(&pod_log::path(dir)).map_err(failed)?;
    let log_from = log.metadata().map_err(failed)?.len();
    let mut command = Command::new(std::env::current_exe().map_err(failed)?);
    command
        .arg("run")
        .arg("--dir")
        .arg(rhizome_pod::real_folder(dir))
        .args(flags)
        // The folder that somebody stands in may be on a stick, which could not be taken out.
        .current_dir(std::path::MAIN_SEPARATOR_STR)
        .stdin(Stdio::null())
        .stdout(log.try_clone().map_err(failed)?)
        .stderr(log);
    platform::detach(&mut command);
    Ok(Start { child: command.spawn().map_err(failed)?, log_from })
}

/// Waits until a pod that was started answers, or says why it does not.
pub(crate) async fn wait_for(
    client: &Client,
    start: &mut Start,
    dir: &Path,
) -> Result<PingAnswer, ApiError> {
    let mut deadline = Instant::now() + START_LIMIT;
    let mut ended = None;
    loop {
        if let Ok((ping, _)) = client.call::<PodPing>(&Empty {}).await {
            return Ok(ping);
        }
        if ended.is_none() {
            ended = start.child.try_wait().ok().flatten();
            if ended.is_some() {
                deadline = deadline.min(Instant::now() + RACE_LIMIT);
            }
        }
        if Instant::now() >= deadline {
            let code = ended.and_then(|status| status.code());
            let log = pod_log::path(dir);
            return Err(start_failure(&pod_log::tail(&log, start.log_from), code, &log));
        }
        tokio::time::sleep(START_POLL).await;
    }
}

/// Why the pod did not come up: what it said last itself, or that it said nothing. A reason with an
/// exit of its own keeps it; any other means that the pod is not reachable.
fn start_failure(said: &str, code: Option<i32>, log: &Path) -> ApiError {
    let error = match (own_error(said), code) {
        (Some(OwnError { problem, message, causes, hint }), Some(_)) => {
            let precise = !matches!(problem.exit, Exit::Ok | Exit::Error);
            let problem = if precise { problem } else { Problem::POD_UNREACHABLE };
            let error = ApiError::new(problem, format!("cannot start the pod: {message}"));
            ApiError { causes, hint, ..error }
        }
        (None, Some(code)) => {
            let message = format!("pod exited with code {code} during startup");
            ApiError::new(Problem::POD_UNREACHABLE, message)
        }
        (_, None) => {
            let message = format!("pod did not respond within {} s", START_LIMIT.as_secs());
            ApiError::new(Problem::POD_UNREACHABLE, message)
        }
    };
    let look = || format!("cat {}", word(&log.to_string_lossy()));
    ApiError { hint: error.hint.clone().or_else(|| Some(look())), ..error }
}

/// An error as this binary printed it.
struct OwnError {
    problem: Problem,
    message: String,
    causes: Vec<String>,
    hint: Option<String>,
}

/// Reads back the last one.
fn own_error(said: &str) -> Option<OwnError> {
    let begins = |(at, _): &(usize, &str)| *at == 0 || said[..*at].ends_with('\n');
    let (begin, start) = said.rmatch_indices("error[").find(begins)?;
    let mut lines = said[begin + start.len()..].lines();
    let (id, message) = lines.next()?.split_once("] ")?;
    let problem = PROBLEMS.iter().find(|problem| problem.id == id)?;
    let goes_on = |line: &&str| !line.starts_with("try: ") && !line.starts_with("help: ");
    let hint =
        lines.clone().find(|line| !goes_on(line)).and_then(|line| line.strip_prefix("try: "));
    let hint = hint.and_then(|line| line.split(" · help: ").next()).map(str::to_owned);
    let mut causes: Vec<String> = Vec::new();
    for line in lines.take_while(goes_on) {
        match (line.strip_prefix("  because: "), causes.last_mut()) {
            (Some(cause), _) => causes.push(cause.to_owned()),
            // A cause may have several lines, as one that points at a place in a file.
            (None, Some(cause)) => *cause += &format!("\n{line}"),
            (None, None) => {}
        }
    }
    Some(OwnError { problem: *problem, message: message.to_owned(), causes, hint })
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::expect;

    fn check(said: &str, code: Option<i32>, expected: &expect_test::Expect) {
        let error = start_failure(said, code, Path::new("/pod/run/pod.log"));
        expected.assert_eq(&format!("{} {} {}", error.id, error.exit, error.message));
    }

    #[test]
    fn what_the_pod_says_helps_is_passed_on_and_else_its_log_is_named() {
        let hint = |said| start_failure(said, Some(1), Path::new("pod.log")).hint.unwrap();
        assert_eq!(hint("error[RZ-0301] no\n  because: so\ntry: this · help: there\n"), "this");
        assert_eq!(hint("try: earlier\nerror[RZ-0301] no\nhelp: there\n"), "cat pod.log");
    }

    #[test]
    fn a_pod_that_says_why_it_ends_is_quoted() {
        check(
            "old line\nerror[RZ-0304] store is of version 9\ntry: update\n",
            Some(11),
            &expect!["RZ-0304 11 cannot start the pod: store is of version 9"],
        );
    }

    #[test]
    fn a_pod_that_breaks_while_starting_is_not_reachable() {
        let said =
            "error[RZ-0001] cannot listen\n  because: port 7 is taken\n  | by whom\nhelp: x\n";
        check(said, Some(1), &expect!["RZ-0003 3 cannot start the pod: cannot listen"]);
        let error = start_failure(said, Some(1), Path::new("log"));
        assert_eq!(error.causes, ["port 7 is taken\n  | by whom"]);
    }

    #[test]
    fn a_pod_that_ends_silently_is_unreachable() {
        check("", Some(101), &expect!["RZ-0003 3 pod exited with code 101 during startup"]);
    }

    #[test]
    fn a_pod_that_hangs_is_unreachable_whatever_an_older_one_said() {
        check(
            "error[RZ-0304] store is of version 9\n",
            None,
            &expect!["RZ-0003 3 pod did not respond within 30 s"],
        );
    }

    #[tokio::test]
    async fn no_pod_is_started_in_the_folder_of_a_host_unless_it_would_host() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("hosting-index")).unwrap();
        let error = reach(dir.path(), true).await.unwrap_err();
        assert_eq!((error.exit, error.id.as_str()), (3, "RZ-0003"));
        assert!(error.message.contains("the host in"), "{}", error.message);
        assert_eq!(error.hint.as_deref(), Some(START_HOST));
        assert!(!dir.path().join("run").exists(), "nothing was created");
        std::fs::write(dir.path().join("config.toml"), "[pod]\nhost = true\n").unwrap();
        assert!(!is_started_by_hand(dir.path()).unwrap());
    }

    #[tokio::test]
    async fn without_a_pod_and_without_leave_to_start_one_the_exit_is_3() {
        let dir = tempfile::tempdir().unwrap();
        let error = reach(dir.path(), false).await.unwrap_err();
        assert_eq!((error.exit, error.id.as_str()), (3, "RZ-0003"));
        assert_eq!(error.hint.as_deref(), Some("rhizome run"));
        assert!(!dir.path().join("run").exists(), "nothing was created");
    }
}

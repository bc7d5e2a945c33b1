//! Runs a process to its end or its timeout, and measures its CPU time.

use crate::step::stdout;
use std::io::{self, Read, Seek};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

/// The unit of the times in `/proc/PID/stat`.
const TICK: Duration = Duration::from_millis(10);

const POLL_INTERVAL_MIN: Duration = Duration::from_millis(2);
const POLL_INTERVAL_MAX: Duration = Duration::from_millis(100);

/// A process that has ended.
pub struct Finished {
    /// The exit status, or `None` if the process was killed at its timeout.
    pub status: Option<ExitStatus>,
    /// Standard output, followed by standard error.
    pub output: String,
    /// The CPU time of the process and the descendants that it waited for. Zero without `/proc`.
    pub cpu: Duration,
}

/// Runs `command`. Its output goes to files, because a leftover child would keep a pipe open.
pub fn run(mut command: Command, timeout: Option<Duration>) -> io::Result<Finished> {
    let files = [tempfile::tempfile()?, tempfile::tempfile()?];
    command.stdin(Stdio::null()).stdout(files[0].try_clone()?).stderr(files[1].try_clone()?);
    let (mut child, started) = (command.spawn()?, Instant::now());
    let mut timed_out = false;
    let cpu = loop {
        if let Some(cpu) = cpu_if_ended(&mut child)? {
            break cpu;
        }
        if !timed_out && timeout.is_some_and(|timeout| started.elapsed() > timeout) {
            timed_out = true;
            kill_tree(&mut child)?;
        }
        std::thread::sleep((started.elapsed() / 10).clamp(POLL_INTERVAL_MIN, POLL_INTERVAL_MAX));
    };
    let status = child.wait()?;
    let status = (!timed_out).then_some(status);
    let mut output = Vec::new();
    for mut file in files {
        file.rewind()?;
        file.read_to_end(&mut output)?;
    }
    Ok(Finished { status, output: String::from_utf8_lossy(&output).into_owned(), cpu })
}

/// Linux keeps the times of an ended process until its parent waits for it.
fn cpu_if_ended(child: &mut Child) -> io::Result<Option<Duration>> {
    match std::fs::read_to_string(format!("/proc/{}/stat", child.id())) {
        Ok(stat) => Ok(cpu_of_zombie(&stat)),
        Err(_) => Ok(child.try_wait()?.map(|_| Duration::ZERO)),
    }
}

/// Adds the fields `utime`, `stime`, `cutime` and `cstime` of proc_pid_stat(5).
fn cpu_of_zombie(stat: &str) -> Option<Duration> {
    let fields = stat.rsplit_once(") ")?.1.strip_prefix("Z ")?.split(' ');
    Some(TICK * fields.skip(10).take(4).flat_map(str::parse::<u32>).sum())
}

/// A separate process group would be easier to kill, but would not receive Ctrl-C.
fn kill_tree(child: &mut Child) -> io::Result<()> {
    let table = stdout("ps", &["-A", "-o", "pid=", "-o", "ppid="]).unwrap_or_default();
    let ids = descendants(&table, &child.id().to_string());
    if !ids.is_empty() {
        // Fails if one of them has ended since.
        stdout("kill", &[&["-KILL"], &ids[..]].concat());
    }
    child.kill()
}

fn descendants<'a>(table: &'a str, parent: &str) -> Vec<&'a str> {
    let rows = table.lines().filter_map(|line| line.trim().split_once(' '));
    let children = rows.filter(|(_, of)| of.trim() == parent).map(|(id, _)| id);
    children.flat_map(|id| std::iter::once(id).chain(descendants(table, id))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_time_includes_children_and_is_read_only_after_the_end() {
        let stat = |state| format!("7 (a) Z b) {state} 1 7 7 0 -1 4 9 9 0 0 100 20 3 400 20 0 1");
        assert_eq!(cpu_of_zombie(&stat('Z')), Some(Duration::from_millis(5230)));
        assert_eq!(cpu_of_zombie(&stat('S')), None);
    }

    #[test]
    fn a_timeout_kills_the_process_and_only_its_descendants() {
        let mut command = Command::new("sleep");
        command.arg("600");
        assert_eq!(run(command, Some(Duration::ZERO)).unwrap().status, None);
        assert_eq!(descendants("  5   1\n  6   5\n  7  55\n 80   6", "5"), ["6", "80"]);
    }
}

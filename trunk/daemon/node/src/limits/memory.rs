//! Compares the memory use of the process with its limit.

use super::lock;
use rhizome_home::platform::{memory_total, memory_used};
use std::fs::read_to_string;
use std::path::Path;
use std::sync::Mutex;
use std::time::{Duration, Instant};

/// Traffic triggers the measurement, so an idle host needs no timer.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Pressure {
    Normal,
    High,
    Critical,
}

impl Pressure {
    const fn of(used: u64, limit: u64) -> Self {
        if used >= limit / 10 * 9 {
            Self::Critical
        } else if used >= limit / 4 * 3 {
            Self::High
        } else {
            Self::Normal
        }
    }
}

pub(super) struct Memory {
    limit: Option<u64>,
    sample: Mutex<(Instant, Pressure)>,
}

impl Memory {
    pub(super) fn new(limit: Option<u64>) -> Self {
        let sample = Mutex::new((Instant::now(), Pressure::Normal));
        Self { limit: limit.or_else(system_limit), sample }
    }

    pub(super) fn pressure(&self) -> Pressure {
        let Some(limit) = self.limit else { return Pressure::Normal };
        let ((due, pressure), now) = (&mut *lock(&self.sample), Instant::now());
        if now < *due {
            return *pressure;
        }
        *due = now + SAMPLE_INTERVAL;
        if let Some(used) = memory_used() {
            metrics::gauge!("rhizome_memory_bytes").set(used as f64);
            metrics::gauge!("rhizome_memory_limit_bytes").set(limit as f64);
            *pressure = Pressure::of(used, limit);
        }
        *pressure
    }
}

fn system_limit() -> Option<u64> {
    let membership = read_to_string("/proc/self/cgroup").unwrap_or_default();
    let cgroup = cgroup_limit(Path::new("/sys/fs/cgroup"), &membership);
    cgroup.into_iter().chain(memory_total()).min()
}

/// The lowest limit of the process's version 2 cgroup and its ancestors.
fn cgroup_limit(root: &Path, membership: &str) -> Option<u64> {
    let own = Path::new(membership.lines().find_map(|line| line.strip_prefix("0::/"))?);
    let limit = |group| read_to_string(root.join(group).join("memory.max")).ok();
    own.ancestors().filter_map(|group| limit(group)?.trim().parse().ok()).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pressure_rises_before_the_limit() {
        use Pressure::{Critical, High, Normal};
        let levels = [749, 750, 899, 900].map(|used| Pressure::of(used, 1000));
        assert_eq!(levels, [Normal, High, High, Critical]);
    }

    #[test]
    fn a_service_inherits_the_limit_of_its_slice() {
        let root = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(root.path().join("slice/service")).unwrap();
        for (group, max) in [("", "9000\n"), ("slice", "4096\n"), ("slice/service", "max\n")] {
            std::fs::write(root.path().join(group).join("memory.max"), max).unwrap();
        }
        assert_eq!(cgroup_limit(root.path(), "0::/slice/service\n"), Some(4096));
        assert_eq!(cgroup_limit(root.path(), "0::/\n"), Some(9000));
        assert_eq!(cgroup_limit(root.path(), "4:memory:/slice\n"), None);
    }
}

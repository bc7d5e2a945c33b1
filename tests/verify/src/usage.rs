//! The time that a check's commands and tests took.
//!
//! A check runs on one thread, so that thread collects its measurements.

use std::cell::RefCell;
use std::cmp::Reverse;
use std::time::{Duration, Instant};

/// How many of a check's slowest tests are listed.
const SLOWEST_MAX: usize = 20;

/// Faster tests are not listed.
const SLOW: Duration = Duration::from_secs(1);

thread_local! {
    static CURRENT: RefCell<Usage> = RefCell::default();
}

/// The measurements of one check or test.
#[derive(Debug, Default)]
pub struct Usage {
    elapsed: Duration,
    cpu: Duration,
    tests: Vec<(String, Usage)>,
}

/// Runs `work` and returns what it recorded on this thread.
pub fn measure<T>(work: impl FnOnce() -> T) -> (T, Usage) {
    let (outer, started) = (CURRENT.take(), Instant::now());
    let result = work();
    (result, Usage { elapsed: started.elapsed(), ..CURRENT.replace(outer) })
}

/// Records the CPU time of a command.
pub fn record_cpu(cpu: Duration) {
    CURRENT.with_borrow_mut(|usage| usage.cpu += cpu);
}

/// Records a test that was measured on another thread.
pub fn record_test(name: &str, test: Usage) {
    record_cpu(test.cpu);
    CURRENT.with_borrow_mut(|usage| usage.tests.push((name.to_owned(), test)));
}

impl std::fmt::Display for Usage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:7.1} s {:7.1} s CPU", self.elapsed.as_secs_f64(), self.cpu.as_secs_f64())?;
        if !self.tests.is_empty() {
            write!(f, "  {} run", self.tests.len())?;
        }
        let mut slow: Vec<_> = self.tests.iter().filter(|(_, test)| test.elapsed >= SLOW).collect();
        slow.sort_by_key(|(_, test)| Reverse(test.elapsed));
        slow.truncate(SLOWEST_MAX);
        slow.iter().try_for_each(|(name, test)| write!(f, "\n{:18}{test}  {name}", ""))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_adds_cpu_times_and_lists_the_slowest_test_first() {
        let ((), usage) = measure(|| {
            record_cpu(Duration::from_secs(4));
            for (name, seconds) in [("slow", 2), ("fast", 0), ("slowest", 9)] {
                let (elapsed, cpu) = (Duration::from_secs(seconds), Duration::from_secs(1));
                record_test(name, Usage { elapsed, cpu, tests: Vec::new() });
            }
        });
        let text = usage.to_string();
        let lines: Vec<_> = text.lines().map(str::trim).collect();
        assert!(lines[0].ends_with(" 7.0 s CPU  3 run"), "{text}");
        assert_eq!(lines[1..], ["9.0 s     1.0 s CPU  slowest", "2.0 s     1.0 s CPU  slow"]);
    }
}

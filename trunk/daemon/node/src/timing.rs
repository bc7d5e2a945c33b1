//! The network timeouts of this process, and the backoff between retries.
//!
//! Tests override single values with `RHIZOME_TIMING="hello_ms=500,dial_ms=2000"`. The variable is
//! not a supported setting.

use crate::PodError;
use rhizome_net::NetConfig;
use std::sync::LazyLock;
use std::time::Duration;

const VARIABLE: &str = "RHIZOME_TIMING";

static FROM_ENVIRONMENT: LazyLock<Result<Timing, String>> = LazyLock::new(|| {
    Timing::parse(&std::env::var_os(VARIABLE).unwrap_or_default().to_string_lossy())
});

/// How long a pod waits for its peers. Each field is overridden by its name plus `_ms`.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Timing {
    /// How long a QUIC handshake may take, in either direction.
    pub dial: Duration,
    /// How long a peer's hello is awaited. Counted from the connection, not from each request: a
    /// new device sends no hello while it downloads a checkpoint, which may take minutes.
    pub hello: Duration,
    /// Delays this pod's hello, and the messages behind it, on each connection.
    pub hello_delay: Duration,
    /// How long a peer is expected back after its connection ends. Compaction restarts sessions,
    /// and two devices that dial at once may close each other's connection.
    pub reconnect: Duration,
    /// How long a request in a space waits for the voter or another device.
    pub lost_voter: Duration,
    /// How long a restore, or a move to another host, may go without progress.
    pub stall: Duration,
    /// How long a merge of two edits waits for their ancestor's contents.
    pub ancestor: Duration,
    /// How long all admins may be absent before status warns.
    pub absent_admin: Duration,
    /// How long another device is left to derive the thumbnails of its own files.
    pub derive: Duration,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            dial: NetConfig::default().handshake_timeout,
            hello: Duration::from_secs(10),
            hello_delay: Duration::ZERO,
            reconnect: Duration::from_secs(2),
            lost_voter: Duration::from_secs(10),
            stall: Duration::from_secs(60),
            ancestor: Duration::from_mins(10),
            absent_admin: Duration::from_hours(30 * 24),
            derive: Duration::from_mins(10),
        }
    }
}

impl Timing {
    /// The values in force. No pod starts with an invalid override.
    #[must_use]
    pub fn get() -> Self {
        Self::checked().unwrap_or_default()
    }

    pub(crate) fn checked() -> Result<Self, PodError> {
        FROM_ENVIRONMENT.clone().map_err(|reason| PodError::Setting { name: VARIABLE, reason })
    }

    /// Waits for [`Self::hello_delay`], or until the connection has `closed`.
    pub async fn delay_hello(self, closed: impl Future) {
        if !self.hello_delay.is_zero() {
            let _ = tokio::time::timeout(self.hello_delay, closed).await;
        }
    }

    fn parse(overrides: &str) -> Result<Self, String> {
        let mut timing = Self::default();
        let mut fields = [
            ("dial_ms", &mut timing.dial),
            ("hello_ms", &mut timing.hello),
            ("hello_delay_ms", &mut timing.hello_delay),
            ("reconnect_ms", &mut timing.reconnect),
            ("lost_voter_ms", &mut timing.lost_voter),
            ("stall_ms", &mut timing.stall),
            ("ancestor_ms", &mut timing.ancestor),
            ("absent_admin_ms", &mut timing.absent_admin),
            ("derive_ms", &mut timing.derive),
        ];
        let names = fields.each_ref().map(|(name, _)| *name).join(", ");
        for item in overrides.split(',').map(str::trim).filter(|item| !item.is_empty()) {
            let malformed = || format!("expected NAME=MILLISECONDS, found `{item}`");
            let (name, value) = item.split_once('=').ok_or_else(malformed)?;
            let Some((_, field)) = fields.iter_mut().find(|(known, _)| *known == name) else {
                return Err(format!("unknown timer `{name}`; expected one of {names}"));
            };
            // 32 bits cannot overflow a deadline.
            **field = Duration::from_millis(value.parse::<u32>().map_err(|_| malformed())?.into());
        }
        Ok(timing)
    }
}

/// Pauses between retries that double up to a limit.
#[derive(Clone, Debug)]
pub struct Backoff {
    first: Duration,
    max: Duration,
    next: Duration,
}

impl Backoff {
    /// Starts with a pause of `first`.
    #[must_use]
    pub const fn new(first: Duration, max: Duration) -> Self {
        Self { first, max, next: first }
    }

    /// Returns the next pause.
    pub fn step(&mut self) -> Duration {
        let pause = self.next.min(self.max);
        self.next = pause.saturating_mul(2);
        pause
    }

    /// Starts again with the first pause.
    pub const fn reset(&mut self) {
        self.next = self.first;
    }

    /// Changes the limit, from the next pause on.
    pub const fn set_max(&mut self, max: Duration) {
        self.max = max;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_merge_waits_ten_minutes_by_default() {
        assert_eq!(Timing::default().ancestor.as_secs(), 600);
        assert_eq!(Timing::parse("ancestor_ms=7").unwrap().ancestor.as_millis(), 7);
    }

    #[test]
    fn admins_may_be_absent_for_thirty_days_by_default() {
        assert_eq!(Timing::default().absent_admin.as_secs(), 30 * 86_400);
    }

    fn values_ms(overrides: &str) -> [u128; 6] {
        let it = Timing::parse(overrides).unwrap();
        [it.dial, it.hello, it.hello_delay, it.reconnect, it.lost_voter, it.stall]
            .map(|value| value.as_millis())
    }

    #[test]
    fn an_override_changes_only_its_value_and_the_last_one_wins() {
        assert_eq!(values_ms(""), [10_000, 10_000, 0, 2_000, 10_000, 60_000]);
        assert_eq!(values_ms(",hello_ms=1, hello_ms=2"), [10_000, 2, 0, 2_000, 10_000, 60_000]);
        let all = "dial_ms=1,hello_ms=2,hello_delay_ms=3,reconnect_ms=4,lost_voter_ms=5,stall_ms=6";
        assert_eq!(values_ms(all), [1, 2, 3, 4, 5, 6]);
    }

    #[test]
    fn a_bad_override_is_named() {
        for item in ["dial_ms", "dial_ms=", "dial_ms=2s", "dial_ms=-1", "dial_ms=99999999999"] {
            let expected = format!("expected NAME=MILLISECONDS, found `{item}`");
            assert_eq!(Timing::parse(&format!("hello_ms=1,{item}")), Err(expected));
        }
        let error = Timing::parse("dial=1").unwrap_err();
        assert!(error.starts_with("unknown timer `dial`; expected one of dial_ms, "), "{error}");
    }

    #[test]
    fn pauses_double_up_to_the_limit() {
        let mut backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(5));
        assert_eq!([(); 5].map(|()| backoff.step().as_secs()), [1, 2, 4, 5, 5]);
        backoff.set_max(Duration::from_secs(12));
        assert_eq!([(); 2].map(|()| backoff.step().as_secs()), [10, 12]);
        backoff.reset();
        assert_eq!(backoff.step().as_secs(), 1);
    }
}

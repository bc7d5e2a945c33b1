//! The stored state of one name's certificate, and its transitions. No IO.

use serde::{Deserialize, Serialize};

/// How long an order keeps other nodes from starting one.
pub(crate) const LEASE_MS: u64 = 2 * 60 * 1000;

/// Doubling from here gives four attempts in the first hour, to stay within CAs' failure limits.
const BACKOFF_MS_MIN: u64 = 5 * 60 * 1000;
const BACKOFF_MS_MAX: u64 = 6 * 60 * 60 * 1000;

#[derive(Clone, Default, Deserialize, Serialize)]
pub(crate) struct Certificate {
    pub(crate) purpose: String,
    pub(crate) issued: Option<Issued>,
    /// Orders started since the last success.
    pub(crate) attempts: u32,
    pub(crate) retry_ms: u64,
    /// The end of the running order's lease, which also identifies that order. 0 if none runs.
    pub(crate) lease_ms: u64,
    pub(crate) challenge: Option<Challenge>,
    pub(crate) last_error: Option<String>,
}

#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct Issued {
    pub(crate) directory: String,
    pub(crate) chain: String,
    pub(crate) key: String,
    pub(crate) renew_ms: u64,
    pub(crate) expires_ms: u64,
}

#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct Challenge {
    pub(crate) token: String,
    pub(crate) response: String,
}

impl Certificate {
    /// When it needs replacing. One from another CA, such as a staging server, does at once.
    pub(crate) fn renew_ms(&self, directory: &str) -> u64 {
        self.issued.as_ref().filter(|it| it.directory == directory).map_or(0, |it| it.renew_ms)
    }

    /// When the next order may start.
    pub(crate) fn due_ms(&self, directory: &str, now_ms: u64) -> u64 {
        let wait_ms = self.retry_ms.max(self.lease_ms);
        // A node whose clock was years ahead must not suspend renewals for years.
        let is_plausible = wait_ms <= now_ms + 2 * BACKOFF_MS_MAX;
        self.renew_ms(directory).max(if is_plausible { wait_ms } else { 0 })
    }

    /// Starts an order if one is due, and returns its lease. The backoff is stored in advance, so
    /// a crash counts as a failure.
    pub(crate) fn begin(&mut self, directory: &str, now_ms: u64) -> Option<u64> {
        (self.due_ms(directory, now_ms) <= now_ms).then(|| {
            self.retry_ms = now_ms + (BACKOFF_MS_MIN << self.attempts.min(16)).min(BACKOFF_MS_MAX);
            self.attempts = self.attempts.saturating_add(1);
            self.lease_ms = now_ms + LEASE_MS;
            self.lease_ms
        })
    }

    /// Ends the order that holds `lease_ms`. A failure keeps the previous certificate.
    pub(crate) fn finish(&mut self, lease_ms: u64, outcome: Result<Issued, String>, now_ms: u64) {
        if self.lease_ms != lease_ms {
            return;
        }
        (self.lease_ms, self.challenge, self.last_error) = (0, None, None);
        match outcome {
            Ok(issued) if issued.renew_ms <= now_ms => {
                let error = "the new certificate is already due for renewal; check the clock";
                (self.issued, self.last_error) = (Some(issued), Some(error.to_owned()));
            }
            Ok(issued) => (self.issued, self.attempts, self.retry_ms) = (Some(issued), 0, 0),
            Err(error) => self.last_error = Some(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CA: &str = "https://ca.example/directory";

    fn fixture() -> Certificate {
        crate::records::decode("", include_bytes!("../../fixtures/certificate-v1.json")).unwrap()
    }

    #[test]
    fn crashed_orders_back_off_up_to_six_hours() {
        let mut record = Certificate::default();
        let starts: Vec<_> =
            (0..1_400).filter(|minute| record.begin(CA, minute * 60_000).is_some()).collect();
        assert_eq!(starts, [0, 5, 15, 35, 75, 155, 315, 635, 995, 1355]);
    }

    #[test]
    fn a_failed_renewal_keeps_the_certificate_and_a_superseded_order_changes_nothing() {
        let mut record = fixture();
        let (stale, now_ms) = (record.lease_ms, record.retry_ms);
        let lease = record.begin(CA, now_ms).unwrap();
        record.finish(stale, Err("late".into()), now_ms);
        assert_eq!((record.lease_ms, record.last_error.as_deref()), (lease, None));
        record.finish(lease, Err("refused".into()), now_ms);
        assert_eq!(record.last_error.as_deref(), Some("refused"));
        assert!(record.issued.is_some() && record.challenge.is_none());
    }

    #[test]
    fn a_wrong_clock_neither_floods_the_ca_nor_suspends_renewal() {
        let (mut record, issued) = (fixture(), fixture().issued.unwrap());
        let (renew_ms, ahead_ms) = (issued.renew_ms, 2 * issued.expires_ms);
        let lease = record.begin(CA, ahead_ms).unwrap();
        record.finish(lease, Ok(issued), ahead_ms);
        assert_eq!(record.begin(CA, ahead_ms + 60_000), None);
        assert_eq!(record.due_ms(CA, renew_ms - 1), renew_ms);
        assert_eq!(record.due_ms("https://other.example", renew_ms - 1), 0);
    }
}

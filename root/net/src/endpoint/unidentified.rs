//! Decides when to complete the handshake of a client that failed ALPN, to learn who it is.
//!
//! Only the ALPN alert tells such a client's user to update, and only a complete handshake tells
//! the other devices which one is outdated. So most attempts get the alert, and those in a short
//! round are completed and then closed. A round hides the client's own message for a moment.

use std::collections::BTreeMap;
use std::net::SocketAddr;

/// The length of a round. A pod dials its identity and each of its spaces from one address, at
/// least every 20 s, and each handshake identifies it in only one of them.
const ROUND_MS: u64 = 25_000;

/// The time from the start of one round to the next.
const PERIOD_MS: u64 = 10 * 60_000;

/// Limits the memory that a flood of failed handshakes can take.
const CLIENTS_MAX: usize = 4096;

/// The addresses whose handshakes have failed ALPN.
#[derive(Debug, Default)]
pub(super) struct Unidentified(BTreeMap<SocketAddr, Client>);

#[derive(Debug)]
struct Client {
    refused_ms: u64,
    /// When the last round started.
    round_ms: Option<u64>,
}

impl Unidentified {
    /// Notes that `client` got the ALPN alert.
    pub(super) fn note_refused(&mut self, now_ms: u64, client: SocketAddr) {
        if self.0.len() >= CLIENTS_MAX {
            self.0.retain(|_, it| it.refused_ms + PERIOD_MS > now_ms);
        }
        if self.0.len() < CLIENTS_MAX || self.0.contains_key(&client) {
            let new = Client { refused_ms: now_ms, round_ms: None };
            self.0.entry(client).or_insert(new).refused_ms = now_ms;
        }
    }

    /// Whether to complete the handshake that `client` begins now.
    pub(super) fn take_turn(&mut self, now_ms: u64, client: SocketAddr) -> bool {
        let Some(Client { round_ms, .. }) = self.0.get_mut(&client) else { return false };
        round_ms.take_if(|started| *started + PERIOD_MS <= now_ms);
        now_ms < *round_ms.get_or_insert(now_ms) + ROUND_MS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn client(port: usize) -> SocketAddr {
        ([192, 0, 2, 1], u16::try_from(port).unwrap()).into()
    }

    #[test]
    fn the_first_attempt_gets_the_alert_and_later_ones_are_completed_in_rounds() {
        let (mut clients, mut completed) = (Unidentified::default(), Vec::new());
        for second in (0..1_000).step_by(10) {
            match clients.take_turn(second * 1_000, client(1)) {
                true => completed.push(second),
                false => clients.note_refused(second * 1_000, client(1)),
            }
        }
        assert_eq!(completed, [10, 20, 30, 610, 620, 630]);
    }

    #[test]
    fn a_full_table_takes_a_new_client_once_others_have_stopped_dialling() {
        let mut clients = Unidentified::default();
        (0..=CLIENTS_MAX).for_each(|port| clients.note_refused(0, client(port)));
        assert!(!clients.take_turn(1, client(CLIENTS_MAX)));
        clients.note_refused(PERIOD_MS, client(CLIENTS_MAX));
        assert!(clients.take_turn(PERIOD_MS, client(CLIENTS_MAX)));
    }
}

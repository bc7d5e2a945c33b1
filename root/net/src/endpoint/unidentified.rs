//! Decides when to complete the handshake of a client that failed ALPN, to learn who it is.
//!
//! Only the ALPN alert tells such a client's user to update, and only a complete handshake tells
//! the other devices which one is outdated. So most attempts get the alert, and a few are completed
//! and then closed. Each of those hides the client's own message for a moment.

use std::collections::BTreeMap;
use std::net::SocketAddr;

/// Bounds of the pause after a completed handshake. It starts short, because a pod dials its
/// identity and its spaces from one address, and each handshake identifies it in only one.
const PAUSE_MS_MIN: u64 = 20_000;
const PAUSE_MS_MAX: u64 = 10 * 60_000;

/// Limits the memory that a flood of failed handshakes can take.
const CLIENTS_MAX: usize = 4096;

/// The addresses whose handshakes have failed ALPN.
#[derive(Debug, Default)]
pub(super) struct Unidentified(BTreeMap<SocketAddr, Client>);

#[derive(Debug)]
struct Client {
    refused_ms: u64,
    due_ms: u64,
    pause_ms: u64,
}

impl Unidentified {
    /// Notes that `client` got the ALPN alert.
    pub(super) fn note_refused(&mut self, now_ms: u64, client: SocketAddr) {
        if self.0.len() >= CLIENTS_MAX {
            self.0.retain(|_, it| it.refused_ms + PAUSE_MS_MAX > now_ms);
        }
        if self.0.len() < CLIENTS_MAX || self.0.contains_key(&client) {
            let new = Client { refused_ms: now_ms, due_ms: now_ms, pause_ms: PAUSE_MS_MIN };
            self.0.entry(client).or_insert(new).refused_ms = now_ms;
        }
    }

    /// Whether to complete the handshake that `client` begins now.
    pub(super) fn take_turn(&mut self, now_ms: u64, client: SocketAddr) -> bool {
        let Some(due) = self.0.get_mut(&client).filter(|it| it.due_ms <= now_ms) else {
            return false;
        };
        (due.due_ms, due.pause_ms) = (now_ms + due.pause_ms, PAUSE_MS_MAX.min(2 * due.pause_ms));
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn client(port: usize) -> SocketAddr {
        ([192, 0, 2, 1], u16::try_from(port).unwrap()).into()
    }

    #[test]
    fn the_first_attempt_gets_the_alert_and_ever_fewer_later_ones_are_completed() {
        let (mut clients, mut completed) = (Unidentified::default(), Vec::new());
        for second in (0..2_000).step_by(10) {
            match clients.take_turn(second * 1_000, client(1)) {
                true => completed.push(second),
                false => clients.note_refused(second * 1_000, client(1)),
            }
        }
        assert_eq!(completed, [10, 30, 70, 150, 310, 630, 1_230, 1_830]);
    }

    #[test]
    fn a_full_table_takes_a_new_client_once_others_have_stopped_dialling() {
        let mut clients = Unidentified::default();
        (0..=CLIENTS_MAX).for_each(|port| clients.note_refused(0, client(port)));
        assert!(!clients.take_turn(1, client(CLIENTS_MAX)));
        clients.note_refused(PAUSE_MS_MAX, client(CLIENTS_MAX));
        assert!(clients.take_turn(PAUSE_MS_MAX, client(CLIENTS_MAX)));
    }
}

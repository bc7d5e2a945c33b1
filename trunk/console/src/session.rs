//! Single-use sign-in keys and the owner token. Both exist only in memory.

use crate::redirect::Redirect;
use data_encoding::HEXLOWER;
use rhizome_home::clock;
use rhizome_http::wire::is_equal;
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::{Mutex, PoisonError};

/// Long enough to start a browser or to forward the port.
const KEY_LIFETIME_MS: u64 = 10 * 60 * 1000;

/// Unused keys beyond this number are dropped, oldest first.
const KEYS_MAX: usize = 32;

pub(crate) struct Sessions {
    token: String,
    keys: Mutex<VecDeque<Key>>,
}

struct Key {
    secret: String,
    expires_ms: u64,
    same_user: bool,
    page: Option<Redirect>,
}

impl Default for Sessions {
    fn default() -> Self {
        Self { token: secret(), keys: Mutex::default() }
    }
}

impl Sessions {
    /// Returns a new key and its expiry time.
    pub(crate) fn issue(&self, now_ms: u64, same_user: bool) -> (String, u64) {
        let (secret, expires_ms) = (secret(), now_ms + KEY_LIFETIME_MS);
        let mut keys = self.keys.lock().unwrap_or_else(PoisonError::into_inner);
        keys.push_front(Key { secret: secret.clone(), expires_ms, same_user, page: None });
        keys.truncate(KEYS_MAX);
        (secret, expires_ms)
    }

    /// Keeps `page` until `key` is used or dropped.
    pub(crate) fn attach(&self, key: &str, page: Redirect) {
        let mut keys = self.keys.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(key) = keys.iter_mut().find(|it| it.secret == key) {
            key.page = Some(page);
        }
    }

    /// Uses up a key if it is valid. An attempt by the wrong system user leaves it valid.
    pub(crate) fn redeem(&self, shown: &str, now_ms: u64, is_same_user: impl Fn() -> bool) -> bool {
        let mut keys = self.keys.lock().unwrap_or_else(PoisonError::into_inner);
        keys.retain(|key| now_ms < key.expires_ms);
        let is_valid =
            |key: &Key| is_equal(&key.secret, shown) && (!key.same_user || is_same_user());
        keys.iter().position(is_valid).and_then(|index| keys.remove(index)).is_some()
    }

    pub(crate) fn token(&self) -> &str {
        &self.token
    }
}

/// The address that signs a browser in with `key`.
pub(crate) fn link(address: SocketAddr, key: &str) -> String {
    format!("http://{address}/#key={key}")
}

pub(crate) fn secret() -> String {
    HEXLOWER.encode(&clock::random::<16>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_works_once_and_only_until_it_expires() {
        let sessions = Sessions::default();
        let ((first, expires_ms), (second, _)) =
            (sessions.issue(0, false), sessions.issue(0, false));
        assert!(!sessions.redeem("", 0, || true));
        assert!(sessions.redeem(&first, expires_ms - 1, || false));
        assert!(!sessions.redeem(&first, 0, || true));
        assert!(!sessions.redeem(&second, expires_ms, || true));
    }

    #[test]
    fn another_user_can_neither_use_nor_cancel_a_restricted_key() {
        let sessions = Sessions::default();
        let (key, _) = sessions.issue(0, true);
        assert!(!sessions.redeem(&key, 0, || false));
        assert!(sessions.redeem(&key, 0, || true));
    }
}

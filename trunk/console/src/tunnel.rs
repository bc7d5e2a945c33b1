//! Encrypted calls from a tab that lost its connection, and so cannot know who holds its port.
//!
//! `docs/format/console.md` describes the messages.

use crate::methods::{self, Call};
use crate::{Site, assets, session};
use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use futures_util::StreamExt;
use rhizome_home::clock;
use rhizome_http::wire::{self, REQUEST_BYTES_MAX};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use std::collections::HashSet;
use std::sync::{Arc, Mutex, PoisonError};

pub(crate) struct Tunnel {
    key: LessSafeKey,
    /// Binds requests to this process, so that `seen` need not be stored.
    epoch: String,
    /// The nonces of authentic requests.
    seen: Mutex<HashSet<[u8; NONCE_LEN]>>,
}

impl Tunnel {
    pub(crate) fn new(secret: &[u8; 32]) -> Self {
        let key = UnboundKey::new(&AES_256_GCM, secret).expect("AES-256 takes 32 bytes");
        Self { key: LessSafeKey::new(key), epoch: session::secret(), seen: Mutex::default() }
    }

    pub(crate) fn epoch(&self) -> &str {
        &self.epoch
    }

    /// Returns a request's nonce and content, unless it is forged, replayed or for another epoch.
    fn decrypt(&self, message: &[u8]) -> Option<([u8; NONCE_LEN], Vec<u8>)> {
        let (nonce, content) = message.split_first_chunk()?;
        let (mut content, epoch) = (content.to_vec(), Aad::from(&self.epoch));
        let plain =
            self.key.open_in_place(Nonce::assume_unique_for_key(*nonce), epoch, &mut content);
        let plain = plain.ok()?.to_vec();
        let is_new = self.seen.lock().unwrap_or_else(PoisonError::into_inner).insert(*nonce);
        is_new.then_some((*nonce, plain))
    }

    fn encrypt(&self, context: &[u8], mut content: Vec<u8>) -> Vec<u8> {
        let nonce = clock::random::<NONCE_LEN>();
        let unique = Nonce::assume_unique_for_key(nonce);
        self.key
            .seal_in_place_append_tag(unique, Aad::from(context), &mut content)
            .expect("a response is under 64 GiB");
        [&nonce[..], &content[..]].concat()
    }
}

pub(crate) fn router(site: Arc<Site>, tunnel: Arc<Tunnel>) -> Router {
    Router::new().route("/tunnel", post(call)).with_state((site, tunnel))
}

/// All that a port of an earlier run serves. The app cannot sign in there, but shows the drafts
/// that a closed tab left in this origin's storage.
pub(crate) fn former_port(site: Arc<Site>, secret: &[u8; 32]) -> Router {
    let app = get(assets::serve).fallback(StatusCode::GONE);
    router(site, Arc::new(Tunnel::new(secret))).fallback_service(app)
}

async fn call(State((site, tunnel)): State<(Arc<Site>, Arc<Tunnel>)>, body: Body) -> Response {
    let message = wire::read(body, REQUEST_BYTES_MAX).await.unwrap_or_default();
    let Some((nonce, request)) = tunnel.decrypt(&message) else {
        return (StatusCode::CONFLICT, tunnel.epoch.clone()).into_response();
    };
    let Ok(call) = serde_json::from_slice::<Call>(&request) else {
        return StatusCode::BAD_REQUEST.into_response();
    };
    let response = methods::lines(call.run(&site).await).map(Vec::from).concat().await;
    tunnel.encrypt(&nonce, response).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_works_once_and_only_with_its_key_and_epoch() {
        let tunnel = Tunnel::new(&[1; 32]);
        let request = |by: &Tunnel| by.encrypt(tunnel.epoch.as_bytes(), b"call".to_vec());
        let authentic = request(&tunnel);
        assert_eq!(tunnel.decrypt(&authentic).unwrap().1, b"call");
        assert_eq!(tunnel.decrypt(&authentic), None);
        assert_eq!(Tunnel::new(&[1; 32]).decrypt(&authentic), None);
        assert_eq!(tunnel.decrypt(&request(&Tunnel::new(&[2; 32]))), None);
        assert_eq!(tunnel.decrypt(b""), None);
    }
}

//! Long-lived streams, one per WebSocket. Over HTTP they would use up the six connections that a
//! browser allows for one origin.
//!
//! The page sends one [`Subscription`]. Each later message is a line of the method's response.

use crate::methods::Call;
use crate::{Site, guard};
use axum::extract::State;
use axum::extract::ws::{Message, WebSocket};
use axum::http::request::Parts;
use axum::response::Response;
use futures_util::StreamExt;
use rhizome_http::wire::{self, is_equal};
use rhizome_service::reply::Reply;
use serde::Deserialize;
use std::sync::Arc;
use std::time::Duration;

const REQUEST_BYTES_MAX: usize = 4096;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Deserialize)]
struct Subscription {
    token: String,
    call: Call,
}

pub(crate) async fn open(State(site): State<Arc<Site>>, mut parts: Parts) -> Response {
    match wire::websocket(&mut parts, REQUEST_BYTES_MAX).await {
        Ok(upgrade) => wire::upgrade_tracked(site.node.tasks(), upgrade, async move |socket| {
            tokio::select! {
                _ = serve(&site, socket) => {}
                () = site.node.asked_to_stop() => {}
            }
        }),
        Err(cause) => wire::forbidden(&cause),
    }
}

async fn serve(site: &Site, mut socket: WebSocket) -> Option<()> {
    let first = tokio::time::timeout(REQUEST_TIMEOUT, socket.recv()).await.ok()??.ok()?;
    let Subscription { token, call } = serde_json::from_slice(&first.into_data()).ok()?;
    let mut lines =
        crate::methods::lines(match is_equal(&token, site.console().sessions.token()) {
            true => call.run(site).await,
            false => Reply::refusal("", &guard::signed_out()),
        });
    loop {
        tokio::select! {
            line = lines.next() => socket.send(Message::Text(line?.try_into().ok()?)).await.ok()?,
            message = socket.recv() => drop(message?.ok()?),
        }
    }
}

//! The HTTPS client for the cards and inboxes of handles.

use reqwest::Method;
use rhizome_api::{ApiError, Problem};
use rhizome_net::http;
use rhizome_space::contact::Handle;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(30);

/// See [`rhizome_handlers::space::SpacePlatform::request_handle`].
pub(crate) async fn request(
    handle: &Handle,
    letter: Option<Vec<u8>>,
    bytes_max: usize,
) -> Result<(u16, Vec<u8>), ApiError> {
    let failed = |error: reqwest::Error| {
        let message = format!("cannot reach the server of {handle}");
        ApiError::new(Problem::PEER_UNREACHABLE, message).caused_by(&error)
    };
    let (client, url) = (http::client(), handle.url());
    let client = if url.starts_with("http:") { client.no_proxy() } else { client };
    let method = if letter.is_some() { Method::POST } else { Method::GET };
    let request = client.timeout(TIMEOUT).build().map_err(failed)?.request(method, url);
    let response = request.body(letter.unwrap_or_default()).send().await.map_err(failed)?;
    let status = response.status().as_u16();
    Ok((status, http::read_body(response, bytes_max).await.map_err(failed)?))
}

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

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    #[tokio::test]
    async fn a_letter_is_posted_and_follows_no_redirect() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let handle: Handle = format!("ana@{}", listener.local_addr().unwrap()).parse().unwrap();
        let serve = async {
            let (mut socket, mut received) = (listener.accept().await.unwrap().0, Vec::new());
            while !received.ends_with(b"letter") {
                assert!(socket.read_buf(&mut received).await.unwrap() > 0);
            }
            let redirect = b"HTTP/1.1 307 Moved\r\nlocation: /ben\r\ncontent-length: 0\r\n\r\n";
            socket.write_all(redirect).await.unwrap();
            received
        };
        let (response, received) =
            tokio::join!(request(&handle, Some(b"letter".into()), 16), serve);
        assert!(received.starts_with(b"POST /.well-known/rhizome/ana "));
        assert_eq!(response, Ok((307, Vec::new())));
    }
}

//! The set-up that all HTTP clients share. Callers add their timeouts and proxy settings.

use reqwest::{Client, ClientBuilder, Response, redirect};
use std::error::Error;

/// A builder with the system's root certificates. Its client follows no redirects, since a
/// redirect could point it at a service on the user's own network.
pub fn client() -> ClientBuilder {
    // Fails only if the process already has a provider.
    let _ = crate::crypto_provider().install_default();
    Client::builder().redirect(redirect::Policy::none()).dns_resolver(crate::dns::HttpResolver)
}

/// Reads a body, but stops once it exceeds `bytes_max`. A longer result is therefore incomplete.
///
/// # Errors
///
/// Fails if the connection breaks or times out.
pub async fn read_body(mut response: Response, bytes_max: usize) -> reqwest::Result<Vec<u8>> {
    let mut body = Vec::new();
    while body.len() <= bytes_max
        && let Some(chunk) = response.chunk().await?
    {
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}

/// The innermost cause of a failed request. The outer ones only name layers.
pub fn root_cause<'a>(error: &'a (dyn Error + 'static)) -> &'a (dyn Error + 'static) {
    error.source().map_or(error, root_cause)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
    use tokio::net::TcpListener;

    /// Requests a response that starts with `head` and whose body never ends.
    async fn get(head: &'static str) -> Response {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(async move {
            let (reader, mut writer) = listener.accept().await.unwrap().0.into_split();
            let mut lines = BufReader::new(reader).lines();
            while lines.next_line().await.unwrap().is_some_and(|line| !line.is_empty()) {}
            writer.write_all(head.as_bytes()).await.unwrap();
            while writer.write_all(&[0; 1024]).await.is_ok() {}
        });
        client().no_proxy().tls_certs_only([]).build().unwrap().get(url).send().await.unwrap()
    }

    #[tokio::test]
    async fn a_redirect_is_not_followed() {
        assert_eq!(get("HTTP/1.1 302 Found\r\nLocation: /other\r\n\r\n").await.status(), 302);
    }

    #[tokio::test]
    async fn an_endless_body_is_cut_off_above_the_limit() {
        let body = read_body(get("HTTP/1.1 200 OK\r\n\r\n").await, 4096).await.unwrap();
        assert!(body.len() > 4096);
    }
}

//! Resolves handles and delivers letters, through the platform's HTTPS client.

use crate::space::SpacePlatform;
use rhizome_api::{ApiError, Problem};
use rhizome_space::contact::{Card, Handle};

const RESPONSE_BYTES_MAX: usize = 16 << 10;

pub(super) async fn resolve(
    platform: &dyn SpacePlatform,
    handle: &Handle,
) -> Result<Card, ApiError> {
    let body = request(platform, handle, None).await?;
    let card = std::str::from_utf8(&body).ok().and_then(|text| serde_json::from_str(text).ok());
    card.filter(Card::is_valid).ok_or_else(|| invalid(handle))
}

pub(super) async fn deliver(
    platform: &dyn SpacePlatform,
    handle: &Handle,
    letter: Vec<u8>,
) -> Result<(), ApiError> {
    request(platform, handle, Some(letter)).await.map(drop)
}

pub(super) fn invalid(handle: &Handle) -> ApiError {
    ApiError::new(
        Problem::PEER_REFUSED,
        format!("the server of {handle} has no usable contact key"),
    )
}

async fn request(
    platform: &dyn SpacePlatform,
    handle: &Handle,
    letter: Option<Vec<u8>>,
) -> Result<Vec<u8>, ApiError> {
    let (status, bytes) = platform.request_handle(handle, letter, RESPONSE_BYTES_MAX).await?;
    check_status(handle, status)?;
    if bytes.len() > RESPONSE_BYTES_MAX { Err(invalid(handle)) } else { Ok(bytes) }
}

fn check_status(handle: &Handle, status: u16) -> Result<(), ApiError> {
    let (problem, message) = match status {
        200..300 => return Ok(()),
        404 => (Problem::UNKNOWN_NAME, format!("{handle} does not exist")),
        429 => (Problem::TOO_LARGE, format!("the inbox of {handle} is full")),
        _ => (Problem::PEER_REFUSED, format!("the server of {handle} responded with {status}")),
    };
    Err(ApiError::new(problem, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_redirect_or_a_full_inbox_is_not_a_delivery() {
        let handle = "ana@example.org".parse().unwrap();
        let exit = |status| check_status(&handle, status).map_err(|error| error.exit);
        assert_eq!(exit(204), Ok(()));
        assert_eq!(exit(302), Err(4));
        assert_eq!(exit(429), Err(10));
    }
}

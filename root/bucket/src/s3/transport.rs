//! The HTTP layer below the S3 client: it waits out rate limits, and checks listings.

use http::StatusCode;
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
    ReqwestConnector,
};
use std::io;
use std::time::Duration;

/// Pauses after status 429. Some servers accept one write per second and key, which outlasts the
/// client's own retries. The sum exceeds the client's retry timeout, so it does not start over.
const RATE_LIMIT_PAUSES_S: [u64; 6] = [1, 1, 1, 2, 2, 3];

#[derive(Debug)]
pub(super) struct Connector;

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(Transport(ReqwestConnector::default().connect(options)?)))
    }
}

#[derive(Debug)]
struct Transport(HttpClient);

#[async_trait::async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let mut response = self.0.execute(request.clone()).await?;
        for pause in RATE_LIMIT_PAUSES_S {
            if response.status() != StatusCode::TOO_MANY_REQUESTS {
                break;
            }
            let jitter = Duration::from_millis(crate::random::<1>()[0].into());
            tokio::time::sleep(Duration::from_secs(pause) + jitter).await;
            response = self.0.execute(request.clone()).await?;
        }
        let is_listing = request.uri().query().is_some_and(|it| it.contains("list-type="));
        match is_listing && response.status().is_success() {
            true => check_listing(response).await,
            false => Ok(response),
        }
    }
}

/// The client would read any other document, such as a proxy's error page, as an empty listing.
async fn check_listing(response: HttpResponse) -> Result<HttpResponse, HttpError> {
    let (head, body) = response.into_parts();
    let body = body.bytes().await?;
    // Servers differ in the name of the root element.
    let text = String::from_utf8_lossy(&body);
    if !["ListBucket", "IsTruncated"].iter().any(|name| text.contains(name)) {
        let error = io::Error::other("the response is not a bucket listing");
        return Err(HttpError::new(HttpErrorKind::Decode, error));
    }
    Ok(HttpResponse::from_parts(head, body.into()))
}

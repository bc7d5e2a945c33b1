//! The S3 client. It reads no credentials from the environment or from instance metadata.

mod credentials;
mod transport;

pub use credentials::Credentials;

use object_store::aws::{AmazonS3Builder, AwsCredentialProvider};
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{ClientOptions, ObjectStore, RetryConfig, StaticCredentialProvider};
use std::sync::Arc;
use std::time::Duration;

/// Enough for an object of 16 MiB at 1.2 Mbit/s.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(120);

/// Callers retry for longer themselves, so that they can report an outage.
const RETRIES_MAX: usize = 3;
const RETRY_TIMEOUT: Duration = Duration::from_secs(10);

/// The location of a bucket, and its credentials.
#[derive(Clone, Default)]
pub struct S3Config {
    /// `s3://BUCKET` or `s3://BUCKET/PREFIX`.
    pub url: String,
    /// The server, such as `https://s3.eu-west-1.amazonaws.com`. Requests are path-style.
    pub endpoint: String,
    /// The signing region; `us-east-1` by default.
    pub region: Option<String>,
    /// The access key id.
    pub access_key_id: String,
    /// The secret access key.
    pub secret_access_key: String,
}

/// Why an [`S3Config`] is unusable.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum S3ConfigError {
    /// The bucket URL is malformed.
    #[error("invalid bucket `{0}`: expected s3://BUCKET or s3://BUCKET/PREFIX")]
    Url(String),
    /// The endpoint is malformed.
    #[error("invalid S3 endpoint: expected https://HOST[:PORT] or http://HOST[:PORT]")]
    Endpoint,
    /// A credential or the region is empty, or cannot be sent in a header.
    #[error("the S3 {0} is missing or contains invalid characters")]
    Field(&'static str),
    /// The text of the credentials has neither of the supported forms.
    #[error("expected a key id, a secret key and optionally a session token, each on a line")]
    Credentials,
    /// The credentials file cannot be read.
    #[error("cannot read the credentials in {0}")]
    File(String, #[source] std::io::Error),
    /// The HTTP client could not be built.
    #[error("cannot create the S3 client")]
    Client(#[from] object_store::Error),
}

impl S3Config {
    /// Creates a client whose paths are relative to the prefix. Sends no request.
    ///
    /// # Errors
    ///
    /// Fails if a field is missing or malformed.
    pub fn connect(&self) -> Result<Arc<dyn ObjectStore>, S3ConfigError> {
        self.connect_with(&Credentials::Permanent)
    }

    /// Like [`Self::connect`], for any kind of credentials.
    ///
    /// # Errors
    ///
    /// Also fails if the credentials are unreadable or malformed.
    pub fn connect_with(
        &self,
        credentials: &Credentials,
    ) -> Result<Arc<dyn ObjectStore>, S3ConfigError> {
        let (bucket, prefix) =
            split_url(&self.url).ok_or_else(|| S3ConfigError::Url(self.url.clone()))?;
        let is_plain = is_plain_http(&self.endpoint).ok_or(S3ConfigError::Endpoint)?;
        // Fails only if the process has a provider already.
        #[expect(deprecated, reason = "the same provider as `rhizome_net::crypto_provider`")]
        let _ = rustls::crypto::ring::default_provider().install_default();
        let options = ClientOptions::new()
            .with_allow_http(is_plain)
            .with_no_system_certificates(is_plain)
            .with_timeout(REQUEST_TIMEOUT);
        let (max_retries, retry_timeout) = (RETRIES_MAX, RETRY_TIMEOUT);
        let client = AmazonS3Builder::new()
            .with_client_options(options)
            .with_retry(RetryConfig { max_retries, retry_timeout, ..RetryConfig::default() })
            .with_endpoint(&self.endpoint)
            .with_bucket_name(bucket)
            .with_region(field("region", self.region.as_deref().unwrap_or("us-east-1"))?)
            .with_credentials(self.provider(credentials)?)
            .with_http_connector(transport::Connector)
            // Not every server has `DeleteObjects`.
            .with_disable_bulk_delete(true)
            .build()?;
        Ok(Arc::new(PrefixStore::new(client, prefix)))
    }

    fn provider(&self, source: &Credentials) -> Result<AwsCredentialProvider, S3ConfigError> {
        let (id, secret) = (&self.access_key_id, &self.secret_access_key);
        let fixed = match source {
            Credentials::Permanent => credentials::checked(id, secret, None),
            Credentials::Session(token) => credentials::checked(id, secret, Some(token)),
            Credentials::Text(text) => credentials::parse(text),
            Credentials::File(path) => return Ok(Arc::new(credentials::File::open(path)?)),
        };
        Ok(Arc::new(StaticCredentialProvider::new(fixed?)))
    }
}

fn field<'a>(name: &'static str, value: &'a str) -> Result<&'a str, S3ConfigError> {
    let is_valid = !value.is_empty() && value.bytes().all(|byte| (b' '..=b'~').contains(&byte));
    is_valid.then_some(value).ok_or(S3ConfigError::Field(name))
}

fn split_url(url: &str) -> Option<(&str, Path)> {
    let location = url.strip_prefix("s3://")?;
    let (bucket, prefix) = location.split_once('/').unwrap_or((location, ""));
    let is_valid = bucket.starts_with(|first: char| first.is_ascii_alphanumeric())
        && bucket.chars().all(|one| one.is_ascii_alphanumeric() || "-._".contains(one));
    is_valid.then_some((bucket, Path::parse(prefix).ok()?))
}

/// `None` if the endpoint is invalid.
fn is_plain_http(endpoint: &str) -> Option<bool> {
    let uri: http::Uri = endpoint.parse().ok()?;
    let authority = uri.authority()?;
    let is_valid = matches!(uri.scheme_str()?, "http" | "https")
        && !endpoint.contains(['@', '?', '#'])
        && !authority.host().is_empty()
        && (authority.port().is_some() || authority.as_str() == authority.host());
    is_valid.then(|| endpoint.starts_with("http:"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_client_is_created_without_explicit_credentials_and_endpoint() {
        let valid = || S3Config {
            url: "s3://bucket/a/b".to_owned(),
            endpoint: "http://127.0.0.1:1".to_owned(),
            region: None,
            access_key_id: "id".to_owned(),
            secret_access_key: "secret".to_owned(),
        };
        assert!(valid().connect().is_ok());
        for invalid in [
            S3Config { access_key_id: String::new(), ..valid() },
            S3Config { secret_access_key: String::new(), ..valid() },
            S3Config { endpoint: String::new(), ..valid() },
            S3Config { endpoint: "127.0.0.1:1".to_owned(), ..valid() },
            S3Config { endpoint: "http://127.0.0.1:99999".to_owned(), ..valid() },
            S3Config { url: "bucket".to_owned(), ..valid() },
            S3Config { url: "s3://bucket/../a".to_owned(), ..valid() },
        ] {
            assert!(invalid.connect().is_err(), "{} at {}", invalid.url, invalid.endpoint);
        }
    }
}

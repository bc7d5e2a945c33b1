//! Permanent and temporary S3 credentials.

use super::{S3ConfigError, field};
use crate::lock;
use object_store::CredentialProvider;
use object_store::aws::AwsCredential;
use serde::Deserialize;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

/// Where a client gets its credentials.
#[derive(Clone)]
#[non_exhaustive]
pub enum Credentials {
    /// The keys of the [`S3Config`](super::S3Config).
    Permanent,
    /// Those keys, with this session token.
    Session(String),
    /// A key id, a secret key and optionally a session token: separated by white space, or as the
    /// JSON output of an AWS credential process.
    Text(String),
    /// A file with such a text. It is read for each request, so another program can renew it.
    File(PathBuf),
}

#[derive(Debug)]
pub(super) struct File {
    path: PathBuf,
    /// Used while the file is being rewritten.
    last_valid: Mutex<Arc<AwsCredential>>,
}

impl File {
    pub(super) fn open(path: &Path) -> Result<Self, S3ConfigError> {
        Ok(Self { path: path.to_owned(), last_valid: Mutex::new(Arc::new(read(path)?)) })
    }
}

#[async_trait::async_trait]
impl CredentialProvider for File {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        let mut last_valid = lock(&self.last_valid);
        match read(&self.path) {
            Ok(current) => *last_valid = Arc::new(current),
            Err(error) => tracing::warn!(%error, "using the previous S3 credentials"),
        }
        Ok(Arc::clone(&last_valid))
    }
}

fn read(path: &Path) -> Result<AwsCredential, S3ConfigError> {
    let text = std::fs::read_to_string(path);
    parse(&text.map_err(|error| S3ConfigError::File(path.display().to_string(), error))?)
}

pub(super) fn parse(text: &str) -> Result<AwsCredential, S3ConfigError> {
    #[derive(Deserialize)]
    #[serde(rename_all = "PascalCase")]
    struct Output {
        access_key_id: String,
        secret_access_key: String,
        session_token: Option<String>,
    }
    if text.trim_start().starts_with('{') {
        // The parser's message could quote a secret.
        let it: Output = serde_json::from_str(text).map_err(|_| S3ConfigError::Credentials)?;
        return checked(&it.access_key_id, &it.secret_access_key, it.session_token.as_deref());
    }
    match text.split_whitespace().collect::<Vec<_>>()[..] {
        [id, secret] => checked(id, secret, None),
        [id, secret, token] => checked(id, secret, Some(token)),
        _ => Err(S3ConfigError::Credentials),
    }
}

pub(super) fn checked(
    id: &str,
    secret: &str,
    token: Option<&str>,
) -> Result<AwsCredential, S3ConfigError> {
    Ok(AwsCredential {
        key_id: field("access key id", id)?.to_owned(),
        secret_key: field("secret access key", secret)?.to_owned(),
        token: token.map(|it| field("session token", it)).transpose()?.map(str::to_owned),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_are_read_and_a_partly_written_one_is_refused() {
        let json = r#"{"AccessKeyId": "a", "SecretAccessKey": "b", "SessionToken": "c"}"#;
        for (text, token) in [("a\nb\n", None), ("a\r\nb\r\nc", Some("c")), (json, Some("c"))] {
            let read = parse(text).unwrap();
            assert_eq!([read.key_id, read.secret_key], ["a", "b"]);
            assert_eq!(read.token.as_deref(), token);
        }
        assert!((0..json.len()).all(|length| parse(&json[..length]).is_err()));
        assert!(["a", "a b c d", "a b \u{7}"].iter().all(|text| parse(text).is_err()));
    }
}

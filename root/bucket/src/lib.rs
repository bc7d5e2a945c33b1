//! S3-compatible storage.

mod s3;

pub use object_store;
pub use s3::{S3Config, S3ConfigError};

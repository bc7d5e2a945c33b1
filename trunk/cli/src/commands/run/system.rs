//! Replacements for system files that some platforms, such as Android, lack.

use crate::config::PodConfig;
use rhizome_api::{ApiError, Problem};
use std::env;

/// Applies `dns_servers`, and checks `SSL_CERT_DIR`, which the TLS library reads.
pub(super) fn prepare(config: &PodConfig) -> Result<(), ApiError> {
    let variable = |name| env::var_os(name).filter(|value| !value.is_empty());
    // Without any root certificate, every HTTPS connection would fail later.
    if let Some(folders) = variable("SSL_CERT_DIR")
        && variable("SSL_CERT_FILE").is_none()
        && env::split_paths(&folders).all(|folder| folder.read_dir().is_err())
    {
        let message = format!("SSL_CERT_DIR names no readable folder: {}", folders.display());
        return Err(ApiError::new(Problem::USAGE, message).hint("correct or unset it"));
    }
    rhizome_net::dns::use_servers(config.dns_servers.as_deref().unwrap_or_default())
        .map_err(|error| ApiError::new(Problem::USAGE, "cannot use dns_servers").caused_by(&error))
}

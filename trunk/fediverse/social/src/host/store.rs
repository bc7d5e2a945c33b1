//! Compact JSON records with explicit versions, for state that is large or cached by version.

use rhizome_api::{ApiError, Problem};
use rhizome_host::records::perform;
use rhizome_records::{Record, Records, Version};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// Version 2 only adds fields and variants, so one type reads both.
const VERSION: u64 = 2;

#[derive(Serialize)]
struct Versioned<'a, T> {
    version: u64,
    #[serde(flatten)]
    value: &'a T,
}

#[derive(Deserialize)]
struct Header {
    version: u64,
}

pub(super) fn get(records: &dyn Records, key: &str) -> Result<Option<Record>, ApiError> {
    perform("read", key, || records.get(key))
}

pub(super) fn require(records: &dyn Records, key: &str) -> Result<Record, ApiError> {
    get(records, key)?.ok_or_else(|| damaged(key, "it is missing"))
}

/// Creates a record, or replaces the version `old`. `None` if another writer was faster.
pub(super) fn put(
    records: &dyn Records,
    key: &str,
    old: Option<&Version>,
    bytes: &[u8],
) -> Result<Option<Version>, ApiError> {
    perform("write", key, || match old {
        Some(old) => records.replace(key, old, bytes),
        None => records.create(key, bytes),
    })
}

pub(super) fn encode(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(&Versioned { version: VERSION, value }).expect("a record has a JSON form")
}

pub(super) fn decode<T: DeserializeOwned>(key: &str, bytes: &[u8]) -> Result<T, ApiError> {
    let corrupt = |error: serde_json::Error| damaged(key, &error.to_string());
    let Header { version } = serde_json::from_slice(bytes).map_err(corrupt)?;
    if !(1..=VERSION).contains(&version) {
        let message = format!("cannot use {key}: unsupported version {version}");
        return Err(ApiError::new(Problem::FORMAT, message).hint("update rhizome"));
    }
    serde_json::from_slice(bytes).map_err(corrupt)
}

pub(super) fn random_name() -> String {
    data_encoding::HEXLOWER.encode(&rhizome_home::clock::random::<12>())
}

fn damaged(key: &str, why: &str) -> ApiError {
    ApiError::new(Problem::DAMAGED, format!("cannot use {key}: {why}"))
        .hint("restore this host record from a backup")
}

//! Typed access to the host's records: JSON objects with a `version` field.

use rhizome_api::{ApiError, Problem};
use rhizome_home::blocking::block_in_place;
use rhizome_node::Node;
use rhizome_records::Records;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::io;

/// Each lost race is another writer's success, so this many writers can contend for a record.
const ATTEMPTS_MAX: usize = 256;

/// Concurrent requests of [`each`] in a bucket.
const PARALLEL_REQUESTS: usize = 16;

/// Reads a record, if it exists.
///
/// # Errors
///
/// Fails if the record is unreadable, corrupt or of a newer version.
pub fn read<T: DeserializeOwned>(node: &Node, key: &str) -> Result<Option<T>, ApiError> {
    read_in(&**node.records(), key)
}

/// Creates or changes a record atomically. `change` returns the new value, a struct, and the
/// result. It runs again if another writer was faster.
///
/// # Errors
///
/// Fails if `change` does, or the record cannot be read or written.
pub fn update<T: DeserializeOwned + Serialize, R>(
    node: &Node,
    key: &str,
    change: impl FnMut(Option<T>) -> Result<(T, R), ApiError>,
) -> Result<R, ApiError> {
    update_in(&**node.records(), key, change)
}

/// The full keys below `prefix`, which ends with `/`.
///
/// # Errors
///
/// Fails if the store is unavailable.
pub fn list(node: &Node, prefix: &str) -> Result<Vec<String>, ApiError> {
    perform("list", prefix, || node.records().list(prefix))
}

/// Deletes a record, if it exists.
///
/// # Errors
///
/// Fails if the store is unavailable.
pub fn delete(node: &Node, key: &str) -> Result<(), ApiError> {
    perform("delete", key, || node.records().delete(key))
}

/// Makes a request for each item: in parallel in a bucket, where each waits for the network.
///
/// # Errors
///
/// Fails if a request does.
pub fn each<T: Sync>(
    node: &Node,
    items: &[T],
    request: impl Fn(&T) -> Result<(), ApiError> + Sync,
) -> Result<(), ApiError> {
    let request = &request;
    if node.storage().is_none() || items.len() < 2 {
        return items.iter().try_for_each(request);
    }
    std::thread::scope(|scope| {
        let mut workers = Vec::new();
        for share in items.chunks(items.len().div_ceil(PARALLEL_REQUESTS)) {
            let work = move || share.iter().try_for_each(request);
            let worker = std::thread::Builder::new().spawn_scoped(scope, work);
            workers.push(worker.map_err(|it| ApiError::from_error(Problem::INTERNAL, &it))?);
        }
        workers.into_iter().try_for_each(|worker| {
            worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })
    })
}

/// Classifies a storage error. [`Problem::HOST_STORAGE`] is an outage of the bucket; the others can
/// concern a single record.
#[must_use]
pub fn problem_of(error: &io::Error) -> Problem {
    match error.kind() {
        io::ErrorKind::Other | io::ErrorKind::TimedOut => Problem::HOST_STORAGE,
        io::ErrorKind::InvalidData => Problem::DAMAGED,
        _ => Problem::of_unwritten(error),
    }
}

pub(crate) fn read_in<T: DeserializeOwned>(
    records: &dyn Records,
    key: &str,
) -> Result<Option<T>, ApiError> {
    perform("read", key, || records.get(key))?.map(|old| decode(key, &old.bytes)).transpose()
}

pub(crate) fn update_in<T: DeserializeOwned + Serialize, R>(
    records: &dyn Records,
    key: &str,
    mut change: impl FnMut(Option<T>) -> Result<(T, R), ApiError>,
) -> Result<R, ApiError> {
    for _ in 0..ATTEMPTS_MAX {
        let old = perform("read", key, || records.get(key))?;
        let (new, result) = change(old.as_ref().map(|old| decode(key, &old.bytes)).transpose()?)?;
        let bytes = encode(key, &new);
        let written = perform("write", key, || match old {
            Some(old) if old.bytes == bytes => Ok(Some(old.version)),
            Some(old) => records.replace(key, &old.version, &bytes),
            None => records.create(key, &bytes),
        })?;
        if written.is_some() {
            return Ok(result);
        }
    }
    let message = format!("cannot write host record {key}: too many concurrent changes");
    Err(ApiError::new(Problem::PRECONDITION, message).hint("try again"))
}

/// The version that is written. Earlier ones are read too.
fn version(key: &str) -> u64 {
    if key.starts_with(crate::certificates::PREFIX) { 2 } else { 1 }
}

fn encode(key: &str, value: &impl Serialize) -> Vec<u8> {
    let mut object = serde_json::to_value(value).expect("a record has a JSON form");
    object["version"] = version(key).into();
    format!("{object:#}").into_bytes()
}

pub(crate) fn decode<T: DeserializeOwned>(key: &str, bytes: &[u8]) -> Result<T, ApiError> {
    let unusable = |problem, why| ApiError::new(problem, format!("cannot use {key}: {why}"));
    let corrupt = |why: String| {
        unusable(Problem::DAMAGED, why)
            .hint("restore this host record from a backup, or move it away to start it empty")
    };
    let object: Value = serde_json::from_slice(bytes).map_err(|it| corrupt(it.to_string()))?;
    match object["version"].as_u64() {
        Some(known) if (1..=version(key)).contains(&known) => {
            serde_json::from_value(object).map_err(|it| corrupt(it.to_string()))
        }
        None | Some(0) => Err(corrupt("invalid version".to_owned())),
        Some(newer) => Err(unusable(Problem::FORMAT, format!("unsupported version {newer}"))
            .hint("update rhizome")),
    }
}

/// Runs a blocking call on the store, for records that are not typed.
///
/// # Errors
///
/// Fails if `call` does; the message names `verb` and `key`.
pub fn perform<T>(
    verb: &str,
    key: &str,
    call: impl FnOnce() -> io::Result<T>,
) -> Result<T, ApiError> {
    block_in_place(call).map_err(|error| {
        let message = format!("cannot {verb} host record {key}");
        ApiError::new(problem_of(&error), message).caused_by(&error)
    })
}

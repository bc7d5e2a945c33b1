//! The console's requests about pins. They name one of the user's pins, a local folder or an S3
//! bucket. No response contains credentials, and stored ones never go to another server.

use rhizome_api::{ApiError, Problem};
use serde_json::{Value, json};
use std::path::Path;

/// The request for `pin.history`.
pub(crate) fn history(request: &Value) -> Result<Value, ApiError> {
    let location = match &request["folder"] {
        Value::Null if request["bucket"].is_null() => Value::Null,
        Value::Null => bucket(&request["bucket"])?,
        Value::String(folder) if Path::new(folder).is_absolute() => json!({ "address": folder }),
        _ => return Err(usage("the backup folder must be an absolute path")),
    };
    Ok(json!({ "name": request["name"], "location": location, "words": request["words"] }))
}

/// The request for `pin.export`. Its `to` is still relative to a transfer.
pub(crate) fn export(request: &Value) -> Result<Value, ApiError> {
    let mut export = history(request)?;
    export["to"] = request["to"].clone();
    export["at_ms"] = request["at_ms"].clone();
    export["skip_pieces"] = true.into();
    export["for_restore"] = true.into();
    Ok(export)
}

/// The request for `pin.add`, with a bucket as its target.
pub(crate) fn add_bucket(request: &Value) -> Result<Value, ApiError> {
    Ok(json!({
        "name": request["name"],
        "location": bucket(&request["bucket"])?,
        "interval_ms": request["interval_ms"],
        "keep": request["keep"],
    }))
}

fn bucket(given: &Value) -> Result<Value, ApiError> {
    let [address, endpoint, region, credentials] =
        ["address", "endpoint", "region", "credentials"].map(|field| &given[field]);
    if !address.as_str().is_some_and(|address| address.starts_with("s3://")) {
        return Err(usage("the bucket's address must start with s3://"));
    }
    // A pin keeps absent settings, so it would sign requests to the new server with its old key.
    if credentials.is_null() && !(endpoint.is_null() && region.is_null()) {
        return Err(usage("to change the server or region, enter the access key again"));
    }
    Ok(json!({
        "address": address,
        "endpoint": endpoint,
        "region": region,
        "credentials": credentials,
    }))
}

fn usage(message: &str) -> ApiError {
    ApiError::new(Problem::USAGE, message)
}

//! The console's requests to read a pin. They name one of the user's pins or a local folder, so a
//! page cannot make the pod contact a server of its choice.

use rhizome_api::{ApiError, Problem};
use serde_json::{Value, json};
use std::path::Path;

/// The request for `pin.history`.
pub(crate) fn history(request: &Value) -> Result<Value, ApiError> {
    let location = match &request["folder"] {
        Value::Null => Value::Null,
        Value::String(folder) if Path::new(folder).is_absolute() => json!({ "address": folder }),
        _ => {
            let message = "the backup folder must be an absolute path";
            return Err(ApiError::new(Problem::USAGE, message));
        }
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

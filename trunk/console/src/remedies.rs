//! The remedies that household warnings suggest. Each passes on only the fields that its warning
//! needs, so a page cannot force a reform or forget history.

use rhizome_api::{DeviceKeep, Method, SnapshotPrune, SpaceReform, SpaceRescue};
use serde_json::{Map, Value};

/// The console's method, the pod's method, and the fields that are passed on.
const REMEDIES: [(&str, &str, &[&str]); 4] = [
    ("console.device.keep", DeviceKeep::NAME, &["device"]),
    ("console.snapshot.prune", SnapshotPrune::NAME, &["space"]),
    ("console.space.reform", SpaceReform::NAME, &["space"]),
    ("console.space.rescue", SpaceRescue::NAME, &["space", "words"]),
];

pub(crate) fn names() -> [&'static str; 4] {
    REMEDIES.map(|(name, ..)| name)
}

/// The pod's method and request, if `name` is a remedy.
pub(crate) fn translate(name: &str, request: &Value) -> Option<(&'static str, Value)> {
    let (_, method, fields) = REMEDIES.into_iter().find(|(own, ..)| *own == name)?;
    let given = |field: &&str| Some(((*field).to_owned(), request.get(*field)?.clone()));
    Some((method, Value::Object(fields.iter().filter_map(given).collect::<Map<_, _>>())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_page_cannot_force_a_reform_or_forget_history() {
        let request = json!({ "space": "Trip", "anyway": true, "forget": true });
        for method in ["space.reform", "snapshot.prune"] {
            let found = translate(&format!("console.{method}"), &request);
            assert_eq!(found, Some((method, json!({ "space": "Trip" }))));
            assert_eq!(translate(method, &request), None);
        }
    }
}

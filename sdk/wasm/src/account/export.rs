//! The documents of an export, one page per request. JavaScript writes the archive.

use crate::replica::Replica;
use crate::spaces::Outcome;
use rhizome_request::walk::{Walk, apps};
use rhizome_request::{KEYRING_APP, fields_json};
use serde_json::{Value as Json, json};

impl Replica {
    /// Returns the names of the apps. Given an `app`, it returns the `documents` that follow the
    /// path `after`, as pairs of a path and the fields' JSON text, and the `next` value of `after`.
    pub(super) fn export_page(&self, arguments: &Json) -> Outcome {
        let Some(app) = arguments["app"].as_str().filter(|app| *app != KEYRING_APP) else {
            return Ok(apps(&self.index)?.into_iter().filter(|app| app != KEYRING_APP).collect());
        };
        let after = arguments["after"].as_str().map(rhizome_request::document).transpose()?;
        let page = Walk::new(&self.index, app, None, after.as_ref()).page()?;
        let documents = page.iter().filter_map(|(path, record)| {
            Some(json!([path.as_str(), fields_json(record.value.as_deref()?).to_string()]))
        });
        let next = page.last().map(|(path, _)| path.as_str());
        Ok(json!({ "documents": documents.collect::<Json>(), "next": next }))
    }
}

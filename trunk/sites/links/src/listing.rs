//! The listing of a link: all that its viewer learns besides the contents.

use crate::cipher::Object;
pub(crate) use rhizome_handlers::outgoing::Layout;
use serde::{Deserialize, Serialize};

#[derive(Serialize)]
pub(crate) struct Listing<'a> {
    pub(crate) v: u8,
    pub(crate) layout: Layout,
    pub(crate) title: &'a str,
    pub(crate) files: &'a [Listed],
    /// The number of selected files that it lacks.
    pub(crate) omitted: usize,
    /// Whether the owner has included comments or properties, so that the viewer shows them.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) hidden_text: bool,
}

#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct Listed {
    pub(crate) path: String,
    #[serde(flatten)]
    pub(crate) object: Object,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) caption: Option<String>,
    /// What the note's text calls this attachment.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) target: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) thumbnail: Option<Object>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) preview: Option<Object>,
    /// Keyed hashes, by which the owner's pods recognize the file and its stored contents.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) identity: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) contents: String,
}

impl Listed {
    pub(crate) const fn new(path: String, object: Object) -> Self {
        Self {
            path,
            object,
            caption: None,
            target: None,
            thumbnail: None,
            preview: None,
            identity: String::new(),
            contents: String::new(),
        }
    }

    pub(crate) fn objects(&self) -> impl Iterator<Item = Object> + use<> {
        [Some(self.object), self.thumbnail, self.preview].into_iter().flatten()
    }
}

impl Listing<'_> {
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("a listing has a JSON form")
    }
}

//! The listing of a link: all that its viewer learns besides the contents.

use crate::cipher::Object;
use serde::Serialize;

/// How the viewer presents a link.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Layout {
    File,
    Folder,
    /// The first file is the note, and the others are its attachments.
    Note,
    Album,
}

#[derive(Serialize)]
pub(crate) struct Listing<'a> {
    pub(crate) v: u8,
    pub(crate) layout: Layout,
    pub(crate) title: &'a str,
    pub(crate) files: &'a [Listed],
    /// The number of selected files that it lacks.
    pub(crate) omitted: usize,
}

#[derive(Clone, Serialize)]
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
}

impl Listed {
    pub(crate) fn objects(&self) -> impl Iterator<Item = Object> + use<> {
        [Some(self.object), self.thumbnail, self.preview].into_iter().flatten()
    }
}

impl Listing<'_> {
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("a listing has a JSON form")
    }
}

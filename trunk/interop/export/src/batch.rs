//! Reads documents ahead, and requests their small attachments together.

use super::documents::Documents;
use rhizome_api::data::ExportDocument;
use rhizome_api::file::{BATCH_BYTES_MAX, BATCH_DOCUMENT_BYTES_MAX, InlineFile, ReadBatchRequest};
use rhizome_api::{ApiError, FileBatch};
use std::collections::HashMap;

/// Keeps progress moving, and a request small even if its paths are long.
const DOCUMENTS_MAX: usize = 256;

/// Consecutive documents of an export.
#[derive(Default)]
pub(super) struct Batch {
    /// Each with whether to request its attachments.
    documents: Vec<(ExportDocument, bool)>,
    /// The size of their lines and requested attachments.
    bytes: u64,
}

impl Batch {
    pub(super) const fn is_full(&self) -> bool {
        self.documents.len() >= DOCUMENTS_MAX
            || self.bytes + BATCH_DOCUMENT_BYTES_MAX > BATCH_BYTES_MAX
    }

    /// Adds a document. `wanted_bytes` is the size of its attachments, if they are needed.
    pub(super) fn add(
        &mut self,
        document: ExportDocument,
        line_bytes: usize,
        wanted_bytes: Option<u64>,
    ) {
        let requested = wanted_bytes.filter(|bytes| *bytes <= BATCH_DOCUMENT_BYTES_MAX);
        self.bytes += line_bytes as u64 + requested.unwrap_or(0);
        self.documents.push((document, requested.is_some()));
    }

    /// Returns each document with all of its attachments, or with none if it needs `file.save`.
    pub(super) async fn fetch(
        self,
        sources: &Documents,
    ) -> Result<Vec<(ExportDocument, Vec<InlineFile>)>, ApiError> {
        let mut requests: HashMap<_, Vec<String>> = HashMap::new();
        for (document, _) in self.documents.iter().filter(|(_, is_requested)| *is_requested) {
            let key = (sources.source(document), document.app.clone());
            requests.entry(key).or_default().push(document.path.clone());
        }
        let mut files: HashMap<_, Vec<InlineFile>> = HashMap::new();
        for ((source, app), paths) in requests {
            let request = ReadBatchRequest { app: Some(app.clone()), paths };
            let (answer, _) = sources.client_of(source).call::<FileBatch>(&request).await?;
            for file in answer.files {
                files.entry((app.clone(), file.document.clone())).or_default().push(file);
            }
        }
        let with_files = |(document, _): (ExportDocument, bool)| {
            let files = files.remove(&(document.app.clone(), document.path.clone()));
            (document, files.unwrap_or_default())
        };
        Ok(self.documents.into_iter().map(with_files).collect())
    }
}

//! The documents of an export, as apps see them: bound paths come from their spaces.

use rhizome_api::binding::Binding;
use rhizome_api::data::{ExportDocument, ExportEvent, ExportRequest};
use rhizome_api::{ApiError, DataExport, Empty, SpaceBindings};
use rhizome_home::client::{Client, Events, Next};
use std::collections::BTreeMap;

/// Reads the identity, and then each space that has bound documents.
pub(super) struct Documents {
    request: ExportRequest,
    /// The client of each available space. The exported replica itself has the empty id.
    clients: BTreeMap<String, Client>,
    bindings: Vec<Binding>,
    unread: Vec<String>,
    reading: Option<(String, Events<DataExport>)>,
}

impl Documents {
    /// Bindings do not apply within a space.
    pub(super) fn of_space(client: &Client, request: &ExportRequest) -> Self {
        Self {
            request: request.clone(),
            clients: [(String::new(), client.clone())].into(),
            bindings: Vec::new(),
            unread: vec![String::new()],
            reading: None,
        }
    }

    pub(super) async fn of_identity(
        client: &Client,
        request: &ExportRequest,
    ) -> Result<Self, ApiError> {
        let mut bindings = client.call::<SpaceBindings>(&Empty {}).await?.0.bindings;
        bindings.retain(|it| {
            let overlaps =
                |other: &String| is_within(other, &it.path) || is_within(&it.path, other);
            !it.unbinding
                && request.app.as_ref().is_none_or(|app| *app == it.app)
                && request.collection.as_ref().is_none_or(overlaps)
        });
        let mut documents = Self::of_space(client, request);
        let spaces: BTreeMap<_, _> =
            bindings.iter().map(|it| (&it.space, client.clone().in_space(&it.space))).collect();
        for (id, client) in spaces {
            if let Ok(mut events) = client.stream::<DataExport>(request).await
                && events.next().await.is_ok()
            {
                documents.clients.insert(id.clone(), client);
                documents.unread.insert(0, id.clone());
            }
        }
        Ok(Self { bindings, ..documents })
    }

    /// The bound paths whose spaces are unavailable. Their private copies are exported instead.
    pub(super) fn outdated(&self) -> Vec<String> {
        let unavailable = self.bindings.iter().filter(|it| !self.clients.contains_key(&it.space));
        unavailable.map(|binding| binding.path.clone()).collect()
    }

    /// The client that reads a document's attachments.
    pub(super) fn client(&self, document: &ExportDocument) -> Client {
        let client = self.clients[self.source(document)].clone();
        // For `file.save`, the empty id selects the private copy of a bound document.
        if self.bindings.is_empty() { client } else { client.or_in_space("") }
    }

    pub(super) async fn next(&mut self) -> Result<Option<ExportDocument>, ApiError> {
        loop {
            let Some((id, mut events)) = self.reading.take() else {
                let Some(id) = self.unread.pop() else { return Ok(None) };
                let events = self.clients[&id].stream::<DataExport>(&self.request).await?;
                self.reading = Some((id, events));
                continue;
            };
            while let Next::Event(ExportEvent::Document(document)) = events.next().await? {
                if self.source(&document) == id {
                    self.reading = Some((id, events));
                    return Ok(Some(document));
                }
            }
        }
    }

    pub(super) fn client_of(&self, source: &str) -> &Client {
        &self.clients[source]
    }

    /// The id of the space that a document is read from.
    pub(super) fn source(&self, document: &ExportDocument) -> &str {
        let mut available = self.bindings.iter().filter(|it| self.clients.contains_key(&it.space));
        let bound =
            available.find(|it| it.app == document.app && is_within(&document.path, &it.path));
        bound.map_or("", |binding| &binding.space)
    }
}

fn is_within(path: &str, root: &str) -> bool {
    let rest = path.trim_matches('/').strip_prefix(root.trim_matches('/'));
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

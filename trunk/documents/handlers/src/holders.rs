//! Reads above a bound path. They take the bound documents from their space, because the private
//! copy stays as it was when the path was bound.

use crate::space::{Freshness, Spaces};
use crate::{Context, Platform};
use rhizome_api::ApiError;
use rhizome_api::binding::Binding;
use rhizome_block::SharedSort;
use rhizome_doc::{Doc, Query};
use rhizome_request::api_error;
use rhizome_space::binding::is_within;
use std::sync::Arc;

/// The replicas that hold the documents of one read: the caller's, and then the spaces.
pub(crate) struct Holders {
    pub replicas: Vec<Arc<dyn Platform>>,
    /// Each with the position of its space in `replicas`.
    bindings: Vec<(Binding, usize)>,
}

impl Holders {
    /// Opens the spaces of the bindings that `is_read` selects. While one is unavailable, the owner
    /// reads the private copy, and an app's request fails.
    pub async fn of(
        context: &dyn Context,
        is_read: &(dyn Fn(&Binding) -> bool + Sync),
    ) -> Result<Self, ApiError> {
        let mut holders = Self { replicas: vec![context.replica()?], bindings: Vec::new() };
        if holders.replicas[0].is_space() {
            return Ok(holders);
        }
        let all = context.spaces()?.bindings(Freshness::Cached)?;
        for binding in all.iter().filter(|it| !it.unbinding && is_read(it)) {
            let known = holders.bindings.iter().find(|it| it.0.space == binding.space);
            if let Some(&(_, at)) = known {
                holders.bindings.push((binding.clone(), at));
                continue;
            }
            let spaces = Spaces::new(context.spaces()?, None);
            let space = match context.grant() {
                Some(_) => Some(Box::pin(spaces.open(&binding.space)).await?),
                None => Box::pin(spaces.open_now(&binding.space)).await,
            };
            if let Some(space) = space {
                holders.bindings.push((binding.clone(), holders.replicas.len()));
                holders.replicas.push(space);
            }
        }
        Ok(holders)
    }

    /// Whether the caller's replica holds all of them.
    pub const fn is_single(&self) -> bool {
        self.bindings.is_empty()
    }

    /// The position in `replicas` of the one that holds a document.
    pub fn position(&self, app: &str, path: &str) -> usize {
        let found = self.bindings.iter().find(|(it, _)| it.app == app && is_within(path, &it.path));
        found.map_or(0, |(_, at)| *at)
    }

    /// Runs a query on every replica, and merges the documents that each of them holds.
    pub async fn query(&self, app: &str, query: &Query) -> Result<Vec<Arc<Doc>>, ApiError> {
        query.validate().map_err(|error| api_error::query(&error.into()))?;
        let (unlimited, mut found) = (Query { limit: None, last: false, ..query.clone() }, vec![]);
        for (at, replica) in self.replicas.iter().enumerate() {
            let documents = replica.documents(app);
            replica.refold_for(&documents, &|it| query.scope.holds(it)).await;
            let part = replica.blocking(|| {
                documents.query(&*replica.prepare_query(&documents, &unlimited)?.0, &unlimited)
            });
            let part = part.map_err(|error| api_error::query(&error))?;
            found.extend(part.into_iter().filter(|it| self.position(app, it.path.as_str()) == at));
        }
        Ok(window(query, found))
    }
}

/// Sorts the documents that match a query, and applies its limit.
#[must_use]
pub fn window(query: &Query, mut documents: Vec<Arc<Doc>>) -> Vec<Arc<Doc>> {
    documents.shared_sort_by(|a, b| query.compare(a, b));
    let limit = query.limit.unwrap_or(usize::MAX).min(documents.len());
    if query.last {
        documents.drain(..documents.len() - limit);
    }
    documents.truncate(limit);
    documents
}

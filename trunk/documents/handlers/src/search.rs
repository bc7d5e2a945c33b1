//! `data.search`: the substring scan, and ranked search over an identity and its spaces.

mod content;
mod files;
mod scope;

use crate::holders::Holders;
use crate::{Context, Platform, Rows};
use rhizome_api::search::{Hit, MatchRange, SearchAnswer, SearchRequest};
use rhizome_api::{ApiError, Problem, data};
use rhizome_block::SharedSort;
use rhizome_doc::DocumentError;
use rhizome_doc::search::{
    self, Highlighted, Results, SearchIndex, SearchQuery, Source, SourceError,
};
use rhizome_log::Overlay;
use rhizome_request::{api_error, search_limit};
use scope::{Failure, Scope, Target};
use std::ops::Range;

pub(crate) async fn search(
    context: &dyn Context,
    request: SearchRequest,
) -> Result<SearchAnswer, ApiError> {
    if !request.ranked {
        return scan(context, request).await;
    }
    let query = SearchQuery::parse(&request.words).map_err(|error| api_error::invalid(&error))?;
    if request.limit == Some(0) {
        return Err(ApiError::new(Problem::INVALID, "a search needs a limit of at least 1"));
    }
    // A bound `collection` routes the request to a space, where an app may read nothing else.
    if request.collection.is_some() && !request.collections.is_empty() {
        let message = "a search takes `collection` or `collections`, not both";
        return Err(ApiError::new(Problem::INVALID, message));
    }
    let start = usize::try_from(request.offset.unwrap_or(0)).unwrap_or(usize::MAX);
    let page = start..start.saturating_add(search_limit(request.limit) as usize);
    let mut scope = Scope::open(context, request).await?;
    loop {
        match ranked(&scope, &query, &page).await {
            Ok(answer) => return Ok(answer),
            Err(failure) => scope.skip(failure)?,
        }
    }
}

async fn scan(context: &dyn Context, request: SearchRequest) -> Result<SearchAnswer, ApiError> {
    // The scan does not check grants.
    if context.grant().is_some() {
        let message = "apps can call `data.search` only with `ranked: true`";
        return Err(ApiError::new(Problem::NOT_PERMITTED, message));
    }
    if request.offset.is_some() || !request.collections.is_empty() {
        let message = "`offset` and `collections` require `ranked: true`";
        return Err(ApiError::new(Problem::INVALID, message));
    }
    let SearchRequest { app, collection, words, limit, .. } = request;
    let holders = Holders::of(context, &|it| app.as_ref().is_none_or(|app| it.app == *app)).await?;
    let request = data::SearchRequest { app, collection, words, limit };
    let (mut documents, mut found) = (Vec::new(), 0);
    for (at, replica) in holders.replicas.iter().enumerate() {
        let mut apps = crate::data::apps(&**replica, request.app.clone()).await?;
        // Each version of a file would match its name.
        apps.retain(|one| request.app.is_some() || one != crate::files::APP);
        let holds = |app: &str, path: &str| holders.position(app, path) == at;
        let part = replica.blocking(|| {
            rhizome_request::search(&*replica.snapshot(Rows::Documents), &apps, &request, &holds)
        })?;
        documents.extend(part.documents);
        found += part.found;
    }
    if !holders.is_single() {
        documents.shared_sort_by(|a, b| (&a.app, &a.path).cmp(&(&b.app, &b.path)));
        documents.truncate(search_limit(limit) as usize);
    }
    let hit = |data::Found { app, path, title, excerpt }| Hit {
        app,
        path,
        title,
        excerpt,
        ..Hit::default()
    };
    let documents = documents.into_iter().map(hit).collect();
    Ok(SearchAnswer { documents, found, ..SearchAnswer::default() })
}

async fn ranked(
    scope: &Scope<'_>,
    query: &SearchQuery,
    page: &Range<usize>,
) -> Result<SearchAnswer, Failure> {
    let mut targets = scope.replica(0).blocking(|| scope.targets())?;
    for target in &targets {
        if target.is_stale {
            update(scope.replica(target.place), &target.index).await;
        }
    }
    let Results { hits, total, is_approximate } = loop {
        let SourceError { at, source } = match run(scope, &targets, query, page) {
            Ok(results) => break results,
            Err(error) => error,
        };
        let target = &mut targets[at];
        if target.scan || !matches!(source, DocumentError::Damaged { .. }) {
            let error = api_error::documents(&source).into();
            return Err(Failure { place: target.place, error });
        }
        target.scan = true;
        discard(scope.replica(target.place), target.index.clone()).await;
    };
    let hit = |hit: search::Hit| {
        let (Target { app, place, .. }, path) = (&targets[hit.source], hit.path);
        let replica = scope.replica(*place);
        Hit {
            app: app.clone(),
            path: path.as_str().to_owned(),
            title_matches: utf16_ranges(&hit.title),
            title: Some(hit.title.text).filter(|title| !title.is_empty()),
            matches: utf16_ranges(&hit.excerpt),
            excerpt: hit.excerpt.text,
            space: replica.is_space().then(|| replica.id().to_string()),
            file: files::location(app, &path, &hit.fields),
        }
    };
    let (documents, unavailable) = (hits.into_iter().map(hit).collect(), scope.unavailable());
    Ok(SearchAnswer { documents, found: total, approximate: is_approximate, unavailable })
}

fn run(
    scope: &Scope<'_>,
    targets: &[Target],
    query: &SearchQuery,
    page: &Range<usize>,
) -> Result<Results, SourceError> {
    scope.replica(0).blocking(|| {
        let snapshots = Vec::from_iter(scope.replicas().map(|it| it.snapshot(Rows::Documents)));
        let sources = targets.iter().map(|Target { place, index, visible, scan, .. }| Source {
            rows: &*snapshots[*place],
            index,
            visible,
            scan: *scan,
        });
        search::search(&Vec::from_iter(sources), query, page.clone())
    })
}

/// Builds the stale shards, with other writes in between. A failure, such as a full disk, only
/// costs speed: the query scans what is not indexed, and reports unreadable rows itself.
async fn update(replica: &dyn Platform, index: &SearchIndex) {
    let mut next = Some(0);
    while let Some(cursor) = next {
        let index = index.clone();
        let step = move |overlay: &mut Overlay<'_>| {
            index.update(overlay, cursor).map_err(|error| api_error::documents(&error))
        };
        next = replica.edit_index(step).await.unwrap_or(None);
    }
    replica.persist_index();
}

/// Removes a corrupt index. If that fails, the next query finds the damage again.
async fn discard(replica: &dyn Platform, index: SearchIndex) {
    drop(replica.run_edit(Box::new(move |overlay| drop(index.discard(overlay)))).await);
}

/// The matches of a text, as the API counts them.
#[must_use]
pub fn utf16_ranges(Highlighted { text, matches }: &Highlighted) -> Vec<MatchRange> {
    let units = |at: usize| text[..at].encode_utf16().count() as u64;
    matches.iter().map(|it| MatchRange { start: units(it.start), end: units(it.end) }).collect()
}

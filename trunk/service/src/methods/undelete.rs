//! Deleted documents and their history, in the caller's replica and the spaces that it is bound to.

use rhizome_api::ApiError;
use rhizome_api::binding::Binding;
use rhizome_api::data::{
    DeletedAnswer, DeletedRequest, FetchHistoryAnswer, FetchHistoryEvent, TrashAnswer,
    TrashRequest, UndeleteAnswer, UndeleteEvent, UndeleteRequest,
};
use rhizome_node::documents::deleted::describe;
use rhizome_node::documents::undelete::Undelete;
use rhizome_node::{Caller, Identity, checkpoint_sync};
use rhizome_request::TrashPage;
use rhizome_schema::DocPath;
use rhizome_sharing::binding::{self, is_within};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio::task::block_in_place;

/// Lists the first page of deleted documents.
pub async fn deleted(caller: &Caller, request: DeletedRequest) -> Result<DeletedAnswer, ApiError> {
    Ok(trash(caller, request.into()).await?.into())
}

/// Lists a page of deleted documents.
pub async fn trash(caller: &Caller, request: TrashRequest) -> Result<TrashAnswer, ApiError> {
    let (app, mut page) = (rhizome_request::app(request.app.clone())?, TrashPage::new(&request)?);
    let sources = Source::all(caller, Some(&app), request.collection.as_deref()).await?;
    for source in &sources {
        let Ok(replica) = &source.replica else { continue };
        let holds = |path: &DocPath| source.holds(&app, path.as_str());
        block_in_place(|| page.scan(replica.handle.index(), &holds))?;
    }
    let mut answer = page.finish();
    for source in &sources {
        match &source.replica {
            Ok(replica) => {
                let mut entries = Vec::from_iter(&mut answer.documents);
                entries.retain(|entry| source.holds(&app, &entry.path));
                describe(replica, &app, entries).await?;
            }
            Err(error) => {
                let name = |it: &Binding| format!("{}: {}", it.path, error.message);
                answer.unavailable.extend(source.bindings.iter().map(name));
            }
        }
    }
    Ok(answer)
}

/// Restores deleted documents. A failure in one space does not affect the others.
pub async fn undelete(
    caller: &Caller,
    request: UndeleteRequest,
    events: mpsc::Sender<UndeleteEvent>,
) -> Result<UndeleteAnswer, ApiError> {
    let mut run = Undelete::new(&request, events)?;
    let sources = Source::all(caller, run.scope().app(), request.collection.as_deref()).await?;
    for source in &sources {
        let holds = |app: &str, path: &DocPath| source.holds(app, path.as_str());
        let restored = match &source.replica {
            Ok(replica) => run.restore_in(replica, &holds).await,
            Err(error) => Err(error.clone()),
        };
        match restored {
            Err(error) if source.is_bound => {
                for binding in &source.bindings {
                    run.fail(&binding.app, &binding.path, &error.message).await;
                }
            }
            other => other?,
        }
    }
    Ok(run.finish())
}

/// Fetches the missing history of every source, and then reports the first failure.
pub async fn fetch_history(
    caller: &Caller,
    events: mpsc::Sender<FetchHistoryEvent>,
) -> Result<FetchHistoryAnswer, ApiError> {
    let progress = |done, total| drop(events.try_send(FetchHistoryEvent::Fetching { done, total }));
    let mut results = Vec::new();
    for source in Source::all(caller, None, None).await? {
        results.push(match source.replica {
            Ok(replica) => checkpoint_sync::fetch_history(&replica, &progress).await,
            Err(error) => Err(error),
        });
    }
    let all = results.into_iter().collect::<Result<Vec<_>, _>>()?;
    let changes = all.iter().map(|it| it.changes).sum();
    Ok(FetchHistoryAnswer { changes, complete: all.iter().all(|it| it.complete) })
}

/// A replica with some of the caller's documents.
struct Source {
    replica: Result<Arc<Identity>, ApiError>,
    bindings: Vec<Binding>,
    /// Whether it holds the paths of `bindings`, or all others.
    is_bound: bool,
}

impl Source {
    /// The caller's replica, then each space with a binding in `app` and `collection`. A request
    /// for a collection that is itself bound was already routed to its space.
    async fn all(
        caller: &Caller,
        app: Option<&str>,
        collection: Option<&str>,
    ) -> Result<Vec<Self>, ApiError> {
        let identity = caller.identity()?;
        let collection = collection.map(rhizome_request::collection).transpose()?;
        let mut bindings = match identity.is_space() {
            true => Vec::new(),
            false => binding::list(caller).await?.bindings,
        };
        bindings.retain(|it| {
            !it.unbinding
                && app.is_none_or(|app| app == it.app)
                && collection.as_ref().is_none_or(|root| is_within(&it.path, root.as_str()))
        });
        let mut by_space: BTreeMap<String, Vec<Binding>> = BTreeMap::new();
        for binding in &bindings {
            by_space.entry(binding.space.clone()).or_default().push(binding.clone());
        }
        let mut all = vec![Self { replica: Ok(Arc::clone(&identity)), bindings, is_bound: false }];
        for (space, bindings) in by_space {
            let replica = rhizome_sharing::open(caller.node(), &identity, &space).await;
            all.push(Self { replica, bindings, is_bound: true });
        }
        Ok(all)
    }

    fn holds(&self, app: &str, path: &str) -> bool {
        self.bindings.iter().any(|it| it.app == app && is_within(path, &it.path)) == self.is_bound
    }
}

//! Deleted documents, in the caller's replica and in the spaces that it is bound to.

use crate::context::Context;
use crate::history;
use crate::platform::Platform;
use crate::space::Spaces;
use rhizome_api::ApiError;
use rhizome_api::binding::Binding;
use rhizome_api::data::{Deleted, DeletedAnswer, DeletedRequest, TrashAnswer, TrashRequest};
use rhizome_block::Gather;
use rhizome_engine::HistoryReader;
use rhizome_request::TrashPage;
use rhizome_schema::DocPath;
use rhizome_space::binding::is_within;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The first page of [`trash`].
pub(crate) async fn deleted(
    context: &dyn Context,
    request: DeletedRequest,
) -> Result<DeletedAnswer, ApiError> {
    Ok(trash(context, request.into()).await?.into())
}

/// Lists the first page of one replica's deleted documents, newest first.
///
/// # Errors
///
/// Fails if the request is invalid, or the replica is closed or unreadable.
pub async fn deleted_in(
    replica: &dyn Platform,
    request: DeletedRequest,
) -> Result<DeletedAnswer, ApiError> {
    let app = rhizome_request::app(request.app.clone())?;
    let mut page = TrashPage::new(&request.into())?;
    replica.blocking(|| page.scan(replica.index(), &|_| true))?;
    let mut answer = page.finish();
    describe(replica, &app, answer.documents.iter_mut().collect()).await?;
    Ok(answer.into())
}

pub(crate) async fn trash(
    context: &dyn Context,
    request: TrashRequest,
) -> Result<TrashAnswer, ApiError> {
    let (app, mut page) = (rhizome_request::app(request.app.clone())?, TrashPage::new(&request)?);
    let sources = Source::all(context, Some(&app), request.collection.as_deref()).await?;
    for source in &sources {
        let Ok(replica) = &source.replica else { continue };
        let holds = |path: &DocPath| source.holds(&app, path.as_str());
        replica.blocking(|| page.scan(replica.index(), &holds))?;
    }
    let mut answer = page.finish();
    for source in &sources {
        match &source.replica {
            Ok(replica) => {
                let mut entries = Vec::from_iter(&mut answer.documents);
                entries.retain(|entry| source.holds(&app, &entry.path));
                describe(&**replica, &app, entries).await?;
            }
            Err(error) => {
                let name = |it: &Binding| format!("{}: {}", it.path, error.message);
                answer.unavailable.extend(source.bindings.iter().map(name));
            }
        }
    }
    Ok(answer)
}

/// Adds the deleting device and the last version to list entries, if the history here has them.
async fn describe(
    replica: &dyn Platform,
    app: &str,
    entries: Vec<&mut Deleted>,
) -> Result<(), ApiError> {
    let (progress, mut reader) = (replica.progress().await?, HistoryReader::default());
    for entry in entries {
        if history::is_expired(replica, Some(app), &entry.path)? {
            continue;
        }
        let past = history::past(replica, Some(app.to_owned()), &entry.path)?;
        let Some(deletion) = past.deletion() else { continue };
        entry.by = progress.name(&deletion.log.author);
        let changes = past.before_deletion().to_vec();
        // One damaged document must not hide the others.
        match history::read_changes(replica, app, past, &changes, &mut reader).await {
            Ok((past, events)) => replica.blocking(|| past.describe_deleted(&events, entry)),
            Err(error) => tracing::warn!(%error, "cannot read a deleted document"),
        }
    }
    Ok(())
}

/// The caller's replica, then each space that it is bound to, or the reason why that did not open.
///
/// # Errors
///
/// Fails if the caller's own replica or its bindings cannot be read.
pub async fn replicas(
    context: &dyn Context,
) -> Result<Vec<Result<Arc<dyn Platform>, ApiError>>, ApiError> {
    Ok(Source::all(context, None, None).await?.into_iter().map(|it| it.replica).collect())
}

/// A replica with some of the caller's documents.
pub(crate) struct Source {
    pub replica: Result<Arc<dyn Platform>, ApiError>,
    pub bindings: Vec<Binding>,
    /// Whether it holds the paths of `bindings`, or all others.
    pub is_bound: bool,
}

impl Source {
    /// The caller's replica, then each space with a binding in `app` and `collection`. A request
    /// for a collection that is itself bound was already routed to its space.
    pub async fn all(
        context: &dyn Context,
        app: Option<&str>,
        collection: Option<&str>,
    ) -> Result<Vec<Self>, ApiError> {
        let replica = context.replica()?;
        let collection = collection.map(rhizome_request::collection).transpose()?;
        let mut bindings = if replica.is_space() {
            Vec::new()
        } else {
            Spaces::of(context)?.visible_bindings()?
        };
        bindings.retain(|it| {
            !it.unbinding
                && app.is_none_or(|app| app == it.app)
                && collection.as_ref().is_none_or(|root| is_within(&it.path, root.as_str()))
        });
        let spaces: BTreeSet<String> = bindings.iter().map(|it| it.space.clone()).gather();
        let mut all = vec![Self { replica: Ok(replica), bindings, is_bound: false }];
        for space in &spaces {
            let mut bindings = all[0].bindings.clone();
            bindings.retain(|it| it.space == *space);
            let replica = Spaces::of(context)?.open(space).await;
            all.push(Self { replica, bindings, is_bound: true });
        }
        Ok(all)
    }

    pub fn holds(&self, app: &str, path: &str) -> bool {
        self.bindings.iter().any(|it| it.app == app && is_within(path, &it.path)) == self.is_bound
    }
}

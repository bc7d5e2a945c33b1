//! Values of documents that lost, of the identity in use.

use rhizome_api::ApiError;
use rhizome_api::conflict::{ListAnswer, ListRequest, ResolveRequest};
use rhizome_api::data::WriteAnswer;
use rhizome_node::Caller;
use rhizome_sharing::binding::is_within;
use std::collections::BTreeSet;

/// Lists documents with conflicts, including those that are bound to a space.
pub async fn list(caller: &Caller, request: ListRequest) -> Result<ListAnswer, ApiError> {
    let identity = caller.identity()?;
    let mut answer = identity.conflicts(request.clone()).await?;
    if identity.is_space() {
        return Ok(answer);
    }
    let app = rhizome_request::app(request.app.clone())?;
    let mut bindings = rhizome_sharing::binding::list(caller).await?.bindings;
    bindings.retain(|binding| binding.app == app && !binding.unbinding);
    for id in bindings.iter().map(|binding| &binding.space).collect::<BTreeSet<_>>() {
        // An unavailable space must not hide the other conflicts. `status` reports it.
        let Ok(space) = rhizome_sharing::open_now(caller.node(), &identity, id) else { continue };
        let is_bound =
            |path: &str| bindings.iter().any(|it| it.space == *id && is_within(path, &it.path));
        let shared = space.conflicts(request.clone()).await?;
        answer.more |= shared.more;
        answer.documents.extend(shared.documents.into_iter().filter(|it| is_bound(&it.path)));
        answer.documents.sort_by(|a, b| a.path.cmp(&b.path));
    }
    let limit = request.limit.and_then(|limit| usize::try_from(limit).ok()).unwrap_or(usize::MAX);
    answer.more |= answer.documents.len() > limit;
    answer.documents.truncate(limit);
    Ok(answer)
}

/// Settles the conflicts of a document.
pub async fn resolve(caller: &Caller, request: ResolveRequest) -> Result<WriteAnswer, ApiError> {
    caller.identity()?.resolve(request).await
}

//! Binds private paths to a space, and unbinds them. Repeating either operation resumes it.

mod attachment;
mod routing;

pub use rhizome_space::binding::is_within;
pub(crate) use routing::{Bindings, refresh};
pub use routing::{holder, moved, route, unread};

use crate::access::{manageable, usable};
use crate::membership::Membership;
use futures_util::{StreamExt, stream};
use rhizome_api::binding::{BindRequest, Binding, BindingsAnswer, TransferAnswer, UnbindRequest};
use rhizome_api::{ApiError, Problem, word};
use rhizome_doc::{Batch, Mutation};
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_node::documents::writes;
use rhizome_node::{Caller, Identity, api_error};
use rhizome_space::KEYRING_APP;
use rhizome_space::binding::{Step, Transfer, canonical, remove, save};

/// Documents in flight. Their writes share disk syncs.
const CONCURRENCY: usize = 32;

/// Deletions in one event. They fit even with the longest paths.
const DELETIONS_PER_BATCH: usize = 100;

/// Held while a binding changes: two merges of the same text would insert its changes twice.
#[derive(Default)]
pub(crate) struct TransferLock(tokio::sync::Mutex<()>);

/// Copies the documents at a path into a space, and redirects the path there.
///
/// # Errors
///
/// Fails if the path overlaps another binding, or a document cannot be copied.
pub async fn bind(caller: &Caller, request: BindRequest) -> Result<TransferAnswer, ApiError> {
    let (node, person) = (caller.node(), caller.person()?);
    let space = manageable(caller, &request.space)?.when_ready().await?;
    let (app, path) = (rhizome_request::app(request.app)?, canonical(&request.path)?);
    if path.starts_with("rhizome.") {
        // Streams and schemas are not read through bindings.
        let message = format!("cannot bind `{path}`: the collection is reserved");
        return Err(ApiError::new(Problem::INVALID, message));
    }
    let binding = Binding { space: space.id().to_string(), app, path, unbinding: false };
    let _lock = node.state::<TransferLock>().0.lock().await;
    let overlaps = |other: &&Binding| {
        let (a, b) = (&binding.path, &other.path);
        **other != binding && other.app == binding.app && (is_within(a, b) || is_within(b, a))
    };
    if let Some(other) = refresh(node, &person)?.iter().find(overlaps) {
        return Err(still_bound(other));
    }
    let first = transfer(&binding, &person, &space).await?;
    store(caller, vec![save(&binding)]).await?;
    // Picks up what apps wrote to the private copy before the redirection began.
    let second = transfer(&binding, &person, &space).await?;
    Ok(TransferAnswer { changed: first.changed + second.changed, ..second })
}

/// Ends the redirection, and merges the space's changes into the private copy.
///
/// # Errors
///
/// Fails if the path is not bound to that space, or a document cannot be copied.
pub async fn unbind(caller: &Caller, request: UnbindRequest) -> Result<TransferAnswer, ApiError> {
    let (node, person) = (caller.node(), caller.person()?);
    let (app, path) = (rhizome_request::app(request.app)?, canonical(&request.path)?);
    let (id, space) = match manageable(caller, &request.space) {
        Ok(it) if request.no_merge => (it.space.to_string(), None),
        Ok(it) => (it.space.to_string(), Some(it.when_ready().await?)),
        Err(_) if request.no_merge && caller.grant().is_none() => (request.space, None),
        Err(error) => return Err(error),
    };
    let binding = Binding { space: id, app, path, unbinding: true };
    let _lock = node.state::<TransferLock>().0.lock().await;
    let is_same = |it: &Binding| Binding { unbinding: true, ..it.clone() } == binding;
    if !refresh(node, &person)?.iter().any(is_same) {
        let message = format!("`{}` is not bound to that space", binding.path);
        return Err(ApiError::new(Problem::NOT_FOUND, message).hint("rhizome space bindings"));
    }
    let mut answer = TransferAnswer::default();
    if let Some(space) = space {
        // Merged first, so that apps never see the outdated private copy.
        answer = transfer(&binding, &person, &space).await?;
        store(caller, vec![save(&binding)]).await?;
        let late = transfer(&binding, &person, &space).await?;
        answer.changed += late.changed;
        answer.collisions.extend(late.collisions);
    }
    for ops in remove(person.handle.index(), &binding)?.chunks(DELETIONS_PER_BATCH) {
        store(caller, ops.to_vec()).await?;
    }
    Ok(answer)
}

/// Lists the bindings. An app sees its own, to spaces that it may use.
///
/// # Errors
///
/// Fails if the keyring cannot be read.
pub async fn list(caller: &Caller) -> Result<BindingsAnswer, ApiError> {
    let mut bindings = refresh(caller.node(), &*caller.person()?)?.to_vec();
    if let Some(grant) = caller.grant() {
        bindings.retain(|it| it.app == grant.app && usable(caller, &it.space).is_ok());
    }
    Ok(BindingsAnswer { bindings })
}

/// Refuses to leave a space that holds the only current version of bound documents.
pub(crate) fn check_unbound(membership: &Membership) -> Result<(), ApiError> {
    let (all, id) =
        (refresh(&membership.node, &membership.identity)?, membership.space.to_string());
    all.iter().find(|it| it.space == id).map_or(Ok(()), |it| Err(still_bound(it)))
}

fn still_bound(Binding { space, app, path, .. }: &Binding) -> ApiError {
    ApiError::new(Problem::PRECONDITION, format!("`{path}` is bound to a space; unbind it first"))
        .hint(format!("rhizome space unbind {space} {} --app {}", word(path), word(app)))
}

async fn store(caller: &Caller, ops: Vec<Mutation>) -> Result<(), ApiError> {
    let person = caller.person()?;
    writes::save(&*person, KEYRING_APP, &Batch::new(ops)).await?;
    refresh(caller.node(), &person).map(drop)
}

async fn transfer(
    binding: &Binding,
    person: &Identity,
    space: &Identity,
) -> Result<TransferAnswer, ApiError> {
    let plan =
        || Transfer { binding, private: person.handle.index(), shared: space.handle.index() };
    let (from, to) = if binding.unbinding { (space, person) } else { (person, space) };
    let steps = stream::iter(block_in_place(|| plan().paths())?).map(|path| async move {
        let step = plan().step(&path, clock::random())?;
        let outcome = (step.write.is_some(), step.collides.then(|| path.to_string()));
        for blob in &step.attachments {
            attachment::copy(blob, from, to).await?;
        }
        apply(step, &binding.app, to, person).await.map(|()| outcome)
    });
    let (mut steps, mut answer) = (steps.buffered(CONCURRENCY), TransferAnswer::default());
    // One bad document must not hold back the others, or cancel a write before its new base.
    let mut failure = None;
    while let Some(outcome) = steps.next().await {
        match outcome {
            Ok((changed, collision)) => {
                answer.changed += u64::from(changed);
                answer.collisions.extend(collision);
            }
            Err(error) => failure = failure.or(Some(error)),
        }
    }
    failure.map_or(Ok(answer), Err)
}

async fn apply(step: Step, app: &str, to: &Identity, person: &Identity) -> Result<(), ApiError> {
    if let Some(write) = step.write {
        writes::save(to, app, &Batch::new(vec![write])).await?;
    }
    if let Some(conflict) = step.conflict {
        // Unchecked, because its precondition is meant to fail.
        let body = Batch::new(vec![conflict]).to_body();
        to.handle.write(app, None, body.map_err(|error| api_error::write(&error.into()))?).await?;
    }
    if let Some(base) = step.base {
        writes::save(person, KEYRING_APP, &Batch::new(vec![base])).await?;
    }
    Ok(())
}

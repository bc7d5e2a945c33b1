//! Binds private paths to a space, and unbinds them. Repeating either operation resumes it.

use super::sync::join_all;
use super::{Freshness, Membership, Spaces};
use crate::{Pending, Platform};
use rhizome_api::binding::{BindRequest, Binding, BindingsAnswer, TransferAnswer, UnbindRequest};
use rhizome_api::{ApiError, Empty, Problem, word};
use rhizome_doc::{Batch, Mutation};
use rhizome_replica::Replica;
use rhizome_request::api_error;
use rhizome_schema::DocPath;
use rhizome_space::KEYRING_APP;
use rhizome_space::binding::{Step, Transfer, canonical, is_within, remove, save};
use std::time::Duration;

/// Documents in flight. Their writes share disk syncs.
const CONCURRENCY: usize = 32;

/// Deletions in one event. They fit even with the longest paths.
const DELETIONS_PER_BATCH: usize = 100;

/// How long binding waits to learn which documents the space has.
const CATCH_UP_WAIT: Duration = Duration::from_secs(5);

impl Spaces<'_> {
    /// Lists the bindings. An app sees its own, to spaces that it may use.
    ///
    /// # Errors
    ///
    /// Fails if the keyring cannot be read.
    pub fn visible_bindings(&self) -> Result<Vec<Binding>, ApiError> {
        let mut bindings = self.platform().bindings(Freshness::Current)?.to_vec();
        if let Some(grant) = self.grant() {
            bindings.retain(|it| it.app == grant.app && self.usable(&it.space).is_ok());
        }
        Ok(bindings)
    }

    pub(super) async fn bindings(&self, _: Empty) -> Result<BindingsAnswer, ApiError> {
        Ok(BindingsAnswer { bindings: self.visible_bindings()? })
    }

    /// Copies the documents at a path into a space, and redirects the path there. Fails if the
    /// path overlaps another binding, or a document cannot be copied.
    pub(super) async fn bind(&self, request: BindRequest) -> Result<TransferAnswer, ApiError> {
        let space = &*self.manageable(&request.space)?.when_opened().await?;
        let (app, path) = (rhizome_request::app(request.app.clone())?, canonical(&request.path)?);
        if path.starts_with("rhizome.") || app == rhizome_files::APP {
            // Streams, schemas and files are not read through bindings.
            let message = format!("cannot bind `{path}`: the collection is reserved");
            return Err(ApiError::new(Problem::INVALID, message));
        }
        let binding = Binding { space: space.id().to_string(), app, path, unbinding: false };
        crate::files::check_bindable(&*self.platform().identity(), &binding)?;
        let _lock = self.platform().transfer_lock().lock().await;
        let overlaps = |other: &&Binding| {
            let (a, b) = (&binding.path, &other.path);
            **other != binding && other.app == binding.app && (is_within(a, b) || is_within(b, a))
        };
        if let Some(other) = self.platform().bindings(Freshness::Current)?.iter().find(overlaps) {
            return Err(still_bound(other));
        }
        if let Some(withheld) = self.withheld(&binding, space, &request).await? {
            if !request.dry_run {
                self.store(vec![save(&binding)]).await?;
            }
            return Ok(withheld);
        }
        let first = self.transfer(&binding, space).await?;
        self.store(vec![save(&binding)]).await?;
        // Picks up what apps wrote to the private copy before the redirection began.
        let second = self.transfer(&binding, space).await?;
        Ok(TransferAnswer { changed: first.changed + second.changed, ..second })
    }

    /// The answer for a request that must not share the member's documents.
    async fn withheld(
        &self,
        binding: &Binding,
        space: &dyn Platform,
        request: &BindRequest,
    ) -> Result<Option<TransferAnswer>, ApiError> {
        let person = &*self.platform().identity();
        let plan = Transfer { binding, private: person.index(), shared: space.index() };
        let is_current = match person.blocking(|| plan.has_sent())? {
            true => true,
            false => {
                let current = space.until(Box::new(Replica::is_current));
                space.timeout(CATCH_UP_WAIT, current).await.transpose()?.is_some()
            }
        };
        let (withheld, digest) = person.blocking(|| plan.outgoing())?;
        if request.digest.as_ref().is_some_and(|approved| *approved != digest) {
            let message = "the documents have changed since they were listed";
            return Err(ApiError::new(Problem::ABORTED, message).hint("review them again"));
        }
        let is_approved = request.digest.is_some()
            || withheld.is_empty()
            || is_current && !person.blocking(|| plan.is_joining())?;
        let answer = TransferAnswer { withheld, digest: Some(digest), ..TransferAnswer::default() };
        Ok((request.dry_run || request.keep_private || !is_approved).then_some(answer))
    }

    /// Ends the redirection, and merges the space's changes into the private copy. Fails if the
    /// path is not bound to that space, or a document cannot be copied.
    pub(super) async fn unbind(&self, request: UnbindRequest) -> Result<TransferAnswer, ApiError> {
        let (app, path) = (rhizome_request::app(request.app)?, canonical(&request.path)?);
        let (id, space) = match self.manageable(&request.space) {
            Ok(it) if request.no_merge => (it.id().to_string(), None),
            Ok(it) => (it.id().to_string(), Some(it.when_opened().await?)),
            Err(_) if request.no_merge && self.grant().is_none() => (request.space, None),
            Err(error) => return Err(error),
        };
        let binding = Binding { space: id, app, path, unbinding: true };
        let _lock = self.platform().transfer_lock().lock().await;
        let is_same = |it: &Binding| Binding { unbinding: true, ..it.clone() } == binding;
        if !self.platform().bindings(Freshness::Current)?.iter().any(is_same) {
            let message = format!("`{}` is not bound to that space", binding.path);
            return Err(ApiError::new(Problem::NOT_FOUND, message).hint("rhizome space bindings"));
        }
        let mut answer = TransferAnswer::default();
        if let Some(space) = space {
            // Merged first, so that apps never see the outdated private copy.
            answer = self.transfer(&binding, &*space).await?;
            self.store(vec![save(&binding)]).await?;
            let late = self.transfer(&binding, &*space).await?;
            answer.changed += late.changed;
            answer.collisions.extend(late.collisions);
        }
        let deletions = remove(self.platform().identity().index(), &binding)?;
        for ops in deletions.chunks(DELETIONS_PER_BATCH) {
            self.store(ops.to_vec()).await?;
        }
        Ok(answer)
    }

    async fn store(&self, ops: Vec<Mutation>) -> Result<(), ApiError> {
        self.platform().write(&*self.platform().identity(), KEYRING_APP, ops).await?;
        self.platform().bindings(Freshness::Current).map(drop)
    }

    async fn transfer(
        &self,
        binding: &Binding,
        space: &dyn Platform,
    ) -> Result<TransferAnswer, ApiError> {
        let person = &*self.platform().identity();
        let plan = || Transfer { binding, private: person.index(), shared: space.index() };
        let (from, to) = if binding.unbinding { (space, person) } else { (person, space) };
        let copy = |path: &DocPath| -> Pending<'_, (bool, Option<String>)> {
            let path = path.clone();
            Box::pin(async move {
                let step = plan().step(&path, person.random_actor())?;
                let outcome = (step.write.is_some(), step.collides.then(|| path.to_string()));
                for blob in &step.attachments {
                    self.copy_attachment(blob, from, to).await?;
                }
                self.apply(step, &binding.app, to).await.map(|()| outcome)
            })
        };
        let paths = Vec::from_iter(person.blocking(|| plan().paths())?);
        // One bad document must not hold back the others, or cancel a write before its new base.
        let (mut answer, mut failure) = (TransferAnswer::default(), None);
        for chunk in paths.chunks(CONCURRENCY) {
            let copies = chunk.iter().map(copy).collect();
            for outcome in join_all(copies).await {
                match outcome {
                    Ok((changed, collision)) => {
                        answer.changed += u64::from(changed);
                        answer.collisions.extend(collision);
                    }
                    Err(error) => failure = failure.or(Some(error)),
                }
            }
        }
        failure.map_or(Ok(answer), Err)
    }

    async fn apply(&self, step: Step, app: &str, to: &dyn Platform) -> Result<(), ApiError> {
        let platform = self.platform();
        if let Some(write) = step.write {
            platform.write(to, app, vec![write]).await?;
        }
        if let Some(conflict) = step.conflict {
            // Unchecked, because its precondition is meant to fail.
            let body = Batch::new(vec![conflict]).to_body();
            to.append(app, body.map_err(|error| api_error::write(&error.into()))?).await?;
            platform.flush(to).await?;
        }
        if let Some(base) = step.base {
            platform.write(&*platform.identity(), KEYRING_APP, vec![base]).await?;
        }
        Ok(())
    }
}

impl Membership {
    /// Refuses to leave a space that holds the only current version of bound documents.
    pub(super) fn check_unbound(&self) -> Result<(), ApiError> {
        let (all, id) = (self.platform().bindings(Freshness::Current)?, self.id().to_string());
        all.iter().find(|it| it.space == id).map_or(Ok(()), |it| Err(still_bound(it)))
    }
}

fn still_bound(Binding { space, app, path, .. }: &Binding) -> ApiError {
    ApiError::new(Problem::PRECONDITION, format!("`{path}` is bound to a space; unbind it first"))
        .hint(format!("rhizome space unbind {space} {} --app {}", word(path), word(app)))
}

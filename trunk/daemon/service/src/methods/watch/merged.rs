//! A subscription that takes the bound documents of a query from their spaces.

use futures_util::future::select_all;
use rhizome_api::binding::Binding;
use rhizome_api::{ApiError, Problem};
use rhizome_doc::{Query, Target};
use rhizome_handlers::holders::window;
use rhizome_identity::IdentityId;
use rhizome_node::identity::Identity;
use rhizome_node::identity::facts::FactsCache;
use rhizome_node::listeners::result_set::{Delta, Entry};
use rhizome_node::listeners::subscription::Subscription;
use rhizome_node::{Caller, Node, api_error};
use rhizome_schema::DocPath;
use rhizome_sharing::binding::{holder, in_scope, is_within, rebound};
use std::collections::HashMap;
use std::sync::Arc;

pub(super) struct Merged {
    identity: IdentityId,
    app: String,
    target: Target,
    bindings: Vec<Binding>,
    /// The identity's own, and then one for each binding whose space is open.
    parts: Vec<Part>,
}

struct Part {
    subscription: Subscription,
    bound: Option<String>,
    /// Its result without a limit, unless it is the only part.
    entries: HashMap<DocPath, Entry>,
}

impl Merged {
    /// While a space is unavailable, the owner gets the private copy, and an app an error.
    pub async fn open(
        caller: &Caller,
        identity: &Arc<Identity>,
        app: &str,
        target: &Target,
    ) -> Result<Self, ApiError> {
        let (bindings, wide) = match target {
            Target::Document(_) => (Vec::new(), target.clone()),
            Target::Query(query) => (
                in_scope(caller.node(), identity, app, &query.scope)?,
                Target::Query(Query { limit: None, last: false, ..query.clone() }),
            ),
        };
        let mut parts = Vec::new();
        for Binding { path, .. } in &bindings {
            match holder(caller.node(), identity, app, &[path]).await {
                Ok(space) => parts.push(Part::open(&space, app, &wide, Some(path)).await?),
                Err(error) if caller.grant().is_some() => return Err(error),
                Err(error) => tracing::debug!(%error, "listening to a private copy"),
            }
        }
        let own = if parts.is_empty() { target } else { &wide };
        parts.insert(0, Part::open(identity, app, own, None).await?);
        let (identity, app, target) = (identity.id(), app.to_owned(), target.clone());
        Ok(Self { identity, app, target, bindings, parts })
    }

    /// What changed. A reader may be told of a document only once, so its durability is the newest.
    pub async fn take(&mut self, identity: &Identity) -> Result<Delta, ApiError> {
        let own = &mut self.parts[0].subscription;
        let mut delta = own.take().map_err(|error| api_error::query(&error))?;
        if delta.entries.values().flatten().any(|entry| entry.doc.pending) {
            own.review(&mut delta, &*FactsCache::of(identity).await?);
        }
        let (Target::Query(query), [own, spaces @ ..]) = (&self.target, &mut self.parts[..]) else {
            return Ok(delta);
        };
        if spaces.is_empty() {
            return Ok(delta);
        }
        let mut from_cache = own.apply(delta);
        for part in &mut *spaces {
            let delta = part.subscription.take().map_err(|error| api_error::query(&error))?;
            from_cache |= part.apply(delta);
        }
        let private = own.entries.iter().filter(|it| spaces.iter().all(|part| !part.binds(it.0)));
        let bound =
            spaces.iter().flat_map(|part| part.entries.iter().filter(|it| part.binds(it.0)));
        let all: HashMap<_, _> = private.chain(bound).collect();
        let shown = window(query, all.values().map(|entry| Arc::clone(&entry.doc)).collect());
        let entries = shown.iter().map(|doc| (doc.path.clone(), Some(all[&doc.path].clone())));
        Ok(Delta { entries: entries.collect(), is_complete: true, from_cache })
    }

    /// Waits for a change. `false` means that the caller must open another subscription.
    pub async fn changed(&mut self, node: &Node, metadata: bool) -> Result<bool, ApiError> {
        let Self { identity, app, target, bindings, parts } = self;
        let is_rebound = async {
            match &*target {
                Target::Query(query) => rebound(node, *identity, app, &query.scope, bindings).await,
                Target::Document(_) => std::future::pending().await,
            }
        };
        let changes = parts.iter_mut().map(|part| Box::pin(part.subscription.changed(metadata)));
        tokio::select! {
            biased;
            () = is_rebound => Ok(false),
            (is_open, at, _) = select_all(changes) => {
                let message = "the identity was closed; restart the listener";
                let is_lost = !is_open && at == 0;
                if is_lost { Err(ApiError::new(Problem::ABORTED, message)) } else { Ok(is_open) }
            }
        }
    }
}

impl Part {
    async fn open(
        replica: &Identity,
        app: &str,
        target: &Target,
        bound: Option<&String>,
    ) -> Result<Self, ApiError> {
        let subscription = Subscription::open(replica, app, target).await?;
        Ok(Self { subscription, bound: bound.cloned(), entries: HashMap::new() })
    }

    fn binds(&self, path: &DocPath) -> bool {
        self.bound.as_ref().is_some_and(|bound| is_within(path.as_str(), bound))
    }

    /// Returns whether newer documents may be confirmed elsewhere.
    fn apply(&mut self, delta: Delta) -> bool {
        if delta.is_complete {
            self.entries.clear();
        }
        for (path, entry) in delta.entries {
            match entry {
                Some(entry) => self.entries.insert(path, entry),
                None => self.entries.remove(&path),
            };
        }
        delta.from_cache
    }
}

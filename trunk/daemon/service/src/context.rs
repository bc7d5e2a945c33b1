//! Serves the methods of `trunk/documents/handlers` in a pod.

use crate::apps::foreign;
use ignore::gitignore::GitignoreBuilder;
use rhizome_api::app::Grant;
use rhizome_api::{ApiError, Method, Problem};
use rhizome_handlers::outgoing::IgnoreRules;
use rhizome_handlers::space::SpacePlatform;
use rhizome_handlers::{BoxFuture, Context, Events, Handler, Platform, Registry, StreamHandler};
use rhizome_identity::DeviceId;
use rhizome_node::{Caller, Features};
use rhizome_schema::CollectionPath;
use std::sync::Arc;
use tokio::sync::mpsc;

/// Adds shared handlers to the pod's methods.
pub(crate) struct PodRegistry<'a>(pub &'a mut Features);

impl Registry for PodRegistry<'_> {
    fn add<M>(&mut self, handler: Handler<M::Request, M::Answer>)
    where
        M: Method<Request: Send, Answer: Send> + 'static,
    {
        self.0.methods.add::<M, _>(move |caller, request| async move {
            handler(&PodContext(caller), request).await
        });
    }

    fn add_stream<M>(&mut self, handler: StreamHandler<M::Request, M::Event, M::Answer>)
    where
        M: Method<Request: Send, Event: Send, Answer: Send> + 'static,
    {
        self.0.methods.add_stream::<M, _>(move |caller, request, events| async move {
            handler(&PodContext(caller), request, &Channel(events)).await
        });
    }
}

/// A pod's caller, as handlers see it.
pub struct PodContext(pub Caller);

impl Context for PodContext {
    fn replica(&self) -> Result<Arc<dyn Platform>, ApiError> {
        Ok(self.0.identity()?)
    }

    fn person(&self) -> Result<Arc<dyn Platform>, ApiError> {
        Ok(self.0.person()?)
    }

    fn spaces(&self) -> Result<Arc<dyn SpacePlatform>, ApiError> {
        Ok(rhizome_sharing::platform(self.0.node(), &self.0.person()?))
    }

    fn ignore_rules(&self, text: &[u8]) -> Result<IgnoreRules, ApiError> {
        let mut builder = GitignoreBuilder::new(".");
        for line in String::from_utf8_lossy(text).trim_start_matches('\u{feff}').lines() {
            // Folder sync reports an invalid rule, and goes on without it too.
            let _ = builder.add_line(None, &rhizome_files::nfc(line));
        }
        let rules = builder.build().map_err(|error| {
            ApiError::new(Problem::INVALID, format!("cannot use `.rhizomeignore`: {error}"))
        })?;
        Ok(Box::new(move |path| {
            rules.matched(path.as_str(), false).is_ignore()
                || path.ancestors().any(|above| rules.matched(above.as_str(), true).is_ignore())
        }))
    }

    fn identity_of(&self, device: &DeviceId) -> Option<Arc<dyn Platform>> {
        Some(self.0.identity_of(device)?)
    }

    fn grant(&self) -> Option<&Grant> {
        self.0.grant()
    }

    fn is_read_only(&self) -> bool {
        self.0.is_read_only()
    }

    fn check_read(&self, app: &str, collection: &CollectionPath) -> Result<(), ApiError> {
        check_access(&self.0, app, collection)
    }

    fn check_write(&self, app: &str, collection: &CollectionPath) -> Result<(), ApiError> {
        check_grant(&self.0, app, collection, true)
    }

    fn schemas(&self) -> &rhizome_lens::registry::Registry {
        self.0.node().state()
    }

    fn allows_unsaved_schemas(&self) -> bool {
        false
    }
}

/// Checks that the caller may read a collection of any app.
pub(crate) fn check_access(
    caller: &Caller,
    app: &str,
    path: &CollectionPath,
) -> Result<(), ApiError> {
    check_grant(caller, app, path, false)
}

fn check_grant(
    caller: &Caller,
    app: &str,
    path: &CollectionPath,
    writing: bool,
) -> Result<(), ApiError> {
    let denied = caller.grant().filter(|grant| !foreign::allows(grant, app, path, writing));
    denied.map_or(Ok(()), |grant| {
        let verb = if writing { "write" } else { "read" };
        let message =
            format!("app {} does not have permission to {verb} `{path}` of {app}", grant.app);
        Err(ApiError::new(Problem::NOT_PERMITTED, message).hint("rhizome app grant --help"))
    })
}

/// A disconnect cancels the request, so a failed send needs no handling.
struct Channel<E>(mpsc::Sender<E>);

impl<E: Send> Events<E> for Channel<E> {
    fn send(&self, event: E) -> BoxFuture<'_, ()> {
        Box::pin(async { drop(self.0.send(event).await) })
    }

    fn try_send(&self, event: E) {
        drop(self.0.try_send(event));
    }
}

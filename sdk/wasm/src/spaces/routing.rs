//! Chooses the replica for a request: the space that it names, or that its paths are bound to.

use super::platform::as_browser;
use super::{Outcome, methods, text};
use crate::browser::Browser;
use crate::dispatch::{parsed, refusal};
use futures_util::FutureExt;
use rhizome_api::{ApiError, METHOD_NAMES, Problem, policy};
use rhizome_handlers::space::{Freshness, Membership, SpacePlatform, Spaces, stale_not_found};
use rhizome_lens::Named;
use rhizome_space::binding;
use serde_json::{Value as Json, json};

/// What decides where a request goes.
enum Target {
    Identity,
    Named(Membership),
    /// The request as it is stored, and the id of the space that its paths are bound to.
    Bindable(Json, Option<String>),
}

impl Browser {
    /// Returns `{space, warnings, isReady}`, where `space` is null for this identity. Unless the
    /// replica is ready, the caller waits for the method `replica.route`.
    ///
    /// # Errors
    ///
    /// Fails if the space is unknown, or a batch crosses its boundary.
    pub fn route_now(&self, method: &str, request: &str) -> Outcome {
        let target = self.target(method, request)?;
        self.prepare(&target, method, request).now_or_never().unwrap_or_else(|| {
            let space = match target {
                Target::Identity => None,
                Target::Named(membership) => Some(membership.id().to_string()),
                Target::Bindable(_, space) => space,
            };
            Ok(json!({ "space": space }))
        })
    }

    /// Like [`Self::route_now`], but waits briefly for the space.
    pub(super) async fn route(&self, method: &str, request: &str) -> Outcome {
        self.prepare(&self.target(method, request)?, method, request).await
    }

    /// Lets this space use the schema that a request names, which is installed in `identity`. If it
    /// is not, the request itself reports that.
    fn share_schema(&self, identity: &Self, method: &str, request: &str) {
        if let Some(Named { app, schema }) = Named::of(method, request)
            && let Ok(app) = rhizome_request::app(app)
        {
            drop(self.schemas.view(&identity.index, &app, &schema));
        }
    }

    fn target(&self, method: &str, request: &str) -> Result<Target, ApiError> {
        let (platform, policy) = (self.spaces()?, policy::of(method));
        // The methods for attachments and for the replica's status are not declared.
        let takes_space = || policy.takes_space() || !METHOD_NAMES.contains(&method);
        match named_space(request) {
            Some(name) if takes_space() => {
                Spaces::new(platform, None).usable(&name).map(Target::Named)
            }
            // In these, the field is an argument.
            Some(_) if methods::names().contains(&method) => Ok(Target::Identity),
            Some(_) => {
                Err(ApiError::new(Problem::USAGE, format!("`{method}` does not take a space")))
            }
            None => {
                let bindings = platform.bindings(Freshness::Cached)?;
                if bindings.is_empty() || !policy.follows_bindings() {
                    return Ok(Target::Identity);
                }
                let stored = match self.lock().translate(method, request, &[])? {
                    Some(call) => call.request,
                    None => parsed(request).unwrap_or_default(),
                };
                let space = binding::route(&bindings, &stored)?.map(str::to_owned);
                Ok(Target::Bindable(stored, space))
            }
        }
    }

    async fn prepare(&self, target: &Target, method: &str, request: &str) -> Outcome {
        let (spaces, mut warnings) = (Spaces::new(self.spaces()?, None), Vec::new());
        let space = match target {
            Target::Identity => None,
            Target::Named(membership) => Some(membership.when_opened().await?),
            Target::Bindable(stored, _) => {
                warnings = spaces.unread(method, stored).await?;
                if warnings.is_empty() { spaces.route(method, stored).await? } else { None }
            }
        };
        if let Some(space) = &space {
            as_browser(&**space).share_schema(self, method, request);
        }
        let space = space.map(|space| space.id().to_string());
        Ok(json!({ "space": space, "warnings": warnings, "isReady": true }))
    }
}

/// Adds `warnings` to an `answer` that was read from the private copy of bound documents.
pub(super) fn mark_stale(arguments: &Json) -> Outcome {
    let answer = text(&arguments["answer"])?;
    if parsed::<Json>(answer)?["error"]["id"] == Problem::NOT_FOUND.id {
        return Ok(refusal("replica.route", stale_not_found()).into());
    }
    let marked =
        answer.strip_suffix("[]}").map(|rest| format!("{rest}{}}}", arguments["warnings"]));
    Ok(marked.as_deref().unwrap_or(answer).into())
}

/// The `space` field of a request. The replica reports a malformed request.
fn named_space(request: &str) -> Option<String> {
    // The SDK puts it first, which spares parsing a large write twice.
    let first = request.strip_prefix(r#"{"space":""#).and_then(|rest| rest.split_once('"'));
    match first {
        Some((name, _)) if !name.contains('\\') => Some(name.to_owned()),
        _ if request.contains(r#""space""#) => {
            parsed::<Json>(request).ok()?["space"].as_str().map(str::to_owned)
        }
        _ => None,
    }
}

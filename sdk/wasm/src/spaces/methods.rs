//! The methods of spaces that a browser serves differently from a pod, or that only it has.

use super::platform::as_browser;
use super::{Outcome, text};
use crate::browser::Browser;
use crate::dispatch::{Names, parsed};
use crate::replica::Replica;
use rhizome_api::presence::SetRequest;
use rhizome_api::space::{SpaceInfo, SpaceRequest};
use rhizome_api::{self as api, ApiError, Empty, Problem};
use rhizome_handlers::space::{Membership, Spaces, Unsent};
use rhizome_handlers::{Context, Registry};
use rhizome_request::api_error::with_causes;
use serde_json::{Value as Json, json};

/// Adds the declared methods to a dispatch table.
pub(crate) fn register(registry: &mut impl Registry) {
    registry.add::<api::SpaceHost>(|context, request| Box::pin(host(context, request)));
    registry.add::<api::PresenceSet>(|context, request| {
        Box::pin(std::future::ready(set_presence(context, request)))
    });
}

/// Serves a method outside the local API, if it is one of spaces.
pub(crate) async fn private_method(
    browser: &Browser,
    method: &str,
    request: &str,
) -> Option<Outcome> {
    Some(match method {
        "replica.route" => route(browser, request).await,
        "replica.stopSpaces" => {
            async {
                browser.spaces()?.stop().await;
                Ok(Json::Null)
            }
            .await
        }
        "space.holdings" => holdings(browser).await,
        _ => return None,
    })
}

/// The declared methods of spaces, as opposed to those of documents.
pub(super) fn names() -> Vec<&'static str> {
    let mut names = Names(Vec::new());
    rhizome_handlers::space::register(&mut names);
    register(&mut names);
    names.0
}

async fn host(context: &dyn Context, request: SpaceRequest) -> Result<SpaceInfo, ApiError> {
    let membership = Spaces::new(context.spaces()?, None).manageable(&request.space)?;
    membership.host(&*membership.when_opened().await?).await?;
    membership.describe().await
}

fn set_presence(context: &dyn Context, request: SetRequest) -> Result<Empty, ApiError> {
    let space = context.replica()?;
    if !space.is_space() {
        return Err(ApiError::new(Problem::USAGE, "`presence.set` needs a space"));
    }
    as_browser(&*space).with(|replica, clock| replica.set_presence(clock, request))??;
    Ok(Empty {})
}

async fn route(browser: &Browser, arguments: &str) -> Outcome {
    let arguments: Json = parsed(arguments)?;
    browser.route(text(&arguments["method"])?, text(&arguments["request"])?).await
}

/// For the phone app's status: what exists only on this device, and how each space syncs.
async fn holdings(browser: &Browser) -> Outcome {
    let (spaces, mut all) = (Spaces::new(browser.spaces()?, None), Vec::new());
    for SpaceInfo { id, name, state, .. } in spaces.list(Empty {}).await?.spaces {
        let membership = spaces.usable(&id)?;
        let (mut held, reason) = match holding(browser, &membership).await {
            Ok(held) => (held, None),
            Err(error) => (Json::Null, Some(with_causes(&error))),
        };
        (held["id"], held["name"], held["state"]) = (id.into(), name.into(), json!(state));
        if let Some(reason) = membership.slot().failure().or(reason) {
            held["reason"] = reason.into();
        }
        all.push(held);
    }
    Ok(all.into())
}

async fn holding(browser: &Browser, membership: &Membership) -> Outcome {
    let space = membership.opened().await?;
    let sync = browser.spaces()?.request("status", space.id(), Json::Null).await?;
    let (unsent, overview) = as_browser(&*space).with(|it, _| (it.unsent(), it.overview()))?;
    let Unsent { changes, attachments, .. } = unsent?;
    let revision = format!("{} {}", overview["events"], overview["applied"]);
    let mut held = json!({ "changes": changes, "attachments": attachments, "revision": revision });
    held["sync"] = sync;
    Ok(held)
}

impl Replica {
    /// What exists only in this replica. Its quarantined changes count as changes.
    pub(super) fn unsent(&self) -> Result<Unsent, ApiError> {
        // Until a space is hosted, its only device confirms its own changes.
        let count = if self.is_alone() { "events" } else { "unsent" };
        let changes = self.overview()[count].as_u64().unwrap_or_default();
        Ok(Unsent { changes, attachments: self.pending_attachments()? as u64, quarantined: 0 })
    }
}

//! Checks a relayed activity at its object's origin.

use super::conversations::within_quota;
use super::outbound::{Client, Failure};
use super::{Account, fetch};
use rhizome_activity::inbox::{Origin, Relay};

/// What the origin serves at `url`, if that could change the account.
///
/// # Errors
///
/// Every failure is transient.
pub(super) async fn origin(
    account: &Account,
    client: &Client,
    url: &str,
    relay: &Relay,
) -> Result<Origin, Failure> {
    if !relay.needs_origin(&account.loaded.log.cached(), url) {
        return Ok(Origin::Unknown);
    }
    let found = match relay.is_about_actor() {
        true => fetch::actor_at_origin(client, url).await,
        false => fetch::post_at_origin(account, client, url).await,
    };
    match found {
        Err(Failure::Permanent(reason)) => {
            tracing::debug!(url, reason, "cannot confirm a relayed activity");
            Ok(Origin::Unknown)
        }
        other => other,
    }
}

/// Repeats a check that the inbox has postponed.
pub(super) async fn check(
    account: &Account,
    client: &Client,
    url: &str,
    relay: &Relay,
) -> Result<(), Failure> {
    let origin = origin(account, client, url, relay).await?;
    Ok(account.append(&mut |state, now_ms| {
        within_quota(account, state, relay.apply(state, url, &origin, now_ms).unwrap_or_default())
    })?)
}

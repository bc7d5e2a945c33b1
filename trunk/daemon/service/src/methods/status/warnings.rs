//! Conditions that need attention although sync works. `status` and `doctor` both report them.

use super::counted;
use rhizome_api::ApiError;
use rhizome_api::status::Finding;
use rhizome_node::identity::admins;
use rhizome_node::identity::facts::Facts;
use rhizome_node::snapshot::health;
use rhizome_node::{Identity, Node, checkpoint_sync, limits};
use rhizome_request::api_error::command_for;

/// The name of the conflict check.
pub const CONFLICTS: &str = "conflicts";

/// Warnings about backups, checkpoints, admins and limits.
pub async fn recovery(node: &Node, identity: &Identity, facts: &Facts) -> Vec<Finding> {
    let checkpoints = health::warnings(identity, facts).await;
    let checkpoints = checkpoints.unwrap_or_else(|error| vec![unchecked("checkpoint", &error)]);
    let admins = absent_admins(identity, facts).await;
    node.hooks()
        .flat_map(|hook| hook.warnings(node, identity))
        .chain(checkpoints)
        .chain(admins)
        .chain(checkpoint_sync::notice(identity))
        .chain(limits::warnings(node, identity, facts))
        .chain(limits::host_warning(node))
        .collect()
}

async fn absent_admins(identity: &Identity, facts: &Facts) -> Option<Finding> {
    let admins = admins::all_absent(identity, facts).await.ok()??;
    let names = Vec::from_iter(admins.iter().map(|admin| facts.name(admin))).join(" or ");
    let promote = "rhizome device promote, which needs the recovery words";
    let (what, action) = match admins.is_empty() {
        true => ("this identity has no admin", promote.to_owned()),
        false => (
            "no admin has been seen for 30 days",
            format!("bring {names} online; if gone for good: {promote}"),
        ),
    };
    let detail = format!("{what}, so devices cannot be linked and old file versions do not expire");
    Some(Finding::warning("admin", detail, action))
}

/// The number of documents with conflicts, and a warning for each app that has some.
pub async fn conflicts(identity: &Identity, facts: &Facts) -> (u64, Vec<Finding>) {
    let warning = |(app, count): &(String, u64)| {
        let detail = format!("{} with conflicting edits", counted(*count, "document"));
        Finding::warning(CONFLICTS, detail, command_for(app, "rhizome conflict list"))
    };
    match identity.conflict_counts(facts).await {
        Ok(apps) => (apps.iter().map(|(_, count)| count).sum(), apps.iter().map(warning).collect()),
        Err(error) => (0, vec![unchecked(CONFLICTS, &error)]),
    }
}

/// A failed check must not hide the rest of the report.
pub fn unchecked(what: &str, error: &ApiError) -> Finding {
    Finding::warning(what, format!("not checked: {error}"), "rhizome doctor --rebuild")
}

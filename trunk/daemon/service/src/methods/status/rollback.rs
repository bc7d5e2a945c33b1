//! Findings about a rollback: the warning before it costs a write, and the writes that it voided.

use super::counted;
use rhizome_api::ApiError;
use rhizome_api::status::{Finding, StatusAnswer};
use rhizome_node::Identity;
use rhizome_node::documents::quarantine::review;
use rhizome_node::identity::facts::Facts;
use rhizome_node::identity::{copied, diagnosis};

/// Warns that the folder is a copy, until this device has reached another one.
pub fn copy_warning(facts: &Facts) -> Option<Finding> {
    let meta = &facts.meta;
    let copied_ms = meta.first_incarnation.and(meta.made_ms.max(meta.put_ms))?;
    let others = facts.others().filter(|member| !member.dormant);
    let heard_ms = others.map(|member| facts.heard_ms(&member.id).unwrap_or(0)).max()?;
    let detail = "this pod's folder was restored or copied, and has not synced since; \
                  transactions that it confirms now can be undone";
    let action = "connect another device before you write";
    (heard_ms < copied_ms).then(|| Finding::warning("copy", detail.to_owned(), action))
}

/// Asks why the folder is a copy, unless `status` already reports a second computer.
pub fn copy_question(identity: &Identity, facts: &Facts, status: &StatusAnswer) -> Option<Finding> {
    let is_known = status.warnings.iter().any(|it| it.what == Finding::SHARED_KEY);
    let is_open = copied::CopyRecord::of(&identity.home).is_unexplained(&facts.meta, status.now_ms)
        && !is_known;
    let detail = "this pod's folder is a copy. Is the original still in use on another computer?";
    let action = "if not: rhizome device restored; if so: rhizome device link on an admin, and \
                  rhizome device join --new-computer here";
    (is_open && facts.others().next().is_some())
        .then(|| Finding::warning("copied", detail.to_owned(), action))
}

/// The notices about repaired forks and a second computer with this replica's key.
pub async fn notices(replica: &Identity, facts: &Facts) -> Vec<Finding> {
    let twin = copied::has_twin(replica).await.unwrap_or(false).then(|| {
        let detail = "another computer writes with this device's key, so neither can be removed \
                      alone";
        let action = "rhizome device link on an admin, and rhizome device join --new-computer on \
                      the newer computer; if only this one is left: rhizome device restored";
        Finding::warning(Finding::SHARED_KEY, detail.to_owned(), action)
    });
    twin.into_iter().chain(diagnosis::repaired_notice(replica, facts)).collect()
}

/// A problem of the check `what`, while voided transactions await review.
pub async fn voided(replica: &Identity, what: &str) -> Result<Option<Finding>, ApiError> {
    let count = review::voided(replica).await?;
    let transactions = counted(count, "confirmed transaction");
    let detail = format!("holds {transactions} that a rollback or reform undid");
    Ok((count > 0).then(|| Finding::problem(what, detail, "rhizome quarantine list")))
}

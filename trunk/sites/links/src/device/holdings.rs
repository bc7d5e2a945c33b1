//! Lists the links on each cloud peer as one holding.

use super::record::Record;
use rhizome_api::ApiError;
use rhizome_api::holding::LINK;
use rhizome_api::status::Finding;
use rhizome_node::Identity;
use rhizome_node::holdings::{Backup, Copies, Holding};
use rhizome_node::identity::facts::Facts;

const NAME: &str = "Links";
const NOT_STORED: &str = "a link works only on its cloud peer; its source is included";

pub(crate) async fn list(identity: &Identity) -> Result<Vec<Holding>, ApiError> {
    let mut records = Record::all(identity)?;
    records.retain(|record| !record.deleted && !record.is_expired());
    if records.is_empty() {
        return Ok(Vec::new());
    }
    let facts = Facts::of(identity).await?;
    records.sort_by(|a, b| a.host.cmp(&b.host));
    Ok(records.chunk_by(|a, b| a.host == b.host).filter_map(|it| holding(it, &facts)).collect())
}

/// A link holds only a copy, so losing it loses no data. The findings name what stops working.
fn holding(records: &[Record], facts: &Facts) -> Option<Holding> {
    let host = records[0].host.parse().ok();
    let is_live = host.and_then(|id| facts.members.get(&id)).is_some_and(|member| member.live);
    let finding = |record: &Record| {
        let detail = match (record.revoked, is_live) {
            (true, true) => "it still works until its cloud peer is reached",
            (false, false) => "its cloud peer was removed, but may serve it until it expires",
            _ => return None,
        };
        let action = format!("rhizome link revoke {}", record.id);
        Some(Finding::warning(LINK, format!("the link to {}: {detail}", record.title), action))
    };
    let (id, backup) = (records[0].host.clone(), Backup::Excluded(NOT_STORED.to_owned()));
    let holding = Holding::new(LINK, id, NAME.to_owned(), Copies::Elsewhere, backup);
    let is_relevant = is_live || records.iter().any(|record| !record.revoked);
    is_relevant.then(|| holding.with_host(host).with_findings(records.iter().filter_map(finding)))
}

//! Lists the links on each cloud peer as one holding.

use super::activity::Activity;
use super::record::Record;
use super::removals::Removals;
use rhizome_api::ApiError;
use rhizome_api::holding::LINK;
use rhizome_api::status::Finding;
use rhizome_node::holdings::{Backup, Copies, Holding};
use rhizome_node::identity::facts::Facts;
use rhizome_node::{Identity, Node};

const NAME: &str = "Links";
const NOT_STORED: &str = "a link works only on its cloud peer; its source is included";

pub(crate) async fn list(node: &Node, identity: &Identity) -> Result<Vec<Holding>, ApiError> {
    let mut records = Record::all(identity)?;
    records.retain(|record| !record.deleted && !record.is_expired());
    if records.is_empty() {
        return Ok(Vec::new());
    }
    let (facts, removals) = (Facts::of(identity).await?, Removals::of(identity).await?);
    records.sort_by(|a, b| a.host.cmp(&b.host));
    let by_host = records.chunk_by(|a, b| a.host == b.host);
    Ok(by_host.filter_map(|it| holding(it, &facts, &removals, node.state())).collect())
}

/// A link holds only a copy, so losing it loses no data. The findings name what stops working.
fn holding(
    records: &[Record],
    facts: &Facts,
    removals: &Removals,
    activity: &Activity,
) -> Option<Holding> {
    let host = records[0].host.parse().ok();
    let is_live = host.and_then(|id| facts.members.get(&id)).is_some_and(|member| member.live);
    let finding = |record: &Record| {
        let (detail, verb) = match (record.revoked, is_live) {
            (true, true) => ("it still works until its cloud peer is reached".into(), "revoke"),
            (false, false) => {
                ("its cloud peer was removed, but may serve it until it expires".into(), "revoke")
            }
            (false, true) => {
                let frozen = record.why_frozen(removals.expose(record));
                let frozen = frozen.map(|why| format!("it publishes nothing new, because {why}"));
                (activity.faults.get(&record.id).or(frozen)?, "update")
            }
            (true, false) => return None,
        };
        let action = format!("rhizome link {verb} {}", record.id);
        Some(Finding::warning(LINK, format!("{}: {detail}", record.title), action))
    };
    let (id, backup) = (records[0].host.clone(), Backup::Excluded(NOT_STORED.to_owned()));
    let holding = Holding::new(LINK, id, NAME.to_owned(), Copies::Elsewhere, backup);
    let is_relevant = is_live || records.iter().any(|record| !record.revoked);
    is_relevant.then(|| holding.with_host(host).with_findings(records.iter().filter_map(finding)))
}

//! Reports for the operator, from tenants and from other servers.

use super::Account;
use rhizome_activity::delivery::{Target, Task};
use rhizome_activity::{Change, Refusal, network};
use rhizome_api::social_admin::AbuseReport;
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock;
use rhizome_host::records;
use rhizome_node::Node;
use serde::{Deserialize, Serialize};

const KEY: &str = "social/reports";

/// The open reports are one record.
const REPORTS_MAX: usize = 500;

/// For one remote server or one tenant, so that neither crowds out the others.
const PER_SOURCE_MAX: usize = 20;

const POSTS_MAX: usize = 10;
const COMMENT_CHARS_MAX: usize = 1_500;

#[derive(Default, Deserialize, Serialize)]
struct Stored {
    last_id: u64,
    /// Newest first.
    reports: Vec<AbuseReport>,
}

pub(super) fn list(node: &Node) -> Result<Vec<AbuseReport>, ApiError> {
    Ok(records::read::<Stored>(node, KEY)?.unwrap_or_default().reports)
}

pub(super) fn dismiss(node: &Node, id: u64) -> Result<(), ApiError> {
    records::update(node, KEY, |old: Option<Stored>| {
        let mut stored = old.unwrap_or_default();
        let Some(index) = stored.reports.iter().position(|report| report.id == id) else {
            let error = ApiError::new(Problem::UNKNOWN_NAME, format!("there is no report {id}"));
            return Err(error.hint("rhizome admin social reports"));
        };
        stored.reports.remove(index);
        Ok((stored, ()))
    })
}

pub(super) fn send(
    account: &Account,
    actor: &str,
    posts: &[String],
    comment: &str,
    forward: bool,
) -> Result<u64, ApiError> {
    if posts.len() > POSTS_MAX {
        return Err(super::refused(&Refusal::Limit(POSTS_MAX, "posts in a report")));
    }
    if comment.chars().count() > COMMENT_CHARS_MAX {
        return Err(super::refused(&Refusal::Limit(COMMENT_CHARS_MAX, "characters in a report")));
    }
    let own = account.address.actor();
    let report = report(&own, actor, posts, comment);
    let id = add(&account.node, &report, &|reporter| reporter == own)?;
    if forward && !network::is_same_origin(actor, &own) {
        let task = Task::Flag { posts: report.posts, comment: report.comment };
        let targets = vec![Target::Actor(actor.to_owned())];
        let change = Change::Schedule { task, followers: false, targets };
        account.append(&mut |_, _| Ok(vec![change.clone()]))?;
    }
    Ok(id)
}

/// Stores a `Flag`, if it concerns the account whose inbox received it.
pub(super) fn receive(
    account: &Account,
    sender: &str,
    objects: &[String],
    comment: &str,
) -> Result<(), ApiError> {
    let own = account.address.actor();
    let posts: Vec<_> =
        objects.iter().filter(|id| id.starts_with(&format!("{own}/"))).cloned().collect();
    if posts.is_empty() && !objects.contains(&own) {
        return Ok(());
    }
    let report = report(sender, &own, &posts, comment);
    add(&account.node, &report, &|reporter| network::is_same_origin(reporter, sender)).map(drop)
}

fn report(reporter: &str, account: &str, posts: &[String], comment: &str) -> AbuseReport {
    AbuseReport {
        reporter: reporter.to_owned(),
        account: account.to_owned(),
        posts: posts.iter().take(POSTS_MAX).cloned().collect(),
        comment: comment.chars().take(COMMENT_CHARS_MAX).collect(),
        ..AbuseReport::default()
    }
}

fn add(
    node: &Node,
    new: &AbuseReport,
    is_same_source: &dyn Fn(&str) -> bool,
) -> Result<u64, ApiError> {
    records::update(node, KEY, |old: Option<Stored>| {
        let mut stored = old.unwrap_or_default();
        let numbered = |id, at_ms| AbuseReport { id, at_ms, ..new.clone() };
        let repeated = stored.reports.iter().find(|it| **it == numbered(it.id, it.at_ms));
        if let Some(id) = repeated.map(|report| report.id) {
            return Ok((stored, id));
        }
        let from_source = stored.reports.iter().filter(|it| is_same_source(&it.reporter)).count();
        if from_source >= PER_SOURCE_MAX || stored.reports.len() >= REPORTS_MAX {
            return Err(ApiError::new(Problem::TOO_LARGE, "too many reports await the operator"));
        }
        let id = stored.last_id + 1;
        stored.reports.insert(0, numbered(id, clock::now_ms()));
        Ok((Stored { last_id: id, ..stored }, id))
    })
}

//! The operator's methods.

use super::directory::{self, Listing, Stage};
use super::{Account, blocklist, delivery, outages, reports};
use rhizome_api::domain::parse_name;
use rhizome_api::social_admin::{
    DismissReportRequest, DomainBlock, DomainBlockRequest, HostedAccount, ModerationAnswer,
    SocialDomainRequest, SocialOverview, SuspensionRequest,
};
use rhizome_api::{ApiError, Problem};
use rhizome_host::{domains, require_host};
use rhizome_identity::IdentityId;
use rhizome_node::{Caller, Node};
use std::collections::BTreeMap;

/// The blocks are part of the directory, which every node reads.
const BLOCKS_MAX: usize = 10_000;
const REASON_CHARS_MAX: usize = 200;

type Answer = Result<ModerationAnswer, ApiError>;

pub(super) async fn status(caller: &Caller) -> Result<SocialOverview, ApiError> {
    let node = host(caller)?;
    let (all, marked) = (directory::latest(node)?, delivery::marked(node)?);
    let failing = outages::all(node)?;
    let folder = |tenant| node.home().identity(&IdentityId(tenant)).folder_name();
    let account = |listing: &Listing| HostedAccount {
        handle: listing.address.handle(),
        url: listing.address.page(),
        tenant: listing.tenant.parse().map(folder).unwrap_or_default(),
        suspended: listing.suspended.clone(),
        pending: marked.contains(&listing.id)
            && !matches!(delivery::due_ms(node, listing), Ok(None)),
        failing_servers: failing.get(&listing.id).cloned().unwrap_or_default(),
    };
    let listed =
        all.accounts.values().filter(|it| it.stage == Stage::Open || it.suspended.is_some());
    let blocks =
        all.blocks.clone().into_iter().map(|(domain, reason)| DomainBlock { domain, reason });
    Ok(SocialOverview {
        domains: all.domains.iter().cloned().collect(),
        accounts: listed.map(account).collect(),
        blocks: blocks.collect(),
        reports: reports::list(node)?,
    })
}

pub(super) async fn enable(caller: &Caller, request: SocialDomainRequest) -> Answer {
    let node = host(caller)?;
    let domain = domains::choose(node, Some(&request.domain))?.unwrap_or_default();
    let name = directory::host_name(&domain);
    let mut others = node.options().advertise.iter().chain(&node.settings().admin_domain);
    if node.has_domain(&name) || others.any(|other| domains::host_of(other) == name) {
        let message = format!("cannot enable {domain}: this host already uses {name}");
        return Err(ApiError::new(Problem::EXISTS, message));
    }
    if node.options().browsers.is_none() {
        let message = format!("cannot enable {domain}: this host has no HTTPS listener");
        return Err(ApiError::new(Problem::PRECONDITION, message).hint("set `browsers`"));
    }
    domains::want_certificate(node, &name, "social")?;
    directory::update(node, |all| Ok(changed(all.domains.insert(domain.clone()))))
}

pub(super) async fn disable(caller: &Caller, request: SocialDomainRequest) -> Answer {
    let (node, domain) = (host(caller)?, parse_name(&request.domain)?);
    let was_enabled = directory::update(node, |all| Ok(all.domains.remove(&domain)))?;
    if was_enabled {
        domains::drop_certificate(node, &directory::host_name(&domain))?;
    }
    Ok(changed(was_enabled))
}

pub(super) async fn block(caller: &Caller, request: DomainBlockRequest) -> Answer {
    let (node, (blocks, skipped)) = (host(caller)?, named(&request)?);
    let own: Vec<_> = node.domains().iter().map(|domain| format!(".social.{domain}")).collect();
    if let Some(name) =
        blocks.keys().find(|it| own.iter().any(|own| own.ends_with(&format!(".{it}"))))
    {
        let message = format!("cannot block {name}: it includes this host's own accounts");
        return Err(ApiError::new(Problem::INVALID, message));
    }
    directory::update(node, |all| {
        let before = all.blocks.len();
        for (domain, comment) in &blocks {
            all.blocks.insert(domain.clone(), shorten(request.reason.as_ref().unwrap_or(comment)));
        }
        if all.blocks.len() > BLOCKS_MAX {
            let message = format!("a host can block at most {BLOCKS_MAX} domains");
            return Err(ApiError::new(Problem::TOO_LARGE, message));
        }
        Ok(ModerationAnswer { changed: (all.blocks.len() - before) as u32, skipped })
    })
}

pub(super) async fn unblock(caller: &Caller, request: DomainBlockRequest) -> Answer {
    let (blocks, skipped) = named(&request)?;
    directory::update(host(caller)?, |all| {
        let changed = blocks.keys().filter_map(|domain| all.blocks.remove(domain)).count() as u32;
        Ok(ModerationAnswer { changed, skipped })
    })
}

pub(super) async fn suspend(caller: &Caller, request: SuspensionRequest) -> Answer {
    let reason = shorten(&request.reason.unwrap_or_default());
    set_suspension(host(caller)?, &request.handle, Some(&reason))
}

pub(super) async fn resume(caller: &Caller, request: SuspensionRequest) -> Answer {
    set_suspension(host(caller)?, &request.handle, None)
}

pub(super) async fn dismiss(caller: &Caller, request: DismissReportRequest) -> Answer {
    reports::dismiss(host(caller)?, request.id).map(|()| changed(true))
}

fn set_suspension(node: &Node, handle: &str, reason: Option<&str>) -> Answer {
    let handle = handle.trim_start_matches('@').to_ascii_lowercase();
    let old = directory::update(node, |all| {
        let Some(listing) = all.accounts.get_mut(&handle) else {
            let error =
                ApiError::new(Problem::UNKNOWN_NAME, format!("there is no account {handle}"));
            return Err(error.hint("rhizome admin social status"));
        };
        Ok(std::mem::replace(&mut listing.suspended, reason.map(str::to_owned)))
    })?;
    Account::active(node, &handle)?.iter().for_each(delivery::schedule);
    Ok(changed(old.as_deref() != reason))
}

fn named(request: &DomainBlockRequest) -> Result<(BTreeMap<String, String>, u32), ApiError> {
    let (mut blocks, skipped) = blocklist::parse(request.csv.as_deref().unwrap_or_default());
    for domain in &request.domains {
        blocks.entry(parse_name(domain)?).or_default();
    }
    if blocks.is_empty() {
        return Err(ApiError::new(
            Problem::INVALID,
            "the list names no domain to block or unblock",
        ));
    }
    Ok((blocks, skipped))
}

fn shorten(reason: &str) -> String {
    reason.trim().chars().take(REASON_CHARS_MAX).collect()
}

fn changed(has_changed: bool) -> ModerationAnswer {
    ModerationAnswer { changed: has_changed.into(), skipped: 0 }
}

fn host(caller: &Caller) -> Result<&Node, ApiError> {
    require_host(caller.node())?;
    Ok(caller.node())
}

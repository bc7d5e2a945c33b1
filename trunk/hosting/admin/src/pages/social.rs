//! Fediverse accounts, reports and domain blocks.

use super::Section;
use crate::page::{Done, Page, Pager, View, unknown_action};
use askama::Template;
use rhizome_api::format::counted;
use rhizome_api::social_admin::{
    DismissReportRequest, DomainBlockRequest, SocialDomainRequest, SocialOverview,
    SuspensionRequest,
};
use rhizome_api::{
    AdminSocialBlock, AdminSocialDisable, AdminSocialDismiss, AdminSocialEnable, AdminSocialResume,
    AdminSocialStatus, AdminSocialSuspend, AdminSocialUnblock, ApiError, Empty,
};

pub(super) const SECTION: Section = Section {
    path: "/social",
    title: "Fediverse",
    icon: "M4 5h16v11H9l-5 4z",
    show: |page| Box::pin(show(page)),
    submit: Some(|page| Box::pin(submit(page))),
};

/// The failing servers in an account's row.
const FAILURES_SHOWN: usize = 5;

#[derive(Template)]
#[template(path = "social.html")]
struct Social<'a> {
    page: &'a Page,
    rows: Vec<Row>,
    pager: Pager,
}

struct Row {
    /// What the action applies to.
    name: String,
    title: String,
    details: Vec<String>,
    state: &'static str,
    tone: &'static str,
    /// The button's label and value.
    action: &'static str,
}

async fn show(page: &Page) -> Result<View, ApiError> {
    let SocialOverview { domains, accounts, blocks, reports } =
        page.call::<AdminSocialStatus>(Empty {}).await?;
    let row = |name: String, details: Vec<String>, [state, tone, action]: [&'static str; 3]| Row {
        title: name.clone(),
        name,
        details,
        state,
        tone,
        action,
    };
    let reports = reports.into_iter().map(|report| {
        let source = format!("From {}, {}", report.reporter, page.time(&report.at_ms));
        let details = [vec![report.comment, source], report.posts].concat();
        Row {
            title: report.account,
            ..row(report.id.to_string(), details, ["Reported", "warn", "Dismiss"])
        }
    });
    let domains = page.node.domains().into_iter().map(|name| match domains.contains(&name) {
        true => row(name, Vec::new(), ["Accounts on", "good", "Disable"]),
        false => row(name, Vec::new(), ["Accounts off", "plain", "Enable"]),
    });
    let accounts = accounts.into_iter().map(|account| match account.suspended {
        Some(reason) => row(account.handle, vec![reason], ["Suspended", "bad", "Resume"]),
        None if !account.failing_servers.is_empty() => {
            let (all, mut details) = (account.failing_servers, vec![account.url]);
            details.extend(all.iter().take(FAILURES_SHOWN).map(|it| {
                let since = page.time(&it.since_ms);
                format!(
                    "{}: {}; {} waiting; first failed {since}",
                    it.server, it.reason, it.waiting
                )
            }));
            let rest = all.len().saturating_sub(FAILURES_SHOWN);
            details.extend((rest > 0).then(|| format!("{rest} more servers")));
            row(account.handle, details, ["Deliveries fail", "warn", "Suspend"])
        }
        None => row(account.handle, vec![account.url], ["Active", "good", "Suspend"]),
    });
    let blocks =
        blocks.into_iter().map(|it| row(it.domain, vec![it.reason], ["Blocked", "bad", "Unblock"]));
    let mut rows: Vec<_> = reports.chain(domains).chain(accounts).chain(blocks).collect();
    rows.retain(|row| page.matches(&[&row.title, row.state]));
    let pager = page.paginate(&mut rows);
    Ok(View::of(&Social { page, rows, pager }))
}

async fn submit(page: &Page) -> Result<Done, ApiError> {
    let name = page.form.get("name");
    let domain = SocialDomainRequest { domain: name.to_owned() };
    let account =
        SuspensionRequest { handle: name.to_owned(), reason: page.form.optional("reason") };
    let domains = page.form.optional("name").into_iter().collect();
    let list = DomainBlockRequest { domains, csv: page.form.optional("list"), reason: None };
    let verb = match page.form.get("action") {
        "Enable" => {
            page.call::<AdminSocialEnable>(domain).await?;
            return Ok(Done::new(format!("Enabled {name}. Point social.{name} at this host.")));
        }
        "Disable" => {
            page.confirm(name)?;
            page.call::<AdminSocialDisable>(domain).await.map(|_| "Disabled")
        }
        "Block" => {
            let answer = page.call::<AdminSocialBlock>(list).await?;
            let domains = counted(answer.changed.into(), "domain", "domains");
            let rows = counted(answer.skipped.into(), "row", "rows");
            return Ok(Done::new(format!("Blocked {domains} and skipped {rows}.")));
        }
        "Unblock" => page.call::<AdminSocialUnblock>(list).await.map(|_| "Unblocked"),
        "Suspend" => page.call::<AdminSocialSuspend>(account).await.map(|_| "Suspended"),
        "Resume" => page.call::<AdminSocialResume>(account).await.map(|_| "Resumed"),
        "Dismiss" => {
            let report = DismissReportRequest { id: name.parse().unwrap_or(0) };
            page.call::<AdminSocialDismiss>(report).await.map(|_| "Dismissed report")
        }
        _ => Err(unknown_action()),
    }?;
    Ok(Done::new(format!("{verb} {name}.")))
}

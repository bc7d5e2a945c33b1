//! A host's fediverse accounts, blocks and reports.

use crate::format::{clean_line, counted};
use crate::look::Look;
use crate::render::{done, social};
use crate::table::Table;
use rhizome_api::social_admin::{ModerationAnswer, SocialOverview};

const FAILURES_SHOWN: usize = 20;

pub(crate) fn status(answer: &SocialOverview, look: &Look) -> String {
    let mut text = match answer.domains.join(", ").as_str() {
        "" => "Fediverse accounts are off: rhizome admin social enable DOMAIN\n".to_owned(),
        domains => format!("Fediverse accounts are on at {domains}.\n"),
    };
    let blocks = counted(answer.blocks.len() as u64, "blocked domain", "blocked domains");
    let reports = counted(answer.reports.len() as u64, "open report", "open reports");
    text += &format!("{blocks}, {reports}.\n");
    let mut table = Table::new(&["account", "tenant", "state"]);
    for account in &answer.accounts {
        let state = match account.suspended {
            Some(_) => "suspended",
            None if !account.failing_servers.is_empty() => "deliveries fail",
            None if account.pending => "work pending",
            None => "idle",
        };
        table.row(&[&account.handle, &account.tenant, state]);
    }
    if answer.accounts.is_empty() {
        text
    } else {
        text + &table.text(look) + &failures(answer, look)
    }
}

/// The failing servers with the most waiting activities.
fn failures(answer: &SocialOverview, look: &Look) -> String {
    let accounts = answer.accounts.iter();
    let mut all: Vec<_> =
        accounts.flat_map(|of| of.failing_servers.iter().map(|it| (it, &of.handle))).collect();
    all.sort_by_key(|(failing, _)| std::cmp::Reverse(failing.waiting));
    let mut table = Table::new(&["failing server", "account", "failure"]);
    for (failing, handle) in all.iter().take(FAILURES_SHOWN) {
        table.row(&[&clean_line(&failing.server), handle, &social::failure(failing, look)]);
    }
    match all.len() {
        0 => String::new(),
        1..=FAILURES_SHOWN => format!("\n{}", table.text(look)),
        more => {
            format!("\n{}{} more; --json lists them\n", table.text(look), more - FAILURES_SHOWN)
        }
    }
}

pub(crate) fn blocks(answer: &SocialOverview, look: &Look) -> String {
    let mut table = Table::new(&["domain", "reason"]);
    for block in &answer.blocks {
        table.row(&[&block.domain, &block.reason]);
    }
    if answer.blocks.is_empty() { "No domains are blocked.\n".to_owned() } else { table.text(look) }
}

pub(crate) fn reports(answer: &SocialOverview, look: &Look) -> String {
    let mut text = String::new();
    for report in &answer.reports {
        text += &format!("Report {}, {}\n", report.id, look.when(report.at_ms));
        let fields =
            [("About", &report.account), ("From", &report.reporter), ("Comment", &report.comment)];
        for (label, value) in fields.into_iter().chain(report.posts.iter().map(|it| ("Post", it))) {
            text += &format!("  {label:<8} {}\n", clean_line(value));
        }
    }
    if text.is_empty() { "No open reports.\n".to_owned() } else { text }
}

pub(crate) fn changed_blocks(verb: &'static str) -> impl Fn(&ModerationAnswer, &Look) -> String {
    move |answer, look| {
        let mut text = format!("{verb} {}.", counted(answer.changed.into(), "domain", "domains"));
        if answer.skipped > 0 {
            let rows = counted(answer.skipped.into(), "row", "rows");
            text += &format!(" Skipped {rows} with an invalid name or a lower severity.");
        }
        done(&text, look)
    }
}

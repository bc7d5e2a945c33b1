//! The Fediverse account.

use crate::format::{clean_line, count, counted};
use crate::look::Look;
use crate::render::done;
use rhizome_api::import::Item;
use rhizome_api::social::{
    FailingServer, SocialAccount, SocialCode, SocialImported, SocialMoved, SocialSaved,
    SocialSignedOut,
};

const ITEMS_SHOWN: usize = 10;

/// The account and its sync state.
pub(crate) fn account(account: &SocialAccount, look: &Look) -> String {
    let posts = counted(account.posts, "post", "posts");
    if !account.enabled {
        return format!("{} is disabled. Your pod keeps {posts}.\n", clean_line(&account.handle));
    }
    let followers = counted(account.followers, "follower", "followers");
    let here = counted(account.only_here, "change", "changes");
    let sync = match (&account.host_error, account.only_here, account.only_on_host) {
        (Some(error), ..) => format!("{here} to upload; {error}"),
        (None, 0, 0) if account.unkept_messages > 0 => "incomplete".to_owned(),
        (None, 0, 0) if !account.failing_servers.is_empty() => {
            "up to date with the host, but deliveries fail".to_owned()
        }
        (None, 0, 0) => "up to date".to_owned(),
        (None, _, there) => format!("{here} to upload, {} only on the host", count(there)),
    };
    let mut text = field("Account", &account.handle)
        + &field("Page", &account.url)
        + &field(
            "In the pod",
            &format!("{posts}, {followers}, {} followed", count(account.follows)),
        )
        + &field("Sync", &sync)
        + &items("Not synced", &account.refused);
    if account.held_deletions > 0 {
        text += &field("Held", &format!("the deletion of {} posts", count(account.held_deletions)));
        text += &field("", "rhizome social sync --confirm-deletions, or --undo-deletions");
    }
    if account.unkept_messages > 0 {
        let messages = counted(account.unkept_messages, "message", "messages");
        text +=
            &field("Not kept", &format!("{messages}, over the quota or the limit for strangers"));
        text += &field("", "delete documents in `received`; the host drops messages after 30 days");
    }
    text.extend(account.moved_to.as_ref().map(|target| field("Moved to", target)));
    let failing = account.failing_servers.iter();
    text + &lines("Failing", failing.map(|it| format!("{}: {}", it.server, failure(it, look))))
}

/// What is wrong with a server, and what the host does about it.
pub(crate) fn failure(server: &FailingServer, look: &Look) -> String {
    let next = match server.waiting {
        0 if server.gone => "nothing more is sent".to_owned(),
        0 => "not retried".to_owned(),
        waiting => counted(waiting, "activity waits", "activities wait"),
    };
    format!("{}; {next}; first failed {}", clean_line(&server.reason), look.when(server.since_ms))
}

/// The result of `social move`.
pub(crate) fn moved(answer: &SocialMoved, look: &Look) -> String {
    let summary = match (&answer.account.moved_to, answer.waiting) {
        (None, _) => done("The account redirects to no other.", look),
        (Some(target), 0) => {
            done(&format!("Asked your followers to follow {}", clean_line(target)), look)
        }
        (Some(_), waiting) => {
            let followers = counted(waiting, "follower has", "followers have");
            format!("Moved, but {followers} not been reached. The host tries for a week.\n")
        }
    };
    summary + &account(&answer.account, look)
}

/// The result of `social post`. Only public and unlisted posts have a page.
pub(crate) fn posted(visibility: &str, post: &SocialSaved, look: &Look) -> String {
    match (visibility, &post.pending) {
        ("followers", None) => done(&format!("Posted {} to your followers.", post.path), look),
        ("direct", None) => done(&format!("Posted {} to the mentioned accounts.", post.path), look),
        _ => saved("Posted", post, look),
    }
}

/// A post or relation.
pub(crate) fn saved(verb: &str, saved: &SocialSaved, look: &Look) -> String {
    match saved.pending.as_deref().map(clean_line) {
        None => done(&format!("{verb} {}", clean_line(&saved.url)), look),
        Some(reason) => format!(
            "Saved {} in your pod, but not published yet: {reason}.\nThe pod keeps trying.\n",
            saved.path
        ),
    }
}

/// The result of `social login`.
pub(crate) fn code(code: &SocialCode, _: &Look) -> String {
    field("Server", &code.server)
        + &field("Code", code.code.expose())
        + "Enter the server in your app, then the code. It works once, for ten minutes.\n"
}

/// The result of `social logout`.
pub(crate) fn signed_out(answer: &SocialSignedOut, look: &Look) -> String {
    match answer.apps.is_empty() {
        true => "No app was signed in.\n".to_owned(),
        false => done(&format!("Signed out {}.", clean_line(&answer.apps.join(", "))), look),
    }
}

/// The result of `social import`.
pub(crate) fn imported(answer: &SocialImported, dry_run: bool) -> String {
    let what = match (answer.posts, answer.accounts.len() as u64) {
        (0, 0) => "nothing new".to_owned(),
        (posts, 0) => counted(posts, "post", "posts") + ", without notifying followers",
        (_, accounts) => counted(accounts, "address", "addresses"),
    };
    let mut text = format!("{} {what}.\n", if dry_run { "Would import" } else { "Imported" });
    if answer.existing > 0 {
        text += &field("Unchanged", &counted(answer.existing, "post", "posts"));
    }
    text.extend(answer.pending.as_ref().map(|reason| field("Not synced", reason)));
    text + &items("Skipped", &answer.skipped)
}

fn items(label: &str, items: &[Item]) -> String {
    lines(label, items.iter().map(|it| format!("{}: {}", it.path, it.reason)))
}

fn lines(label: &str, all: impl ExactSizeIterator<Item = String>) -> String {
    let (rest, shown) = (all.len().saturating_sub(ITEMS_SHOWN), all.take(ITEMS_SHOWN));
    let more = (rest > 0).then(|| format!("{rest} more; --json lists them"));
    shown.chain(more).map(|line| field(label, &line)).collect()
}

fn field(label: &str, value: &str) -> String {
    format!("{label:<12}{}\n", clean_line(value))
}

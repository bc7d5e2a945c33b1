//! The script-free web pages of profiles, public posts and hashtags.

use crate::local::Local;
use crate::params::Params;
use crate::reply::{Failure, Reply};
use askama::Template;
use axum::extract::{self, Path};
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use rhizome_activity::{Actor, Kind, PollOption, State, Status, Viewer};
use rhizome_activity::{hashtag, html, may_see, time};
use rhizome_home::clock;
use rhizome_node::Node;
use rhizome_social::host::{self, Account};
use std::sync::Arc;

const PAGE_POSTS: usize = 20;

/// `form-action` would block the redirect to an app, and an opener policy its sign-in popup.
const HEADERS: [(&str, &str); 5] = [
    ("content-type", "text/html; charset=utf-8"),
    (
        "content-security-policy",
        "default-src 'none'; style-src 'self'; img-src 'self'; base-uri 'none'; \
         frame-ancestors 'none'",
    ),
    ("cache-control", "no-store"),
    ("referrer-policy", "no-referrer"),
    ("x-content-type-options", "nosniff"),
];

#[derive(Template)]
#[template(path = "notice.html")]
pub(crate) struct Notice<'a> {
    pub(crate) title: &'a str,
    pub(crate) code: &'a str,
}

#[derive(Template)]
#[template(path = "account.html")]
struct AccountPage<'a> {
    state: &'a State,
    actor: Actor,
    /// The ActivityPub id of what the page shows.
    uri: String,
    is_profile: bool,
    cards: Vec<Card<'a>>,
    older: Option<u64>,
}

#[derive(Template)]
#[template(path = "tag.html")]
struct TagPage<'a> {
    name: &'a str,
    cards: Vec<Card<'a>>,
    older: Option<u64>,
}

struct Card<'a> {
    state: &'a State,
    status: Status<'a>,
    time: String,
    options: Vec<PollOption>,
    voters: u64,
    shows_totals: bool,
}

impl AccountPage<'_> {
    fn name(&self) -> &str {
        let chosen = &self.actor.profile.display_name;
        if chosen.is_empty() { &self.state.address.name } else { chosen }
    }

    fn follows(&self) -> usize {
        self.state.count(Kind::Follow)
    }
}

impl<'a> Card<'a> {
    fn public(state: &'a State, id: u64) -> Option<Self> {
        let status = state.status_by_id(id).filter(|it| may_see(state, it, Viewer::Anonymous))?;
        let (poll, time) =
            (state.poll(&status).unwrap_or_default(), time::format(status.post.created_ms));
        let shows_totals = poll.shows_totals(clock::now_ms());
        Some(Self { state, status, time, options: poll.options, voters: poll.voters, shows_totals })
    }

    fn content(&self) -> String {
        html::content(&self.status, &self.state.address.origin).into_owned()
    }

    fn date(&self) -> String {
        format!("{:.16} UTC", self.time.replace('T', " "))
    }

    fn parent(&self) -> Option<&str> {
        self.status.post.in_reply_to.as_deref().filter(|url| url.starts_with("https://"))
    }

    fn warning(&self) -> Option<&str> {
        let post = self.status.post;
        let written = Some(post.summary.as_str()).filter(|it| !it.is_empty());
        written.or(post.sensitive.then_some("Sensitive content"))
    }
}

pub(crate) async fn profile(
    extract::State(node): extract::State<Node>,
    Path(name): Path<String>,
    parts: Parts,
) -> Response {
    if host::wants_activity(&parts.headers) {
        return host::serve_page_object(node, name, None, parts).await;
    }
    or_notice(load(&node, &parts, &name).map(|state| {
        let state = &*state;
        let before = Params::from_query(&parts).number("max_id").unwrap_or(u64::MAX);
        let ids = state.own.range(..before).rev();
        let mut all = ids.filter_map(|(id, _)| Card::public(state, *id));
        let cards: Vec<_> = all.by_ref().take(PAGE_POSTS).collect();
        let older = all.next().and(cards.last()).map(|card| card.status.id);
        let (actor, uri) = (state.own_actor(), state.address.actor());
        render(StatusCode::OK, &AccountPage { state, actor, uri, is_profile: true, cards, older })
    }))
}

pub(crate) async fn post(
    extract::State(node): extract::State<Node>,
    Path((name, id)): Path<(String, String)>,
    parts: Parts,
) -> Response {
    if let Some(id) = id.parse().ok().filter(|_| host::wants_activity(&parts.headers)) {
        return host::serve_page_object(node, name, Some(id), parts).await;
    }
    or_notice(load(&node, &parts, &name).and_then(|state| {
        let state = &*state;
        let card = id.parse().ok().and_then(|id| Card::public(state, id));
        let card = card.ok_or_else(Failure::not_found)?;
        let (actor, uri, cards) = (state.own_actor(), card.status.uri.clone(), vec![card]);
        let page = AccountPage { state, actor, uri, is_profile: false, cards, older: None };
        Ok(render(StatusCode::OK, &page))
    }))
}

pub(crate) async fn tag(
    extract::State(node): extract::State<Node>,
    Path(name): Path<String>,
    parts: Parts,
) -> Response {
    or_notice(tag_page(&node, &parts, &hashtag::fold(&name)).await)
}

/// The domain's public posts with a hashtag.
async fn tag_page(node: &Node, parts: &Parts, name: &str) -> Reply {
    hashtag::name_at(name).filter(|it| *it == name).ok_or_else(Failure::not_found)?;
    let local = Local::of(node, &crate::domain(node, &parts.headers)?).await?;
    let before = Params::from_query(parts).number("max_id").unwrap_or(u64::MAX);
    let posts = local.posts(|_, post| post.id < before && post.tags.iter().any(|it| it == name));
    let newest = posts.iter().rev().take(PAGE_POSTS);
    let older = posts.keys().nth_back(PAGE_POSTS - 1).filter(|_| posts.len() > PAGE_POSTS).copied();
    let states: Vec<_> = newest.filter_map(|(id, by)| Some((*id, local.state(by)?))).collect();
    let cards = states.iter().filter_map(|(id, state)| Card::public(state, *id)).collect();
    local.finish(render(StatusCode::OK, &TagPage { name, cards, older }))
}

pub(crate) async fn style() -> Response {
    let headers = [("content-type", "text/css"), ("cache-control", "max-age=3600")];
    (headers, include_str!("../templates/social.css")).into_response()
}

fn load(node: &Node, parts: &Parts, name: &str) -> Result<Arc<State>, Failure> {
    let account = Account::find(node, &crate::domain(node, &parts.headers)?, name)?;
    Ok(account.ok_or_else(Failure::not_found)?.state()?)
}

pub(crate) fn render(status: StatusCode, page: &impl Template) -> Response {
    (status, HEADERS, page.render().expect("the templates cannot fail")).into_response()
}

/// Shows a failure as a page.
pub(crate) fn or_notice(reply: Reply) -> Response {
    reply.unwrap_or_else(|it| render(it.status, &Notice { title: &it.message, code: "" }))
}

//! Performs the requests of a [`Walk`] concurrently, and commits their posts in batches.

use super::{Permits, logged};
use crate::host::Account;
use crate::host::fetch::{self, Served};
use crate::host::outbound::{Client, Failure};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use rhizome_activity::limits::THREAD_REQUESTS_MAX;
use rhizome_activity::parse::{self, Incoming};
use rhizome_activity::thread::{Request, Walk};
use rhizome_activity::{Actor, Change, Note, State, inbox};
use rhizome_api::ApiError;
use rhizome_home::blocking::lock;
use rhizome_home::clock;
use serde_json::Value;
use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::OnceCell;
use tokio::time::{Instant, sleep_until, timeout_at};

/// The time for one thread, with the wait for its permit.
const DURATION_MAX: Duration = Duration::from_secs(60);

/// One slow server does not stop the others' replies.
const CONCURRENT_MAX: usize = 4;

/// Each commit is a write to the host's records.
const COMMIT_INTERVAL: Duration = Duration::from_secs(1);

/// The result of one author's fetch, which concurrent posts share.
type Author = Arc<OnceCell<Result<Actor, Failure>>>;

struct Fetcher<'a> {
    account: &'a Account,
    client: Client,
    authors: Mutex<HashMap<String, Author>>,
}

enum Response {
    Page(Value),
    Post(Value, Box<(Actor, Incoming)>),
    Gone,
}

/// The results since the last commit.
#[derive(Default)]
struct Batch {
    posts: Vec<(Actor, Note)>,
    gone: Vec<String>,
}

pub(super) async fn run(account: &Account, client: Client, uri: &str) -> Result<(), ApiError> {
    let deadline = Instant::now() + DURATION_MAX;
    let Ok(_permit) = timeout_at(deadline, account.loaded.refreshes.threads.acquire()).await else {
        return Ok(());
    };
    let client = client.with_budget(THREAD_REQUESTS_MAX);
    let fetcher = Fetcher { account, client, authors: Mutex::default() };
    let mut walk = Walk::new(&account.loaded.log.cached(), uri);
    let (mut running, mut batch) = (FuturesUnordered::new(), Batch::default());
    let mut commit_at = Instant::now() + COMMIT_INTERVAL;
    while Instant::now() < deadline {
        while running.len() < CONCURRENT_MAX
            && let Some(request) = walk.next_request()
        {
            running.push(fetcher.perform(request));
        }
        tokio::select! {
            next = running.next() => match next {
                Some((request, Some(response))) => {
                    batch.add(&mut walk, &account.loaded.log.cached(), &request, response);
                }
                Some(_) => {}
                None => break,
            },
            () = sleep_until(commit_at) => {
                std::mem::take(&mut batch).commit(account)?;
                commit_at = Instant::now() + COMMIT_INTERVAL;
            }
        }
    }
    drop(running);
    batch.commit(account)
}

impl Fetcher<'_> {
    async fn perform(&self, request: Request) -> (Request, Option<Response>) {
        let _permits = self.account.node.state::<Permits>().0.acquire(request.url()).await;
        let response = logged(self.fetch(&request).await, request.url());
        (request, response)
    }

    async fn fetch(&self, request: &Request) -> Result<Response, Failure> {
        if request.is_page() {
            return fetch::page(&self.client, request.url()).await.map(Response::Page);
        }
        let object = match request.embedded() {
            Some(object) => object.clone(),
            None => match fetch::served(&self.client, request.url()).await? {
                Served::Gone => return Ok(Response::Gone),
                served => served.object()?,
            },
        };
        let id = parse::author(&object).ok_or_else(fetch::not_a_post)?;
        let cell = Arc::clone(lock(&self.authors).entry(id.to_owned()).or_default());
        let author = cell.get_or_init(|| fetch::known_actor(self.account, &self.client, id)).await;
        let author = author.clone()?;
        let incoming =
            parse::note(&object, &author, clock::now_ms()).ok_or_else(fetch::not_a_post)?;
        Ok(Response::Post(object, Box::new((author, incoming))))
    }
}

impl Batch {
    fn add(&mut self, walk: &mut Walk, state: &State, request: &Request, response: Response) {
        match response {
            Response::Page(page) => walk.page(state, request, &page),
            Response::Post(object, post) => {
                let (author, incoming) = *post;
                if walk.post(state, request, &object, &incoming) {
                    self.posts.push((author, incoming.note));
                }
            }
            Response::Gone => self.gone.push(request.url().to_owned()),
        }
    }

    fn commit(self, account: &Account) -> Result<(), ApiError> {
        if self.posts.is_empty() && self.gone.is_empty() {
            return Ok(());
        }
        account.append(&mut |state, now_ms| {
            let mut changes: Vec<Change> = Vec::new();
            let stored = self
                .posts
                .iter()
                .flat_map(|(author, note)| inbox::refreshed(state, author, note, now_ms));
            for change in
                stored.chain(self.gone.iter().flat_map(|it| inbox::gone(state, it, now_ms)))
            {
                // Each post's plan caches its author.
                if !changes.contains(&change) {
                    changes.push(change);
                }
            }
            Ok(changes)
        })
    }
}

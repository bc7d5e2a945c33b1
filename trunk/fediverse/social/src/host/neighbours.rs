//! An index of the public posts of a domain's accounts, so that a page of the local timeline loads
//! only the accounts that it shows. It holds no content: callers read that from the current state.

use super::directory::{self, Listing, Stage};
use super::{Account, cache, store};
use rhizome_activity::{Address, State, Visibility, hashtag};
use rhizome_api::ApiError;
use rhizome_home::blocking::block_in_place;
use rhizome_node::Node;
use rhizome_records::Version;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::Mutex;

/// The newest public posts of each account that are indexed.
const POSTS_MAX: usize = 400;

/// The hashtags of each account that are indexed, with [`TAG_OVERHEAD_BYTES`] for each.
const TAG_BYTES_MAX: usize = 64 << 10;
const TAG_OVERHEAD_BYTES: usize = 32;

/// How long a post that another node stored can go unnoticed.
const CACHED_FOR: Duration = Duration::from_secs(60);

/// An account of this host.
#[derive(Debug)]
pub struct Neighbour {
    /// Its URLs.
    pub address: Address,
    /// Plain text.
    pub display_name: String,
    /// Whether it allows directories, or has public posts, which name it anyway.
    pub is_listed: bool,
    /// Newest first.
    pub posts: Vec<PublicPost>,
}

/// What timelines select a public post by.
#[derive(Debug)]
pub struct PublicPost {
    /// Its id in its account.
    pub id: u64,
    /// Whether it has pictures.
    pub has_media: bool,
    /// Whether it answers another account.
    pub is_reply: bool,
    /// Folded with [`hashtag::fold`].
    pub tags: Vec<String>,
}

/// By account id. Requests wait for one update instead of each loading the accounts.
#[derive(Default)]
pub(super) struct Index(Mutex<BTreeMap<String, Indexed>>);

struct Indexed {
    checked_at: Instant,
    head: Option<Version>,
    revision: u64,
    neighbour: Arc<Neighbour>,
}

/// The accounts that are served on a domain.
///
/// # Errors
///
/// Fails if the records of one of them cannot be read.
pub async fn neighbours(node: &Node, domain: &str) -> Result<Vec<Arc<Neighbour>>, ApiError> {
    let mut index = node.state::<Index>().0.lock().await;
    block_in_place(|| {
        let all = directory::recent(node)?;
        let served = all.accounts.values().filter(|it| it.stage == Stage::Open);
        let served: BTreeMap<_, _> =
            served.filter(|it| it.suspended.is_none()).map(|it| (&it.id, it)).collect();
        index.retain(|id, _| served.contains_key(id));
        let mut found = Vec::new();
        for listing in served.values().filter(|it| it.address.domain == domain) {
            let current = update(node, listing, index.remove(&listing.id))?;
            found.push(Arc::clone(&current.neighbour));
            index.insert(listing.id.clone(), current);
        }
        Ok(found)
    })
}

fn update(node: &Node, listing: &Listing, old: Option<Indexed>) -> Result<Indexed, ApiError> {
    let loaded = cache::peek(node, &listing.id).map_or(0, |it| it.log.cached().revision);
    let old = match old.filter(|old| old.revision >= loaded) {
        Some(old) if old.checked_at.elapsed() < CACHED_FOR => return Ok(old),
        old => old,
    };
    let (checked_at, key) = (Instant::now(), cache::prefix(&listing.id) + "head");
    let head = store::get(&**node.records(), &key)?.map(|record| record.version);
    if let Some(old) = old.filter(|old| old.head == head) {
        return Ok(Indexed { checked_at, ..old });
    }
    let state = Account::listed(node, listing)?.state()?;
    Ok(Indexed { checked_at, head, revision: state.revision, neighbour: Arc::new(summary(&state)) })
}

fn summary(state: &State) -> Neighbour {
    let all = state.own.keys().rev().filter_map(|id| Some((*id, state.post(*id)?)));
    let public = all.filter(|(_, post)| post.visibility == Visibility::Public).take(POSTS_MAX);
    let (mut posts, mut tag_bytes) = (Vec::new(), 0);
    for (id, post) in public {
        let mut tags: Vec<_> = hashtag::of(post).iter().map(|it| hashtag::fold(it)).collect();
        tag_bytes += tags.iter().map(|it| it.len() + TAG_OVERHEAD_BYTES).sum::<usize>();
        if tag_bytes > TAG_BYTES_MAX {
            tags = Vec::new();
        }
        let is_reply = post.in_reply_to.as_ref().is_some_and(|it| state.own_post_id(it).is_none());
        posts.push(PublicPost { id, has_media: !post.media.is_empty(), is_reply, tags });
    }
    let profile = state.profile();
    Neighbour {
        address: state.address.clone(),
        display_name: profile.display_name,
        is_listed: profile.discoverable || !posts.is_empty(),
        posts,
    }
}

//! The public posts of a domain's accounts, for the duration of one request.

use crate::reply::Failure;
use rhizome_activity::State;
use rhizome_api::ApiError;
use rhizome_home::clock;
use rhizome_node::Node;
use rhizome_social::host::{self, Account, Neighbour, PublicPost};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A device's clock may be this far ahead. A later post would stay on top of every timeline.
const AHEAD_MS_MAX: u64 = 10 * rhizome_activity::time::MINUTE_MS;

/// Loads each account when it is first needed.
pub(crate) struct Local {
    node: Node,
    neighbours: Vec<Arc<Neighbour>>,
    states: RefCell<BTreeMap<String, Option<Arc<State>>>>,
    error: RefCell<Option<ApiError>>,
}

impl Local {
    pub(crate) async fn of(node: &Node, domain: &str) -> Result<Self, Failure> {
        let (neighbours, (states, error)) = (host::neighbours(node, domain).await?, <_>::default());
        Ok(Self { node: node.clone(), neighbours, states, error })
    }

    pub(crate) fn neighbours(&self) -> impl Iterator<Item = &Neighbour> {
        self.neighbours.iter().map(|it| &**it)
    }

    /// The authors of the selected posts, by post id. An id that two accounts use is left out,
    /// because an app's like or reply could reach the wrong one.
    pub(crate) fn posts(
        &self,
        select: impl Fn(&Neighbour, &PublicPost) -> bool,
    ) -> BTreeMap<u64, &Neighbour> {
        let latest_ms = clock::now_ms() + AHEAD_MS_MAX;
        let (mut found, mut seen) = (BTreeMap::new(), BTreeSet::new());
        for author in self.neighbours() {
            for post in author.posts.iter().filter(|it| it.id >> 16 <= latest_ms) {
                if !seen.insert(post.id) {
                    found.remove(&post.id);
                } else if select(author, post) {
                    found.insert(post.id, author);
                }
            }
        }
        found
    }

    /// An account's current state. `None` if it is no longer served, or if [`Local::finish`] will
    /// report an error.
    pub(crate) fn state(&self, of: &Neighbour) -> Option<Arc<State>> {
        let load = || {
            let account = Account::find(&self.node, &of.address.domain, &of.address.name);
            let state = account.and_then(|found| found.map(|it| it.state()).transpose());
            state.map_err(|error| self.error.replace(Some(error))).ok()?
        };
        let mut states = self.states.borrow_mut();
        states.entry(of.address.name.clone()).or_insert_with(load).clone()
    }

    /// Returns `result`, unless it is incomplete because an account could not be read.
    pub(crate) fn finish<T>(&self, result: T) -> Result<T, Failure> {
        self.error.take().map_or(Ok(result), |error| Err(error.into()))
    }
}

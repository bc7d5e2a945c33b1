//! The addressing of an own post, which its `Create`, `Update` and `Delete` share.

use super::PUBLIC;
use crate::delivery::Target;
use crate::{Address, Post, Visibility};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// A post's `to`, `cc` and `audience`.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Audience {
    pub(super) to: Vec<String>,
    pub(super) cc: Vec<String>,
    pub(super) group: Option<String>,
}

impl Audience {
    pub(crate) fn of(address: &Address, post: &Post) -> Self {
        let (public, followers) = (PUBLIC.to_owned(), format!("{}/followers", address.actor()));
        let group = post.group.iter().filter(|group| !post.is_mentioning(group));
        let named = post.mentions.iter().map(|mention| &mention.actor).chain(group).cloned();
        let (to, cc) = match post.visibility {
            Visibility::Public => (vec![public], named.chain([followers]).collect()),
            Visibility::Unlisted => (vec![followers], named.chain([public]).collect()),
            Visibility::Followers => (vec![followers], named.collect()),
            Visibility::Direct => (named.collect(), Vec::new()),
        };
        Self { to, cc, group: post.group.clone() }
    }

    /// Gives an activity this audience. An account that has left it does not learn who remains.
    pub(super) fn address(&self, mut activity: Value, target: &Target) -> Value {
        let is_listed = |id: &str| self.to.iter().chain(&self.cc).any(|it| it == id);
        if matches!(target, Target::Inbox(_)) || is_listed(PUBLIC) || is_listed(target.url()) {
            (activity["to"], activity["cc"]) = (json!(self.to), json!(self.cc));
            activity["audience"] = json!(self.group);
        }
        activity
    }
}

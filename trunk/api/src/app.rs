//! Apps that are let in: web pages and programs that show a token.

use rhizome_schema::CollectionPath;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Secret;

/// The documents of its own that an app may use. Both lists empty: all of them.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Access {
    /// Collections that it reads, with what lies below their documents.
    #[serde(default)]
    pub read: Vec<String>,
    /// Collections that it reads and writes, with what lies below their documents.
    #[serde(default)]
    pub write: Vec<String>,
}

impl Access {
    /// Whether it covers everything, collections included that nobody has named yet.
    #[must_use]
    pub fn is_all(&self) -> bool {
        self.read.is_empty() && self.write.is_empty()
    }

    /// Whether a collection may be read, or written.
    #[must_use]
    pub fn allows(&self, collection: &CollectionPath, writing: bool) -> bool {
        let path = collection.as_str();
        let covers = |granted: &String| {
            let below = path.strip_prefix(granted.as_str());
            below.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        let reads = || !writing && self.read.iter().any(covers);
        self.is_all() || self.write.iter().any(covers) || reads()
    }
}

/// Lets an app in.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct GrantRequest {
    /// Its name, such as `org.example.todo`: whose documents it uses.
    pub app: String,
    /// The web page that may ask, as browsers name it: `http://localhost:5173`. Without it the app
    /// is a program, and no web page may use its token.
    #[serde(default)]
    pub origin: Option<String>,
    /// What it may use; these fields stand beside the others.
    #[serde(flatten)]
    pub access: Access,
    /// After how many days that ends; never if not given.
    #[serde(default)]
    pub days: Option<u32>,
}

/// It is let in.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct GrantAnswer {
    /// What was granted.
    pub grant: Grant,
    /// What the app shows with each request. It is told once, and kept nowhere here.
    pub token: Secret,
    /// Where the app asks.
    pub address: String,
}

/// Waits for an app that asks to be let in.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ConnectRequest {
    /// What the app shows, which nobody else can have asked with; any app if not given.
    #[serde(default)]
    pub code: Option<String>,
}

/// Apps that ask to be let in, from a page or program of theirs.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ConnectAnswer {
    /// Those that wait for the person, the first to ask first.
    pub apps: Vec<Asking>,
}

/// An app that asks to be let in.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Asking {
    /// Its name, as it says itself.
    pub app: String,
    /// The web page that asks, as the browser says; a program if there is none.
    #[serde(default)]
    pub origin: Option<String>,
    /// What it would like to use; these fields stand beside the others.
    #[serde(flatten)]
    pub access: Access,
    /// Where the person decides, in a browser. Whoever knows it may decide.
    pub page: Secret,
}

/// An app that is let in.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Grant {
    /// Names it.
    pub id: String,
    /// The name of the app.
    pub app: String,
    /// The web page that may ask; a program if there is none.
    #[serde(default)]
    pub origin: Option<String>,
    /// What it may use; these fields stand beside the others.
    #[serde(flatten)]
    pub access: Access,
    /// Since when, in milliseconds since 1970.
    pub created_ms: u64,
    /// Until when.
    #[serde(default)]
    pub expires_ms: Option<u64>,
}

/// The apps that are let in.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct ListAnswer {
    /// The oldest first.
    pub apps: Vec<Grant>,
    /// Where they ask, if there are any.
    #[serde(default)]
    pub address: Option<String>,
    /// Web apps whose files are here, by name.
    #[serde(default)]
    pub installed: Vec<Installed>,
}

/// Keeps the files of a web app, in place of those it had before.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct InstallRequest {
    /// What browsers call it, `todo` for `http://todo.localhost:7717`: letters from a to z, digits
    /// and hyphens, at most 63.
    pub name: String,
    /// The folder on this computer that holds them, with an `index.html`.
    pub folder: String,
    /// Refuse if the app of this name came from another folder: it may be another app, whose data
    /// in browsers and whose grants these files would get.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub same_folder: bool,
}

/// A web app whose files are here.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Installed {
    /// What browsers call it.
    pub name: String,
    /// Where it opens; nothing while the pod has no port for browsers.
    #[serde(default)]
    pub address: Option<String>,
    /// How many files it has.
    pub files: u64,
    /// How long they are together.
    pub bytes: u64,
}

/// Removes the files of a web app.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct UninstallRequest {
    /// What browsers call it.
    pub name: String,
}

/// Sends an app away.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RevokeRequest {
    /// The id of its grant, the start of it, or the name of the app: then all its grants end.
    pub which: String,
}

/// It is away: its next request is refused, and what it followed has ended.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct RevokeAnswer {
    /// What has ended.
    pub ended: Vec<Grant>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_grant_covers_what_lies_below_and_nothing_beside() {
        let access = Access { read: vec!["friends".into()], write: vec!["todos".into()] };
        let may = |path: &str, writing| access.allows(&path.parse().unwrap(), writing);
        assert!(may("todos", true) && may("todos/1/comments", true) && may("todos", false));
        assert!(may("friends", false) && !may("friends", true));
        assert!(!may("todosandmore", false) && !may("secrets", false));
        assert!(Access::default().allows(&"anything".parse().unwrap(), true));
    }
}

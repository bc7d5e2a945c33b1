//! Write rules: who may create, update and delete documents in a space.

use super::Space;
use crate::{App, Code, Error};
use rhizome_api::rules::{GetRulesRequest, SetRulesRequest};
use rhizome_api::{SpaceRulesGet, SpaceRulesSet};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// An app's rules by collection pattern, such as `rooms/*/messages` or `default`.
pub type Rules = BTreeMap<String, Rule>;

/// A group of members that a [`Rule`] allows.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Allow {
    /// The member that the document's author field names.
    Author,
    /// The owners of the space.
    Owners,
    /// Every writer, including the owners.
    Writers,
}

/// Who may write one collection. The default allows nothing.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Rule {
    /// The field that must hold the creator's member id, or `__name__` for the document id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub author: Option<String>,
    /// Who may write a document that does not exist.
    #[serde(default)]
    pub create: Vec<Allow>,
    /// Who may change or replace a document.
    #[serde(default)]
    pub update: Vec<Allow>,
    /// Who may delete a document.
    #[serde(default)]
    pub delete: Vec<Allow>,
}

impl Rule {
    /// Sets the author field.
    #[must_use]
    pub fn author(self, field: &str) -> Self {
        Self { author: Some(field.to_owned()), ..self }
    }

    /// Sets who may create documents.
    #[must_use]
    pub fn create(self, groups: &[Allow]) -> Self {
        Self { create: groups.to_vec(), ..self }
    }

    /// Sets who may update documents.
    #[must_use]
    pub fn update(self, groups: &[Allow]) -> Self {
        Self { update: groups.to_vec(), ..self }
    }

    /// Sets who may delete documents.
    #[must_use]
    pub fn delete(self, groups: &[Allow]) -> Self {
        Self { delete: groups.to_vec(), ..self }
    }
}

impl Space {
    /// An app's committed write rules.
    ///
    /// # Errors
    ///
    /// `not-found` after the member has left.
    pub async fn rules(&self, app: &App) -> Result<Rules, Error> {
        let request = GetRulesRequest { space: self.id.clone(), app: Some(app.name().to_owned()) };
        let json = self.rhizome.call::<SpaceRulesGet>(&request).await?.rules;
        serde_json::from_value(json).map_err(|error| {
            Error::new(Code::Unimplemented, format!("cannot read the write rules: {error}"))
        })
    }

    /// Replaces an app's write rules, and waits until they are committed.
    ///
    /// ```no_run
    /// # use rhizome_sdk::{Allow, App, Error, Rule, Rules, Space};
    /// # async fn example(space: Space) -> Result<(), Error> {
    /// let rule = Rule::default().author("uid").create(&[Allow::Writers]).delete(&[Allow::Author]);
    /// let rules = Rules::from([("rooms/*/messages".to_owned(), rule)]);
    /// space.set_rules(&App::new("org.example.chat"), &rules).await
    /// # }
    /// ```
    ///
    /// # Errors
    ///
    /// `invalid-argument` for invalid rules, `permission-denied` unless the caller is an owner,
    /// and `unavailable` while offline.
    pub async fn set_rules(&self, app: &App, rules: &Rules) -> Result<(), Error> {
        let (space, app) = (self.id.clone(), Some(app.name().to_owned()));
        let request = SetRulesRequest { space, app, rules: serde_json::json!(rules), force: false };
        self.rhizome.call::<SpaceRulesSet>(&request).await.map(drop)
    }

    /// The same as [`Self::set_rules`].
    ///
    /// # Errors
    ///
    /// As for [`Self::set_rules`].
    pub async fn force_rules(&self, app: &App, rules: &Rules) -> Result<(), Error> {
        self.set_rules(app, rules).await
    }
}

//! The address book in the keyring, and the identity's connection to its inbox.

use super::directory;
use crate::Platform;
use crate::space::{Connection, SpacePlatform, person};
use rhizome_api::data::Merge;
use rhizome_api::{ApiError, Problem};
use rhizome_block::Gather;
use rhizome_request::walk::Walk;
use rhizome_request::{api_error, fields_json};
use rhizome_space::KEYRING_APP;
use rhizome_space::contact::{Card, Handle, Profile};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::sync::Arc;

const PROFILE: &str = "profile/own";
const CONTACTS: &str = "contacts";
const FRIENDS: &str = "friends";

pub(super) struct Book {
    pub(super) platform: Arc<dyn SpacePlatform>,
    identity: Arc<dyn Platform>,
    pub(super) profile: Profile,
}

impl Book {
    pub(super) fn open(platform: Arc<dyn SpacePlatform>) -> Result<Self, ApiError> {
        let book = Self { identity: platform.identity(), platform, profile: Profile::default() };
        Ok(Self { profile: book.read(PROFILE)?.unwrap_or_default(), ..book })
    }

    pub(super) fn entropy(&self) -> [u8; 32] {
        self.identity.tick().entropy
    }

    /// The default name in a space, if the platform has none: a page stores no identity name.
    pub(super) fn member_name(&self) -> Option<String> {
        self.profile.handle.clone().filter(|_| self.platform.profile().is_page)
    }

    pub(super) async fn save_profile(&self) -> Result<(), ApiError> {
        self.write(PROFILE, json!(self.profile)).await
    }

    pub(super) fn pinned(&self, handle: &Handle) -> Result<Option<Card>, ApiError> {
        self.read(&format!("{CONTACTS}/{handle}"))
    }

    /// Resolves a handle. Its key is pinned on first use.
    pub(super) async fn resolve(
        &self,
        handle: &Handle,
        trust_new_key: bool,
    ) -> Result<Card, ApiError> {
        let card = directory::resolve(&*self.platform, handle).await?;
        match self.pinned(handle)? {
            Some(pinned) if pinned == card => {}
            Some(_) if !trust_new_key => {
                let message = format!("the key of {handle} has changed to {}", card.fingerprint());
                let hint = "if their `rhizome space handle` shows this key, add --trust-new-key";
                return Err(ApiError::new(Problem::CONTACT_KEY, message).hint(hint));
            }
            _ => self.write(&format!("{CONTACTS}/{handle}"), json!(card)).await?,
        }
        Ok(card)
    }

    /// Pairs of a handle and a space id.
    pub(super) fn friends(&self) -> Result<Vec<(String, String)>, ApiError> {
        let (mut all, collection) = (Vec::new(), rhizome_request::collection(FRIENDS)?);
        let walk = Walk::new(self.identity.index(), KEYRING_APP, Some(&collection), None);
        walk.each(|path, record| {
            let fields = record.value.as_deref().map(fields_json).unwrap_or_default();
            all.extend(fields["space"].as_str().map(|space| (path.id().into(), space.into())));
            true
        })?;
        Ok(all)
    }

    pub(super) async fn befriend(&self, handle: &Handle, space: &str) -> Result<(), ApiError> {
        self.write(&format!("{FRIENDS}/{handle}"), json!({ "space": space })).await
    }

    /// Connects to the cloud peer that serves the handle, or else to any of the identity's.
    pub(super) async fn connect(&self) -> Result<Box<dyn Connection>, ApiError> {
        let person = person(&*self.identity).await?;
        let serving = self.profile.host.as_ref().and_then(|host| host.parse().ok());
        let host = serving.filter(|it| person.hosts.contains(it)).or(person.hosts.first().copied());
        let host = host.ok_or_else(|| {
            ApiError::new(Problem::PRECONDITION, "a handle needs a cloud peer")
                .hint("rhizome peer add INVITATION")
        })?;
        let hosts = [(host, self.platform.addresses(&*self.identity, host).await?)].gather();
        self.platform.connect(self.identity.id(), &person.signing, &hosts).await
    }

    fn read<T: DeserializeOwned>(&self, path: &str) -> Result<Option<T>, ApiError> {
        let (identity, path) = (&self.identity, rhizome_request::document(path)?);
        let found = identity.documents(KEYRING_APP).get(identity.index(), &path);
        let found = found.map_err(|error| api_error::documents(&error))?;
        Ok(found.and_then(|document| serde_json::from_value(fields_json(&document.fields)).ok()))
    }

    async fn write(&self, path: &str, fields: Value) -> Result<(), ApiError> {
        let change = rhizome_request::set(path, &fields, &Merge::All(false))?;
        self.platform.write_keyring(vec![change]).await.map(drop)
    }
}

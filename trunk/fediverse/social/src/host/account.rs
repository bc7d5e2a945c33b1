//! Reads and changes one account.

use super::cache::{self, Loaded};
use super::directory::{self, Listing, Stage};
use super::refresh::{self, Scope};
use super::{SigningKey, delivery, life_cycle, lookup, quota, reports, store};
use futures_util::future::BoxFuture;
use rhizome_activity::{Actor, Address, Change, Edit, Item, Post, Refusal, State, edit};
use rhizome_api::{ApiError, Problem};
use rhizome_home::blocking::block_in_place;
use rhizome_identity::IdentityId;
use rhizome_node::{Identity, Node};
use std::sync::Arc;

/// A handle for the duration of one request.
///
/// # Errors
///
/// Every method fails if the host's records cannot be read or written.
#[derive(Clone)]
pub struct Account {
    /// The host.
    pub node: Node,
    /// The account's URLs.
    pub address: Address,
    /// The owner.
    pub tenant: IdentityId,
    /// Random for each creation. Revisions under another id are unrelated.
    pub id: String,
    /// The operator's reason, if the account is suspended.
    pub suspended: Option<String>,
    pub(super) stage: Stage,
    pub(super) loaded: Arc<Loaded>,
}

/// Converts a refused edit to an API error.
#[must_use]
pub fn refused(refusal: &Refusal) -> ApiError {
    let is_limit = matches!(refusal, Refusal::Limit(..));
    ApiError::new(if is_limit { Problem::TOO_LARGE } else { Problem::INVALID }, refusal.to_string())
}

impl Account {
    /// Creates the account of a tenant's handle with a PKCS #8 key, or returns the existing one.
    ///
    /// # Errors
    ///
    /// Fails if [`Account::address_for`] does, or the key is invalid or not the existing one.
    pub fn create(node: &Node, tenant: &Identity, key_der: &[u8]) -> Result<Self, ApiError> {
        block_in_place(|| life_cycle::create(node, tenant, key_der))
    }

    /// The address that a tenant's account has or would get.
    ///
    /// # Errors
    ///
    /// Fails if the tenant has no usable handle, its domain is not enabled, or the host is full.
    pub fn address_for(node: &Node, tenant: &Identity) -> Result<Address, ApiError> {
        life_cycle::address_for(node, tenant)
    }

    /// An account that is being served.
    pub fn find(node: &Node, domain: &str, name: &str) -> Result<Option<Self>, ApiError> {
        let handle = format!("{}@{domain}", name.to_ascii_lowercase());
        Ok(Self::active(node, &handle)?.filter(|account| account.stage == Stage::Open))
    }

    /// A tenant's account, even if it is suspended or its domain is disabled.
    pub fn of_tenant(node: &Node, tenant: &IdentityId) -> Result<Option<Self>, ApiError> {
        let all = directory::latest(node)?;
        let open = all.of_tenant(tenant).into_iter().find(|it| it.stage == Stage::Open);
        open.map(|listing| Self::listed(node, listing)).transpose()
    }

    /// An account that may deliver: one that is being served, or is closing.
    pub(super) fn active(node: &Node, handle: &str) -> Result<Option<Self>, ApiError> {
        let all = directory::recent(node)?;
        let listing = all.accounts.get(handle).filter(|it| {
            it.stage != Stage::Deleted
                && it.suspended.is_none()
                && all.serves(node, &it.address.domain)
        });
        let account = listing.map(|listing| Self::listed(node, listing)).transpose()?;
        Ok(account.filter(|it| it.stage == Stage::Closing || quota::home(it).is_some()))
    }

    pub(super) fn listed(node: &Node, listing: &Listing) -> Result<Self, ApiError> {
        let Listing { id, address, tenant, stage, suspended } = listing.clone();
        let tenant = tenant.parse().map(IdentityId);
        let tenant = tenant.map_err(|error| ApiError::from_error(Problem::DAMAGED, &error))?;
        let loaded = cache::get(node, &id);
        Ok(Self { node: node.clone(), address, tenant, id, suspended, stage, loaded })
    }

    /// The current state. A write copies the state while a caller holds it.
    pub fn state(&self) -> Result<Arc<State>, ApiError> {
        block_in_place(|| self.loaded.log.read())
    }

    /// Commits edits together. Each is planned against the state before the first.
    ///
    /// # Errors
    ///
    /// Fails if an edit is refused, the quota is full or the account is suspended.
    pub fn edit(&self, edits: &[Edit]) -> Result<(), ApiError> {
        self.commit(|state, now_ms| {
            let growth = |edit: &Edit| {
                let old = state.item(edit.kind, &edit.key).map_or(0, Item::bytes);
                edit.item.as_ref().map_or(0, Item::bytes).saturating_sub(old) as u64
            };
            self.check_growth(state, edits.iter().map(growth).sum())?;
            let plans: Result<Vec<_>, _> =
                edits.iter().map(|it| edit::plan(state, it, now_ms)).collect();
            Ok((plans.map_err(|refusal| refused(&refusal))?.concat(), ()))
        })
    }

    /// Commits what `plan` derives from the state and the time, and starts its delivery. `plan`
    /// runs again if another node was faster, and must not read or write this account itself.
    pub fn commit<R>(
        &self,
        mut plan: impl FnMut(&State, u64) -> Result<(Vec<Change>, R), ApiError>,
    ) -> Result<R, ApiError> {
        let mut result = None;
        self.append(&mut |state, now_ms| {
            let (changes, planned) = plan(state, now_ms)?;
            result = Some(planned);
            Ok(changes)
        })?;
        Ok(result.expect("a commit has run its plan"))
    }

    pub(super) fn append(&self, plan: super::log::Planner<'_>) -> Result<(), ApiError> {
        block_in_place(|| {
            if self.loaded.log.commit(plan)? {
                delivery::schedule(self);
            }
            quota::record(self, self.loaded.log.cached().charged_bytes());
            Ok(())
        })
    }

    /// Checks that the owner may write, and add `bytes`.
    ///
    /// # Errors
    ///
    /// Fails if the account is suspended or the quota is full.
    pub fn check_growth(&self, state: &State, bytes: u64) -> Result<(), ApiError> {
        life_cycle::check_suspension(self.suspended.as_deref())?;
        if bytes == 0 { Ok(()) } else { quota::check(self, state.charged_bytes() + bytes) }
    }

    /// Counts stored or deleted uploads towards the quota.
    ///
    /// # Errors
    ///
    /// Growth fails like [`Account::check_growth`].
    pub fn charge(&self, delta: i64) -> Result<(), ApiError> {
        self.append(&mut |state, _| {
            if delta > 0 {
                self.check_growth(state, delta.unsigned_abs())?;
            }
            Ok(vec![Change::MediaBytes(delta)])
        })
    }

    /// The key of a record that is deleted with the account. `head`, `key` and `log/` are taken.
    #[must_use]
    pub fn key(&self, name: &str) -> String {
        cache::prefix(&self.id) + name
    }

    /// The signing key, in PKCS #8.
    pub fn private_key(&self) -> Result<Vec<u8>, ApiError> {
        Ok(store::require(&**self.node.records(), &self.key("key"))?.bytes)
    }

    pub(super) fn signing_key(&self) -> Result<Arc<SigningKey>, ApiError> {
        if let Some(key) = self.loaded.key.get() {
            return Ok(Arc::clone(key));
        }
        let key = Arc::new(SigningKey::parse(&self.private_key()?)?);
        Ok(Arc::clone(self.loaded.key.get_or_init(|| key)))
    }

    /// Fills in a post's mentions, tags and HTML from its text. Unknown handles stay text.
    ///
    /// # Errors
    ///
    /// Fails for a direct post if a recipient's server is unreachable, or no recipient exists.
    pub fn compose<'a>(&'a self, post: &'a mut Post) -> BoxFuture<'a, Result<(), ApiError>> {
        Box::pin(lookup::compose(self, post))
    }

    /// Finds and caches an actor by its handle or URL. If a user and a group share the handle,
    /// `NAME@DOMAIN` is the user and `!NAME@DOMAIN` the group.
    ///
    /// # Errors
    ///
    /// Fails if its server is unreachable.
    pub fn resolve_actor<'a>(
        &'a self,
        query: &'a str,
    ) -> BoxFuture<'a, Result<Option<Actor>, ApiError>> {
        Box::pin(lookup::actor(self, query))
    }

    /// Like [`Account::resolve_actor`], but returns both a user and a group, in that order.
    ///
    /// # Errors
    ///
    /// Fails if their server is unreachable.
    pub fn resolve_actors<'a>(
        &'a self,
        query: &'a str,
    ) -> BoxFuture<'a, Result<Vec<Actor>, ApiError>> {
        Box::pin(lookup::actors(self, query, lookup::Wanted::All))
    }

    /// Fetches a received post's text, counts and poll again, at most every ten seconds. Waits up
    /// to five seconds; a remote failure leaves the post as it is.
    pub fn refresh_post(&self, id: u64) -> BoxFuture<'_, Result<(), ApiError>> {
        Box::pin(refresh::run(self, id, Scope::Post))
    }

    /// Fetches a post's missing ancestors and its replies, at most once a minute. Waits up to five
    /// seconds, and continues in the background; a remote failure leaves the thread incomplete.
    pub fn refresh_thread(&self, id: u64) -> BoxFuture<'_, Result<(), ApiError>> {
        Box::pin(refresh::run(self, id, Scope::Thread))
    }

    /// Finds and caches a post by its URL, and returns its id.
    ///
    /// # Errors
    ///
    /// Fails if its server is unreachable.
    pub fn resolve_post<'a>(
        &'a self,
        url: &'a str,
    ) -> BoxFuture<'a, Result<Option<u64>, ApiError>> {
        Box::pin(lookup::post(self, url))
    }

    /// Asks the followers to follow the actor `target` instead.
    ///
    /// # Errors
    ///
    /// Fails if the target is unreachable or does not list this account as an alias.
    pub fn move_to<'a>(&'a self, target: &'a str) -> BoxFuture<'a, Result<(), ApiError>> {
        Box::pin(life_cycle::move_to(self, target))
    }

    /// Reports an actor to the operator and, with `forward`, anonymously to its own server.
    /// Returns the report's number.
    ///
    /// # Errors
    ///
    /// Fails if too many reports are open.
    pub fn report(
        &self,
        actor: &str,
        posts: &[String],
        comment: &str,
        forward: bool,
    ) -> Result<u64, ApiError> {
        reports::send(self, actor, posts, comment, forward)
    }

    /// Deletes the account: at once, or with `announce` once other servers have been told.
    pub fn close(&self, announce: bool) -> Result<(), ApiError> {
        life_cycle::close(self, announce)
    }
}

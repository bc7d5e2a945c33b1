//! Creates, moves and deletes accounts.

use super::directory::{self, Directory, Listing, Stage};
use super::outbound::Client;
use super::{Account, SigningKey, cache, delivery, fetch, outages, quota, store};
use rhizome_activity::{Address, edit};
use rhizome_api::{ApiError, Problem};
use rhizome_host::{domains, handles, records};
use rhizome_identity::IdentityId;
use rhizome_node::{Identity, Node};

/// The directory is one record.
const ACCOUNTS_MAX: usize = 1_000;

/// Each name that a tenant has used stays reserved.
const NAMES_MAX: usize = 5;

pub(super) fn address_for(node: &Node, tenant: &Identity) -> Result<Address, ApiError> {
    if let Some(account) = Account::of_tenant(node, &tenant.id())? {
        return Ok(account.address);
    }
    rhizome_host::signup::require_invited(node, &tenant.home, "fediverse accounts")?;
    let (all, domain) = (directory::recent(node)?, domains::of_tenant(node, &tenant.home));
    let Some(domain) = domain.filter(|domain| all.serves(node, domain)) else {
        return Err(unmet("the host does not offer fediverse accounts on your domain")
            .hint("ask its operator to run: rhizome admin social enable DOMAIN"));
    };
    let Some(name) = handles::name_of(node, tenant, &domain)? else {
        return Err(
            unmet(&format!("you have no handle at {domain}")).hint("rhizome space handle NAME")
        );
    };
    let address = Address { name, origin: directory::origin(node, &domain), domain };
    check_free(&all, &tenant.id(), &address).map(|()| address)
}

fn check_free(all: &Directory, tenant: &IdentityId, address: &Address) -> Result<(), ApiError> {
    let (handle, own) = (address.handle(), all.of_tenant(tenant));
    own.iter().try_for_each(|listing| check_suspension(listing.suspended.as_deref()))?;
    let open = all.accounts.values().filter(|listing| listing.stage == Stage::Open).count();
    let is_reserved = address.name == directory::host_name(&address.domain);
    let earlier = all.accounts.get(&handle);
    let reason = if is_reserved || earlier.is_some_and(|it| it.tenant != tenant.to_string()) {
        "the name belongs or belonged to another account".to_owned()
    } else if own.iter().any(|listing| listing.stage == Stage::Open) {
        "another device has just created an account".to_owned()
    } else if earlier.is_none() && own.len() >= NAMES_MAX {
        format!("you have used {NAMES_MAX} names already; choose one of them")
    } else if open >= ACCOUNTS_MAX {
        format!("the host has reached its limit of {ACCOUNTS_MAX} accounts")
    } else {
        return Ok(());
    };
    Err(unmet(&format!("cannot create {handle}: {reason}")))
}

pub(super) fn check_suspension(reason: Option<&str>) -> Result<(), ApiError> {
    let Some(reason) = reason else { return Ok(()) };
    let message = format!("the host's operator has suspended the account: {reason}");
    Err(ApiError::new(Problem::NOT_PERMITTED, message.trim_end_matches(": ")))
}

pub(super) fn create(node: &Node, tenant: &Identity, key_der: &[u8]) -> Result<Account, ApiError> {
    let key = SigningKey::parse(key_der)?;
    if let Some(account) = Account::of_tenant(node, &tenant.id())? {
        // Some servers silently discard everything after a change of key.
        if account.signing_key()?.public_pem() != key.public_pem() {
            return Err(unmet(&format!(
                "{} already exists with another key",
                account.address.handle()
            )));
        }
        return Ok(account);
    }
    let (address, id) = (address_for(node, tenant)?, store::random_name());
    if let Some(earlier) = directory::recent(node)?.accounts.get(&address.handle())
        && earlier.stage != Stage::Open
    {
        purge(node, &earlier.id)?;
    }
    let owner = tenant.id();
    let listing =
        Listing { id, address, tenant: owner.to_string(), stage: Stage::Open, suspended: None };
    let account = Account::listed(node, &listing)?;
    store::put(&**node.records(), &account.key("key"), None, key_der)?;
    account.loaded.log.create(listing.address.clone())?;
    let listed = directory::update(node, |all| {
        // An earlier attempt may have been stored although it seemed to lose a race.
        if all.accounts.values().any(|other| other.id == listing.id) {
            return Ok(Ok(()));
        }
        let free = check_free(all, &owner, &listing.address);
        Ok(free.map(|()| drop(all.accounts.insert(listing.address.handle(), listing.clone()))))
    })?;
    if listed.is_err() {
        delete_records(node, &listing.id)?;
    }
    listed.map(|()| account)
}

pub(super) async fn move_to(account: &Account, target: &str) -> Result<(), ApiError> {
    check_suspension(account.suspended.as_deref())?;
    let (client, own) = (Client::of(account)?, account.address.actor());
    let new = fetch::actor(&client, target).await.map_err(|failure| failure.explain(target))?;
    if new.id == own || !new.profile.also_known_as.contains(&own) {
        let (name, handle) = (&new.handle, account.address.handle());
        let advice = format!("add {handle} to its aliases on its server first");
        return Err(unmet(&format!(
            "cannot move: {name} does not list {own} as an alias; {advice}"
        )));
    }
    if let Some(next) = new.moved_to.as_ref().filter(|next| **next != new.id) {
        return Err(unmet(&format!("cannot move: {} has itself moved to {next}", new.handle)));
    }
    account.append(&mut |state, _| Ok(edit::move_to(state, &new.id)))
}

pub(super) fn close(account: &Account, announce: bool) -> Result<(), ApiError> {
    let node = &account.node;
    if announce && Account::active(node, &account.address.handle())?.is_some() {
        // The worker commits the `Delete`, so that a crash cannot leave the account half closed.
        set_stage(node, &account.id, Stage::Closing)?;
        delivery::schedule(account);
    } else {
        purge(node, &account.id)?;
    }
    quota::record(account, 0);
    Ok(())
}

pub(super) fn purge_tenant(node: &Node, tenant: &IdentityId) -> Result<(), ApiError> {
    for listing in directory::latest(node)?.of_tenant(tenant) {
        // Records first: on a full disk, the directory can be written only afterwards.
        delete_records(node, &listing.id)?;
        set_stage(node, &listing.id, Stage::Deleted)?;
    }
    Ok(())
}

/// The sweep completes an interrupted purge.
pub(super) fn purge(node: &Node, id: &str) -> Result<(), ApiError> {
    set_stage(node, id, Stage::Deleted)?;
    delete_records(node, id)
}

pub(super) fn delete_records(node: &Node, id: &str) -> Result<(), ApiError> {
    cache::forget(node, id);
    outages::delete(node, id)?;
    records::list(node, &cache::prefix(id))?.iter().try_for_each(|key| records::delete(node, key))
}

fn set_stage(node: &Node, id: &str, stage: Stage) -> Result<(), ApiError> {
    directory::update(node, |all| {
        let meant =
            all.accounts.values_mut().filter(|it| it.id == id && it.stage != Stage::Deleted);
        meant.for_each(|listing| listing.stage = stage);
        Ok(())
    })
}

fn unmet(message: &str) -> ApiError {
    ApiError::new(Problem::PRECONDITION, message)
}

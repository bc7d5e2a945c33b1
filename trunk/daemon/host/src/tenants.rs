//! Whom a host takes in, and how much each may store.
//!
//! An invitation is a code that the asking device shows with its first question (`hosting`).
//! Whoever is removed is set aside for a while, should that have been a mistake. That nobody stores
//! more than was agreed is `quota`'s.

use rhizome_api::admin::Tenant;
use rhizome_api::{ApiError, Problem, word};
use rhizome_home::clock;
use rhizome_home::{IdentityHome, IdentityMeta, Tenancy};
use rhizome_identity::IdentityId;
use rhizome_node::quota::{charged_bytes, link_bytes, site_bytes, social_bytes};
use rhizome_node::storage::TenantChange;
use rhizome_node::{Node, PodError, Unserved};
use rhizome_store::INDEX_FOLDER;
use tokio::task::block_in_place;

pub use rhizome_node::hosted::{hosted, is_damaged};

/// The least that somebody may store: who belongs to an identity takes some room, too.
const QUOTA_BYTES_MIN: u64 = 1 << 20;

/// The shortest start of an id that is taken for one: a short name must not mean somebody else.
const ID_START_MIN: usize = 6;

/// Everybody who is hosted here, and who was until lately.
pub fn list(node: &Node) -> Result<Vec<Tenant>, ApiError> {
    let unserved = node.unserved();
    let with_trouble = |home: &IdentityHome| {
        let trouble = unserved.iter().find(|one| one.home.dir() == home.dir());
        Tenant {
            unserved: trouble.map(|one| one.why.clone()),
            action: trouble.map(way_out),
            damaged: is_damaged(node, home),
            ..describe(node, home)
        }
    };
    let mut tenants: Vec<Tenant> = hosted(node)?.iter().map(with_trouble).collect();
    tenants.extend(removed(node)?.iter().map(|home| describe(node, home)));
    tenants.sort_by_key(|one| (one.removed_ms.is_some(), std::cmp::Reverse(one.bytes)));
    Ok(tenants)
}

/// What whoever runs the host can do for somebody who is not served.
fn way_out(one: &Unserved) -> String {
    if is_own(&one.home) && !one.is_newer {
        return "this is the pod's own identity: restore the file from a copy, or write {} to it"
            .to_owned();
    }
    if let Some(way) = one.way_out.as_ref().filter(|_| one.is_of_pod || one.is_newer) {
        return way.clone();
    }
    let mend = match one.is_of_file {
        true if one.home.meta().is_err() => {
            "restore the file from a copy, or write {\"hosted\":true} to it"
        }
        true => "restore the file from a copy",
        false if one.why.contains("/log/") && one.why.contains("is missing") => {
            "stop all nodes and run rhizome admin storage repair"
        }
        false => "fix the cause, and the tenant is served on its next connection",
    };
    let id = one.home.folder_name();
    format!("{mend}; or rhizome admin tenant remove {id} and invite them again")
}

/// Whether a folder that does not say whose it is has an index, as no tenant's has.
fn is_own(home: &IdentityHome) -> bool {
    let index = std::fs::read_dir(home.store_dir().join(INDEX_FOLDER));
    home.meta().is_err() && index.is_ok_and(|mut files| files.next().is_some())
}

/// What is known of one, whose files may be damaged.
fn describe(node: &Node, home: &IdentityHome) -> Tenant {
    let meta = home.meta().unwrap_or_default();
    let (tenancy, id) = (meta.tenancy.unwrap_or_default(), home.folder_name());
    let connected = node.open_in(home).map_or(0, |open| open.connections().count() as u32);
    let heard_ms = meta.heard_ms.values().max().copied();
    Tenant {
        id,
        label: Some(meta.name).filter(|name| !name.is_empty()),
        since_ms: Some(tenancy.since_ms).filter(|since| *since > 0),
        heard_ms: if connected > 0 { Some(clock::now_ms()) } else { heard_ms },
        connected,
        bytes: block_in_place(|| {
            home.stored_bytes() + site_bytes(home) + link_bytes(home) + social_bytes(home)
        }),
        quota_bytes: tenancy.quota_bytes,
        removed_ms: home.removed_ms(),
        domain: crate::domains::of_tenant(node, home),
        ..Tenant::default()
    }
}

/// Refuses a quota below which an identity cannot even begin.
pub fn check_quota(quota_bytes: Option<u64>) -> Result<(), ApiError> {
    if quota_bytes.is_none_or(|bytes| bytes >= QUOTA_BYTES_MIN) {
        return Ok(());
    }
    let message = format!("the quota must be at least {} MiB", QUOTA_BYTES_MIN >> 20);
    Err(ApiError::new(Problem::INVALID, message))
}

/// Sets how much somebody may store.
pub fn limit(node: &Node, who: &str, quota_bytes: Option<u64>) -> Result<Tenant, ApiError> {
    check_quota(quota_bytes)?;
    let home = find(hosted(node)?, who)?;
    let held_bytes = quota_bytes.map(|_| block_in_place(|| charged_bytes(&home)));
    change(node, &home, |tenancy| {
        (tenancy.quota_bytes, tenancy.held_bytes) = (quota_bytes, held_bytes);
    })?;
    // Their devices come back, and hear of it.
    close(node, &home)?;
    home.sponsored().iter().try_for_each(|space| close(node, space))?;
    Ok(describe(node, &home))
}

/// Calls somebody otherwise here.
pub fn rename(node: &Node, who: &str, name: &str) -> Result<Tenant, ApiError> {
    let home = find(hosted(node)?, who)?;
    change_meta(node, &home, &|meta| name.trim().clone_into(&mut meta.name))?;
    Ok(describe(node, &home))
}

/// Hosts somebody no more. What they stored is set aside, or goes `now`.
pub fn remove(node: &Node, who: &str, now: bool) -> Result<Tenant, ApiError> {
    // Who was removed before may have to go at once after all.
    let aside = if now { removed(node)? } else { Vec::new() };
    let home = find([hosted(node)?, aside].concat(), who)?;
    if home.removed_ms().is_some() {
        return delete(node, &home);
    }
    if is_own(&home) {
        let message = format!("cannot remove `{who}`: it is this pod's own identity, not a tenant");
        return Err(ApiError::new(Problem::PRECONDITION, message).hint("rhizome admin tenant list"));
    }
    let spaces = home.sponsored();
    node.expel(&home);
    let aside = match expel(node, &home) {
        Ok(aside) => aside,
        Err(error) => {
            node.admit(&home)?;
            return Err(error);
        }
    };
    spaces.iter().try_for_each(|space| remove(node, &space.folder_name(), now).map(drop))?;
    if now { delete(node, &aside) } else { Ok(describe(node, &aside)) }
}

fn expel(node: &Node, home: &IdentityHome) -> Result<IdentityHome, ApiError> {
    if let Some(storage) = node.storage() {
        return storage.change(node, home, TenantChange::Remove);
    }
    // Whoever dialled in a moment ago may be opening it.
    node.let_openings_end();
    close(node, home)?;
    Ok(node.home().set_aside(home, clock::now_ms()).map_err(PodError::from)?)
}

/// The folders of those who were removed, and can be brought back.
pub fn removed(node: &Node) -> Result<Vec<IdentityHome>, ApiError> {
    Ok(node.home().removed().map_err(PodError::from)?)
}

/// Empties the index of an identity that is about to be hosted from another store than before.
/// Copies of it that were set aside find none there any more.
pub fn empty_index(node: &Node, id: &IdentityId) -> Result<(), ApiError> {
    for aside in removed(node)?.iter().filter(|home| is_of(home, id)) {
        change(node, aside, |tenancy| tenancy.indexed_anew = true)?;
    }
    Ok(block_in_place(|| node.forget_rows(id))?)
}

fn is_of(home: &IdentityHome, id: &IdentityId) -> bool {
    home.genesis().is_ok_and(|genesis| genesis.identity_id() == *id)
}

/// Removes for good what somebody stored, and the rows of it unless they are somebody's still.
pub(crate) fn delete(node: &Node, aside: &IdentityHome) -> Result<Tenant, ApiError> {
    let (tenant, genesis) = (describe(node, aside), aside.genesis());
    if let Ok(id) = genesis.as_ref().map(rhizome_identity::Genesis::identity_id) {
        let is_other_copy = |home: &IdentityHome| home.dir() != aside.dir() && is_of(home, &id);
        if !hosted(node)?.iter().chain(&removed(node)?).any(is_other_copy) {
            node.hooks().try_for_each(|hook| hook.tenant_deleted(node, &id))?;
            crate::signup::forget(node, &node.home().identity(&id))?;
        }
    }
    match node.storage() {
        Some(storage) => drop(storage.change(node, aside, TenantChange::Delete)?),
        None => block_in_place(|| aside.delete()).map_err(PodError::from)?,
    }
    // Of one whose genesis is damaged they go when it is hosted anew.
    let Ok(id) = genesis.map(|genesis| genesis.identity_id()) else { return Ok(tenant) };
    if !hosted(node)?.iter().chain(&removed(node)?).any(|home| is_of(home, &id)) {
        block_in_place(|| node.forget_rows(&id))?;
        if node.storage().is_some() {
            crate::records::delete(node, &crate::handles::inbox_key(aside))?;
        }
    }
    Ok(tenant)
}

/// Hosts somebody again who was removed.
pub fn restore(node: &Node, who: &str) -> Result<Tenant, ApiError> {
    let aside = find(removed(node)?, who)?;
    let id = aside.genesis().map_err(PodError::from)?.identity_id();
    if hosted(node)?.iter().any(|home| is_of(home, &id)) {
        let message = format!("cannot restore `{who}`: it has since become a tenant again");
        return Err(ApiError::new(Problem::EXISTS, message).hint("rhizome admin tenant list"));
    }
    if !aside.store_dir().is_dir() {
        let message = format!("cannot restore `{who}`: permanent deletion has already started");
        let finish = format!("rhizome admin tenant remove {} --now", word(who));
        return Err(ApiError::new(Problem::PRECONDITION, message).hint(finish));
    }
    if aside.meta().map_err(PodError::from)?.tenancy.is_some_and(|one| one.indexed_anew) {
        // Before it is back: nobody may open it with the rows of another store.
        empty_index(node, &id)?;
    }
    // First what a full disk refuses: whoever is back is served.
    change(node, &aside, |tenancy| (tenancy.indexed_anew, tenancy.removed_looks) = (false, None))?;
    let home = match node.storage() {
        Some(storage) => storage.change(node, &aside, TenantChange::Restore)?,
        None => node.home().bring_back(&aside).map_err(PodError::from)?,
    };
    node.admit(&home).inspect_err(|error| node.note_unserved(&home, error))?;
    let went_along = |space: &&IdentityHome| {
        space.is_sponsored_by(&home) && space.removed_ms() >= aside.removed_ms()
    };
    for space in removed(node)?.iter().filter(went_along) {
        restore(node, &space.folder_name())?;
    }
    Ok(describe(node, &home))
}

/// Whether the deletion of a removed tenant was interrupted.
pub(crate) fn is_partly_deleted(aside: &IdentityHome) -> bool {
    matches!(aside.store_dir().try_exists(), Ok(false))
}

/// Stores that at least `hours` of a removed tenant's grace period have elapsed.
pub(crate) fn store_grace(node: &Node, aside: &IdentityHome, hours: u64) -> Result<(), ApiError> {
    block_in_place(|| {
        change(node, aside, |it| it.removed_looks = it.removed_looks.max(Some(hours)))
    })
}

fn change(node: &Node, home: &IdentityHome, change: impl Fn(&mut Tenancy)) -> Result<(), ApiError> {
    change_meta(node, home, &|meta| change(meta.tenancy.get_or_insert_default()))
}

fn change_meta(
    node: &Node,
    home: &IdentityHome,
    change: &dyn Fn(&mut IdentityMeta),
) -> Result<(), ApiError> {
    match node.storage() {
        Some(storage) => storage.change(node, home, TenantChange::Terms(change)).map(drop),
        None => Ok(home.change_meta(change)?),
    }
}

/// Closes an identity if it is open; the next connection opens it. One that is being opened has
/// already read its settings, so this waits for it.
fn close(node: &Node, home: &IdentityHome) -> Result<(), ApiError> {
    let id = home.genesis().ok().map(|genesis| genesis.identity_id());
    let id = id.or_else(|| node.open_in(home).map(|open| open.id()));
    id.map_or(Ok(()), |id| node.close_if(id, |open| open.home.dir() == home.dir()))
}

/// Finds a tenant by id, name or id prefix, in that order.
///
/// # Errors
///
/// Fails unless exactly one tenant matches.
pub fn find(homes: Vec<IdentityHome>, who: &str) -> Result<IdentityHome, ApiError> {
    let who = who.trim();
    if who.is_empty() {
        let error = ApiError::new(Problem::INVALID, "a tenant name or id is required");
        return Err(error.hint("rhizome admin tenant list"));
    }
    let has_id = |home: &IdentityHome| home.folder_name() == who;
    let is_called = |home: &IdentityHome| home.meta().is_ok_and(|meta| meta.name == who);
    let starts_so =
        |home: &IdentityHome| who.len() >= ID_START_MIN && home.folder_name().starts_with(who);
    let ways: [&dyn Fn(&IdentityHome) -> bool; 3] = [&has_id, &is_called, &starts_so];
    let way = ways.into_iter().find(|is_meant| homes.iter().any(is_meant));
    let mut called = homes;
    called.retain(|home| way.is_some_and(|is_meant| is_meant(home)));
    let message = match called.len() {
        1 => return Ok(called.remove(0)),
        0 => format!("no tenant matches `{who}`"),
        many => format!("{many} tenants match `{who}`; use the id"),
    };
    Err(ApiError::new(Problem::UNKNOWN_NAME, message).hint("rhizome admin tenant list"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reconcile::tick;
    use rhizome_identity::DeviceKind;
    use rhizome_node::PodOptions;

    const BUDGET: std::time::Duration = std::time::Duration::from_secs(120);

    #[tokio::test(flavor = "multi_thread")]
    async fn what_a_removed_tenant_stored_stays_for_two_weeks_whatever_the_date() {
        let dir = tempfile::tempdir().unwrap();
        let options = PodOptions { dir: dir.path().to_owned(), host: true, ..Default::default() };
        let node = Node::start(options, crate::register).await.unwrap();
        let identity = node.create_identity("Ana", "laptop", DeviceKind::Laptop).unwrap();
        let home = identity.home.clone();
        drop(identity);
        let aside = expel(&node, &home).unwrap();
        // As if the date had jumped by half a century since.
        let long_ago = aside.dir().with_file_name(format!("{}-1", home.folder_name()));
        std::fs::rename(aside.dir(), &long_ago).unwrap();
        let aside = removed(&node).unwrap().remove(0);
        store_grace(&node, &aside, 14 * 24 - 1).unwrap();
        for _ in 0..3 {
            assert!(tick(&node, BUDGET).await.errors.is_empty() && long_ago.exists());
        }
        store_grace(&node, &aside, 14 * 24).unwrap();
        assert_eq!(tick(&node, BUDGET).await.completed, 1);
        assert!(!long_ago.exists());
        node.stop().await;
    }
}

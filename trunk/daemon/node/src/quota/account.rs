//! One quota for a tenant and the spaces that it sponsors.

use rhizome_home::{HomeError, IdentityHome, IdentityMeta, Tenancy};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

const SITE_BYTES_NOTE: &str = "site-bytes";
const LINK_BYTES_NOTE: &str = "link-bytes";
const SOCIAL_BYTES_NOTE: &str = "social-bytes";

/// The tenant that pays for `home`, and its terms. An operator can give a space its own quota.
pub(super) fn payer(home: &IdentityHome, meta: &IdentityMeta) -> Option<(IdentityHome, Tenancy)> {
    let own = meta.tenancy.clone()?;
    let Some(sponsor) = home.sponsor().filter(|_| own.quota_bytes.is_none()) else {
        return Some((home.clone(), own));
    };
    Some(match sponsor.meta() {
        Ok(meta) => (sponsor, meta.tenancy?),
        Err(_) => (home.clone(), Tenancy { quota_bytes: Some(0), ..own }),
    })
}

/// The bytes that count against a tenant's quota.
#[must_use]
pub fn charged_bytes(tenant: &IdentityHome) -> u64 {
    let mut spaces = tenant.sponsored();
    spaces.retain(|space| space.meta().ok().and_then(|meta| meta.tenancy?.quota_bytes).is_none());
    let stores = spaces.iter().chain([tenant]).map(IdentityHome::stored_bytes);
    let outside = [site_bytes(tenant), link_bytes(tenant), social_bytes(tenant)];
    stores.chain(outside).fold(0, u64::saturating_add)
}

/// The part of [`charged_bytes`] that published sites use.
#[must_use]
pub fn site_bytes(tenant: &IdentityHome) -> u64 {
    noted_bytes(tenant, SITE_BYTES_NOTE)
}

/// The part of [`charged_bytes`] that links use.
#[must_use]
pub fn link_bytes(tenant: &IdentityHome) -> u64 {
    noted_bytes(tenant, LINK_BYTES_NOTE)
}

/// The part of [`charged_bytes`] that a fediverse account uses.
#[must_use]
pub fn social_bytes(tenant: &IdentityHome) -> u64 {
    noted_bytes(tenant, SOCIAL_BYTES_NOTE)
}

fn noted_bytes(tenant: &IdentityHome, name: &str) -> u64 {
    let note = tenant.note(name).and_then(|bytes| String::from_utf8(bytes).ok());
    note.and_then(|text| text.parse().ok()).unwrap_or(0)
}

/// Records the size of a tenant's sites, which are stored outside its folder.
///
/// # Errors
///
/// Fails if the tenant's folder cannot be written.
pub fn set_site_bytes(tenant: &IdentityHome, bytes: u64) -> Result<(), HomeError> {
    note_bytes(tenant, SITE_BYTES_NOTE, bytes)
}

/// Records the size of a tenant's links.
///
/// # Errors
///
/// Fails if the tenant's folder cannot be written.
pub fn set_link_bytes(tenant: &IdentityHome, bytes: u64) -> Result<(), HomeError> {
    note_bytes(tenant, LINK_BYTES_NOTE, bytes)
}

/// Records the size of a tenant's fediverse account.
///
/// # Errors
///
/// Fails if the tenant's folder cannot be written.
pub fn set_social_bytes(tenant: &IdentityHome, bytes: u64) -> Result<(), HomeError> {
    note_bytes(tenant, SOCIAL_BYTES_NOTE, bytes)
}

fn note_bytes(tenant: &IdentityHome, name: &str, bytes: u64) -> Result<(), HomeError> {
    if noted_bytes(tenant, name) != bytes {
        tenant.write_note(name, bytes.to_string().as_bytes())?;
        counter(tenant).store(charged_bytes(tenant), Ordering::Relaxed);
    }
    Ok(())
}

/// The usage estimate of a payer. It is shared, or each open space could use up the remainder.
pub(super) fn counter(payer: &IdentityHome) -> Arc<AtomicU64> {
    static COUNTERS: Mutex<BTreeMap<PathBuf, Arc<AtomicU64>>> = Mutex::new(BTreeMap::new());
    let mut counters = COUNTERS.lock().unwrap_or_else(PoisonError::into_inner);
    counters.retain(|_, counter| Arc::strong_count(counter) > 1);
    Arc::clone(counters.entry(payer.dir().to_owned()).or_default())
}

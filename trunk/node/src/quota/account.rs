//! One quota for a tenant and the spaces that it sponsors.

use rhizome_home::disk_space::folder_bytes;
use rhizome_home::{IdentityHome, IdentityMeta, Tenancy};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, PoisonError};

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
    spaces.iter().chain([tenant]).map(|home| folder_bytes(&home.store_dir())).sum()
}

/// The usage estimate of a payer. It is shared, or each open space could use up the remainder.
pub(super) fn counter(payer: &IdentityHome) -> Arc<AtomicU64> {
    static COUNTERS: Mutex<BTreeMap<PathBuf, Arc<AtomicU64>>> = Mutex::new(BTreeMap::new());
    let mut counters = COUNTERS.lock().unwrap_or_else(PoisonError::into_inner);
    counters.retain(|_, counter| Arc::strong_count(counter) > 1);
    Arc::clone(counters.entry(payer.dir().to_owned()).or_default())
}

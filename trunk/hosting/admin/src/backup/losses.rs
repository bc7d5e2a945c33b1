//! Finds what the host has lost since the previous backup, which must then outlive `--keep`.
//!
//! The new backup still has the host's present state: that may have newer writes, and devices may
//! repair the rest.

use super::manifest::{Loss, Manifest, tenant_of};
use super::store::Earlier;
use rhizome_api::format::moment;
use rhizome_block::{Cid, peek_kind};
use rhizome_replica::{Discard, PackedRef};
use rhizome_store::{FileDisk, pack_name, pack_number, scan_disk};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;

/// How long the last backup from before a loss is kept.
const HOLD_MS: u64 = 30 * 24 * 60 * 60 * 1000;

/// Records the new losses in `now`, and the earlier ones whose backups are still held. Returns
/// whether files were damaged or lost; a tenant may also have been deleted on purpose.
pub(super) fn record(dir: &Path, previous: &Earlier, now: &mut Manifest) -> bool {
    let (before, now_ms) = (&previous.manifest, now.created_ms);
    let mut found = BTreeMap::new();
    for (name, _) in now.files.iter().filter(|(_, entry)| entry.is_corrupt) {
        if let Some(tenant) = journal_of(name).map(|(tenant, _)| tenant)
            && before.files.get(name).is_none_or(|entry| !entry.is_corrupt)
        {
            found.insert(tenant.to_owned(), format!("{name} is corrupt"));
        }
    }
    for ((tenant, journal), packs) in vanished_packs(before, now) {
        let cause = match live_pack(&dir.join(journal), &packs) {
            Ok(Some(pack)) => format!("{journal}/{} is missing", pack_name(pack)),
            Ok(None) => continue,
            // A host in a bucket has no local journal, and a compaction can delete a segment.
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            Err(error) => format!("packs are gone, and {journal} is unreadable: {error}"),
        };
        found.insert(tenant.to_owned(), cause);
    }
    let is_damaged = !found.is_empty();
    let gone = |tenant: &str| (tenant.to_owned(), "it is no longer on the host".to_owned());
    found.extend(vanished_tenants(before, now).map(gone));
    now.losses.extend(before.losses.iter().filter(|loss| loss.until_ms > now_ms).cloned());
    now.losses.extend(found.into_iter().map(|(tenant, cause)| {
        let (backup, until_ms) = (previous.name.clone(), now_ms + HOLD_MS);
        Loss { tenant, cause, backup, until_ms }
    }));
    is_damaged
}

/// Tells the operator of a loss.
pub(super) fn warning(Loss { tenant, cause, backup, until_ms }: &Loss) -> String {
    let until = moment(*until_ms);
    format!("tenant {tenant}: {cause}; {backup} is from before that, and is kept until {until}")
}

/// The tenant and the folder of a file in a journal.
fn journal_of(name: &str) -> Option<(&str, &str)> {
    let (folder, _) = name.rsplit_once('/')?;
    Some((tenant_of(folder.strip_suffix("/store/segments")?)?, folder))
}

/// The tenants that were current, and are now neither current, removed nor unreadable.
fn vanished_tenants<'a>(before: &'a Manifest, now: &'a Manifest) -> impl Iterator<Item = &'a str> {
    let mut known: BTreeSet<_> = now.folders.iter().filter_map(|it| tenant_of(it)).collect();
    known.extend(now.unreadable.iter().map(|it| it.tenant.as_str()));
    let current = before.folders_in("identities").filter_map(|it| tenant_of(it));
    current.filter(move |tenant| !known.contains(tenant))
}

/// The packs that are gone from a journal that still exists, by tenant and journal.
fn vanished_packs<'a>(
    before: &'a Manifest,
    now: &Manifest,
) -> BTreeMap<(&'a str, &'a str), BTreeSet<u32>> {
    let mut packs = BTreeMap::<_, BTreeSet<u32>>::new();
    for name in before.files.keys().filter(|name| !now.files.contains_key(*name)) {
        if let Some(journal) = journal_of(name).filter(|(_, folder)| now.folders.contains(*folder))
            && let Some(pack) = name.rsplit('/').next().and_then(pack_number)
        {
            packs.entry(journal).or_default().insert(pack);
        }
    }
    packs
}

/// One of `packs` in which the journal has a live block. A pack is deleted only after the discards
/// of its blocks are durable.
fn live_pack(journal: &Path, packs: &BTreeSet<u32>) -> io::Result<Option<u32>> {
    // Opening would create the folder.
    std::fs::metadata(journal)?;
    let mut live = BTreeMap::<Cid, u32>::new();
    scan_disk(&FileDisk::open(journal)?, &mut |_, _, bytes| match peek_kind(bytes) {
        Some("packed") => {
            let Some((cid, location)) = PackedRef::read(bytes) else { return };
            live.remove(&cid);
            live.extend(location.pack().filter(|it| packs.contains(it)).map(|pack| (cid, pack)));
        }
        Some("discard") => {
            for cid in Discard::read(bytes).unwrap_or_default().blocks {
                live.remove(&cid);
            }
        }
        _ => {}
    })?;
    Ok(live.into_values().next())
}

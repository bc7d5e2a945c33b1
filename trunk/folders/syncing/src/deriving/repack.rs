//! Removes the results of expired files, duplicates and lost results, and merges small packs.
//!
//! A part that held a removed result is copied without it. If the part cannot be read or the copy
//! cannot be stored, its other results are removed too, and derived again.

use super::original::block;
use super::packs;
use rhizome_api::ApiError;
use rhizome_files::pack::{Builder, Draft, ENTRIES_MAX, Entry, Pack, PackId, PackKind, State};
use rhizome_files::{Digest, FolderId};
use rhizome_handlers::files::{Versions, read_chunk};
use rhizome_home::blocking::block_in_place;
use rhizome_node::Identity;
use rhizome_node::file_cache::{Exposure, Storage};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A pack with fewer entries is small.
const SMALL_ENTRIES: usize = ENTRIES_MAX / 4;

/// The small packs of a month are merged once there are this many.
const SMALL_PACKS_MIN: usize = 4;

/// One new pack copies parts of at most this size, which bounds memory.
const COPIED_BYTES_MAX: u64 = 32 << 20;

/// The entry that stays for each content hash: its state, its pack and its position there.
type Chosen = BTreeMap<Digest, (State, PackId, usize)>;

/// What the plan needs to know of a pack.
#[derive(Clone, Copy, Debug)]
struct Summary {
    id: PackId,
    entries: usize,
    kept: usize,
}

/// Returns whether it changed a pack.
pub(super) async fn run(replica: &Arc<Identity>, folder: FolderId) -> Result<bool, ApiError> {
    let (versions, mut has_packs) = (Versions::new(&**replica, folder), false);
    versions.each_pack(&mut |_| has_packs = true)?;
    if !has_packs {
        return Ok(false);
    }
    let exposure = Exposure::of(replica, false).await?;
    let (chosen, months) = block_in_place(|| survey(versions, &exposure))?;
    drop(exposure);
    let mut has_changed = false;
    for ((kind, month), summaries) in months {
        for old in plan(&summaries) {
            let rewrite = async |may_copy| {
                let builder = carry(replica, versions, &old, &chosen, may_copy).await?;
                let draft: Draft = builder.finish(kind, month.clone());
                packs::write(replica, folder, vec![(draft, old.clone())]).await
            };
            if let Err(error) = rewrite(true).await {
                tracing::debug!(%error, "cannot copy the thumbnails or text that stay");
                rewrite(false).await?;
            }
            has_changed = true;
        }
    }
    Ok(has_changed)
}

type Months = BTreeMap<(PackKind, String), Vec<Summary>>;

/// The least state wins, and then the least pack, so that racing devices keep the same entry.
fn survey(versions: Versions<'_>, exposure: &Exposure<'_>) -> Result<(Chosen, Months), ApiError> {
    let (mut chosen, mut months) = (Chosen::new(), Months::new());
    versions.each_pack(&mut |pack| {
        // A restore lists what its backup omits as being in a directory, where no part ever is.
        let is_lost = Vec::from_iter(pack.parts.iter().map(|part| {
            use Storage::{Lost, OtherDirectory, OwnDirectory};
            matches!(exposure.storage(part), Lost | OwnDirectory | OtherDirectory)
        }));
        for (at, entry) in pack.entries.iter().enumerate() {
            if !entry.slices().any(|slice| is_lost[slice.0 as usize]) {
                let this = (entry.state, pack.id, at);
                chosen.entry(entry.sha256).and_modify(|it| *it = this.min(*it)).or_insert(this);
            }
        }
        let summary = Summary { id: pack.id, entries: pack.entries.len(), kept: 0 };
        months.entry((pack.kind, pack.month)).or_default().push(summary);
    })?;
    // After the packs, so that a result that is added meanwhile has its version here.
    let mut live = Chosen::new();
    versions.each(&mut |version| {
        live.extend(version.ok().and_then(|version| chosen.remove_entry(&version.sha256)));
    })?;
    let mut kept = BTreeMap::<PackId, usize>::new();
    live.values().for_each(|(_, pack, _)| *kept.entry(*pack).or_default() += 1);
    for summary in months.values_mut().flatten() {
        summary.kept = kept.get(&summary.id).copied().unwrap_or_default();
    }
    Ok((live, months))
}

/// The groups of one month's packs that each become one pack.
fn plan(packs: &[Summary]) -> Vec<Vec<PackId>> {
    let is_small = |pack: &&Summary| pack.kept < SMALL_ENTRIES;
    let merges = packs.iter().filter(is_small).count() >= SMALL_PACKS_MIN;
    let mut groups = Vec::<(Vec<PackId>, usize, bool)>::new();
    for pack in packs {
        let shrinks = pack.kept < pack.entries || pack.kept == 0;
        if !(shrinks || merges && is_small(&pack)) {
            continue;
        }
        match groups.last_mut() {
            Some((ids, kept, changes))
                if *kept + pack.kept <= ENTRIES_MAX && ids.len() < ENTRIES_MAX =>
            {
                ids.push(pack.id);
                (*kept, *changes) = (*kept + pack.kept, true);
            }
            _ => groups.push((vec![pack.id], pack.kept, shrinks)),
        }
    }
    groups.into_iter().filter_map(|(ids, _, changes)| changes.then_some(ids)).collect()
}

/// Collects the entries of `old` that stay.
async fn carry(
    replica: &Identity,
    versions: Versions<'_>,
    old: &[PackId],
    chosen: &Chosen,
    may_copy: bool,
) -> Result<Builder, ApiError> {
    let (mut builder, mut copied_bytes) = (Builder::default(), 0);
    for id in old {
        let Some(pack) = versions.pack(*id)? else { continue };
        let (kept, mixed) = split(&pack, chosen);
        let mut opened = BTreeMap::new();
        for number in mixed.iter().filter(|_| may_copy) {
            let part = &pack.parts[*number as usize];
            copied_bytes += part.bytes;
            if copied_bytes <= COPIED_BYTES_MAX {
                let read = read_chunk(part, 0, |cid| block(replica, cid, true)).await;
                opened.extend(read.ok().map(|bytes| (*number, bytes)));
            }
        }
        for entry in kept {
            if entry.slices().all(|it| !mixed.contains(&it.0) || opened.contains_key(&it.0)) {
                builder.carry(&pack, entry, &opened);
            }
        }
    }
    Ok(builder)
}

/// The entries that stay, and the parts that they share with removed ones.
fn split<'a>(pack: &'a Pack, chosen: &Chosen) -> (Vec<&'a Entry>, BTreeSet<u32>) {
    let (mut kept, mut removed) = (Vec::new(), Vec::new());
    for (at, entry) in pack.entries.iter().enumerate() {
        let stays = chosen.get(&entry.sha256) == Some(&(entry.state, pack.id, at));
        if stays { &mut kept } else { &mut removed }.push(entry);
    }
    let parts = |entries: &[&Entry]| {
        BTreeSet::from_iter(entries.iter().flat_map(|it| it.slices()).map(|slice| slice.0))
    };
    let mixed = &parts(&kept) & &parts(&removed);
    (kept, mixed)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Plans packs with these numbers of entries and of kept entries.
    fn groups(packs: &[(usize, usize)]) -> Vec<Vec<u8>> {
        let summary = |(id, &(entries, kept))| Summary { id: PackId([id; 16]), entries, kept };
        let planned = plan(&Vec::from_iter((0..).zip(packs).map(summary)));
        planned.iter().map(|ids| ids.iter().map(|id| id.0[0]).collect()).collect()
    }

    #[test]
    fn only_shrinking_packs_and_many_small_ones_are_rewritten() {
        assert!(groups(&[(256, 256), (1, 1), (2, 2), (3, 3)]).is_empty());
        assert_eq!(groups(&[(256, 255), (1, 1), (9, 2), (64, 64)]), [[0], [2]]);
        assert_eq!(groups(&[(64, 64), (1, 1), (1, 1), (1, 0), (1, 1)]), [[1, 2, 3, 4]]);
        assert_eq!(groups(&[(63, 63); 5]), [[0, 1, 2, 3]], "the fifth would not change");
    }
}

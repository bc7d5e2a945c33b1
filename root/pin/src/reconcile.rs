//! The loop that makes the world match the wish: plan, take one step, act, look again.

use crate::plan::{Pin, Present, Step, plan};
use crate::target::{Audit, PinError, PinTarget};
use crate::{Batch, Findings};
use rhizome_block::{Block, Cid};
use std::collections::BTreeMap;

/// Why a step could not be done. The others go on; the next run tries again.
enum Setback {
    /// The target did not do it.
    Target(PinError),
    /// This block should be kept elsewhere, and is not here either.
    Missing(Cid),
}

/// What one run did.
#[derive(Debug, Default)]
pub struct Record {
    /// Blocks handed over.
    pub put: usize,
    /// Blocks proven.
    pub proven: usize,
    /// Blocks that a holder had acknowledged and could not prove; they are handed over again.
    pub lost: Vec<(String, Cid)>,
    /// Targets that failed, and why.
    pub failed: BTreeMap<String, PinError>,
    /// Pins that were passed over, by their manifests, each with a block that is not here either.
    pub incomplete: BTreeMap<Cid, Cid>,
}

/// Brings every pin to its targets and lets those that are due prove what they hold. `read` gives
/// a block that is stored here; `known` is what was known before and is brought up to date.
pub fn reconcile(
    wanted: &[Pin],
    targets: &mut [Box<dyn PinTarget>],
    known: &mut Present,
    read: &dyn Fn(&Cid) -> Option<Vec<u8>>,
    now_ms: u64,
    dice: [u8; 32],
) -> Record {
    let mut record = Record::default();
    loop {
        let usable: Present = known
            .iter()
            .filter(|(name, _)| !record.failed.contains_key(*name))
            .map(|(name, holding)| (name.clone(), holding.clone()))
            .collect();
        let is_possible = |step: &Step| match step {
            Step::Put { manifest, .. } => !record.incomplete.contains_key(manifest),
            Step::Audit { .. } => true,
        };
        let Some(step) = plan(wanted, &usable, now_ms, dice).into_iter().find(is_possible) else {
            return record;
        };
        let (Step::Put { target, manifest, .. } | Step::Audit { target, manifest, .. }) = &step;
        let name = target.clone();
        let Some(target) = targets.iter_mut().find(|target| target.name() == name) else {
            known.remove(&name);
            continue;
        };
        let held = known.entry(name.clone()).or_default();
        let done = match &step {
            Step::Put { blocks, .. } => put(&mut **target, blocks, read).map(|()| {
                held.blocks.extend(blocks);
                record.put += blocks.len();
            }),
            Step::Audit { blocks, .. } => {
                let pin = wanted.iter().find(|pin| pin.manifest == *manifest);
                audit(&mut **target, blocks, pin).map_err(Setback::Target).map(|findings| {
                    for cid in findings.unrepaired() {
                        held.blocks.remove(cid);
                        record.lost.push((name.clone(), *cid));
                    }
                    held.audited_ms.insert(*manifest, now_ms);
                    record.proven += findings.intact().len();
                })
            }
        };
        match done {
            Ok(()) => {}
            Err(Setback::Missing(cid)) => {
                tracing::warn!(%manifest, %cid, "pinned block is missing locally");
                record.incomplete.insert(*manifest, cid);
            }
            Err(Setback::Target(error)) => {
                let why = &error as &dyn std::error::Error;
                tracing::warn!(target = name, error = why, "pin failed");
                record.failed.insert(name, error);
            }
        }
    }
}

/// Has a target read back a sample of a pin, and the rest if the sample shows damage.
fn audit(
    target: &mut dyn PinTarget,
    sample: &[Cid],
    pin: Option<&Pin>,
) -> Result<Findings, PinError> {
    let record = |findings: &mut Findings, Audit { proven, missing }| {
        proven.into_iter().for_each(|cid| findings.record_intact(cid));
        missing.into_iter().for_each(|cid| findings.record_damage(cid));
    };
    let mut findings = Findings::default();
    record(&mut findings, target.audit(sample)?);
    let remaining = findings.remaining(&pin.map(Pin::all).unwrap_or_default());
    if !remaining.is_empty() {
        record(&mut findings, target.audit(&remaining)?);
    }
    Ok(findings)
}

fn put(
    target: &mut dyn PinTarget,
    cids: &[Cid],
    read: &dyn Fn(&Cid) -> Option<Vec<u8>>,
) -> Result<(), Setback> {
    let mut batch = Batch::default();
    for cid in cids {
        let bytes = read(cid).ok_or(Setback::Missing(*cid))?;
        if let Some(full) = batch.push(Block { cid: *cid, bytes }) {
            target.put(&full).map_err(Setback::Target)?;
        }
    }
    target.put(&batch.take()).map_err(Setback::Target)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{DirectoryTarget, Holding};
    use std::collections::BTreeSet;
    use std::fs;

    fn world() -> (Vec<Pin>, BTreeMap<Cid, Vec<u8>>) {
        let blocks: Vec<Block> =
            (0..50u8).map(|n| Block::raw(vec![n; 100 + usize::from(n)])).collect();
        let manifest = Block::raw(b"the list".to_vec());
        let pin = Pin {
            manifest: manifest.cid,
            blocks: blocks.iter().map(|block| block.cid).collect(),
            targets: BTreeSet::from(["attic".to_owned()]),
        };
        let stored = blocks.into_iter().chain([manifest]);
        (vec![pin], stored.map(|block| (block.cid, block.bytes)).collect())
    }

    fn attic(path: &std::path::Path) -> Vec<Box<dyn PinTarget>> {
        vec![Box::new(DirectoryTarget::open("attic", path).unwrap())]
    }

    #[test]
    fn a_pin_reaches_its_folder_and_what_is_damaged_there_is_handed_over_again() {
        let dir = tempfile::tempdir().unwrap();
        let (wanted, stored) = world();
        let read = |cid: &Cid| stored.get(cid).cloned();
        let mut known = Present::from([("attic".to_owned(), Holding::default())]);
        let mut targets = attic(dir.path());
        let first = reconcile(&wanted, &mut targets, &mut known, &read, 0, [7; 32]);
        assert_eq!((first.put, first.failed.len()), (51, 0));
        assert_eq!(first.proven, crate::AUDIT_BLOCKS);

        // Somebody changes one byte of every file: whatever is asked for is found missing.
        for entry in fs::read_dir(dir.path()).unwrap() {
            let path = entry.unwrap().path();
            let mut bytes = fs::read(&path).unwrap();
            bytes.iter_mut().skip(100).for_each(|byte| *byte ^= 1);
            fs::write(&path, bytes).unwrap();
        }
        let later = crate::AUDIT_PAUSE_MS;
        let second = reconcile(&wanted, &mut targets, &mut known, &read, later, [8; 32]);
        assert_eq!((second.lost.len(), second.put), (51, 51));
        let again = targets[0].audit(&[second.lost[0].1]).unwrap();
        assert_eq!(again.missing, Vec::new(), "the new copy is whole");
    }

    #[test]
    fn a_block_that_is_nowhere_is_told_and_stops_only_its_pin() {
        let dir = tempfile::tempdir().unwrap();
        let (mut wanted, stored) = world();
        let [manifest, block] = [b"list", b"gone"].map(|name| Block::raw(name.to_vec()).cid);
        wanted.insert(0, Pin { manifest, blocks: vec![block], ..wanted[0].clone() });
        let read = |cid: &Cid| stored.get(cid).cloned();
        let mut known = Present::from([("attic".to_owned(), Holding::default())]);
        let record = reconcile(&wanted, &mut attic(dir.path()), &mut known, &read, 0, [7; 32]);
        assert_eq!(record.incomplete, BTreeMap::from([(manifest, block)]));
        assert_eq!((record.put, record.proven), (51, crate::AUDIT_BLOCKS));
    }
}

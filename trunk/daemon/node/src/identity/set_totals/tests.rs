//! Adjusted totals equal scanned ones, and cost the same for any number of sets.

use super::*;
use rhizome_block::{Block, Codec};
use rhizome_identity::SigningKeys;
use rhizome_log::{ChainPosition, MemoryIndex, Visit};
use rhizome_replica::{Manifest, PinPurpose};
use std::ops::Bound;
use std::sync::atomic::{AtomicUsize, Ordering};

/// An index with its totals. It counts the rows that are read.
#[derive(Default)]
struct Pod {
    rows: MemoryIndex,
    reads: AtomicUsize,
    readers: Readers,
    totals: SetTotals,
    /// Written during the next scan of the acknowledgements.
    interruption: Mutex<Option<WriteBatch>>,
}

impl Index for Pod {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, IndexError> {
        self.reads.fetch_add(1, Ordering::Relaxed);
        self.rows.get(key)
    }

    fn scan(
        &self,
        from: Bound<&[u8]>,
        to: Bound<&[u8]>,
        reverse: bool,
        visit: &mut Visit<'_>,
    ) -> Result<(), IndexError> {
        let batch = lock(&self.interruption).take();
        batch.into_iter().for_each(|batch| self.commit(batch));
        self.rows.scan(from, to, reverse, &mut |key, value| {
            self.reads.fetch_add(1, Ordering::Relaxed);
            visit(key, value)
        })
    }

    fn write(&self, batch: WriteBatch) -> Result<(), IndexError> {
        self.rows.write(batch)
    }
}

type Report = (SetClasses, Vec<(Cid, Arc<SetState>)>, AttachmentCounts);

impl Pod {
    fn commit(&self, batch: WriteBatch) {
        self.totals.write(&self.readers, self, batch).unwrap();
    }

    fn report(&self, totals: &SetTotals) -> Report {
        (
            totals.classes(&self.readers, self).unwrap(),
            totals.checkpoints(&self.readers, self).unwrap(),
            totals.attachments(&self.readers, self).unwrap(),
        )
    }

    #[track_caller]
    fn check(&self) {
        assert_eq!(self.report(&self.totals), self.report(&SetTotals::default()));
        assert_eq!(self.unacknowledged(&self.totals), self.unacknowledged(&SetTotals::default()));
    }

    fn unacknowledged(&self, totals: &SetTotals) -> BTreeSet<Cid> {
        totals.unacknowledged(&self.readers, self).unwrap().unwrap()
    }

    /// Stores a set, refers to it, and gets the host's acknowledgement.
    fn save(&self, n: u32) {
        let set = set(PinPurpose::Attachment, b"files", &[n]);
        let pin = (key(&[space::PIN], &set.cid), Some(set.bytes));
        let kept = (key(&kept_prefix(1), &set.cid), Some(Vec::new()));
        for change in [pin, (reference(n, 1), Some(vec![1])), kept] {
            self.commit(WriteBatch { changes: vec![change] });
        }
    }
}

fn block(n: u32) -> Cid {
    Cid::of(Codec::Raw, &n.to_be_bytes())
}

fn set(purpose: PinPurpose, root: &[u8], blocks: &[u32]) -> Block {
    let blocks = blocks.iter().copied().map(block).collect();
    let manifest = Manifest::new(purpose, ChainPosition::default(), blocks, root.to_vec());
    manifest.sign(&SigningKeys::from_secret([1; 32]))
}

fn key(prefix: &[u8], cid: &Cid) -> Vec<u8> {
    [prefix, &cid.to_bytes()].concat()
}

fn kept_prefix(device: u8) -> Vec<u8> {
    [&[space::KEPT], &[device; 32][..]].concat()
}

fn reference(n: u32, bytes: u64) -> Vec<u8> {
    [&key(&ATTACHMENT_COUNTERS, &block(n))[..], &bytes.to_be_bytes()].concat()
}

#[test]
fn totals_follow_any_sequence_of_batches_even_during_their_scan() {
    let sets = [
        set(PinPurpose::Attachment, b"files", &[0, 1]),
        set(PinPurpose::Attachment, b"files*", &[1, 2, 3]),
        set(PinPurpose::Attachment, b"files:9:directory", &[4]),
        set(PinPurpose::Attachment, b"", &[3, 5]),
        set(PinPurpose::Snapshot, b"", &[0, 6]),
    ];
    let pod = Pod::default();
    for step in 0..3_000_u32 {
        let random = *block(step).digest();
        let mut batch = WriteBatch::default();
        for [row, which, other] in
            random.as_chunks::<3>().0.iter().take(1 + usize::from(random[31] % 4))
        {
            let set = &sets[usize::from(*which) % sets.len()];
            let is_put = other % 2 == 0;
            let (pin, listed) = (key(&[space::PIN], &set.cid), key(&[space::LISTED], &set.cid));
            let manifest = is_put.then(|| set.bytes.clone());
            batch.changes.extend(match row % 6 {
                0 => vec![(pin, manifest), (listed, None)],
                1 => vec![(pin, None), (listed, manifest)],
                2 | 3 => {
                    vec![(key(&kept_prefix((row % 2) * 255), &set.cid), is_put.then(Vec::new))]
                }
                _ => {
                    vec![(reference((which % 8).into(), (row % 2).into()), is_put.then(|| vec![1]))]
                }
            });
        }
        if random[30] < 16 {
            pod.totals.invalidate();
            *lock(&pod.interruption) = Some(batch);
            match random[29] % 2 {
                0 => drop(pod.totals.classes(&pod.readers, &pod).unwrap()),
                _ => _ = pod.totals.attachments(&pod.readers, &pod).unwrap(),
            }
        } else {
            pod.commit(batch);
        }
        if random[28] < 128 {
            pod.check();
        }
    }
}

#[test]
fn a_save_and_the_next_request_read_the_same_rows_for_ten_times_the_sets() {
    let reads = |sets| {
        let pod = Pod::default();
        (0..sets).for_each(|n| pod.save(n));
        pod.report(&pod.totals);
        pod.reads.store(0, Ordering::Relaxed);
        pod.save(sets);
        let (classes, _, attachments) = pod.report(&pod.totals);
        assert_eq!(Vec::from_iter(classes.into_values()), [u64::from(sets) + 1]);
        assert_eq!(attachments, AttachmentCounts { referenced: u64::from(sets) + 1, missing: 0 });
        let unsent = set(PinPurpose::Attachment, b"files", &[sets + 1]);
        let pin = (key(&[space::PIN], &unsent.cid), Some(unsent.bytes));
        pod.commit(WriteBatch { changes: vec![pin] });
        assert_eq!(pod.unacknowledged(&pod.totals), [unsent.cid].into());
        pod.reads.into_inner()
    };
    let (few, many) = (reads(30), reads(300));
    assert!(few == many && few < 40, "{few} and {many} rows");
}

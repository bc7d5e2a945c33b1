//! Readers of earlier moments, compared with copies that were made then.

use super::*;
use crate::BufferedIndex;
use crate::index::suite::scan;
use crate::segments::tests::Random;
use rhizome_log::MemoryIndex;
use std::ops::Bound::{Excluded, Included, Unbounded};

fn key(random: &mut Random) -> Vec<u8> {
    vec![random.below(40) as u8]
}

fn batch(random: &mut Random) -> WriteBatch {
    let change = |_| (key(random), (random.below(3) > 0).then(|| random.bytes(2)));
    WriteBatch { changes: (0..6).map(change).collect() }
}

fn copy(index: &dyn Index) -> MemoryIndex {
    scan(index, (Unbounded, Unbounded), false, usize::MAX).into_iter().collect()
}

#[test]
fn each_reader_sees_its_own_moment_though_batches_land_in_the_middle_of_its_scans() {
    // Its scans may write, and see some of what is written meanwhile.
    let index = BufferedIndex::with_layers(Arc::new(MemoryIndex::default()), 4_000).unwrap();
    let (readers, mut random, mut open) = (Readers::default(), Random(5), Vec::new());
    for _ in 0..1_000 {
        open.truncate(2);
        open.insert(0, (readers.begin(&index), copy(&index)));
        let (reader, then) = &open[random.below(open.len())];
        let (low, high) = (key(&mut random), key(&mut random));
        let from = [Included(&low[..]), Excluded(&low[..]), Unbounded][random.below(3)];
        let to = [Included(&high[..]), Excluded(&high[..]), Unbounded][random.below(3)];
        let (reverse, limit, mut found) = (random.below(2) == 0, 1 + random.below(30), Vec::new());
        let visit = &mut |key: &[u8], value: &[u8]| {
            found.push((key.to_vec(), value.to_vec()));
            readers.write(&index, batch(&mut random)).unwrap();
            assert_eq!(reader.get(&low).unwrap(), then.get(&low).unwrap());
            if found.len() < limit { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        };
        reader.scan(from, to, reverse, visit).unwrap();
        assert_eq!(found, scan(then, (from, to), reverse, limit));
        readers.write(&index, batch(&mut random)).unwrap();
    }
}

#[test]
fn a_reader_for_whom_too_much_is_kept_gets_an_error_and_holds_no_memory() {
    let (index, readers) = (MemoryIndex::default(), Readers::default());
    let write = |key: u8| {
        let changes = vec![(vec![key], Some(vec![0; UNDO_BYTES_MAX / 2]))];
        readers.write(&index, WriteBatch { changes }).unwrap();
    };
    (0..2).for_each(write);
    let reader = readers.begin(&index);
    write(0);
    assert!(reader.get(&[9]).is_ok());
    [1, 0].into_iter().for_each(write);
    assert!(
        reader.get(&[9]).unwrap_err().is_expired() && lock(&reader.undo.rows).before.is_empty()
    );
    assert!(readers.begin(&index).get(&[9]).is_ok());
}

#[test]
fn nothing_is_kept_of_rows_that_a_reader_does_not_care_for() {
    let (index, readers) = (MemoryIndex::default(), Readers::default());
    let reader = readers.begin(&index).narrowed(vec![b"a".to_vec()]);
    let changes = [b"ant", b"bee"].map(|key| (key.to_vec(), Some(Vec::new()))).into();
    readers.write(&index, WriteBatch { changes }).unwrap();
    assert_eq!(scan(&reader, (Unbounded, Unbounded), false, 9), [(b"bee".to_vec(), Vec::new())]);
}

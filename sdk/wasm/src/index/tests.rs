//! The index against a plain map, and which of its pages are opened and split.

use super::cache::CACHE_BYTES_MAX;
use super::page::PAGE_BYTES;
use super::snapshot::CHUNK_BYTES;
use super::*;
use rhizome_log::MemoryIndex;
use std::ops::ControlFlow;

type Row = (Vec<u8>, Vec<u8>);

/// At most eight rows, so that a scan that ends early is tried as well.
fn scan(index: &dyn Index, from: Bound<&[u8]>, to: Bound<&[u8]>, reverse: bool) -> Vec<Row> {
    let mut found = Vec::new();
    let visited = index.scan(from, to, reverse, &mut |key, value| {
        found.push((key.to_vec(), value.to_vec()));
        if found.len() < 8 { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    });
    visited.unwrap();
    found
}

fn saved(index: &SavedIndex) -> IndexSnapshot {
    index.snapshot(Vec::new()).unwrap()
}

/// So many pages, each of one row whose key is its number.
fn of_pages(pages: u8) -> SavedIndex {
    let index = SavedIndex::default();
    let changes = (0..pages).map(|n| (vec![n], Some(vec![n; PAGE_BYTES]))).collect();
    index.write(WriteBatch { changes }).unwrap();
    SavedIndex::default().read(&[], saved(&index)).unwrap()
}

#[test]
fn it_answers_as_a_map_does_whatever_was_saved_and_changed() {
    let mut dice = 7_u32;
    let mut next = |below: u32| {
        dice = dice.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        (dice >> 16) % below
    };
    let (map, mut index) = (MemoryIndex::default(), SavedIndex::default());
    for round in 0..300 {
        // Times in which it fills and times in which it empties, so that pages come and go.
        let kept = if round % 60 < 40 { 8 } else { 0 };
        let mut batch = WriteBatch::default();
        for n in 0..next(20) {
            let value = (next(10) < kept).then(|| vec![n as u8; PAGE_BYTES >> next(4)]);
            batch.changes.push((vec![next(30) as u8], value));
        }
        map.write(batch.clone()).unwrap();
        index.write(batch).unwrap();
        match next(4) {
            0 => index = SavedIndex::default().read(&[], saved(&index)).unwrap(),
            1 => drop(saved(&index)),
            _ => {}
        }
        for _ in 0..10 {
            let (one, other) = ([next(32) as u8], [next(32) as u8]);
            assert!(index.get(&one).unwrap() == map.get(&one).unwrap(), "round {round}");
            let bound = |kind, key| match kind {
                0 => Bound::Unbounded,
                1 => Bound::Included(key),
                _ => Bound::Excluded(key),
            };
            let (from, to) = (bound(next(3), &one[..]), bound(next(3), &other[..]));
            let reverse = next(2) == 0;
            let found = scan(&index, from, to, reverse);
            assert!(found == scan(&map, from, to, reverse), "round {round}");
        }
    }
}

#[test]
fn only_the_pages_are_opened_that_are_read_or_changed() {
    let index = of_pages(10);
    index.get(&[2]).unwrap().unwrap();
    assert_eq!(scan(&index, Bound::Included(&[4]), Bound::Included(&[5]), true).len(), 2);
    index.write(WriteBatch { changes: vec![(vec![8], Some(Vec::new()))] }).unwrap();
    saved(&index);
    let pages = index.pages.read().unwrap();
    let open: Vec<usize> = (0..pages.len()).filter(|at| pages[*at].is_open()).collect();
    assert_eq!(open, [2, 4, 5, 8]);
}

#[test]
fn a_page_that_grows_row_by_row_is_split_in_halves() {
    let index = SavedIndex::default();
    for n in (0..100_u8).rev() {
        let changes = vec![(vec![n], Some(vec![n; PAGE_BYTES / 10]))];
        index.write(WriteBatch { changes }).unwrap();
        saved(&index);
    }
    assert_eq!(index.pages.read().unwrap().len(), 10);
}

#[test]
fn pages_that_are_not_whole_or_out_of_order_are_no_index() {
    let of = |starts: &[&[u8]]| {
        let mut bytes = Vec::new();
        starts.iter().flat_map(|start| [start, &b"rows"[..]]).for_each(|p| put_part(&mut bytes, p));
        bytes
    };
    let whole = of(&[b"", b"a"]);
    let reads = |end: &usize| SavedIndex::default().read(&whole[..*end], []).is_some();
    assert_eq!((0..=whole.len()).filter(reads).collect::<Vec<_>>(), [12, 25]);
    assert!(SavedIndex::default().read(&of(&[b"a"]), []).is_none());
    assert!(SavedIndex::default().read(&of(&[b"", b"b", b"a"]), []).is_none());
    // What a page holds shows when it is needed.
    SavedIndex::default().read(&whole, []).unwrap().get(b"a").unwrap_err();
}

#[test]
fn large_rows_are_compressed_before_a_save_and_evicted_after_a_read() {
    let index = SavedIndex::default();
    let row = |n: u16| (n.to_be_bytes().to_vec(), Some(vec![n as u8; PAGE_BYTES]));
    index.write(WriteBatch { changes: (0..400).map(row).collect() }).unwrap();
    for (key, value) in (0..400).chain(0..10).map(row) {
        assert!(index.get(&key).unwrap() == value);
    }
    let pages = index.pages.read().unwrap();
    assert_eq!(pages.len(), 384);
    assert_eq!(pages.iter().filter(|page| page.is_open()).count(), CACHE_BYTES_MAX / PAGE_BYTES);
}

#[test]
fn a_snapshot_has_small_chunks_and_ignores_later_writes() {
    let random = std::iter::successors(Some(7_u32), |n| Some(n.wrapping_mul(1_664_525)));
    let value: Vec<u8> = random.map(|n| (n >> 24) as u8).take(PAGE_BYTES).collect();
    let index = SavedIndex::default();
    let changes = (0..100).map(|n| (vec![n], Some(value.clone()))).collect();
    index.write(WriteBatch { changes }).unwrap();
    let snapshot = saved(&index);
    index.write(WriteBatch { changes: vec![(vec![99], None)] }).unwrap();
    index.compact().unwrap();
    let chunks: Vec<Vec<u8>> = snapshot.collect();
    assert_eq!(chunks.len(), 3);
    assert!(chunks.iter().all(|chunk| chunk.len() < CHUNK_BYTES + 2 * PAGE_BYTES));
    for read in
        [SavedIndex::default().read(&chunks.concat(), []), SavedIndex::default().read(&[], chunks)]
    {
        let read = read.unwrap();
        assert!((0..100).all(|n| read.get(&[n]).unwrap().as_ref() == Some(&value)));
    }
}

//! An index whose pages are in a file.

use super::cache::PAGED_CACHE_BYTES_MAX;
use super::page::PAGE_BYTES;
use super::*;
use rhizome_log::MemoryIndex;
use std::ops::ControlFlow;
use std::sync::atomic::AtomicBool;

#[derive(Default)]
struct File {
    bytes: Mutex<Vec<u8>>,
    is_full: AtomicBool,
    is_corrupt: AtomicBool,
}

impl PageDisk for Arc<File> {
    fn write_at(&self, offset: u64, bytes: &[u8]) -> bool {
        let (mut all, end) = (self.bytes.lock().unwrap(), offset as usize + bytes.len());
        if end > all.len() && !self.is_full.load(Ordering::Relaxed) {
            all.resize(end, 0);
        }
        all.get_mut(offset as usize..end).map(|range| range.copy_from_slice(bytes)).is_some()
    }

    fn read_at(&self, offset: u64, buffer: &mut [u8]) {
        buffer.copy_from_slice(&self.bytes.lock().unwrap()[offset as usize..][..buffer.len()]);
    }

    fn report_corrupt(&self) {
        self.is_corrupt.store(true, Ordering::Relaxed);
    }
}

fn paged(file: &Arc<File>) -> SavedIndex {
    SavedIndex::paged(Box::new(Arc::clone(file)), [7; 32])
}

fn save(index: &SavedIndex) -> Vec<Vec<u8>> {
    let chunks = index.snapshot(Vec::new()).unwrap().collect();
    index.note_saved();
    chunks
}

fn rows(index: &dyn Index) -> Vec<(Vec<u8>, Vec<u8>)> {
    let mut rows = Vec::new();
    let all = index.scan(Bound::Unbounded, Bound::Unbounded, false, &mut |key, value| {
        rows.push((key.to_vec(), value.to_vec()));
        ControlFlow::Continue(())
    });
    all.map(|()| rows).unwrap()
}

fn fill(index: &dyn Index, count: u32, value: u8, bytes: usize) {
    let key = |n: u32| n.wrapping_mul(2_654_435_761).to_be_bytes().to_vec();
    let changes = (0..count).map(|n| (key(n), Some(vec![value; bytes]))).collect();
    index.write(WriteBatch { changes }).unwrap();
}

#[test]
fn a_crash_leaves_the_saved_index_whole_and_the_file_stops_growing() {
    let (file, map) = (Arc::default(), MemoryIndex::default());
    let (mut index, mut sizes) = (paged(&file), Vec::new());
    for round in 0..12 {
        fill(&index, 2000, round, 100);
        fill(&map, 2000, round, 100);
        let saved = save(&index);
        for unsaved in [100, 101, 102] {
            fill(&index, 1500, unsaved, 90);
            // A save that fails.
            drop(index.snapshot(Vec::new()));
        }
        drop(index);
        index = paged(&file).read(&[], saved).unwrap();
        assert!(rows(&index) == rows(&map), "round {round}");
        sizes.push(file.bytes.lock().unwrap().len());
    }
    assert!(sizes[11] < sizes[2] * 5 / 4, "{sizes:?}");
}

#[test]
fn memory_holds_only_the_cache_and_a_bounded_amount_of_changes() {
    let index = paged(&Arc::default());
    let count = (3 * PAGED_CACHE_BYTES_MAX / 400) as u32;
    fill(&index, count, 1, 400);
    assert_eq!(rows(&index).len(), count as usize);
    let pages = index.pages.read().unwrap();
    assert!(pages.iter().map(Page::changed_bytes).sum::<usize>() <= CHANGED_BYTES_MAX + 1000);
    assert!(pages.iter().all(|page| matches!(page.body, Body::File(_))));
    let open = pages.iter().filter(|page| page.is_open()).count();
    assert!(open <= PAGED_CACHE_BYTES_MAX / PAGE_BYTES + 8, "{open} of {}", pages.len());
}

#[test]
fn pages_stay_in_memory_while_the_file_is_full_and_move_when_they_are_read_again() {
    let (file, map) = (Arc::<File>::default(), MemoryIndex::default());
    let index = paged(&file);
    fill(&index, 1000, 1, 100);
    save(&index);
    file.is_full.store(true, Ordering::Relaxed);
    for target in [&index as &dyn Index, &map] {
        fill(target, 3000, 2, 100);
        let large = (vec![9], Some(Vec::from_iter((0..500_000_u32).flat_map(u32::to_le_bytes))));
        target.write(WriteBatch { changes: vec![large] }).unwrap();
    }
    let saved = save(&index);
    assert!(rows(&index) == rows(&map));
    file.is_full.store(false, Ordering::Relaxed);
    let moved = paged(&file).read(&[], saved).unwrap();
    assert!(moved.is_converted && rows(&moved) == rows(&map));
    assert!(SavedIndex::default().read(&[], save(&moved)).is_none(), "it needs its file");
}

#[test]
fn a_corrupt_page_is_an_error_and_is_reported() {
    let file = Arc::<File>::default();
    let index = paged(&file);
    fill(&index, 1, 1, 100);
    let index = paged(&file).read(&[], save(&index)).unwrap();
    file.bytes.lock().unwrap()[20] ^= 1;
    index.get(&[0; 4]).unwrap_err();
    assert!(file.is_corrupt.load(Ordering::Relaxed));
}

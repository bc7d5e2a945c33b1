//! A paged map equals an ordinary one, whatever its scratch file does.

use super::*;
use crate::ids::Ids;
use std::sync::Mutex;

/// A scratch file in memory. Clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Memory(Arc<Mutex<File>>);

#[derive(Debug, Default)]
struct File {
    bytes: Vec<u8>,
    is_full: bool,
}

impl Scratch for Memory {
    fn write(&mut self, offset: u64, bytes: &[u8]) -> Result<(), DiskError> {
        let (file, end) = (&mut *self.0.lock().unwrap(), offset as usize + bytes.len());
        file.bytes.resize(file.bytes.len().max(end), 0);
        file.bytes[offset as usize..end].fill(0xff);
        if file.is_full {
            return Err(DiskError::Full);
        }
        file.bytes[offset as usize..end].copy_from_slice(bytes);
        Ok(())
    }

    fn read(&mut self, offset: u64, buffer: &mut [u8]) -> Result<(), DiskError> {
        buffer.copy_from_slice(&self.0.lock().unwrap().bytes[offset as usize..][..buffer.len()]);
        Ok(())
    }

    fn clear(&mut self) {
        self.0.lock().unwrap().bytes.clear();
    }
}

/// A map that evicts a page at almost every step.
pub(crate) fn tiny(file: &Memory) -> PagedMap {
    let limits = Limits { page_bytes: 256, cached_pages_max: 2, ..Limits::default() };
    PagedMap::new(Box::new(file.clone()), &limits)
}

fn record(key: &[u8], value: &[u8]) -> (Vec<u8>, Vec<u8>) {
    (key.to_vec(), value.to_vec())
}

#[test]
fn random_operations_match_a_btree_also_while_the_disk_is_full() {
    let (file, mut ids) = (Memory::default(), Ids::new([1; 32]));
    let (mut map, mut model) = (tiny(&file), BTreeMap::new());
    for step in 0..12_000 {
        file.0.lock().unwrap().is_full = step % 1000 > 800;
        let [operation, size, first, second, key_len, other] = ids.draw();
        let key = [first % 16, second % 16, first / 128][..usize::from(key_len % 4)].to_vec();
        // The map grows and shrinks in turn.
        if operation < [200, 10][step / 3000 % 2] {
            let value = vec![other; if size < 8 { 700 } else { usize::from(size % 60) }];
            map.insert(&key, &value);
            model.insert(key.clone(), value);
        } else {
            map.remove(&key);
            model.remove(&key);
        }
        assert_eq!(map.get(&key, <[u8]>::to_vec).as_ref(), model.get(&key));
        let to = vec![first % 16 + other % 3, 16];
        let expected = model.range(key.clone()..to.clone()).map(|(key, value)| record(key, value));
        assert!(map.range(key, Some(to), record).eq(expected), "step {step}");
        assert_eq!(map.len(), model.len());
    }
    assert!(map.range(Vec::new(), None, record).eq(model));
    assert!(file.0.lock().unwrap().bytes.len() < 100_000, "extents are used again");
}

#[test]
fn a_damaged_page_is_an_error_and_never_an_absent_key() {
    let file = Memory::default();
    let mut map = tiny(&file);
    (0..=u8::MAX).for_each(|key| map.insert(&[key], &[key; 27]));
    file.0.lock().unwrap().bytes[100] ^= 1;
    let found = (0..=u8::MAX).map(|key| recover(|| map.get(&[key], |value| value[0]) == Some(key)));
    let (right, failed): (Vec<_>, Vec<_>) = found.partition(|found| *found == Ok(true));
    assert_eq!((right.len(), failed.len()), (248, 8));
    assert!(failed.iter().all(Result::is_err));
}

#[test]
fn a_subtree_excludes_siblings_that_share_its_prefix() {
    let mut map = tiny(&Memory::default());
    for key in ["a", "a\0id", "a b", "a.txt", "a/b", "a/b/c", "a0", "b"] {
        map.insert(key.as_bytes(), &[0; 100]);
    }
    let root = path_of(b"a");
    let keys = |root| Vec::from_iter(map.within(root, |key, _| key.escape_ascii().to_string()));
    assert_eq!(keys(Some(&root)), ["a", "a\\x00id", "a/b", "a/b/c"]);
    assert_eq!(keys(None).len(), 8);
}

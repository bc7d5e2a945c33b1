//! The size of a store's segments and packs, for status and planning.

use rhizome_home::IdentityHome;
use rhizome_home::blocking::lock;
use std::sync::Mutex;
use std::time::{Duration, Instant};

/// A store with fewer files is measured for every request.
const FILES_FEW: u32 = 1000;

/// A larger one's size is reused this long for each file: five minutes at 2 TB.
const REUSE_PER_FILE: Duration = Duration::from_micros(2500);

/// The last measurement of a large store, and when it expires.
#[derive(Default)]
pub(crate) struct StoreSize(Mutex<Option<(u64, Instant)>>);

impl StoreSize {
    /// It blocks.
    pub(crate) fn bytes(&self, home: &IdentityHome) -> u64 {
        self.bytes_at(Instant::now(), || {
            let entries = std::fs::read_dir(home.store_dir().join("segments"));
            let sizes = entries.into_iter().flatten().flatten().filter_map(|it| it.metadata().ok());
            sizes.fold((0, 0), |(files, bytes), it| (files + 1, bytes + it.len()))
        })
    }

    /// `measure` returns the number of files and their size.
    fn bytes_at(&self, now: Instant, measure: impl FnOnce() -> (u32, u64)) -> u64 {
        let mut last = lock(&self.0);
        if let Some((bytes, _)) = last.filter(|(_, until)| now < *until) {
            return bytes;
        }
        let (files, bytes) = measure();
        *last = (files >= FILES_FEW).then(|| (bytes, now + REUSE_PER_FILE * files));
        bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_store_of_many_files_is_not_measured_every_time() {
        let (size, start) = (StoreSize::default(), Instant::now());
        let at = |s, files, bytes| size.bytes_at(start + Duration::from_secs(s), || (files, bytes));
        assert_eq!([at(0, 999, 1), at(0, 120_000, 2), at(299, 0, 3), at(300, 0, 4)], [1, 2, 2, 4]);
    }
}

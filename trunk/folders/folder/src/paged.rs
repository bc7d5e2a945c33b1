//! An ordered map of byte strings that keeps only its recently used pages in memory.
//!
//! The other pages are in a [`Scratch`] file. Nothing there has to survive a crash, because each
//! map is a copy of the state file or of the store.
//!
//! # Failures
//!
//! A page that cannot be written stays in memory. A page that cannot be read back must never look
//! empty, so the read unwinds to [`recover`], and the engine loads the folder as after a crash.

mod cache;
mod page;
#[cfg(test)]
pub(crate) mod tests;

use crate::config::Limits;
use crate::disk::{DiskError, Scratch};
use cache::{Cache, PageId};
use page::Page;
use rhizome_files::RelPath;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Bound::{Included, Unbounded};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;

/// Decodes a key and its value.
pub(crate) type Decode<T> = fn(&[u8], &[u8]) -> T;

/// The map. Besides its cache, it needs about 100 bytes of memory per page.
#[derive(Debug)]
pub(crate) struct PagedMap {
    /// The pages by their lower bounds. The first bound is empty.
    pages: BTreeMap<Box<[u8]>, PageId>,
    cache: RefCell<Cache>,
    page_bytes: usize,
    len: usize,
}

/// The payload with which a failed read unwinds.
struct Unreadable(DiskError);

/// Runs `work`. After an error, the caller must drop the maps that it used.
pub(crate) fn recover<T>(work: impl FnOnce() -> T) -> Result<T, DiskError> {
    catch_unwind(AssertUnwindSafe(work)).map_err(|payload| match payload.downcast::<Unreadable>() {
        Ok(unreadable) => unreadable.0,
        Err(other) => resume_unwind(other),
    })
}

impl PagedMap {
    pub fn new(scratch: Box<dyn Scratch>, limits: &Limits) -> Self {
        let cache = Cache::new(scratch, limits.page_bytes, limits.cached_pages_max).into();
        let mut map = Self { pages: BTreeMap::new(), cache, page_bytes: limits.page_bytes, len: 0 };
        map.clear();
        map
    }

    pub fn clear(&mut self) {
        let cache = self.cache.get_mut();
        cache.clear();
        (self.pages, self.len) = ([(Box::default(), cache.add(Page::default()))].into(), 0);
    }

    pub fn len(&self) -> usize {
        self.len
    }

    pub fn get<T>(&self, key: &[u8], decode: impl FnOnce(&[u8]) -> T) -> Option<T> {
        let page = self.page(self.locate(key).1);
        page.find(key).ok().map(|at| decode(page.record(at).1))
    }

    /// Adds or replaces a value.
    pub fn insert(&mut self, key: &[u8], value: &[u8]) {
        let id = self.locate(key).1;
        let is_last_page = self.pages.values().next_back() == Some(&id);
        let cache = self.cache.get_mut();
        let page = or_unwind(cache.get_mut(id));
        let found = page.find(key);
        match found {
            Ok(at) => page.remove(at),
            Err(_) => self.len += 1,
        }
        let at = found.unwrap_or_else(|at| at);
        page.insert(at, key, value);
        if page.bytes().len() > self.page_bytes && page.len() > 1 {
            // Ascending keys then leave full pages behind.
            let is_appended = is_last_page && at + 1 == page.len();
            let (bound, upper) = page.split_off(if is_appended { at } else { page.len() / 2 });
            self.pages.insert(bound, cache.add(upper));
        }
    }

    pub fn remove(&mut self, key: &[u8]) {
        let (bound, id) = self.locate(key);
        let Ok(at) = self.page(id).find(key) else { return };
        let bound = Box::<[u8]>::from(bound);
        let page = or_unwind(self.cache.get_mut().get_mut(id));
        page.remove(at);
        self.len -= 1;
        if page.len() == 0 && !bound.is_empty() {
            self.pages.remove(&bound);
            self.cache.get_mut().remove(id);
        }
    }

    /// The records with `from <= key < to`, in order. It reads each page when it gets there.
    pub fn range<T>(
        &self,
        from: Vec<u8>,
        to: Option<Vec<u8>>,
        decode: Decode<T>,
    ) -> impl Iterator<Item = T> + use<'_, T> {
        let pages = self.pages.range::<[u8], _>((Included(self.locate(&from).0), Unbounded));
        let end = to.clone();
        let pages =
            pages.take_while(move |(bound, _)| end.as_ref().is_none_or(|end| bound[..] < end[..]));
        pages.flat_map(move |(_, id)| {
            let page = self.page(*id);
            let position = |key: &Vec<u8>| page.find(key).unwrap_or_else(|at| at);
            let positions = position(&from)..to.as_ref().map_or(page.len(), position);
            positions.map(move |at| {
                let (key, value) = page.record(at);
                decode(key, value)
            })
        })
    }

    /// The records of `path`. Their keys are the path, optionally followed by a NUL and more.
    pub fn at<T>(&self, path: &str, decode: Decode<T>) -> impl Iterator<Item = T> + use<'_, T> {
        self.range(path.into(), Some([path.as_bytes(), &[1]].concat()), decode)
    }

    /// The records of the paths strictly below `directory`.
    pub fn below<T>(
        &self,
        directory: &RelPath,
        decode: Decode<T>,
    ) -> impl Iterator<Item = T> + use<'_, T> {
        // `0` is the character after `/`.
        let [from, to] = [b"/", b"0"].map(|last| [directory.as_str().as_bytes(), last].concat());
        self.range(from, Some(to), decode)
    }

    /// The records of the paths at and below `root`, or all of them.
    pub fn within<T>(
        &self,
        root: Option<&RelPath>,
        decode: Decode<T>,
    ) -> impl Iterator<Item = T> + use<'_, T> {
        let own = root.map(|root| self.at(root.as_str(), decode));
        let below = root.map(|root| self.below(root, decode));
        let all = root.is_none().then(|| self.range(Vec::new(), None, decode));
        own.into_iter()
            .flatten()
            .chain(below.into_iter().flatten())
            .chain(all.into_iter().flatten())
    }

    /// The page that would hold `key`, with its lower bound.
    fn locate(&self, key: &[u8]) -> (&[u8], PageId) {
        let found = self.pages.range::<[u8], _>((Unbounded, Included(key))).next_back();
        found.map(|(bound, id)| (&**bound, *id)).expect("the first bound is empty")
    }

    fn page(&self, id: PageId) -> Arc<Page> {
        or_unwind(self.cache.borrow_mut().get(id).cloned())
    }
}

/// Decodes a path that the engine has put into a map.
pub(crate) fn path_of(bytes: &[u8]) -> RelPath {
    let path = str::from_utf8(bytes).ok().and_then(|text| RelPath::parse(text).ok());
    path.expect("pages are checksummed")
}

/// Takes the first `N` bytes of a record that the engine has put into a map.
pub(crate) fn take<const N: usize>(bytes: &mut &[u8]) -> [u8; N] {
    let (first, rest) = bytes.split_first_chunk().expect("pages are checksummed");
    *bytes = rest;
    *first
}

fn or_unwind<T>(read: Result<T, DiskError>) -> T {
    read.unwrap_or_else(|error| resume_unwind(Box::new(Unreadable(error))))
}

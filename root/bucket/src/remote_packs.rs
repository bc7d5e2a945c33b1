//! The block packs of an open volume. Only their extents are local, and uncommitted appends.

use crate::chunks::Chunks;
use crate::lock;
use crate::manifest::{Extent, Manifest, Operation};
use rhizome_store::PACK_BYTES_MAX;
use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::sync::{Arc, Mutex};

/// Changes must not overlap. Reads may happen at any time.
pub(crate) struct RemotePacks {
    chunks: Chunks,
    state: Mutex<State>,
}

struct State {
    files: Manifest,
    bytes: u64,
    /// The contents of the objects that the next commit uploads, by name.
    staged: BTreeMap<String, Arc<Vec<u8>>>,
}

impl RemotePacks {
    pub(crate) fn new(chunks: Chunks, files: Manifest) -> Self {
        let state = State { bytes: files.bytes(), files, staged: BTreeMap::new() };
        Self { chunks, state: state.into() }
    }

    pub(crate) fn files(&self) -> Manifest {
        lock(&self.state).files.clone()
    }

    pub(crate) fn names(&self) -> Vec<String> {
        lock(&self.state).files.0.keys().cloned().collect()
    }

    /// The size of all packs.
    pub(crate) fn bytes(&self) -> u64 {
        lock(&self.state).bytes
    }

    pub(crate) fn staged_bytes(&self) -> usize {
        lock(&self.state).staged.values().map(|object| object.len()).sum()
    }

    pub(crate) fn len(&self, file: &str) -> io::Result<u64> {
        lock(&self.state).files.len(file).ok_or_else(|| not_found(file))
    }

    /// Applies an operation other than an append.
    pub(crate) fn apply(&self, operation: &Operation) -> io::Result<()> {
        let mut state = lock(&self.state);
        let file = operation.files().next().expect("an operation has a file");
        match (operation, state.files.0.contains_key(file)) {
            (Operation::Create(_), true) => return Err(ErrorKind::AlreadyExists.into()),
            (Operation::Create(_), false) | (_, true) => {}
            (_, false) => return Err(not_found(file)),
        }
        let dropped = match operation {
            Operation::Remove(file) | Operation::Rename(_, file) => {
                state.files.0.get(file).cloned()
            }
            _ => None,
        };
        let size = |files: &Manifest| operation.files().filter_map(|it| files.len(it)).sum::<u64>();
        state.bytes -= size(&state.files);
        state.files.apply(operation.clone()).expect("the file exists");
        state.bytes += size(&state.files);
        drop(state);
        dropped.iter().flatten().for_each(|extent| self.chunks.forget(extent));
        Ok(())
    }

    /// Adds a file whose extents are in the bucket.
    pub(crate) fn adopt(&self, file: &str, extents: Vec<Extent>) {
        let mut state = lock(&self.state);
        state.files.0.insert(file.to_owned(), extents);
        state.bytes = state.files.bytes();
    }

    /// Stages an append, and records it in `operations`. Consecutive appends share an object.
    pub(crate) fn append(
        &self,
        file: &str,
        bytes: &[u8],
        operations: &mut Vec<Operation>,
        new_name: &dyn Fn() -> String,
    ) -> io::Result<()> {
        let state = &mut *lock(&self.state);
        let extents = state.files.0.get_mut(file).ok_or_else(|| not_found(file))?;
        let added = bytes.len() as u64;
        state.bytes += added;
        if let Some(Operation::Append(last, Extent::Chunks(name, len))) = operations.last_mut()
            && last == file
            && *len + added <= PACK_BYTES_MAX
            && let Some(object) = state.staged.get_mut(name)
        {
            Arc::make_mut(object).extend_from_slice(bytes);
            *len += added;
            extents.pop();
            extents.push(Extent::Chunks(name.clone(), *len));
        } else if added > 0 {
            let name = new_name();
            state.staged.insert(name.clone(), Arc::new(bytes.to_vec()));
            extents.push(Extent::Chunks(name.clone(), added));
            operations.push(Operation::Append(file.to_owned(), Extent::Chunks(name, added)));
        }
        Ok(())
    }

    /// Uploads the staged objects.
    pub(crate) fn upload(&self) -> io::Result<()> {
        let staged = lock(&self.state).staged.clone();
        staged.iter().try_for_each(|(name, object)| self.chunks.upload(name, object))?;
        lock(&self.state).staged.clear();
        Ok(())
    }

    /// `read` gets the parts that are not in memory.
    pub(crate) fn read_at(
        &self,
        file: &str,
        offset: u64,
        buffer: &mut [u8],
        read: impl Fn(&Chunks, &Extent, usize, &mut [u8]) -> io::Result<()>,
    ) -> io::Result<usize> {
        let state = lock(&self.state);
        let (mut skip, mut filled, mut stored) = (offset, 0, Vec::new());
        for extent in state.files.0.get(file).ok_or_else(|| not_found(file))? {
            if skip >= extent.len() {
                skip -= extent.len();
                continue;
            }
            let start = std::mem::take(&mut skip) as usize;
            let count = (extent.len() as usize - start).min(buffer.len() - filled);
            let in_memory = match extent {
                Extent::Inline(bytes) => Some(&bytes[..]),
                _ => extent.pack().and_then(|name| state.staged.get(name)).map(|it| &it[..]),
            };
            match in_memory {
                Some(bytes) => buffer[filled..][..count].copy_from_slice(&bytes[start..][..count]),
                None => stored.push((extent.clone(), start, filled..filled + count)),
            }
            filled += count;
            if filled == buffer.len() {
                break;
            }
        }
        drop(state);
        for (extent, start, target) in stored {
            read(&self.chunks, &extent, start, &mut buffer[target])?;
        }
        Ok(filled)
    }
}

fn not_found(file: &str) -> io::Error {
    io::Error::new(ErrorKind::NotFound, format!("the volume has no file {file}"))
}

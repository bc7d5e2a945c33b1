//! The engine's scratch files on a simulated device. They draw their own random numbers, so that
//! the size of a page does not change a run.

use crate::rng::Rng;
use rhizome_folder::{DiskError, Scratch};
use std::sync::{Arc, Mutex};

/// What the scratch files of a world share.
#[derive(Debug, Default)]
pub struct Shared {
    /// If set, some writes fail, and some reads fail or return damaged bytes.
    pub faults: Option<Rng>,
    pub reads: u64,
    pub failed_reads: u64,
}

#[derive(Debug)]
pub struct File {
    pub shared: Arc<Mutex<Shared>>,
    pub bytes: Vec<u8>,
}

impl Shared {
    fn strikes(&mut self, sides: usize) -> bool {
        self.faults.as_mut().is_some_and(|rng| rng.one_in(sides))
    }
}

impl Scratch for File {
    fn write(&mut self, offset: u64, bytes: &[u8]) -> Result<(), DiskError> {
        let (mut shared, end) = (self.shared.lock().unwrap(), offset as usize + bytes.len());
        self.bytes.resize(self.bytes.len().max(end), 0);
        if shared.strikes(10) {
            self.bytes[offset as usize..end].fill(0);
            return Err(DiskError::Full);
        }
        self.bytes[offset as usize..end].copy_from_slice(bytes);
        Ok(())
    }

    fn read(&mut self, offset: u64, buffer: &mut [u8]) -> Result<(), DiskError> {
        let mut shared = self.shared.lock().unwrap();
        shared.reads += 1;
        buffer.copy_from_slice(&self.bytes[offset as usize..][..buffer.len()]);
        if shared.strikes(300) {
            shared.failed_reads += 1;
            match buffer.last_mut().filter(|_| shared.strikes(2)) {
                Some(byte) => *byte ^= 1,
                None => return Err(DiskError::Other("input/output error".to_owned())),
            }
        }
        Ok(())
    }

    fn clear(&mut self) {
        self.bytes.clear();
    }
}

//! JavaScript's block store and index file (`sdk/js/src/disks`), which only some hosts have.

use super::{Host, HostDisk, HostEarlierData, HostReplica, number, tick};
use crate::attachments::BlockStore;
use crate::index::{PageDisk, SavedIndex};
use crate::replica::Replica;
use rhizome_api::ApiError;
use rhizome_block::{Block, Cid};
use wasm_bindgen::prelude::*;

#[wasm_bindgen]
extern "C" {
    type Blocks;
    type IndexFile;

    #[wasm_bindgen(method, getter)]
    fn blocks(this: &Host) -> Option<Blocks>;
    #[wasm_bindgen(method, getter, js_name = indexFile)]
    fn index_file(this: &Host) -> Option<IndexFile>;

    #[wasm_bindgen(method)]
    fn has(this: &Blocks, cid: &str) -> bool;
    #[wasm_bindgen(method)]
    fn put(this: &Blocks, cid: &str, bytes: &[u8], is_upload: bool);
    #[wasm_bindgen(method)]
    fn load(this: &Blocks, cid: &str);

    #[wasm_bindgen(method, js_name = writeAt)]
    fn write_at(this: &IndexFile, offset: f64, bytes: &[u8]) -> bool;
    #[wasm_bindgen(method, js_name = readAt)]
    fn read_at(this: &IndexFile, offset: f64, buffer: &mut [u8]);
    #[wasm_bindgen(method, js_name = reportCorrupt)]
    fn report_corrupt(this: &IndexFile);
}

pub(super) fn empty_index(host: &Host) -> SavedIndex {
    match host.index_file() {
        Some(_) => SavedIndex::paged(Box::new(HostDisk::new(host)), tick(host).entropy),
        None => SavedIndex::default(),
    }
}

pub(super) fn with_block_store(host: &Host, mut replica: Replica) -> Result<Replica, ApiError> {
    if host.blocks().is_some() {
        replica.attach_store(Box::new(HostDisk::new(host)))?;
    }
    Ok(replica)
}

impl BlockStore for HostDisk {
    fn has(&self, cid: &Cid) -> bool {
        self.host(Host::blocks).is_some_and(|it| it.has(&cid.to_string()))
    }

    fn put(&self, block: &Block, is_upload: bool) {
        if let Some(blocks) = self.host(Host::blocks) {
            blocks.put(&block.cid.to_string(), &block.bytes, is_upload);
        }
    }

    fn load(&self, cid: &Cid) {
        if let Some(blocks) = self.host(Host::blocks) {
            blocks.load(&cid.to_string());
        }
    }
}

impl PageDisk for HostDisk {
    fn write_at(&self, offset: u64, bytes: &[u8]) -> bool {
        self.host(Host::index_file).is_some_and(|it| it.write_at(number(offset), bytes))
    }

    fn read_at(&self, offset: u64, buffer: &mut [u8]) {
        if let Some(file) = self.host(Host::index_file) {
            file.read_at(number(offset), buffer);
        }
    }

    fn report_corrupt(&self) {
        if let Some(file) = self.host(Host::index_file) {
            file.report_corrupt();
        }
    }
}

#[wasm_bindgen(js_class = Replica)]
impl HostReplica {
    /// Takes a block that was requested from the block store. It is empty if it cannot be read.
    #[wasm_bindgen(js_name = blockLoaded)]
    pub fn block_loaded(&self, cid: &str, bytes: Vec<u8>) -> Result<(), JsValue> {
        let Ok(cid) = cid.parse() else { return Ok(()) };
        self.with(|replica, clock| replica.block_loaded(clock, Block { cid, bytes }))
    }

    /// See [`Replica::needed_blocks`].
    #[wasm_bindgen(js_name = neededBlocks)]
    pub fn needed_blocks(&self) -> Result<Vec<String>, JsValue> {
        let needed = self.with(|replica, clock| replica.needed_blocks(clock().now_ms))?;
        Ok(needed.iter().map(Cid::to_string).collect())
    }

    /// See [`Replica::list_evicted`].
    #[wasm_bindgen(js_name = listEvicted)]
    pub fn list_evicted(&self) -> Result<(), JsValue> {
        self.with(|replica, _| replica.list_evicted())
    }

    /// See [`SavedIndex::note_saved`].
    #[wasm_bindgen(js_name = indexSaved)]
    pub fn index_saved(&self) {
        self.lock().index.note_saved();
    }
}

#[wasm_bindgen(js_class = EarlierData)]
impl HostEarlierData {
    /// See [`crate::EarlierData::left_out`].
    #[wasm_bindgen(js_name = leftOut)]
    pub fn left_out(&self) -> u32 {
        self.0.left_out()
    }

    /// The blocks of its uploads.
    pub fn blocks(&self) -> Vec<String> {
        self.0.blocks().map(Cid::to_string).collect()
    }
}

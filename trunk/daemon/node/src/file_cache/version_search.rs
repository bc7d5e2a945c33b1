//! Finds the file versions that refer to certain blocks, without reading a whole folder.
//!
//! No field index can cover an attachment's link. Its counter row has its size, however, and few
//! files share a size.

use rhizome_api::ApiError;
use rhizome_block::Cid;
use rhizome_doc::ATTACHMENT_COUNTERS;
use rhizome_files::Version;
use rhizome_handlers::files::Versions;
use rhizome_log::{Index, scan_prefix};
use rhizome_request::api_error;
use std::collections::BTreeSet;
use std::ops::ControlFlow;

/// With more blocks, looking up each of them takes about as long as reading a large folder.
const BLOCKS_MAX: usize = 65_536;

/// A search for the versions whose contents start with one of some blocks. It blocks.
pub(super) struct VersionSearch {
    /// The sizes of those contents, sorted. `None` if there are too many blocks.
    sizes: Option<Vec<u64>>,
}

impl VersionSearch {
    pub(super) fn of<'a>(
        index: &dyn Index,
        blocks: impl Iterator<Item = &'a Cid>,
    ) -> Result<Self, ApiError> {
        let blocks = Vec::from_iter(blocks.take(BLOCKS_MAX + 1));
        if blocks.len() > BLOCKS_MAX {
            return Ok(Self { sizes: None });
        }
        let mut sizes = BTreeSet::new();
        for block in blocks {
            let prefix = [&ATTACHMENT_COUNTERS[..], &block.to_bytes()].concat();
            let scanned = scan_prefix(index, &prefix, false, &mut |key, _| {
                sizes.extend(key.last_chunk().copied().map(u64::from_be_bytes));
                ControlFlow::Continue(())
            });
            scanned.map_err(|error| api_error::documents(&error.into()))?;
        }
        Ok(Self { sizes: Some(Vec::from_iter(sizes)) })
    }

    /// Visits those versions in one folder, current or ended, and possibly others.
    pub(super) fn each(
        &self,
        versions: Versions<'_>,
        visit: &mut dyn FnMut(Version),
    ) -> Result<(), ApiError> {
        match &self.sizes {
            Some(sizes) => versions.each_of_size(sizes, visit),
            None => versions.each(&mut |version| version.into_iter().for_each(&mut *visit)),
        }
    }
}

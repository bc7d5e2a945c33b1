//! A checkpoint that is neither stored nor offered to peers.
//!
//! Only owners may publish a checkpoint of a space. Other members need one for their own backups.

use super::cutting;
use crate::{Identity, api_error};
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, Cid, Codec};
use rhizome_replica::{Base, Manifest};
use std::sync::Arc;
use tokio::task::block_in_place;

/// Returns the base, the manifest's CID, and all blocks including the manifest. The same state
/// gives the same blocks, so an idle pin uploads nothing.
///
/// # Errors
///
/// Fails if confirmed events have not arrived yet, or this device has no keys.
pub async fn cut(identity: &Identity) -> Result<(Base, Cid, Vec<Block>), ApiError> {
    let cut = cutting::read_after(identity, Arc::default()).await?;
    let (blocks, checkpoint) = block_in_place(|| cut.seal(String::new(), 0))
        .map_err(|error| api_error::internal(&error))?;
    // A synthetic nonce. The plaintext contains the trees' keys, so its hash reveals nothing.
    let hash = Cid::of(Codec::Raw, &checkpoint.to_bytes());
    let nonce = *hash.digest().first_chunk().expect("a digest is longer than a nonce");
    let base = checkpoint.base.clone();
    let set = identity.handle.look(move |it, _| checkpoint.pin_set(blocks, it.keys(), nonce));
    let mut set = set.await?.ok_or_else(|| {
        ApiError::new(Problem::NOT_PERMITTED, "cannot create a checkpoint: this device has no keys")
    })?;
    let mut manifest = Manifest::new(set.purpose, base.seen, set.cids, set.root);
    set.blocks.extend(manifest.split_if_large());
    let manifest = manifest.sign(&identity.home.keys()?.device.signing);
    let cid = manifest.cid;
    set.blocks.push(manifest);
    Ok((base, cid, set.blocks))
}

//! A peer that checkpoint sync downloads from.

use super::STREAM;
use crate::identity::control::take_records;
use crate::{AskError, Identity};
use bytes::Bytes;
use rhizome_api::{ApiError, Problem};
use rhizome_block::Block;
use rhizome_net::{FrameReceiver, FrameSender, Link};
use rhizome_replica::checkpoint_sync::{
    BLOCKS_PER_REQUEST, BackfillError, CertifiedCheckpoint, Request, Response, missing_blocks,
};
use rhizome_replica::{Manifest, MessageError, ReplicaError};
use std::time::Duration;
use tokio::task::block_in_place;

/// How long a peer may send nothing after a request.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(20);

/// Why a download stopped.
#[derive(Debug, thiserror::Error)]
pub(super) enum SyncError {
    #[error("the peer does not serve this data")]
    Unavailable,
    #[error("the connection failed or timed out")]
    Disconnected,
    #[error("the peer sent an invalid response")]
    Invalid,
    #[error("the history is too large for one download")]
    TooLarge,
    #[error(transparent)]
    Frame(#[from] MessageError),
    #[error(transparent)]
    History(#[from] BackfillError),
    #[error("cannot rewrite the journal: {0}")]
    Rewrite(String),
    #[error("cannot access the history file")]
    Spool(#[from] std::io::Error),
    #[error(transparent)]
    Actor(#[from] AskError),
    #[error(transparent)]
    Replica(#[from] ReplicaError),
    #[error(transparent)]
    Records(#[from] ApiError),
}

/// One stream to a peer.
pub(super) struct Source<'a> {
    identity: &'a Identity,
    link: &'a Link,
    sender: FrameSender,
    receiver: FrameReceiver,
    /// Whether the peer has sent a block that was missing.
    pub(super) has_progressed: bool,
}

impl<'a> Source<'a> {
    pub(super) async fn open(identity: &'a Identity, link: &'a Link) -> Result<Self, SyncError> {
        let opened = tokio::time::timeout(RESPONSE_TIMEOUT, link.open(STREAM)).await;
        let (sender, receiver) = opened.ok().and_then(Result::ok).ok_or(SyncError::Disconnected)?;
        Ok(Self { identity, link, sender, receiver, has_progressed: false })
    }

    /// Sends a request. Returns the response and its frame.
    pub(super) async fn request(
        &mut self,
        request: &Request,
    ) -> Result<(Response, Bytes), SyncError> {
        let (frame, inflow) = (request.to_bytes()?, &self.identity.inflow);
        let exchange = async {
            self.sender.send(&frame).await?;
            self.sender.flush().await?;
            inflow.receive(&mut self.receiver).await
        };
        let frame = tokio::select! {
            received = exchange => received.ok().flatten(),
            () = inflow.silent_for(RESPONSE_TIMEOUT) => return Err(SyncError::Disconnected),
        };
        let Some(frame) = frame else {
            let is_open = self.link.ended().is_none();
            return Err(if is_open { SyncError::Unavailable } else { SyncError::Disconnected });
        };
        match Response::from_bytes(&frame)? {
            Response::Unavailable => Err(SyncError::Unavailable),
            response => Ok((response, frame)),
        }
    }

    /// Stores the peer's newer control records, which decide whose checkpoints are trusted.
    pub(super) async fn update_control_log(&mut self) -> Result<(), SyncError> {
        let handle = &self.identity.handle;
        let height = async || handle.look(|replica, _| replica.control().state().height()).await;
        loop {
            let after = height().await?;
            let (Response::Control { records }, _) =
                self.request(&Request::Control { after }).await?
            else {
                return Err(SyncError::Invalid);
            };
            take_records(self.identity, &records, Problem::DAMAGED, |error| Err(error.into()))
                .await?;
            if height().await? <= after {
                return Ok(());
            }
        }
    }

    /// Stores the missing blocks of a checkpoint, then its manifest.
    pub(super) async fn download(
        &mut self,
        checkpoint: &CertifiedCheckpoint,
    ) -> Result<(), SyncError> {
        let (handle, offered) = (&self.identity.handle, checkpoint.clone());
        let manifest = handle.look(move |replica, _| replica.trusted_manifest(&offered)).await?;
        self.download_checked(checkpoint, manifest.ok_or(SyncError::Invalid)?).await
    }

    /// Like [`Self::download`], for a checkpoint whose author the caller has checked.
    pub(super) async fn download_checked(
        &mut self,
        checkpoint: &CertifiedCheckpoint,
        manifest: Manifest,
    ) -> Result<(), SyncError> {
        let (handle, mut requested) = (&self.identity.handle, Vec::new());
        loop {
            let missing = block_in_place(|| missing_blocks(handle.index(), &manifest))?;
            if missing.is_empty() {
                return Ok(handle.keep(vec![checkpoint.manifest_block()]).await.map(drop)?);
            }
            if missing == requested {
                // The replica does not store blocks of that kind.
                return Err(SyncError::Invalid);
            }
            let (mut rest, mut received) = (&missing[..], Vec::new());
            while !rest.is_empty() || !received.is_empty() {
                let wanted = &rest[..rest.len().min(BLOCKS_PER_REQUEST)];
                let (stored, next) = tokio::join!(handle.keep(received), self.blocks(wanted));
                stored?;
                received = next?;
                rest = &rest[received.len()..];
            }
            requested = missing;
        }
    }

    /// At least the first of `cids`, verified.
    async fn blocks(&mut self, cids: &[rhizome_block::Cid]) -> Result<Vec<Block>, SyncError> {
        if cids.is_empty() {
            return Ok(Vec::new());
        }
        let request = Request::Blocks { cids: cids.to_vec() };
        let (Response::Blocks { blocks }, _) = self.request(&request).await? else {
            return Err(SyncError::Invalid);
        };
        let blocks =
            cids.iter().zip(blocks).map(|(cid, it)| Block { cid: *cid, bytes: it.into_vec() });
        let blocks: Vec<Block> = blocks.collect();
        let is_valid = |block: &Block| {
            block.bytes.len() <= rhizome_block::BLOCK_BYTES_READ_MAX && block.holds()
        };
        if blocks.is_empty() || !blocks.iter().all(is_valid) {
            return Err(SyncError::Invalid);
        }
        self.has_progressed = true;
        Ok(blocks)
    }
}

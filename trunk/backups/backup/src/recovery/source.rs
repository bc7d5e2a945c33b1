//! The encrypted copy that a recovery reads: at a cloud peer that knows the kit, or in a file.

use super::copies::Found;
use super::{RECOVER_STREAM, SIGN_DOMAIN, kit_keys, proven};
use crate::Backup;
use rhizome_api::recovery::RestoreEvent;
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, Cid, Codec, peek_kind};
use rhizome_cluster::Certificate;
use rhizome_engine::Checkpoint;
use rhizome_enroll::add_host::parse;
use rhizome_identity::{ControlLog, ControlRecord, RecoveryKit};
use rhizome_net::{ConnectError, FrameReceiver, FrameSender, Link};
use rhizome_node::documents::totals::Totals;
use rhizome_node::file_cache::{list_overwritten, list_sets, missing_originals, read_blocks};
use rhizome_node::identity::Identity;
use rhizome_node::identity::facts::Facts;
use rhizome_node::peers::conversation::{RecoverMessage, hear_unless_silent, say};
use rhizome_node::peers::dialer::Dial;
use rhizome_node::peers::hosts;
use rhizome_node::timing::Timing;
use rhizome_node::{Node, RECOVER_NAME};
use rhizome_replica::{Manifest, PinPurpose};
use serde_bytes::ByteBuf;
use std::collections::BTreeSet;
use std::path::Path;
use tokio::sync::mpsc;
use tokio::task::block_in_place;

const UNREACHABLE_HINT: &str = "check that firewalls allow UDP, or use the host's wss:// address";

/// Attachment blocks that are read at once: up to 8 MiB.
const READ_BLOCKS: usize = 8;

/// Attachment blocks are stored, with one sync, when they reach this size.
const STORE_BYTES: usize = 4 << 20;

/// Where an encrypted copy of an identity is: at a cloud peer, in a file, or a part in either.
pub(super) struct Source {
    host: Option<Conversation>,
    file: Option<Backup>,
    /// The manifests of the file's attachments.
    attachments: Vec<Cid>,
    /// The blocks of the file sets that stay at the pin from which the file was downloaded.
    left_at_pin: BTreeSet<Cid>,
    /// Whether to skip unreadable blocks of a checkpoint, with their documents.
    pub skips_damage: bool,
}

impl Source {
    /// Asks a cloud peer.
    pub async fn at_host(
        node: &Node,
        address: &str,
        kit: &RecoveryKit,
    ) -> Result<(Self, Found), ApiError> {
        let (conversation, found) = Conversation::open(node, address, kit).await?;
        Ok((
            Self {
                host: Some(conversation),
                file: None,
                attachments: Vec::new(),
                left_at_pin: BTreeSet::new(),
                skips_damage: false,
            },
            found,
        ))
    }

    /// Reads a file, which may be `incomplete`.
    pub fn in_file(
        path: &Path,
        kit: &RecoveryKit,
        incomplete: bool,
    ) -> Result<(Self, Found), ApiError> {
        let mut backup = Backup::open(path, incomplete)?;
        let (mut records, mut manifests, mut proofs) = (Vec::new(), Vec::new(), Vec::new());
        let (mut sealed, mut attachments) = (None, Vec::new());
        for block in std::mem::take(&mut backup.records) {
            match peek_kind(&block.bytes) {
                Some("manifest") if is_attachment(&block) => attachments.push(block.cid),
                Some("manifest") => manifests.push((block.cid, ByteBuf::from(block.bytes))),
                Some("certificate") => proofs.extend(Certificate::read(&block.bytes)),
                Some("hosts") => sealed = Some(block.bytes),
                Some("genesis" | "control") => records.push(ByteBuf::from(block.bytes)),
                Some("holdings") => {}
                kind => tracing::warn!(?kind, "skipping an unknown record kind in the backup"),
            }
        }
        if records.is_empty() {
            let message = format!("{} is not a Rhizome backup", path.display());
            return Err(ApiError::new(Problem::DAMAGED, message));
        }
        let genesis = records.remove(0);
        let mut found = Found::of(kit, &genesis, records, manifests, Problem::DAMAGED)?;
        for cid in found.wanted_root_chunks() {
            found.root_chunks.extend(backup.bytes(&cid).ok().flatten().map(|bytes| (cid, bytes)));
        }
        found.settle(kit);
        if let Some(checkpoint) = &found.of_backup {
            require_control(&backup, &found.control, checkpoint)?;
        }
        found.unconfirmed = std::mem::take(&mut backup.unconfirmed);
        let keys = kit_keys(kit, &found.control);
        let hosts = sealed.map(|bytes| hosts::open(&keys, &bytes)).unwrap_or_default();
        let source = Self::of_file(backup, attachments);
        Ok((source, Found { proofs, hosts, ..found }))
    }

    /// Reads the blocks of a backup whose records the caller has parsed.
    pub const fn of_file(file: Backup, attachments: Vec<Cid>) -> Self {
        Self {
            host: None,
            file: Some(file),
            attachments,
            left_at_pin: BTreeSet::new(),
            skips_damage: false,
        }
    }

    /// Asks the hosts that a backup names: one that still runs has what came after it. The one that
    /// knows most takes part. Hosts that have not responded within `limit` are left out.
    pub async fn and_later(
        mut self,
        node: &Node,
        kit: &RecoveryKit,
        mut found: Found,
        limit: std::time::Duration,
        events: &mpsc::Sender<RestoreEvent>,
    ) -> (Self, Found) {
        let (hosts, started) = (found.hosts.clone(), std::time::Instant::now());
        for address in hosts.values().flatten() {
            let waiting = RestoreEvent::Waiting { device: address.clone(), changes: 0 };
            let _ = events.try_send(waiting);
            let left = limit.saturating_sub(started.elapsed());
            let opened = tokio::time::timeout(left, Conversation::open(node, address, kit));
            let Ok(opened) = opened.await else { break };
            match opened {
                Ok((host, later)) => {
                    if found.add(later) {
                        self.host = Some(host);
                    } else {
                        tracing::warn!(%address, "the host's control log is out of date");
                    }
                }
                Err(error) => tracing::info!(%address, %error, "cannot restore from this host"),
            }
        }
        (self, found)
    }

    /// Asks the host once more who belongs to the identity.
    pub async fn look_again(
        &mut self,
        node: &Node,
        kit: &RecoveryKit,
        found: &mut Found,
    ) -> Result<(), ApiError> {
        let Some(host) = &mut self.host else { return Ok(()) };
        let (now, later) = Conversation::open(node, &host.asked, kit).await?;
        if !later.goes_on_from(&found.control) {
            let message =
                format!("{} sent a control log that contradicts its previous one", host.address);
            return Err(ApiError::new(Problem::PEER_REFUSED, message));
        }
        *host = now;
        found.control = later.control;
        found.records.extend(later.records);
        Ok(())
    }

    /// Whether it is a file that is cut off or damaged, as far as it was read.
    pub fn is_damaged(&self) -> bool {
        self.file.as_ref().is_some_and(|file| file.is_damaged)
    }

    /// Number of the file's records and runs that are unreadable.
    pub fn records_missing(&self) -> u64 {
        self.file.as_ref().map_or(0, |file| file.records_missing)
    }

    pub const fn file(&mut self) -> Option<&mut Backup> {
        self.file.as_mut()
    }

    /// Those of these blocks that it has.
    pub async fn blocks(&mut self, mut wanted: Vec<Cid>) -> Result<Vec<Block>, ApiError> {
        let mut found = Vec::new();
        if let Some(file) = &mut self.file {
            for cid in &wanted {
                match file.block(*cid) {
                    Err(error) if self.host.is_none() && !self.skips_damage => return Err(error),
                    block => found.extend(block.ok().flatten()),
                }
            }
            wanted.retain(|cid| found.iter().all(|block: &Block| block.cid != *cid));
        }
        match &mut self.host {
            Some(host) if !wanted.is_empty() => found.extend(host.blocks(wanted).await?),
            _ => {}
        }
        Ok(found)
    }

    /// Has a host let the new device in.
    pub async fn admit(&mut self, record: &ControlRecord) -> Result<(), ApiError> {
        let Some(host) = &mut self.host else { return Ok(()) };
        let record = ByteBuf::from(record.to_bytes());
        host.say(RecoverMessage::Admit { record }).await?;
        match host.hear().await? {
            RecoverMessage::Admitted => Ok(()),
            _ => Err(host.odd()),
        }
    }

    /// Reads what documents refer to out of the file, and has `target` keep what is whole. Without
    /// a target, returns the blocks of that. Hosts send it as they do to every device.
    pub async fn read_attachments(
        &mut self,
        target: Option<&Identity>,
    ) -> Result<BTreeSet<Cid>, ApiError> {
        let mut whole = BTreeSet::new();
        if let Some(target) = target {
            self.list_left_sets(target).await?;
        }
        for cid in std::mem::take(&mut self.attachments) {
            // The blocks are stored before their manifest, which must find all of them.
            let _lease = target.map(|target| target.file_cache().lease_all());
            match self.read_set(target, cid).await {
                Ok(Some(blocks)) if target.is_none() => whole.extend(blocks),
                Ok(Some(_)) => {}
                Err(error) if error.id != Problem::DAMAGED.id => return Err(error),
                read => {
                    let error = read.err().map(|error| error.message);
                    tracing::warn!(%cid, ?error, "an attachment in the backup is incomplete");
                }
            }
        }
        Ok(whole)
    }

    /// The number of attachments that `replica` lacks and cannot read from the pin. Overwritten
    /// versions that the pin never had do not count.
    pub async fn count_missing(&self, replica: &Identity) -> Result<u64, ApiError> {
        let facts = Facts::of(replica).await?;
        let absent = block_in_place(|| self.count_absent(replica, &Totals::of(replica, &facts)?))?;
        if absent == 0 || !self.file.as_ref().is_some_and(Backup::is_whole_download) {
            return Ok(absent);
        }
        Ok(absent.saturating_sub(list_overwritten(replica, &self.left_at_pin).await?))
    }

    fn count_absent(&self, replica: &Identity, totals: &Totals) -> Result<u64, ApiError> {
        Ok(missing_originals(replica, totals)?.difference(&self.left_at_pin).count() as u64)
    }

    /// Lists the file sets that stay at the pin, if this pod can read them from there.
    async fn list_left_sets(&mut self, target: &Identity) -> Result<(), ApiError> {
        let Some(file) = &mut self.file else { return Ok(()) };
        let left = Vec::from_iter(self.attachments.extract_if(.., |cid| file.is_left_at_pin(*cid)));
        let mut manifests = Vec::new();
        for block in left.into_iter().filter_map(|cid| file.block(cid).ok().flatten()) {
            self.left_at_pin
                .extend(Manifest::of_row(&block.bytes).into_iter().flat_map(|it| it.blocks));
            manifests.push(block);
        }
        let Some(sample) = self.left_at_pin.first().copied() else { return Ok(()) };
        // The file may have been moved to a pod that does not know the pin.
        if Box::pin(read_blocks(target, &[sample])).await? == [None] {
            self.left_at_pin.clear();
        }
        list_sets(target, manifests).await
    }

    /// Reads what a file has twice in both places: damage there costs nothing yet.
    pub fn read_spares(&mut self) {
        self.file.iter_mut().for_each(Backup::read_spares);
    }

    /// Reads a set, and stores its manifest last. Returns its blocks, unless the copy lacks one.
    async fn read_set(
        &mut self,
        target: Option<&Identity>,
        manifest: Cid,
    ) -> Result<Option<Vec<Cid>>, ApiError> {
        let Some(manifest) = self.blocks(vec![manifest]).await?.pop() else { return Ok(None) };
        let Ok(list) = Manifest::read(&manifest.bytes) else { return Ok(None) };
        let (mut batch, mut bytes) = (Vec::new(), 0);
        let mut chunks = list.blocks.chunks(READ_BLOCKS);
        while let Some(cids) = chunks.next() {
            let blocks = self.blocks(cids.to_vec()).await?;
            if blocks.len() < cids.len() {
                return Ok(None);
            }
            let Some(identity) = target else { continue };
            bytes += blocks.iter().map(|block| block.bytes.len()).sum::<usize>();
            batch.extend(blocks);
            if bytes >= STORE_BYTES || chunks.len() == 0 {
                identity.handle.keep(std::mem::take(&mut batch)).await?;
                bytes = 0;
            }
        }
        if let Some(identity) = target {
            identity.handle.keep(vec![manifest]).await?;
        }
        Ok(Some(list.blocks))
    }
}

pub(super) fn is_attachment(manifest: &Block) -> bool {
    Manifest::of_row(&manifest.bytes).is_some_and(|it| it.purpose == PinPurpose::Attachment)
}

/// Even a partial restore needs the control records that the checkpoint builds on.
pub(super) fn require_control(
    file: &Backup,
    control: &ControlLog,
    checkpoint: &Checkpoint,
) -> Result<(), ApiError> {
    if file.records_missing == 0 || super::apart::counts(control, checkpoint.base.control) {
        return Ok(());
    }
    Err(ApiError::new(Problem::DAMAGED, "the backup's control log is damaged"))
}

/// A conversation with a cloud peer that knows the kit.
pub(super) struct Conversation {
    sender: FrameSender,
    receiver: FrameReceiver,
    /// How the person gave its address, or a backup did.
    asked: String,
    address: String,
    /// What it means if the host refuses: until it has found the identity, that it has none.
    refusal: Problem,
    _link: Link,
}

impl Conversation {
    async fn open(node: &Node, asked: &str, kit: &RecoveryKit) -> Result<(Self, Found), ApiError> {
        let way = parse(asked)?;
        let link = Dial::new(node, RECOVER_NAME, way.expect).probed().connect(&way.addresses).await;
        let link = link.map_err(|error| match error.0.iter().any(ConnectError::is_response) {
            true => error.explain(way.unreachable()),
            false => error.explain(way.unreachable().hint(UNREACHABLE_HINT)),
        })?;
        let address = way.address_of(&link);
        Self::begin(link, asked, address, kit).await
    }

    async fn begin(
        link: Link,
        asked: &str,
        address: String,
        kit: &RecoveryKit,
    ) -> Result<(Self, Found), ApiError> {
        let host = link.peer();
        let opened = link.open(RECOVER_STREAM).await;
        let (sender, receiver) =
            opened.map_err(|error| ApiError::from_error(Problem::PEER_UNREACHABLE, &error))?;
        let asked = asked.to_owned();
        let mut one =
            Self { sender, receiver, asked, address, refusal: Problem::KIT_OTHER, _link: link };
        let (recovery, root) = (kit.recovery().public(), Some(kit.root().public()));
        one.say(RecoverMessage::Ask { recovery, root }).await?;
        let RecoverMessage::Challenge { nonce } = one.hear().await? else {
            return Err(one.odd());
        };
        let signature = kit.recovery().sign(SIGN_DOMAIN, &proven(&nonce, &host));
        one.say(RecoverMessage::Proof { signature }).await?;
        let RecoverMessage::Found { genesis, records, manifests, device } = one.hear().await?
        else {
            return Err(one.odd());
        };
        one.refusal = Problem::PEER_REFUSED;
        let named = |bytes: ByteBuf| (Cid::of(Codec::DagCbor, &bytes), bytes);
        let proofs = manifests.iter().filter_map(|bytes| Certificate::read(bytes).ok()).collect();
        let manifests = manifests.into_iter().map(named).collect();
        let found = Found::of(kit, &genesis, records, manifests, Problem::PEER_REFUSED)?;
        let host = Some((device, one.address.clone()));
        let chunks = one.blocks(found.wanted_root_chunks()).await?.into_iter();
        let root_chunks = chunks.map(|block| (block.cid, block.bytes)).collect();
        Ok((one, Found { host, proofs, root_chunks, ..found }))
    }

    fn odd(&self) -> ApiError {
        ApiError::new(Problem::PEER_REFUSED, format!("unexpected response from {}", self.address))
    }

    async fn say(&mut self, m: RecoverMessage) -> Result<(), ApiError> {
        say(&mut self.sender, &m).await
    }

    async fn hear(&mut self) -> Result<RecoverMessage, ApiError> {
        let heard = hear_unless_silent(&mut self.receiver, Timing::get().stall).await;
        let silent = || {
            let message = format!("{} stopped responding", self.address);
            let hint = "try again with this host or another";
            ApiError::new(Problem::PEER_UNREACHABLE, message).hint(hint)
        };
        match heard.ok_or_else(silent)?? {
            RecoverMessage::Refused { why } => {
                let message =
                    format!("{}: {}", self.address, rhizome_node::api_error::quoted(&why));
                Err(ApiError::new(self.refusal, message))
            }
            message => Ok(message),
        }
    }

    /// Those of these blocks that the host has. It sends some at a time.
    async fn blocks(&mut self, mut wanted: Vec<Cid>) -> Result<Vec<Block>, ApiError> {
        let mut found = Vec::new();
        while !wanted.is_empty() {
            let mut some = self.some_blocks(wanted.clone()).await?;
            some.retain(|block| wanted.contains(&block.cid));
            if some.is_empty() {
                break;
            }
            wanted.retain(|cid| some.iter().all(|block| block.cid != *cid));
            found.append(&mut some);
        }
        Ok(found)
    }

    async fn some_blocks(&mut self, cids: Vec<Cid>) -> Result<Vec<Block>, ApiError> {
        self.say(RecoverMessage::Want { cids }).await?;
        let RecoverMessage::Blocks { blocks } = self.hear().await? else {
            return Err(self.odd());
        };
        let blocks: Vec<Block> =
            blocks.into_iter().map(|(cid, bytes)| Block { cid, bytes: bytes.into_vec() }).collect();
        if blocks.iter().all(Block::holds) {
            Ok(blocks)
        } else {
            Err(ApiError::new(Problem::PEER_REFUSED, "the host sent a block with the wrong CID"))
        }
    }
}

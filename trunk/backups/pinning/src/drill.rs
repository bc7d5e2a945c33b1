//! The recovery test of a pin: downloads its documents, and samples its attachments in memory.

use crate::audit::{fetch, fetch_all, links};
use crate::export::{Scope, download};
use crate::history::{self, Candidate};
use crate::targets::{Namespace, Target, redact};
use crate::{choice, schedule};
use futures_util::TryStreamExt;
use futures_util::future::BoxFuture;
use rhizome_api::backup::HoldingState;
use rhizome_api::pin::{PinExportAnswer, PinExportRequest, PinLocation};
use rhizome_api::recovery::{RestoreProgress, TestAnswer, TestEvent, TestedAttachments};
use rhizome_api::{ApiError, Problem};
use rhizome_backup::{Contents, Drill, SAMPLE_BYTES, mark_absent, write_error};
use rhizome_block::{BLOCK_BYTES_MAX, Cid};
use rhizome_home::clock;
use rhizome_node::file_cache;
use rhizome_node::identity::facts::Facts;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::mpsc;
use tokio::task::block_in_place;

/// The folder in the pod's that has the encrypted documents during a test.
const SCRATCH: &str = "recovery-test";

/// Deletes the folder when it is dropped.
struct Scratch(PathBuf);

/// The blocks below one manifest.
struct Set<'a> {
    /// The id of its identity or space.
    owner: &'a str,
    target: &'a dyn Target,
    manifest: Cid,
    /// Small files share a manifest.
    attachments: u64,
}

/// The attachments of an identity and its spaces.
#[derive(Default)]
struct Attachments<'a> {
    /// The sets that are not known to be damaged.
    sets: Vec<Set<'a>>,
    by_owner: BTreeMap<&'a str, TestedAttachments>,
}

/// Tests the pin with this name, or else the one that ran last.
pub(crate) fn test<'a>(
    drill: &'a Drill<'a>,
    name: Option<&'a str>,
) -> BoxFuture<'a, Result<Option<TestAnswer>, ApiError>> {
    Box::pin(async move {
        let entries = schedule::entries(drill.node, drill.identity)?;
        let newest = entries.iter().max_by_key(|(_, it)| it.last.as_ref().map(|run| run.at_ms));
        let Some(name) = name.or(newest.map(|(name, _)| name.as_str())) else { return Ok(None) };
        let location = schedule::entry(drill.node, drill.identity, name)?.location;
        // A run would delete blocks, and another test would share the scratch folder.
        let _lock = schedule::lock(drill.node).await;
        let started = Instant::now();
        let answer = test_location(drill, &location).await.map_err(|error| {
            let is_repairable = [Problem::PIN_DAMAGED.id, Problem::KIT_OTHER.id];
            match is_repairable.iter().any(|id| error.id == *id) {
                true => redact(error, &location).hint(format!("rhizome pin verify {name}")),
                false => redact(error, &location),
            }
        })?;
        let took_ms = u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX);
        let (from, pin) = (location.address, Some(name.to_owned()));
        Ok(Some(TestAnswer { from, pin, took_ms, ..answer }))
    })
}

/// Tests the backup that a restore would choose.
async fn test_location(drill: &Drill<'_>, location: &PinLocation) -> Result<TestAnswer, ApiError> {
    let scratch = Scratch::create(drill.node.dir().join(SCRATCH))?;
    let path = scratch.0.join("backup.car");
    let namespace = Namespace::new(&drill.kit.root().public(), String::new());
    let all = history::read(location, &namespace).await?;
    let to = path.display().to_string();
    let request = PinExportRequest { to, skip_pieces: true, ..PinExportRequest::default() };
    let events = mpsc::channel(1).0;
    let downloaded =
        download(location, &namespace, all.clone(), &request, Scope::Documents, &events).await?;
    let (mut answer, mut referenced) = drill.test_documents(&path).await?;
    drop(scratch);

    let (identity, mut attachments) = (drill.identity.id().to_string(), Attachments::default());
    for (owner, root, target) in backups(&identity, &all, &downloaded) {
        if let Some(referenced) = referenced.remove(owner) {
            let omitted = attachments.survey(owner, root, target, referenced).await?;
            if !omitted.is_empty() && !are_overwritten(drill, owner, &omitted).await? {
                attachments.by_owner.entry(owner).or_default().lacking = omitted.len() as u64;
            }
        }
    }
    attachments.sample(drill, answer.documents).await?;
    let tested = &attachments.by_owner;
    for report in &mut answer.holdings {
        let Some(space) = tested.get(report.id.as_str()) else { continue };
        mark_absent(report, space.lacking, "attachment");
        if space.damaged > 0 {
            let detail = format!("the pin has damage in {} of its attachments", space.damaged);
            report.mark(HoldingState::Damaged, detail);
        }
    }
    let own = tested.get(identity.as_str()).filter(|it| it.kept + it.lacking + it.damaged > 0);
    Ok(TestAnswer { attachments: own.cloned(), ..answer })
}

/// Whether these are old versions that no backup could have had.
async fn are_overwritten(
    drill: &Drill<'_>,
    owner: &str,
    roots: &BTreeSet<Cid>,
) -> Result<bool, ApiError> {
    let mut replicas = drill.node.spaces().into_iter().chain([Arc::clone(drill.identity)]);
    let Some(replica) = replicas.find(|it| it.id().to_string() == owner) else { return Ok(false) };
    let facts = Facts::of(&replica).await?;
    block_in_place(|| file_cache::are_overwritten(&replica, &facts, roots))
}

/// The owner, root and target of each downloaded backup. A space's may be another device's.
fn backups<'a>(
    identity: &'a str,
    all: &'a [Candidate],
    downloaded: &PinExportAnswer,
) -> Vec<(&'a str, Cid, &'a dyn Target)> {
    let mut all = Vec::from_iter(all);
    let chosen = &downloaded.backup;
    all.sort_by_key(|it| (&it.backup.root, &it.backup.device) != (&chosen.root, &chosen.device));
    let mut roots: BTreeSet<&str> = downloaded.files.iter().map(|it| it.root.as_str()).collect();
    let mut backups = Vec::new();
    for Candidate { head, target, .. } in all {
        let Ok(head) = head else { continue };
        let spaces = head.spaces.iter().map(|(id, root)| (id.as_str(), *root));
        for (owner, root) in spaces.chain([(identity, head.backup)]) {
            if roots.remove(root.to_string().as_str()) {
                backups.push((owner, root, &**target));
            }
        }
    }
    backups
}

impl<'a> Attachments<'a> {
    /// Reads the manifests of one backup, and checks that the target lists their blocks. Returns
    /// the `referenced` attachments that the backup omits.
    async fn survey(
        &mut self,
        owner: &'a str,
        root: Cid,
        target: &'a dyn Target,
        mut referenced: BTreeSet<Cid>,
    ) -> Result<BTreeSet<Cid>, ApiError> {
        let contents = choice::parse(target, |read| Contents::read(root, read))?;
        let manifests = contents.ok_or_else(|| choice::damaged(root))?.attachments;
        let listed = if manifests.is_empty() { None } else { target.list().await? };
        let (mut tested, mut fetched) =
            (TestedAttachments::default(), fetch_all(target, manifests));
        while let Some((manifest, bytes)) = fetched.try_next().await? {
            let Some(bytes) = bytes else {
                tested.damaged += 1;
                continue;
            };
            let blocks = links(manifest, &bytes)?;
            let attachments = blocks.iter().filter(|cid| referenced.remove(cid)).count().max(1);
            let attachments = attachments as u64;
            tested.kept += attachments;
            if listed.as_ref().is_some_and(|it| blocks.iter().any(|cid| !it.contains(cid))) {
                tested.asked += attachments;
                tested.damaged += attachments;
            } else {
                self.sets.push(Set { owner, target, manifest, attachments });
            }
        }
        self.by_owner.insert(owner, tested);
        Ok(referenced)
    }

    /// Reads up to [`SAMPLE_BYTES`]. A set that is read in part counts only if it is damaged.
    async fn sample(&mut self, drill: &Drill<'_>, documents: u64) -> Result<(), ApiError> {
        let mut bytes = 0;
        let is_spent = |bytes| bytes + BLOCK_BYTES_MAX > SAMPLE_BYTES;
        for set in from_anywhere(std::mem::take(&mut self.sets)) {
            let manifest = fetch(set.target, set.manifest).await?.1;
            let blocks = links(set.manifest, &manifest.ok_or(choice::damaged(set.manifest))?)?;
            let (mut unread, mut is_intact) = (blocks.len(), true);
            let mut fetched = fetch_all(set.target, from_anywhere(blocks));
            while !is_spent(bytes)
                && let Some((_, block)) = fetched.try_next().await?
            {
                (unread, is_intact) = (unread - 1, is_intact && block.is_some());
                bytes += block.map_or(0, |block| block.len());
                let progress =
                    RestoreProgress { documents, bytes: bytes as u64, ..Default::default() };
                let _ = drill.events.try_send(TestEvent::Progress(progress));
            }
            let tested = self.by_owner.entry(set.owner).or_default();
            tested.asked += if unread == 0 || !is_intact { set.attachments } else { 0 };
            tested.damaged += if is_intact { 0 } else { set.attachments };
            if is_spent(bytes) {
                break;
            }
        }
        Ok(())
    }
}

/// Rotates a list by a random amount, so that each test reads another sample.
fn from_anywhere<T>(mut items: Vec<T>) -> Vec<T> {
    let first = u32::from_le_bytes(clock::random()) as usize % items.len().max(1);
    items.rotate_left(first);
    items
}

impl Scratch {
    /// Replaces the folder that a killed pod left.
    fn create(path: PathBuf) -> Result<Self, ApiError> {
        let _ = fs::remove_dir_all(&path);
        fs::create_dir(&path).map_err(|error| write_error(&path, &error))?;
        Ok(Self(path))
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

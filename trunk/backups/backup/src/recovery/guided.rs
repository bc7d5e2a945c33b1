//! The guided restore: the user says what is permanently lost and where the folders go.
//!
//! Lost cloud peers are not dialled, and lost devices are removed. `spaces` continues the spaces
//! that they ordered, and the folder feature writes the folders.

use super::copies::Found;
use super::lost_devices::named;
use rhizome_api::recovery::{GuidedRestore, RestoreAnswer, RestoreEvent, RestoreRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_home::IdentityHome;
use rhizome_identity::{DeviceId, IdentityId};
use rhizome_node::identity::facts::Facts;
use rhizome_node::peers::hosts::Hosts;
use rhizome_node::{Caller, Identity, Node};
use rhizome_replica::ReplicaKeys;
use std::collections::BTreeSet;
use std::path::Path;
use std::slice;
use tokio::sync::mpsc;

/// Exists from the start of a restore that writes folders until it has reported on them.
const FOLDERS_NOTE: &str = "restoring-folders";

/// What the user has declared permanently lost.
#[derive(Default)]
pub struct Loss {
    devices: BTreeSet<DeviceId>,
    /// The addresses of the lost cloud peers.
    hosts: Hosts,
}

impl Loss {
    /// Moves the lost cloud peers out of those that a backup names, so that none is dialled.
    pub(super) fn skip_hosts(found: &mut Found, keys: &ReplicaKeys, request: &RestoreRequest) {
        // A name that the backup lacks may be known to a cloud peer that still runs.
        let known = request.lost.iter().map(|it| named(found, keys, slice::from_ref(it), None));
        let lost = Vec::from_iter(known.flatten().flatten().map(|(id, _)| id.to_string()));
        let hosts = std::mem::take(&mut found.hosts).into_iter();
        (found.loss.hosts, found.hosts) =
            hosts.partition(|(id, _)| request.all_lost || lost.contains(id));
    }

    /// Records the lost devices, and returns all that the request removes. `me` is the device that
    /// an earlier attempt created.
    pub(super) fn declare(
        found: &mut Found,
        keys: &ReplicaKeys,
        request: &RestoreRequest,
        me: Option<DeviceId>,
    ) -> Result<Vec<(DeviceId, String)>, ApiError> {
        let mut wanted = request.lost.clone();
        if request.all_lost {
            let live = found.control.state().devices().filter(|(_, device)| device.is_live());
            let others = live.map(|(id, _)| id).filter(|id| Some(*id) != me && !found.is_host(id));
            wanted.extend(others.map(|id| id.to_string()));
        }
        let mut gone = named(found, keys, &wanted, me)?;
        found.loss.devices = gone.iter().map(|(id, _)| *id).collect();
        gone.extend(named(found, keys, &request.retire, me)?);
        gone.sort();
        gone.dedup();
        Ok(gone)
    }

    pub(super) const fn devices(&self) -> &BTreeSet<DeviceId> {
        &self.devices
    }

    /// Saves the addresses of the lost cloud peers, which identify their hosts in spaces. The
    /// caller has removed those peers, so the pod does not dial them.
    pub(super) fn save_addresses(&self, identity: &Identity) -> Result<(), ApiError> {
        if !self.hosts.is_empty() {
            identity.home.change_meta(|meta| meta.addresses.extend(self.hosts.clone()))?;
        }
        Ok(())
    }
}

/// Rejects an unusable destination for the folders before anything is restored.
pub(super) fn check_destination(node: &Node, request: &RestoreRequest) -> Result<(), ApiError> {
    let Some(dir) = request.folders_to.as_deref() else { return Ok(()) };
    let dir = crate::absolute(dir)?;
    let existing = dir.ancestors().find_map(|it| it.canonicalize().ok()).unwrap_or_default();
    let why = if !existing.is_dir() {
        format!("{} is not a directory", existing.display())
    } else if node.dir().canonicalize().is_ok_and(|pod| existing.starts_with(pod)) {
        "it is inside the pod's folder".to_owned()
    } else {
        return Ok(());
    };
    let message = format!("cannot restore the folders to {}: {why}", dir.display());
    Err(ApiError::new(Problem::INVALID, message).hint("choose another directory"))
}

/// Lets the request be repeated until [`finish`] has ended.
pub(super) fn begin(identity: &Identity, request: &RestoreRequest) -> Result<(), ApiError> {
    if request.folders_to.is_some() {
        identity.home.write_note(FOLDERS_NOTE, &[])?;
    }
    Ok(())
}

/// Whether the request repeats one that was interrupted before its folders were written.
pub(super) fn resumes(home: &IdentityHome, request: &RestoreRequest) -> bool {
    request.folders_to.is_some() && home.note(FOLDERS_NOTE).is_some()
}

/// Writes the folders of the restored identity, and adds the result to `answer`.
pub(super) async fn finish(
    node: &Node,
    id: &IdentityId,
    request: &RestoreRequest,
    events: &mpsc::Sender<RestoreEvent>,
    answer: &mut RestoreAnswer,
) -> Result<(), ApiError> {
    if !request.all_lost && request.lost.is_empty() && request.folders_to.is_none() {
        return Ok(());
    }
    let identity = node.open(&node.home().identity(id))?;
    let (home, facts) = (identity.home.clone(), Facts::of(&identity).await?);
    let cloud_peers = facts.others().filter(|it| !it.trusted).count() as u64;
    let (caller, mut folders) = (Caller::owner(node).bound_to(identity), Vec::new());
    if let Some(dir) = request.folders_to.as_deref().map(Path::new) {
        for hook in node.hooks() {
            folders.extend(hook.restore_folders(&caller, dir, events).await?);
        }
        home.remove_note(FOLDERS_NOTE);
    }
    answer.guided = Some(GuidedRestore { folders, cloud_peers });
    Ok(())
}

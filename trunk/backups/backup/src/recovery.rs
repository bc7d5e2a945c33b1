//! The recovery kit: showing it, confirming it, rehearsing it, and bringing everything back.
//!
//! A machine with nothing but the words asks a cloud peer, proves that it holds the kit, and gets
//! the control log and the newest checkpoint as ciphertext. The kit opens the epochs' secrets and
//! admits this machine as a new device; documents come newest first; then the device synchronises
//! like any other.
//!
//! In this folder:
//!
//! - `restore`: bringing everything back
//! - `rehearsal`: trying that, which changes nothing
//! - `backup_check`: the same for a file
//! - `pin_check`: the same for a pin
//! - `folder`: where it is brought, and whether an earlier attempt can go on there
//! - `source`: the encrypted copy that is read, at a cloud peer or in a file
//! - `copies`: what copies say of the identity, and what they say together
//! - `apart`: a host that has gone another way than the restored device
//! - `checkpoint`: reading the documents of one
//! - `catch_up`: fetching what came after it
//! - `attachments`: waiting for those that a host sends, and adding those of a backup
//! - `guided`: what the user declares lost, and where the folders go
//! - `isolation`: keeping later changes out of a restore by date
//! - `lost_devices`: who belongs to the identity afterwards
//! - `partial`: continuing without the unreadable documents of a checkpoint
//! - `deletions`: noticing that the restore replayed a mass deletion
//! - `space`, `space_check`, `spaces`: one space's file, verifying all spaces, restoring them

mod apart;
mod attachments;
mod backup_check;
mod catch_up;
mod checkpoint;
mod copies;
mod deletions;
mod folder;
mod guided;
mod isolation;
mod lost_devices;
mod partial;
mod pin_check;
mod rehearsal;
mod restore;
mod source;
mod space;
mod space_check;
mod spaces;

pub(crate) use checkpoint::Came;
pub(crate) use copies::replay_control;
pub use pin_check::{Drill, PinTester, Referenced};
pub use rehearsal::{SAMPLE_BYTES, test};
pub use restore::restore;
pub use space::restore_space;
pub(crate) use space_check::check_spaces;

use rhizome_api::recovery::{ConfirmAnswer, ConfirmRequest, KitAnswer};
use rhizome_api::{ApiError, Problem, Secret};
use rhizome_home::clock;
use rhizome_identity::{ControlLog, RecoveryKit};
use rhizome_node::Caller;
use rhizome_node::peers::conversation::{RECOVER_STREAM, SIGN_DOMAIN, proven};
use rhizome_node::peers::hosts;
use rhizome_replica::ReplicaKeys;
use space::SpaceBackup;
use std::collections::BTreeSet;

/// Shows the kit, while its seed is still here.
pub async fn kit(caller: &Caller) -> Result<KitAnswer, ApiError> {
    let identity = caller.identity()?;
    let kit = identity.home.kit()?;
    let kit = kit.ok_or_else(|| {
        let message = "the recovery kit is not on this device: only the device that created the \
                       identity stores it, until you confirm that you wrote it down";
        let hint =
            "rhizome recovery kit on that device, or rhizome recovery test to check your copy";
        ApiError::new(Problem::KIT_WIPED, message).hint(hint)
    })?;
    let meta = identity.home.meta()?;
    let positions = RecoveryKit::check_positions(clock::random());
    let mut peers: Vec<String> = hosts::known(&identity).await?.into_values().flatten().collect();
    peers.sort();
    peers.dedup();
    Ok(KitAnswer {
        identity: meta.name,
        words: Secret(kit.words().join(" ")),
        code: Secret(kit.code().to_string()),
        key_id: kit.key_id().to_string(),
        check_positions: positions.iter().map(|position| *position as u64).collect(),
        peers,
    })
}

/// Checks words the person wrote down; then the seed is wiped from this device.
pub async fn confirm(caller: &Caller, request: ConfirmRequest) -> Result<ConfirmAnswer, ApiError> {
    let identity = caller.identity()?;
    let mut keys = identity.home.keys()?;
    let kit = keys.kit.map(RecoveryKit::from_entropy).ok_or_else(|| {
        ApiError::new(Problem::KIT_WIPED, "the recovery kit is already confirmed")
    })?;
    let positions: BTreeSet<u64> = request.answers.iter().map(|answer| answer.position).collect();
    let right = positions.len() >= rhizome_identity::KIT_CHECK_WORDS
        && request.answers.iter().all(|answer| {
            usize::try_from(answer.position)
                .is_ok_and(|position| kit.has_word(position, answer.word.expose()))
        });
    if !right {
        let message = "the words do not match the recovery kit";
        return Err(ApiError::new(Problem::KIT_ANSWERS, message).hint("rhizome recovery kit"));
    }
    let confirmed_ms = clock::now_ms();
    // The words go last: until then it can be said again.
    identity.home.change_meta(|meta| meta.kit_confirmed_ms = Some(confirmed_ms))?;
    keys.kit = None;
    identity.home.write_keys(&keys)?;
    Ok(ConfirmAnswer { key_id: kit.key_id().to_string(), confirmed_ms })
}

/// Keys that open what is wrapped to the kit.
fn kit_keys(kit: &RecoveryKit, control: &ControlLog) -> ReplicaKeys {
    ReplicaKeys::of_kit(kit, control.state())
}

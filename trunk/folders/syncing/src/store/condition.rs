//! Whether a replica can be synced with, and on which terms.

use rhizome_api::ApiError;
use rhizome_engine::device_name;
use rhizome_folder::Pause;
use rhizome_identity::Role;
use rhizome_node::Identity;
use rhizome_replica::Replica;
use rhizome_sharing::restore::is_loaded_copy;

/// The state of a replica at one moment.
#[derive(Clone, Debug, Default)]
pub(crate) struct Condition {
    /// Why its folders must not sync.
    pub pause: Option<Pause>,
    /// The name for versions: the device's, or in a space the member's.
    pub device: String,
    /// Whether this member is a reader of the space, or has only a copy from a backup.
    pub is_read_only: bool,
}

impl Condition {
    pub async fn of(replica: &Identity) -> Result<Self, ApiError> {
        let mut condition = replica.handle.look(|it, _| Self::inside(it)).await?;
        // The device of a backup's copy is not enrolled, like one that is still joining.
        if condition.pause == Some(Pause::Incomplete)
            && is_loaded_copy(replica)
            && replica.handle.look(|it, _| !it.control().state().is_live(&it.device())).await?
        {
            (condition.pause, condition.is_read_only) = (None, true);
        }
        if replica.handle.has_moved() || replica.is_half_restored() {
            condition.pause.get_or_insert(Pause::Incomplete);
        }
        Ok(condition)
    }

    /// Whether a peer is ahead. Only its hello tells, so this waits for peers that are connecting.
    pub async fn is_behind(replica: &Identity) -> Result<bool, ApiError> {
        replica.connections().settled().await;
        Ok(replica.handle.look(|it, _| it.is_behind_a_peer()).await?)
    }

    fn inside(replica: &Replica) -> Self {
        let (state, me) = (replica.control().state(), replica.device());
        let is_complete = replica.is_as_far_as_its_admission()
            && replica.keys().newest_secret().is_some()
            && !replica.is_overruled();
        let pause = match state.device(&me) {
            Some(device) if !device.is_live() => Some(Pause::Removed),
            Some(_) if is_complete => None,
            _ => Some(Pause::Incomplete),
        };
        let is_read_only = state.role_of(&me) == Some(Role::Reader);
        Self { pause, device: device_name(replica, &me), is_read_only }
    }
}

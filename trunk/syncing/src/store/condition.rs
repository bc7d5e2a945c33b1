//! Whether a replica can be synced with, and on which terms.

use rhizome_api::ApiError;
use rhizome_engine::device_name;
use rhizome_folder::Pause;
use rhizome_identity::{DeviceId, Role};
use rhizome_node::Identity;
use rhizome_replica::Replica;

/// The state of a replica at one moment.
#[derive(Clone, Debug, Default)]
pub(crate) struct Condition {
    /// Why its folders must not sync.
    pub pause: Option<Pause>,
    /// The name for versions: the device's, or in a space the member's.
    pub device: String,
    /// Whether this member is a reader of the space.
    pub is_read_only: bool,
    /// The smallest quota of its hosts, in bytes.
    pub quota: Option<u64>,
    /// Whether a host is full. Only uploads stop then, because deletions are what frees it.
    pub is_quota_full: bool,
}

impl Condition {
    pub async fn of(replica: &Identity) -> Result<Self, ApiError> {
        let (mut condition, hosts) = replica.handle.look(|it, _| Self::inside(it)).await?;
        if replica.handle.has_moved() || replica.is_half_restored() {
            condition.pause.get_or_insert(Pause::Incomplete);
        }
        if !hosts.is_empty() && !condition.is_read_only {
            let meta = replica.home.meta()?;
            let quotas = hosts.iter().filter_map(|host| meta.quotas.get(&host.to_string()));
            condition.quota = quotas.clone().map(|quota| quota.bytes).min();
            condition.is_quota_full = quotas.clone().any(|quota| quota.full);
        }
        Ok(condition)
    }

    /// Also returns the live hosts.
    fn inside(replica: &Replica) -> (Self, Vec<DeviceId>) {
        let (state, me) = (replica.control().state(), replica.device());
        let is_complete = replica.is_as_far_as_its_admission()
            && replica.keys().newest_secret().is_some()
            && !replica.is_overruled();
        let pause = match state.device(&me) {
            Some(device) if !device.is_live() => Some(Pause::Removed),
            Some(_) if is_complete => None,
            _ => Some(Pause::Incomplete),
        };
        let hosts = state.devices().filter(|(_, it)| it.is_live() && !it.holds_keys());
        let is_read_only = state.role_of(&me) == Some(Role::Reader);
        let condition =
            Self { pause, device: device_name(replica, &me), is_read_only, ..Self::default() };
        (condition, hosts.map(|(id, _)| id).collect())
    }
}

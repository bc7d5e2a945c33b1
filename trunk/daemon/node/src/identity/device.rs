//! One device of an identity, as the local API shows it, and what it may be called.

use crate::device_kind;
use crate::identity::Identity;
use rhizome_api::device::{Device, Role};
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock;
use rhizome_identity::DeviceId;

/// Longest name of an identity or a device: what fits a line, and a sealed name.
const NAME_BYTES_MAX: usize = 128;

/// A name as people may give it.
pub fn checked_name(name: &str) -> Result<String, ApiError> {
    let name = name.trim();
    if name.is_empty() || name.len() > NAME_BYTES_MAX || name.chars().any(char::is_control) {
        let message = format!("the name must be one line of 1 to {NAME_BYTES_MAX} bytes");
        return Err(ApiError::new(Problem::INVALID, message));
    }
    Ok(name.to_owned())
}

/// What is known of a device without asking anybody.
pub async fn describe(identity: &Identity, device: DeviceId) -> Device {
    let look = identity.handle.look(move |replica, _| {
        let state = replica.control().state();
        let away = state.dormant().any(|one| one == device);
        let known = state.device(&device)?.certificate.body().clone();
        let name = replica.keys().open_name(&known.name_sealed).unwrap_or_default();
        let votes = state.voters().contains(&device);
        let votes = (votes, state.voters().len());
        Some((name, known.kind, known.sealing.is_some(), votes, away))
    });
    let known = look.await.ok().flatten();
    let meta = identity.home.meta().unwrap_or_default();
    let Some((name, device_kind, trusted, votes, away)) = known else {
        return Device { id: device.to_string(), ..Device::default() };
    };
    let id = device.to_string();
    let path = identity.connections().transport(&device).map(|connection| connection.path());
    let connected = path.is_some();
    let heard = meta.heard_ms.get(&id).copied();
    Device {
        name,
        kind: device_kind::to_api(device_kind),
        this: device == identity.handle.device,
        trusted,
        role: match votes {
            (true, 1) => Role::Orders,
            (true, _) => Role::Votes,
            (false, _) => Role::Follows,
        },
        connected,
        path,
        last_heard_ms: if connected { Some(clock::now_ms()) } else { heard },
        heard_of: None,
        behind: None,
        holds_all: false,
        attachments_behind: 0,
        away,
        needs_update: !connected && crate::peers::outdated::all(identity).contains(&device),
        id,
    }
}

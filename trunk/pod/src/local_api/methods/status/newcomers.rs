//! Devices that were let in lately: whoever had one in hand for a minute may have linked their own.

use crate::identity::Identity;
use crate::identity::facts::{Facts, signer};
use rhizome_api::ApiError;
use rhizome_api::status::Linked;
use rhizome_identity::{ControlRecord, Device, DeviceId};
use tokio::task::block_in_place;

/// How long a device is told of, from the first time on: a record says whatever time its signer
/// likes, and a laptop may be shut for weeks.
const TOLD_MS: u64 = 7 * 24 * 60 * 60 * 1000;

/// Those that came after this device and are still news here, the newest last.
pub(super) async fn lately(
    identity: &Identity,
    facts: &Facts,
    now_ms: u64,
) -> Result<Vec<Linked>, ApiError> {
    let admissions = identity.handle.look(|replica, _| {
        let control = replica.control();
        let admission = |one: &Device| control.record(&one.admitted.record);
        let own = control.state().device(&replica.device()).map(admission)?;
        let own = own.map_or(0, ControlRecord::height);
        let live = control.state().devices().filter(|(_, one)| one.is_live());
        let later = live.filter_map(|(id, one)| {
            let record = admission(one).filter(|record| record.height() > own)?;
            Some((record.clock() >> 16, id, signer(record)))
        });
        Some(later.collect::<Vec<_>>())
    });
    let mut admissions = admissions.await?.unwrap_or_default();
    let announced_ms = |device: &DeviceId| facts.meta.announced_ms.get(&device.to_string());
    admissions.retain(|(_, id, _)| announced_ms(id).is_none_or(|then| then + TOLD_MS > now_ms));
    let fresh = admissions.iter().filter(|(_, id, _)| announced_ms(id).is_none());
    let fresh: Vec<_> = fresh.map(|(_, id, _)| (id.to_string(), now_ms)).collect();
    if !fresh.is_empty() {
        // Where that cannot be noted, they are told of for longer.
        let _ =
            block_in_place(|| identity.home.change_meta(|meta| meta.announced_ms.extend(fresh)));
    }
    admissions.sort_unstable();
    let told = admissions.into_iter().map(|(at_ms, device, by)| Linked {
        name: facts.name(&device),
        by: by.map(|by| facts.name(&by)),
        at_ms,
    });
    Ok(told.collect())
}

//! What the phone app shows about its replica: devices, unsent changes and the timeline.

use crate::replica::Replica;
use rhizome_engine::{Opened, device_name};
use rhizome_identity::{Capability, OtherProtocol};
use rhizome_replica::LogStatus;
use serde_json::{Value as Json, json};

/// The most timeline entries in one response, as for `log.tail`.
const ENTRIES_MAX: u64 = 1_000;

impl Replica {
    /// Reads no documents, so it can be polled.
    pub(crate) fn overview(&self) -> Json {
        let replica = self.engine.replica();
        let (status, relayed) = (replica.status(), replica.relayed());
        let live = replica.control().state().devices().filter(|(_, device)| device.is_live());
        let outdated = self.peers_with(OtherProtocol::Older);
        let devices = live.map(|(id, device)| {
            let is_direct = replica.is_peer_ready(&id);
            json!({
                "id": id.to_string(),
                "name": device_name(replica, &id),
                "kind": device.certificate.body().kind,
                "this": id == self.device(),
                "admin": device.certificate.may(Capability::Admin),
                "trusted": device.holds_keys(),
                "connected": is_direct || relayed.contains_key(&id),
                "needs_update": outdated.contains(&id),
            })
        });
        let own = status.logs.iter().filter(|log| log.log.author == self.device());
        // Removal moves the changes that this device had not sent to quarantine.
        let unsent =
            own.map(|log| log.held.saturating_sub(log.copied.max(log.placed)) + log.quarantined);
        json!({
            "identity": self.identity().to_string(),
            "devices": devices.collect::<Json>(),
            "recoverable": self.is_recoverable(),
            "may_release": self.is_admin() && self.is_hosted(),
            "events": status.logs.iter().map(|log| log.held).sum::<u64>(),
            "quarantined": status.logs.iter().map(|log| log.quarantined).sum::<u64>(),
            "applied": status.applied.i,
            "unsent": unsent.sum::<u64>(),
            "checkpoint_blocks": status.checkpoint_blocks_awaited,
            "bytes": self.stored_bytes(),
        })
    }

    /// The latest `limit` writes of all logs, newest first.
    pub(crate) fn timeline(&self, request: &Json) -> Json {
        let limit = request["limit"].as_u64().unwrap_or(ENTRIES_MAX).min(ENTRIES_MAX) as usize;
        self.look(|replica, access| {
            let mut logs = replica.status().logs;
            logs.retain(|log| log.app.as_deref() != Some(rhizome_request::KEYRING_APP));
            let read = |log: &LogStatus, seq| Opened::read(replica, access, &log.log, seq);
            let mut heads: Vec<_> =
                logs.iter().filter_map(|log| Some((log, log.held, read(log, log.held)?))).collect();
            let mut entries = Vec::new();
            while entries.len() < limit
                && let Some(newest) = (0..heads.len()).max_by_key(|at| heads[*at].2.at_ms)
            {
                let (log, seq, event) = heads.swap_remove(newest);
                heads.extend(read(log, seq - 1).map(|earlier| (log, seq - 1, earlier)));
                let Some(batch) = event.batch.filter(|_| !event.is_padding) else { continue };
                let durability = if seq <= log.effective {
                    "committed"
                } else if seq <= log.copied || log.log.author != self.device() {
                    "copied"
                } else {
                    "local"
                };
                entries.push(json!({
                    "at_ms": event.at_ms,
                    "device": device_name(replica, &log.log.author),
                    "app": log.app,
                    "summary": rhizome_request::batch_summary(&batch),
                    "durability": durability,
                }));
            }
            entries.into()
        })
    }
}

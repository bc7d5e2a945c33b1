//! Warns about devices whose clock is, or was, far ahead of this one.

use super::counted;
use rhizome_api::status::Finding;
use rhizome_home::clock;
use rhizome_node::Identity;
use rhizome_node::identity::facts::Facts;
use rhizome_replica::ClockSkew;
use std::collections::BTreeMap;

const HOUR_MS: u64 = 60 * 60 * 1000;

/// How long a corrected clock is reported.
const REPORTED_MS: u64 = 30 * 24 * HOUR_MS;

/// One warning per device that wrote a change more than an hour in the future.
pub async fn warnings(identity: &Identity, facts: &Facts) -> Vec<Finding> {
    let now_ms = clock::now_ms();
    let limit_ms = now_ms.saturating_add(HOUR_MS);
    if facts.status.latest_ms <= limit_ms {
        return Vec::new();
    }
    let look = identity.handle.look(move |replica, access| replica.clock_skews(access, limit_ms));
    let skews = look.await.ok().and_then(Result::ok).unwrap_or_default();
    let is_over = |skew: &ClockSkew| skew.corrected_ms.is_some_and(|ms| ms + REPORTED_MS < now_ms);
    let skews = skews.into_iter().filter(|skew| !is_over(skew));
    let devices: BTreeMap<_, _> = skews.map(|skew| (skew.device, skew.written_ms)).collect();
    let named = |(device, ms)| warning(&facts.name(&device), ms - now_ms);
    devices.into_iter().map(named).collect()
}

fn warning(device: &str, ahead_ms: u64) -> Finding {
    let hours = ahead_ms / HOUR_MS;
    let ahead = if hours < 48 { counted(hours, "hour") } else { counted((hours + 12) / 24, "day") };
    let effect = "that change can win over later edits";
    let detail = format!("{device} timestamped a change {ahead} ahead of this clock; {effect}");
    let action = "check the clocks of your devices, and review rhizome conflict list";
    Finding::warning("clocks", detail, action)
}

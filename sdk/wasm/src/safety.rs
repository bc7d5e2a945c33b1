//! Whether the data in this browser is safe, for the phone app's status.
//!
//! The input is read from JSON values, because derived deserializers would enlarge the module.

use rhizome_api::holding::{CopyState, HoldingStatus, SPACE};
use rhizome_api::safety::{BrowserStatus, Link, Safety, of_browser};
use serde_json::Value as Json;

/// Judges the replica's `overview` together with `sync`, the state of its connections and spaces.
pub(crate) fn safety(overview: &Json, sync: &Json) -> Safety {
    let peers = || list(&overview["devices"]).iter().filter(|device| !is(device, "this"));
    let spaces = list(&sync["spaces"]);
    let joined = || spaces.iter().filter(|space| space["state"].as_str() != Some("removed"));
    let in_spaces = |name| spaces.iter().map(|space| number(space, name)).sum::<u64>();
    let guest = peers().next().is_none();
    let link = if guest {
        match joined().all(|space| is(&space["sync"], "connected")) {
            true => Link::Connected,
            false => Link::Offline,
        }
    } else if peers().any(|device| is(device, "connected")) {
        if is(sync, "connected") { Link::Connected } else { Link::Partial }
    } else if is(sync, "connecting") {
        Link::Connecting
    } else {
        Link::Offline
    };
    let is_settled = guest || (is(sync, "current") && is(sync, "settled"));
    let holdings: Vec<HoldingStatus> = spaces.iter().map(holding).collect();
    of_browser(&BrowserStatus {
        removed: is(sync, "removed"),
        overruled: is(sync, "overruled"),
        outdated: is(sync, "outdated"),
        outdated_peer: sync["outdatedPeers"][0].as_str(),
        damaged: is(sync, "damaged"),
        contradicted: number(sync, "alarms") > 0,
        voided: is(sync, "voided"),
        space_fault: sync["spaceFault"].as_str(),
        guest,
        has_lasting_peer: peers().any(|device| device["kind"].as_str() != Some("browser")),
        kit_unconfirmed: sync["account"]["kit"].as_str() == Some("unconfirmed"),
        link,
        settled: is_settled && joined().all(|space| is(&space["sync"], "settled")),
        changes_only_here: number(overview, "unsent") + in_spaces("changes"),
        attachments_only_here: number(sync, "unsentFiles") + in_spaces("attachments"),
        shares: joined().next().is_some(),
        holdings: &holdings,
    })
}

/// A space without `sync` is not open on this device.
fn holding(space: &Json) -> HoldingStatus {
    let (changes, attachments) = (number(space, "changes"), number(space, "attachments"));
    let copies = match (changes + attachments, space["sync"].is_object()) {
        (0, true) => CopyState::Elsewhere,
        (0, false) => CopyState::Unknown,
        _ => CopyState::Single,
    };
    HoldingStatus {
        kind: SPACE.to_owned(),
        name: space["name"].as_str().unwrap_or_default().to_owned(),
        copies,
        changes_only_here: changes,
        attachments_only_here: attachments,
        reason: space["reason"].as_str().map(str::to_owned),
        ..HoldingStatus::default()
    }
}

fn is(object: &Json, name: &str) -> bool {
    object[name].as_bool().unwrap_or_default()
}

fn number(object: &Json, name: &str) -> u64 {
    object[name].as_u64().unwrap_or_default()
}

fn list(value: &Json) -> &[Json] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::safety;
    use serde_json::json;

    #[test]
    fn the_verdict_covers_the_connection_and_every_space() {
        let host = json!({ "kind": "cloud-peer", "connected": true });
        let overview = json!({ "devices": [{ "this": true }, host], "unsent": 0 });
        let mut sync = json!({ "connected": true, "current": true, "settled": true });
        assert_eq!(safety(&overview, &sync).cause, "confirmed");
        sync["spaces"] = json!([{ "name": "Band", "reason": "it has no host" }]);
        assert_eq!(safety(&overview, &sync).sentence, "Check space Band: it has no host.");
        sync["spaces"] = json!([{ "name": "Trip", "changes": 1, "sync": {} }]);
        assert_eq!(safety(&overview, &sync).cause, "holding-only-here");
        sync["connected"] = json!(false);
        let waits = "Another device must come online. 1 change saved only here so far.";
        assert_eq!(safety(&overview, &sync).sentence, waits);
        sync["voided"] = json!(true);
        assert_eq!(safety(&overview, &sync).cause, "attention");
    }
}

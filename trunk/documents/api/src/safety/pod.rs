//! The evidence of a pod: acknowledgements, never the absence of an error.

use super::files::with_risks;
use super::verdict::{Evidence, alarm, only_in_browsers, safe, verdict, waiting};
use super::{Risk, Safety};
use crate::device::Device;
use crate::status::{Finding, StateWord, StatusAnswer};
use crate::{DeviceKind, format};

/// A copy that was heard of within this time needs no word about it.
const COPY_FRESH_MS: u64 = 60 * 60 * 1000;

/// A copy that was not heard of for so long may be gone.
const COPY_OLD_MS: u64 = 7 * 24 * 60 * 60 * 1000;

/// What has not lasted so long is told without its age.
const A_MOMENT_MS: u64 = 2_000;

/// Whether a pod's data is safe, given the risks of all its holdings. Ignores `status.safety`.
#[must_use]
pub fn of_pod(status: &StatusAnswer, risks: Vec<Risk>) -> Safety {
    let evidence = Evidence {
        own: own(status),
        holdings: &status.holdings,
        warnings: &status.warnings,
        recovery: key_shared(status).or_else(|| kit_in_doubt(status).or(copy_unseen(status))),
        otherwise: safe("confirmed", &safe_sentence(status)),
    };
    with_risks(verdict(evidence), risks)
}

fn own(status: &StatusAnswer) -> Option<Safety> {
    let sentence = state_sentence(status);
    Some(match status.state.is {
        StateWord::LowDisk => alarm("low-disk", &sentence),
        _ if status.identity.is_none() => match &status.hosting {
            Some(_) if status.state.is == StateWord::NeedsAttention => {
                alarm("attention", &sentence)
            }
            Some(hosting) => {
                let identities = format::counted(hosting.identities, "identity", "identities");
                safe("hosting", &format!("Hosting encrypted copies of {identities}."))
            }
            None => waiting("no-identity", "This pod has no identity yet."),
        },
        StateWord::NeedsAttention => alarm("attention", &sentence),
        StateWord::Locked => alarm("locked", &sentence),
        StateWord::Paused => waiting("paused", &sentence),
        StateWord::SavingHere => waiting("saving", &sentence),
        StateWord::Copying => waiting("copying", &sentence),
        StateWord::WaitingForDevice | StateWord::OrderPending => waiting("pending", &sentence),
        StateWord::UpToDate => return doubt(status),
    })
}

/// Why the private data is not safe although the pod has nothing left to do.
fn doubt(status: &StatusAnswer) -> Option<Safety> {
    let changes = |number| format::counted(number, "change", "changes");
    let pending = |sentence: &str| Some(waiting("pending", sentence));
    let others = || status.devices.iter().filter(|device| !device.this);
    if let Some(wait) = status.order.waiting.first() {
        let since = format::ago(status.now_ms, wait.since_ms);
        return pending(&format!("Waiting for {}: {}, started {since}.", wait.for_whom, wait.what));
    }
    if !status.order.committed_all {
        return pending("Saved here; waiting for confirmation.");
    }
    if status.storage.attachments_missing > 0 {
        let missing = status.storage.attachments_missing;
        let missing = format::counted(missing, "attachment is", "attachments are");
        let sentence = format!("Saved here; {missing} missing.");
        return Some(waiting("attachments", &sentence));
    }
    if status.warnings.iter().any(|warning| warning.what == "history") {
        return Some(waiting("history", "Saved here; older versions are not on this device yet."));
    }
    if others().count() == 0 {
        let sentence = "Saved on this device only; no other device has a copy.";
        return Some(waiting("only-here", sentence));
    }
    if status.durability.local_only > 0 {
        return pending(&format!("{} on this device only.", changes(status.durability.local_only)));
    }
    // They are of a device that is not known here, and are not shown.
    if status.durability.copied > 0 {
        let copied = changes(status.durability.copied);
        return pending(&format!("Saved here; {copied} not confirmed."));
    }
    if status.durability.full_copies == 0 || !others().any(|device| device.holds_all) {
        return pending("Saved here; no other device has acknowledged a complete copy.");
    }
    (!lasting(status).any(|device| device.holds_all)).then(only_in_browsers)
}

/// The other devices except browsers.
fn lasting(status: &StatusAnswer) -> impl Iterator<Item = &Device> {
    status.devices.iter().filter(|device| !device.this && device.kind != DeviceKind::Browser)
}

/// Peers cannot tell the two computers apart, so their acknowledgements prove little.
fn key_shared(status: &StatusAnswer) -> Option<Safety> {
    let is_shared = status.warnings.iter().any(|warning| warning.what == Finding::SHARED_KEY);
    is_shared.then(|| waiting("shared-key", "Saved here; another computer uses this device's key."))
}

/// The recovery words may be lost with this device, and nothing else opens the copies.
fn kit_in_doubt(status: &StatusAnswer) -> Option<Safety> {
    let is_alone = !lasting(status).any(|device| device.trusted);
    let identity = status.identity.as_ref().filter(|it| is_alone && !it.kit_confirmed)?;
    let (why, hint) = match identity.kit_here {
        true => ("not written down", "rhizome recovery kit"),
        false => ("untested here", "rhizome recovery test"),
    };
    let sentence =
        format!("Saved and copied, but restoring needs the recovery kit, which is {why}.");
    Some(Safety { hint: Some(hint.to_owned()), ..waiting("kit", &sentence) })
}

fn copy_unseen(status: &StatusAnswer) -> Option<Safety> {
    let heard = match copy_seen(status) {
        Some(seen) if status.now_ms <= seen.saturating_add(COPY_OLD_MS) => return None,
        Some(seen) => format!("was last seen {}", format::ago(status.now_ms, seen)),
        None => "has never been seen by this device".to_owned(),
    };
    let sentence = format!("Saved here; another device with a complete copy {heard}.");
    Some(waiting("copy-unseen", &sentence))
}

/// When a copy was last known to be there, if only by the word of a peer.
fn copy_seen(status: &StatusAnswer) -> Option<u64> {
    let seen = |one: &Device| match one.connected {
        true => Some(status.now_ms),
        false => one.last_heard_ms.max(one.heard_of.as_ref().map(|word| word.at_ms)),
    };
    lasting(status).filter(|device| device.holds_all).filter_map(seen).max()
}

fn safe_sentence(status: &StatusAnswer) -> String {
    let copies = status.durability.full_copies;
    let elsewhere = format::counted(copies, "other device", "other devices");
    let seen = copy_seen(status).filter(|seen| status.now_ms.saturating_sub(*seen) > COPY_FRESH_MS);
    let seen = seen.map(|seen| format!(", last seen {}", format::ago(status.now_ms, seen)));
    let seen = seen.unwrap_or_default();
    if status.devices.iter().any(|device| device.this && device.attachments_behind > 0) {
        return format!("All changes confirmed. Stored on {elsewhere}{seen}, and partly here.");
    }
    format!("All changes confirmed. Stored here and on {elsewhere}{seen}.")
}

/// The state in a sentence: who, since when, why.
fn state_sentence(status: &StatusAnswer) -> String {
    let (state, now_ms) = (&status.state, status.now_ms);
    let who = state.who.as_deref().unwrap_or("another device");
    let lasts = state.since_ms.filter(|then| then + A_MOMENT_MS <= now_ms);
    let since = lasts.map(|then| format!(" (started {})", format::ago(now_ms, then)));
    let since = since.unwrap_or_default();
    let reason = state.reason.as_deref();
    match state.is {
        StateWord::UpToDate => "Up to date.".to_owned(),
        StateWord::SavingHere => "Saving here.".to_owned(),
        StateWord::Copying => match state.left {
            Some(left) => format!("Copying to {who}: {} left{since}.", format::count(left)),
            None => format!("Copying to {who}{since}."),
        },
        StateWord::WaitingForDevice => format!("Saved here; waiting for {who}{since}."),
        StateWord::OrderPending if is_there(status, who) => match lasts {
            None => format!("Saved here; waiting for {who} to confirm."),
            Some(_) => format!("Saved here; {who} is online but has not confirmed{since}."),
        },
        StateWord::OrderPending => {
            format!("Saved here but not confirmed: {who} is unreachable{since}.")
        }
        StateWord::NeedsAttention => {
            format!("Needs attention: {}{since}.", reason.unwrap_or("run a health check"))
        }
        StateWord::Paused => format!("Paused{since}."),
        StateWord::LowDisk => {
            "Low disk space: writes are failing or soon will; reads still work.".to_owned()
        }
        StateWord::Locked => {
            format!("Locked: recovery kit {} is needed.", reason.unwrap_or("(unknown)"))
        }
    }
}

/// Whether a device is connected, to this one or to a peer.
fn is_there(status: &StatusAnswer, name: &str) -> bool {
    let mut named = status.devices.iter().filter(|device| device.name == name);
    named.any(|one| one.connected || one.heard_of.as_ref().is_some_and(|word| word.connected))
}

#[cfg(test)]
mod tests;

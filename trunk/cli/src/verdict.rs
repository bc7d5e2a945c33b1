//! Whether the data is safe, from acknowledgements alone.

use crate::format;
use crate::look::{Look, Tone, clean_line};
use rhizome_api::DeviceKind;
use rhizome_api::device::Device;
use rhizome_api::holding::{CopyState, IDENTITY};
use rhizome_api::status::{StateWord, StatusAnswer};

/// A copy that was heard of within this time needs no word about it.
const COPY_FRESH_MS: u64 = 60 * 60 * 1000;

/// A copy that was not heard of for so long may be gone.
const COPY_OLD_MS: u64 = 7 * 24 * 60 * 60 * 1000;

/// What has not lasted so long is told without its age.
const A_MOMENT_MS: u64 = 2_000;

/// How safe everything is.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct Verdict {
    /// How good that is.
    pub(crate) level: Level,
    /// In a sentence.
    pub(crate) sentence: String,
}

/// How good a verdict is.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Level {
    /// Everything is confirmed, and somebody else acknowledged holding all of it.
    Safe,
    /// Nothing is lost, but something waits or exists once only.
    Waiting,
    /// A person must do something.
    Alarm,
}

impl Level {
    /// The sign and its tone; the sign alone says it, too.
    pub(crate) const fn mark(self) -> (&'static str, Tone) {
        match self {
            Self::Safe => ("●", Tone::Good),
            Self::Waiting => ("◐", Tone::Attention),
            Self::Alarm => ("✘", Tone::Bad),
        }
    }
}

/// Judges. What the pod says about itself is not enough for [`Level::Safe`]: each fact that it
/// rests on must be there, too.
pub(crate) fn verdict(status: &StatusAnswer) -> Verdict {
    let say = |level, sentence: String| Verdict { level, sentence };
    match status.state.is {
        StateWord::LowDisk => say(Level::Alarm, state_sentence(status)),
        _ if status.identity.is_none() => match &status.hosting {
            Some(_) if status.state.is == StateWord::NeedsAttention => {
                say(Level::Alarm, state_sentence(status))
            }
            Some(hosting) => {
                let identities = format::counted(hosting.identities, "identity", "identities");
                say(Level::Safe, format!("Hosting encrypted copies of {identities}."))
            }
            None => say(Level::Waiting, "This pod has no identity yet.".to_owned()),
        },
        StateWord::NeedsAttention | StateWord::Locked => say(Level::Alarm, state_sentence(status)),
        StateWord::UpToDate => match doubt(status) {
            Some(doubt) => say(Level::Waiting, doubt),
            None => say(Level::Safe, safe_sentence(status)),
        },
        _ => say(Level::Waiting, state_sentence(status)),
    }
}

/// Why it cannot be called safe although the pod has nothing left to do.
fn doubt(status: &StatusAnswer) -> Option<String> {
    let changes = |number| format::counted(number, "change", "changes");
    let others = status.devices.iter().filter(|device| !device.this);
    if let Some(waiting) = status.order.waiting.first() {
        let since = format::ago(status.now_ms, waiting.since_ms);
        return Some(format!(
            "Waiting for {}: {}, started {since}.",
            waiting.for_whom, waiting.what
        ));
    }
    if !status.order.committed_all {
        return Some("Saved here; waiting for confirmation.".to_owned());
    }
    if status.storage.attachments_missing > 0 {
        let missing = status.storage.attachments_missing;
        let missing = format::counted(missing, "attachment is", "attachments are");
        return Some(format!("Saved here; {missing} not on this device."));
    }
    if status.warnings.iter().any(|warning| warning.what == "history") {
        return Some("Saved here; older versions are not on this device yet.".to_owned());
    }
    if others.clone().count() == 0 {
        return Some("Saved on this device only; no other device has a copy.".to_owned());
    }
    if status.durability.local_only > 0 {
        return Some(format!("{} on this device only.", changes(status.durability.local_only)));
    }
    // They are of a device that is not known here, and are not shown.
    if status.durability.copied > 0 {
        return Some(format!("Saved here; {} not confirmed.", changes(status.durability.copied)));
    }
    if status.durability.full_copies == 0 || !others.clone().any(|device| device.holds_all) {
        return Some("Saved here; no other device has acknowledged a complete copy.".to_owned());
    }
    if !lasting(status).any(|device| device.holds_all) {
        return Some(
            "Saved here; the only other copy is in a browser, which may delete it.".to_owned(),
        );
    }
    if let Some(doubt) = holding_in_doubt(status) {
        return Some(doubt);
    }
    if let Some(why) = kit_in_doubt(status) {
        return Some(format!("Saved and copied, but restoring needs the recovery kit, {why}"));
    }
    let heard = match copy_seen(status) {
        Some(seen) if status.now_ms <= seen + COPY_OLD_MS => return None,
        Some(seen) => format!("was last seen {}", format::ago(status.now_ms, seen)),
        None => "has never been seen by this device".to_owned(),
    };
    Some(format!("Saved here; another device with a complete copy {heard}."))
}

/// The first space or site that has a warning, or is not known to be stored elsewhere.
fn holding_in_doubt(status: &StatusAnswer) -> Option<String> {
    let mut others = status.holdings.iter().filter(|holding| holding.kind != IDENTITY);
    let mut warnings = status.warnings.iter();
    if let Some(warning) = warnings.find(|it| others.clone().any(|one| one.kind == it.what)) {
        return Some(format!("Check {} {}.", warning.what, warning.detail));
    }
    let holding = others.find(|holding| holding.copies != CopyState::Elsewhere)?;
    Some(format!("No other copy of {} {} is known.", holding.kind, holding.name))
}

/// The other devices, without browsers: those delete what a site keeps when they see fit, and are
/// often on this very disk.
fn lasting(status: &StatusAnswer) -> impl Iterator<Item = &Device> {
    status.devices.iter().filter(|device| !device.this && device.kind != DeviceKind::Browser)
}

/// Why the words may be lost with this device, if nothing else opens the copies.
fn kit_in_doubt(status: &StatusAnswer) -> Option<&'static str> {
    let is_alone = !lasting(status).any(|device| device.trusted);
    let identity = status.identity.as_ref().filter(|it| is_alone && !it.kit_confirmed)?;
    Some(match identity.kit_here {
        true => "which is not written down: rhizome recovery kit",
        false => "which is untested here: rhizome recovery test",
    })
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
    let seen = copy_seen(status).filter(|seen| seen + COPY_FRESH_MS < status.now_ms);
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
            format!("Needs attention: {}{since}.", reason.unwrap_or("see rhizome doctor"))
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

/// The verdict with its sign.
pub(crate) fn line(verdict: &Verdict, look: &Look) -> String {
    let (sign, tone) = verdict.level.mark();
    format!(
        "{} {}",
        look.paint(tone, sign),
        look.paint(Tone::Strong, clean_line(&verdict.sentence))
    )
}

#[cfg(test)]
mod tests;

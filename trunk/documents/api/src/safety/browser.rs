//! The evidence of a replica in a browser, which knows only what its peers acknowledged to it.

use super::Safety;
use super::verdict::{
    Evidence, alarm, changes_and_files, only_in_browsers, safe, verdict, waiting,
};
use crate::holding::HoldingStatus;

/// What a guest is told in every state.
const GUEST: &str = "Anything that is not shared is on this phone only.";

/// The state of a replica in a browser.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct BrowserStatus<'a> {
    /// Whether this device was removed.
    pub removed: bool,
    /// Whether it must be linked again.
    pub overruled: bool,
    /// Whether other devices write a newer format.
    pub outdated: bool,
    /// The name of a device or host that runs an older version, and cannot sync.
    pub outdated_peer: Option<&'a str>,
    /// Whether its storage is damaged.
    pub damaged: bool,
    /// Whether a device sent contradictory data.
    pub contradicted: bool,
    /// Whether confirmed transactions were undone and await review, spaces included.
    pub voided: bool,
    /// The first fault of a space, as a sentence.
    pub space_fault: Option<&'a str>,
    /// Whether the identity has no other device.
    pub guest: bool,
    /// Whether the identity has a device that is not a browser.
    pub has_lasting_peer: bool,
    /// Whether the recovery words still have to be saved.
    pub kit_unconfirmed: bool,
    /// The connection of the private data. For a guest, that of all its spaces.
    pub link: Link,
    /// Whether everything, spaces included, is current and confirmed.
    pub settled: bool,
    /// Number of changes that no other device has acknowledged, spaces included.
    pub changes_only_here: u64,
    /// Number of attachments that no other device has acknowledged, spaces included.
    pub attachments_only_here: u64,
    /// Whether it is still a member of any space.
    pub shares: bool,
    /// Its spaces.
    pub holdings: &'a [HoldingStatus],
}

/// How a browser is connected.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub enum Link {
    /// No device is reachable.
    #[default]
    Offline,
    /// A connection is being opened.
    Connecting,
    /// A device is reachable, but none to sync with.
    Partial,
    /// It syncs.
    Connected,
}

/// Whether the data in a browser is safe.
#[must_use]
pub fn of_browser(status: &BrowserStatus<'_>) -> Safety {
    let unsent = changes_and_files(status.changes_only_here, status.attachments_only_here);
    let saved = match &unsent {
        Some(unsent) => format!("{unsent} saved only here so far."),
        None => "You can keep working.".to_owned(),
    };
    let (own, otherwise) =
        if status.guest { guest(status) } else { member(status, unsent.is_some(), &saved) };
    verdict(Evidence {
        own: fault(status).or(own),
        holdings: status.holdings,
        warnings: &[],
        recovery: (!status.guest && !status.has_lasting_peer).then(only_in_browsers),
        otherwise,
    })
}

fn fault(status: &BrowserStatus<'_>) -> Option<Safety> {
    if status.removed {
        return Some(alarm("removed", "This device was removed and no longer syncs."));
    }
    let faults = [
        (status.overruled, "Link this device again to continue syncing."),
        (status.outdated, "Update this app to continue syncing."),
        (status.damaged, "Some data in this browser is damaged."),
        (status.contradicted, "A device sent contradictory data. Check Rhizome on your computer."),
        (status.voided, "Some confirmed changes were undone. Review them under Conflicts."),
    ];
    let own = faults.iter().find(|(applies, _)| *applies).map(|(_, sentence)| *sentence);
    let update = status.outdated_peer.map(|name| format!("{name} needs an update to sync again."));
    Some(alarm("attention", own.or(update.as_deref()).or(status.space_fault)?))
}

/// A guest's own evidence, and its verdict if its spaces have other copies.
fn guest(status: &BrowserStatus<'_>) -> (Option<Safety>, Safety) {
    let own = match status.link {
        _ if !status.shares => Some(waiting("only-here", GUEST)),
        Link::Connected => None,
        _ => Some(waiting("offline", GUEST)),
    };
    (own, if status.settled { safe("shared", GUEST) } else { waiting("syncing", GUEST) })
}

/// The same for one of an identity's devices. `saved` describes what is unsent.
fn member(status: &BrowserStatus<'_>, has_unsent: bool, saved: &str) -> (Option<Safety>, Safety) {
    let own = match status.link {
        _ if status.kit_unconfirmed => {
            Some(waiting("unrecoverable", "If you lose this device, you lose your data."))
        }
        Link::Offline => Some(waiting("offline", saved)),
        Link::Connecting => Some(waiting("connecting", saved)),
        Link::Partial => {
            Some(waiting("pending", &format!("Another device must come online. {saved}")))
        }
        Link::Connected => None,
    };
    if has_unsent || !status.settled {
        return (own, waiting("syncing", saved));
    }
    (own, safe("confirmed", "Everything on this device is also stored elsewhere."))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::holding::{CopyState, SPACE};
    use crate::safety::SafetyLevel::{self, Alarm, Safe, Waiting};

    fn synced() -> BrowserStatus<'static> {
        let link = Link::Connected;
        BrowserStatus { link, settled: true, has_lasting_peer: true, ..BrowserStatus::default() }
    }

    #[track_caller]
    fn check(status: &BrowserStatus<'_>, level: SafetyLevel, cause: &str) {
        let found = of_browser(status);
        assert_eq!((found.level, found.cause.as_str()), (level, cause));
    }

    #[test]
    fn a_browser_is_safe_only_while_it_is_in_sync_with_a_lasting_device() {
        check(&synced(), Safe, "confirmed");
        check(&BrowserStatus { link: Link::Offline, ..synced() }, Waiting, "offline");
        check(&BrowserStatus { link: Link::Partial, ..synced() }, Waiting, "pending");
        check(&BrowserStatus { settled: false, ..synced() }, Waiting, "syncing");
        check(&BrowserStatus { kit_unconfirmed: true, ..synced() }, Waiting, "unrecoverable");
        check(&BrowserStatus { has_lasting_peer: false, ..synced() }, Waiting, "only-here");
        check(&BrowserStatus { removed: true, ..synced() }, Alarm, "removed");
        check(&BrowserStatus { damaged: true, ..synced() }, Alarm, "attention");
        check(&BrowserStatus { voided: true, ..synced() }, Alarm, "attention");
        check(&BrowserStatus { space_fault: Some("Damaged."), ..synced() }, Alarm, "attention");
        let old = of_browser(&BrowserStatus { outdated_peer: Some("laptop"), ..synced() });
        assert_eq!((old.level, &*old.sentence), (Alarm, "laptop needs an update to sync again."));
        let unsent = BrowserStatus { changes_only_here: 2, attachments_only_here: 1, ..synced() };
        check(&unsent, Waiting, "syncing");
        assert_eq!(of_browser(&unsent).sentence, "2 changes and 1 file saved only here so far.");
    }

    #[test]
    fn a_guest_is_judged_by_its_spaces() {
        let guest =
            || BrowserStatus { guest: true, shares: true, has_lasting_peer: false, ..synced() };
        check(&guest(), Safe, "shared");
        check(&BrowserStatus { shares: false, ..guest() }, Waiting, "only-here");
        check(&BrowserStatus { link: Link::Offline, ..guest() }, Waiting, "offline");
        check(&BrowserStatus { settled: false, ..guest() }, Waiting, "syncing");
        let (kind, copies) = (SPACE.to_owned(), CopyState::Unknown);
        let holdings = [HoldingStatus { kind, copies, ..HoldingStatus::default() }];
        check(&BrowserStatus { holdings: &holdings, ..guest() }, Waiting, "holding-unknown");
    }
}

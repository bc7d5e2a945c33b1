//! Verifies and decrypts a run without the replica, so that a driver can do it on another thread
//! while the replica stores the previous run.

use crate::ReplicaKeys;
use rhizome_identity::EpochId;
use rhizome_log::{Event, LogTag, Payload, Run, RunSignature};
use rhizome_seal::EventKey;

/// The key for one app's events in one epoch.
#[derive(Clone, PartialEq)]
pub struct RunKey {
    epoch: EpochId,
    tag: LogTag,
    key: EventKey,
}

impl std::fmt::Debug for RunKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RunKey").field("epoch", &self.epoch).finish_non_exhaustive()
    }
}

impl RunKey {
    pub(crate) fn derive(keys: &ReplicaKeys, epoch: EpochId, tag: LogTag) -> Option<Self> {
        Some(Self { epoch, tag, key: keys.derive_event_key(&epoch, &tag)? })
    }

    /// The epoch and app of the last event of `run`, for [`crate::Replica::run_key`].
    #[must_use]
    pub fn name_for(run: &Run) -> Option<(EpochId, LogTag)> {
        Some((run.stretches.last()?.epoch, run.log.tag))
    }

    /// Its epoch and app.
    #[must_use]
    pub const fn name(&self) -> (EpochId, LogTag) {
        (self.epoch, self.tag)
    }
}

/// A run with the result of its verification. The replica applies all other checks as usual.
#[derive(Clone, Debug, PartialEq)]
pub struct VerifiedRun {
    pub(crate) run: Run,
    /// `None` if the run is invalid. The replica then verifies it again and reports why.
    pub(crate) contents: Option<Contents>,
}

/// The events of a valid run.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Contents {
    pub events: Vec<Event>,
    pub signature: RunSignature,
    pub decrypted: Decrypted,
}

impl From<(Vec<Event>, RunSignature)> for Contents {
    fn from((events, signature): (Vec<Event>, RunSignature)) -> Self {
        Self { events, signature, decrypted: Decrypted::default() }
    }
}

/// For each event of a run, the payload if `key` decrypted it.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Decrypted {
    key: Option<RunKey>,
    payloads: Vec<Option<Payload>>,
}

impl VerifiedRun {
    /// Checks the hashes and the signature, and decrypts the events that use `key`.
    #[must_use]
    pub fn new(run: Run, key: &RunKey) -> Self {
        let contents = run.clone().unpack().ok().map(|(events, signature)| {
            let decrypt = |event: &Event| {
                let matches = (event.header.epoch, event.header.log.tag) == key.name();
                matches.then(|| event.open(&key.key).ok()).flatten()
            };
            let payloads = events.iter().map(decrypt).collect();
            Contents {
                events,
                signature,
                decrypted: Decrypted { key: Some(key.clone()), payloads },
            }
        });
        Self { run, contents }
    }

    /// The number of events.
    #[must_use]
    pub fn events(&self) -> usize {
        self.run.events()
    }

    /// The size of their bodies.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.run.bytes()
    }
}

/// The decrypted payloads, then `None` without end. A control record can replace an epoch's
/// secret, so payloads count only if their key is still the current one.
pub(crate) fn current_payloads(
    keys: &mut ReplicaKeys,
    Decrypted { key, payloads }: Decrypted,
) -> impl Iterator<Item = Option<Payload>> + use<> {
    let is_current = key.is_some_and(|it| keys.event_key(&it.epoch, &it.tag) == Some(it.key));
    let payloads = if is_current { payloads } else { Vec::new() };
    payloads.into_iter().chain(std::iter::repeat_with(|| None))
}

//! What this device can open: its own keys, the epochs' secrets, the identity's fixed secret.
//!
//! Secrets of epochs come out of the control log: each is wrapped to every live sealing key, with
//! the one before it sealed under the new one. A cloud peer has no sealing key and gets none.

use rhizome_block::planted::{Bug, planted};
use rhizome_block::{Cid, Version, decode, encode, kind};
use rhizome_identity::{
    ControlState, DeviceId, DeviceKeys, EpochId, IdentityId, RecoveryKit, SealingPublic,
    SigningKeys, SigningPublic, Wrap,
};
use rhizome_log::LogTag;
use rhizome_seal::{EpochSecret, EventKey, Secret};
use serde::{Deserialize, Serialize};
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use zeroize::Zeroizing;

/// Bytes that are wrapped for a device: the epoch's secret and the identity's fixed secret.
const WRAPPED_BYTES: usize = 64;

/// Most derived keys kept at hand; each is used for every event of one app and epoch.
const EVENT_KEYS_MAX: usize = 1024;

/// Under this tag the secret of the epoch before is sealed.
const PREVIOUS_TAG: [u8; 16] = *b"previous epoch  ";

/// Under this tag the roots of checkpoints are sealed.
const ROOT_TAG: [u8; 16] = *b"checkpoint root ";

/// What a sealed root binds: its manifest is signed, so nothing else.
const ROOT_INFO: &[u8] = b"rhizome checkpoint root v1";

/// Under this tag backups say where hosts are.
const HOSTS_TAG: [u8; 16] = *b"hosts of backup ";

/// What that binds: nothing else.
const HOSTS_INFO: &[u8] = b"rhizome backup hosts v1";

/// Under this tag device names are sealed.
const NAME_TAG: [u8; 16] = *b"device name     ";

/// Under this tag the keys of an adopted identity are sealed.
const ADOPTED_TAG: [u8; 16] = *b"adopted keys    ";

/// Keys of one device in one identity.
#[cfg_attr(feature = "fuzz", derive(Clone))]
pub struct ReplicaKeys {
    root: SigningPublic,
    device: DeviceId,
    signing: SigningKeys,
    sealing: Option<DeviceKeys>,
    /// What this device had when it was another one of the identity.
    earlier: Option<DeviceKeys>,
    secrets: BTreeMap<EpochId, EpochSecret>,
    newest: Option<EpochId>,
    fixed: Option<Secret>,
    adopted: BTreeMap<IdentityId, Secret>,
    adopted_tags: BTreeSet<LogTag>,
    /// Epochs whose secrets came with an adopted identity. Its keys say what their author liked, so
    /// a secret that this identity's own records bring takes the place of one of them.
    borrowed: BTreeSet<EpochId>,
    event_keys: BTreeMap<(EpochId, LogTag), EventKey>,
    /// Epochs of branches that lost, by the epoch that took their secrets along.
    along: BTreeMap<EpochId, Vec<EpochId>>,
    /// By an epoch whose secret is not known: the one before it, and what it holds of that. The
    /// secret may come along with a later one, and open this then.
    unopened: BTreeMap<EpochId, (EpochId, Vec<u8>)>,
}

kind! {
    /// Kind of the keys of an adopted identity.
    pub(crate) AdoptedKeysKind = "adopted-keys"
}

/// The keys of an identity that is adopted, sealed inside the record that adopts it.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(Debug, Eq, PartialEq))]
pub(crate) struct AdoptedKeys {
    pub(crate) k: AdoptedKeysKind,
    pub(crate) v: Version<1>,
    /// Its fixed secret.
    pub(crate) fixed: serde_bytes::ByteArray<32>,
    /// The secrets of its epochs.
    pub(crate) epochs: Vec<(EpochId, serde_bytes::ByteArray<32>)>,
    /// Tags of the logs that went along.
    pub(crate) tags: Vec<LogTag>,
}

/// What binds a wrapped epoch secret to its identity: the root key, because the first epoch is
/// wrapped inside the genesis, whose hash is the identity.
#[must_use]
pub fn epoch_info(root: &SigningPublic) -> Vec<u8> {
    [b"rhizome epoch v1".as_slice(), &root.0].concat()
}

impl ReplicaKeys {
    /// Keys of a device that can read.
    #[must_use]
    pub fn trusted(root: SigningPublic, keys: DeviceKeys) -> Self {
        let mut all = Self::blind(root, keys.signing.clone());
        all.sealing = Some(keys);
        all
    }

    /// The same, and what was sealed for the device that this one was before.
    #[must_use]
    pub fn and_earlier(mut self, keys: Option<DeviceKeys>) -> Self {
        self.earlier = keys;
        self
    }

    /// Keys of a cloud peer: it signs and opens nothing.
    #[must_use]
    pub fn blind(root: SigningPublic, signing: SigningKeys) -> Self {
        Self {
            root,
            device: signing.device_id(),
            signing,
            sealing: None,
            earlier: None,
            secrets: BTreeMap::new(),
            newest: None,
            fixed: None,
            adopted: BTreeMap::new(),
            adopted_tags: BTreeSet::new(),
            borrowed: BTreeSet::new(),
            event_keys: BTreeMap::new(),
            along: BTreeMap::new(),
            unopened: BTreeMap::new(),
        }
    }

    /// This device.
    #[must_use]
    pub fn device(&self) -> DeviceId {
        self.device
    }

    /// Its signing key.
    #[must_use]
    pub fn signing(&self) -> &SigningKeys {
        &self.signing
    }

    /// The signing key of the device that this one was before, if that is `author`; else its own.
    pub(crate) fn signing_as(&self, author: &DeviceId) -> &SigningKeys {
        let earlier = self.earlier.as_ref().map(|keys| &keys.signing);
        earlier.filter(|keys| keys.device_id() == *author).unwrap_or(&self.signing)
    }

    /// Whether `author` is this device, or the one that it was before.
    pub(crate) fn is_or_was(&self, author: &DeviceId) -> bool {
        self.signing_as(author).device_id() == *author
    }

    /// Whether this device holds keys at all.
    #[must_use]
    pub fn can_read(&self) -> bool {
        self.sealing.is_some()
    }

    /// Learns the epochs of a control state that counts.
    pub fn learn(&mut self, state: &ControlState) {
        self.hold(state);
        self.newest = state.epochs().rev().map(|epoch| epoch.id).find(|id| self.has_epoch(id));
        if planted(Bug::OldKeysUsed) {
            self.newest = state.epochs().map(|epoch| epoch.id).find(|id| self.has_epoch(id));
        }
    }

    /// Takes the secrets of a control state, also of one that does not count: what was written
    /// under an epoch of a branch that loses must stay readable, and what wins by the order is
    /// needed to read what the order names. Secrets once known are kept.
    pub(crate) fn hold(&mut self, state: &ControlState) {
        if self.sealing.is_none() {
            return;
        }
        let own: Vec<DeviceKeys> = self.sealing.iter().chain(&self.earlier).cloned().collect();
        let info = epoch_info(&self.root);
        let epochs: Vec<_> = state.epochs().collect();
        for epoch in &epochs {
            if self.secrets.contains_key(&epoch.id) && !self.borrowed.contains(&epoch.id) {
                continue;
            }
            let opened = own.iter().find_map(|keys| {
                let wrapped = epoch.wraps.get(&keys.sealing_public())?;
                rhizome_seal::unwrap(keys.sealing_secret(), &info, wrapped).ok()
            });
            if let Some((epoch_secret, fixed)) = opened.as_ref().and_then(|bytes| split(bytes)) {
                self.take_secret(epoch.id, epoch_secret);
                self.fixed.get_or_insert(fixed);
            }
        }
        for pair in epochs.windows(2).rev() {
            self.learn_previous(pair[0].id, pair[1].id, &pair[1].previous);
        }
        while let Some(newer) = self.unopened.keys().copied().find(|id| self.has_epoch(id)) {
            let (older, sealed) = self.unopened.remove(&newer).expect("it was found");
            self.learn_previous(older, newer, &sealed);
        }
        for (identity, adopted) in state.adopted() {
            self.learn_adopted(identity, adopted.state.root(), &adopted.keys);
        }
    }

    /// For whom secrets are wrapped that open here: this device, and the one that it was before.
    pub(crate) fn recipients(&self) -> impl Iterator<Item = SealingPublic> {
        self.sealing.iter().chain(&self.earlier).map(DeviceKeys::sealing_public)
    }

    /// Whether one of these is for this device, or for the one that it was before.
    pub(crate) fn were_given(&self, wraps: &[Wrap]) -> bool {
        self.recipients().any(|key| wraps.iter().any(|wrap| wrap.recipient == key))
    }

    /// The secret of an epoch as it was wrapped for the recovery kit.
    pub(crate) fn opened_by(&self, kit: &RecoveryKit, wraps: &[Wrap]) -> Option<EpochSecret> {
        let wrap = wraps.iter().find(|wrap| wrap.recipient == kit.sealing_public())?;
        let info = epoch_info(&self.root);
        let bytes = rhizome_seal::unwrap(&kit.sealing_secret(), &info, &wrap.bytes).ok()?;
        Some(split(&bytes)?.0)
    }

    /// Takes a secret that a record of this identity brings, unless one did before.
    fn take_secret(&mut self, epoch: EpochId, secret: EpochSecret) {
        if self.borrowed.remove(&epoch) {
            self.secrets.remove(&epoch);
            self.event_keys.clear();
        }
        self.secrets.entry(epoch).or_insert(secret);
    }

    fn learn_previous(&mut self, older: EpochId, newer: EpochId, sealed: &[u8]) {
        if self.along.contains_key(&newer) {
            return;
        }
        let Some(secret) = self.secrets.get(&newer) else {
            self.unopened.entry(newer).or_insert_with(|| (older, sealed.to_vec()));
            return;
        };
        let key = EventKey::derive(secret, &PREVIOUS_TAG);
        let Ok(bytes) = key.open(&epoch_info(&self.root), sealed) else { return };
        let Some((secret, rest)) = bytes.split_first_chunk::<32>() else { return };
        self.take_secret(older, EpochSecret::from_bytes(*secret));
        let mut along = Vec::new();
        for (id, secret) in rest.chunks_exact(ALONG_BYTES).filter_map(read_along) {
            self.take_secret(id, secret);
            along.push(id);
        }
        self.along.insert(newer, along);
    }

    /// Whether every device that holds the newest epoch's secret finds this one.
    pub(crate) fn finds(&self, state: &ControlState, epoch: &EpochId) -> bool {
        let along = |id| self.along.get(&id).is_some_and(|along| along.contains(epoch));
        state.epochs().any(|one| one.id == *epoch || along(one.id))
    }

    fn learn_adopted(&mut self, identity: IdentityId, root: SigningPublic, sealed: &[u8]) {
        if self.adopted.contains_key(&identity) {
            return;
        }
        let info = epoch_info(&root);
        let opened = self
            .secrets
            .values()
            .find_map(|secret| EventKey::derive(secret, &ADOPTED_TAG).open(&info, sealed).ok());
        let Some(bytes) = opened.map(Zeroizing::new) else { return };
        let keys = match decode::<AdoptedKeys>(&bytes) {
            Ok(keys) => keys,
            Err(error) => {
                tracing::warn!(%identity, %error, "keys of an adopted identity are not understood");
                return;
            }
        };
        for (epoch, secret) in keys.epochs {
            if let Entry::Vacant(unknown) = self.secrets.entry(epoch) {
                unknown.insert(EpochSecret::from_bytes(secret.into_array()));
                self.borrowed.insert(epoch);
            }
        }
        self.adopted_tags.extend(keys.tags);
        self.adopted.insert(identity, Secret::from_bytes(keys.fixed.into_array()));
    }

    /// All keys of this identity, sealed for another that adopts it. `target` is the newest
    /// secret of the other; `tags` are the logs' tags that go along.
    #[must_use]
    pub fn seal_for_adoption(
        &self,
        target: &EpochSecret,
        tags: Vec<LogTag>,
        nonce: [u8; 24],
    ) -> Option<Vec<u8>> {
        let fixed = serde_bytes::ByteArray::new(*self.fixed.as_ref()?.as_bytes());
        let bytes = |secret: &EpochSecret| serde_bytes::ByteArray::new(*secret.as_bytes());
        let epochs = self.secrets.iter().map(|(id, secret)| (*id, bytes(secret))).collect();
        let (k, v) = (AdoptedKeysKind, Version);
        let plain = Zeroizing::new(encode(&AdoptedKeys { k, v, fixed, epochs, tags }).ok()?);
        let key = EventKey::derive(target, &ADOPTED_TAG);
        Some(key.seal(&epoch_info(&self.root), nonce, &plain))
    }

    /// Whether the epoch's secret is known.
    #[must_use]
    pub fn has_epoch(&self, epoch: &EpochId) -> bool {
        self.secrets.contains_key(epoch)
    }

    /// The secret of an epoch, however long ago it was, if this device holds it: of this identity,
    /// of a branch that lost, or of an identity that was adopted.
    #[must_use]
    pub fn secret_of(&self, epoch: &EpochId) -> Option<&EpochSecret> {
        self.secrets.get(epoch)
    }

    /// The epoch to write under.
    pub(crate) fn newest_epoch(&self) -> Option<EpochId> {
        self.newest
    }

    /// The secret to seal blocks under.
    #[must_use]
    pub fn newest_secret(&self) -> Option<&EpochSecret> {
        self.secrets.get(&self.newest?)
    }

    /// The secret of the identity that never changes.
    #[must_use]
    pub fn fixed_secret(&self) -> Option<&Secret> {
        self.fixed.as_ref()
    }

    /// Hashes a state under a key that never rotates: equal on every device whatever its epochs.
    #[must_use]
    pub fn state_root(&self, state: &[u8]) -> Option<[u8; 32]> {
        let key = rhizome_seal::state_root_key(self.fixed.as_ref()?);
        Some(rhizome_seal::keyed_hash(&key, "rhizome state v1", state))
    }

    /// The tag of an app's logs.
    #[must_use]
    pub fn log_tag(&self, app: &str) -> LogTag {
        let zero = Secret::from_bytes([0; 32]);
        LogTag(rhizome_seal::log_tag(self.fixed.as_ref().unwrap_or(&zero), app))
    }

    pub(crate) fn is_adopted(&self, tag: LogTag) -> bool {
        self.adopted_tags.contains(&tag)
    }

    /// The key of an app's events in an epoch.
    pub(crate) fn event_key(&mut self, epoch: &EpochId, tag: &LogTag) -> Option<EventKey> {
        if let Some(key) = self.event_keys.get(&(*epoch, *tag)) {
            return Some(key.clone());
        }
        let key = EventKey::derive(self.secrets.get(epoch)?, &tag.0);
        if self.event_keys.len() >= EVENT_KEYS_MAX {
            self.event_keys.clear();
        }
        self.event_keys.insert((*epoch, *tag), key.clone());
        Some(key)
    }

    /// Wraps the secret of the epoch that counts to `recipients`.
    pub(crate) fn wrap(
        &self,
        current: &EpochSecret,
        recipients: impl IntoIterator<Item = SealingPublic>,
        entropy: &[u8; 32],
    ) -> Option<Vec<Wrap>> {
        wrap_all(&self.root, current, self.fixed.as_ref()?, recipients, entropy)
    }

    /// A new epoch's secret, wrapped to `recipients`, with the one of the epoch before sealed under
    /// it, and those of epochs that would be found nowhere else.
    pub(crate) fn rotate(
        &self,
        before: &EpochSecret,
        recipients: impl IntoIterator<Item = SealingPublic>,
        entropy: &[u8; 32],
        along: &[(EpochId, EpochSecret)],
    ) -> Option<(Vec<Wrap>, Vec<u8>)> {
        let secret = rhizome_seal::keyed_hash(entropy, "rhizome new epoch v1", &[]);
        let secret = EpochSecret::from_bytes(secret);
        let wraps = wrap_all(&self.root, &secret, self.fixed.as_ref()?, recipients, entropy)?;
        let nonce = nonce_of(entropy, "rhizome previous nonce v1");
        let mut plain = Zeroizing::new(before.as_bytes().to_vec());
        for (id, secret) in along {
            plain.extend_from_slice(&id.n.to_be_bytes());
            plain.extend_from_slice(&id.record.to_bytes());
            plain.extend_from_slice(secret.as_bytes());
        }
        let key = EventKey::derive(&secret, &PREVIOUS_TAG);
        let previous = key.seal(&epoch_info(&self.root), nonce, &plain);
        Some((wraps, previous))
    }

    /// Seals where reading a checkpoint starts, for every device with the epoch's secret.
    #[must_use]
    pub fn seal_root(&self, plain: &[u8], nonce: [u8; 24]) -> Option<Vec<u8>> {
        Some(EventKey::derive(self.newest_secret()?, &ROOT_TAG).seal(ROOT_INFO, nonce, plain))
    }

    /// Seals where the hosts of an identity are. The nonce is a keyed hash of that, as in SIV, so
    /// that within an epoch the same gives the same bytes, and a host knows what it has already.
    #[must_use]
    pub fn seal_hosts(&self, plain: &[u8]) -> Option<Vec<u8>> {
        let secret = self.newest_secret()?;
        let hash = rhizome_seal::keyed_hash(secret.as_bytes(), "rhizome hosts nonce v1", plain);
        Some(EventKey::derive(secret, &HOSTS_TAG).seal(HOSTS_INFO, *hash.first_chunk()?, plain))
    }

    /// Opens where reading a checkpoint starts, under whichever epoch it was sealed.
    #[must_use]
    pub fn open_root(&self, sealed: &[u8]) -> Option<Vec<u8>> {
        self.open_with_any(&ROOT_TAG, ROOT_INFO, sealed)
    }

    /// Opens where the hosts of an identity are, under whichever epoch it was sealed.
    #[must_use]
    pub fn open_hosts(&self, sealed: &[u8]) -> Option<Vec<u8>> {
        self.open_with_any(&HOSTS_TAG, HOSTS_INFO, sealed)
    }

    fn open_with_any(&self, tag: &[u8; 16], info: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
        let mut newest_first = self.secrets.values().rev();
        newest_first.find_map(|secret| EventKey::derive(secret, tag).open(info, sealed).ok())
    }

    /// Seals a device's name, so that a host cannot read it.
    #[must_use]
    pub fn seal_name(&self, name: &str, entropy: &[u8; 32]) -> Option<Vec<u8>> {
        Some(seal_name(self.newest_secret()?, name, entropy))
    }

    /// Opens a device's name, under whichever epoch it was sealed.
    #[must_use]
    pub fn open_name(&self, sealed: &[u8]) -> Option<String> {
        String::from_utf8(self.open_with_any(&NAME_TAG, NAME_INFO, sealed)?).ok()
    }
}

/// Bytes of an epoch that a later one takes along: number, record, secret.
const ALONG_BYTES: usize = 4 + 36 + 32;

fn read_along(bytes: &[u8]) -> Option<(EpochId, EpochSecret)> {
    let (n, rest) = bytes.split_first_chunk::<4>()?;
    let (record, secret) = rest.split_first_chunk::<36>()?;
    let id = EpochId { n: u32::from_be_bytes(*n), record: Cid::from_bytes(record).ok()? };
    Some((id, EpochSecret::from_bytes(secret.try_into().ok()?)))
}

/// What a sealed name binds: nothing else, because it is sealed before its certificate exists.
const NAME_INFO: &[u8] = b"rhizome device name v1";

/// Seals a device's name under an epoch's secret.
pub(crate) fn seal_name(secret: &EpochSecret, name: &str, entropy: &[u8; 32]) -> Vec<u8> {
    let nonce = nonce_of(entropy, "rhizome name nonce v1");
    EventKey::derive(secret, &NAME_TAG).seal(NAME_INFO, nonce, name.as_bytes())
}

/// Wraps an epoch's secret and the fixed secret to each recipient.
pub(crate) fn wrap_all(
    root: &SigningPublic,
    secret: &EpochSecret,
    fixed: &Secret,
    recipients: impl IntoIterator<Item = SealingPublic>,
    entropy: &[u8; 32],
) -> Option<Vec<Wrap>> {
    let mut plain = Zeroizing::new([0; WRAPPED_BYTES]);
    plain[..32].copy_from_slice(secret.as_bytes());
    plain[32..].copy_from_slice(fixed.as_bytes());
    let info = epoch_info(root);
    let wrap = |recipient: SealingPublic| {
        let seed = rhizome_seal::keyed_hash(entropy, "rhizome wrap seed v1", &recipient.0);
        let bytes = rhizome_seal::wrap(&recipient.0, &info, &*plain, &seed).ok()?;
        Some(Wrap { recipient, bytes })
    };
    recipients.into_iter().map(wrap).collect()
}

pub(crate) fn split(bytes: &[u8]) -> Option<(EpochSecret, Secret)> {
    let bytes: &[u8; WRAPPED_BYTES] = bytes.try_into().ok()?;
    let (secret, fixed) = bytes.split_first_chunk::<32>()?;
    Some((EpochSecret::from_bytes(*secret), Secret::from_bytes(fixed.try_into().ok()?)))
}

fn nonce_of(entropy: &[u8; 32], context: &str) -> [u8; 24] {
    let hash = rhizome_seal::keyed_hash(entropy, context, &[]);
    *hash.first_chunk::<24>().expect("a hash has 32 bytes")
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_identity::SigningKeys;

    #[test]
    fn a_secret_that_came_with_an_adopted_identity_gives_way_to_the_true_one() {
        let root = SigningKeys::from_secret([1; 32]).public();
        let mut keys = ReplicaKeys::blind(root, SigningKeys::from_secret([2; 32]));
        let epoch = |n| EpochId { n, record: Cid::of(rhizome_block::Codec::DagCbor, &[n as u8]) };
        let secret = |byte| EpochSecret::from_bytes([byte; 32]);
        keys.take_secret(epoch(0), secret(3));
        let adopted = AdoptedKeys {
            k: AdoptedKeysKind,
            v: Version,
            fixed: serde_bytes::ByteArray::new([4; 32]),
            epochs: (0..2).map(|n| (epoch(n), serde_bytes::ByteArray::new([5; 32]))).collect(),
            tags: Vec::new(),
        };
        let theirs = SigningKeys::from_secret([6; 32]).public();
        let sealed = EventKey::derive(&secret(3), &ADOPTED_TAG).seal(
            &epoch_info(&theirs),
            [7; 24],
            &encode(&adopted).unwrap(),
        );
        let identity = IdentityId(Cid::of(rhizome_block::Codec::DagCbor, b"another"));
        keys.learn_adopted(identity, theirs, &sealed);
        let known = |keys: &ReplicaKeys, n| *keys.secret_of(&epoch(n)).unwrap().as_bytes();
        assert_eq!((known(&keys, 0), known(&keys, 1)), ([3; 32], [5; 32]));
        keys.event_key(&epoch(1), &LogTag([8; 16])).unwrap();
        keys.take_secret(epoch(1), secret(9));
        assert_eq!(known(&keys, 1), [9; 32]);
        assert!(keys.event_keys.is_empty(), "a key that was derived from it is forgotten");
    }
}

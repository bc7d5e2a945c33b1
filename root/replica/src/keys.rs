//! What this device can open: its own keys, the epochs' secrets, the identity's fixed secret.
//!
//! Secrets of epochs come out of the control log: each is wrapped to every live sealing key, with
//! the one before it sealed under the new one. A cloud peer has no sealing key and gets none.
//!
//! Whoever was an admin once can hand out any bytes as the secret of any epoch. The true one is
//! known by opening what the epoch's own record has sealed: an envelope commits to its key.

use rhizome_block::planted::{Bug, planted};
use rhizome_block::{Cid, Version, decode, encode, kind};
use rhizome_identity::{
    ControlState, DeviceId, DeviceKeys, Epoch, EpochChange, EpochId, IdentityId, RecoveryKit,
    SealingPublic, SigningKeys, SigningPublic, SpaceState, Wrap,
};
use rhizome_log::{Event, LogTag, Payload};
use rhizome_seal::{EpochSecret, EventKey, Secret};
use serde::{Deserialize, Serialize};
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

/// Key derivation tag for the secrets that a space carries over from losing branches.
const CARRIED_TAG: [u8; 16] = *b"carried epoch   ";

/// Keys of one device in one identity.
#[cfg_attr(feature = "fuzz", derive(Clone))]
pub struct ReplicaKeys {
    root: SigningPublic,
    device: DeviceId,
    signing: SigningKeys,
    sealing: Option<DeviceKeys>,
    /// What this device had when it was another one of the identity.
    earlier: Option<DeviceKeys>,
    /// See [`Self::and_backup_key`].
    backup: Option<DeviceKeys>,
    secrets: BTreeMap<EpochId, EpochSecret>,
    newest: Option<EpochId>,
    fixed: Option<Secret>,
    adopted: BTreeMap<IdentityId, Secret>,
    adopted_tags: BTreeSet<LogTag>,
    /// Epochs whose secrets came with an adopted identity, and are not of its chain. Its keys say
    /// what their author liked, so a secret that this identity's own records bring goes before.
    borrowed: BTreeSet<EpochId>,
    event_keys: BTreeMap<(EpochId, LogTag), EventKey>,
    /// By each epoch whose record was opened, the epochs of lost branches that it took along.
    along: BTreeMap<EpochId, Vec<EpochId>>,
    /// By each other epoch but the first: the one before it, and what its record holds of that.
    /// The secret may come along with a later one, and open this then.
    unopened: BTreeMap<EpochId, (EpochId, Vec<u8>)>,
    /// Epochs of which the last record that speaks of them gives another secret than the true one.
    belied: BTreeSet<EpochId>,
    /// Whether the secret of the first epoch was wrapped for this device, and is more than hearsay.
    was_given_first: bool,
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

    /// Keys that open what is wrapped to the recovery kit; the signing half is of nobody.
    #[must_use]
    pub fn of_kit(kit: &RecoveryKit, state: &ControlState) -> Self {
        let mut bytes = Zeroizing::new([0; DeviceKeys::BYTES]);
        bytes[32..].copy_from_slice(&*kit.sealing_secret());
        let mut keys = Self::trusted(state.root(), DeviceKeys::from_bytes(&bytes));
        keys.learn(state);
        keys
    }

    /// The same, and what was sealed for the device that this one was before.
    #[must_use]
    pub fn and_earlier(mut self, keys: Option<DeviceKeys>) -> Self {
        self.earlier = keys;
        self
    }

    /// Adds the member key that decrypts a space's backup before this device is enrolled.
    #[must_use]
    pub fn and_backup_key(mut self, keys: Option<DeviceKeys>) -> Self {
        self.backup = keys;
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
            backup: None,
            secrets: BTreeMap::new(),
            newest: None,
            fixed: None,
            adopted: BTreeMap::new(),
            adopted_tags: BTreeSet::new(),
            borrowed: BTreeSet::new(),
            event_keys: BTreeMap::new(),
            along: BTreeMap::new(),
            unopened: BTreeMap::new(),
            belied: BTreeSet::new(),
            was_given_first: false,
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
        self.learn_carried(state);
        self.newest = state.epochs().rev().map(|epoch| epoch.id).find(|id| self.is_proven(id));
        if planted(Bug::OldKeysUsed) {
            self.newest = state.epochs().map(|epoch| epoch.id).find(|id| self.has_epoch(id));
        }
    }

    fn learn_carried(&mut self, state: &ControlState) {
        for (epoch, sealed) in state.space().into_iter().flat_map(SpaceState::carried) {
            if self.has_epoch(epoch) {
                continue;
            }
            let opened = self.open_with_any(&CARRIED_TAG, epoch.record.digest(), sealed);
            if let Some(secret) =
                opened.map(Zeroizing::new).as_ref().and_then(|it| it.first_chunk())
            {
                self.take_secret(*epoch, EpochSecret::from_bytes(*secret));
            }
        }
    }

    /// The secret that a rotation wraps to `key`, if it is the one that the rotation commits to.
    pub(crate) fn open_epoch(&self, change: &EpochChange, key: &DeviceKeys) -> Option<EpochSecret> {
        let (info, recipient) = (epoch_info(&self.root), key.sealing_public());
        let wrap = change.wraps.iter().find(|wrap| wrap.recipient == recipient)?;
        let bytes = rhizome_seal::unwrap(key.sealing_secret(), &info, &wrap.bytes).ok()?;
        let (secret, _) = split(&bytes)?;
        let previous = EventKey::derive(&secret, &PREVIOUS_TAG).open(&info, &change.previous);
        previous.map(Zeroizing::new).is_ok().then_some(secret)
    }

    /// Takes the secrets of a control state, also of one that does not count: what was written
    /// under an epoch of a branch that loses must stay readable, and what wins by the order is
    /// needed to read what the order names. Secrets once known are kept.
    pub(crate) fn hold(&mut self, state: &ControlState) {
        if self.sealing.is_none() {
            return;
        }
        let own: Vec<DeviceKeys> =
            self.sealing.iter().chain(&self.earlier).chain(&self.backup).cloned().collect();
        let info = epoch_info(&self.root);
        let epochs: Vec<_> = state.epochs().collect();
        for pair in epochs.windows(2) {
            let (older, newer) = (pair[0].id, pair[1]);
            if !self.along.contains_key(&newer.id) {
                self.unopened.entry(newer.id).or_insert_with(|| (older, newer.previous.clone()));
            }
        }
        for (at, epoch) in epochs.iter().enumerate() {
            // It may have come before its record.
            if let Some(held) = self.secrets.get(&epoch.id).cloned() {
                self.prove(epoch.id, held);
            }
            if self.is_proven(&epoch.id) {
                continue;
            }
            let opened = own.iter().find_map(|keys| {
                let wrapped = epoch.wraps.get(&keys.sealing_public())?;
                rhizome_seal::unwrap(keys.sealing_secret(), &info, wrapped).ok()
            });
            if let Some((secret, fixed)) = opened.as_ref().and_then(|bytes| split(bytes)) {
                self.fixed.get_or_insert(fixed);
                self.take_wrapped(&epochs[..=at], secret);
            }
        }
        for (identity, adopted) in state.adopted() {
            let epochs: Vec<EpochId> = adopted.state.epochs().map(|epoch| epoch.id).collect();
            self.learn_adopted(identity, (adopted.state.root(), &epochs), &adopted.keys);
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

    /// Whether the secret that is held of an epoch is the one of its record. The first epoch has
    /// none that could tell: its secret comes with the admission, before anybody else is heard.
    pub(crate) fn is_proven(&self, epoch: &EpochId) -> bool {
        let is_first = epoch.n == 0 && self.has_epoch(epoch) && !self.borrowed.contains(epoch);
        is_first || self.along.contains_key(epoch)
    }

    /// Takes what was wrapped for the last of these epochs. Where that one's author lied to the
    /// kit, the kit has admitted this device with the secret of an earlier one.
    fn take_wrapped(&mut self, epochs: &[&Epoch], secret: EpochSecret) {
        let is_admission = self.secrets.is_empty();
        let epochs = if is_admission { epochs } else { &epochs[epochs.len() - 1..] };
        let is_proven = epochs.iter().rev().any(|epoch| self.prove(epoch.id, secret.clone()));
        if !is_proven && epochs[0].id.n == 0 {
            self.was_given_first = true;
            self.take_secret(epochs[0].id, secret);
        }
    }

    /// Takes a secret that a record of this identity brings, unless one did before.
    fn take_secret(&mut self, epoch: EpochId, secret: EpochSecret) {
        if self.borrowed.contains(&epoch) || !self.has_epoch(&epoch) {
            self.replace_secret(epoch, secret);
        } else if self.secret_of(&epoch).is_some_and(|held| held.as_bytes() == secret.as_bytes()) {
            self.belied.remove(&epoch);
        } else if self.is_proven(&epoch) && (epoch.n > 0 || self.was_given_first) {
            self.belied.insert(epoch);
        }
    }

    /// Epochs whose true secrets a newcomer would not find, unless the next one takes them along.
    pub(crate) fn belied(&self) -> impl Iterator<Item = EpochId> {
        self.belied.iter().copied()
    }

    fn replace_secret(&mut self, epoch: EpochId, secret: EpochSecret) {
        self.borrowed.remove(&epoch);
        if self.secrets.insert(epoch, secret).is_some() {
            self.event_keys.clear();
        }
    }

    /// Takes a secret in place of any other if it opens the epoch's record, and then all that this
    /// leads to. Says whether it does.
    fn prove(&mut self, epoch: EpochId, secret: EpochSecret) -> bool {
        let Some(mut brought) = self.open_previous(epoch, secret) else { return false };
        while let Some((epoch, secret)) = brought.pop() {
            match self.open_previous(epoch, secret.clone()) {
                Some(more) => brought.extend(more),
                None => self.take_secret(epoch, secret),
            }
        }
        true
    }

    /// One step of that: the secrets that the record holds.
    fn open_previous(&mut self, epoch: EpochId, secret: EpochSecret) -> Option<Vec<Brought>> {
        let (older, sealed) = self.unopened.get(&epoch)?;
        let key = EventKey::derive(&secret, &PREVIOUS_TAG);
        let bytes = Zeroizing::new(key.open(&epoch_info(&self.root), sealed).ok()?);
        let (before, rest) = bytes.split_first_chunk::<32>()?;
        let mut brought: Vec<_> = rest.as_chunks().0.iter().filter_map(read_along).collect();
        self.along.insert(epoch, brought.iter().map(|(id, _)| *id).collect());
        // Looked at last: what is taken along may correct what older records say.
        brought.insert(0, (*older, EpochSecret::from_bytes(*before)));
        self.unopened.remove(&epoch);
        self.replace_secret(epoch, secret);
        Some(brought)
    }

    /// Whether every device that holds the newest epoch's secret finds this one.
    pub(crate) fn finds(&self, state: &ControlState, epoch: &EpochId) -> bool {
        let along = |id| self.along.get(&id).is_some_and(|along| along.contains(epoch));
        state.epochs().any(|one| one.id == *epoch || along(one.id))
    }

    fn learn_adopted(
        &mut self,
        identity: IdentityId,
        (root, chain): (SigningPublic, &[EpochId]),
        sealed: &[u8],
    ) {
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
                tracing::warn!(%identity, %error, "cannot decode the keys of an adopted identity");
                return;
            }
        };
        for (epoch, secret) in keys.epochs {
            let secret = EpochSecret::from_bytes(secret.into_array());
            if chain.contains(&epoch) {
                self.replace_secret(epoch, secret);
            } else if !self.has_epoch(&epoch) {
                self.secrets.insert(epoch, secret);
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

    /// All of those.
    pub fn secrets(&self) -> impl Iterator<Item = &EpochSecret> {
        self.secrets.values()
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
        let key = self.derive_event_key(epoch, tag)?;
        if self.event_keys.len() >= EVENT_KEYS_MAX {
            self.event_keys.clear();
        }
        self.event_keys.insert((*epoch, *tag), key.clone());
        Some(key)
    }

    /// [`Self::event_key`] without the cache.
    pub(crate) fn derive_event_key(&self, epoch: &EpochId, tag: &LogTag) -> Option<EventKey> {
        Some(EventKey::derive(self.secrets.get(epoch)?, &tag.0))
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
        let fixed = self.fixed.as_ref()?;
        // A thief may have let in a key for which nothing can be sealed, so that nobody is removed.
        let wraps = recipients.into_iter().flat_map(|recipient| {
            let empty = || vec![Wrap { recipient, bytes: Vec::new() }];
            wrap_all(&self.root, &secret, fixed, [recipient], entropy).unwrap_or_else(empty)
        });
        let wraps = wraps.collect();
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

    /// Opens a device's name, under whichever epoch it was sealed. One that nobody could type to
    /// remove the device counts as none.
    #[must_use]
    pub fn open_name(&self, sealed: &[u8]) -> Option<String> {
        let name = String::from_utf8(self.open_with_any(&NAME_TAG, NAME_INFO, sealed)?).ok()?;
        (name.trim() == name && !name.contains(char::is_control)).then_some(name)
    }
}

/// Bytes of an epoch that a later one takes along: number, record, secret.
const ALONG_BYTES: usize = 4 + 36 + 32;

/// What a record says to be the secret of another epoch.
type Brought = (EpochId, EpochSecret);

fn read_along(bytes: &[u8; ALONG_BYTES]) -> Option<Brought> {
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

/// Encrypts the `secret` of a losing branch's epoch under the `current` one.
pub(crate) fn seal_carried(
    current: &EpochSecret,
    epoch: &EpochId,
    secret: &EpochSecret,
    entropy: &[u8; 32],
) -> Vec<u8> {
    let nonce = nonce_of(entropy, "rhizome carried nonce v1");
    EventKey::derive(current, &CARRIED_TAG).seal(epoch.record.digest(), nonce, secret.as_bytes())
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

fn split(bytes: &[u8]) -> Option<(EpochSecret, Secret)> {
    let bytes: &[u8; WRAPPED_BYTES] = bytes.try_into().ok()?;
    let (secret, fixed) = bytes.split_first_chunk::<32>()?;
    Some((EpochSecret::from_bytes(*secret), Secret::from_bytes(fixed.try_into().ok()?)))
}

fn nonce_of(entropy: &[u8; 32], context: &str) -> [u8; 24] {
    let hash = rhizome_seal::keyed_hash(entropy, context, &[]);
    *hash.first_chunk::<24>().expect("a hash has 32 bytes")
}

impl ReplicaKeys {
    /// Opens a received event; one that does not open takes effect as nothing, on every device
    /// alike, because every device with the epoch's secret sees the same.
    pub(crate) fn open_event(&mut self, event: &Event) -> Option<Payload> {
        let key = self.event_key(&event.header.epoch, &event.header.log.tag)?;
        match event.open(&key) {
            Ok(payload) => Some(payload),
            Err(error) => {
                tracing::warn!(event = %event.id, %error, "cannot decrypt an event");
                None
            }
        }
    }

    pub(crate) fn knows_epoch(&self, epoch: &rhizome_identity::EpochId) -> bool {
        !self.can_read() || self.has_epoch(epoch)
    }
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
        keys.learn_adopted(identity, (theirs, &[]), &sealed);
        let known = |keys: &ReplicaKeys, n| *keys.secret_of(&epoch(n)).unwrap().as_bytes();
        assert_eq!((known(&keys, 0), known(&keys, 1)), ([3; 32], [5; 32]));
        keys.event_key(&epoch(1), &LogTag([8; 16])).unwrap();
        keys.take_secret(epoch(1), secret(9));
        assert_eq!(known(&keys, 1), [9; 32]);
        assert!(keys.event_keys.is_empty(), "a key that was derived from it is forgotten");
    }
}

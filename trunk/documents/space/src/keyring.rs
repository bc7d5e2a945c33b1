//! The keyring: one document for each membership, in a reserved app of the member's identity.
//!
//! It syncs and is recovered like any document. Every change is a merge of single map entries, so
//! concurrent changes from several devices never drop a key.

use crate::error::{NAME_BYTES_MAX, select};
use crate::link::ADDRESSES_MAX;
use crate::{KEYRING_APP, Person, derive_keys};
use data_encoding::HEXLOWER;
use rhizome_api::data::Merge;
use rhizome_api::space::Role;
use rhizome_api::{ApiError, Problem};
use rhizome_doc::Mutation;
use rhizome_identity::{
    DeviceId, DeviceKeys, IdentityId, MemberId, RecoveryKit, Signature, verify,
};
use rhizome_log::Index;
use rhizome_replica::Tick;
use rhizome_request::walk::Walk;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Maximum number of spaces of one identity. Each keeps a replica and a connection open.
pub const SPACES_MAX: usize = 256;

const COLLECTION: &str = "memberships";
const VERSION: u8 = 1;
const RESCUE_INFO: &[u8] = b"rhizome space rescue key v1";
const REGISTRATION_DOMAIN: &str = "space device";

/// One membership. Ids and keys are text, because they are document fields.
#[derive(Clone, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
pub struct Entry {
    version: u8,
    space: String,
    member: String,
    /// The member's name for the space.
    pub name: String,
    /// When the entry was created, in Unix milliseconds.
    pub created_ms: u64,
    /// The app that created or joined the space through its grant.
    pub app: Option<String>,
    /// Whether the identity's cloud peer should host the space.
    pub sponsor: bool,
    /// Whether the member left.
    pub left: bool,
    /// The member's role, or none after a removal, and the control log height at which it was seen.
    #[serde(skip_serializing_if = "Option::is_none")]
    role: Option<(Option<Role>, u64)>,
    /// Member keys, current and retired, by public signing key.
    keys: BTreeMap<String, MemberKey>,
    /// The rescue key, by the recovery key that it is wrapped to.
    rescue: BTreeMap<String, String>,
    /// The member's devices in the space.
    devices: BTreeMap<String, Registration>,
    /// Addresses of current and former voters.
    voters: BTreeMap<String, Vec<String>>,
}

#[derive(Clone, Deserialize, Eq, PartialEq, Serialize)]
struct MemberKey {
    secret: String,
    /// The identity's epoch when the key was made. Devices removed since then know the key.
    epoch: String,
    created_ms: u64,
}

/// Proves which device of the identity holds a space device key. Without the signature, a stolen
/// device could register its key under another device's name and survive the rekey.
#[derive(Clone, Deserialize, Eq, PartialEq, Serialize)]
struct Registration {
    device: String,
    signature: String,
}

/// The secrets of a new member.
pub struct Secrets {
    /// Enrolls devices.
    pub member: DeviceKeys,
    /// Replaces a stolen member key. Stored only wrapped to the recovery kit.
    pub rescue: DeviceKeys,
}

impl Secrets {
    /// Derives both keys from random bytes that are used for nothing else.
    #[must_use]
    pub fn new(entropy: &[u8; 32]) -> Self {
        Self { member: derive_keys(entropy, "member"), rescue: derive_keys(entropy, "rescue") }
    }
}

impl Entry {
    /// A new membership. It is pending until its first device is registered.
    #[must_use]
    pub fn new(
        person: &Person,
        space: IdentityId,
        name: String,
        keys: &Secrets,
        tick: Tick,
    ) -> Self {
        let mut entry = Self {
            version: VERSION,
            space: space.to_string(),
            member: keys.rescue.device_id().to_string(),
            name,
            created_ms: tick.now_ms,
            ..Self::default()
        };
        entry.add_key(person, &keys.member, tick.now_ms);
        entry.wrap_rescue(person, &keys.rescue, &tick.entropy);
        entry
    }

    /// Reads a document. Returns `None` if it is malformed or has another version.
    #[must_use]
    pub fn from_json(fields: Value) -> Option<Self> {
        serde_json::from_value(fields).ok().filter(|entry: &Self| {
            entry.version == VERSION
                && entry.space.parse().map(IdentityId).is_ok()
                && entry.member.parse::<DeviceId>().is_ok()
        })
    }

    /// The space.
    #[must_use]
    pub fn space(&self) -> IdentityId {
        self.space.parse().map(IdentityId).expect("the id is checked when an entry is read")
    }

    /// The space's id as text.
    #[must_use]
    pub fn id(&self) -> &str {
        &self.space
    }

    /// The member.
    #[must_use]
    pub fn member(&self) -> MemberId {
        MemberId(self.member.parse().expect("the id is checked when an entry is read"))
    }

    /// Whether the join is not known to have succeeded.
    #[must_use]
    pub fn is_pending(&self) -> bool {
        self.devices.is_empty()
    }

    /// Whether the user sees the space.
    #[must_use]
    pub fn is_listed(&self) -> bool {
        !self.left && !self.is_pending()
    }

    /// Whether the member owns the space, for a device without its replica. An unrecorded role
    /// counts as owner, so that backups do not silently omit the space.
    #[must_use]
    pub fn may_be_owner(&self) -> bool {
        self.role.is_none_or(|(role, _)| role == Some(Role::Owner))
    }

    /// Records the role that a replica shows at a control log height. A replica that is behind
    /// changes nothing, or two devices would keep overwriting each other.
    pub fn note_role(&mut self, role: Option<Role>, height: u64) {
        if self.role.is_none_or(|(known, seen_at)| known != role && seen_at < height) {
            self.role = Some((role, height));
        }
    }

    /// The member key with this public key.
    #[must_use]
    pub fn key(&self, public: &DeviceId) -> Option<DeviceKeys> {
        self.keys.get(&public.to_string())?.open().filter(|keys| keys.device_id() == *public)
    }

    /// All member keys, newest first. A device that is not enrolled tries them in this order.
    #[must_use]
    pub fn keys(&self) -> Vec<DeviceKeys> {
        let mut keys: Vec<_> = self.keys.values().collect();
        keys.sort_by_key(|key| std::cmp::Reverse(key.created_ms));
        keys.into_iter().filter_map(MemberKey::open).collect()
    }

    /// The member keys that no removed device of the identity knows.
    pub(crate) fn fresh_keys(&self, person: &Person) -> impl Iterator<Item = DeviceKeys> {
        self.keys.values().filter(|key| key.epoch == person.epoch).filter_map(MemberKey::open)
    }

    /// Whether only browsers that signed out have left the identity since this key was made.
    #[must_use]
    pub fn is_known_to_signed_out(&self, person: &Person, public: &DeviceId) -> bool {
        let key = self.keys.get(&public.to_string());
        key.is_some_and(|key| person.signed_out_epochs.contains(&key.epoch))
    }

    /// Adds a member key.
    pub fn add_key(&mut self, person: &Person, keys: &DeviceKeys, created_ms: u64) {
        let (secret, epoch) = (HEXLOWER.encode(&*keys.to_bytes()), person.epoch.clone());
        self.keys.insert(keys.device_id().to_string(), MemberKey { secret, epoch, created_ms });
    }

    /// Wraps the rescue key to the identity's recovery kit.
    pub fn wrap_rescue(&mut self, person: &Person, rescue: &DeviceKeys, entropy: &[u8; 32]) {
        let recipient = &person.recovery.0;
        let wrapped = rhizome_seal::wrap(recipient, RESCUE_INFO, &*rescue.to_bytes(), entropy);
        self.rescue
            .extend(wrapped.map(|bytes| (HEXLOWER.encode(recipient), HEXLOWER.encode(&bytes))));
    }

    /// Whether the identity's kit opens the rescue key. If not, an earlier identity's kit does.
    #[must_use]
    pub fn is_rescuable(&self, person: &Person) -> bool {
        self.rescue.contains_key(&HEXLOWER.encode(&person.recovery.0))
    }

    /// The rescue key, if `kit` opens it.
    #[must_use]
    pub fn rescue_key(&self, kit: &RecoveryKit) -> Option<DeviceKeys> {
        let wrapped = self.rescue.get(&HEXLOWER.encode(&kit.sealing_public().0))?;
        let wrapped = HEXLOWER.decode(wrapped.as_bytes()).ok()?;
        let secret = rhizome_seal::unwrap(&kit.sealing_secret(), RESCUE_INFO, &wrapped).ok()?;
        let keys = DeviceKeys::from_bytes(secret[..].try_into().ok()?);
        (keys.device_id() == self.member().0).then_some(keys)
    }

    /// Records that this device of the identity is `device` in the space.
    pub fn register(&mut self, person: &Person, device: DeviceId) {
        let signature = HEXLOWER.encode(&person.signing.sign(REGISTRATION_DOMAIN, &device.0).0);
        let registration =
            Registration { device: person.signing.device_id().to_string(), signature };
        self.devices.insert(device.to_string(), registration);
    }

    /// The space devices that belong to live devices of the identity.
    #[must_use]
    pub fn trusted_devices(&self, person: &Person) -> Vec<DeviceId> {
        self.devices_of(&person.devices)
    }

    /// Whether one of the identity's devices has registered this space device.
    #[must_use]
    pub fn has_device(&self, device: &DeviceId) -> bool {
        self.devices.contains_key(&device.to_string())
    }

    /// The space devices that belong to these devices of the identity.
    #[must_use]
    pub fn devices_of(&self, holders: &std::collections::BTreeSet<DeviceId>) -> Vec<DeviceId> {
        let trusted = |(device, registration): (&String, &Registration)| {
            let device: DeviceId = device.parse().ok()?;
            let holder = registration.device.parse().ok().filter(|id| holders.contains(id))?;
            let signature = Signature(from_hex(&registration.signature)?);
            verify(&holder.0, REGISTRATION_DOMAIN, &device.0, &signature).ok().map(|()| device)
        };
        self.devices.iter().filter_map(trusted).collect()
    }

    /// The devices to petition, with their addresses.
    #[must_use]
    pub fn voters(&self) -> BTreeMap<DeviceId, Vec<String>> {
        self.voters.iter().filter_map(|(id, at)| Some((id.parse().ok()?, at.clone()))).collect()
    }

    /// Records a voter's addresses, unless one of them is known. Devices learn different lists, and
    /// must not keep overwriting each other. A first WebSocket address is recorded for browsers.
    pub fn note_voter(&mut self, voter: DeviceId, addresses: &[String]) {
        let addresses = &addresses[..addresses.len().min(ADDRESSES_MAX)];
        let known = self.voters.get(&voter.to_string());
        let is_known = known.is_some_and(|known| known.iter().any(|at| addresses.contains(at)));
        let has_url = |all: &[String]| all.iter().any(|at| at.contains("://"));
        let adds_url = has_url(addresses) && known.is_some_and(|known| !has_url(known));
        if (!is_known || adds_url) && !addresses.is_empty() {
            self.voters.insert(voter.to_string(), addresses.to_vec());
        }
    }

    /// The write to [`KEYRING_APP`] that stores the changes since `before`, or the whole entry.
    ///
    /// # Errors
    ///
    /// Fails if the entry is not a valid document.
    pub fn save(&self, before: Option<&Self>) -> Result<Mutation, ApiError> {
        let mut fields = json!(self);
        remove_unchanged(&mut fields, &json!(before));
        rhizome_request::set(&self.path(), &fields, &Merge::All(true))
    }

    /// The write that deletes the entry.
    ///
    /// # Errors
    ///
    /// Fails if the entry has no valid path.
    pub fn delete(&self) -> Result<Mutation, ApiError> {
        rhizome_request::delete(&self.path())
    }

    fn path(&self) -> String {
        format!("{COLLECTION}/{}", self.member)
    }
}

impl MemberKey {
    fn open(&self) -> Option<DeviceKeys> {
        Some(DeviceKeys::from_bytes(&from_hex(&self.secret)?))
    }
}

pub(crate) fn from_hex<const N: usize>(text: &str) -> Option<[u8; N]> {
    HEXLOWER.decode(text.as_bytes()).ok()?.try_into().ok()
}

/// Also removes empty maps, which a merge would assign.
fn remove_unchanged(fields: &mut Value, before: &Value) {
    let Value::Object(fields) = fields else { return };
    fields.retain(|name, value| {
        remove_unchanged(value, &before[name]);
        value.as_object().map_or(*value != before[name], |map| !map.is_empty())
    });
}

/// The newest membership in each space, sorted by name. A member who rejoined has several.
///
/// # Errors
///
/// Fails if the identity's index cannot be read.
pub fn entries(index: &dyn Index) -> Result<Vec<Entry>, ApiError> {
    let (mut all, collection) = (Vec::new(), rhizome_request::collection(COLLECTION)?);
    Walk::new(index, KEYRING_APP, Some(&collection), None).each(|path, record| {
        let entry = record.value.as_deref().map(rhizome_request::fields_json);
        all.extend(entry.and_then(Entry::from_json).filter(|one| one.path() == path.as_str()));
        true
    })?;
    all.sort_by(|a, b| (&a.space, b.created_ms).cmp(&(&b.space, a.created_ms)));
    all.dedup_by(|a, b| a.space == b.space);
    all.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(all)
}

/// The entry that a user means by a name or id.
///
/// # Errors
///
/// Fails unless exactly one entry matches.
pub fn find<'a>(
    entries: impl Iterator<Item = &'a Entry>,
    wanted: &str,
) -> Result<&'a Entry, ApiError> {
    let entries: Vec<_> = entries.collect();
    let found = select(&entries, "space", wanted, |entry| (&entry.space, &entry.name));
    found.copied().map_err(|error| error.hint("rhizome space list"))
}

/// The name for another space: `name`, with a number if it is taken.
///
/// # Errors
///
/// Fails if the identity has [`SPACES_MAX`] spaces.
pub fn free_name(entries: &[Entry], name: &str) -> Result<String, ApiError> {
    let taken: Vec<_> = entries.iter().filter(|one| one.is_listed()).map(|one| &one.name).collect();
    if taken.len() >= SPACES_MAX {
        let message = format!("an identity can be in at most {SPACES_MAX} spaces");
        return Err(ApiError::new(Problem::TOO_LARGE, message).hint("rhizome space leave SPACE"));
    }
    let stem = &name[..name.floor_char_boundary(NAME_BYTES_MAX - "-256".len())];
    let mut names = [name.to_owned()].into_iter().chain((2..).map(|n| format!("{stem}-{n}")));
    Ok(names.find(|name| !taken.contains(&name)).expect("there are more numbers than spaces"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_role_counts_as_owner_until_recorded_and_never_goes_back() {
        let mut entry = Entry::default();
        assert!(entry.may_be_owner());
        let seen =
            [(Some(Role::Writer), 3), (Some(Role::Owner), 5), (Some(Role::Writer), 4), (None, 6)];
        let owns = seen.map(|(role, height)| {
            entry.note_role(role, height);
            entry.may_be_owner()
        });
        assert_eq!(owns, [false, true, true, false]);
    }

    #[test]
    fn a_websocket_address_is_added_once_and_kept() {
        let (mut entry, voter) = (Entry::default(), derive_keys(&[1; 32], "voter").device_id());
        let all = ["host:7717".to_owned(), "wss://host".to_owned()];
        for learned in [&all[..1], &all, &all[..1]] {
            entry.note_voter(voter, learned);
        }
        assert_eq!(entry.voters()[&voter], all);
    }
}

//! What people call an identity, and how its devices are reached: a JSON file with a checksum, so
//! that a name which changed on the disk is not taken for one that somebody gave.
//!
//! A person may correct the file: without its line `sum` it counts as it stands.

use super::Unread;
use crate::clock::SKEW_MS_MAX;
use rhizome_block::{Cid, Codec};
use rhizome_replica::OverruledRemoval;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};

/// Version of the file.
const VERSION: u64 = 2;

/// What people call an identity, and how its devices are reached.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
pub struct IdentityMeta {
    /// Its name.
    pub name: String,
    /// Key id of its recovery kit.
    pub kit_key_id: String,
    /// Whether this is somebody else's identity, hosted here.
    pub hosted: bool,
    /// The identity it was adopted by: its own data lives on there.
    pub adopted_by: Option<String>,
    /// When it was last known to be confirmed.
    pub kit_confirmed_ms: Option<u64>,
    /// Addresses of its devices, by device id.
    pub addresses: BTreeMap<String, Vec<String>>,
    /// When each device was last heard, by device id.
    pub heard_ms: BTreeMap<String, u64>,
    /// When a peer said last that it reaches a device, by device id.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub heard_of: BTreeMap<String, Hearsay>,
    /// The ids of devices that were refused for an older protocol, and have not connected since.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub outdated: BTreeSet<String>,
    /// When the status first told of a device that was let in, by device id.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub announced_ms: BTreeMap<String, u64>,
    /// A restore that is not finished: the manifest to read from.
    pub restoring: Option<String>,
    /// Its journal was opened here: if that is empty later, it was lost.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub begun: bool,
    /// When the folder of its segments was made, as the system said last.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub made_ms: Option<u64>,
    /// When a segment was last found to have been put there with an older date.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub put_ms: Option<u64>,
    /// From which incarnation on it writes its logs, since it turned out to be a copy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_incarnation: Option<u32>,
    /// When the journal last passed an integrity check; 0 while damage is unrepaired.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub checked_ms: Option<u64>,
    /// How much its hosts keep, by device id, where there is a limit.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub quotas: BTreeMap<String, Told>,
    /// When its hosts said last that they are full, by device id.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub full_ms: BTreeMap<String, u64>,
    /// Addresses of hosts that were let in and have not answered yet, by device id.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub unanswered: BTreeMap<String, String>,
    /// Removals that did not hold and are not wanted, each as its record, `/`, and the device.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub kept: BTreeSet<String>,
    /// How large its segments were when this device last cut a checkpoint, or dropped history.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cut_bytes: Option<u64>,
    /// By source: the rank of the last import of another device that its copy here was as new as.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub caught_up: BTreeMap<String, u64>,
    /// What it is as a tenant of this pod.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tenancy: Option<Tenancy>,
}

/// A peer's word that it reaches a device.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Hearsay {
    /// The id of that peer.
    pub by: String,
    /// When it held last.
    pub at_ms: u64,
}

/// What a host said of the room that an identity has there.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Told {
    /// How many bytes it keeps.
    pub bytes: u64,
    /// Whether hardly anything fits into that any more.
    pub full: bool,
}

/// On which terms somebody else's identity is hosted here.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
pub struct Tenancy {
    /// Since when.
    pub since_ms: u64,
    /// How many bytes it may store; all there is room for if not given.
    pub quota_bytes: Option<u64>,
    /// How much was stored when the quota was set: who belongs is decided beyond that, too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub held_bytes: Option<u64>,
    /// The index has rows of another store by now: it was hosted anew since it was set aside.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub indexed_anew: bool,
    /// How many of the host's looks saw it removed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub removed_looks: Option<u64>,
}

/// SHA2-256 over the compact JSON of everything else, as the name of such a block.
fn sum(fields: &Map<String, Value>) -> Value {
    let bytes = serde_json::to_vec(fields).expect("what was read can be written");
    Value::String(Cid::of(Codec::Raw, &bytes).to_string())
}

fn name_of(removal: &OverruledRemoval) -> String {
    format!("{}/{}", removal.record, removal.device)
}

impl IdentityMeta {
    /// Leaves out when devices were heard by a clock that ran ahead: that would never be long ago.
    /// It is not for saving, since the clock that is wrong may be the one of now.
    pub fn forget_times_ahead(&mut self, now_ms: u64) {
        let is_past = |ms: u64| ms <= now_ms.saturating_add(SKEW_MS_MAX);
        self.heard_ms.retain(|_, ms| is_past(*ms));
        self.heard_of.retain(|_, word| is_past(word.at_ms));
        let told = self.heard_of.values_mut().map(|word| &mut word.at_ms);
        self.heard_ms.values_mut().chain(told).for_each(|ms| *ms = now_ms.min(*ms));
    }

    /// Notes that the person does not want a removal which did not hold.
    pub fn keep(&mut self, removal: &OverruledRemoval) {
        self.kept.insert(name_of(removal));
    }

    /// Whether that was noted.
    #[must_use]
    pub fn keeps(&self, removal: &OverruledRemoval) -> bool {
        self.kept.contains(&name_of(removal))
    }

    /// The file as it is written.
    pub(super) fn to_bytes(&self) -> Vec<u8> {
        let value = serde_json::to_value(self).expect("text and numbers have a JSON form");
        let Value::Object(mut fields) = value else { unreachable!("a struct is an object") };
        fields.insert("version".to_owned(), VERSION.into());
        fields.insert("sum".to_owned(), sum(&fields));
        serde_json::to_vec_pretty(&fields).expect("text and numbers have a JSON form")
    }

    /// Reads a file, and says whether it lacks a checksum: it is of version 1, or was corrected.
    pub(super) fn from_bytes(bytes: &[u8]) -> Result<(Self, bool), Unread> {
        let mut fields: Map<String, Value> = serde_json::from_slice(bytes)?;
        let told = fields.remove("sum");
        if told.as_ref().is_some_and(|told| *told != sum(&fields)) {
            return Err(Unread::Sum);
        }
        let version = fields.get("version").and_then(Value::as_u64).unwrap_or(1);
        if version > VERSION {
            return Err(Unread::Newer(version));
        }
        Ok((serde_json::from_value(Value::Object(fields))?, told.is_none()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn meta() -> IdentityMeta {
        IdentityMeta {
            name: "Ana".to_owned(),
            kit_key_id: "K-7F3A".to_owned(),
            kit_confirmed_ms: Some(1_700_000_000_000),
            addresses: [("bafkphone".to_owned(), vec!["127.0.0.1:7733".to_owned()])].into(),
            heard_ms: [("bafkphone".to_owned(), 1_700_000_000_001)].into(),
            ..IdentityMeta::default()
        }
    }

    #[test]
    fn both_versions_read_back() {
        let first = include_bytes!("../../fixtures/meta-v1.json").to_vec();
        assert_eq!(first, serde_json::to_vec_pretty(&meta()).unwrap());
        assert_eq!(IdentityMeta::from_bytes(&first).unwrap(), (meta(), true));
        let second = include_bytes!("../../fixtures/meta-v2.json").to_vec();
        assert_eq!(second, meta().to_bytes());
        assert_eq!(IdentityMeta::from_bytes(&second).unwrap(), (meta(), false));
        let newer = String::from_utf8(first).unwrap().replacen('{', "{\"version\": 3,", 1);
        let newer = IdentityMeta::from_bytes(newer.as_bytes()).unwrap_err();
        assert!(matches!(newer, Unread::Newer(3)), "{newer:?}");
    }

    #[test]
    fn a_device_that_was_heard_in_years_to_come_was_not_heard_just_now() {
        let heard = |all: &[(&str, u64)]| all.iter().map(|(id, ms)| ((*id).into(), *ms)).collect();
        let heard_ms = heard(&[("past", 5), ("soon", 1_010), ("far", u64::MAX)]);
        let mut meta = IdentityMeta { heard_ms, ..IdentityMeta::default() };
        meta.forget_times_ahead(10);
        assert_eq!(meta.heard_ms, heard(&[("past", 5), ("soon", 10)]));
    }

    #[test]
    fn no_changed_bit_shows_another_name_and_a_person_may_correct_it() {
        let good = meta().to_bytes();
        for at in 0..good.len() * 8 {
            let mut bytes = good.clone();
            bytes[at / 8] ^= 1 << (at % 8);
            if let Ok((read, _)) = IdentityMeta::from_bytes(&bytes) {
                assert_eq!(read, meta(), "bit {at}");
            }
        }
        let text = String::from_utf8(good).unwrap().replace("\"Ana\"", "\"Anna\"");
        assert!(matches!(IdentityMeta::from_bytes(text.as_bytes()), Err(Unread::Sum)));
        let lines = text.lines().filter(|line| !line.contains("\"sum\""));
        let (read, _) = IdentityMeta::from_bytes(lines.collect::<String>().as_bytes()).unwrap();
        assert_eq!(read.name, "Anna");
    }
}

//! What a device and its host send each other. A frame is a line of JSON, and then any blocks.

use crate::cipher::{BLOCK_BYTES_MAX, Key};
use rhizome_api::link::{Link, LinkState};
use rhizome_api::{ApiError, Problem};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeSet;
use std::fmt;

pub(crate) const STREAM: u8 = 33;

const VERSION: u64 = 2;

/// The names of this many blocks fit one frame.
pub(crate) const BLOCKS_MAX: u64 = 65_536;

/// Ten years.
pub(crate) const LIFETIME_S_MAX: u64 = 3650 * 24 * 60 * 60;

fn is_name(text: &str) -> bool {
    text.len() == 32 && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

/// 32 hexadecimal digits.
#[derive(Clone, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(try_from = "String")]
pub(crate) struct LinkId(String);

impl LinkId {
    /// It depends on the tenant, so a visitor cannot take over the address of a revoked link.
    pub(crate) fn of(tenant: &str, seed: Key) -> Self {
        Self(seed.derive(&[b"id ", tenant.as_bytes()]).name())
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for LinkId {
    type Error = ApiError;

    fn try_from(text: String) -> Result<Self, ApiError> {
        if is_name(&text) { Ok(Self(text)) } else { Err(crate::unknown(&text)) }
    }
}

impl fmt::Display for LinkId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

/// `NAME-LENGTH`. With the length in it, a list of names is enough to charge the quota.
#[derive(Clone, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(try_from = "String")]
pub(crate) struct BlockName(String);

impl BlockName {
    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }

    pub(crate) fn bytes(&self) -> usize {
        self.0[33..].parse().expect("the length was checked")
    }
}

impl TryFrom<String> for BlockName {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        // The lower bound keeps a tenant from filling the host with nearly free files.
        let is_length = |digits: &str| {
            let bytes = digits.parse().unwrap_or(0_usize);
            (4096..=BLOCK_BYTES_MAX).contains(&bytes) && bytes.to_string() == digits
        };
        let is_valid = text.split_once('-').is_some_and(|(a, b)| is_name(a) && is_length(b));
        is_valid.then_some(Self(text)).ok_or("invalid block name")
    }
}

pub(crate) fn total<'a>(blocks: impl IntoIterator<Item = &'a BlockName>) -> u64 {
    blocks.into_iter().map(|name| name.bytes() as u64).sum()
}

/// Each request can be repeated.
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Request {
    /// Deletes the tenant's links that have expired both by the host's clock and by the device's
    /// `now_ms`, and returns the others as [`Status`].
    List { now_ms: u64 },
    /// Registers an empty link, or changes the terms of an incomplete one. Returns [`Created`].
    Create {
        seed: Key,
        lifetime_s: u64,
        traffic_bytes_max: u64,
        /// The original expiry of a link that the host has lost. It replaces `lifetime_s`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        expires_ms: Option<u64>,
    },
    /// Returns [`Planned`].
    Plan { id: LinkId, blocks: BTreeSet<BlockName> },
    /// Stores the blocks that follow the line.
    Put { id: LinkId, blocks: Vec<BlockName>, is_listing: bool },
    /// Serves `head` if all `blocks` are stored, and deletes all others. Returns [`Status`].
    Commit { id: LinkId, blocks: BTreeSet<BlockName>, head: String, revision: String },
    /// Returns `null`, followed by the head or by `block`, whatever the link's state. It counts no
    /// traffic. It fails with `DAMAGED` if the host has no intact copy.
    Read { id: LinkId, block: Option<BlockName> },
    /// Stops serving a link, and deletes it.
    Revoke { id: LinkId },
}

#[derive(Deserialize, Serialize)]
pub(crate) struct Created {
    pub(crate) origin: String,
    pub(crate) status: Status,
}

#[derive(Deserialize, Serialize)]
pub(crate) struct Planned {
    /// It includes the damaged ones, which `Put` replaces.
    pub(crate) missing: BTreeSet<BlockName>,
    pub(crate) free_bytes: u64,
    /// That of the head which is being served.
    pub(crate) revision: String,
}

/// What the host knows about a link.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct Status {
    pub(crate) id: LinkId,
    pub(crate) state: LinkState,
    pub(crate) reason: Option<String>,
    /// Chosen by the device, to recognize what it uploaded.
    pub(crate) revision: String,
    pub(crate) created_ms: u64,
    pub(crate) expires_ms: u64,
    pub(crate) stored_bytes: u64,
    pub(crate) served_bytes: u64,
    pub(crate) traffic_bytes_max: u64,
    /// How many blocks are known to be damaged or missing. `Plan`, `Put` and `Commit` repair them.
    pub(crate) damaged: u64,
}

impl Status {
    pub(crate) fn describe(self) -> Link {
        Link {
            id: self.id.0,
            state: self.state,
            reason: self.reason,
            created_ms: self.created_ms,
            expires_ms: self.expires_ms,
            stored_bytes: self.stored_bytes,
            served_bytes: self.served_bytes,
            traffic_bytes_max: self.traffic_bytes_max,
            ..Link::default()
        }
    }
}

pub(crate) fn to_frame(body: &impl Serialize, blocks: &[u8]) -> Vec<u8> {
    [json!({"v": VERSION, "body": body}).to_string().as_bytes(), b"\n", blocks].concat()
}

pub(crate) fn from_frame<T: DeserializeOwned>(frame: &[u8]) -> Result<(T, &[u8]), ApiError> {
    #[derive(Deserialize)]
    struct Line<T> {
        v: u64,
        body: T,
    }
    let mut parts = frame.splitn(2, |byte| *byte == b'\n');
    match serde_json::from_slice(parts.next().unwrap_or_default()) {
        Ok(Line { v: VERSION, body }) => Ok((body, parts.next().unwrap_or_default())),
        _ => Err(ApiError::new(Problem::PEER_VERSION, "unknown message about a link")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::Value;

    #[test]
    fn requests_of_version_2_are_read_and_others_are_refused() {
        let stored = include_str!("../fixtures/requests-v2.json");
        for body in serde_json::from_str::<Vec<Value>>(stored).unwrap() {
            let frame = to_frame(&body, b"\nblocks");
            let (request, blocks) = from_frame::<Request>(&frame).unwrap();
            assert_eq!((json!(request), blocks), (body, &b"\nblocks"[..]));
        }
        for (version, is_read) in [(1, false), (2, true), (3, false)] {
            let frame = json!({"v": version, "body": {"list": {"now_ms": 1}}}).to_string();
            assert_eq!(from_frame::<Request>(frame.as_bytes()).is_ok(), is_read);
        }
    }
}

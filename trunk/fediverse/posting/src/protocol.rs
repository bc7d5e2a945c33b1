//! The messages between a device and its cloud peer: one request and one response per stream.

use rhizome_activity::delivery::Outage;
use rhizome_activity::{Address, Item, Kind};
use rhizome_api::{ApiError, Problem};
use rhizome_block::{CborError, Version, decode, encode, kind};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

/// The stream kind.
pub(crate) const STREAM: u8 = 31;

/// The entries in one `Get` or `Put`.
pub(crate) const BATCH_ENTRIES_MAX: usize = 50;

/// The summaries in one response. With the longest keys, they fill half a frame.
pub(crate) const PAGE_ENTRIES_MAX: usize = 1_000;

kind! {
    /// The kind of both messages.
    pub CallKind = "social-call"
}

#[derive(Deserialize, Serialize)]
struct Frame<T, const N: u8> {
    k: CallKind,
    v: Version<N>,
    body: T,
}

/// A host responds in the version of the request, and in version 1 if it cannot read that.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Protocol {
    /// Its items have only the fields that [`crate::released`] lists.
    V1,
    V2,
}

#[derive(Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Request {
    /// The address that the account has or would get.
    Locate,
    /// With the private key.
    Create(ByteBuf),
    /// The entries after a revision, oldest first.
    List(u64),
    Get(Kind, Vec<String>),
    Put(Kind, Vec<Upload>),
    GetPicture(String),
    PutPicture(String, ByteBuf),
    /// Finds an actor by handle or URL.
    Resolve(String),
    Login,
    Logout,
    /// Sends `Move` once, and reports on its delivery.
    Move(String),
    Close,
    /// Since version 2. Like `List`, from a device that knows that the followers have moved.
    ListMoved(u64),
    /// Since version 2.
    CancelMove,
    /// Since version 2.
    Health,
}

#[derive(Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Response {
    Located {
        address: Address,
        account: Option<String>,
    },
    Listed {
        account: String,
        checksum: u32,
        entries: Vec<Summary>,
    },
    /// One for each requested key, in order.
    Entries(Vec<Outcome>),
    Picture(Option<ByteBuf>),
    Actor {
        id: String,
        handle: String,
    },
    Code(String),
    Apps(Vec<String>),
    Deliveries {
        pending: usize,
        failing: usize,
    },
    Health(Health),
    Done,
    Refused {
        problem: String,
        message: String,
    },
}

/// What the entries do not tell about an account.
#[derive(Deserialize, Serialize)]
pub(crate) struct Health {
    pub(crate) outages: Vec<Outage>,
    /// Messages that are only in the feed.
    pub(crate) unkept: usize,
    pub(crate) moved_to: Option<String>,
    /// Followers that have not got the `Move`.
    pub(crate) unsent_moves: usize,
    /// Those of them that are not in backoff.
    pub(crate) due_moves: usize,
}

/// An entry without its item.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct Summary {
    pub(crate) kind: Kind,
    pub(crate) key: String,
    pub(crate) revision: u64,
    pub(crate) updated_ms: u64,
    /// `None` for a tombstone.
    pub(crate) hash: Option<String>,
    pub(crate) bytes: usize,
}

#[derive(Deserialize, Serialize)]
pub(crate) struct Upload {
    pub(crate) key: String,
    pub(crate) item: Option<Item>,
    pub(crate) updated_ms: u64,
    /// The revision that it replaces, or 0.
    pub(crate) base: u64,
    pub(crate) announce: bool,
}

#[derive(Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Outcome {
    /// The entry as the host stores it now.
    Stored {
        revision: u64,
        item: Option<Item>,
    },
    /// The entry has changed since it was listed.
    Stale,
    Refused(String),
}

/// Sums up the revisions and times of all entries. It exposes a listing from before a rollback.
pub(crate) fn checksum(entries: impl Iterator<Item = (u64, u64)>) -> u32 {
    let terms = entries.map(|(revision, ms)| (revision ^ ms.rotate_left(7)) as u32);
    terms.fold(0, u32::wrapping_add)
}

pub(crate) fn to_frame(protocol: Protocol, body: &impl Serialize) -> Vec<u8> {
    let encoded = match protocol {
        Protocol::V1 => encode(&Frame { k: CallKind, v: Version::<1>, body }),
        Protocol::V2 => encode(&Frame { k: CallKind, v: Version::<2>, body }),
    };
    encoded.expect("a message has a DAG-CBOR form")
}

pub(crate) fn from_frame<T: DeserializeOwned + Serialize>(
    frame: &[u8],
) -> Result<(Protocol, T), ApiError> {
    let decoded = match decode::<Frame<T, 2>>(frame) {
        Err(CborError::Version { .. }) => {
            decode::<Frame<T, 1>>(frame).map(|frame| (Protocol::V1, frame.body))
        }
        other => other.map(|frame| (Protocol::V2, frame.body)),
    };
    decoded.map_err(|error| ApiError::from_error(Problem::PEER_VERSION, &error))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_activity::Post;

    #[test]
    fn version_1_reads_back() {
        let item = Some(Item::Post(Box::new(Post { text: "Hello".into(), ..Post::default() })));
        let upload = Upload { key: "7".into(), item, updated_ms: 1, base: 0, announce: true };
        let frame = to_frame(Protocol::V1, &Request::Put(Kind::Post, vec![upload]));
        let frame = rhizome_fixture::check("social-call-v1.cbor", &frame);
        assert!(from_frame::<Request>(&frame).is_ok());
        assert!((0..frame.len()).all(|length| from_frame::<Request>(&frame[..length]).is_err()));
    }

    #[test]
    fn version_2_reads_back_with_every_later_field() {
        let items =
            serde_json::from_str::<Vec<Item>>(include_str!("../fixtures/social-items-v2.json"));
        let stored = |item| Outcome::Stored { revision: 1, item: Some(item) };
        let entries = Response::Entries(items.unwrap().into_iter().map(stored).collect());
        let frame =
            rhizome_fixture::check("social-call-v2.cbor", &to_frame(Protocol::V2, &entries));
        assert_eq!(from_frame::<Response>(&frame).unwrap().0, Protocol::V2);
        assert!(decode::<Frame<Response, 1>>(&frame).is_err());
    }
}

//! The messages between a device and its cloud peer: one request and one response per stream.

use rhizome_activity::delivery::Outage;
use rhizome_activity::{Address, Item, Kind};
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Version, decode, encode, kind};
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
struct Frame<T> {
    k: CallKind,
    v: Version<2>,
    body: T,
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
    /// Like `List`, from a device that knows that the followers have moved.
    ListMoved(u64),
    CancelMove,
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

pub(crate) fn to_frame(body: &impl Serialize) -> Vec<u8> {
    encode(&Frame { k: CallKind, v: Version::<2>, body }).expect("a message has a DAG-CBOR form")
}

pub(crate) fn from_frame<T: DeserializeOwned + Serialize>(frame: &[u8]) -> Result<T, ApiError> {
    let decoded = decode::<Frame<T>>(frame).map(|frame| frame.body);
    decoded.map_err(|error| ApiError::from_error(Problem::PEER_VERSION, &error))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Every kind of item, with every field of version 1 set.
    const ITEMS_V1: &str = include_str!("../fixtures/social-items-v1.json");

    /// The same items with every field of version 2 set too.
    const ITEMS_V2: &str = include_str!("../fixtures/social-items-v2.json");

    fn items(fixture: &str) -> Vec<Item> {
        let items: Vec<Item> = serde_json::from_str(fixture).unwrap();
        let expected: serde_json::Value = serde_json::from_str(fixture).unwrap();
        assert_eq!(serde_json::to_value(&items).unwrap(), expected);
        items
    }

    #[test]
    fn a_frame_reads_back_with_every_field_and_a_truncated_one_is_refused() {
        let stored = |item| Outcome::Stored { revision: 1, item: Some(item) };
        let entries = Response::Entries(items(ITEMS_V2).into_iter().map(stored).collect());
        let frame = rhizome_fixture::check("social-call-v2.cbor", &to_frame(&entries));
        assert_eq!(to_frame(&from_frame::<Response>(&frame).unwrap()), frame);
        assert!((0..frame.len()).all(|length| from_frame::<Response>(&frame[..length]).is_err()));
    }

    #[test]
    fn a_frame_of_another_version_is_refused() {
        #[derive(Serialize)]
        struct AnyFrame {
            k: CallKind,
            v: u8,
            body: Request,
        }
        let read = |version: u8| {
            let frame = AnyFrame { k: CallKind, v: version, body: Request::Locate };
            from_frame::<Request>(&encode(&frame).unwrap()).err().map(|error| error.id)
        };
        let refused = Some(Problem::PEER_VERSION.id.to_owned());
        assert_eq!([1, 2, 3].map(read), [refused.clone(), None, refused]);
    }

    /// Sync markers store the hash of this text.
    #[test]
    fn stored_items_of_version_1_keep_their_hash() {
        for (item, line) in items(ITEMS_V1).iter().zip(ITEMS_V1.lines().skip(1)) {
            assert_eq!(serde_json::to_string(item).unwrap(), line.trim_end_matches(','));
        }
    }
}

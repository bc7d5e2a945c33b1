//! The sign-up links and their limits, in one record, so that nodes never spend a use twice.

use crate::invitations::{checked_label, new_code};
use crate::records;
use crate::tenants::check_quota;
use data_encoding::HEXLOWER;
use rhizome_api::signup::CreateSignupRequest;
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock;
use rhizome_records::Records;
use serde::{Deserialize, Serialize};

const KEY: &str = "signups.json";
const LIST: &str = "rhizome admin signup list";
const HOUR_MS: u64 = 3_600_000;

/// With [`PER_HOUR_MAX`], bounds the record that every sign-up rewrites.
const LINKS_MAX: usize = 100;
const PER_HOUR_MAX: u32 = 10_000;
const COUNT_MAX: u32 = 100_000;

#[derive(Default, Deserialize, Serialize)]
struct Stored {
    links: Vec<Link>,
}

#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Link {
    pub(crate) id: String,
    pub(crate) code: String,
    pub(crate) label: Option<String>,
    pub(crate) domain: Option<String>,
    pub(crate) quota_bytes: u64,
    pub(crate) count: u32,
    pub(crate) left: u32,
    pub(crate) per_hour: u32,
    pub(crate) per_address: u32,
    pub(crate) created_ms: u64,
    pub(crate) expires_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) handles: bool,
    /// The uses within an hour of the latest one.
    recent: Vec<Use>,
}

#[derive(Clone, Debug, Deserialize, Serialize)]
pub(super) struct Use {
    pub(super) at_ms: u64,
    pub(super) tenant: String,
    /// A keyed hash of the network address.
    pub(super) source: String,
}

impl Link {
    fn new(request: CreateSignupRequest, now_ms: u64) -> Result<Self, ApiError> {
        check_quota(request.quota_bytes)?;
        let within = |name: &str, value: u32, max: u32| match (1..=max).contains(&value) {
            true => Ok(value),
            false => Err(ApiError::new(Problem::INVALID, format!("{name} must be 1 to {max}"))),
        };
        let count = within("the number of accounts", request.count.unwrap_or(100), COUNT_MAX)?;
        let per_address = request.per_address.unwrap_or(5);
        Ok(Self {
            id: HEXLOWER.encode(&clock::random::<4>()),
            code: new_code(),
            label: checked_label(request.label.as_deref())?,
            domain: request.domain,
            quota_bytes: request.quota_bytes.unwrap_or(100 << 20),
            count,
            left: count,
            per_hour: within("the hourly limit", request.per_hour.unwrap_or(60), PER_HOUR_MAX)?,
            per_address: within("the limit per address", per_address, PER_HOUR_MAX)?,
            created_ms: now_ms,
            expires_ms: request.expires_in_s.map(|seconds| now_ms + u64::from(seconds) * 1000),
            handles: request.handles,
            recent: Vec::new(),
        })
    }

    fn spend(&mut self, new: &Use) -> Result<(), ApiError> {
        // In both directions, so that a clock that was far ahead does not block the link.
        self.recent.retain(|old| old.at_ms.abs_diff(new.at_ms) < HOUR_MS);
        if self.recent.iter().any(|old| old.tenant == new.tenant) {
            return Ok(());
        }
        if self.expires_ms.is_some_and(|end| end <= new.at_ms) {
            return Err(ApiError::new(Problem::SIGNUP_ENDED, "the sign-up link has expired"));
        }
        if self.left == 0 {
            return Err(ApiError::new(Problem::SIGNUP_EXHAUSTED, "the sign-up link is used up"));
        }
        let same_source = self.recent.iter().filter(|old| old.source == new.source);
        throttle(same_source, self.per_address, new.at_ms, "from your network")?;
        throttle(self.recent.iter(), self.per_hour, new.at_ms, "with this link")?;
        self.left -= 1;
        self.recent.push(new.clone());
        Ok(())
    }
}

fn throttle<'a>(
    mut uses: impl DoubleEndedIterator<Item = &'a Use>,
    limit: u32,
    now_ms: u64,
    scope: &str,
) -> Result<(), ApiError> {
    let Some(blocking) = uses.nth_back(limit.saturating_sub(1) as usize) else { return Ok(()) };
    let minutes = (blocking.at_ms + HOUR_MS - now_ms).div_ceil(60_000);
    let message = format!("too many accounts were created {scope}; try again in {minutes} min");
    Err(ApiError::new(Problem::SIGNUP_THROTTLED, message))
}

pub(crate) fn all(records: &dyn Records) -> Result<Vec<Link>, ApiError> {
    Ok(records::read_in::<Stored>(records, KEY)?.unwrap_or_default().links)
}

pub(crate) fn create(
    records: &dyn Records,
    request: CreateSignupRequest,
) -> Result<Link, ApiError> {
    let new = Link::new(request, clock::now_ms())?;
    change(records, |links| {
        if links.len() >= LINKS_MAX {
            let message = format!("a host has at most {LINKS_MAX} sign-up links; revoke one");
            return Err(ApiError::new(Problem::TOO_LARGE, message).hint(LIST));
        }
        links.push(new.clone());
        Ok(new.clone())
    })
}

pub(crate) fn revoke(records: &dyn Records, which: &str) -> Result<Link, ApiError> {
    change(records, |links| {
        let is_meant = |link: &mut Link| link.id == which || link.label.as_deref() == Some(which);
        let mut meant: Vec<Link> = links.extract_if(.., is_meant).collect();
        let message = match meant.len() {
            1 => return Ok(meant.remove(0)),
            0 => format!("no sign-up link matches `{which}`"),
            many => format!("{many} sign-up links match `{which}`; use the id"),
        };
        Err(ApiError::new(Problem::UNKNOWN_NAME, message).hint(LIST))
    })
}

/// A link that was not revoked. It may be expired or used up.
pub(super) fn find(
    records: &dyn Records,
    is_meant: impl Fn(&Link) -> bool,
) -> Result<Link, ApiError> {
    all(records)?.into_iter().find(is_meant).ok_or_else(unknown)
}

/// Spends one use, unless the same tenant did within the hour.
pub(super) fn spend(records: &dyn Records, id: &str, new: &Use) -> Result<(), ApiError> {
    change(records, |links| {
        links.iter_mut().find(|link| link.id == id).ok_or_else(unknown)?.spend(new)
    })
}

fn unknown() -> ApiError {
    ApiError::new(Problem::SIGNUP_ENDED, "the sign-up link is unknown or was revoked")
}

fn change<R>(
    records: &dyn Records,
    edit: impl Fn(&mut Vec<Link>) -> Result<R, ApiError>,
) -> Result<R, ApiError> {
    records::update_in(records, KEY, |stored: Option<Stored>| {
        let mut stored = stored.unwrap_or_default();
        edit(&mut stored.links).map(|result| (stored, result))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_records::FileRecords;

    fn used(at_ms: u64, tenant: u8, source: &str) -> Use {
        Use { at_ms, tenant: tenant.to_string(), source: source.to_owned() }
    }

    #[test]
    fn each_limit_of_a_version_1_link_has_its_own_error() {
        let bytes = include_bytes!("../../fixtures/signups-v1.json");
        let mut link = records::decode::<Stored>(KEY, bytes).unwrap().links.remove(0);
        for (attempt, expected) in [
            (used(60_000, 1, "a"), "ok"),
            (used(60_000, 1, "b"), "ok"),
            (used(60_000, 2, "a"), "from your network; try again in 59 min"),
            (used(60_000, 2, "b"), "ok"),
            (used(HOUR_MS - 1, 3, "c"), "with this link; try again in 1 min"),
            (used(HOUR_MS, 3, "a"), "ok"),
            (used(HOUR_MS, 4, "d"), "used up"),
            (used(2 * HOUR_MS, 4, "d"), "expired"),
        ] {
            let outcome = link.spend(&attempt).map_or_else(|error| error.message, |()| "ok".into());
            assert!(outcome.ends_with(expected), "{attempt:?}: {outcome}");
        }
    }

    #[test]
    fn racing_nodes_spend_the_last_use_once() {
        let dir = tempfile::tempdir().unwrap();
        let records = &FileRecords::open(dir.path());
        let request = CreateSignupRequest { count: Some(1), ..Default::default() };
        let id = &create(records, request).unwrap().id;
        let outcomes: [_; 8] = std::thread::scope(|scope| {
            let start = |n| scope.spawn(move || spend(records, id, &used(0, n as u8, "a")));
            std::array::from_fn(start).map(|node| node.join().unwrap())
        });
        let errors: Vec<_> = outcomes.into_iter().filter_map(|it| Some(it.err()?.id)).collect();
        assert_eq!(errors, [Problem::SIGNUP_EXHAUSTED.id; 7]);
    }
}

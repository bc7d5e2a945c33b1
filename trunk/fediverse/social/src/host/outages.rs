//! Copies each account's failing servers to a record, so that the operator's status loads no log.

use super::Account;
use rhizome_activity::actor_number;
use rhizome_activity::delivery::{Outage, outages};
use rhizome_api::ApiError;
use rhizome_api::social::FailingServer;
use rhizome_home::clock;
use rhizome_host::records;
use rhizome_node::Node;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const PREFIX: &str = "social/failing/";

#[derive(Default, Deserialize, Serialize)]
struct Stored {
    servers: Vec<Outage>,
}

/// The form of an outage in the API.
#[must_use]
pub fn failing_server(outage: Outage) -> FailingServer {
    let Outage { server, reason, since_ms, waiting, retry_ms, is_gone, .. } = outage;
    FailingServer { server, reason, since_ms, waiting, retry_ms, gone: is_gone }
}

/// Writes the record unless the head has its digest, and returns the digest: 0 without a record.
pub(super) fn publish(account: &Account) -> Result<u64, ApiError> {
    let (node, log) = (&account.node, &account.loaded.log);
    let servers = outages(&log.cached(), clock::now_ms());
    let text = serde_json::to_string(&servers).expect("an outage has a JSON form");
    let digest = if servers.is_empty() { 0 } else { actor_number(&text) };
    if digest != log.outages_digest() {
        if servers.is_empty() {
            delete(node, &account.id)?;
        } else {
            let replace = |_: Option<Stored>| Ok((Stored { servers: servers.clone() }, ()));
            records::update(node, &format!("{PREFIX}{}", account.id), replace)?;
        }
    }
    Ok(digest)
}

/// The failing servers, by account id.
pub(super) fn all(node: &Node) -> Result<BTreeMap<String, Vec<FailingServer>>, ApiError> {
    let read = |key: &String| {
        let Stored { servers } = records::read(node, key)?.unwrap_or_default();
        let recent = servers.into_iter().filter(|outage| outage.is_recent(clock::now_ms()));
        Ok((key[PREFIX.len()..].to_owned(), recent.map(failing_server).collect()))
    };
    records::list(node, PREFIX)?.iter().map(read).collect()
}

pub(super) fn delete(node: &Node, id: &str) -> Result<(), ApiError> {
    records::delete(node, &format!("{PREFIX}{id}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_of_version_1_is_read() {
        let fixture = include_bytes!("../../fixtures/social-failing-v1.json");
        let Stored { servers } = serde_json::from_slice(fixture).unwrap();
        let shown = failing_server(servers[0].clone());
        assert_eq!((shown.server.as_str(), shown.waiting), ("down.mock.test", 1));
    }
}

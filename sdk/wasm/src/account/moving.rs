//! Moves an account, or one of its spaces, to another host.
//!
//! Ordinary sync brings the new host the history. A browser does not store the attachments, so it
//! relays them from the old host, at the pace of the new host's requests. Every step starts from
//! what the hosts say they hold, so an interrupted move resumes without stored state.

use super::device_id;
use crate::attachments::unreadable;
use crate::browser::Browser;
use crate::links::Links;
use crate::replica::{Clock, Replica};
use crate::spaces::{Outcome, text};
use rhizome_api::ApiError;
use rhizome_block::{Cid, Gather};
use rhizome_channel::HOSTS_STREAM;
use rhizome_handlers::space::{Membership, Spaces};
use rhizome_identity::DeviceId;
use rhizome_replica::{Command, Manifest, Message, PinPurpose, RevokeReason, WANT_MAX};
use rhizome_space::{Person, hosts};
use serde_json::{Value as Json, json};
use std::collections::BTreeSet;

/// How many sets are in flight. The new host requests up to 8 MiB of each at once.
const SETS_AT_ONCE: usize = 4;

/// Passes block sets from one host to another.
pub(super) struct Relay {
    old: DeviceId,
    new: DeviceId,
    /// The sets to copy, as of the last step.
    queue: Vec<Cid>,
    /// The sets whose manifest was requested or offered.
    open: Vec<Cid>,
    /// The old host's checkpoints. The replica uploads those that its own journal needs.
    checkpoints: Vec<Cid>,
    /// The blocks that the new host waits for.
    wanted: Vec<Cid>,
    /// The address record that was sent to the old host.
    record: Vec<u8>,
    /// Grows while blocks move.
    activity: u64,
}

impl Relay {
    fn new(old: DeviceId, new: DeviceId) -> Self {
        let (queue, open, checkpoints, wanted, record, activity) = Default::default();
        Self { old, new, queue, open, checkpoints, wanted, record, activity }
    }

    pub(super) fn observe(&mut self, links: &mut Links, from: DeviceId, message: &Message) {
        let (is_old, is_new) = (from == self.old, from == self.new);
        match message {
            // Requests and offers end with their session.
            Message::Hello(_) if is_old || is_new => {
                self.open.clear();
                self.record.clear();
                self.request(links, if is_old { &self.wanted } else { &[] });
            }
            Message::WantBlocks { cids } if is_new => {
                self.wanted.retain(|cid| !cids.contains(cid));
                self.wanted.extend_from_slice(cids);
                self.activity += 1;
                self.request(links, cids);
            }
            Message::Blocks { blocks } if is_old => {
                let mut wanted = blocks.clone();
                wanted.retain(|(cid, _)| self.wanted.contains(cid));
                self.wanted.retain(|cid| !wanted.iter().any(|block| block.0 == *cid));
                if !wanted.is_empty() {
                    self.activity += 1;
                    links.say(&self.new, &Message::Blocks { blocks: wanted });
                }
                for (cid, bytes) in blocks {
                    self.offer(links, cid, bytes);
                }
            }
            Message::Kept { pins } if is_new => {
                self.open.retain(|set| !pins.contains(set));
                self.refill(links);
            }
            _ => {}
        }
    }

    /// Offers a block from the old host, if it is the manifest of an open attachment.
    fn offer(&mut self, links: &mut Links, cid: &Cid, bytes: &[u8]) {
        if !self.open.contains(cid) {
            return;
        }
        if Manifest::read(bytes).is_ok_and(|it| it.purpose == PinPurpose::Snapshot) {
            self.open.retain(|set| set != cid);
            self.checkpoints.push(*cid);
        } else {
            links.say(&self.new, &Message::Offer { manifest: bytes.to_vec().into() });
        }
    }

    fn refill(&mut self, links: &mut Links) {
        while self.open.len() < SETS_AT_ONCE
            && let Some(set) = self.queue.pop()
        {
            if !self.open.contains(&set) {
                self.open.push(set);
                self.request(links, &[set]);
            }
        }
    }

    fn request(&self, links: &mut Links, cids: &[Cid]) {
        for cids in cids.chunks(WANT_MAX) {
            links.say(&self.old, &Message::WantBlocks { cids: cids.to_vec() });
        }
    }
}

impl Replica {
    /// Advances the copy from the host `old` to `new`, and reports what is `left`. With `finish`,
    /// it also moves the vote and removes `old` once nothing is left, and then reports `isDone`.
    pub(super) fn advance_move(&mut self, clock: &mut Clock<'_>, arguments: &Json) -> Outcome {
        let (old, new) = (device_id(&arguments["old"])?, device_id(&arguments["new"])?);
        let (replica, control) = (self.engine.replica(), self.engine.replica().control());
        let is_synced = replica.is_current() && control.head() == control.committed_head();
        if !self.members().is_live(&old) {
            return Ok(json!({ "isDone": is_synced, "isConnected": replica.is_peer_ready(&new) }));
        }
        if self.account.relay.as_ref().is_none_or(|it| (it.old, it.new) != (old, new)) {
            self.account.relay = Some(Relay::new(old, new));
            // The new host repeats its unanswered requests only in a new session.
            if let Some(link) = self.links.to(&new) {
                self.disconnect(clock, link)?;
            }
        }
        let Some(left) = self.copy_to(old, new)? else { return Ok(json!({})) };
        if left == 0 && is_synced && arguments["finish"] == true {
            self.retire_host(clock, old, arguments)?;
        }
        let (reports, relay) = (&self.account.hosts, self.account.relay.as_ref());
        Ok(json!({
            "isConnected": true,
            "left": left,
            "activity": relay.map(|it| it.activity),
            "isFull": reports.full.contains(&new),
            "isAnnounced": relay.is_some_and(|it| reports.records.contains(&it.record)),
        }))
    }

    /// Starts what is due, and returns how many events, order entries and sets the new host lacks.
    /// `None` unless both hosts are connected.
    fn copy_to(&mut self, old: DeviceId, new: DeviceId) -> Result<Option<u64>, ApiError> {
        let start = self.look(rhizome_replica::Replica::standing).map_err(unreadable)?;
        let own = self.own_checkpoint()?.map(|(cid, _)| cid);
        let (replica, status) = (self.engine.replica(), self.engine.replica().status());
        let addresses = self.links.advertised(&new).to_vec();
        let (Some(relay), Some(peer)) = (&mut self.account.relay, status.ready_peer(&new)) else {
            return Ok(None);
        };
        if !replica.is_peer_ready(&old) || addresses.is_empty() {
            return Ok(None);
        }
        let record = hosts::seal(replica.keys(), &[(new.to_string(), addresses)].gather());
        if let Some(record) = record.filter(|record| record.bytes != relay.record) {
            self.links.send_frame(&old, HOSTS_STREAM, &record.bytes);
            relay.record = record.bytes;
        }
        let held: BTreeSet<Cid> = replica.sets_of(&new).gather();
        let is_missing = |set: &Cid| !held.contains(set) && !replica.is_released(set);
        let missing = replica.sets_of(&old).filter(is_missing);
        relay.queue = missing.filter(|set| !relay.checkpoints.contains(set)).collect();
        relay.open.retain(is_missing);
        let checkpoints = start.and_then(|base| base.manifest).into_iter().chain(own);
        let sets = relay.queue.len() + checkpoints.filter(is_missing).count();
        relay.refill(&mut self.links);
        // A sole voter acknowledges events, but not the order.
        let is_voter = replica.control().committed_state().voters() == [new];
        let entries = if is_voter { 0 } else { status.applied.i.saturating_sub(peer.order_at) };
        Ok(Some(
            sets as u64 + entries + peer.lacking + u64::from(status.left_behind.contains(&new)),
        ))
    }

    /// Takes the vote from a host, or else removes it. Removing a voter would need a reform.
    fn retire_host(
        &mut self,
        clock: &mut Clock<'_>,
        device: DeviceId,
        arguments: &Json,
    ) -> Result<(), ApiError> {
        if self.members().voters().contains(&device) {
            let relayed = self.engine.replica().relayed().into_keys();
            let present = relayed.chain(self.links.peers()).gather();
            let (full, unheard, policy) = ([device].gather(), BTreeSet::new(), Default::default());
            self.run_command(clock, Command::PlanVoters { present, full, unheard, policy })
        } else if self.members().is_space() {
            self.run_command(clock, Command::Revoke { device, reason: RevokeReason::Retired })
        } else {
            self.retire_by_kit(clock, device, &self.own_kit(arguments)?)
        }
    }
}

/// Has the account's host `new` accept the space `id`. Returns both hosts' keys in the space, or
/// null if the account's host `old` does not host it for this account.
pub(super) async fn enroll_space(browser: &Browser, arguments: &Json) -> Outcome {
    let membership = membership(browser, arguments)?;
    if !membership.entry()?.sponsor {
        return Ok(Json::Null);
    }
    let (platform, space) = (membership.platform(), &*membership.when_opened().await?);
    let provider = platform.addresses(browser, device_id(&arguments["old"])?).await?;
    let own = space.look(|it, _| Person::of(it.control().state(), it.keys().signing())).await?;
    // A host has a different key in each space, so it is recognized by its address.
    for old in own.map(|it| it.hosts).unwrap_or_default() {
        if platform.addresses(space, old).await?.iter().any(|at| provider.contains(at)) {
            let mut person = membership.sponsoring_person().await?;
            person.hosts = vec![device_id(&arguments["new"])?];
            let _turn = membership.slot().turn().await;
            let (new, addresses) = membership.enroll_host(&person, space).await?;
            if new != old {
                platform.dial(space, [(new, addresses)].gather()).await?;
                return Ok(json!({ "old": old.to_string(), "new": new.to_string() }));
            }
        }
    }
    Ok(Json::Null)
}

/// Makes the host `new` the voter of the space `id`.
pub(super) async fn hand_over_space(browser: &Browser, arguments: &Json) -> Outcome {
    let (membership, new) = (membership(browser, arguments)?, device_id(&arguments["new"])?);
    let (space, _turn) = (&*membership.opened().await?, membership.slot().turn().await);
    let addresses = membership.platform().addresses(space, new).await?;
    membership.make_voter(space, new, &addresses).await.map(|()| Json::Null)
}

/// Returns the handle at the host `new`. With `force`, a handle that cannot move is given up.
pub(super) async fn move_handle(browser: &Browser, arguments: &Json) -> Outcome {
    let hosts = (device_id(&arguments["old"])?, device_id(&arguments["new"])?);
    let force = arguments["force"] == true;
    rhizome_handlers::contacts::move_handle(browser.spaces()?, hosts, force).await.map(Json::from)
}

fn membership(browser: &Browser, arguments: &Json) -> Result<Membership, ApiError> {
    Spaces::new(browser.spaces()?, None).usable(text(&arguments["id"])?)
}

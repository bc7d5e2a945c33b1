//! Two orders: how replicas that were told different ones find that out, and prove it.
//!
//! What a peer says of where it stands proves nothing: it may lie, and so may entries that it shows
//! with somebody's certificate. A proof is two chains of entries that each end at a certificate and
//! differ at one place. To get one, a replica that is shown what does not fit its own order names
//! an earlier place of its own, half as far from the start. Whoever has the same there sends what
//! follows; whoever has another goes back as well. At the start all agree.

use crate::checkpoints::prune::certificate_at;
use crate::logs::read::pack_order;
use crate::{Access, Effect, Forks, Io, Membership, Message, Order, Peers, Result, rows};
use rhizome_block::Gather;
use rhizome_cluster::{Ack, AckKind, Certificate, Chain, Entry};
use rhizome_identity::DeviceId;
use rhizome_log::ChainPosition;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Most lies that the person is told of: one is enough to act upon.
pub(crate) const DISPUTED_MAX: usize = 64;

/// A stretch of an order and the certificate it leads to.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct Story {
    /// The place before the first entry.
    pub after: ChainPosition,
    /// The entries.
    pub entries: Vec<Entry>,
    /// Covers the last of them, or `after` where there are none.
    pub certificate: Certificate,
}

/// Two stories that cannot both be true, to be checked by whoever reads them.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct Proof {
    /// What this replica holds.
    pub ours: Story,
    /// What it was shown.
    pub theirs: Story,
}

impl Story {
    /// The positions of this branch, if it leads to its certificate.
    fn places(&self) -> Option<BTreeMap<u64, ChainPosition>> {
        let mut chain = Chain::from(self.after);
        let mut places: BTreeMap<_, _> = [(self.after.i, self.after)].gather();
        for entry in &self.entries {
            let seen = chain.extend(entry.clone()).ok()?.seen;
            places.insert(seen.i, seen);
        }
        (chain.end() == self.certificate.seen).then_some(places)
    }

    /// The devices that signed its end.
    fn signers(&self) -> BTreeSet<DeviceId> {
        let seen = self.certificate.seen;
        let signed = |(device, sig): &(DeviceId, rhizome_identity::Signature)| {
            let (k, v) = (AckKind, rhizome_block::Version);
            let ack = Ack { k, v, device: *device, seen, sig: *sig };
            ack.verify().is_ok().then_some(*device)
        };
        self.certificate.acks.iter().filter_map(signed).gather()
    }
}

impl Proof {
    /// The first place at which the stories differ.
    #[must_use]
    pub fn differ_at(&self) -> Option<(ChainPosition, ChainPosition)> {
        let (ours, theirs) = (self.ours.places()?, self.theirs.places()?);
        let both = ours.into_iter().filter_map(|(i, ours)| Some((ours, *theirs.get(&i)?)));
        both.into_iter().find(|(ours, theirs)| ours != theirs)
    }

    /// Who signed both, and so lied.
    #[must_use]
    pub fn liars(&self) -> BTreeSet<DeviceId> {
        if self.differ_at().is_none() {
            return BTreeSet::new();
        }
        self.ours.signers().intersection(&self.theirs.signers()).copied().gather()
    }
}

impl Forks {
    pub(crate) fn dispute_count(&self) -> usize {
        self.disputed.len()
    }

    /// Whether to raise an alarm for this hash, which happens once.
    pub(crate) fn note_dispute(&mut self, what: [u8; 32]) -> bool {
        self.disputed.len() < DISPUTED_MAX && self.disputed.insert(what)
    }

    /// Whether two orders were proven here, and no reform has chosen between them since.
    pub(crate) fn has_two_orders(&self, members: &Membership) -> bool {
        self.forked_generation
            .is_some_and(|forked| members.reform_bases().keys().all(|g| *g <= forked))
    }

    /// Notes that two orders diverge in `generation`.
    pub(crate) fn note_equivocation(
        &mut self,
        members: &Membership,
        order: &Order,
        access: &mut Access,
        from: DeviceId,
        proof: &Proof,
        generation: u64,
    ) {
        self.note_restored_backup(members, order, from, proof);
        let forked = generation.max(self.forked_generation.unwrap_or(0));
        self.forked_generation = Some(forked);
        // After a restart, a device could otherwise prune before a peer shows the proof again.
        rows::put(access, rows::two_orders_key(), &(forked, order.end()));
    }
}

/// Sends the position at `i`, for a peer on another order to compare with its own.
pub(crate) fn request_order_from(
    members: &Membership,
    order: &Order,
    peers: &Peers,
    io: &mut Io,
    device: DeviceId,
    i: u64,
) -> Result<()> {
    let seen = match order.position_at(members, io.access, i)? {
        Some(seen) => Some(seen),
        None => order.position_at(members, io.access, 0)?,
    };
    let said = seen.filter(|_| peers.is_connected(&device));
    io.effects.extend(said.map(|seen| Effect::Send(device, Message::OrderAt { seen })));
    Ok(())
}

pub(crate) fn conflicting_branches(
    members: &Membership,
    order: &Order,
    access: &Access,
    entries: &[Entry],
    certificate: &Certificate,
) -> Result<Option<Proof>> {
    let before = entries.first().map(|entry| entry.i.saturating_sub(1));
    let linked = match before {
        Some(before) => order.position_at(members, access, before)?,
        None => None,
    };
    let mut theirs = Story {
        after: linked.unwrap_or(certificate.seen),
        entries: entries.to_vec(),
        certificate: certificate.clone(),
    };
    if theirs.places().is_none() {
        // Their start is uncertain, but their end is certified.
        (theirs.after, theirs.entries) = (certificate.seen, Vec::new());
    }
    let from = match theirs.entries.is_empty() {
        true => certificate.seen.i.saturating_sub(1),
        false => theirs.after.i,
    };
    Ok(certified_branch_from(members, order, access, from)?.map(|ours| Proof { ours, theirs }))
}

/// The local entries after index `from`, or after the checkpoint that replaces it.
fn certified_branch_from(
    members: &Membership,
    order: &Order,
    access: &Access,
    from: u64,
) -> Result<Option<Story>> {
    let from = from.max(order.first_position() - 1);
    let Some(after) = order.position_at(members, access, from)? else { return Ok(None) };
    let Some((packed, certificate)) = pack_order(access, from)? else {
        let certificate = certificate_at(access, from)?;
        return Ok(certificate.map(|certificate| Story {
            after,
            entries: Vec::new(),
            certificate,
        }));
    };
    let read = packed.iter().map(|bytes| Entry::read(bytes).ok()).collect::<Option<Vec<_>>>();
    Ok(read.map(|entries| Story { after, entries, certificate }))
}

//! Connections to other devices of the identity: the host carries messages, here they are opened,
//! understood and answered.

use crate::replica::{Clock, Replica};
use rhizome_api::ApiError;
use rhizome_block::decode;
use rhizome_channel::{
    ADDRESS_STREAM, Addresses, Answered, Called, Channel, Dialling, HOSTS_STREAM, PRESENCE_STREAM,
    REACH_STREAM, SESSION_STREAM, is_websocket, server_name,
};
use rhizome_engine::Work;
use rhizome_identity::{ControlState, DeviceId, OtherProtocol};
use rhizome_replica::{Effect, Input, Message};
use rhizome_signup::relay::RELAY_STREAM;
use rhizome_space::Presence;
use std::collections::{BTreeMap, VecDeque};

/// Names a connection.
pub type LinkId = u32;

/// Most addresses that one device may tell.
const ADDRESSES_MAX: usize = 64;

/// What the host must do with a connection, in this order.
#[derive(Debug, Eq, PartialEq)]
pub enum Outgoing {
    /// Send this.
    Say(LinkId, Vec<u8>),
    /// End it.
    Close(LinkId),
}

enum Stage {
    /// This side dialled, and hopes for that device.
    Dialling(Box<Dialling>, DeviceId),
    /// The other side dialled, and says first what it wants.
    Called,
    Answered(Box<Answered>),
    Open(Box<Channel>),
}

/// All of them.
#[derive(Default)]
pub struct Links {
    last: LinkId,
    stages: BTreeMap<LinkId, Stage>,
    outgoing: VecDeque<Outgoing>,
    /// Where devices said that they are reached, since the host asked.
    addresses: Vec<(String, String)>,
    /// Each peer's own addresses, including QUIC ones, for invite links.
    advertised: BTreeMap<DeviceId, Vec<String>>,
    /// How much of the presence table each peer's current connection has carried.
    presence_cursors: BTreeMap<DeviceId, u64>,
    /// The devices that refused the last connection for its protocol.
    refusals: BTreeMap<DeviceId, OtherProtocol>,
    /// The outdated devices that each peer last reported.
    reported: BTreeMap<DeviceId, Vec<DeviceId>>,
    /// An [`Addresses`] frame for each new connection. Only the dev server's replicas have one.
    pub(crate) advertisement: Option<Vec<u8>>,
}

impl Links {
    fn begin(&mut self, stage: Stage) -> LinkId {
        self.last = self.last.wrapping_add(1);
        self.stages.insert(self.last, stage);
        self.last
    }

    /// The established connection to a device.
    pub fn to(&self, device: &DeviceId) -> Option<LinkId> {
        let is_it = |stage: &Stage| matches!(stage, Stage::Open(one) if one.peer() == *device);
        self.stages.iter().find(|(_, stage)| is_it(stage)).map(|(link, _)| *link)
    }

    fn close(&mut self, link: LinkId) {
        self.outgoing.push_back(Outgoing::Close(link));
        self.stages.remove(&link);
    }

    /// Ends all connections: whoever is there has to say hello again.
    pub fn close_all(&mut self) {
        let links: Vec<LinkId> = self.stages.keys().copied().collect();
        links.into_iter().for_each(|link| self.close(link));
    }

    /// Says what the replica wants said.
    pub fn perform(&mut self, effects: &[Effect]) {
        for effect in effects {
            match effect {
                Effect::Send(device, message) => self.say(device, message),
                Effect::Close(device, _) => {
                    if let Some(link) = self.to(device) {
                        self.close(link);
                    }
                }
                _ => {}
            }
        }
    }

    /// The devices with an established connection.
    pub fn peers(&self) -> Vec<DeviceId> {
        let peer = |stage: &Stage| if let Stage::Open(it) = stage { Some(it.peer()) } else { None };
        self.stages.values().filter_map(peer).collect()
    }

    /// The addresses that a peer has advertised since the replica was opened.
    pub fn advertised(&self, device: &DeviceId) -> &[String] {
        self.advertised.get(device).map_or(&[], Vec::as_slice)
    }

    /// How the protocol of a device differs, by its own refusal or a connected peer's report.
    pub fn other_protocol(&self, device: &DeviceId) -> Option<OtherProtocol> {
        let mut reports = self.reported.iter().filter(|(peer, _)| self.to(peer).is_some());
        let is_reported = reports.any(|(_, outdated)| outdated.contains(device));
        self.refusals.get(device).copied().or(is_reported.then_some(OtherProtocol::Older))
    }

    /// Sends each live peer the presence values that it lacks.
    pub fn send_presence(&mut self, presence: &Presence, state: &ControlState, now_ms: u64) {
        for (link, stage) in &mut self.stages {
            if let Stage::Open(channel) = stage
                && state.is_live(&channel.peer())
            {
                let cursor = self.presence_cursors.entry(channel.peer()).or_default();
                for frame in presence.frames_for(&channel.peer(), cursor, now_ms) {
                    let packets = channel.seal(PRESENCE_STREAM, &frame).unwrap_or_default();
                    self.outgoing.extend(packets.into_iter().map(|it| Outgoing::Say(*link, it)));
                }
            }
        }
    }

    /// Sends a message to a device, if it is connected.
    pub fn say(&mut self, device: &DeviceId, message: &Message) {
        // One that is too long is never made; without it the other side only asks again.
        let Ok(frame) = message.to_bytes() else { return };
        let is_reach = matches!(message, Message::Reach { .. });
        let stream = if is_reach { REACH_STREAM } else { SESSION_STREAM };
        self.send_frame(device, stream, &frame);
    }

    /// Has JavaScript store and dial an address of a device.
    pub fn add_address(&mut self, device: &str, address: &str) {
        self.addresses.push((device.to_owned(), address.to_owned()));
    }

    /// Sends a frame to a device, if it is connected.
    pub fn send_frame(&mut self, device: &DeviceId, stream: u8, frame: &[u8]) {
        let Some(link) = self.to(device) else { return };
        let Some(Stage::Open(channel)) = self.stages.get_mut(&link) else { return };
        let Ok(sealed) = channel.seal(stream, frame) else { return };
        self.outgoing.extend(sealed.into_iter().map(|bytes| Outgoing::Say(link, bytes)));
    }
}

impl Replica {
    /// Begins a connection, which the host has just opened, to a device of the identity. Another
    /// one may answer there, as after a restore: the replica tells whether that belongs.
    pub fn dial(&mut self, clock: &mut Clock<'_>, device: DeviceId) -> LinkId {
        let name = server_name(&self.identity());
        let (dialling, call) = Dialling::begin(&name, None, &clock().entropy);
        let link = self.links.begin(Stage::Dialling(Box::new(dialling), device));
        self.links.outgoing.push_back(Outgoing::Say(link, call));
        link
    }

    /// Another device has opened a connection to this one.
    pub fn called(&mut self) -> LinkId {
        self.links.begin(Stage::Called)
    }

    /// Takes a message of a connection. One that does not belong there ends it.
    pub fn hear(
        &mut self,
        clock: &mut Clock<'_>,
        link: LinkId,
        bytes: &[u8],
    ) -> Result<(), ApiError> {
        match self.links.stages.remove(&link) {
            Some(Stage::Dialling(dialling, device)) => {
                // A second connection to whoever answers in its place would end the first.
                let is_wanted = |(channel, _): &(Channel, _)| {
                    channel.peer() == device || self.links.to(&channel.peer()).is_none()
                };
                match dialling.finish(bytes, &self.signing()).ok().filter(is_wanted) {
                    Some((channel, last)) => {
                        self.links.outgoing.push_back(Outgoing::Say(link, last));
                        self.opened(clock, link, channel)
                    }
                    None => {
                        self.links.close(link);
                        Ok(())
                    }
                }
            }
            Some(Stage::Called) => {
                let called = Called::hear(bytes, &clock().entropy).ok();
                match called.filter(|one| one.name() == server_name(&self.identity())) {
                    Some(called) => {
                        let (answered, answer) = called.answer(&self.signing());
                        self.links.stages.insert(link, Stage::Answered(Box::new(answered)));
                        self.links.outgoing.push_back(Outgoing::Say(link, answer));
                    }
                    None => self.links.close(link),
                }
                Ok(())
            }
            Some(Stage::Answered(answered)) => match answered.finish(bytes) {
                Ok(channel) => self.opened(clock, link, channel),
                Err(_) => {
                    self.links.close(link);
                    Ok(())
                }
            },
            Some(Stage::Open(channel)) => {
                let received = self.receive(clock, link, channel, bytes);
                received.and(self.advance_first_sync(clock))
            }
            None => Ok(()),
        }
    }

    /// Handles a packet of an established channel.
    fn receive(
        &mut self,
        clock: &mut Clock<'_>,
        link: LinkId,
        mut channel: Box<Channel>,
        bytes: &[u8],
    ) -> Result<(), ApiError> {
        let (device, opened) = (channel.peer(), channel.open(bytes));
        self.links.stages.insert(link, Stage::Open(channel));
        self.links.refusals.remove(&device);
        self.transfers.note_packet(bytes.len());
        let message = match opened {
            Ok(None) => return Ok(()),
            Ok(Some((SESSION_STREAM | REACH_STREAM, frame))) => Message::from_bytes(&frame).ok(),
            Ok(Some((ADDRESS_STREAM, frame))) => {
                self.hear_addresses(&device, &frame);
                return Ok(());
            }
            Ok(Some((PRESENCE_STREAM, frame))) => {
                self.receive_presence(clock().now_ms, device, &frame);
                return Ok(());
            }
            Ok(Some((HOSTS_STREAM, frame))) => {
                self.receive_hosts(&frame);
                return Ok(());
            }
            Ok(Some((RELAY_STREAM, frame))) => {
                self.receive_relayed(clock, device, &frame);
                return Ok(());
            }
            Ok(Some(_)) => return Ok(()),
            Err(_) => None,
        };
        match message {
            Some(message) if !self.first_sync.admits(link, &message) => Ok(()),
            Some(message) => {
                self.observe(device, &message);
                self.transfers.receive(&message);
                let is_control = matches!(message, Message::Control { .. });
                let Some(message) = self.serve_from_store(device, message) else { return Ok(()) };
                let may_acknowledge = matches!(message, Message::Hello(_) | Message::Kept { .. });
                let pending = may_acknowledge.then(|| self.pending_attachments().ok());
                self.work(clock, Work::Input(Input::PeerSaid(device, message)))?;
                if is_control {
                    self.dial_recorded_hosts();
                }
                // Only the index records acknowledgements, so it must be saved again.
                if pending.is_some_and(|before| before != self.pending_attachments().ok()) {
                    self.saved.lacks_fields = true;
                }
                Ok(())
            }
            None => self.disconnect(clock, link),
        }
    }

    /// Closes a connection from this side.
    pub(crate) fn disconnect(
        &mut self,
        clock: &mut Clock<'_>,
        link: LinkId,
    ) -> Result<(), ApiError> {
        self.links.outgoing.push_back(Outgoing::Close(link));
        self.hang_up(clock, link)
    }

    /// What a device says is only ever dialled, and whoever answers there must prove its key.
    fn hear_addresses(&mut self, device: &DeviceId, frame: &[u8]) {
        let state = self.engine().replica().control().state();
        let is_live = |other: &String| {
            other.parse().is_ok_and(|id| state.is_live(&id) && id != self.device())
        };
        let told = decode::<Addresses>(frame).ok().filter(|_| state.is_live(device));
        let Some(told) = told else { return };
        let advertised = told.addresses.iter().take(ADDRESSES_MAX).cloned().collect();
        let is_trusted = !state.is_space() || state.is_custodian(device);
        let others = told.others.into_iter().filter(|(other, _)| is_trusted && is_live(other));
        let all = std::iter::once((device.to_string(), told.addresses)).chain(others);
        let each = all.flat_map(|(of, all)| all.into_iter().map(move |at| (of.clone(), at)));
        self.links.addresses =
            each.filter(|(_, at)| is_websocket(at)).take(ADDRESSES_MAX).collect();
        self.links.reported.insert(*device, told.outdated);
        self.links.advertised.insert(*device, advertised);
        self.note_quota(*device, told.full);
        self.spaces.invalidate();
    }

    /// Notes that a device closed a connection because it speaks the protocol of this `number`.
    pub fn refused_by(&mut self, device: DeviceId, number: u32) {
        self.links.refusals.extend(OtherProtocol::of(number).map(|protocol| (device, protocol)));
    }

    /// The live devices that cannot sync with this one, because they speak this other protocol.
    pub(crate) fn peers_with(&self, protocol: OtherProtocol) -> Vec<DeviceId> {
        let replica = self.engine().replica();
        let live = replica.control().state().devices().filter(|(_, it)| it.is_live());
        let differs = |id: &DeviceId| self.links.other_protocol(id) == Some(protocol);
        let is_apart = |id: &DeviceId| {
            *id != self.device()
                && !replica.is_peer_ready(id)
                && !replica.relayed().contains_key(id)
        };
        live.map(|(id, _)| id).filter(differs).filter(is_apart).collect()
    }

    /// Pairs of a device and where a WebSocket reaches it, that others told since this was asked.
    pub fn addresses(&mut self) -> Vec<(String, String)> {
        std::mem::take(&mut self.links.addresses)
    }

    /// Both sides know each other.
    fn opened(
        &mut self,
        clock: &mut Clock<'_>,
        link: LinkId,
        mut channel: Channel,
    ) -> Result<(), ApiError> {
        let device = channel.peer();
        if let Some(older) = self.links.to(&device) {
            self.links.close(older);
            self.work(clock, Work::Input(Input::PeerDown(device)))?;
        }
        if let Some(frame) = &self.links.advertisement {
            for packet in channel.seal(ADDRESS_STREAM, frame).unwrap_or_default() {
                self.links.outgoing.push_back(Outgoing::Say(link, packet));
            }
        }
        self.links.stages.insert(link, Stage::Open(Box::new(channel)));
        self.links.presence_cursors.remove(&device);
        self.spaces.invalidate_presence();
        self.work(clock, Work::Input(Input::PeerUp(device))).map(drop)
    }

    /// A connection has ended.
    pub fn hang_up(&mut self, clock: &mut Clock<'_>, link: LinkId) -> Result<(), ApiError> {
        match self.links.stages.remove(&link) {
            Some(Stage::Open(channel)) => {
                self.work(clock, Work::Input(Input::PeerDown(channel.peer()))).map(drop)
            }
            _ => Ok(()),
        }
    }

    /// What the host has to do next, once everything before it is durable.
    pub fn outgoing(&mut self) -> Option<Outgoing> {
        self.links.outgoing.pop_front()
    }
}

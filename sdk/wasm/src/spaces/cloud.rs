//! The dev server's cloud peer (`sdk/js/src/dev/cloud.js`): replicas that cannot decrypt, and the
//! host's side of the space conversation. It has one device key per person, and no quotas.

mod accounts;

use super::{Outcome, hex, invalid, text, unhex};
use crate::replica::{Clock, Replica};
use rhizome_api::ApiError;
use rhizome_block::Gather;
use rhizome_channel::{Addresses, Answered, Called, Channel, SPACE_STREAM};
use rhizome_identity::{Acceptance, DeviceId, DeviceKeys, DeviceKind, Genesis, SpaceRule};
use rhizome_signup::{ACCOUNT_PREFIX, ACCOUNT_STREAM};
use rhizome_space::{Request, Response};
use serde_json::{Value as Json, json};

/// The sealing secret of a cloud peer, to which nothing is ever wrapped.
pub(crate) const NO_SEALING_SECRET: [u8; 32] = [0; 32];

const UNSUPPORTED: &str = "the dev server does not support this";

/// An incoming space or account conversation.
pub(super) enum Conversation {
    Handshake(Box<Answered>),
    Open(Box<Channel>),
}

impl Replica {
    /// Runs the operation `cloud.VERB`.
    pub(super) fn cloud_step(
        &mut self,
        clock: &mut Clock<'_>,
        verb: &str,
        arguments: &Json,
    ) -> Outcome {
        match verb {
            "id" => Ok(self.identity().to_string().into()),
            "root" => Ok(hex(&self.genesis.root().0)),
            "transportKey" => Ok(accounts::transport_keys().device_id().to_string().into()),
            "enroll" => self.enroll_cloud_peer(clock),
            "advertise" => {
                let (device, address) = (text(&arguments["device"])?, text(&arguments["address"])?);
                let (mut message, addresses) = (Addresses::default(), vec![address.to_owned()]);
                match device == self.device().to_string() {
                    true => message.addresses = addresses,
                    false => message.others = [(device.to_owned(), addresses)].gather(),
                }
                self.links.advertisement = rhizome_block::encode(&message).ok();
                Ok(Json::Null)
            }
            "dialledName" => {
                let called = Called::hear(&unhex(&arguments["packet"])?, &clock().entropy);
                Ok(called.map_err(|_| invalid())?.name().into())
            }
            "receive" => self.converse(clock, arguments),
            _ => Err(invalid()),
        }
    }

    /// Adds a cloud peer to this identity, and returns what it must store.
    fn enroll_cloud_peer(&mut self, clock: &mut Clock<'_>) -> Outcome {
        let keys = cloud_keys(clock().entropy);
        let joined = self.enroll(clock, keys, DeviceKind::CloudPeer, "cloud")?;
        let mut files = log_json(&joined.founded.genesis, &joined.records);
        files["keys"] = hex(&joined.founded.keys);
        Ok(files)
    }

    /// Takes a `packet` of the conversation `socket`; a call without one ends it. Returns the
    /// `packets` to send, after JavaScript has stored the identity `host` or deleted `release`.
    fn converse(&mut self, clock: &mut Clock<'_>, arguments: &Json) -> Outcome {
        let socket = arguments["socket"].as_u64().ok_or_else(invalid)?;
        let all = &mut self.spaces.conversations;
        let known = all.iter().position(|it| it.0 == socket).map(|at| all.swap_remove(at).1);
        let Ok(packet) = unhex(&arguments["packet"]) else { return Ok(Json::Null) };
        let (mut result, mut packets) = (Json::Null, Vec::new());
        let next = match known {
            None => {
                let called = Called::hear(&packet, &clock().entropy).map_err(|_| invalid())?;
                let keys = match called.name().starts_with(ACCOUNT_PREFIX) {
                    true => accounts::transport_keys().signing.clone(),
                    false => self.signing(),
                };
                let (answered, reply) = called.answer(&keys);
                packets.push(reply);
                Conversation::Handshake(Box::new(answered))
            }
            Some(Conversation::Handshake(answered)) => {
                Conversation::Open(Box::new(answered.finish(&packet).map_err(|_| invalid())?))
            }
            Some(Conversation::Open(mut channel)) => {
                if let Some((stream, frame)) = channel.open(&packet).map_err(|_| invalid())? {
                    let response = match stream {
                        SPACE_STREAM => self
                            .respond_as_host(clock, channel.peer(), &frame, &mut result)
                            .unwrap_or_else(|error| Response::Failed(error.message))
                            .to_bytes(),
                        ACCOUNT_STREAM => self
                            .respond_to_account(clock, &frame, arguments, &mut result)
                            .unwrap_or_else(refusal)
                            .to_bytes(),
                        _ => return Err(invalid()),
                    };
                    packets = channel.seal(stream, &response).map_err(|_| invalid())?;
                }
                Conversation::Open(channel)
            }
        };
        self.spaces.conversations.push((socket, next));
        result["packets"] = packets.iter().map(|packet| hex(packet)).collect();
        Ok(result)
    }

    fn respond_as_host(
        &mut self,
        clock: &mut Clock<'_>,
        caller: DeviceId,
        frame: &[u8],
        result: &mut Json,
    ) -> Result<Response, ApiError> {
        let (request, state) =
            (Request::from_bytes(frame)?, self.engine.replica().control().state());
        if state.is_space() {
            return self.respond_as_voter(clock, caller, request);
        }
        match request {
            _ if !state.is_live(&caller) => return Ok(Response::Refused(SpaceRule::NotOwner)),
            Request::Sponsor { genesis } => {
                let root = Genesis::from_bytes(&genesis).map_err(|_| invalid())?.root();
                let acceptance = Acceptance::of(&self.keys, root, DeviceKind::CloudPeer);
                let signature = acceptance.sign(&self.keys.signing);
                return Ok(Response::Offer { device: self.device(), signature });
            }
            Request::Host { genesis, records } => result["host"] = host_json(&genesis, &records)?,
            Request::Release { space } => result["release"] = space.to_string().into(),
            _ => return Ok(Response::Failed(UNSUPPORTED.to_owned())),
        }
        Ok(Response::Done)
    }
}

fn cloud_keys(signing_secret: [u8; 32]) -> DeviceKeys {
    let halves = [signing_secret, NO_SEALING_SECRET];
    DeviceKeys::from_bytes(&std::array::from_fn(|at| halves[at / 32][at % 32]))
}

fn refusal(error: ApiError) -> rhizome_signup::Response {
    rhizome_signup::Response::Failed { id: error.id, reason: error.message }
}

/// An identity or a space for JavaScript to store.
fn host_json(genesis: &[u8], records: &[impl AsRef<[u8]>]) -> Outcome {
    let id = Genesis::from_bytes(genesis).map_err(|_| invalid())?.identity_id();
    let mut host = log_json(genesis, records);
    host["id"] = id.to_string().into();
    Ok(host)
}

fn log_json(genesis: &[u8], records: &[impl AsRef<[u8]>]) -> Json {
    let records: Json = records.iter().map(|record| hex(record.as_ref())).collect();
    json!({ "genesis": hex(genesis), "records": records })
}

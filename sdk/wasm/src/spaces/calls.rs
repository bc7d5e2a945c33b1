//! The calling side of the space conversation: encrypted channels, and petitions over them.

use super::arguments::{Arguments, hex};
use super::{Outcome, invalid};
use crate::replica::Clock;
use rhizome_channel::{Channel, Dialling, SPACE_STREAM, space_name};
use rhizome_space::error::unexpected;
use rhizome_space::{Petition, Request};
use serde_json::{Value as Json, json};

/// The open conversations, by a number that JavaScript chooses.
#[derive(Default)]
pub(super) struct Calls(Vec<Call>);

#[derive(Default)]
struct Call {
    id: u64,
    handshake: Option<Dialling>,
    channel: Option<Channel>,
    petition: Option<Petition>,
}

impl Calls {
    pub fn step(&mut self, clock: &mut Clock<'_>, verb: &str, arguments: &Arguments) -> Outcome {
        let id = arguments.0["id"].as_u64().ok_or_else(|| invalid("id"))?;
        let known = self.0.iter().position(|call| call.id == id);
        let mut call = known.map_or_else(Call::default, |at| self.0.swap_remove(at));
        if verb == "close" {
            return Ok(Json::Null);
        }
        let outcome = call.step(clock, verb, arguments);
        self.0.push(Call { id, ..call });
        outcome
    }
}

impl Call {
    fn step(&mut self, clock: &mut Clock<'_>, verb: &str, arguments: &Arguments) -> Outcome {
        let broken = |error| unexpected().caused_by(&error);
        Ok(match (verb, &mut self.channel) {
            ("dial", _) => {
                let (name, peer) = (space_name(&arguments.space()?), arguments.peer()?);
                let (handshake, packet) = Dialling::begin(&name, Some(peer), &clock().entropy);
                self.handshake = Some(handshake);
                hex(&packet)
            }
            ("authenticate", _) => {
                let (packet, key) = (arguments.bytes("packet")?, arguments.keys("key")?);
                let handshake = self.handshake.take().ok_or_else(unexpected)?;
                let (channel, packet) = handshake.finish(&packet, &key.signing).map_err(broken)?;
                self.channel = Some(channel);
                hex(&packet)
            }
            ("encrypt", Some(channel)) => {
                let packets = channel.seal(SPACE_STREAM, &arguments.bytes("frame")?);
                packets.map_err(broken)?.iter().map(|packet| hex(packet)).collect()
            }
            ("decrypt", Some(channel)) => {
                match channel.open(&arguments.bytes("packet")?).map_err(broken)? {
                    Some((SPACE_STREAM, frame)) => hex(&frame),
                    _ => Json::Null,
                }
            }
            ("petition", _) => {
                let (space, key) = (arguments.space()?, arguments.keys("key")?);
                let petition = self.petition.insert(Petition::new(space, key, arguments.intent()?));
                json!({ "frame": hex(&petition.fetch().to_bytes()) })
            }
            ("advance", _) => self.advance(clock, arguments)?,
            _ => return Err(invalid(verb)),
        })
    }

    /// The petition's next frame, or the verified control log.
    fn advance(&mut self, clock: &mut Clock<'_>, arguments: &Arguments) -> Outcome {
        let mut petition = self.petition.take().ok_or_else(unexpected)?;
        if let Some(request) = petition.step(clock(), arguments.response()?)? {
            self.petition = Some(petition);
            let submits = matches!(request, Request::Submit { .. });
            return Ok(json!({ "frame": hex(&request.to_bytes()), "submits": submits }));
        }
        let log = petition.into_log().ok_or_else(unexpected)?;
        Ok(json!({
            "genesis": hex(&log.genesis().to_bytes()),
            "records": log.chain_from(1).iter().map(|it| hex(&it.to_bytes())).collect::<Json>(),
            "voter": log.state().voters().first().map(ToString::to_string),
        }))
    }
}

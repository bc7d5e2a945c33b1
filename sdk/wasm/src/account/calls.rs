//! The account conversation with a host. Each call has its own channel, whose packets JavaScript
//! carries. See `docs/format/account.md`.

use super::{parse_kit, sign_in};
use crate::replica::{Clock, Replica};
use crate::spaces::{Outcome, hex, invalid, text, unhex};
use rhizome_api::{ApiError, Problem};
use rhizome_channel::{Channel, ChannelError, Dialling};
use rhizome_identity::{Acceptance, DeviceKind, IdentityId, SigningKeys};
use rhizome_replica::Command;
use rhizome_signup::{
    ACCOUNT_STREAM, LOOKUP_NAME, Passkey, Request, Response, SignupLink, account_name,
};
use serde_json::{Value as Json, json};

/// A tab can close during a call, so the oldest are dropped.
const CALLS_MAX: usize = 16;

/// A request whose response has not arrived.
pub(super) struct Call {
    id: String,
    request: Request,
    stage: Stage,
}

enum Stage {
    Dialling(Box<(Dialling, SigningKeys)>),
    Open(Box<Channel>),
}

pub(super) fn parse_link(arguments: &Json) -> Outcome {
    let SignupLink { address, key, code } = text(&arguments["link"])?.parse()?;
    Ok(json!({ "address": address, "key": key.to_string(), "code": code }))
}

impl Replica {
    /// Starts the call `call`, and returns `{packets}` to send. The credential is the argument
    /// `kit`, or else this device's key.
    pub(super) fn begin_call(&mut self, clock: &mut Clock<'_>, arguments: &Json) -> Outcome {
        let name = match arguments["identity"].as_str() {
            Some(id) => account_name(&IdentityId(id.parse().map_err(|_| invalid())?)),
            None => LOOKUP_NAME.to_owned(),
        };
        let credential = match arguments["kit"] {
            Json::Null => self.signing(),
            _ => parse_kit(arguments)?.recovery(),
        };
        let key = arguments["key"].as_str().map(str::parse).transpose().map_err(|_| invalid())?;
        let (dialling, hello) = Dialling::begin(&name, key, &clock().entropy);
        let (id, request) = (text(&arguments["call"])?.into(), self.request(clock, arguments)?);
        // The host would only close the connection.
        if request.to_bytes().len() > rhizome_signup::REQUEST_BYTES_MAX {
            let message = "the account's device history is too long to send from a browser";
            return Err(
                ApiError::new(Problem::TOO_LARGE, message).hint("link a pod, and move there")
            );
        }
        let calls = &mut self.account.calls;
        if calls.len() == CALLS_MAX {
            calls.remove(0);
        }
        calls.push(Call { id, request, stage: Stage::Dialling(Box::new((dialling, credential))) });
        Ok(json!({ "packets": [hex(&hello)] }))
    }

    /// Takes the call's arguments and a `packet`, and returns more `{packets}` or the `{result}`.
    /// Without a packet, it drops the call.
    pub(super) fn receive_packet(&mut self, clock: &mut Clock<'_>, arguments: &Json) -> Outcome {
        let lost = || ApiError::new(Problem::ABORTED, "the request to the host was interrupted");
        let (id, calls) = (text(&arguments["call"])?, &mut self.account.calls);
        let at = calls.iter().position(|call| call.id == id).ok_or_else(lost)?;
        let Call { id, request, stage } = calls.remove(at);
        let Ok(packet) = unhex(&arguments["packet"]) else { return Ok(Json::Null) };
        let broken = |error: ChannelError| match error {
            ChannelError::WrongKey { .. } => {
                ApiError::new(Problem::HOST_KEY, "the host's key does not match the sign-up link")
            }
            _ => ApiError::from_error(Problem::PEER_REFUSED, &error),
        };
        let mut packets = Vec::new();
        let channel = match stage {
            Stage::Dialling(stage) => {
                let (dialling, credential) = *stage;
                let (mut channel, proof) = dialling.finish(&packet, &credential).map_err(broken)?;
                packets = channel.seal(ACCOUNT_STREAM, &request.to_bytes()).map_err(broken)?;
                packets.insert(0, proof);
                Box::new(channel)
            }
            Stage::Open(mut channel) => {
                if let Some((ACCOUNT_STREAM, frame)) = channel.open(&packet).map_err(broken)? {
                    let response = Response::from_bytes(&frame)?;
                    let result = self.conclude(clock, &request, response, arguments)?;
                    return Ok(json!({ "result": result }));
                }
                channel
            }
        };
        self.account.calls.push(Call { id, request, stage: Stage::Open(channel) });
        Ok(json!({ "packets": packets.iter().map(|packet| hex(packet)).collect::<Json>() }))
    }

    fn request(&self, clock: &mut Clock<'_>, arguments: &Json) -> Result<Request, ApiError> {
        let id = || <[u8; 32]>::try_from(unhex(&arguments["id"])?).map_err(|_| invalid());
        let (genesis, records) = self.control_log();
        Ok(match text(&arguments["request"])? {
            "signUp" => {
                self.check_admin()?;
                Request::SignUp { code: text(&arguments["code"])?.into(), genesis, records }
            }
            "host" => Request::Host { genesis, records },
            "find" => Request::Find { root: parse_kit(arguments)?.root().public() },
            "recover" => Request::Recover,
            "admit" => Request::Admit { record: unhex(&arguments["record"])?.into() },
            "addPasskey" => {
                let (keys, name) = (self.engine.replica().keys(), text(&arguments["name"])?);
                let label = keys.seal_name(name, &clock().entropy).ok_or_else(invalid)?;
                let kit = unhex(&arguments["encryptedKit"])?.into();
                Request::AddPasskey { id: id()?.into(), kit, label: label.into() }
            }
            "usage" => Request::Usage,
            "listPasskeys" => Request::ListPasskeys,
            "removePasskey" => Request::RemovePasskey { id: id()?.into() },
            "fetchKit" => Request::FetchKit { id: id()?.into() },
            _ => return Err(invalid()),
        })
    }

    /// Acts on a response, if it is the kind that the request expects.
    fn conclude(
        &mut self,
        clock: &mut Clock<'_>,
        request: &Request,
        response: Response,
        arguments: &Json,
    ) -> Outcome {
        Ok(match (request, response) {
            (Request::SignUp { .. }, Response::Offer { device, signature }) => {
                if !self.hosts().contains(&device) {
                    let (root, kind) = (self.genesis.root(), DeviceKind::CloudPeer);
                    let acceptance = Acceptance { root, signing: device, sealing: None, kind };
                    let name = "cloud".to_owned();
                    self.run_command(clock, Command::Admit { acceptance, signature, name })?;
                }
                device.to_string().into()
            }
            (Request::Host { .. }, Response::Done) => {
                self.links.add_address(text(&arguments["host"])?, text(&arguments["address"])?);
                Json::Null
            }
            (Request::Find { .. }, Response::Identity(id)) => id.to_string().into(),
            (Request::Recover, Response::Found { genesis, records, device, .. }) => {
                sign_in::enroll(clock, (&genesis, &records), device, arguments)?
            }
            (Request::ListPasskeys, Response::Passkeys(passkeys)) => {
                let describe = |Passkey { id, label, created_ms }: &Passkey| {
                    let name = self.engine.replica().keys().open_name(label).unwrap_or_default();
                    json!({ "id": hex(&id[..]), "name": name, "created": created_ms })
                };
                passkeys.iter().map(describe).collect()
            }
            (Request::Usage, Response::Usage { used_bytes, quota_bytes, full }) => {
                json!({ "usedBytes": used_bytes, "quotaBytes": quota_bytes, "full": full })
            }
            (Request::FetchKit { .. }, Response::Kit(kit)) => hex(&kit),
            (
                Request::Admit { .. } | Request::AddPasskey { .. } | Request::RemovePasskey { .. },
                Response::Done,
            ) => Json::Null,
            (_, other) => return Err(other.into_error()),
        })
    }
}

//! Operations on a space's control log: invites, members and hosting.

use super::arguments::{Arguments, hex, unhex};
use super::{Outcome, invalid};
use crate::replica::{Clock, Replica};
use rhizome_api::ApiError;
use rhizome_api::space::{InviteRequest, RoleRequest};
use rhizome_engine::Work;
use rhizome_identity::{Acceptance, DeviceKind, SpaceRule};
use rhizome_replica::{Command, CommandError, Effect, Input, SpaceCommand, Ticket};
use rhizome_space::{InviteLink, Request, Response, describe, error, owner};
use serde_json::{Value as Json, json};

impl Replica {
    pub(super) fn control_step(
        &mut self,
        clock: &mut Clock<'_>,
        verb: &str,
        arguments: &Arguments,
    ) -> Outcome {
        let (replica, tick) = (self.engine.replica(), clock());
        let info = || arguments.entry("entry").map(|it| describe(&it, Some(replica), tick.now_ms));
        let command = match verb {
            "status" => return Ok(self.control_status()),
            "key" => return Ok(hex(&*self.keys.to_bytes())),
            "addresses" => return Ok(json!(self.links.advertised(&arguments.peer()?))),
            "describe" => return Ok(json!(info()?)),
            "invite" => return self.invite(clock, arguments),
            "take" => {
                for record in arguments.list("records") {
                    self.admitted(clock, &[unhex(&record)?])?;
                }
                return Ok(Json::Null);
            }
            "uninvite" => owner::uninvite(&info()?, arguments.text("invite")?)?,
            "remove" => owner::remove(&info()?, arguments.text("member")?)?,
            "role" => {
                let RoleRequest { member, role, .. } = arguments.request()?;
                owner::set_role(&info()?, &member, role)?
            }
            "submit" => {
                let (state, key) = (replica.control().state(), arguments.keys("key")?);
                SpaceCommand::Submit(arguments.intent()?.sign(state, &key, tick)?.into())
            }
            "setVoter" => SpaceCommand::SetVoter { device: arguments.peer()? },
            _ => return Err(invalid(verb)),
        };
        self.record(clock, Command::Space(command))
    }

    /// Builds the frames of the conversation with the identity's host, and handles its responses.
    pub(super) fn hosting_step(
        &mut self,
        clock: &mut Clock<'_>,
        verb: &str,
        arguments: &Arguments,
    ) -> Outcome {
        let request = match verb {
            "sponsor" => Request::Sponsor { genesis: self.genesis.to_bytes().into() },
            "begin" => Request::host(self.engine.replica().control()),
            "release" => Request::Release { space: self.identity() },
            _ => match (verb, arguments.response()?) {
                ("admit", Response::Offer { device, signature }) => {
                    if !self.engine.replica().control().state().is_live(&device) {
                        let (root, kind) = (self.genesis.root(), DeviceKind::CloudPeer);
                        let acceptance = Acceptance { root, signing: device, sealing: None, kind };
                        let name = "cloud".to_owned();
                        self.record(clock, Command::Admit { acceptance, signature, name })?;
                    }
                    return Ok(device.to_string().into());
                }
                ("confirm", Response::Done) => return Ok(Json::Null),
                (_, other) => return Err(other.into_error()),
            },
        };
        Ok(hex(&request.to_bytes()))
    }

    fn control_status(&self) -> Json {
        let replica = self.engine.replica();
        let (control, state) = (replica.control(), replica.control().state());
        let hosts = state.devices().filter(|(_, it)| it.is_live() && !it.holds_keys());
        json!({
            "id": self.identity().to_string(),
            "voter": state.voters().first().map(ToString::to_string),
            "hosts": hosts.map(|(id, _)| id.to_string()).collect::<Json>(),
            "role": state.role_of(&self.device()),
            "removed": !state.is_live(&self.device()),
            "connected": replica.may_order(),
            "current": replica.is_current(),
            "settled": replica.has_settled(),
            "confirmed": control.head() == control.committed_head(),
        })
    }

    fn invite(&mut self, clock: &mut Clock<'_>, arguments: &Arguments) -> Outcome {
        let (request, tick) = (arguments.request::<InviteRequest>()?, clock());
        let voter = (arguments.peer()?, arguments.list("addresses"));
        let link = InviteLink::new(self.identity(), arguments.text("name")?, voter, tick.entropy);
        let (command, invite) = owner::invite(&request, &link, tick.now_ms)?;
        self.record(clock, Command::Space(command))?;
        Ok(json!({ "link": link.to_url(request.base_url.as_deref()), "invite": invite }))
    }

    /// Runs a command. One that changes nothing succeeds.
    fn record(&mut self, clock: &mut Clock<'_>, command: Command) -> Outcome {
        let refusal = self.try_command(clock, command)?;
        let refusal = refusal.filter(|it| it.space_rule() != Some(SpaceRule::Unchanged));
        refusal.map_or(Ok(Json::Null), |refusal| Err(error::command(&refusal)))
    }

    /// Runs a command, and returns its refusal, if any.
    pub(super) fn try_command(
        &mut self,
        clock: &mut Clock<'_>,
        command: Command,
    ) -> Result<Option<CommandError>, ApiError> {
        self.tickets += 1;
        let ticket = Ticket(self.tickets);
        let done = self.work(clock, Work::Input(Input::Command(ticket, command)))?;
        Ok(done.effects.into_iter().find_map(|effect| match effect {
            Effect::Rejected(other, refusal) if other == ticket => Some(refusal),
            _ => None,
        }))
    }
}

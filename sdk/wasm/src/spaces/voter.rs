//! The answering side of the space conversation, for callers in the same program.
//!
//! `testCluster` has no host, so the creator's device admits members. Its inbox is in memory.

use super::{Outcome, hex, invalid, text, unhex};
use crate::replica::{Clock, Replica};
use rhizome_api::ApiError;
use rhizome_engine::Work;
use rhizome_identity::DeviceId;
use rhizome_replica::{Command, Effect, Input, SpaceCommand};
use rhizome_space::proposal::{Inbox, InboxRequest};
use rhizome_space::{Request, Response, error};
use serde_json::Value as Json;

impl Replica {
    /// The response to a `frame` from the device `caller`.
    pub(super) fn respond(&mut self, clock: &mut Clock<'_>, arguments: &Json) -> Outcome {
        let caller = text(&arguments["caller"])?.parse().map_err(|_| invalid())?;
        let request = Request::from_bytes(&unhex(&arguments["frame"])?)?;
        Ok(hex(&self.respond_as_voter(clock, caller, request)?.to_bytes()))
    }

    pub(super) fn respond_as_voter(
        &mut self,
        clock: &mut Clock<'_>,
        caller: DeviceId,
        request: Request,
    ) -> Result<Response, ApiError> {
        let control = self.engine.replica().control();
        let space = control.state().space().ok_or_else(error::unexpected)?;
        let response = match (request, space.check_key(&caller, clock().now_ms)) {
            (Request::Proposals(request), _) => self.serve_inbox(caller, request)?,
            (_, Err(rule)) => Response::Refused(rule),
            (Request::Fetch { from }, Ok(())) => Response::log(control, from),
            (Request::Submit { request, from }, Ok(())) => {
                let (ticket, submit) = (self.next_ticket(), SpaceCommand::Submit(request));
                let input = Input::Command(ticket, Command::Space(submit));
                let effects = self.work(clock, Work::Input(input))?.effects;
                match effects
                    .iter()
                    .find(|it| matches!(it, Effect::Rejected(of, _) if *of == ticket))
                {
                    Some(Effect::Rejected(_, refusal)) => {
                        Response::Refused(refusal.space_rule().ok_or(error::command(refusal))?)
                    }
                    _ => Response::log(self.engine.replica().control(), from),
                }
            }
            _ => return Err(error::unexpected()),
        };
        Ok(response)
    }

    pub(super) fn serve_inbox(
        &mut self,
        caller: DeviceId,
        request: InboxRequest,
    ) -> Result<Response, ApiError> {
        let inbox = self.spaces.inbox.get_or_insert(Inbox::load(None)?);
        inbox.handle(self.engine.replica().control().state(), &caller, request)
    }
}

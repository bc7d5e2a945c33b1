//! The answering side of the space conversation, for callers in the same program.
//!
//! `testCluster` has no host, so the creator's device admits members. Its inbox is in memory.

use super::Outcome;
use super::arguments::{Arguments, hex};
use crate::replica::{Clock, Replica};
use rhizome_replica::{Command, SpaceCommand};
use rhizome_space::proposal::Inbox;
use rhizome_space::{Request, Response, error};

impl Replica {
    /// The response to a `frame` from the holder of `key`.
    pub(super) fn respond(&mut self, clock: &mut Clock<'_>, arguments: &Arguments) -> Outcome {
        let (caller, control) =
            (arguments.keys("key")?.device_id(), self.engine.replica().control());
        let space = control.state().space().ok_or_else(error::unexpected)?;
        let request = Request::from_bytes(&arguments.bytes("frame")?)?;
        let response = match (request, space.check_key(&caller, clock().now_ms)) {
            (Request::Proposals(request), _) => {
                let inbox = self.spaces.inbox.get_or_insert(Inbox::load(None)?);
                inbox.handle(control.state(), &caller, request)?
            }
            (_, Err(rule)) => Response::Refused(rule),
            (Request::Fetch { from }, Ok(())) => Response::log(control, from),
            (Request::Submit { request, from }, Ok(())) => {
                match self.try_command(clock, Command::Space(SpaceCommand::Submit(request)))? {
                    Some(it) => Response::Refused(it.space_rule().ok_or(error::command(&it))?),
                    None => Response::log(self.engine.replica().control(), from),
                }
            }
            _ => return Err(error::unexpected()),
        };
        Ok(hex(&response.to_bytes()))
    }
}

//! Becoming a device of an identity that exists: this side of linking, over a connection that the
//! host opens as often as it takes.

use crate::replica::{Clock, Founded, Replica};
use rhizome_api::{ApiError, Problem};
use rhizome_channel::{Channel, Dialling, LINK_NAME, LINK_STREAM, is_websocket};
use rhizome_engine::Work;
use rhizome_identity::link::{
    Admission, Code, Invitation, Newcomer, NewcomerEffect, NewcomerInput, NewcomerOutcome,
};
use rhizome_identity::{ControlRecord, DeviceId, DeviceKeys, DeviceKind, KeyFile, SigningKeys};
use rhizome_replica::{Command, Input, Ticket};
use std::collections::VecDeque;

/// What must happen, in this order.
#[derive(Clone)]
pub enum Step {
    /// Send this.
    Say(Vec<u8>),
    /// Show these digits: the person types them on the other device.
    Show(String),
    /// Store this identity durably, then say so with [`Joining::stored`].
    Store(Box<Joined>),
    /// It is over: this device belongs to the identity, or why not.
    End(Result<(), ApiError>),
}

/// An identity that this device was let into.
#[derive(Clone)]
pub struct Joined {
    /// What the host keeps of it.
    pub founded: Founded,
    /// Its control records, for [`Replica::admitted`].
    pub records: Vec<Vec<u8>>,
    /// What people call it.
    pub name: String,
    /// Who let it in: the device to be dialled.
    pub device: DeviceId,
    /// Where WebSockets reach the others, by device.
    pub others: Vec<(String, String)>,
}

enum Line {
    Dialling(Box<Dialling>),
    Open(Box<Channel>),
}

/// A linking under way.
pub struct Joining {
    machine: Newcomer,
    /// Proves nothing but that one side is one side.
    transport: SigningKeys,
    line: Option<Line>,
    /// What was said last. Every new connection begins with it: the other device answers on the
    /// one over which it heard last.
    said: Vec<Vec<u8>>,
    steps: VecDeque<Step>,
}

impl Joining {
    /// Begins with the code that the other device shows, and with what this one is to be called.
    pub fn begin(clock: &mut Clock<'_>, code: &str, name: &str) -> Result<Self, ApiError> {
        let wrong = |error: &(dyn std::error::Error + 'static)| {
            ApiError::from_error(Problem::INVALID, error)
        };
        let scanned = code.parse().map(|invitation: Invitation| *invitation.code());
        let code: Code = scanned.or_else(|_| code.parse()).map_err(|error| wrong(&error))?;
        let keys = DeviceKeys::from_bytes(&random(clock));
        let (now_ms, transport) = (clock().now_ms, SigningKeys::from_secret(clock().entropy));
        let kind = DeviceKind::Browser;
        let machine = Newcomer::new(now_ms, code, &keys, name, kind, &random(clock));
        let machine = machine.map_err(|error| wrong(&error))?;
        let mut joining =
            Self { machine, transport, line: None, said: Vec::new(), steps: VecDeque::new() };
        joining.step(now_ms, NewcomerInput::Opened);
        Ok(joining)
    }

    /// The host has opened a connection.
    pub fn dial(&mut self, clock: &mut Clock<'_>) {
        // Anybody may answer; the code proves who did.
        let (dialling, call) = Dialling::begin(LINK_NAME, None, &clock().entropy);
        self.line = Some(Line::Dialling(Box::new(dialling)));
        self.steps.push_back(Step::Say(call));
    }

    /// Takes a message; `false`: the connection is of no use.
    pub fn hear(&mut self, clock: &mut Clock<'_>, bytes: &[u8]) -> bool {
        match self.line.take() {
            Some(Line::Dialling(dialling)) => {
                let Ok((channel, last)) = dialling.finish(bytes, &self.transport) else {
                    return false;
                };
                self.steps.push_back(Step::Say(last));
                self.line = Some(Line::Open(Box::new(channel)));
                for message in std::mem::take(&mut self.said) {
                    self.say(message);
                }
                true
            }
            Some(Line::Open(mut channel)) => {
                let Ok(opened) = channel.open(bytes) else { return false };
                self.line = Some(Line::Open(channel));
                if let Some((LINK_STREAM, said)) = opened {
                    self.step(clock().now_ms, NewcomerInput::Received(said));
                }
                true
            }
            None => false,
        }
    }

    /// The connection has ended.
    pub fn hang_up(&mut self) {
        self.line = None;
    }

    /// When to call [`Joining::tick`].
    pub fn deadline_ms(&self) -> Option<u64> {
        self.machine.deadline()
    }

    /// The deadline has passed.
    pub fn tick(&mut self, clock: &mut Clock<'_>) {
        self.step(clock().now_ms, NewcomerInput::DeadlinePassed);
    }

    /// The identity is stored.
    pub fn stored(&mut self, clock: &mut Clock<'_>) {
        self.step(clock().now_ms, NewcomerInput::Stored);
    }

    /// The person gave up.
    pub fn cancel(&mut self, clock: &mut Clock<'_>) {
        self.step(clock().now_ms, NewcomerInput::Cancelled);
    }

    /// What the host has to do next.
    pub fn next_step(&mut self) -> Option<Step> {
        self.steps.pop_front()
    }

    fn step(&mut self, now_ms: u64, input: NewcomerInput) {
        let effects = self.machine.step(now_ms, input);
        if effects.iter().any(|effect| matches!(effect, NewcomerEffect::Send(_))) {
            self.said.clear();
        }
        for effect in effects {
            match effect {
                // A page that goes away in between begins again with another code.
                NewcomerEffect::Persist(_) => {}
                NewcomerEffect::Send(message) => self.say(message),
                NewcomerEffect::ShowDigits(digits) => self.steps.push_back(Step::Show(digits)),
                NewcomerEffect::Join(joining) => {
                    let step = match self.joined(joining.admitter, &joining.admission) {
                        Ok(joined) => Step::Store(Box::new(joined)),
                        Err(error) => Step::End(Err(error)),
                    };
                    self.steps.push_back(step);
                }
                NewcomerEffect::Finish(outcome) => self.steps.push_back(Step::End(ended(outcome))),
            }
        }
    }

    fn say(&mut self, message: Vec<u8>) {
        if let Some(Line::Open(channel)) = &mut self.line {
            let sealed = channel.seal(LINK_STREAM, &message).unwrap_or_default();
            self.steps.extend(sealed.into_iter().map(Step::Say));
        }
        self.said.push(message);
    }

    fn joined(&self, device: DeviceId, admission: &[u8]) -> Result<Joined, ApiError> {
        let admission: Admission = rhizome_block::decode(admission)
            .map_err(|error| ApiError::from_error(Problem::PEER_VERSION, &error))?;
        let keys = KeyFile { device: self.machine.keys(), kit: None }.to_bytes().to_vec();
        let genesis = admission.genesis.into_vec();
        let records = admission.records.into_iter().map(serde_bytes::ByteBuf::into_vec).collect();
        let founded = Founded { genesis, keys };
        let others = admission.addresses.into_iter().filter(|(id, _)| *id != device.to_string());
        let others = others.flat_map(|(id, all)| all.into_iter().map(move |at| (id.clone(), at)));
        let others = others.filter(|(_, at)| is_websocket(at)).collect();
        Ok(Joined { founded, records, name: admission.name, device, others })
    }
}

impl Replica {
    /// Takes the records that let this device in.
    pub fn admitted(&mut self, clock: &mut Clock<'_>, records: &[Vec<u8>]) -> Result<(), ApiError> {
        for bytes in records {
            let record = ControlRecord::from_bytes(bytes)
                .map_err(|error| ApiError::from_error(Problem::DAMAGED, &error))?;
            self.tickets += 1;
            let take = Command::Take(Box::new(record));
            self.work(clock, Work::Input(Input::Command(Ticket(self.tickets), take)))?;
        }
        Ok(())
    }
}

pub fn random(clock: &mut Clock<'_>) -> [u8; 64] {
    let halves = [clock().entropy, clock().entropy];
    std::array::from_fn(|at| halves[at / 32][at % 32])
}

fn ended(outcome: NewcomerOutcome) -> Result<(), ApiError> {
    match outcome {
        NewcomerOutcome::Linked => Ok(()),
        NewcomerOutcome::Refused(why) => Err(ApiError::from_error(Problem::LINK_REFUSED, &why)),
        NewcomerOutcome::Silence => Err(ApiError::new(
            Problem::LINK_EXPIRED,
            "linking timed out: the other device did not respond",
        )),
        NewcomerOutcome::Cancelled => {
            Err(ApiError::new(Problem::INTERRUPTED, "linking was cancelled"))
        }
    }
}

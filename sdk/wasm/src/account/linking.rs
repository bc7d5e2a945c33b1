//! Runs the admitter of `root/identity` through the host's relay. Its state is not stored: after
//! a reload, the user starts again with a new code.

use crate::joining::random;
use crate::links::LinkId;
use crate::replica::{Clock, Replica};
use crate::spaces::{Outcome, invalid, text};
use rhizome_api::{ApiError, Problem};
use rhizome_identity::link::{
    ADMISSION_BYTES_MAX, Admission, Admitter, AdmitterEffect, AdmitterInput, AdmitterOutcome, Code,
    Introduction, Invitation, Invite, Refusal, is_app_url,
};
use rhizome_identity::{Acceptance, DeviceId, KeyId};
use rhizome_replica::Command;
use rhizome_request::device_error::link_refused;
use rhizome_signup::relay::{Filter, RELAY_STREAM, REQUEST_BYTES_MAX, RelayMessage};
use serde_json::{Value as Json, json};

/// A browser stores no name for its identity, and a pod needs one.
const IDENTITY_NAME: &str = "account";

pub(super) struct Linking {
    admitter: Admitter,
    invitation: Invitation,
    host: DeviceId,
    /// The connection and the filter of the last registration.
    registered: Option<(Option<LinkId>, Filter)>,
    /// The newcomer's last request, to which the admission responds.
    newcomer: Option<u64>,
    /// What JavaScript polls.
    progress: Json,
    outcome: Option<AdmitterOutcome>,
}

impl Replica {
    /// Replaces any earlier code with one that `host` relays at `address`.
    pub(super) fn begin_link(&mut self, clock: &mut Clock<'_>, arguments: &Json) -> Outcome {
        self.check_admin()?;
        if self.account.kit.is_some() {
            let message = "the recovery kit must be confirmed before a device is linked";
            return Err(ApiError::new(Problem::PRECONDITION, message).hint("call confirmKit()"));
        }
        let host = text(&arguments["host"])?.parse().map_err(|_| invalid())?;
        let tick = clock();
        let code = Code::from_random(std::array::from_fn(|at| tick.entropy[at]));
        let invitation = Invitation::new(vec![text(&arguments["address"])?.to_owned()], code);
        let invitation = invitation.map_err(|_| invalid())?;
        let (identity, root, device) = (self.identity(), self.genesis.root(), self.device());
        let invite = Invite { identity, root, device, code, random: random(clock) };
        let admitter = Admitter::new(tick.now_ms, &invite);
        let progress = json!({ "code": code.to_string(), "expires": admitter.deadline() });
        self.step_admitter(clock, AdmitterInput::Declined, None);
        self.account.linking = Some(Linking {
            admitter,
            invitation,
            host,
            registered: None,
            newcomer: None,
            progress: progress.clone(),
            outcome: None,
        });
        Ok(progress)
    }

    /// Returns the progress of `code`, after applying `digits` or `cancel`.
    pub(super) fn poll_link(&mut self, clock: &mut Clock<'_>, arguments: &Json) -> Outcome {
        let lost = || ApiError::new(Problem::INTERRUPTED, "linking was interrupted");
        let linking = self.account.linking.as_ref();
        let linking = linking.filter(|it| it.progress["code"] == arguments["code"]);
        let admitted = linking.ok_or_else(lost)?.admitter.admitted_device();
        let input = match (arguments["digits"].as_str(), admitted) {
            (Some(digits), _) => AdmitterInput::Typed(digits.to_owned()),
            _ if arguments["cancel"] == true => AdmitterInput::Declined,
            (_, Some(id)) if !self.members().is_live(&id) => AdmitterInput::Removed,
            (_, Some(id)) if self.engine.replica().relayed().contains_key(&id) => {
                AdmitterInput::Heard
            }
            _ => AdmitterInput::DeadlinePassed,
        };
        self.step_admitter(clock, input, None);
        let Linking { progress, outcome, .. } = self.account.linking.as_mut().ok_or_else(lost)?;
        match *outcome {
            Some(AdmitterOutcome::Refused(why)) => return Err(link_refused(why)),
            Some(AdmitterOutcome::Unclaimed(_)) => return Err(link_refused(Refusal::Expired)),
            Some(AdmitterOutcome::Linked(device)) => progress["id"] = device.to_string().into(),
            None => {}
        }
        Ok(progress.clone())
    }

    /// Handles a frame of the relay stream.
    pub(crate) fn receive_relayed(&mut self, clock: &mut Clock<'_>, from: DeviceId, frame: &[u8]) {
        let linking = self.account.linking.as_mut();
        let Some(linking) = linking.filter(|it| it.host == from) else { return };
        match RelayMessage::from_bytes(frame) {
            Ok(RelayMessage::Ready(access)) => {
                let app = access.app.filter(|app| is_app_url(app));
                linking.progress["url"] = app.map(|app| linking.invitation.web_link(&app)).into();
                linking.progress["isReady"] = true.into();
            }
            Ok(RelayMessage::Request { id, message, .. }) if message.len() <= REQUEST_BYTES_MAX => {
                if linking.admitter.is_of_exchange(&message) {
                    linking.newcomer = Some(id);
                }
                self.step_admitter(clock, AdmitterInput::Received(message.into_vec()), Some(id));
            }
            _ => {}
        }
    }

    /// `request` is the id of the relayed message in `input`.
    fn step_admitter(&mut self, clock: &mut Clock<'_>, input: AdmitterInput, request: Option<u64>) {
        let linking = self.account.linking.take_if(|it| it.outcome.is_none());
        let Some(mut linking) = linking else { return };
        let (mut next, host) = (Some(input), linking.host);
        while let Some(input) = next.take() {
            let effects = linking.admitter.step(clock().now_ms, input);
            let registration = (self.links.to(&host), Filter::of(&linking.admitter));
            if linking.registered.replace(registration) != Some(registration) {
                self.relay(&host, &RelayMessage::Listen(registration.1));
            }
            for effect in effects {
                match (effect, request.or(linking.newcomer)) {
                    (AdmitterEffect::Send(bytes), Some(id)) => {
                        self.relay(&host, &RelayMessage::Response { id, message: bytes.into() });
                    }
                    (AdmitterEffect::AskPerson { name, kind }, _) => {
                        linking.progress["device"] = json!({ "name": name, "kind": kind });
                    }
                    (AdmitterEffect::Admit(introduction), _) => {
                        let bytes = self.admit(clock, *introduction, &linking);
                        next =
                            Some(bytes.map_or(AdmitterInput::NotAdmitted, AdmitterInput::Admitted));
                    }
                    (AdmitterEffect::Finish(outcome), _) => {
                        linking.outcome = Some(outcome);
                        self.relay(&host, &RelayMessage::Done);
                    }
                    _ => {}
                }
            }
        }
        self.account.linking = Some(linking);
    }

    fn relay(&mut self, host: &DeviceId, message: &RelayMessage) {
        self.links.send_frame(host, RELAY_STREAM, &message.to_bytes());
    }

    /// Enrolls the newcomer, and returns its encoded admission.
    fn admit(
        &mut self,
        clock: &mut Clock<'_>,
        newcomer: Introduction,
        linking: &Linking,
    ) -> Option<Vec<u8>> {
        let Introduction { signing, sealing, kind, name, acceptance: signature, .. } = newcomer;
        let root = self.genesis.root();
        let acceptance = Acceptance { root, signing, sealing: Some(sealing), kind };
        self.run_command(clock, Command::Admit { acceptance, signature, name }).ok()?;
        let (genesis, records) = self.control_log();
        let (name, kit_key_id) = (IDENTITY_NAME.to_owned(), KeyId::of(&root).to_string());
        let mut admission =
            Admission { genesis, records, name, kit_key_id, ..Admission::default() };
        let dialled = linking.invitation.addresses();
        let advertised = self.links.advertised(&linking.host).iter();
        let addresses = dialled.iter().chain(advertised.filter(|at| !dialled.contains(at)));
        admission.addresses.insert(linking.host.to_string(), addresses.cloned().collect());
        rhizome_block::encode(&admission).ok().filter(|bytes| bytes.len() <= ADMISSION_BYTES_MAX)
    }
}

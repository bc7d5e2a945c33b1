//! Accounts that need no pod: the methods `account.*`, which are outside the local API.
//!
//! Each is one step that takes and returns JSON, with bytes in hex. `sdk/js/src/account` opens the
//! sockets and waits between the steps, because only the apps that use it download that code.

mod calls;
mod devices;
mod export;
mod history;
mod hosts;
mod linking;
mod moving;
mod sign_in;
mod sign_out;
mod upkeep;

use crate::browser::Browser;
use crate::dispatch::parsed;
use crate::replica::{Clock, Replica};
use crate::spaces::{Outcome, hex, invalid, text};
use rhizome_api::{ApiError, Problem};
use rhizome_identity::{
    Capability, ControlState, DeviceId, DeviceKind, Genesis, KeyFile, RecoveryKit,
};
use rhizome_replica::{Command, CommandError, Input};
use rhizome_request::api_error;
use serde_bytes::ByteBuf;
use serde_json::{Value as Json, json};

/// The state that an account keeps in memory.
#[derive(Default)]
pub(crate) struct Account {
    /// The recovery kit of a founding device, until the user has confirmed it.
    kit: Option<RecoveryKit>,
    calls: Vec<calls::Call>,
    linking: Option<linking::Linking>,
    hosts: hosts::Reports,
    relay: Option<moving::Relay>,
    /// Whether this device's sign-out notice is meant. Otherwise an erasure was interrupted.
    is_signing_out: bool,
    /// Until when upkeep waits for the host's manifests, to release the earlier checkpoints.
    tidies_until_ms: u64,
}

impl Account {
    pub(crate) fn new(kit: Option<[u8; 32]>) -> Self {
        Self { kit: kit.map(RecoveryKit::from_entropy), ..Self::default() }
    }
}

/// Serves the method `account.VERB`.
pub(crate) async fn method(browser: &Browser, verb: &str, request: &str) -> Outcome {
    let arguments: Json = parsed(request)?;
    match verb {
        "confirmKit" => confirm_kit(browser, &arguments).await,
        "expireFiles" => history::expire_files(browser).await,
        "enrollSpace" => moving::enroll_space(browser, &arguments).await,
        "handOverSpace" => moving::hand_over_space(browser, &arguments).await,
        "moveHandle" => moving::move_handle(browser, &arguments).await,
        _ => browser.with(|replica, clock| replica.account_step(clock, verb, &arguments))?,
    }
}

async fn confirm_kit(browser: &Browser, arguments: &Json) -> Outcome {
    let device = browser.with(|it, _| it.own_kit(arguments).map(|_| it.keys.clone()))??;
    let keys = hex(&KeyFile { device, kit: None }.to_bytes());
    browser.request(json!({ "op": "replaceKeys", "keys": keys })).await?;
    browser.lock().account.kit = None;
    Ok(Json::Null)
}

impl Replica {
    pub(crate) fn account_step(
        &mut self,
        clock: &mut Clock<'_>,
        verb: &str,
        arguments: &Json,
    ) -> Outcome {
        match verb {
            "status" => return self.account_status(),
            "kit" => return self.kit_words(arguments),
            "parseLink" => return calls::parse_link(arguments),
            "call" => return self.begin_call(clock, arguments),
            "receive" => return self.receive_packet(clock, arguments),
            "beginLink" => return self.begin_link(clock, arguments),
            "pollLink" => return self.poll_link(clock, arguments),
            "beginForget" => return self.begin_forget(clock),
            "forget" => return self.release_and_prune(clock, arguments),
            "needsUpkeep" => return Ok(self.needs_upkeep().into()),
            "upkeep" => return self.upkeep(clock).map(Json::from),
            "countAbsences" => return self.count_absences(clock, arguments),
            "releaseAttachments" => return self.release_attachments(clock, arguments),
            "isReleased" => return Ok(self.has_host_releases().into()),
            "signOut" => return self.sign_out(clock, arguments),
            "export" => return self.export_page(arguments),
            "move" => return self.advance_move(clock, arguments),
            "removeHost" => {
                self.retire_by_kit(clock, device_id(&arguments["id"])?, &self.own_kit(arguments)?)?;
            }
            "endMove" => self.account.relay = None,
            "removeSignedOut" => self.remove_signed_out(clock, &self.own_kit(arguments)?)?,
            "promote" => self.promote(clock, &self.own_kit(arguments)?)?,
            "remove" => self.remove_device(clock, arguments)?,
            _ => return Err(invalid()),
        }
        Ok(Json::Null)
    }

    /// Whether the recovery kit alone gets the synced data back into a browser.
    pub(crate) fn is_recoverable(&self) -> bool {
        self.is_hosted() && self.account.kit.is_none() && check_founder(&self.genesis).is_ok()
    }

    /// Whether sign-up is complete: there is a host, and this browser is no longer the voter.
    pub(crate) fn is_hosted(&self) -> bool {
        let voters = self.engine.replica().control().committed_state().voters();
        !self.hosts().is_empty() && !voters.contains(&self.device())
    }

    pub(crate) fn is_admin(&self) -> bool {
        self.members().may(&self.device(), Capability::Admin)
    }

    fn account_status(&self) -> Outcome {
        let control = self.engine.replica().control();
        Ok(json!({
            "identity": self.identity().to_string(),
            "hosts": self.hosts().iter().map(ToString::to_string).collect::<Json>(),
            "voter": self.voting_host().map(|host| host.to_string()),
            "signedOut": self.signed_out().iter().map(|it| it.0.to_string()).collect::<Json>(),
            "hosted": self.is_hosted(),
            "admin": self.is_admin(),
            "hasKit": self.account.kit.is_some(),
            "isCommitted": control.head() == control.committed_head(),
            "isUploading": self.is_uploading_checkpoint()?,
        }))
    }

    /// The words of the given kit, or else of the stored one.
    fn kit_words(&self, arguments: &Json) -> Outcome {
        let kit = match arguments["kit"] {
            Json::Null => self.account.kit.clone().ok_or_else(|| {
                ApiError::new(Problem::KIT_WIPED, "the recovery kit is not stored on this device")
            }),
            _ => self.own_kit(arguments),
        };
        Ok(kit?.words().join(" ").into())
    }

    /// The argument `kit`, which must be this account's.
    fn own_kit(&self, arguments: &Json) -> Result<RecoveryKit, ApiError> {
        check_founder(&self.genesis)?;
        let kit = parse_kit(arguments)?;
        let is_own = kit.root().public() == self.genesis.root();
        is_own.then_some(kit).ok_or_else(|| api_error::command(&CommandError::OtherKit))
    }

    fn check_admin(&self) -> Result<(), ApiError> {
        let error = || ApiError::new(Problem::NEEDS_KIT, "this device is not an admin");
        self.is_admin().then_some(()).ok_or_else(|| error().hint("call account.promote(kit)"))
    }

    fn members(&self) -> &ControlState {
        self.engine.replica().control().state()
    }

    fn hosts(&self) -> Vec<DeviceId> {
        let hosts = self.members().devices().filter(|(_, it)| it.is_live() && !it.holds_keys());
        hosts.map(|(id, _)| id).collect()
    }

    /// An unfinished move leaves a second host, which has no vote.
    fn voting_host(&self) -> Option<DeviceId> {
        self.hosts().into_iter().find(|host| self.members().voters().contains(host))
    }

    fn connected_host(&self) -> Option<DeviceId> {
        self.hosts().into_iter().find(|id| self.engine.replica().is_peer_ready(id))
    }

    /// The encoded genesis and control records.
    fn control_log(&self) -> (ByteBuf, Vec<ByteBuf>) {
        let chain = self.engine.replica().control().chain_from(1).into_iter();
        (self.genesis.to_bytes().into(), chain.map(|record| record.to_bytes().into()).collect())
    }

    fn run_command(&mut self, clock: &mut Clock<'_>, command: Command) -> Result<(), ApiError> {
        self.submit(clock, |ticket| Input::Command(ticket, command))
    }
}

fn device_id(json: &Json) -> Result<DeviceId, ApiError> {
    text(json)?.parse().map_err(|_| invalid())
}

fn parse_kit(arguments: &Json) -> Result<RecoveryKit, ApiError> {
    RecoveryKit::parse(text(&arguments["kit"])?)
        .map_err(|error| ApiError::from_error(Problem::KIT_WORDS, &error))
}

/// An app can read a kit that is typed into it, and a kit cannot be replaced. Users of a pod must
/// not learn to give theirs to apps.
fn check_founder(genesis: &Genesis) -> Result<(), ApiError> {
    if genesis.device().body().kind == DeviceKind::Browser {
        return Ok(());
    }
    let message = "this identity was created on a pod, so apps may not use its recovery kit";
    Err(ApiError::new(Problem::NOT_PERMITTED, message).hint("link and remove devices on the pod"))
}

//! `device.replace`: removes a device or a lost cloud peer, and gives its roles to a successor.
//!
//! Nothing changes until `exposure` has found no data at stake, or the user has consented.

mod exposure;

use super::{cluster, device};
use exposure::Exposure;
use futures_util::future::join_all;
use rhizome_api::cluster::ReformRequest;
use rhizome_api::device::{LostRequest, ReplaceAnswer, ReplaceRequest};
use rhizome_api::space::SpaceRequest;
use rhizome_api::{ApiError, DeviceKind, Problem, Secret, word};
use rhizome_enroll::linking::renew_checkpoint;
use rhizome_node::identity::admins;
use rhizome_node::identity::facts::{Facts, Member};
use rhizome_node::identity::membership::parse_kit;
use rhizome_node::order::voters::plan_voters;
use rhizome_node::peers::session::part_from_silent;
use rhizome_node::{Caller, PodError, api_error};

pub async fn replace(caller: &Caller, request: ReplaceRequest) -> Result<ReplaceAnswer, ApiError> {
    let (node, identity) = (caller.node(), caller.identity()?);
    rhizome_node::snapshot::refuse_half_restored(&identity)?;
    // A device that was just switched off would count as connected for a minute.
    let replicas = super::alarm::replicas(caller).await?;
    join_all(replicas.iter().map(|it| part_from_silent(node, it, it.handle.device()))).await;
    let facts = Facts::of(&identity).await?;
    let (old, new) = resolve(&facts, &request)?;
    let (device, confirm) = (old.id.to_string(), Some(old.name.clone()));
    let removal = LostRequest { device, confirm, words: request.words.clone(), dry_run: true };
    let plan = Box::pin(device::lost(caller, removal.clone())).await?;
    let is_ready = plan.needs_kit.is_none() || request.words.is_some();
    let exposure = match request.dry_run || !is_ready {
        true => Box::pin(Exposure::of(node, &identity, &old)).await?,
        false => Box::pin(Exposure::after_sync(node, &identity, &old)).await?,
    };
    let promotes = admins::is_admin(&identity, old.id).await?
        && new.as_ref().is_none_or(|new| new.kind != DeviceKind::Browser);
    let absent_voters = device::waits_for_voters(&facts, &old);
    let reforms = !old.trusted && absent_voters.is_some();
    let mut answer = ReplaceAnswer {
        device: plan.device,
        steps: [plan.steps, steps(&old, &exposure, promotes, reforms)].concat(),
        risks: exposure.risks().to_vec(),
        losses: exposure.losses().to_vec(),
        cautions: device::cautions(&identity, &facts, &old).await?,
        needs_kit: plan.needs_kit,
        ..ReplaceAnswer::default()
    };
    answer.cautions.extend(absent_voters.filter(|_| !reforms));
    answer.cautions.extend(device::may_stay_in_others(node, &identity, &old).await);
    answer.cautions.extend(exposure.cautions().iter().cloned());
    if request.dry_run {
        return Ok(answer);
    }
    check_consent(&request, &answer)?;
    let successor = new.filter(|_| promotes);
    let replacement = Replacement { caller: caller.clone(), removal, successor, reforms, exposure };
    // In a task, because the steps after the removal must run even if the caller disconnects.
    let done = node.tasks().spawn(replacement.run(answer)).await;
    done.map_err(|error| api_error::internal(&error))?.ok_or(PodError::Closing)?
}

/// The old device, and its successor unless a dry run names none. The two may have the same name.
fn resolve(facts: &Facts, request: &ReplaceRequest) -> Result<(Member, Option<Member>), ApiError> {
    let named = request.by.as_deref().map(|by| facts.find(by)).transpose()?;
    let is_old =
        |it: &&Member| it.name == request.device && named.is_none_or(|new| new.id != it.id);
    let old = match Vec::from_iter(facts.others().filter(is_old)).as_slice() {
        [old] => *old,
        _ => facts.find(&request.device)?,
    };
    let (name, refused) =
        (word(&old.name), |message| ApiError::new(Problem::PRECONDITION, message));
    if old.id == facts.me {
        let hint = format!(
            "run rhizome device link here, and on the new device: rhizome device join --replace \
             {name}"
        );
        return Err(refused("a device cannot remove itself".to_owned()).hint(hint));
    }
    if !old.trusted && facts.is_connected(&old.id) {
        let message = format!("{} is still running, and may store more than this device", old.name);
        return Err(refused(message).hint("rhizome peer move INVITATION"));
    }
    let hosts = Vec::from_iter(facts.others().filter(|it| !it.trusted && it.id != old.id));
    let new = match (named, old.trusted, hosts.as_slice()) {
        (Some(new), ..) => new,
        _ if request.dry_run => return Ok((old.clone(), None)),
        (None, true, _) => facts.find(&facts.me.to_string())?,
        (None, false, [host]) => host,
        (None, false, _) => {
            let hint = format!("add --by NAME, or: rhizome peer add INVITATION --replace {name}");
            return Err(refused(format!("cannot tell which peer replaces {}", old.name)).hint(hint));
        }
    };
    if new.id == old.id || new.trusted != old.trusted {
        let message = format!("{} cannot replace {}", new.name, old.name);
        return Err(ApiError::new(Problem::USAGE, message).hint("rhizome device list"));
    }
    Ok((old.clone(), Some(new.clone())))
}

/// The steps beyond those of a removal.
fn steps(old: &Member, exposure: &Exposure, promotes: bool, reforms: bool) -> Vec<String> {
    let reform = "the other voters cannot be reached, so a reform continues without them; \
                  transactions that they confirmed and this device lacks can be voided";
    let has_folders = old.trusted && old.kind != DeviceKind::Browser;
    let fixed = [
        (promotes, "its successor becomes an admin"),
        (reforms, reform),
        (has_folders, "its directories stop syncing; files that it has not saved stay only there"),
    ];
    let fixed = fixed.into_iter().filter(|(applies, _)| *applies).map(|(_, it)| it.to_owned());
    let to = if old.trusted { "this device" } else { "the new cloud peer" };
    let moves = exposure.spaces().iter().map(|it| format!("space {} moves to {to}", it.name));
    fixed.chain(moves).collect()
}

fn check_consent(request: &ReplaceRequest, plan: &ReplaceAnswer) -> Result<(), ApiError> {
    let refused = |problem, why: &str, causes: &[String], hint: &str| {
        let error = ApiError::new(problem, format!("{} was not removed: {why}", plan.device.name));
        Err(ApiError { causes: causes.to_vec(), ..error }.hint(hint))
    };
    if let Some(why) = plan.needs_kit.as_ref().filter(|_| request.words.is_none()) {
        return refused(Problem::NEEDS_KIT, why, &[], "add --words-file FILE");
    }
    if !plan.losses.is_empty() && !request.force {
        let hint = "keep it online, run rhizome folder cache all here, and repeat; if the same \
                    data is still listed, --force gives it up";
        return refused(Problem::PRECONDITION, "data may exist only there", &plan.losses, hint);
    }
    if !plan.risks.is_empty() && !request.accept_risks {
        let hint = "bring it online, or repeat the command to review and accept that risk";
        return refused(Problem::PRECONDITION, "it may have unsent data", &plan.risks, hint);
    }
    Ok(())
}

/// A replacement to which the user has consented.
struct Replacement {
    caller: Caller,
    removal: LostRequest,
    /// The device that becomes an admin.
    successor: Option<Member>,
    reforms: bool,
    exposure: Exposure,
}

impl Replacement {
    async fn run(self, mut answer: ReplaceAnswer) -> Result<ReplaceAnswer, ApiError> {
        let (caller, words) = (&self.caller, self.removal.words.as_ref());
        let removal = LostRequest { dry_run: false, ..self.removal.clone() };
        answer.committed = Box::pin(device::lost(caller, removal)).await?.committed;
        answer.done = true;
        if self.reforms && !answer.committed {
            match Box::pin(reform(caller, words)).await {
                Ok(committed) => answer.committed = committed,
                Err(error) => answer.unfinished.push(failed(&error, "rhizome cluster reform")),
            }
        }
        // A reform, or a record that loses to it, reopens the identity.
        let identity = caller.identity()?;
        plan_voters(&identity).await;
        if let Some(new) = &self.successor {
            let kit = words.map(parse_kit).transpose()?;
            let remedy = format!("rhizome device promote on {}", new.name);
            if let Err(error) = admins::promote(&identity, new.id, kit).await {
                answer.unfinished.push(failed(&error, &remedy));
            } else if !admins::is_confirmed(&identity, new.id).await {
                answer.cautions.push(format!(
                    "the successor's admin role is not confirmed yet; if it cannot link devices \
                     later, run {remedy}"
                ));
            }
        }
        for space in self.exposure.spaces() {
            let (moved, verb) = match answer.device.trusted {
                true => (Box::pin(take_over(space)).await, "reform"),
                false => (Box::pin(host(caller, space)).await, "host"),
            };
            let named = |text: String| format!("space {}: {text}", space.name);
            match moved {
                Ok(cautions) => answer.cautions.extend(cautions.into_iter().map(named)),
                Err(error) => {
                    let remedy = format!("rhizome space {verb} {}", word(&space.name));
                    answer.unfinished.push(named(failed(&error, &remedy)));
                }
            }
        }
        // The successor may not trust the checkpoints of the removed device.
        if answer.committed {
            Box::pin(renew_checkpoint(&identity)).await?;
        }
        Ok(answer)
    }
}

/// Returns whether the reform is committed.
async fn reform(caller: &Caller, words: Option<&Secret>) -> Result<bool, ApiError> {
    let facts = Facts::of(&*caller.identity()?).await?;
    if !facts.lacks_quorum() {
        return Ok(false);
    }
    let (confirm, words) = (Some(facts.name(&facts.me)), words.cloned());
    let request = ReformRequest { confirm, words, ..ReformRequest::default() };
    Ok(cluster::reform(caller, request).await?.committed)
}

async fn take_over(space: &exposure::Space) -> Result<Vec<String>, ApiError> {
    let not_owner = || ApiError::new(Problem::NOT_PERMITTED, "only an owner can move it");
    let invite = space.loss.take_over().await?.ok_or_else(not_owner)?.invite;
    Ok(Vec::from_iter(invite.map(|it| format!("its members need a new link: {it}"))))
}

async fn host(caller: &Caller, space: &exposure::Space) -> Result<Vec<String>, ApiError> {
    Ok(rhizome_sharing::host(caller, SpaceRequest { space: space.id.clone() }).await?.warnings)
}

fn failed(error: &ApiError, remedy: &str) -> String {
    format!("{}; run {remedy}", error.message)
}

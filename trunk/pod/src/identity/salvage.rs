//! Going on without events of which nobody has a copy any more.
//!
//! What is stranded by them is written again ([`Salvage`]), and an order that waits for them begins
//! anew where it stands.

use crate::identity::facts::Facts;
use crate::identity::membership::may_reform_alone;
use crate::identity::{Identity, repair};
use rhizome_api::log::SalvageAnswer;
use rhizome_api::{ApiError, Problem, word};
use rhizome_replica::{Command, ReformPlan, Repair, RevokeReason};
use rhizome_request::salvage::Salvage;
use std::collections::BTreeSet;
use tokio::task::block_in_place;

/// Salvages what can be read, once every other device was asked for what cannot.
pub async fn salvage(identity: &Identity) -> Result<SalvageAnswer, ApiError> {
    let mut checked = identity.checked.lock().await;
    repair::mend(identity, &mut checked, None).await?;
    let gaps = repair::read(identity, None).await?.missing;
    if gaps.is_empty() {
        return Ok(SalvageAnswer::default());
    }
    let facts = Facts::of(identity).await?;
    refuse_while_one_is_away(&facts)?;
    begin_order_anew(identity, &facts).await?;
    let mut answer = write_again(identity).await?;
    // Last, so that whoever is interrupted finds the damage again.
    if answer.unnamed == 0 {
        answer.given_up = gaps.len() as u64;
        identity.handle.repair(Repair { lost: Vec::new(), gaps }).await?;
    }
    repair::mend(identity, &mut checked, None).await?;
    Ok(answer)
}

/// If it came back with the events, what was written again would count twice. So a dormant one is
/// waited for, too.
fn refuse_while_one_is_away(facts: &Facts) -> Result<(), ApiError> {
    let is_here = |id| facts.status.peers.iter().any(|peer| peer.greeted && peer.device == id);
    let Some(away) = facts.others().find(|one| !is_here(one.id)) else { return Ok(()) };
    let message = format!("{} may have what is damaged here", away.name);
    let hint = format!("bring it online, or rhizome device lost {}", word(&away.name));
    Err(ApiError::new(Problem::PRECONDITION, message).hint(hint))
}

/// Voters hold all that they order, so only a device that orders alone can wait in vain.
async fn begin_order_anew(identity: &Identity, facts: &Facts) -> Result<(), ApiError> {
    if !facts.status.sequencer || facts.status.applied == facts.status.end {
        return Ok(());
    }
    let plan = ReformPlan { voter: facts.me, revoked: BTreeSet::new(), reason: RevokeReason::Lost };
    let hint = "rhizome cluster reform --anyway --words-file FILE, then rhizome log salvage";
    may_reform_alone(identity, &plan).await?.map_err(|why| why.hint(hint))?;
    identity.handle.command(Command::Reform(plan)).await?;
    Ok(())
}

async fn write_again(identity: &Identity) -> Result<SalvageAnswer, ApiError> {
    let handle = &identity.handle;
    let mut salvage = handle.look(Salvage::plan).await??;
    block_in_place(|| salvage.skip_done(handle.index()))?;
    loop {
        let next = handle.look(|replica, access| (salvage.next(replica, access), salvage));
        let (wanted, rest) = next.await?;
        salvage = rest;
        let Some(wanted) = wanted? else { return Ok(salvage.answer) };
        let count = wanted.events.len();
        let done = handle.bring_back(wanted).await?;
        salvage.written(handle.index(), (done.log, done.seq), count)?;
    }
}

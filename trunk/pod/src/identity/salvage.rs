//! Going on without events of which nobody has a copy any more.
//!
//! What lies whole behind them in their log follows on nothing. It is written again, as what was
//! set aside is brought back ([`crate::documents::quarantine`]), so doing it twice changes nothing.
//! An order that waits for what is lost begins anew where it stands.

use crate::DEFAULT_APP;
use crate::documents::bring_back::bring_back;
use crate::documents::quarantine;
use crate::identity::facts::Facts;
use crate::identity::membership::may_reform_alone;
use crate::identity::{Identity, repair};
use rhizome_api::log::SalvageAnswer;
use rhizome_api::{ApiError, Problem};
use rhizome_replica::{Command, ReformPlan, Repair, RevokeReason};
use std::collections::BTreeSet;

/// Salvages what can be read, once every other device was asked for what cannot.
pub async fn salvage(identity: &Identity) -> Result<SalvageAnswer, ApiError> {
    let mut checked = identity.checked.lock().await;
    let found = repair::mend(identity, &mut checked, None).await?;
    if !found.away.is_empty() {
        let message = format!("{} may have what is damaged here", found.away.join(", "));
        let hint = "bring it online and run rhizome log verify, or rhizome device lost NAME";
        return Err(ApiError::new(Problem::PRECONDITION, message).hint(hint));
    }
    let gaps = repair::read(identity, None).await?.missing;
    let mut answer = SalvageAnswer::default();
    if gaps.is_empty() {
        return Ok(answer);
    }
    begin_order_anew(identity).await?;
    write_again(identity, &mut answer).await?;
    // Last, so that whoever is interrupted finds the damage again.
    if answer.unnamed == 0 {
        answer.given_up = gaps.len() as u64;
        identity.handle.repair(Repair { lost: Vec::new(), gaps }).await?;
    }
    repair::mend(identity, &mut checked, None).await?;
    Ok(answer)
}

/// Voters hold all that they order, so only a device that orders alone can wait in vain.
async fn begin_order_anew(identity: &Identity) -> Result<(), ApiError> {
    let facts = Facts::of(identity).await?;
    if !facts.status.sequencer || facts.status.applied == facts.status.end {
        return Ok(());
    }
    let plan = ReformPlan { voter: facts.me, revoked: BTreeSet::new(), reason: RevokeReason::Lost };
    let hint = "rhizome cluster reform --anyway --words-file FILE, then rhizome log salvage";
    may_reform_alone(identity, &plan).await?.map_err(|why| why.hint(hint))?;
    identity.handle.command(Command::Reform(plan)).await?;
    Ok(())
}

async fn write_again(identity: &Identity, answer: &mut SalvageAnswer) -> Result<(), ApiError> {
    let found = identity.handle.look(|replica, access| replica.behind_gaps(access, DEFAULT_APP));
    for range in found.await?.map_err(|error| crate::api_error::replica(&error))? {
        let entry = quarantine::entry(identity, range, None)?;
        let waiting = entry.waiting().len() as u64;
        if entry.range.app.is_none() {
            answer.unnamed += waiting;
            continue;
        }
        let lost = bring_back(identity, &entry).await?.left.len() as u64;
        answer.lost += lost;
        answer.salvaged += waiting - lost;
    }
    Ok(())
}

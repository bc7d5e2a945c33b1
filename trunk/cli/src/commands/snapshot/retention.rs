//! `rhizome snapshot retention`, and the question to an owner who has not chosen one.

use crate::context::Context;
use crate::{prompt, render};
use clap::Args;
use rhizome_api::snapshot::{RETENTION_DAYS, RetentionRequest};
use rhizome_api::{ApiError, Problem, SnapshotRetention};
use rhizome_pod::Client;

const QUESTION: &str = "How long should earlier versions and deleted attachments be kept, also in \
                        the spaces that you created? Type 1y, another period, or forever:";

/// Flags of `snapshot retention`.
#[derive(Args, Debug)]
pub(crate) struct RetentionArgs {
    /// Days or years, such as 90d or 1y, or `forever`.
    #[arg(value_parser = parse)]
    period: Option<RetentionRequest>,
}

pub(super) async fn perform(args: RetentionArgs, context: &Context) -> Result<(), ApiError> {
    let context = &context.staying().await?;
    let (client, read) = (context.client().await?, RetentionRequest::default());
    let (current, _) = client.call::<SnapshotRetention>(&read).await?;
    let is_asked = current.undecided && current.may_change && context.space.is_none();
    let request = match args.period {
        Some(request) => request,
        None if is_asked && context.may_ask() && !context.json => {
            let typed = prompt::line(context, QUESTION, "PERIOD").await?;
            parse(&typed).map_err(|why| ApiError::new(Problem::INVALID, why))?
        }
        None => read,
    };
    if let Some(days) = request.days
        && current.may_change
        && current.days.is_none_or(|before| days < before)
    {
        let question = format!(
            "Earlier versions of documents and deleted attachments will be lost permanently after \
             {days} days, also on cloud peers. Continue?"
        );
        prompt::confirm(context, &question).await?;
    }
    let answer = context.answer::<SnapshotRetention>(&request, render::snapshot::retention).await?;
    if answer.undecided && answer.may_change {
        suggest(context);
    }
    Ok(())
}

/// Asks the owner of an identity that has no retention yet. It does not wait for the answer.
pub(crate) async fn ask_if_undecided(context: &Context, client: &Client) {
    let answer = match client.call::<SnapshotRetention>(&RetentionRequest::default()).await {
        Ok((answer, _)) => answer,
        // The status reports an identity that is not open.
        Err(error) if error.id != Problem::POD_NOT_UNDERSTOOD.id => return,
        Err(error) => {
            return context.warn(&format!("cannot read the retention: {}", error.message));
        }
    };
    if answer.undecided && answer.may_change {
        context.say("All earlier versions and deleted attachments are kept. Should they expire?");
        suggest(context);
    }
}

fn suggest(context: &Context) {
    context.next_steps(&[
        ("rhizome snapshot retention 1y", "delete them after a year, which frees space"),
        ("rhizome snapshot retention forever", "keep them, and do not ask again"),
    ]);
}

fn parse(text: &str) -> Result<RetentionRequest, String> {
    if text == "forever" {
        return Ok(RetentionRequest { days: None, forever: true });
    }
    let counted = |unit, days: u32| text.strip_suffix(unit)?.parse::<u32>().ok()?.checked_mul(days);
    let days = counted('d', 1).or_else(|| counted('y', 365));
    match days.filter(|days| RETENTION_DAYS.contains(days)) {
        Some(days) => Ok(RetentionRequest { days: Some(days), forever: false }),
        None => Err(format!("expected a period from 30d to 100y, or `forever`; found `{text}`")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_period_needs_a_unit_and_thirty_days() {
        let days = |text| parse(text).ok().map(|request| request.days);
        assert_eq!(["30d", "2y", "forever"].map(days), [Some(30), Some(730), None].map(Some));
        assert_eq!(["29d", "365", "101y", "-1y", "99999999y", ""].map(days), [None; 6]);
    }
}

//! Lists the user's writes that were saved here and rejected later.
//!
//! The list is derived from outcome rows and from the quarantine, so it needs no storage of its
//! own. Transactions are omitted, because their callers always wait for the verdict.

use crate::browser::Browser;
use crate::dispatch::json_text;
use rhizome_api::{ApiError, Problem};
use rhizome_block::SharedSort;
use rhizome_doc::{OutcomeKind, Said};
use rhizome_engine::said;
use rhizome_handlers::quarantine::{self, review};
use rhizome_handlers::{Platform, write};
use rhizome_log::LogId;
use rhizome_replica::Replica;
use rhizome_request::{api_error, cut_off_write};
use std::cmp::Reverse;

/// The most writes in one response. Each is decrypted, and may be a large batch.
const LISTED_MAX: usize = 100;

/// The data of `replica.rejected`: a JSON array of `{id, error, changes}`, newest first.
pub(crate) async fn list(browser: &Browser, app: Option<&str>) -> Result<String, ApiError> {
    let app = rhizome_request::app(app.map(str::to_owned))?;
    let outcomes = browser.documents(&app).outcomes(browser.index());
    let mut found: Vec<(LogId, u64, Option<Said>)> = Vec::new();
    for (log, seq, outcome) in outcomes.map_err(|error| api_error::documents(&error))? {
        // The verdict on a pending write can still change.
        if outcome.kind == OutcomeKind::Refused && outcome.at.is_some() {
            found.push((log, seq, outcome.said));
        }
    }
    for entry in quarantine::entries(browser).await? {
        if entry.range.app.as_ref() == Some(&app) && !entry.is_lost_branch {
            found.extend(entry.waiting().into_iter().map(|seq| (entry.range.log, seq, None)));
        }
    }
    let mut listed: Vec<(u64, String)> = Vec::new();
    let (mut last_log, mut count) = (None, 0);
    for (log, seq, carried) in found.into_iter().rev() {
        if last_log.replace(log) != Some(log) {
            count = 0;
        }
        if count < LISTED_MAX
            && let Some(described) = describe(browser, &app, (log, seq), carried)?
        {
            listed.push(described);
            count += 1;
        }
    }
    listed.shared_sort_by_key(|(at_ms, _)| Reverse(*at_ms));
    let newest = listed.into_iter().take(LISTED_MAX).map(|(_, json)| json);
    Ok(format!("[{}]", Vec::from_iter(newest).join(",")))
}

/// The time and JSON of a write, if it is the user's, finally rejected, and readable.
fn describe(
    browser: &Browser,
    app: &str,
    event @ (log, seq): (LogId, u64),
    carried: Option<Said>,
) -> Result<Option<(u64, String)>, ApiError> {
    let read = browser.lock().look(|replica, access| {
        let content = || carried.or_else(|| said(replica, access, &log, seq));
        Some((is_own(replica, &log).then(content)??, cut_off_write(replica, event)))
    });
    let Some((Said { at_ms, body }, cut_off)) = read else { return Ok(None) };
    let refusal = || write::took_effect(browser, app, event, Problem::PRECONDITION).err();
    let changes = review::changes(seq, at_ms, &body);
    let is_plain = changes.first().is_some_and(|change| !change.transaction);
    Ok(cut_off.or_else(refusal).filter(|_| is_plain).map(|error| {
        let id = rhizome_request::quarantine::id_of(&log);
        let [error, changes] = [json_text(&error), json_text(&changes)];
        (at_ms, format!(r#"{{"id":"{id}-{seq}","error":{error},"changes":{changes}}}"#))
    }))
}

/// In a space, a device's key changes with each enrollment, so all the member's logs count.
fn is_own(replica: &Replica, log: &LogId) -> bool {
    let (state, device) = (replica.control().state(), replica.device());
    let member = state.member_of(&log.author);
    log.author == device || member.is_some() && member == state.member_of(&device)
}

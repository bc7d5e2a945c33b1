//! Examines the identity's holdings for `status` and `doctor`.

use super::{attention, counted, rollback, warnings};
use rhizome_api::holding::{BackupCoverage, CopyState, HoldingStatus, IDENTITY};
use rhizome_api::safety::Risk;
use rhizome_api::status::{Finding, FindingLevel, State, StateWord};
use rhizome_api::{ApiError, DeviceKind, word};
use rhizome_node::api_error::with_causes;
use rhizome_node::documents::quarantine::review;
use rhizome_node::file_cache::count_missing_current;
use rhizome_node::holdings::{Backup, Copies, Holding};
use rhizome_node::identity::facts::Facts;
use rhizome_node::snapshot::health;
use rhizome_node::{Identity, Node};
use tokio::task::block_in_place;

/// The state of every holding, and what needs attention.
#[derive(Default)]
pub struct Report {
    holdings: Vec<HoldingStatus>,
    findings: Vec<Finding>,
    risks: Vec<Risk>,
}

impl Report {
    /// Examines all holdings. One that cannot be examined is reported, and does not hide the rest.
    pub async fn of(node: &Node, identity: &Identity, facts: &Facts) -> Self {
        let mut report = Self::default();
        for holding in node.holdings(identity).await {
            let mut status = describe(&holding);
            report.findings.extend_from_slice(holding.findings());
            report.risks.extend_from_slice(holding.risks());
            if holding.kind() == IDENTITY {
                let (conflicts, findings) = warnings::conflicts(identity, facts).await;
                (status.conflicts, status.unconfirmed) = (conflicts, facts.unplaced());
                report.findings.extend(findings);
                let voided = rollback::voided(identity, "quarantine").await;
                let unchecked = |error: ApiError| Some(warnings::unchecked("quarantine", &error));
                report.findings.extend(voided.unwrap_or_else(unchecked));
                report.findings.extend(rollback::notices(identity, facts).await);
            } else if let Some(replica) = holding.replica() {
                let findings = examine(replica, &mut status, facts).await.unwrap_or_else(|error| {
                    let detail = format!("not checked: {}", with_causes(&error));
                    vec![Finding::warning(holding.kind(), detail, "rhizome doctor")]
                });
                let named = |it: Finding| Finding {
                    detail: format!("{}: {}", holding.name(), it.detail),
                    ..it
                };
                report.findings.extend(findings.into_iter().map(named));
            }
            report.holdings.push(status);
        }
        report
    }

    /// The worse of the identity's own state and the states of its other holdings.
    pub fn worst(&self, own: State) -> State {
        if matches!(own.is, StateWord::NeedsAttention | StateWord::LowDisk | StateWord::Locked) {
            return own;
        }
        if let Some(problem) = self.findings.iter().find(|it| it.level == FindingLevel::Problem) {
            let reason = format!("{} {}", problem.what, problem.detail);
            return attention(reason, problem.action.as_deref().unwrap_or("rhizome doctor"));
        }
        match self.holdings.iter().find(|it| it.kind != IDENTITY && it.unconfirmed > 0) {
            Some(waiting) if own.is == StateWord::UpToDate => State {
                is: StateWord::WaitingForDevice,
                who: Some(format!("{} {}", waiting.kind, waiting.name)),
                left: Some(waiting.unconfirmed),
                ..State::default()
            },
            _ => own,
        }
    }

    /// The files of all holdings that are unsaved, have one copy or are lost.
    pub fn risks(&self) -> &[Risk] {
        &self.risks
    }

    /// The holdings, and the findings about them.
    pub fn into_parts(self) -> (Vec<HoldingStatus>, Vec<Finding>) {
        (self.holdings, self.findings)
    }
}

fn describe(holding: &Holding) -> HoldingStatus {
    let (backup, omitted) = match holding.backup() {
        Backup::Replica(_) | Backup::InIdentity => (BackupCoverage::Included, None),
        Backup::Excluded(reason) => (BackupCoverage::Excluded, Some(reason)),
        Backup::Missing(reason) => (BackupCoverage::Missing, Some(reason)),
    };
    let status = HoldingStatus {
        kind: holding.kind().to_owned(),
        id: holding.id().to_owned(),
        name: holding.name().to_owned(),
        backup,
        reason: omitted.cloned(),
        ..HoldingStatus::default()
    };
    match holding.copies().clone() {
        Copies::Elsewhere => HoldingStatus { copies: CopyState::Elsewhere, ..status },
        Copies::Single { changes, attachments } => HoldingStatus {
            copies: CopyState::Single,
            changes_only_here: changes,
            attachments_only_here: attachments,
            ..status
        },
        Copies::Unknown(reason) => {
            HoldingStatus { copies: CopyState::Unknown, reason: Some(reason), ..status }
        }
    }
}

/// Runs the checks that apply to any replica on that of a space, and fills in its counts.
async fn examine(
    replica: &Identity,
    status: &mut HoldingStatus,
    person: &Facts,
) -> Result<Vec<Finding>, ApiError> {
    let facts = Facts::of(replica).await?;
    let (conflicts, mut findings) = warnings::conflicts(replica, &facts).await;
    status.conflicts = conflicts;
    status.unconfirmed = if facts.removed.is_some() { 0 } else { facts.unplaced() };
    let kind = &status.kind;
    findings.extend(health::warnings(replica, &facts).await?);
    if let waiting @ 1.. = review::summary(replica, &facts).await?.waiting {
        let detail = format!("{} in quarantine", counted(waiting, "change"));
        findings.push(Finding::warning(kind, detail, "rhizome quarantine list"));
        findings.extend(rollback::voided(replica, kind).await?);
    }
    for action in findings.iter_mut().filter_map(|finding| finding.action.as_mut()) {
        add_space_flag(action, &status.name);
    }
    if let missing @ 1.. = block_in_place(|| count_missing_current(replica, &facts))? {
        let detail = format!("{} missing", counted(missing, "attachment"));
        findings.push(Finding::warning(kind, detail, "wait for a device that has them"));
    }
    if let Some(cause) = replica.handle.store().failed() {
        findings.push(Finding::problem(
            kind,
            format!("disk write failed: {cause}"),
            "rhizome stop",
        ));
    }
    if replica.is_damaged() {
        findings.push(Finding::problem(
            kind,
            "segments are corrupt".to_owned(),
            "rhizome log verify",
        ));
    }
    findings.extend(rollback::notices(replica, &facts).await);
    findings.extend(single_copy(status, &facts, person));
    Ok(findings)
}

/// Makes a suggested command act on the space, if the suggestion ends with one that can.
fn add_space_flag(action: &mut String, space: &str) {
    let Some((_, command)) = action.rsplit_once("rhizome ") else { return };
    let method = command.split(' ').take(2).collect::<Vec<_>>().join(".");
    if rhizome_api::space::is_routed(&method) {
        *action += &format!(" --space {}", word(space));
    }
}

fn single_copy(status: &HoldingStatus, space: &Facts, person: &Facts) -> Option<Finding> {
    if status.copies != CopyState::Single || space.removed.is_some() {
        return None;
    }
    let counts =
        [(status.changes_only_here, "change"), (status.attachments_only_here, "attachment")];
    let counts = counts.into_iter().filter(|(count, _)| *count > 0);
    let what = counts.map(|(count, noun)| counted(count, noun)).collect::<Vec<_>>().join(" and ");
    let is_receiving = space.others().any(|it| {
        it.kind != DeviceKind::Browser && space.is_connected(&it.id) && !space.is_full(it)
    });
    let name = word(&status.name);
    let action = if is_receiving {
        format!("to wait for the upload: rhizome data settle --level copied --space {name}")
    } else if space.voted_elsewhere() {
        "keep this device until the space's host has received them".to_owned()
    } else if person.others().any(|it| it.kind == DeviceKind::CloudPeer) {
        format!("rhizome space host {name}")
    } else {
        "bring another device of the space online, or add a cloud peer".to_owned()
    };
    Some(Finding::warning(&status.kind, format!("{what} on this device only"), action))
}

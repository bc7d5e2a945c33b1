//! Lists folders as holdings. A folder is as safe as the identity or space that holds it, unless
//! it has files that are unsaved, lost or stored only once.

mod risks;

use crate::catalog::{self, Known};
use crate::folders::Folders;
use crate::list::Entry;
use crate::unsaved::Unsaved;
use crate::worker::Blocked;
use rhizome_api::folder::Phase;
use rhizome_api::format::counted;
use rhizome_api::safety::{Risk, RiskKind};
use rhizome_api::status::Finding;
use rhizome_api::{ApiError, DeviceKind, word};
use rhizome_node::holdings::{Backup, Copies, FOLDER, Holding};
use rhizome_node::identity::facts::Facts;
use rhizome_node::{Identity, Node};
use std::sync::Arc;

const NO_SPACE: &str = "its space is not available on this device";

/// The most files that a warning names.
const NAMED_MAX: usize = 3;

/// One holding for each folder, including those that this device does not sync.
pub(crate) async fn list(node: &Node, identity: &Arc<Identity>) -> Result<Vec<Holding>, ApiError> {
    let known = catalog::all(node, identity)?;
    let own = match known.iter().any(|it| it.space.is_none()) {
        true => Copies::of(identity).await,
        false => Copies::Elsewhere,
    };
    let spaces = match known.iter().any(|it| it.space.is_some()) {
        true => rhizome_sharing::holdings(node, identity).await?,
        false => Vec::new(),
    };
    let pinned_ms = node.hooks().filter_map(|hook| hook.backed_up_ms(node, identity)).max();
    let mut holdings = Vec::with_capacity(known.len());
    let replicas = Vec::from_iter(known.chunk_by(|a, b| a.space_id() == b.space_id()));
    for folders in replicas {
        let (copies, backup) = match folders[0].space_id() {
            None => (own.clone(), Backup::InIdentity),
            Some(id) => in_space(spaces.iter().find(|space| space.id() == id)),
        };
        let has_unsent = matches!(copies, Copies::Single { attachments: 1.., .. });
        let pinned_ms = pinned_ms.filter(|_| matches!(backup, Backup::InIdentity));
        let found = Box::pin(risks::of(node, folders, has_unsent, pinned_ms)).await?;
        for (one, risks) in folders.iter().zip(found) {
            let full_host = Box::pin(full_host(one, risks.only_here())).await;
            let others = full_host.into_iter().chain(second_vault(one, &known));
            let others = others.chain(crate::conflicts::finding(node, one));
            let inherited = (copies.clone(), backup.clone());
            holdings.push(holding(node, one, inherited, risks.into_vec()).with_findings(others));
        }
    }
    Ok(holdings)
}

/// Lowers what a folder inherits from its replica to match its risks.
fn holding(
    node: &Node,
    known: &Known,
    (mut copies, mut backup): (Copies, Backup),
    mut risks: Vec<Risk>,
) -> Holding {
    let (id, name) = (known.folder.id(), known.label());
    let id = known.space_id().map_or_else(|| id.to_string(), |space| format!("{space}/{id}"));
    if let Some(worst) = risks.first() {
        let same = risks.iter().filter(|risk| risk.kind == worst.kind);
        let reason = worst.kind.describe(same.map(|risk| risk.count).sum());
        let is_lost = worst.kind == RiskKind::Lost;
        if is_lost && matches!(backup, Backup::InIdentity) {
            backup = Backup::Missing(reason.clone());
        }
        if is_lost || copies == Copies::Elsewhere {
            copies = Copies::Unknown(reason);
        }
    }
    let mut findings = findings(node, known);
    if let Some(unsaved) = Unsaved::of(node, known, |_| true) {
        risks.extend(Risk::of(
            RiskKind::Unsaved,
            &name,
            unsaved_paths(node, known),
            unsaved.hint(),
        ));
        let reason = unsaved.reason();
        copies = Copies::Unknown(reason.to_owned());
        if matches!(backup, Backup::InIdentity) {
            backup = Backup::Missing(reason.to_owned());
        }
        // A mount point is no failure of the sync, so it has no finding yet.
        if findings.is_empty() && known.entry.is_some() {
            findings.push(Finding::warning(FOLDER, format!("{name}: {reason}"), unsaved.hint()));
        }
    }
    Holding::new(FOLDER, id, name, copies, backup).with_findings(findings).with_risks(risks)
}

fn unsaved_paths(node: &Node, known: &Known) -> Vec<String> {
    let Some(entry) = &known.entry else { return Vec::new() };
    let view = Folders::of(node).worker(node, entry.key).view();
    view.unsaved.iter().map(|it| it.path.clone()).collect()
}

/// What a folder inherits from the holding of its space.
fn in_space(space: Option<&Holding>) -> (Copies, Backup) {
    let copies = space.map_or(Copies::Unknown(NO_SPACE.to_owned()), |it| it.copies().clone());
    let backup = match space.map(Holding::backup) {
        // The space's holding stands for it in backups, also if that fails.
        Some(Backup::Replica(_) | Backup::InIdentity) => Backup::InIdentity,
        Some(Backup::Excluded(why) | Backup::Missing(why)) => Backup::Excluded(why.clone()),
        None => Backup::Excluded(NO_SPACE.to_owned()),
    };
    (copies, backup)
}

/// A full host stops no saving, so nothing in the folder's own state shows that a copy is lacking.
/// A host also reports that it is full when it has declined one file but accepts smaller ones.
async fn full_host(known: &Known, only_here: Option<&Risk>) -> Option<Finding> {
    let replica = known.replica.as_ref().filter(|_| known.entry.is_some())?;
    let facts = Facts::of(replica).await.ok()?;
    let host = facts.others().find(|it| it.kind == DeviceKind::CloudPeer && facts.is_full(it))?;
    let detail = format!(
        "{}: {} is full or a file is too large for it, so files that do not fit have no copy \
         there{}",
        known.label(),
        host.name,
        only_here.map(name_files).unwrap_or_default()
    );
    let action = format!("ask for a larger quota, or: rhizome folder expire {}", known.argument());
    Some(Finding::warning(FOLDER, detail, action))
}

fn name_files(risk: &Risk) -> String {
    let named = &risk.paths[..risk.paths.len().min(NAMED_MAX)];
    let more = match risk.count - named.len() as u64 {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    format!("; only this device has {}{more}", named.join(", "))
}

/// What keeps this device's directory from being in sync.
fn findings(node: &Node, known: &Known) -> Vec<Finding> {
    let Some(entry) = &known.entry else { return Vec::new() };
    let name = known.label();
    let (view, argument) = (Folders::of(node).worker(node, entry.key).view(), known.argument());
    let warning = |text: &str, action| Finding::warning(FOLDER, format!("{name}: {text}"), action);
    if entry.paused {
        let action = format!("rhizome folder resume {argument}");
        return vec![warning("paused, so changes to its files are not saved", action)];
    }
    let mut findings = Vec::from_iter(
        view.obstacle(entry).map(|it| warning(&format!("paused: {}", it.reason), it.hint)),
    );
    let report = view.report.clone().unwrap_or_default();
    let is_saving = view.progress.is_some_and(|progress| progress.phase == Phase::Uploading);
    if findings.is_empty() && (report.to_save > 0 || is_saving || !view.is_current) {
        let text = match report.to_save {
            0 => "its directory may have changes that are not saved yet".to_owned(),
            count => format!("{} not saved yet", counted(count, "change is", "changes are")),
        };
        findings.push(warning(&text, format!("rhizome folder wait {argument}")));
    }
    if let held @ 1.. = report.held_local + report.held_incoming {
        let text = format!("{} confirmation", counted(held, "deletion awaits", "deletions await"));
        findings.push(warning(&text, format!("rhizome folder status {argument}")));
    }
    if report.failed > 0 {
        let text = format!("{} not synced", counted(report.failed, "path is", "paths are"));
        findings.push(warning(&text, format!("rhizome folder status {argument}")));
    }
    findings
}

/// Linking, or adding vaults offline, can leave two main vaults. They share the notes but not
/// their other files, so every device is told to use the first by name.
fn second_vault(one: &Known, all: &[Known]) -> Option<Finding> {
    let entry = one.entry.as_ref().filter(|_| one.folder.notes)?;
    let scope = one.folder.note_scope();
    let first =
        all.iter().find(|it| it.folder.note_scope() == scope && it.space_id() == one.space_id());
    let first = first.filter(|first| first.folder.name != one.folder.name)?;
    let detail = format!("{}: the folder {} also holds the notes", one.label(), first.label());
    let action = format!(
        "to share pictures too: {}, then: rhizome folder add {} --name {}",
        entry.remove_command(),
        word(&entry.dir.to_string_lossy()),
        first.argument()
    );
    Some(Finding::warning(FOLDER, detail, action))
}

/// The faults that no holding of `identity` shows: an unusable list, and the stopped folders of
/// other identities, such as the one that this device was removed from.
pub(crate) fn other_findings(node: &Node, identity: &Identity) -> Vec<Finding> {
    if identity.hosted || identity.is_space() {
        return Vec::new();
    }
    let (folders, id) = (Folders::of(node), identity.id().to_string());
    if let Err(error) = folders.checked_list() {
        let detail = format!("no folder syncs: {}", error.message);
        return vec![Finding::problem(FOLDER, detail, error.hint.unwrap_or_default())];
    }
    let stopped = |entry: &Entry| {
        let Blocked { reason, hint, .. } =
            folders.worker(node, entry.key).view().obstacle(entry)?;
        let detail = format!("{} of another identity: paused: {reason}", entry.shown());
        Some(Finding::warning(FOLDER, detail, hint))
    };
    folders.list().folders.iter().filter(|it| it.identity != id).filter_map(stopped).collect()
}

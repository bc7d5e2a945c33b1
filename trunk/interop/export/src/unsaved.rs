//! Saves the synced directories before a command that relies on the pod having their files, and
//! asks the pod what it still lacks.

use crate::{Observer, Stage};
use rhizome_api::folder::{FolderStatus, ListAnswer, StatusRequest, WaitRequest};
use rhizome_api::holding::{BackupCoverage, CopyState, HoldingStatus};
use rhizome_api::safety::{Risk, RiskKind};
use rhizome_api::{self as api, Empty};
use rhizome_home::client::{Client, Next};
use rhizome_node::holdings::FOLDER;

/// Scans and saves the client's folders, reports them to the observer, and returns them.
///
/// It cannot fail, because an export must not depend on the folders' health. The pod reports what
/// it has not saved among its holdings.
pub async fn save(client: &Client, observer: &dyn Observer) -> Vec<FolderStatus> {
    let folders = match while_saving(client, observer).await {
        Some(answer) => answer.folders,
        None => statuses(client).await,
    };
    observer.saved(&folders);
    folders
}

/// Has the pod save the client's folders as it does before a backup, and returns their status.
async fn while_saving(client: &Client, observer: &dyn Observer) -> Option<ListAnswer> {
    let request = WaitRequest { only_saving: true, ..WaitRequest::default() };
    let mut events = client.stream::<api::FolderWait>(&request).await.ok()?;
    let meter = observer.begin(Stage::Saving);
    loop {
        match events.next().await.ok()? {
            Next::Event(event) => meter.saving(event),
            Next::Done(answer) => return Some(answer),
        }
    }
}

/// The client's folders, or none if the pod cannot list them.
pub async fn statuses(client: &Client) -> Vec<FolderStatus> {
    let status = client.call::<api::FolderStatus>(&StatusRequest::default()).await;
    status.map(|(answer, _)| answer.folders).unwrap_or_default()
}

/// A message for each of `folders` whose directory may have files that the pod lacks.
pub async fn describe(folders: &[FolderStatus], client: &Client) -> Vec<String> {
    if folders.is_empty() {
        return Vec::new();
    }
    // The status of a space lists no holdings.
    let status = client.clone().without_space().call::<api::Status>(&Empty {}).await;
    let (mut holdings, risks) = match status {
        Ok((status, _)) => (status.holdings, status.safety.unwrap_or_default().risks),
        Err(error) => return vec![format!("cannot check the synced folders: {}", error.message)],
    };
    let ids = Vec::from_iter(folders.iter().map(holding_id));
    holdings.retain(|it| it.kind == FOLDER && ids.contains(&it.id));
    holdings.retain(|it| lacks_files(it, &risks));
    let lines = holdings.into_iter().map(|it| (it.name, it.reason.unwrap_or_default()));
    lines.map(|(name, why)| format!("the folder {name} is incomplete: {why}")).collect()
}

/// Whether a folder may have unsaved or lost files. A file with one copy is neither.
///
/// A paused folder has no risk, because its unsaved paths are unknown. So the reason decides, which
/// counts the files with one copy only if nothing worse applies.
fn lacks_files(folder: &HoldingStatus, risks: &[Risk]) -> bool {
    let is_reason = |kind: RiskKind| {
        let own = risks.iter().filter(|it| it.holding == folder.name && it.kind == kind);
        folder.reason == Some(kind.describe(own.map(|it| it.count).sum()))
    };
    folder.copies == CopyState::Unknown
        && folder.backup != BackupCoverage::Included
        && ![RiskKind::OneCopy, RiskKind::DirectoryOnly, RiskKind::Unavailable]
            .into_iter()
            .any(is_reason)
}

fn holding_id(folder: &FolderStatus) -> String {
    match &folder.space {
        Some(space) => format!("{space}/{}", folder.id),
        None => folder.id.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_that_backups_exclude_lacks_no_file_that_has_one_copy() {
        let risk = |kind| Risk::of(kind, "Trip/docs", ["scan".to_owned()], "").unwrap();
        let folder = |reason: &str| HoldingStatus {
            name: "Trip/docs".to_owned(),
            copies: CopyState::Unknown,
            backup: BackupCoverage::Excluded,
            reason: Some(reason.to_owned()),
            ..HoldingStatus::default()
        };
        let one_copy = [risk(RiskKind::OneCopy)];
        assert!(!lacks_files(&folder(&RiskKind::OneCopy.describe(1)), &one_copy));
        assert!(lacks_files(&folder("it is paused"), &one_copy));
        for kind in [RiskKind::Unsaved, RiskKind::Lost] {
            let risks = [risk(kind), risk(RiskKind::OneCopy)];
            assert!(lacks_files(&folder(&kind.describe(1)), &risks));
        }
    }
}

//! Finds the current files of a folder that have one copy or none.
//!
//! A pod cannot see another pod's directory. A file that only the cloud peer stores is therefore
//! reported by the pod that saved it, which knows whether its directory still has the file.

use crate::catalog::Known;
use crate::folders::Folders;
use crate::list::Entry;
use crate::methods::selects;
use crate::sent::SentFiles;
use rhizome_api::ApiError;
use rhizome_api::safety::{Risk, RiskKind};
use rhizome_files::{Digest, FolderId, Version};
use rhizome_node::Node;
use rhizome_node::file_cache::{Derived, Exposure, Scope, Storage};
use std::collections::BTreeMap;
use std::time::UNIX_EPOCH;

/// Why a file is at risk. Each cause has its own remedy.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Cause {
    Lost,
    /// No known device has it, but one that has not answered may.
    Unanswered,
    /// No pod has room for it.
    OnlyInDirectories,
    OnlyInPin,
    OnlyHere,
    OnlyElsewhere,
}

/// The copies of a file outside the encrypted stores.
#[derive(Clone, Copy, Default)]
struct OtherCopies {
    is_in_directory: bool,
    is_in_pin: bool,
    is_from_other_pod: bool,
}

/// The risks of one folder.
#[derive(Clone, Default)]
pub(super) struct Risks(BTreeMap<Cause, Risk>);

impl Risks {
    /// The files that no other device has.
    pub(super) fn only_here(&self) -> Option<&Risk> {
        self.0.get(&Cause::OnlyHere)
    }

    /// All of them, lost files first.
    pub(super) fn into_vec(self) -> Vec<Risk> {
        self.0.into_values().collect()
    }
}

/// What the risks of a folder depend on, besides its replica and directory.
#[derive(Clone, PartialEq)]
struct Subject {
    id: FolderId,
    label: String,
    entry: Option<Entry>,
    is_written: bool,
    sent: Option<SentFiles>,
}

/// Status reads a file up to this size if its time is not the version's.
const HASHED_BYTES_MAX: u64 = 1 << 20;

/// FAT rounds the times of files to this.
const TIME_PRECISION_MS: u64 = 2000;

/// The risks of each of the folders of one replica. A pin has the versions from before `pinned_ms`.
///
/// There are none if the replica is unavailable, which its own holding reports.
pub(super) async fn of(
    node: &Node,
    folders: &[Known],
    has_unsent: bool,
    pinned_ms: Option<u64>,
) -> Result<Vec<Risks>, ApiError> {
    let none = vec![Risks::default(); folders.len()];
    let Some(replica) = folders.iter().find_map(|it| it.replica.as_deref()) else {
        return Ok(none);
    };
    let subjects = Vec::from_iter(folders.iter().map(|known| Subject::of(node, known)));
    let is_complete = subjects.iter().all(Subject::is_complete)
        && Exposure::has_every_file(replica).await.unwrap_or(false);
    let scope = match (has_unsent, is_complete) {
        (false, true) => return Ok(none),
        (true, true) => Scope::Unsent,
        (false, false) => Scope::Remote,
        (true, false) => Scope::All,
    };
    let mut is_available = false;
    let found = Exposure::cached(replica, scope, (subjects.clone(), pinned_ms), |exposure| {
        is_available = true;
        find(folders, &subjects, exposure, pinned_ms)
    });
    let found = found.await;
    if found.is_err() && !is_available { Ok(none) } else { found }
}

/// Reads the versions that may be at risk. `subjects` has one element for each of the `folders`.
fn find(
    folders: &[Known],
    subjects: &[Subject],
    exposure: &Exposure<'_>,
    pinned_ms: Option<u64>,
) -> Result<Derived<Vec<Risks>>, ApiError> {
    let (has_unheld, has_remote) = (exposure.has_files_without_peer(), exposure.has_remote_files());
    let may_have_risks = |at: &usize| {
        let is_exposed = has_unheld || (has_remote && !subjects[*at].is_complete());
        is_exposed && folders[*at].replica.is_some() && !exposure.is_outdated()
    };
    let positions: BTreeMap<FolderId, usize> =
        (0..folders.len()).filter(may_have_risks).map(|at| (subjects[at].id, at)).collect();
    let mut paths = vec![BTreeMap::<Cause, Vec<String>>::new(); folders.len()];
    let mut is_perishable = false;
    // A complete directory is the second copy of each file that one other device stores.
    let or_one = positions.values().any(|at| !subjects[*at].is_complete());
    exposure.each_current(
        &Vec::from_iter(positions.keys().copied()),
        or_one,
        &mut |id, version| {
            let (Some(&at), Some(content)) = (positions.get(&id), &version.content) else { return };
            let storage = exposure.storage(content);
            let others = OtherCopies {
                is_in_directory: subjects[at].has(version, storage, &mut is_perishable),
                is_in_pin: pinned_ms.is_some_and(|pinned_ms| version.from_ms < pinned_ms),
                is_from_other_pod: exposure.is_other_pod(&version.device),
            };
            if let Some(cause) = cause(storage, others) {
                paths[at].entry(cause).or_default().push(version.path.to_string());
            }
        },
    )?;
    let risks = |(known, paths): (&Known, BTreeMap<Cause, Vec<String>>)| {
        let risk = |(cause, paths): (Cause, Vec<String>)| {
            let kind = match cause {
                Cause::Lost => RiskKind::Lost,
                Cause::Unanswered => RiskKind::Unavailable,
                Cause::OnlyInDirectories => RiskKind::DirectoryOnly,
                Cause::OnlyInPin | Cause::OnlyHere | Cause::OnlyElsewhere => RiskKind::OneCopy,
            };
            Some((cause, Risk::of(kind, &known.label(), paths, hint(cause, known, exposure))?))
        };
        Risks(paths.into_iter().filter_map(risk).collect())
    };
    Ok(Derived { value: folders.iter().zip(paths).map(risks).collect(), is_perishable })
}

impl Subject {
    fn of(node: &Node, known: &Known) -> Self {
        let is_written = known.entry.as_ref().is_some_and(|entry| is_written(node, entry));
        let sent = known.entry.as_ref().and_then(|entry| SentFiles::of(node, entry));
        let (id, label, entry) = (known.folder.id(), known.label(), known.entry.clone());
        Self { id, label, entry, is_written: is_written && sent.is_none(), sent }
    }

    /// Whether the directory has every file.
    fn is_complete(&self) -> bool {
        self.is_written && self.entry.as_ref().is_some_and(|entry| entry.only.is_empty())
    }

    /// Whether the directory has a file, where that matters. Reading the disk sets `has_looked`.
    fn has(&self, version: &Version, storage: Storage, has_looked: &mut bool) -> bool {
        let Some(entry) = &self.entry else { return false };
        match storage {
            Storage::Redundant | Storage::Here | Storage::OtherDirectory => false,
            Storage::OneHost | Storage::OnePod | Storage::OwnDirectory if self.is_written => {
                selects(&entry.only, &version.path)
            }
            Storage::OneHost
            | Storage::OnePod
            | Storage::OwnDirectory
            | Storage::Unknown
            | Storage::Lost => {
                *has_looked = true;
                self.sent.as_ref().map_or_else(|| is_on_disk(entry, version), |it| it.has(version))
            }
        }
    }
}

/// This pod's store and its directory are one copy, because they are on one device.
const fn cause(storage: Storage, others: OtherCopies) -> Option<Cause> {
    let OtherCopies { is_in_directory, is_in_pin, is_from_other_pod } = others;
    match storage {
        Storage::Redundant => None,
        Storage::Here | Storage::OneHost | Storage::OnePod if is_in_pin => None,
        Storage::Here => Some(Cause::OnlyHere),
        Storage::OneHost | Storage::OnePod if is_in_directory => None,
        Storage::OneHost if is_from_other_pod => None,
        Storage::OneHost | Storage::OnePod => Some(Cause::OnlyElsewhere),
        Storage::OtherDirectory if is_in_pin => None,
        Storage::OtherDirectory => Some(Cause::OnlyInDirectories),
        Storage::OwnDirectory | Storage::Unknown | Storage::Lost
            if is_in_directory && is_in_pin =>
        {
            None
        }
        Storage::OwnDirectory if is_in_directory => Some(Cause::OnlyInDirectories),
        Storage::Unknown | Storage::Lost if is_in_directory => Some(Cause::OnlyHere),
        Storage::Unknown => Some(Cause::Unanswered),
        Storage::OwnDirectory | Storage::Lost if is_in_pin => Some(Cause::OnlyInPin),
        Storage::OwnDirectory | Storage::Lost => Some(Cause::Lost),
    }
}

fn hint(cause: Cause, known: &Known, exposure: &Exposure<'_>) -> String {
    match cause {
        Cause::Lost => {
            let abandon = format!("rhizome folder abandon {}", known.argument());
            format!("{}; to give them up: {abandon}", recovery(known))
        }
        Cause::Unanswered if exposure.silent().is_empty() => {
            "keep the device that saved them online".to_owned()
        }
        Cause::Unanswered => format!("bring {} online", exposure.silent().join(", ")),
        Cause::OnlyInDirectories => "no pod has the disk space for a copy, so overwriting them \
            cannot be undone; to keep one on another disk: rhizome pin add NAME ADDRESS"
            .to_owned(),
        Cause::OnlyInPin => "only a pin has them; connect it, and run: rhizome pin sync".to_owned(),
        Cause::OnlyHere if exposure.is_alone() => "rhizome peer add INVITATION".to_owned(),
        Cause::OnlyHere => {
            let space = known.space_id().map(|id| format!(" --space {id}")).unwrap_or_default();
            let settle = format!("rhizome data settle --level copied{space}");
            match exposure.silent_hosts().join(", ").as_str() {
                "" if known.replica.as_deref().is_some_and(is_unconnected_space) => {
                    "bring another device of the space online, or add a cloud peer".to_owned()
                }
                "" => settle,
                hosts => {
                    format!("no copy on {hosts} can be confirmed until it is back; then: {settle}")
                }
            }
        }
        Cause::OnlyElsewhere => "rhizome folder cache all".to_owned(),
    }
}

fn is_unconnected_space(replica: &rhizome_node::Identity) -> bool {
    replica.is_space() && replica.connections().expected().is_empty()
}

/// How to get files back from a backup file.
fn recovery(known: &Known) -> String {
    let directory = match &known.entry {
        Some(entry) => entry.dir.display().to_string(),
        None => format!("DIR, and run: rhizome folder add DIR --name {}", known.argument()),
    };
    format!(
        "to recover them from a backup: rhizome --dir NEW config set lan false, then rhizome \
         --dir NEW backup restore FILE --offline, then rhizome --dir NEW export OUT, then copy \
         them from OUT to {directory}"
    )
}

/// Whether the last round found every selected file in the directory, so that none is looked up.
fn is_written(node: &Node, entry: &Entry) -> bool {
    let view = Folders::of(node).worker(node, entry.key).view();
    let is_running = view.is_current && !entry.paused && view.obstacle(entry).is_none();
    is_running && view.report.is_some_and(|it| it.to_write + it.failed + it.held_local == 0)
}

/// An earlier version often has the same size, so the time or the contents must match too.
fn is_on_disk(entry: &Entry, version: &Version) -> bool {
    let path = entry.dir.join(version.path.as_str());
    let Ok(found) = path.symlink_metadata() else { return false };
    if !found.is_file() || found.len() != version.size {
        return !found.is_dir() && found.len() == version.size;
    }
    let modified = found.modified().ok().and_then(|at| at.duration_since(UNIX_EPOCH).ok());
    let modified_ms = modified.and_then(|at| i64::try_from(at.as_millis()).ok());
    match modified_ms.map(|ms| ms.abs_diff(version.mtime_ms)) {
        Some(0) => true,
        _ if version.size <= HASHED_BYTES_MAX => {
            std::fs::read(path).is_ok_and(|contents| Digest::of(&contents) == version.sha256)
        }
        difference => difference.is_some_and(|ms| ms <= TIME_PRECISION_MS),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_or_a_pin_is_one_more_copy() {
        let none = OtherCopies::default();
        let directory = OtherCopies { is_in_directory: true, ..none };
        let pin = OtherCopies { is_in_pin: true, ..none };
        let other_pod = OtherCopies { is_from_other_pod: true, ..none };
        let causes = |storage| [none, directory, pin, other_pod].map(|it| cause(storage, it));
        let (here, elsewhere) = (Some(Cause::OnlyHere), Some(Cause::OnlyElsewhere));
        let (lost, unanswered) = (Some(Cause::Lost), Some(Cause::Unanswered));
        assert_eq!(causes(Storage::Redundant), [None; 4]);
        assert_eq!(causes(Storage::Here), [here, here, None, here]);
        assert_eq!(causes(Storage::OneHost), [elsewhere, None, None, None]);
        assert_eq!(causes(Storage::OnePod), [elsewhere, None, None, elsewhere]);
        assert_eq!(causes(Storage::Unknown), [unanswered, here, unanswered, unanswered]);
        let (listed, pinned) = (Some(Cause::OnlyInDirectories), Some(Cause::OnlyInPin));
        assert_eq!(causes(Storage::OwnDirectory), [lost, listed, pinned, lost]);
        assert_eq!(causes(Storage::OtherDirectory), [listed, listed, None, listed]);
        assert_eq!(causes(Storage::Lost), [lost, here, Some(Cause::OnlyInPin), lost]);
    }
}

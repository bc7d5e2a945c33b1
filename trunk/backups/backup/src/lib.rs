//! Encrypted backup files, which the recovery kit restores. Specified in `docs/format/backup.md`.
//!
//! - `create`: what a backup contains
//! - `verify`: verification without the recovery kit
//! - `schedule`: periodic backups and their retention
//! - `recovery`: the recovery kit, and restoring from a file or a cloud peer
//! - `dag`: the root block and its link lists
//! - `unconfirmed`: the events after the checkpoint
//! - `write`, `read`: the CAR file
//! - `live`: its blocks on this device, which files and pins copy
//! - `sets`, `blocks`, `spool`: choosing and reading those blocks
//! - `omitted`: the synced files that it lacks
//! - `spaces`: the backups of spaces, in a folder next to the file
//! - `listing`: the record that names those spaces
//! - `rank`: which of several backups has the newest data
#![expect(clippy::disallowed_methods, reason = "IO shell: owns connections, files and timers")]

mod blocks;
mod create;
mod dag;
mod listing;
mod live;
mod omitted;
pub mod rank;
mod read;
mod recovery;
mod schedule;
mod sets;
mod spaces;
mod spool;
mod unconfirmed;
mod verify;
mod write;

pub use blocks::SetReader;
pub use dag::Contents;
pub use live::LiveBackup;
pub use recovery::{Drill, PinTester, Referenced, SAMPLE_BYTES};
pub use spaces::{Plan, in_space, mark_absent, misses};
pub use write::write_error;

use read::Backup;
pub use read::{left_marker, whole_marker};
use rhizome_api::backup::BackupEvent;
use rhizome_api::{ApiError, Problem};
use rhizome_block::car;
use rhizome_node::{Features, PodOptions};
use std::path::Path;
use tokio::sync::mpsc;

/// Starts the trailer, which holds the offset of the second copy of everything but attachments.
const AGAIN: &[u8; 8] = b"rzagain\0";

/// Bytes of the trailer's section.
const AGAIN_SECTION_BYTES: usize = car::section_bytes(AGAIN.len() + 8);

/// Blocks between two progress events.
const PROGRESS_BLOCKS: u64 = 64;

type Events = mpsc::Sender<BackupEvent>;

/// Registers the backup schedule, and the methods that create, verify and restore backups.
pub fn register(features: &mut Features, options: &PodOptions) {
    schedule::register(features, options);
    rhizome_node::add_methods! { features;
        plain SnapshotExport => create::export;
        stream BackupCreate => create::create;
        stream BackupVerify => verify::verify;
        stream BackupSchedule => schedule::set;
        bare BackupUnschedule => schedule::remove;
        bare BackupList => schedule::list;
        bare RecoveryKit => recovery::kit;
        plain RecoveryConfirm => recovery::confirm;
        stream RecoveryTest => recovery::test;
        stream RecoveryRestore => recovery::restore;
        plain SpaceRestore => recovery::restore_space;
    }
}

/// Rejects a relative path: the pod's working directory is not the caller's.
fn absolute(path: &str) -> Result<&Path, ApiError> {
    let relative = || ApiError::new(Problem::USAGE, format!("`{path}` is not an absolute path"));
    Some(Path::new(path)).filter(|path| path.is_absolute()).ok_or_else(relative)
}

/// A sender that discards progress.
fn no_events() -> Events {
    mpsc::channel(1).0
}

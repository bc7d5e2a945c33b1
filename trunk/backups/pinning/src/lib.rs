//! Pins: incremental, audited backups on other storage. See `docs/decision/pins.md`.
//!
//! - `targets`: folders, S3 buckets, kubo nodes and pinning services behind one trait
//! - `head`: the root block of a pinned backup
//! - `audit`, `upload`: the two halves of a `run`
//! - `predecessor`: starting from the blocks of a removed device
//! - `schedule`: the stored pins, and when they run
//! - `history`, `choice`: the backups at a target, and which one a restore takes
//! - `methods`, `export`: the local API
//! - `source`, `repair`: giving a running pod what only its pins have
//! - `drill`: the recovery test of a pin
//! - `reader`: reading single files from a target, without a pod
#![expect(clippy::disallowed_methods, reason = "IO shell: owns HTTP clients, files and timers")]

mod audit;
mod choice;
mod drill;
mod export;
mod head;
mod history;
mod methods;
mod predecessor;
mod reader;
mod repair;
mod run;
mod schedule;
mod source;
mod targets;
mod upload;

pub use methods::location;
pub use reader::PinReader;

use rhizome_node::{Features, PodOptions};

type Events = tokio::sync::mpsc::Sender<rhizome_api::pin::PinEvent>;

/// Registers the pin schedule and the `pin.*` methods.
pub fn register(features: &mut Features, options: &PodOptions) {
    schedule::register(features, options);
    features.add_state(source::OpenTargets::default());
    features.add_state(repair::Unfound::default());
    features.add_state(rhizome_backup::PinTester(drill::test));
    rhizome_node::add_methods! { features;
        stream PinAdd => methods::add;
        bare PinList => methods::list;
        stream PinSync => methods::sync;
        stream PinVerify => methods::verify;
        plain PinRemove => methods::remove;
        stream PinSchedule => methods::schedule_folder;
        plain PinUnschedule => methods::unschedule;
        plain PinHistory => history::list;
        stream PinExport => export::export;
    }
}

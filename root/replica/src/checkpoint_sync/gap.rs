//! The history that a device lacks because its journal starts at a checkpoint.

use crate::checkpoint_sync::CertifiedCheckpoint;
use crate::checkpoint_sync::start::is_certified;
use crate::{Manifest, Membership, Order, PinPurpose};

pub(crate) fn origin_manifest(
    members: &Membership,
    order: &Order,
    checkpoint: &CertifiedCheckpoint,
) -> Option<Manifest> {
    Manifest::read(&checkpoint.manifest).ok().filter(|manifest| {
        manifest.purpose == PinPurpose::Snapshot
            && manifest.seen == checkpoint.certificate.seen
            && members.state().was_custodian(&manifest.author)
            && is_certified(members, order, &checkpoint.certificate)
    })
}

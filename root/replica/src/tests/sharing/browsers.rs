//! Spaces whose members sign in and out of browsers, and whose owners have no pod.

use super::*;
use crate::{Access, PinSet, Release, RevokeReason};
use rhizome_block::Block;
use rhizome_identity::DeviceKind;
use rhizome_log::Overlay;

impl World {
    fn enroll_browser(&mut self, member: &DeviceKeys) -> usize {
        let (keys, tick) = (self.fresh_keys(), self.tick());
        let new = NewDevice { kind: DeviceKind::Browser, ..device(&keys) };
        let request = enroll_request(self.state(HOST), member, &new, tick).unwrap();
        self.submit(HOST, request).unwrap();
        let at = self.start(HOST, keys);
        self.connect(at, HOST);
        self.settle();
        at
    }

    fn revoke_in_space(&mut self, at: usize, gone: usize) {
        let (device, reason) = (self.id(gone), RevokeReason::Retired);
        self.attempt(at, Command::Revoke { device, reason }).unwrap();
        self.settle();
    }

    /// Has `at` sign a release of the host's sets without any check, and send it to the host.
    /// Returns how many sets the host may then delete.
    fn release_all(&mut self, at: usize) -> usize {
        let (checkpoint, base, files) = (None, None, None);
        let (seen, sets) = (self.nodes[HOST].replica.applied(), self.pins(HOST).into_keys());
        let release =
            Release { checkpoint, seen, sets: sets.collect(), forgets: true, base, files };
        let block = release.sign(self.nodes[at].replica.keys().signing()).bytes.into();
        let from = self.id(at);
        self.step(HOST, Input::PeerSaid(from, crate::Message::Release { block }));
        self.settle();
        self.deletable()
    }

    fn deletable(&self) -> usize {
        let host = &self.nodes[HOST];
        let access = Access { index: &mut Overlay::new(&host.index), blocks: &host.shelf };
        let due = host.replica.release_ids().into_iter().collect();
        let garbage = host.replica.garbage(&access, &due).unwrap();
        assert!(garbage.start.is_none(), "the history stays");
        garbage.sets.len()
    }
}

#[test]
fn only_an_owners_browser_in_a_space_without_an_owners_pod_releases_attachments() {
    let (mut world, ana) = hosted();
    let ben = world.join(Role::Writer);
    let [owner, next, writer] = [&ana.key, &ana.key, &ben.key].map(|key| world.enroll_browser(key));
    let [photo, file] = [1, 2].map(|byte| Block::raw(vec![byte; 10]));
    world.pin(ben.at, PinSet::attachment(vec![photo.cid], vec![photo]));
    world.pin(ben.at, PinSet::files(vec![file.cid], vec![file]));
    world.settle();
    assert_eq!(world.release_all(owner), 0, "the founder is a pod");
    world.revoke_in_space(owner, FOUNDER);
    assert_eq!(world.release_all(writer), 0);
    assert_eq!(world.release_all(owner), 1, "the file set stays");
    world.revoke_in_space(next, owner);
    assert_eq!(world.deletable(), 1, "signing out does not cancel the release");
}

//! An owner continues from a copy that lacks later members, roles and epochs.

use super::*;
use rhizome_identity::{ControlBody, INVITES_MAX};

/// A space with the writer Ben, and Ana's phone, which is offline.
struct Story {
    world: World,
    ana: Person,
    ben: Person,
    phone: usize,
}

impl Story {
    fn new() -> Self {
        let (world, ana) = hosted();
        Self::of(world, ana)
    }

    fn of(mut world: World, ana: Person) -> Self {
        let ben = world.join(Role::Writer);
        let phone = world.enroll(HOST, &ana.key);
        world.disconnect(phone, HOST);
        Self { world, ana, ben, phone }
    }

    /// Cleo joins and writes twice. Ben's event depends on her first.
    fn late_member(&mut self) -> Person {
        let cleo = self.world.join(Role::Writer);
        self.world.post(cleo.at, "seen");
        self.world.post(self.ben.at, "reply");
        self.world.post(cleo.at, "unseen");
        cleo
    }

    fn lose_laptop_and_host(&mut self) {
        for at in (0..self.world.nodes.len()).filter(|at| *at != HOST) {
            self.world.disconnect(at, HOST);
        }
        self.world.reform(self.phone, self.phone, &[FOUNDER, HOST]);
    }

    fn meet_ben(&mut self) {
        self.world.sync(self.ben.at, self.phone);
    }

    fn quarantined(&self, at: usize) -> Vec<(DeviceId, u64, u64)> {
        let ranges = self.world.nodes[at].replica.quarantined();
        ranges.iter().map(|range| (range.log.author, range.after, range.to)).collect()
    }

    /// Whether any of a person's keys decrypts the current epoch of `at`.
    fn can_decrypt(&self, person: &Person, at: usize) -> bool {
        let state = self.world.state(at);
        [&person.key, &person.rescue, &self.world.nodes[person.at].keys].into_iter().any(|key| {
            let mut keys = ReplicaKeys::trusted(state.root(), key.clone());
            keys.learn(state);
            keys.has_epoch(&state.epoch().id)
        })
    }

    fn carry(&mut self, key: &DeviceKeys) -> Option<ControlRecord> {
        let tick = self.world.tick();
        let node = &self.world.nodes[self.phone];
        let mut overlay = rhizome_log::Overlay::new(&node.index);
        let access = Access { index: &mut overlay, blocks: &node.shelf };
        node.replica.carry_with_member_keys(tick, &access, std::slice::from_ref(key))
    }
}

#[test]
fn a_stranded_device_gets_no_keys_and_counts_only_as_far_as_members_depend_on_it() {
    let mut story = Story::new();
    let cleo = story.late_member();
    story.lose_laptop_and_host();
    story.meet_ben();
    story.world.post(story.ben.at, "later");
    let device = story.world.id(cleo.at);
    for at in [story.phone, story.ben.at] {
        story.world.reopen(at, false);
        assert_eq!(story.world.effective(at), ["seen", "reply", "later"]);
        assert_eq!(story.quarantined(at), [(device, 1, 2)]);
        assert!(!story.world.state(at).is_live(&device) && !story.can_decrypt(&cleo, at));
    }
}

#[test]
fn stranded_events_without_dependents_are_quarantined_and_add_no_member() {
    let mut story = Story::new();
    let cleo = story.world.join(Role::Writer);
    story.world.post(cleo.at, "alone");
    story.lose_laptop_and_host();
    story.meet_ben();
    story.world.post(story.ben.at, "later");
    let device = story.world.id(cleo.at);
    assert_eq!(story.world.effective(story.phone), ["later"]);
    assert_eq!(story.quarantined(story.ben.at), [(device, 0, 1)]);
    assert!(story.world.state(story.phone).device(&device).is_none());
}

#[test]
fn a_long_losing_branch_still_proves_the_enrollment() {
    let mut story = Story::new();
    for _ in 0..40 {
        for dormant in [true, false] {
            let device = story.world.id(story.phone);
            story.world.attempt(FOUNDER, Command::Dormant { device, dormant }).unwrap();
        }
    }
    story.late_member();
    story.lose_laptop_and_host();
    story.meet_ben();
    assert_eq!(story.world.effective(story.phone), ["seen", "reply"]);
}

#[test]
fn a_restored_owner_carries_lost_epochs_with_its_member_key() {
    let mut story = Story::new();
    story.late_member();
    story.phone = story.world.enroll(story.phone, &story.ana.key);
    story.world.disconnect(story.phone, story.ben.at + 1);
    story.lose_laptop_and_host();
    story.meet_ben();
    assert!(story.world.effective(story.phone).is_empty());
    let (unrelated, key) = (story.world.fresh_keys(), story.ana.key.clone());
    assert_eq!(story.carry(&unrelated), None);
    while let Some(record) = story.carry(&key) {
        story.world.attempt(story.phone, Command::Take(Box::new(record))).unwrap();
    }
    story.meet_ben();
    assert_eq!(story.world.effective(story.phone), ["seen", "reply"]);
}

#[test]
fn a_lost_promotion_blocks_no_writer_and_grants_no_role() {
    let (mut world, ana) = hosted();
    let dan = world.join(Role::Reader);
    let mut story = Story::of(world, ana);
    story.world.set_role(&dan, Role::Writer);
    story.world.post(dan.at, "promoted");
    story.world.post(story.ben.at, "reply");
    story.lose_laptop_and_host();
    story.meet_ben();
    for at in [story.phone, story.ben.at] {
        assert_eq!(story.world.effective(at), ["reply"]);
    }
    assert_eq!(story.quarantined(story.ben.at), [(story.world.id(dan.at), 0, 1)]);
    let again = story.world.enroll(story.phone, &dan.key);
    assert_eq!(story.world.state(again).role_of(&story.world.id(again)), Some(Role::Reader));
}

#[test]
fn a_placeholder_without_its_departure_gets_no_secret_and_is_removed() {
    let (mut world, ana) = hosted();
    let tablet = world.enroll(HOST, &ana.key);
    world.disconnect(tablet, HOST);
    let mut story = Story::of(world, ana);
    let cleo = story.late_member();
    story.lose_laptop_and_host();
    story.meet_ben();
    let (device, chain) = (story.world.id(cleo.at), story.world.chain(story.phone));
    let join = chain.iter().position(|record| record.admits(&device)).unwrap();
    for record in &chain[..=join] {
        story.world.command(tablet, Command::Take(Box::new(record.clone())));
    }
    story.world.command(tablet, Command::Rotate);
    assert!(story.world.state(tablet).is_live(&device) && !story.can_decrypt(&cleo, tablet));

    story.world.disconnect(story.ben.at, story.phone);
    story.world.cut_from(story.phone, chain[join + 1].cid());
    story.world.reopen(story.phone, false);
    story.world.step(story.phone, Input::Opened);
    assert!(!story.world.state(story.phone).device(&device).unwrap().is_live());
}

#[test]
fn a_refused_placeholder_is_retried_after_the_control_log_changes() {
    let mut story = Story::new();
    story.late_member();
    story.lose_laptop_and_host();
    let keys = [(); INVITES_MAX].map(|()| PublicKeys::of(&story.world.fresh_keys()));
    for key in keys {
        let invite = SpaceCommand::Invite { key, role: Role::Reader, uses: 1, expires_ms: 1 << 46 };
        story.world.change(story.phone, invite).unwrap();
    }
    story.meet_ben();
    assert!(story.world.effective(story.phone).is_empty());
    story.world.change(story.phone, SpaceCommand::CloseInvite { key: keys[0].signing }).unwrap();
    story.meet_ben();
    assert_eq!(story.world.effective(story.phone), ["seen", "reply"]);
}

#[test]
fn a_writer_cannot_forge_the_evidence_of_an_enrollment() {
    let mut story = Story::new();
    let (request, keys) = story.world.enrolling(HOST, &story.ben.key);
    let body = ControlBody::Space(rhizome_identity::SpaceChange::Request(request.into()));
    let forged = story.world.signed(story.ben.at, None, body);
    story.lose_laptop_and_host();
    story.meet_ben();
    let message = Message::Control { records: vec![forged.to_bytes().into()] };
    story.world.step(story.phone, Input::PeerSaid(story.world.id(story.ben.at), message));
    let mut evidence = story.world.nodes[story.phone].replica.members.lost();
    assert!(!evidence.any(|record| record.admits(&keys.device_id())));
}

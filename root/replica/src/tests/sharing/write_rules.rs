//! The switch to write rules: rosters in the deliveries.

use super::*;
use rhizome_log::Delivery;

/// Whether the signer of each effective event was an owner, by the roster before it.
fn owner_flags(world: &World, at: usize) -> Vec<Option<bool>> {
    let (mut roster, mut flags) = (None, Vec::new());
    for delivery in &world.nodes[at].delivered {
        let author = match delivery {
            Delivery::Effective { event, .. } => event.log.author,
            Delivery::PendingTookEffect { log, .. } => log.author,
            Delivery::Roster(new) => {
                roster = Some(new);
                continue;
            }
            _ => continue,
        };
        flags.push(roster.map(|it| it.signer(&author).unwrap().is_owner));
    }
    flags
}

#[test]
fn a_late_device_sees_each_role_as_it_was_at_the_event() {
    let (mut world, _) = hosted();
    let ben = world.join(Role::Writer);
    world.post(ben.at, "before the switch");
    world.change(FOUNDER, SpaceCommand::EnableWriteRules).unwrap();
    world.post(ben.at, "as a writer");
    world.set_role(&ben, Role::Owner);
    world.post(ben.at, "as an owner");
    world.set_role(&ben, Role::Writer);
    let late = world.join(Role::Reader);
    for at in [FOUNDER, late.at] {
        assert_eq!(owner_flags(&world, at), [None, Some(false), Some(true)]);
    }
}

#[test]
fn a_switch_that_loses_a_fork_is_reissued() {
    let (mut world, _) = hosted();
    let ben = world.join(Role::Writer);
    world.disconnect(FOUNDER, HOST);
    world.change(FOUNDER, SpaceCommand::EnableWriteRules).unwrap();
    world.enroll(HOST, &ben.key);
    world.sync(FOUNDER, HOST);
    assert!(world.nodes[ben.at].replica.has_write_rules());
}

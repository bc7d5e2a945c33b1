//! A cloud peer that orders alone and is put back from a backup: what it has placed since comes
//! back to it piece by piece, and the control records first.

use super::reform::{LAPTOP, agree, meet, part, three};
use rhizome_identity::DeviceKind::Phone;

#[test]
fn a_host_that_was_put_back_places_no_record_before_the_order_that_has_it() {
    for is_newcomer in [false, true] {
        let (mut world, phone, cloud) = three();
        let before = world.fork(cloud);
        world.write(LAPTOP, "notes", b"late");
        world.settle();
        let tablet = world.link(LAPTOP, Phone);
        let all = [LAPTOP, phone, tablet, cloud];
        world.connect(tablet, cloud);
        world.settle();
        part(&mut world, &all);
        world.restore(cloud, before);

        world.connect(if is_newcomer { tablet } else { LAPTOP }, cloud);
        world.settle();
        part(&mut world, &all);
        meet(&mut world, &all);
        world.write(LAPTOP, "notes", b"more");
        world.settle();
        agree(&world, &all, &["begin", "late", "more"]);
    }
}

//! Work follows the change, and the trees leave memory.

use super::{DESK, LAPTOP, Rig, path};

/// Two devices that have synced `count` files, and cache 16 kB of each index.
fn paged(count: u32) -> Rig {
    let mut rig = Rig::with(["a"]);
    rig.world.borrow_mut().plan.loses_track = false;
    for device in [LAPTOP, DESK] {
        rig.configure(device, |config| {
            (config.limits.page_bytes, config.limits.cached_pages_max) = (1024, 16);
        });
        rig.restart(device);
    }
    for number in 0..count {
        rig.write(LAPTOP, &format!("{}/{number}", number / 100), &[number]);
    }
    assert_eq!(rig.sync().map(|report| report.files), [u64::from(count) + 1; 2]);
    rig
}

/// The pages that both devices read back during `work`.
fn reads(rig: &mut Rig, work: impl FnOnce(&mut Rig)) -> u64 {
    let count = |rig: &Rig| rig.world.borrow().scratch.lock().unwrap().reads;
    let before = count(rig);
    work(rig);
    count(rig) - before
}

#[test]
fn a_change_reads_few_pages_whatever_the_size_of_the_folder() {
    let counts = [300, 3000].map(|count| {
        let mut rig = paged(count);
        let idle = reads(&mut rig, |rig| drop(rig.sync()));
        let changes = reads(&mut rig, |rig| {
            rig.write(LAPTOP, "1/150", &[7, 8]);
            rig.rename(LAPTOP, "2/250", "0/moved");
            rig.remove(LAPTOP, "0/50");
            rig.sync();
        });
        assert_eq!(rig.read(DESK, "1/150"), Some(vec![7, 8]));
        assert_eq!((rig.read(DESK, "0/moved"), rig.read(DESK, "0/50")), (Some(vec![250]), None));
        let scan = reads(&mut rig, |rig| {
            rig.engine(DESK).rescan();
            rig.round(DESK);
        });
        [idle, changes, scan]
    });
    let [[small_idle, small, _], [large_idle, large, large_scan]] = counts;
    assert_eq!([small_idle, large_idle], [0, 0]);
    // Three changes on two devices, each in at most two pages of four maps.
    assert!(small > 0 && small.max(large) <= 3 * 2 * 2 * 4, "{counts:?}");
    println!("pages read when idle, for three changes and by a scan: {counts:?}");
    // So many reads show that the pages were not in memory.
    assert!(large_scan > 3000 * 200 / 1024, "{counts:?}");
}

#[test]
fn a_restart_with_paged_trees_saves_nothing_and_finds_a_deletion() {
    let mut rig = paged(1500);
    rig.restart(LAPTOP);
    rig.files(LAPTOP).nodes.remove(&path("7/777"));
    let rounds = [0, 2000].map(|ms| {
        rig.pass(ms);
        rig.round(LAPTOP)
    });
    assert_eq!(rounds.each_ref().map(|it| (it.done.saved, it.done.ended)), [(0, 0), (0, 1)]);
    assert!(!rounds[0].joining && rounds[1].files == 1500);
}

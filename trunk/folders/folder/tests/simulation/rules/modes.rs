//! Directories that sync in one direction. The desk has the mode.

use super::{DESK, LAPTOP, Rig};
use rhizome_folder::{Mode, Reason};

fn with_mode(mut rig: Rig, mode: Mode) -> Rig {
    rig.configure(DESK, |config| config.mode = mode);
    rig
}

#[test]
fn a_send_only_directory_lists_incoming_changes_and_applies_them_once_it_is_two_way() {
    let mut rig = with_mode(Rig::with(["deleted", "edited", "moved", "own"]), Mode::SendOnly);
    rig.remove(LAPTOP, "deleted");
    rig.write(LAPTOP, "edited", &[7]);
    rig.rename(LAPTOP, "moved", "there");
    rig.write(LAPTOP, "new", &[8]);
    rig.write(LAPTOP, ".rhizomeignore", &[9]);
    rig.sync();
    rig.restart(DESK);
    rig.remove(DESK, "own");
    rig.write(DESK, "sent", &[10]);
    let [_, report] = rig.sync();
    assert!(report.is_settled() && report.failed == 0, "{report:?}");
    assert_eq!(rig.names(DESK), ["deleted", "edited", "moved", "sent"]);
    assert_eq!(rig.read(DESK, "edited"), Some(vec![1]));
    let listed = rig.engine(DESK).skipped();
    assert!(listed.iter().all(|it| it.reason == Reason::ChangedElsewhere), "{listed:?}");
    assert_eq!(Vec::from_iter(listed.iter().map(|it| &it.path)), ["deleted", "edited", "moved"]);
    assert_eq!(rig.names(LAPTOP), [".rhizomeignore", "edited", "new", "sent", "there"]);

    let mut rig = with_mode(rig, Mode::TwoWay);
    rig.sync();
    assert_eq!(rig.names(DESK), rig.names(LAPTOP));
    assert_eq!(rig.read(DESK, "edited"), Some(vec![7]));
}

#[test]
fn a_sent_file_keeps_its_name_and_repeated_edits_make_one_conflict_copy() {
    let mut rig = with_mode(Rig::numbered(8), Mode::SendOnly);
    let names = rig.names(DESK);
    names.iter().for_each(|name| rig.write(LAPTOP, name, &[20]));
    rig.sync();
    for line in 21..24 {
        names.iter().for_each(|name| rig.write(DESK, name, &[line]));
        rig.sync();
        rig.sync();
        assert!(names.iter().all(|name| rig.read(LAPTOP, name) == Some(vec![line])));
    }
    let copies = Vec::from_iter(rig.names(LAPTOP).into_iter().filter(|it| !names.contains(it)));
    assert_eq!(copies.len(), names.len(), "{copies:?}");
    assert!(copies.iter().all(|name| rig.read(LAPTOP, name) == Some(vec![20])));
    assert_eq!((rig.names(DESK), rig.engine(DESK).skipped()), (names, Vec::new()));
}

#[test]
fn a_send_only_directory_saves_a_vanished_version_again() {
    let mut rig = with_mode(Rig::with(["a"]), Mode::SendOnly);
    let backup = rig.world.get_mut().network.replicas[DESK].clone();
    rig.write(DESK, "b", &[5]);
    rig.run(DESK);
    rig.world.get_mut().network.replicas[DESK] = backup;
    rig.restart(DESK);
    rig.sync();
    assert_eq!(rig.read(LAPTOP, "b"), Some(vec![5]));
}

#[test]
fn emptying_an_upload_only_directory_deletes_and_holds_nothing() {
    let mut rig = with_mode(Rig::numbered(30), Mode::UploadOnly);
    rig.remove(DESK, "d");
    let [_, report] = rig.sync();
    assert!(report.is_settled() && report.held_local == 0, "{report:?}");
    assert_eq!((rig.names(DESK).len(), rig.names(LAPTOP).len()), (0, 30));
    let mut rig = with_mode(rig, Mode::TwoWay);
    rig.sync();
    assert_eq!((rig.names(DESK).len(), rig.names(LAPTOP).len()), (30, 30));
}

#[test]
fn a_reused_name_in_an_upload_only_directory_keeps_every_file() {
    let mut rig = with_mode(Rig::with(["scan"]), Mode::UploadOnly);
    for line in 1..6 {
        rig.remove(DESK, "scan");
        rig.sync();
        rig.write(DESK, "scan", &[line]);
        rig.sync();
        assert_eq!(rig.read(LAPTOP, "scan"), Some(vec![line]));
    }
    rig.remove(DESK, "scan");
    rig.write(DESK, "scan/inner", &[6]);
    rig.sync();
    rig.sync();
    let mut lines = Vec::from_iter(rig.names(LAPTOP).iter().flat_map(|it| rig.read(LAPTOP, it)));
    lines.sort();
    assert_eq!(lines.concat(), [0, 1, 2, 3, 4, 5, 6]);
    assert_eq!(rig.names(DESK), ["scan/inner"]);
}

#[test]
fn a_photo_that_takes_a_name_between_two_scans_keeps_the_earlier_one() {
    let mut rig = with_mode(Rig::with(["IMG_0001.JPG", "list.txt"]), Mode::UploadOnly);
    for line in 2..5 {
        rig.remove(DESK, "IMG_0001.JPG");
        rig.write(DESK, "IMG_0001.JPG", &[line]);
        rig.write(DESK, "list.txt", &[line + 10]);
        rig.sync();
        assert_eq!(rig.read(LAPTOP, "IMG_0001.JPG"), Some(vec![line]));
    }
    let mut lines = Vec::from_iter(rig.names(LAPTOP).iter().flat_map(|it| rig.read(LAPTOP, it)));
    lines.sort();
    assert_eq!(lines.concat(), [0, 2, 3, 4, 14]);
}

#[test]
fn a_receive_only_directory_keeps_and_lists_local_changes() {
    let mut rig = with_mode(Rig::with(["deleted", "edited", "updated"]), Mode::ReceiveOnly);
    rig.remove(DESK, "deleted");
    rig.write(DESK, "edited", &[7]);
    rig.write(DESK, "new", &[8]);
    rig.write(LAPTOP, "updated", &[9]);
    rig.remove(LAPTOP, "edited");
    rig.sync();
    assert_eq!(rig.names(LAPTOP), ["deleted", "updated"]);
    assert_eq!(rig.names(DESK), ["deleted", "edited", "new", "updated"]);
    assert_eq!(
        [rig.read(DESK, "edited"), rig.read(DESK, "updated")],
        [Some(vec![7]), Some(vec![9])]
    );
    let unsaved = rig.engine(DESK).unsaved();
    assert_eq!(Vec::from_iter(unsaved.iter().map(|it| &it.path)), ["edited", "new"]);
    assert_eq!(rig.reason(DESK, "new"), Some(Reason::ReceiveOnly));
}

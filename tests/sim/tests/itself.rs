//! What the simulator promises of itself: a seed is a run, worlds side by side do not touch, and
//! its lists are those of the documents. `cargo verify sim` runs many worlds.
//!
//! Beside the crate, not in it: it is large, and would be compiled a second time.

use rhizome_block::planted::Bug;
use rhizome_sim::planted::{Hunt, hunts, row};
use rhizome_sim::{ACTS, Kind, hostile, listed, run, run_acts, sweep, voters};

#[test]
fn the_same_seed_is_the_same_run() {
    let kinds = Kind::ALL.len() as u64;
    sweep::all(0..kinds, 2, |at| {
        let kind = Kind::ALL[at as usize];
        let run = || run_acts(1, kind, ACTS / 4);
        assert_eq!(run(), run(), "{kind:?}");
    });
}

#[test]
fn another_seed_is_another_run() {
    assert_ne!(run(2, Kind::Lost).1, run(3, Kind::Lost).1);
}

#[test]
fn worlds_side_by_side_run_as_they_do_alone() {
    let kind = Kind::Lost;
    let together = sweep::all(4..6, 2, |seed| run(seed, kind));
    assert_eq!(together, [run(4, kind), run(5, kind)]);
}

#[test]
fn real_voters_agree_whatever_fails() {
    for seed in 0..3 {
        assert!(voters::run(seed).entries > 0);
    }
}

#[test]
fn what_comes_of_seeds_stands_in_their_order() {
    let doubled: Vec<u64> = (3..40).map(|n| n * 2).collect();
    assert_eq!(sweep::all(3..40, 4, |seed| seed * 2), doubled);
}

#[test]
fn the_first_seed_is_found_however_many_look() {
    let late = |seed: u64| (seed % 7 == 6).then_some(seed);
    assert_eq!(sweep::first(0..100, 3, late), Some((6, 6)));
    assert_eq!(sweep::first(0..6, 3, late), None);
}

#[test]
fn what_does_not_hold_says_where() {
    let broken = sweep::attempt(|| assert_eq!(1, 2, "numbers")).unwrap_err();
    assert!(broken.file.ends_with("itself.rs") && broken.words.contains("numbers"));
    assert_eq!(sweep::attempt(|| 3), Ok(3));
}

#[test]
fn every_line_of_the_list_is_a_seed_and_some_are_of_other_worlds() {
    let lines = include_str!("../seeds.txt").lines();
    let seeds = lines.filter(|line| !line.starts_with('#')).count();
    assert_eq!(listed().len(), seeds);
    for kind in [Kind::Plain, Kind::Contested, Kind::Lost] {
        assert!(listed().iter().any(|(_, one)| *one == kind), "{kind:?}");
    }
}

#[test]
fn the_page_about_hostile_scripts_lists_each_of_them() {
    let page = include_str!("../../../docs/hostile.md");
    for entry in hostile::scripts() {
        let line = format!("| {} | {} |", entry.name, entry.line);
        assert!(page.contains(&line), "docs/hostile.md does not say: {line}");
    }
}

#[test]
fn the_page_about_planted_bugs_lists_each_of_them_and_no_other() {
    let page = include_str!("../../../docs/planted.md");
    let rows = page.lines().filter(|line| line.starts_with("| ")).count();
    assert_eq!(rows, Bug::ALL.len() + 2, "a row each, and the head of the table");
    for bug in Bug::ALL {
        assert!(page.contains(&row(*bug)), "docs/planted.md does not say: {}", row(*bug));
    }
}

#[test]
fn every_bug_is_looked_for_and_hostile_scripts_that_are_to_show_one_exist() {
    let scripts: Vec<&str> = hostile::scripts().iter().map(|entry| entry.name).collect();
    for bug in Bug::ALL {
        assert!(!hunts(*bug).is_empty(), "{}", bug.name());
        for hunt in hunts(*bug) {
            let known = match hunt {
                Hunt::Honest(_) | Hunt::Unsteady(_) => true,
                Hunt::Hostile(script) => scripts.contains(script),
            };
            assert!(known, "{}: there is no such script", bug.name());
        }
    }
}

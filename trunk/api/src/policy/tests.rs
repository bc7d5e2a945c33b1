use super::*;
use crate::space::is_routed;

/// `UPDATE_EXPECT` does not rewrite this table: a change to it is a security decision.
const RECORDED: &str = include_str!("../../fixtures/policy.txt");

#[test]
fn every_method_has_its_recorded_policy() {
    let words = |row: &str| row.split_whitespace().collect::<Vec<_>>().join(" ");
    let recorded: Vec<_> = RECORDED.lines().skip(1).map(words).collect();
    let row = |(name, Policy { apps, space, lens, console, audit }): &(&str, Policy)| {
        format!("{name} {apps:?} {space:?} {lens:?} {console:?} {audit:?}")
    };
    let declared: Vec<_> = ALL.iter().map(row).collect();
    let lacking = |all: &[String], rows: &[String]| -> Vec<String> {
        rows.iter().filter(|row| !all.contains(row)).cloned().collect()
    };
    assert_eq!(lacking(&recorded, &declared), [""; 0], "not in fixtures/policy.txt");
    assert_eq!(lacking(&declared, &recorded), [""; 0], "only in fixtures/policy.txt");
}

#[test]
fn an_unknown_method_is_closed() {
    for name in ["", "data", "data.", "data.fly", "data.get ", "Data.get"] {
        assert_eq!(of(name), Policy::CLOSED, "{name}");
    }
}

#[test]
fn a_command_without_a_method_is_routed_like_its_noun() {
    for name in ["data.edit", "import.csv", "log.tail"] {
        assert!(is_routed(name), "{name}");
    }
    for name in ["data", "log.verify", "log.fly", "snapshot.fly", "space.fly", "fly.away"] {
        assert!(!is_routed(name), "{name}");
    }
}

#[test]
fn translated_lists_the_methods_with_a_lens() {
    let with_lens = ALL.iter().filter(|(_, policy)| policy.lens == Lens::Yes);
    assert_eq!(crate::schema::TRANSLATED, Vec::from_iter(with_lens.map(|(name, _)| *name)));
}

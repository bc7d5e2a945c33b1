//! All commands share one build, and the targets that it omits contain no tests.

use crate::none;
use crate::tree::{Crate, Source, cargo_tree, crates, rust, top};
use std::collections::BTreeSet;

/// Each package of a selection, with its enabled features.
fn resolved(selection: &str) -> BTreeSet<String> {
    let tree = cargo_tree(&format!("--format {{p}}:{{f}} {selection}"));
    let lines = tree.lines().map(|line| line.trim_end_matches(" (*)").to_owned());
    lines.filter(|line| !line.is_empty()).collect()
}

/// Whether rustdoc would find an example to compile.
fn has_example(text: &str) -> bool {
    let lines = text.lines().map(str::trim_start);
    let comments = lines.filter_map(|line| line.strip_prefix("///").or(line.strip_prefix("//!")));
    let fences = comments.filter_map(|line| line.trim().strip_prefix("```"));
    fences.step_by(2).any(|language| !["text", "sh", "json", "toml"].contains(&language))
        || text.lines().any(|line| line.trim_start_matches([' ', '#', '!']).starts_with("[doc = i"))
}

fn sources(one: &Crate) -> impl Iterator<Item = &'static Source> {
    let prefix = format!("{}/src/", one.folder);
    rust().iter().filter(move |source| source.path.starts_with(&prefix))
}

#[test]
fn the_features_package_resolves_as_the_workspace_does() {
    let (own, all) = (resolved("-p rhizome-features"), resolved("--workspace"));
    let complain = |line| format!("tests/features enables fewer features than the rest: {line}");
    none(own.difference(&all).map(complain).collect());
    none(resolved("--edges no-dev").difference(&all).map(complain).collect());
    assert!(!resolved("-p rhizome-node").is_subset(&all), "a difference is noticed");
}

#[test]
fn the_docs_check_covers_every_package_with_examples() {
    let checks = std::fs::read_to_string(top().join("tests/verify/src/checks.rs")).unwrap();
    let list = checks.split_once("const DOCUMENTED").unwrap().1.split_once(';').unwrap().0;
    let listed: BTreeSet<_> = list.split('"').skip(1).step_by(2).collect();
    let crates = crates();
    let found = crates.iter().filter(|one| sources(one).any(|source| has_example(&source.text)));
    assert_eq!(listed, found.filter_map(|one| one.manifest["package"]["name"].as_str()).collect());
    assert!(has_example("/// ```\n/// a();\n/// ```") && !has_example("//! ```text\n//! ```"));
}

#[test]
fn a_library_without_a_test_target_has_no_tests() {
    let is_tested = |one: &Crate| one.manifest.get("lib")?.get("test")?.as_bool();
    let crates = crates();
    let untested = crates.iter().filter(|one| is_tested(one) == Some(false)).flat_map(sources);
    let has_test = |text: &str| text.contains("#[test]") || text.contains("#[tokio::test");
    let lost = untested.filter(|it| !it.path.ends_with("/main.rs") && has_test(&it.text));
    none(lost.map(|source| format!("the tests of {} never run", source.path)).collect());
}

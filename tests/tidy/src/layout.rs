//! What lies where, and what each file and crate must have.

use crate::lexer::shipped;
use crate::none;
use crate::tree::{Crate, Source, crates, names, rust, top};

/// What the top folder may hold besides hidden entries.
const TOP: &[&str] = &[
    "CHANGELOG.md",
    "Cargo.lock",
    "Cargo.toml",
    "LICENSE-APACHE",
    "LICENSE-MIT",
    "README.md",
    "docs",
    "examples",
    "package.json",
    "root",
    "sdk",
    "target",
    "tests",
    "trunk",
];

/// The crate with its own lint table, and its one module that may use `unsafe`.
const UNSAFE_CRATE: &str = "root/system";
const UNSAFE_MODULE: &str = "root/system/src/platform/windows/ffi.rs";

/// Fewest characters of a sentence that says what a crate is for.
const PURPOSE_CHARACTERS_MIN: usize = 12;

fn unopened(source: &Source) -> Vec<String> {
    let first = source.text.lines().next().unwrap_or_default();
    let purpose = first.strip_prefix("//! ").unwrap_or_default();
    let bare = purpose.is_empty() || purpose == "placeholder";
    bare.then(|| format!("{} does not open with its purpose", source.path)).into_iter().collect()
}

/// What a crate lacks; `sources` are its own.
fn lacking(one: &Crate, sources: &[&Source]) -> Vec<String> {
    let folder = &one.folder;
    let package = one.manifest.get("package").and_then(toml::Value::as_table);
    let text = |key: &str| package.and_then(|table| table.get(key)).and_then(toml::Value::as_str);
    let name = match folder.as_str() {
        "sdk/rust" => "rhizome-sdk".to_owned(),
        _ => format!("rhizome-{}", folder.rsplit('/').next().unwrap()),
    };
    let mut said = Vec::new();
    if text("name") != Some(&name) {
        said.push(format!("{folder} is not called {name}"));
    }
    let purpose = text("description").unwrap_or_default();
    if purpose.len() < PURPOSE_CHARACTERS_MIN || !purpose.ends_with('.') {
        said.push(format!("{folder} has no purpose statement"));
    }
    let lints = one.manifest.get("lints").and_then(|lints| lints.get("workspace"));
    if lints.and_then(toml::Value::as_bool) != Some(true) && folder != UNSAFE_CRATE {
        said.push(format!("{folder} does not take the lints of the workspace"));
    }
    let tests = ["#[test]", "#[tokio::test", "proptest! {"];
    // `tests/features` has no code; `builds.rs` tests its manifest.
    if folder != "tests/features"
        && !sources.iter().any(|source| tests.iter().any(|test| source.text.contains(test)))
    {
        said.push(format!("{folder} has no test"));
    }
    said
}

/// What only some systems have belongs into the `platform.rs` of its crate.
fn unportable(source: &Source) -> Option<String> {
    let is_platform = source.path.ends_with("/platform.rs") || source.path.contains("/platform/");
    let is_exempt = source.is_test() || is_platform;
    let code = shipped(&source.text);
    let found =
        ["os::unix", "os::windows", "UnixStream", "UnixListener", "signal::unix", "rustix::"];
    let found = found.into_iter().find(|name| !is_exempt && code.contains(name))?;
    Some(format!("{} names {found}", source.path))
}

#[test]
fn what_differs_between_systems_lies_in_one_file_of_a_crate() {
    none(rust().iter().filter_map(unportable).collect());
    let sample = |path| unportable(&Source::sample(path, "use std::os::unix::fs::symlink;"));
    assert!(sample("root/a/src/lib.rs").is_some() && sample("root/a/src/platform.rs").is_none());
}

#[test]
fn only_one_module_may_use_unsafe() {
    let workspace = std::fs::read_to_string(top().join("Cargo.toml")).unwrap();
    let mut lints = workspace.parse::<toml::Table>().unwrap()["workspace"]["lints"].clone();
    assert_eq!(lints["rust"]["unsafe_code"].as_str(), Some("forbid"));
    lints["rust"]["unsafe_code"] = "deny".into();
    let crates = crates();
    let own = crates.iter().find(|one| one.folder == UNSAFE_CRATE).unwrap();
    assert_eq!(own.manifest["lints"], lints);
    let sources = rust().iter().filter(|source| source.path.starts_with(UNSAFE_CRATE));
    let exempt = sources.filter(|source| source.text.contains("unsafe_code"));
    assert_eq!(exempt.map(|source| source.path.as_str()).collect::<Vec<_>>(), [UNSAFE_MODULE]);
}

#[test]
fn the_top_folder_holds_nothing_else() {
    let allowed = |name: &String| name.starts_with('.') || TOP.contains(&name.as_str());
    none(names(&top()).into_iter().filter(|name| !allowed(name)).collect());
}

#[test]
fn every_file_opens_with_its_purpose() {
    none(rust().iter().flat_map(unopened).collect());
}

#[test]
fn every_crate_has_a_name_a_purpose_lints_and_a_test() {
    let mut said = Vec::new();
    for one in crates() {
        let prefix = format!("{}/", one.folder);
        let own: Vec<&Source> =
            rust().iter().filter(|source| source.path.starts_with(&prefix)).collect();
        said.extend(lacking(&one, &own));
    }
    none(said);
}

#[test]
fn a_file_without_purpose_and_a_crate_without_anything_are_noticed() {
    assert_eq!(unopened(&Source::sample("a.rs", "use std::fs;")).len(), 1);
    assert_eq!(unopened(&Source::sample("a.rs", "//! placeholder")).len(), 1);
    let good = Source::sample("a.rs", "//! Tells apples from pears.\n#[test]\nfn f() {}");
    assert_eq!(unopened(&good), [""; 0]);
    let manifest = "[package]\nname = \"rhizome-a\"\ndescription = \"Tells apples from pears.\"
        [lints]\nworkspace = true";
    let whole = Crate { folder: "root/a".to_owned(), manifest: manifest.parse().unwrap() };
    assert_eq!(lacking(&whole, &[&good]), [""; 0]);
    let bare = Crate { folder: "root/a".to_owned(), manifest: toml::Table::new() };
    assert_eq!(lacking(&bare, &[]).len(), 4);
}

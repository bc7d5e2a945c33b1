//! Which groups of crates in `trunk/` may import each other; see `docs/architecture.md`.

use crate::none;
use crate::tree::crates;

/// Each group with the other groups that it may import, lowest first.
const GROUPS: &[(&str, &[&str])] = &[
    ("documents", &[]),
    ("daemon", &["documents"]),
    ("folders", &["documents", "daemon"]),
    ("backups", &["documents", "daemon", "folders"]),
    ("interop", &["documents", "daemon"]),
    ("hosting", &["documents", "daemon"]),
    ("sites", &["documents", "daemon"]),
    ("fediverse", &["documents", "daemon", "sites"]),
];

/// The crates in no group. They assemble the product, and may import every group.
const ASSEMBLY: &[&str] =
    &["trunk/console", "trunk/runtime", "trunk/pod", "trunk/cli", "trunk/desktop"];

/// The group that contains a path.
pub fn group_of(path: &str) -> Option<&'static str> {
    let (folder, _) = path.strip_prefix("trunk/")?.split_once('/')?;
    GROUPS.iter().map(|(name, _)| *name).find(|name| *name == folder)
}

/// Whether the crate in the folder `from` may import the one in `to`.
fn may_import(from: &str, to: &str) -> bool {
    let Some((own, others)) = GROUPS.iter().find(|(name, _)| group_of(from) == Some(name)) else {
        return ASSEMBLY.contains(&from);
    };
    group_of(to).map_or(to.starts_with("root/"), |it| it == *own || others.contains(&it))
}

#[test]
fn crates_import_only_the_groups_that_theirs_may() {
    let crates = crates();
    let mut said = Vec::new();
    for from in crates.iter().filter(|one| one.folder.starts_with("trunk/")) {
        if group_of(&from.folder).is_none() && !ASSEMBLY.contains(&from.folder.as_str()) {
            said.push(format!("{} is in no group", from.folder));
        }
        let names = from.packages("dependencies");
        let imported = crates.iter().filter(|to| {
            names.iter().any(|name| to.manifest["package"]["name"].as_str() == Some(name))
        });
        let forbidden = imported.filter(|to| !may_import(&from.folder, &to.folder));
        said.extend(forbidden.map(|to| format!("{} may not import {}", from.folder, to.folder)));
    }
    none(said);
}

#[test]
fn groups_have_no_cycle() {
    for (at, (name, imports)) in GROUPS.iter().enumerate() {
        let is_lower = |other| GROUPS[..at].iter().any(|(lower, _)| lower == other);
        assert!(imports.iter().all(is_lower), "{name} imports a group that is not below it");
    }
}

#[test]
fn the_documents_group_is_pure() {
    let rows = crate::imports::TABLE.iter().filter(|row| group_of(row.folder) == Some("documents"));
    none(rows.filter(|row| !row.pure).map(|row| format!("{} is not pure", row.folder)).collect());
}

/// Otherwise an edit to an importer would rebuild every crate of the pod.
#[test]
fn the_daemon_does_not_depend_on_the_importers() {
    let tree = crate::tree::cargo_tree("--edges normal -p rhizome-http --all-features");
    assert!(tree.contains("rhizome-node ") && !tree.contains("rhizome-import"), "{tree}");
}

#[test]
fn an_upward_or_sideways_import_is_noticed() {
    assert!(may_import("trunk/backups/pinning", "trunk/folders/directory"));
    assert!(may_import("trunk/daemon/node", "trunk/daemon/home"));
    assert!(may_import("trunk/documents/doc", "root/log"));
    assert!(may_import("trunk/cli", "trunk/interop/dav"));
    assert!(!may_import("trunk/daemon/node", "trunk/folders/folder"));
    assert!(!may_import("trunk/interop/dav", "trunk/sites/site"));
    assert!(!may_import("trunk/hosting/admin", "trunk/console"));
    assert!(!may_import("trunk/new", "root/log"));
}

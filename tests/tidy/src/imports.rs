//! Who may import whom. A new edge is a design change: add it here, and say why in the commit.

use crate::none;
use crate::tree::{Crate, crates, rust};
use std::collections::BTreeSet;

/// One row of the table.
pub struct Row {
    /// The crate's folder.
    pub folder: &'static str,
    /// Whether it only decides: no clock, disk, socket, task or randomness of its own.
    pub pure: bool,
    /// Folders of the crates it imports.
    imports: &'static [&'static str],
}

const fn pure(folder: &'static str, imports: &'static [&'static str]) -> Row {
    Row { folder, pure: true, imports }
}

const fn io(folder: &'static str, imports: &'static [&'static str]) -> Row {
    Row { folder, pure: false, imports }
}

/// The table, lowest first. A crate imports only what stands above it here.
pub const TABLE: &[Row] = &[
    io("tests/fixture", &[]),
    pure("root/block", &[]),
    pure("root/rate", &[]),
    pure("root/ipfs", &["root/block"]),
    pure("root/identity", &["root/block"]),
    pure("root/channel", &["root/block", "root/identity"]),
    pure("root/seal", &["root/block"]),
    pure("root/log", &["root/block", "root/seal", "root/identity"]),
    pure("root/cluster", &["root/block", "root/identity", "root/log"]),
    pure("root/replica", &["root/block", "root/seal", "root/identity", "root/log", "root/cluster"]),
    io("root/system", &[]),
    // Outside browsers it also imports `root/system`; this table covers no target tables.
    io("root/store", &["root/block", "root/log"]),
    io("root/records", &["root/store"]),
    io("root/raft", &["root/block", "root/identity", "root/log", "root/cluster", "root/rate"]),
    io("root/net", &["root/identity", "root/rate"]),
    io("root/bucket", &["root/store", "root/records", "root/rate"]),
    io("root/pin", &["root/block", "root/system"]),
    pure("trunk/documents/schema", &["root/block"]),
    pure("trunk/documents/lines", &["root/block", "trunk/documents/schema"]),
    pure("trunk/documents/files", &["trunk/documents/schema"]),
    pure("trunk/documents/picture", &[]),
    pure("trunk/folders/folder", &["root/block", "trunk/documents/files"]),
    pure("trunk/folders/extract", &[]),
    pure("trunk/sites/worker", &[]),
    pure(
        "trunk/documents/doc",
        &["root/block", "root/identity", "root/log", "trunk/documents/schema"],
    ),
    pure(
        "trunk/documents/engine",
        &[
            "root/block",
            "root/seal",
            "root/identity",
            "root/log",
            "root/replica",
            "trunk/documents/doc",
        ],
    ),
    pure(
        "trunk/documents/import",
        &["trunk/documents/schema", "trunk/documents/lines", "trunk/documents/files"],
    ),
    pure("trunk/documents/api", &["trunk/documents/schema"]),
    pure(
        "trunk/documents/signup",
        &["root/block", "root/identity", "root/channel", "trunk/documents/api"],
    ),
    pure(
        "trunk/documents/request",
        &[
            "root/block",
            "root/identity",
            "root/log",
            "root/replica",
            "trunk/documents/schema",
            "trunk/documents/doc",
            "trunk/documents/api",
        ],
    ),
    pure(
        "trunk/documents/space",
        &[
            "trunk/documents/lines",
            "trunk/documents/schema",
            "root/block",
            "root/seal",
            "root/identity",
            "root/log",
            "root/replica",
            "trunk/documents/doc",
            "trunk/documents/engine",
            "trunk/documents/api",
            "trunk/documents/request",
        ],
    ),
    pure(
        "trunk/documents/lens",
        &[
            "root/block",
            "root/log",
            "trunk/documents/schema",
            "trunk/documents/doc",
            "trunk/documents/api",
            "trunk/documents/request",
        ],
    ),
    pure("trunk/fediverse/activity", &[]),
    pure(
        "trunk/documents/reduce",
        &[
            "root/block",
            "root/identity",
            "root/log",
            "trunk/documents/schema",
            "trunk/documents/doc",
            "trunk/documents/api",
            "trunk/documents/request",
        ],
    ),
    pure(
        "trunk/documents/handlers",
        &[
            "trunk/documents/lines",
            "root/block",
            "root/seal",
            "root/identity",
            "root/log",
            "root/replica",
            "trunk/documents/schema",
            "trunk/documents/doc",
            "trunk/documents/engine",
            "trunk/documents/api",
            "trunk/documents/request",
            "trunk/documents/space",
            "trunk/documents/lens",
            "trunk/documents/reduce",
            "trunk/documents/files",
        ],
    ),
    io(
        "trunk/daemon/home",
        &[
            "root/block",
            "root/identity",
            "root/replica",
            "root/store",
            "root/system",
            "trunk/documents/api",
            "trunk/documents/request",
        ],
    ),
    io(
        "trunk/daemon/node",
        &[
            "root/block",
            "root/seal",
            "root/identity",
            "root/log",
            "root/channel",
            "root/cluster",
            "root/replica",
            "root/store",
            "root/records",
            "root/raft",
            "root/net",
            "root/rate",
            "trunk/documents/schema",
            "trunk/documents/doc",
            "trunk/documents/files",
            "trunk/documents/engine",
            "trunk/documents/api",
            "trunk/documents/handlers",
            "trunk/documents/request",
            "trunk/documents/space",
            "trunk/daemon/home",
        ],
    ),
    io(
        "trunk/daemon/enroll",
        &[
            "trunk/documents/signup",
            "root/block",
            "root/identity",
            "root/log",
            "root/channel",
            "root/replica",
            "root/store",
            "root/net",
            "trunk/documents/schema",
            "trunk/documents/doc",
            "trunk/documents/api",
            "trunk/documents/request",
            "trunk/daemon/home",
            "trunk/daemon/node",
        ],
    ),
    pure(
        "trunk/interop/takeout",
        &["trunk/documents/schema", "trunk/documents/files", "trunk/documents/import"],
    ),
    io(
        "trunk/folders/decoder",
        &[
            "trunk/documents/files",
            "trunk/documents/picture",
            "trunk/documents/import",
            "trunk/folders/extract",
        ],
    ),
    io(
        "trunk/interop/importing",
        &[
            "root/identity",
            "root/replica",
            "trunk/documents/handlers",
            "trunk/interop/takeout",
            "trunk/documents/schema",
            "trunk/documents/doc",
            "trunk/documents/files",
            "trunk/documents/import",
            "trunk/documents/api",
            "trunk/documents/request",
            "trunk/daemon/home",
            "trunk/daemon/node",
        ],
    ),
    io(
        "trunk/folders/directory",
        &["root/system", "trunk/documents/files", "trunk/folders/folder"],
    ),
    io(
        "trunk/daemon/host",
        &[
            "trunk/documents/signup",
            "root/block",
            "root/identity",
            "root/channel",
            "root/replica",
            "root/store",
            "root/records",
            "root/net",
            "trunk/documents/engine",
            "trunk/documents/api",
            "trunk/documents/space",
            "trunk/daemon/home",
            "trunk/daemon/node",
        ],
    ),
    io(
        "trunk/fediverse/social",
        &[
            "root/rate",
            "root/identity",
            "root/channel",
            "root/records",
            "root/net",
            "trunk/fediverse/activity",
            "trunk/documents/api",
            "trunk/daemon/home",
            "trunk/daemon/node",
            "trunk/daemon/host",
        ],
    ),
    io(
        "trunk/sites/site",
        &[
            "root/block",
            "root/ipfs",
            "root/identity",
            "root/channel",
            "root/net",
            "trunk/documents/doc",
            "trunk/documents/api",
            "trunk/documents/request",
            "trunk/sites/worker",
            "trunk/daemon/home",
            "trunk/daemon/node",
            "trunk/daemon/host",
        ],
    ),
    io(
        "trunk/daemon/sharing",
        &[
            "root/block",
            "root/identity",
            "root/seal",
            "root/channel",
            "root/replica",
            "root/net",
            "trunk/documents/schema",
            "trunk/documents/doc",
            "trunk/documents/api",
            "trunk/documents/request",
            "trunk/documents/space",
            "trunk/documents/handlers",
            "trunk/daemon/home",
            "trunk/daemon/node",
            "trunk/daemon/enroll",
            "trunk/daemon/host",
        ],
    ),
    io(
        "trunk/backups/backup",
        &[
            "root/block",
            "root/identity",
            "root/log",
            "root/cluster",
            "root/replica",
            "root/store",
            "root/net",
            "trunk/documents/schema",
            "trunk/documents/doc",
            "trunk/documents/engine",
            "trunk/documents/api",
            "trunk/documents/request",
            "trunk/documents/space",
            "trunk/daemon/home",
            "trunk/daemon/node",
            "trunk/daemon/enroll",
            "trunk/daemon/sharing",
        ],
    ),
    io(
        "trunk/backups/pinning",
        &[
            "root/block",
            "root/seal",
            "root/identity",
            "root/replica",
            "root/bucket",
            "root/pin",
            "root/net",
            "trunk/documents/schema",
            "trunk/documents/api",
            "trunk/folders/directory",
            "trunk/daemon/home",
            "trunk/daemon/node",
            "trunk/backups/backup",
        ],
    ),
    io(
        "trunk/fediverse/mastodon",
        &[
            "trunk/documents/picture",
            "trunk/fediverse/activity",
            "trunk/documents/api",
            "trunk/daemon/home",
            "trunk/daemon/node",
            "trunk/daemon/host",
            "trunk/fediverse/social",
        ],
    ),
    io(
        "trunk/fediverse/posting",
        &[
            "root/block",
            "root/seal",
            "root/identity",
            "root/replica",
            "trunk/documents/schema",
            "trunk/documents/doc",
            "trunk/documents/import",
            "trunk/fediverse/activity",
            "trunk/documents/api",
            "trunk/documents/request",
            "trunk/documents/space",
            "trunk/daemon/home",
            "trunk/daemon/node",
            "trunk/daemon/host",
            "trunk/sites/site",
            "trunk/fediverse/social",
            "trunk/fediverse/mastodon",
        ],
    ),
    io(
        "trunk/sites/gateway",
        &[
            "root/block",
            "root/ipfs",
            "root/identity",
            "root/channel",
            "root/net",
            "trunk/documents/api",
            "trunk/daemon/home",
            "trunk/daemon/node",
            "trunk/daemon/host",
            "trunk/sites/site",
        ],
    ),
    io(
        "trunk/daemon/service",
        &[
            "root/block",
            "root/identity",
            "root/log",
            "root/channel",
            "root/replica",
            "root/store",
            "root/net",
            "trunk/documents/schema",
            "trunk/documents/doc",
            "trunk/documents/engine",
            "trunk/documents/api",
            "trunk/documents/lens",
            "trunk/documents/reduce",
            "trunk/documents/handlers",
            "trunk/documents/request",
            "trunk/daemon/home",
            "trunk/daemon/sharing",
            "trunk/daemon/node",
            "trunk/daemon/enroll",
            "trunk/daemon/host",
        ],
    ),
    io(
        "trunk/daemon/http",
        &[
            "trunk/documents/signup",
            "root/identity",
            "root/net",
            "root/channel",
            "root/replica",
            "trunk/documents/schema",
            "trunk/documents/api",
            "trunk/documents/request",
            "trunk/daemon/home",
            "trunk/daemon/sharing",
            "trunk/daemon/node",
            "trunk/daemon/enroll",
            "trunk/daemon/host",
            "trunk/daemon/service",
            "trunk/documents/files",
        ],
    ),
    io(
        "trunk/folders/syncing",
        &[
            "root/block",
            "root/identity",
            "root/seal",
            "root/log",
            "root/replica",
            "root/store",
            "trunk/documents/schema",
            "trunk/documents/engine",
            "trunk/documents/space",
            "trunk/documents/doc",
            "trunk/documents/import",
            "trunk/documents/api",
            "trunk/documents/request",
            "trunk/documents/handlers",
            "trunk/documents/files",
            "trunk/folders/folder",
            "trunk/folders/directory",
            "trunk/daemon/home",
            "trunk/daemon/node",
            "trunk/daemon/sharing",
        ],
    ),
    io(
        "trunk/interop/export",
        &[
            "trunk/interop/takeout",
            "trunk/documents/schema",
            "trunk/documents/files",
            "trunk/documents/import",
            "trunk/documents/api",
            "trunk/documents/request",
            "trunk/daemon/home",
            "trunk/daemon/node",
        ],
    ),
    pure("trunk/sites/location", &[]),
    io(
        "trunk/sites/links",
        &[
            "root/identity",
            "root/channel",
            "trunk/documents/schema",
            "trunk/documents/doc",
            "trunk/documents/files",
            "trunk/documents/api",
            "trunk/documents/request",
            "trunk/documents/handlers",
            "trunk/sites/location",
            "trunk/daemon/home",
            "trunk/daemon/node",
            "trunk/daemon/host",
            "trunk/daemon/sharing",
            "trunk/daemon/service",
        ],
    ),
    io(
        "trunk/console",
        &[
            "trunk/interop/export",
            "trunk/documents/api",
            "trunk/daemon/home",
            "trunk/daemon/node",
            "trunk/daemon/service",
            "trunk/daemon/http",
        ],
    ),
    io(
        "trunk/hosting/fleet",
        &[
            "root/identity",
            "root/channel",
            "root/replica",
            "root/store",
            "root/records",
            "root/bucket",
            "root/net",
            "trunk/documents/api",
            "trunk/daemon/home",
            "trunk/daemon/node",
            "trunk/daemon/enroll",
            "trunk/daemon/host",
            "trunk/daemon/http",
        ],
    ),
    io(
        "trunk/hosting/admin",
        &[
            "root/block",
            "root/replica",
            "root/store",
            "root/records",
            "root/bucket",
            "trunk/documents/api",
            "trunk/daemon/home",
            "trunk/daemon/node",
            "trunk/daemon/host",
            "trunk/daemon/service",
            "trunk/daemon/http",
            "trunk/hosting/fleet",
        ],
    ),
    io(
        "trunk/sites/mirror",
        &[
            "root/ipfs",
            "root/store",
            "root/rate",
            "root/net",
            "trunk/documents/api",
            "trunk/daemon/home",
            "trunk/sites/gateway",
            "trunk/daemon/http",
        ],
    ),
    io(
        "trunk/folders/searching",
        &[
            "root/block",
            "root/log",
            "trunk/documents/schema",
            "trunk/documents/doc",
            "trunk/documents/files",
            "trunk/documents/api",
            "trunk/documents/request",
            "trunk/documents/handlers",
            "trunk/daemon/node",
            "trunk/daemon/sharing",
            "trunk/daemon/service",
        ],
    ),
    io(
        "trunk/runtime",
        &[
            "trunk/folders/searching",
            "trunk/hosting/fleet",
            "root/seal",
            "root/identity",
            "trunk/documents/api",
            "trunk/documents/request",
            "trunk/daemon/home",
            "trunk/daemon/sharing",
            "trunk/sites/gateway",
            "trunk/sites/links",
            "trunk/fediverse/social",
            "trunk/fediverse/mastodon",
            "trunk/fediverse/posting",
            "trunk/sites/site",
            "trunk/daemon/node",
            "trunk/backups/backup",
            "trunk/backups/pinning",
            "trunk/daemon/enroll",
            "trunk/daemon/host",
            "trunk/daemon/service",
            "trunk/daemon/http",
            "trunk/folders/directory",
            "trunk/interop/export",
            "trunk/console",
            "trunk/hosting/admin",
            "trunk/folders/syncing",
            "trunk/interop/importing",
        ],
    ),
    io("trunk/pod", &["trunk/runtime"]),
    io("trunk/desktop", &["trunk/documents/api", "trunk/daemon/home"]),
    io(
        "trunk/interop/dav",
        &[
            "trunk/documents/lines",
            "root/block",
            "root/seal",
            "trunk/documents/import",
            "root/identity",
            "root/net",
            "root/store",
            "trunk/documents/api",
            "trunk/documents/doc",
            "trunk/documents/files",
            "trunk/documents/handlers",
            "trunk/daemon/home",
            "trunk/daemon/http",
            "trunk/daemon/node",
            "trunk/documents/request",
            "trunk/documents/schema",
            "trunk/daemon/service",
            "trunk/daemon/sharing",
        ],
    ),
    io(
        "trunk/interop/mcp",
        &[
            "trunk/documents/picture",
            "trunk/documents/import",
            "trunk/interop/dav",
            "trunk/documents/lines",
            "root/store",
            "trunk/documents/schema",
            "trunk/documents/api",
            "trunk/documents/request",
            "trunk/documents/lens",
            "trunk/daemon/home",
        ],
    ),
    io("trunk/interop/mount", &[]),
    io(
        "trunk/cli",
        &[
            "trunk/folders/decoder",
            "trunk/folders/directory",
            "trunk/backups/pinning",
            "trunk/documents/files",
            "trunk/hosting/fleet",
            "trunk/interop/export",
            "trunk/interop/mount",
            "trunk/interop/mcp",
            "trunk/interop/dav",
            "root/net",
            "trunk/documents/schema",
            "trunk/documents/import",
            "trunk/documents/api",
            "trunk/documents/lens",
            "trunk/daemon/home",
            "trunk/hosting/admin",
            "trunk/sites/mirror",
            "trunk/pod",
        ],
    ),
    io("sdk/bindings", &[]),
    io(
        "sdk/rust",
        &[
            "root/identity",
            "root/log",
            "root/replica",
            "trunk/documents/schema",
            "trunk/documents/doc",
            "trunk/documents/api",
            "trunk/documents/lens",
            "trunk/documents/reduce",
            "trunk/documents/request",
            "trunk/runtime",
            "trunk/documents/files",
        ],
    ),
    io(
        "sdk/wasm",
        &[
            "root/block",
            "root/seal",
            "root/channel",
            "root/identity",
            "root/log",
            "root/replica",
            "root/store",
            "trunk/documents/schema",
            "trunk/documents/doc",
            "trunk/documents/engine",
            "trunk/documents/api",
            "trunk/documents/lens",
            "trunk/documents/reduce",
            "trunk/documents/handlers",
            "trunk/documents/request",
            "trunk/documents/signup",
            "trunk/documents/space",
        ],
    ),
];

/// The package of a folder.
fn package(folder: &str) -> String {
    match folder {
        "sdk/rust" => "rhizome-sdk".to_owned(),
        _ => format!("rhizome-{}", folder.rsplit('/').next().unwrap()),
    }
}

/// What is wrong with the imports of one crate.
fn complaints(one: &Crate, table: &[Row]) -> Vec<String> {
    let folder = &one.folder;
    let Some(at) = table.iter().position(|row| row.folder == *folder) else {
        return vec![format!("{folder} is not in the table of imports")];
    };
    let ours = |names: Vec<String>| names.into_iter().filter(|name| name.starts_with("rhizome-"));
    let found: BTreeSet<String> = ours(one.packages("dependencies")).collect();
    let allowed: BTreeSet<String> = table[at].imports.iter().map(|name| package(name)).collect();
    let above: BTreeSet<String> = table[..at].iter().map(|row| package(row.folder)).collect();
    let mut said = Vec::new();
    for name in found.difference(&allowed) {
        said.push(format!("{folder} imports {name}, which the table does not allow"));
    }
    for name in allowed.difference(&found) {
        said.push(format!("the table lets {folder} import {name}, which it does not"));
    }
    for name in found.union(&allowed).filter(|name| !above.contains(*name)) {
        said.push(format!("{folder} imports {name}, which does not stand above it"));
    }
    for name in ours(one.packages("dev-dependencies")).filter(|name| !above.contains(name)) {
        said.push(format!("tests of {folder} import {name}, which does not stand above it"));
    }
    said
}

/// Dependencies that no source of the crate names.
fn unused(one: &Crate, text: &str, table: &str) -> Vec<String> {
    let named = |name: &String| !text.contains(&name.replace('-', "_"));
    let unused = one.packages(table).into_iter().filter(named);
    unused.map(|name| format!("{} does not use {name} of its [{table}]", one.folder)).collect()
}

fn sample(folder: &str, manifest: &str) -> Crate {
    Crate { folder: folder.to_owned(), manifest: manifest.parse().unwrap() }
}

#[test]
fn imports_are_those_of_the_table() {
    let crates = crates();
    let mut said: Vec<String> = Vec::new();
    for one in crates.iter().filter(|one| !one.folder.starts_with("tests/")) {
        said.extend(complaints(one, TABLE));
    }
    for row in TABLE.iter().filter(|row| !crates.iter().any(|one| one.folder == row.folder)) {
        said.push(format!("{} stands in the table and is not there", row.folder));
    }
    none(said);
}

#[test]
fn a_foreign_a_missing_and_an_upward_import_are_noticed() {
    let table = [pure("root/a", &["root/b"]), pure("root/b", &["root/a"])];
    let lines = |folder, manifest| complaints(&sample(folder, manifest), &table).len();
    assert_eq!(lines("root/b", "[dependencies]\nrhizome-a = \"1\""), 0);
    assert_eq!(lines("root/b", "[dependencies]\nserde = \"1\""), 1, "a promised import is gone");
    assert_eq!(lines("root/a", "[dependencies]\nrhizome-b = \"1\""), 1, "upward");
    assert_eq!(lines("root/b", "[dependencies]\nrhizome-a = \"1\"\nrhizome-c = \"1\""), 2);
    assert_eq!(lines("root/c", ""), 1, "not in the table");
}

#[test]
fn every_dependency_is_used() {
    let mut said = Vec::new();
    for one in crates().iter().filter(|one| !one.folder.starts_with("tests/")) {
        let prefix = format!("{}/", one.folder);
        // The examples are the library's, wherever they lie.
        let is_own = |path: &str| {
            path.starts_with(&prefix) || one.folder == "sdk/rust" && path.starts_with("examples/")
        };
        let own = rust().iter().filter(|source| is_own(&source.path));
        let text: String = own.map(|source| source.text.as_str()).collect();
        said.extend(unused(one, &text, "dependencies"));
        said.extend(unused(one, &text, "dev-dependencies"));
    }
    none(said);
}

#[test]
fn an_unused_dependency_is_noticed() {
    let one = sample("root/a", "[dependencies]\nserde-bytes = \"1\"\ncsv = \"1\"");
    assert_eq!(unused(&one, "use serde_bytes::ByteBuf;", "dependencies").len(), 1);
}

#[test]
fn the_browser_is_built_for_with_every_pure_crate() {
    let text = std::fs::read_to_string(crate::tree::top().join("tests/verify/src/web.rs")).unwrap();
    let list = text.split_once("PURE: &[&str] = &[").unwrap().1.split_once("];").unwrap().0;
    let listed: Vec<&str> = list.split('"').skip(1).step_by(2).collect();
    let pure: Vec<String> =
        TABLE.iter().filter(|row| row.pure).map(|row| package(row.folder)).collect();
    assert_eq!(listed, pure);
}

//! What the Cargo features of the Rust SDK and the pod put into a program.
//!
//! `cargo verify minimal` compiles the smallest configuration; this only resolves dependencies.

use crate::tree::cargo_tree;

const HOSTING: &[&str] = &[
    "instant-acme",
    "metrics-exporter-prometheus",
    "rhizome-fleet",
    "rhizome-gateway",
    "rhizome-host",
    "rhizome-links",
    "rhizome-site",
    "x509-parser",
];
const PINS: &[&str] = &["rhizome-pin", "rhizome-pinning"];
const S3: &[&str] = &["object_store", "rhizome-bucket"];
const SOCIAL: &[&str] = &["rhizome-mastodon", "rhizome-posting", "rhizome-social"];
const PAGES: &[&str] = &["rhizome-admin", "rhizome-console", "rhizome-export"];

/// Asserts which of the optional packages `cargo tree -p ARGUMENTS` lists.
#[track_caller]
fn check(arguments: &str, expected: &[&[&str]]) {
    let tree = cargo_tree(&format!("--edges normal -p {arguments}"));
    let mut found = [HOSTING, PINS, S3, PAGES, SOCIAL].concat();
    found.retain(|name| tree.lines().any(|line| line.split(' ').next() == Some(name)));
    assert_eq!(found, expected.concat(), "{arguments}");
}

#[test]
fn an_app_can_omit_hosting_s3_and_acme() {
    check("rhizome-sdk --no-default-features", &[]);
    check("rhizome-sdk --no-default-features --features pins", &[PINS, S3]);
    check("rhizome-sdk --no-default-features --features hosting", &[HOSTING, S3]);
}

#[test]
fn default_builds_and_the_pod_keep_hosting_and_pins() {
    check("rhizome-sdk", &[HOSTING, PINS, S3]);
    check("rhizome-sdk --no-default-features --features hosting,pins", &[HOSTING, PINS, S3]);
    check("rhizome-pod", &[HOSTING, PINS, S3]);
    check("rhizome-pod --no-default-features", &[HOSTING, PINS, S3]);
    check("rhizome-pod --features admin,console", &[HOSTING, PINS, S3, PAGES]);
    check("rhizome-cli --no-default-features", &[HOSTING, PINS, S3, PAGES]);
    check("rhizome-cli", &[HOSTING, PINS, S3, PAGES, SOCIAL]);
}

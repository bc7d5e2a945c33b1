//! Every released command, flag and enumerated value is still accepted.

use super::RELEASES;
use super::recording::released;
use crate::support::binary;
use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

/// Hidden aliases and enumerated values, which `cli.json` does not list.
const VALUES: &[(&str, &[&str])] = &[
    ("data get", &["--committed"]),
    ("data set --wait", &["local", "copied", "confirmed", "committed", "pinned"]),
    ("init --kind", &["desktop", "laptop", "phone", "home-server"]),
    ("admin tenant list --sort", &["bytes", "full", "name", "seen", "since"]),
    ("space role Trip Ben", &["reader", "writer", "owner"]),
    ("proposal accept --prefer", &["current", "proposed"]),
    ("schema export --format", &["json", "json-schema", "typescript", "cid"]),
    ("completions", &["bash", "elvish", "fish", "powershell", "zsh"]),
];

#[test]
fn every_command_and_flag_exists() {
    let mut recorded = BTreeMap::<String, BTreeSet<String>>::new();
    for release in RELEASES {
        let file = std::fs::read(released(release, "cli.json")).unwrap();
        let commands: BTreeMap<String, Vec<String>> = serde_json::from_slice(&file).unwrap();
        for (command, flags) in commands {
            recorded.entry(command).or_default().extend(flags);
        }
    }
    let mut missing = Vec::new();
    for (command, flags) in recorded {
        let Some(text) = help(&command) else {
            missing.push(command);
            continue;
        };
        // A flag that the help omits may have become a hidden alias.
        let unlisted = flags.iter().filter(|flag| !lists(&text, flag));
        let lines = unlisted.map(|flag| format!("{command} {flag}"));
        missing.extend(lines.filter(|line| help(line).or(help(&format!("{line}=1"))).is_none()));
    }
    for (command, values) in VALUES {
        let lines = values.iter().map(|value| format!("{command} {value}"));
        missing.extend(lines.filter(|line| help(line).is_none()));
    }
    assert!(missing.is_empty(), "no longer accepted: {missing:#?}");
}

#[test]
fn asking_for_help_does_not_hide_an_unknown_argument() {
    for line in ["data unknown", "data get --unknown", "init --kind unknown", "completions unknown"]
    {
        assert_eq!(help(line), None, "{line}");
    }
}

/// The help text, if the parser accepts the arguments in `line`. The command does not run.
fn help(line: &str) -> Option<String> {
    let mut command = Command::new(binary());
    command.args(line.split_whitespace()).arg("--help").env("NO_COLOR", "1");
    let output = command.output().unwrap();
    output.status.success().then(|| String::from_utf8(output.stdout).unwrap())
}

/// Whether `flag` has an entry in the option list. Descriptions are indented further.
fn lists(help: &str, flag: &str) -> bool {
    let entries =
        help.lines().filter(|line| line.starts_with("  -") || line.starts_with("      --"));
    entries
        .flat_map(|line| line.split_whitespace().take_while(|word| word.starts_with('-')))
        .any(|word| word.trim_end_matches([',', '.']) == flag)
}

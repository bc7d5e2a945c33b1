//! The main help page, with its commands grouped by audience. Clap has no subcommand groups.

use clap::Command;

/// The heading and commands of each group, everyday ones first.
const GROUPS: &[(&str, &[&str])] = &[
    (
        "Everyday",
        &[
            "open", "init", "status", "folder", "search", "data", "import", "export", "conflict",
            "mount", "dav",
        ],
    ),
    (
        "Devices and sharing",
        &[
            "device", "peer", "identity", "link", "space", "proposal", "app", "mcp", "site",
            "social",
        ],
    ),
    ("Backup and recovery", &["backup", "pin", "recovery", "snapshot"]),
    ("This computer", &["run", "stop", "sync", "config", "service", "completions", "uninstall"]),
    ("Troubleshooting", &["doctor", "netcheck", "log", "quarantine", "alarm", "cluster"]),
    ("App development", &["dev", "schema", "reducer"]),
    ("Hosting", &["serve", "admin", "mirror", "gateway"]),
    ("Learn more", &["demo", "man", "help"]),
];

/// Clap adds the `help` command only when it parses.
const HELP_ABOUT: &str = "Print this page, or the help of a command";

/// The part of a help template that lists the commands and options of `root`.
///
/// The list has no blank line, because scripts read it from `Commands:` to the next one.
pub(super) fn template(root: &Command) -> String {
    let (header, literal) = (root.get_styles().get_header(), root.get_styles().get_literal());
    let width = root.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or(0);
    let mut text = format!("{header}Commands:{header:#}\n");
    for (heading, names) in GROUPS {
        text += &format!(" {header}{heading}:{header:#}\n");
        for name in *names {
            let about = root.find_subcommand(name).and_then(Command::get_about);
            let about = about.map_or_else(|| HELP_ABOUT.to_owned(), ToString::to_string);
            text += &format!("  {literal}{name:width$}{literal:#}  {about}\n");
        }
    }
    format!("{text}\n{header}Options:{header:#}\n{{options}}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::arguments::command;

    #[test]
    fn every_command_is_in_exactly_one_group() {
        let mut root = command();
        root.build();
        let mut commands: Vec<&str> = root.get_subcommands().map(Command::get_name).collect();
        let mut grouped: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| *names).copied().collect();
        commands.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, commands);
    }

    /// Clap does not wrap the text of a template.
    #[test]
    fn the_page_fits_80_columns() {
        for line in command().term_width(80).render_help().to_string().lines() {
            assert!(line.len() <= 80, "{line}");
        }
    }
}

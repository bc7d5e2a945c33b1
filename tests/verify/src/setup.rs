//! Installs the tools that need no root privileges, and reports the rest before any check runs.

use crate::checks::Check;
use crate::step::Outcome;
use crate::tool::{Installer, Tool};
use std::collections::BTreeSet;
use std::path::Path;

/// How many lines of a failed installer's output are shown.
const ERROR_LINES_MAX: usize = 6;

/// The tools that are still missing after set-up.
pub struct Missing(Vec<Tool>);

/// Installs the prerequisites of `checks` as far as possible.
pub fn prepare(checks: &[&Check], root: &Path, is_nightly: bool) -> Missing {
    let tools: BTreeSet<Tool> = checks.iter().flat_map(|check| check.needs).copied().collect();
    let mut missing = Vec::new();
    for tool in tools {
        let lacks_npm = matches!(tool, Tool::Packages(_)) && missing.contains(&Tool::Node);
        if !lacks_npm && !tool.is_installed(root) && !install(tool, root) {
            missing.push(tool);
        }
    }
    crate::programs::prepare(checks, root, is_nightly);
    let missing = Missing(missing);
    if !missing.is_empty() {
        println!("{}", missing.report(checks));
    }
    missing
}

fn install(tool: Tool, root: &Path) -> bool {
    let Installer::Command(step) = tool.installer() else { return false };
    println!("Installing {}", tool.name());
    let Outcome::Failed { output } = step.run(root, false) else { return true };
    output.lines().take(ERROR_LINES_MAX).for_each(|line| println!("  {line}"));
    false
}

impl Missing {
    /// Whether every tool is installed.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The outcome of `check` if it cannot run.
    pub fn skip(&self, check: &Check) -> Option<Outcome> {
        let needed = self.0.iter().filter(|tool| check.needs.contains(tool));
        let names: Vec<String> = needed.map(|tool| tool.name()).collect();
        (!names.is_empty()).then(|| Outcome::Skipped { why: format!("needs {}", names.join(", ")) })
    }

    /// Lists each missing tool, and one command line for those that a command installs.
    fn report(&self, checks: &[&Check]) -> String {
        let (mut text, mut packages, mut commands) = (String::new(), Vec::new(), Vec::new());
        for tool in &self.0 {
            let blocked = checks.iter().filter(|check| check.needs.contains(tool));
            let blocked: Vec<&str> = blocked.map(|check| check.name).collect();
            text += &format!("Missing: {} (needed by {})\n", tool.name(), blocked.join(", "));
            match tool.installer() {
                Installer::Apt(names) => packages.push(names),
                Installer::Command(step) => commands.push(step.to_string()),
                Installer::Download(page) => text += &format!("  Download it from {page}\n"),
            }
        }
        if !packages.is_empty() {
            commands.insert(0, format!("sudo apt-get install {}", packages.join(" ")));
        }
        if commands.is_empty() {
            return text;
        }
        text += "Install with (Debian 13; for other systems see docs/development.md):\n";
        format!("{text}  {}\n", commands.join(" && "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::CHECKS;

    fn check(name: &str) -> &'static Check {
        CHECKS.iter().find(|check| check.name == name).unwrap()
    }

    #[test]
    fn the_report_says_how_to_install_every_missing_tool() {
        let missing = Missing(vec![Tool::WasmTarget, Tool::Node, Tool::Chromium]);
        let report = missing.report(&[check("js"), check("browsers")]);
        assert!(report.contains("Missing: Chromium (needed by browsers)\n"), "{report}");
        assert!(report.contains("browsers)\n  Download it from https://nodejs.org\n"), "{report}");
        assert_eq!(
            report.lines().last().unwrap().trim(),
            "sudo apt-get install chromium && rustup target add wasm32-unknown-unknown"
        );
    }

    #[test]
    fn only_checks_that_need_a_missing_tool_are_skipped() {
        let missing = Missing(vec![Tool::Packages("sdk/js")]);
        let why = "needs the npm packages of sdk/js".to_owned();
        assert_eq!(missing.skip(check("js")), Some(Outcome::Skipped { why }));
        assert_eq!(missing.skip(check("unit")), None);
    }

    #[test]
    fn a_check_that_needs_packages_needs_node() {
        for check in CHECKS {
            let needs_packages = check.needs.iter().any(|tool| matches!(tool, Tool::Packages(_)));
            assert!(!needs_packages || check.needs.contains(&Tool::Node), "{}", check.name);
        }
    }
}

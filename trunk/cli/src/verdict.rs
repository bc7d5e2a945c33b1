//! Shows whether the data is safe.

use crate::format::{clean_line, count};
use crate::look::{Look, Tone};
use rhizome_api::safety::{Risk, RiskKind, Safety, SafetyLevel};
use rhizome_api::status::StatusAnswer;

/// The most paths that are shown for one risk. `--json` has more.
const SHOWN_MAX: usize = 10;

/// The pod's verdict.
pub(crate) fn of(status: &StatusAnswer) -> Safety {
    status.safety.clone().unwrap_or_default()
}

/// The sentence, followed by the suggested command.
pub(crate) fn summary(verdict: &Safety) -> String {
    match &verdict.hint {
        Some(hint) => format!("{}: {hint}", verdict.sentence.trim_end_matches('.')),
        None => verdict.sentence.clone(),
    }
}

/// The summary with a sign, which gives the level without color too.
pub(crate) fn line(verdict: &Safety, look: &Look) -> String {
    let sign = match verdict.level {
        SafetyLevel::Safe => look.paint(Tone::Good, "●"),
        SafetyLevel::Waiting => look.paint(Tone::Attention, "◐"),
        SafetyLevel::Alarm => look.paint(Tone::Bad, "✘"),
    };
    format!("{sign} {}", look.paint(Tone::Strong, clean_line(&summary(verdict))))
}

/// The paths and the hint of each risk.
pub(crate) fn risks(verdict: &Safety, look: &Look) -> String {
    verdict.risks.iter().map(|it| risk(it, look)).collect()
}

fn risk(risk: &Risk, look: &Look) -> String {
    let sign = match risk.kind {
        RiskKind::Lost => look.paint(Tone::Bad, "✘"),
        RiskKind::Unsaved | RiskKind::OneCopy | RiskKind::Unavailable | RiskKind::DirectoryOnly => {
            look.paint(Tone::Attention, "!")
        }
    };
    let files = risk.kind.describe(risk.count);
    let mut out = format!("{sign} {}: {files}\n", clean_line(&risk.holding));
    let shown = &risk.paths[..risk.paths.len().min(SHOWN_MAX)];
    for path in shown {
        out += &format!("    {}\n", clean_line(path));
    }
    let more = risk.count.saturating_sub(shown.len() as u64);
    if more > 0 && !shown.is_empty() {
        out += &format!("    and {} more\n", count(more));
    }
    if !risk.hint.is_empty() {
        out += &format!("  {}\n", clean_line(&risk.hint));
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_device_moves_no_cursor() {
        let verdict = Safety { sentence: "a\u{1b}[2K\nb is away".to_owned(), ..Safety::default() };
        let shown = line(&verdict, &Look::bare());
        assert!(!shown.contains(char::is_control), "{shown:?}");
    }

    #[test]
    fn the_verdict_of_the_pod_is_shown_with_its_hint() {
        let (sentence, hint) = ("Untested.".to_owned(), Some("rhizome recovery test".to_owned()));
        let safety = Some(Safety { sentence, hint, ..Safety::default() });
        let status = StatusAnswer { safety, ..StatusAnswer::default() };
        assert_eq!(summary(&of(&status)), "Untested: rhizome recovery test");
    }

    #[test]
    fn a_risk_is_listed_with_its_paths_and_hint() {
        let paths = vec!["a.jpg".to_owned(), "b.jpg".to_owned()];
        let (holding, hint) = ("Photos".to_owned(), "restore a backup".to_owned());
        let lost = Risk { kind: RiskKind::Lost, holding, count: 3, paths, hint };
        let shown = risks(&Safety { risks: vec![lost], ..Safety::default() }, &Look::bare());
        let paths = "    a.jpg\n    b.jpg\n    and 1 more\n";
        assert_eq!(shown, format!("✘ Photos: 3 files are lost\n{paths}  restore a backup\n"));
    }
}

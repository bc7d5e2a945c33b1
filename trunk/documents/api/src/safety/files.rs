//! Adds the files that are lost, unsaved or have one copy to a verdict.

use super::{Risk, RiskKind, Safety, SafetyLevel};
use crate::format::{count, counted};

/// The most paths of each kind that the sentence names.
const NAMED_MAX: usize = 3;

/// Lowers `verdict` to the level of the worst risk, and counts the files in its sentence.
pub(super) fn with_risks(verdict: Safety, mut risks: Vec<Risk>) -> Safety {
    risks.retain(|risk| risk.count > 0);
    risks.sort_by_key(|risk| rank(risk.kind));
    let Some(worst) = risks.first().map(|risk| risk.kind) else { return verdict };
    let kinds = risks.chunk_by(|one, next| one.kind == next.kind);
    let files = kinds.map(sentence).collect::<Vec<_>>().join(" ");
    let (level, cause) = match worst {
        RiskKind::Lost => (SafetyLevel::Alarm, "lost"),
        RiskKind::Unsaved => (SafetyLevel::Waiting, "unsaved"),
        RiskKind::OneCopy => (SafetyLevel::Waiting, "one-copy"),
        RiskKind::Unavailable => (SafetyLevel::Waiting, "unavailable"),
        RiskKind::DirectoryOnly => (SafetyLevel::Waiting, "directory-only"),
    };
    let cause = cause.to_owned();
    match (verdict.level, worst) {
        (SafetyLevel::Alarm, RiskKind::Lost)
        | (SafetyLevel::Waiting, RiskKind::OneCopy | RiskKind::Unavailable) => {
            let sentence = format!("{files} {}", verdict.sentence);
            Safety { level, cause, sentence, hint: verdict.hint, risks }
        }
        (SafetyLevel::Alarm, _) => {
            Safety { sentence: format!("{} {files}", verdict.sentence), risks, ..verdict }
        }
        // The other sentence would claim that everything is saved.
        _ => Safety { level, cause, sentence: files, hint: None, risks },
    }
}

fn rank(kind: RiskKind) -> u8 {
    match kind {
        RiskKind::Lost => 0,
        RiskKind::Unsaved => 1,
        RiskKind::Unavailable => 2,
        RiskKind::DirectoryOnly => 3,
        RiskKind::OneCopy => 4,
    }
}

impl RiskKind {
    /// Describes `number` files, such as `2 files are lost`.
    #[must_use]
    pub fn describe(self, number: u64) -> String {
        match self {
            Self::Unsaved => counted(number, "file is not saved", "files are not saved"),
            Self::OneCopy => counted(number, "file has one copy", "files have one copy"),
            Self::Lost => counted(number, "file is lost", "files are lost"),
            Self::Unavailable => counted(number, "file is unavailable", "files are unavailable"),
            Self::DirectoryOnly => {
                counted(number, "file is", "files are") + " only in synced directories"
            }
        }
    }
}

/// Counts the files of one or more risks of the same kind, and names the first.
fn sentence(risks: &[Risk]) -> String {
    let total: u64 = risks.iter().map(|risk| risk.count).sum();
    let paths = risks.iter().flat_map(|risk| &risk.paths);
    let named: Vec<&str> = paths.take(NAMED_MAX).map(String::as_str).collect();
    let files = risks[0].kind.describe(total);
    match total.saturating_sub(named.len() as u64) {
        _ if named.is_empty() => format!("{files}."),
        0 => format!("{files}: {}.", named.join(", ")),
        more => format!("{files}: {} and {} more.", named.join(", "), count(more)),
    }
}

//! Ranked search in the contents of files.

use crate::search::MatchRange;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Searches the text of current files, in the folders that the caller may read. Without `space`,
/// it also covers the caller's spaces.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct FileSearchRequest {
    /// Whole words, the last as a prefix, `"phrases"` and `-word`. Case and accents are ignored.
    pub words: String,
    /// Maximum number of results. Default 20, maximum 1,000.
    #[serde(default)]
    pub limit: Option<u64>,
    /// The number of results to skip.
    #[serde(default)]
    pub offset: Option<u64>,
}

/// The files that contain the words.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct FileSearchAnswer {
    /// The best matches.
    pub hits: Vec<FileHit>,
    /// Total number of matches.
    pub found: u64,
    /// The documents that were not searched, or only in part.
    pub unsearched: Vec<Unsearched>,
    /// The names of the spaces that could not be searched.
    pub unavailable: Vec<String>,
}

/// A file that contains the words.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct FileHit {
    /// The id of the space that holds the folder.
    pub space: Option<String>,
    /// The folder's id.
    pub folder: String,
    /// The folder's name.
    pub folder_name: String,
    /// The path in the folder.
    pub path: String,
    /// The version id.
    pub version: String,
    /// The page, slide or sheet of the excerpt, from 1. Other formats have none.
    pub page: Option<u64>,
    /// A one-line excerpt around a match. It is empty if the text is unavailable.
    pub excerpt: String,
    /// The matches in `excerpt`.
    pub matches: Vec<MatchRange>,
}

/// Files that were left out for one reason.
#[derive(Clone, Debug, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Unsearched {
    /// The reason.
    pub reason: UnsearchedReason,
    /// Their number.
    pub files: u64,
}

/// Why a file's text was not searched.
#[derive(
    Clone, Copy, Debug, Deserialize, Eq, JsonSchema, Ord, PartialEq, PartialOrd, Serialize,
)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum UnsearchedReason {
    /// This device has not indexed it yet. Each request continues to index for two seconds.
    Indexing,
    /// The phone app's download budget is used up by newer files.
    OverBudget,
    /// No pod has extracted its text yet.
    Pending,
    /// It is a PDF, and the pod that read it lacks `pdftotext`.
    MissingPdftotext,
    /// No connected device has its text.
    Unavailable,
    /// It is damaged, or has a password.
    Damaged,
    /// It exceeds the limits of the extractor.
    TooLarge,
    /// It has no text, like a scan.
    NoText,
    /// It is a document in another format, such as DOC or RTF.
    Unsupported,
    /// Only the first megabyte of its text was searched.
    Truncated,
}

impl std::fmt::Display for Unsearched {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let reason = match self.reason {
            UnsearchedReason::Indexing => "not indexed yet; search again",
            UnsearchedReason::OverBudget => "over the download budget",
            UnsearchedReason::Pending => "text not extracted yet",
            UnsearchedReason::MissingPdftotext => "pdftotext is missing; install poppler-utils",
            UnsearchedReason::Unavailable => "not on any connected device",
            UnsearchedReason::Damaged => "damaged or password-protected",
            UnsearchedReason::TooLarge => "too large",
            UnsearchedReason::NoText => "no text, as in a scan",
            UnsearchedReason::Unsupported => "unsupported format",
            UnsearchedReason::Truncated => "text after the first megabyte",
        };
        let plural = if self.files == 1 { "" } else { "s" };
        write!(formatter, "{} file{plural} ({reason})", self.files)
    }
}

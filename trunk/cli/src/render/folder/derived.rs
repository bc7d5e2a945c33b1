//! The files of a folder that lack a thumbnail or text.

use crate::format::counted;
use rhizome_api::folder::{DerivedFiles, MissingProgram};

pub(super) fn lines(derived: &DerivedFiles) -> Vec<String> {
    let files = |count| counted(count, "file", "files");
    let pause = derived.paused.as_ref().map(|why| format!(", because {why}")).unwrap_or_default();
    let counts = [
        (derived.waiting, format!("waiting{pause}")),
        (derived.damaged, "unreadable".to_owned()),
        (derived.too_large, "too large".to_owned()),
    ];
    let programs = derived.missing_programs.iter().map(|missing| {
        let MissingProgram { program, package, files } = missing;
        (*files, format!("waiting for {program}; install the package {package}"))
    });
    let all = counts.into_iter().chain(programs).filter(|(count, _)| *count > 0);
    all.map(|(count, what)| format!("thumbnails and text: {} {what}", files(count))).collect()
}

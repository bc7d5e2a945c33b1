//! Ties the link targets of a note to files, so that a name cannot come to mean another. No IO.

use super::note::{self, LOST_ATTACHMENTS, RECEIVED_FILES, assign, field, items};
use rhizome_doc::FieldOp;
use rhizome_files::{Digest, FileId, RECEIVED_TARGETS, Version};
use rhizome_schema::{FieldPath, Fields, Value};
use std::collections::BTreeSet;

/// The file that a target last led to.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct Tie {
    pub target: String,
    path: String,
    /// Unknown if the version has expired.
    file: Option<FileId>,
    sha256: Option<Digest>,
}

impl Tie {
    /// Reads an entry of `lostAttachments`, or one of `attachments` with the version that it names.
    pub fn read(entry: &Value, version: Option<&Version>) -> Option<Self> {
        let Value::Map(entry) = entry else { return None };
        let text = |name| note::text(entry, name);
        Some(Self {
            target: text("target")?.to_owned(),
            path: text("path")?.to_owned(),
            file: version.map(|it| it.file).or_else(|| text("file")?.parse().ok()),
            sha256: version.map(|it| it.sha256).or_else(|| text("sha256")?.parse().ok()),
        })
    }

    /// The file that the target leads to, if its name now finds `found`.
    pub fn follow<'a>(
        &self,
        found: &'a Version,
        of_file: impl FnOnce(FileId) -> Option<&'a Version>,
    ) -> Option<&'a Version> {
        let is_same = Some(found.file) == self.file
            || found.path.as_str() == self.path
            || Some(found.sha256) == self.sha256;
        let has_name = |it: &&Version| it.path.name() == found.path.name();
        if is_same { Some(found) } else { of_file(self.file?).filter(has_name) }
    }

    fn to_value(&self) -> Value {
        let entry = [
            ("target", Some(self.target.clone())),
            ("path", Some(self.path.clone())),
            ("file", self.file.map(|it| it.to_string())),
            ("sha256", self.sha256.map(|it| it.to_string())),
        ];
        let present = |(name, text): (&str, Option<String>)| Some((name.to_owned(), text?.into()));
        Value::Map(entry.into_iter().filter_map(present).collect())
    }
}

/// The operations that record which of the `written` targets have lost their file, and which
/// `links` lead to a file that a share has named. `ties` are from before the links changed.
pub(super) fn record(
    fields: &Fields,
    written: &BTreeSet<String>,
    ties: &[Tie],
    links: &[(String, &Version)],
) -> Vec<(FieldPath, FieldOp)> {
    let mut seen = BTreeSet::from_iter(links.iter().map(|(target, _)| target));
    let lost = ties.iter().filter(|it| written.contains(&it.target) && seen.insert(&it.target));
    let (lost, mut ops) = (Vec::from_iter(lost.map(Tie::to_value)), Vec::new());
    if lost != items(fields, LOST_ATTACHMENTS) {
        ops.push(assign(LOST_ATTACHMENTS, (!lost.is_empty()).then_some(Value::Array(lost))));
    }
    let earlier = ties.iter().filter_map(|it| Some((&it.target, it.file?)));
    let pairs = earlier.chain(links.iter().map(|(target, it)| (target, it.file)));
    let pairs: Vec<(Value, Value)> =
        pairs.map(|(target, file)| (target.as_str().into(), file.to_string().into())).collect();
    let (targets, files) = (items(fields, RECEIVED_TARGETS), items(fields, RECEIVED_FILES));
    let (mut new_targets, mut new_files) = (Vec::new(), Vec::new());
    for (target, file) in &pairs {
        if targets.contains(target) && !files.contains(file) && !new_files.contains(file) {
            new_files.push(file.clone());
        }
    }
    for (target, file) in pairs {
        let is_received = files.contains(&file) || new_files.contains(&file);
        if is_received && !targets.contains(&target) && !new_targets.contains(&target) {
            new_targets.push(target);
        }
    }
    for (name, new) in [(RECEIVED_FILES, new_files), (RECEIVED_TARGETS, new_targets)] {
        ops.extend((!new.is_empty()).then(|| (field(name), FieldOp::ArrayUnion(new))));
    }
    ops
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::notes::attachments::linked_entry;
    use crate::notes::ledger::placeholder;
    use rhizome_files::{Kind, RelPath, UNTIL_MAX, VersionId};

    fn file(id: u8, path: &str, contents: &str) -> Version {
        let sha256 = Digest::of(contents.as_bytes());
        Version {
            id: VersionId([id; 16]),
            file: FileId([id; 16]),
            parents: Vec::new(),
            path: RelPath::parse(path).unwrap(),
            kind: Kind::File,
            content: Some(placeholder(sha256, 1)),
            size: 1,
            sha256,
            mtime_ms: 0,
            executable: false,
            private: false,
            device: String::new(),
            from_ms: 0,
            until_ms: UNTIL_MAX,
        }
    }

    fn tie(target: &str, version: &Version) -> Tie {
        Tie::read(&linked_entry(target, version).unwrap(), Some(version)).unwrap()
    }

    #[test]
    fn a_target_leads_only_to_its_file_its_path_or_its_contents() {
        let ticket = file(1, "Trip/scan.pdf", "ticket");
        let (tie, medical) = (tie("scan.pdf", &ticket), file(2, "Medical/scan.pdf", "results"));
        assert_eq!(Tie::read(&tie.to_value(), None).as_ref(), Some(&tie));
        assert_eq!(tie.follow(&medical, |_| None), None);
        let moved = file(1, "Old/2026/scan.pdf", "ticket, signed");
        assert_eq!(tie.follow(&medical, |_| Some(&moved)), Some(&moved));
        for same in [&moved, &file(3, "Trip/scan.pdf", "new"), &file(4, "a/scan.pdf", "ticket")] {
            assert_eq!(tie.follow(same, |_| None), Some(same));
        }
        let written = BTreeSet::from(["scan.pdf".to_owned()]);
        let lost = Value::Array(vec![tie.to_value()]);
        assert_eq!(
            record(&Fields::new(), &written, &[tie], &[]),
            [assign(LOST_ATTACHMENTS, Some(lost))]
        );
    }

    #[test]
    fn a_received_file_stays_received_under_another_name() {
        let (before, after) = (file(1, "passport.pdf", "x"), file(1, "id.pdf", "x"));
        let list = |text: &str| vec![Value::from(text)];
        let fields = [(RECEIVED_TARGETS.to_owned(), Value::Array(list("passport.pdf")))].into();
        let links =
            [("id.pdf".to_owned(), &after), ("own.png".to_owned(), &file(2, "own.png", ""))];
        assert_eq!(
            record(&fields, &BTreeSet::new(), &[tie("passport.pdf", &before)], &links),
            [
                (field(RECEIVED_FILES), FieldOp::ArrayUnion(list(&before.file.to_string()))),
                (field(RECEIVED_TARGETS), FieldOp::ArrayUnion(list("id.pdf"))),
            ]
        );
    }
}

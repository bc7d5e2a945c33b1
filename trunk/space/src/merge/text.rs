//! Three-way merge of strings.

use rhizome_doc::splices;

/// Replaces the code points `start..end` of the base.
#[derive(PartialEq)]
struct Hunk {
    start: usize,
    end: usize,
    insert: String,
}

/// Applies both sides' changes to `base`. `None` if they overlap.
pub(super) fn merge(base: &str, current: &str, proposed: &str) -> Option<String> {
    let (mut all, mut theirs) = (hunks(base, current), hunks(base, proposed));
    // Skipping what is already there lets an interrupted merge be repeated.
    theirs.retain(|hunk| {
        let first = all.partition_point(|ours| ours.start < hunk.start);
        !all.get(first).is_some_and(|ours| ours.includes(hunk))
    });
    all.append(&mut theirs);
    all.sort_by_key(|hunk| (hunk.start, hunk.end));
    let base: Vec<char> = base.chars().collect();
    let (mut merged, mut copied) = (String::new(), 0);
    for hunk in all {
        merged.extend(base.get(copied..hunk.start)?);
        merged += &hunk.insert;
        copied = hunk.end;
    }
    merged.extend(base.get(copied..)?);
    Some(merged)
}

impl Hunk {
    fn includes(&self, other: &Self) -> bool {
        let both_insert_here = [self.end, other.start, other.end] == [self.start; 3];
        self == other || both_insert_here && self.insert.ends_with(&other.insert)
    }
}

fn hunks(base: &str, changed: &str) -> Vec<Hunk> {
    let (mut hunks, mut deleted, mut inserted) = (Vec::new(), 0, 0);
    for splice in splices(base, changed) {
        let start = splice.at + deleted - inserted;
        deleted += splice.delete;
        inserted += splice.insert.chars().count();
        hunks.push(Hunk { start, end: start + splice.delete, insert: splice.insert });
    }
    hunks
}

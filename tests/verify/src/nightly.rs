//! The tests that the default checks leave to `cargo verify nightly`.

use crate::Options;

const LIST: &str = include_str!("../nightly.txt");

/// Separates a JavaScript file from a title.
const SEPARATOR: &str = ": ";

/// Whether a check leaves out this Rust test or JavaScript file.
pub fn omits(name: &str, options: Options) -> bool {
    entries(options).any(|entry| entry == name)
}

/// The flags that make Node leave out the listed tests of `file`.
pub fn node_flags(file: &str, options: Options) -> Vec<String> {
    let titles = entries(options).filter_map(|it| it.strip_prefix(file)?.strip_prefix(SEPARATOR));
    titles.map(|title| format!("--test-skip-pattern={}", escape(title))).collect()
}

fn entries(options: Options) -> impl Iterator<Item = &'static str> {
    LIST.lines().filter(move |line| !options.long && !line.is_empty() && !line.starts_with('#'))
}

/// A regular expression that matches `text` literally.
fn escape(text: &str) -> String {
    let prefix = |symbol: char| symbol.is_ascii_punctuation().then_some('\\');
    text.chars().flat_map(|symbol| prefix(symbol).into_iter().chain([symbol])).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_default_runs_leave_tests_out() {
        let (default, nightly) = (Options::default(), Options { long: true, ..Options::default() });
        for entry in entries(default) {
            if let Some((file, title)) = entry.split_once(SEPARATOR) {
                assert!(node_flags(file, default).iter().any(|it| it.ends_with(&escape(title))));
                assert!(node_flags(file, nightly).is_empty() && !omits(file, default), "{entry}");
            } else {
                assert!(omits(entry, default) && !omits(entry, nightly), "{entry}");
            }
        }
        assert_eq!(escape("one voter(s)."), r"one voter\(s\)\.");
    }

    #[test]
    fn every_entry_names_one_existing_test() {
        for entry in entries(Options::default()) {
            let (file, text) = match entry.strip_prefix("it::").and_then(|it| it.rsplit_once("::"))
            {
                Some((module, test)) => {
                    let file = format!("tests/it/tests/it/{}.rs", module.replace("::", "/"));
                    (file, Some(format!("fn {test}(")))
                }
                None => match entry.split_once(SEPARATOR) {
                    Some((file, title)) => (file.to_owned(), Some(title.to_owned())),
                    None => (entry.to_owned(), None),
                },
            };
            let source = std::fs::read_to_string(crate::root().join(file)).expect(entry);
            assert!(text.is_none_or(|text| source.matches(&text).count() == 1), "{entry}");
        }
    }
}

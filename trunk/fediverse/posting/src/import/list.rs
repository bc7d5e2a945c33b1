//! Reads lists of accounts or domains, as Mastodon exports them or a spreadsheet saves them. Pure.

use rhizome_api::import::Item as Skipped;
use rhizome_text::{Extent, decode};
use std::collections::BTreeSet;

/// The first address of each row, and the rows that have none. An address contains no delimiter
/// or quote, so the file's CSV dialect does not matter.
pub(crate) fn parse(file: &[u8], with_domains: bool) -> (Vec<String>, Vec<Skipped>) {
    let text = decode(file, None, Extent::Whole).text.replace("\r\n", "\n").to_lowercase();
    let (mut targets, mut skipped) = (BTreeSet::new(), Vec::new());
    let is_padding = |it: char| it.is_whitespace() || it.is_control() || "\"'@".contains(it);
    for (index, line) in text.split(['\n', '\r']).enumerate() {
        let cells = line.split([',', ';', '\t', '|']).map(|cell| cell.trim_matches(is_padding));
        let cells: Vec<_> = cells.filter(|cell| !cell.is_empty()).collect();
        let domain = cells.first().filter(|cell| with_domains && is_domain(cell));
        let is_header = ["account address", "#domain", "sep="].iter().any(|it| cells.contains(it));
        match cells.iter().find(|cell| is_handle(cell)).or(domain) {
            Some(target) => targets.extend([(*target).to_owned()]),
            None if cells.is_empty() || is_header => {}
            None => skipped.push(Skipped {
                path: format!("line {}", index + 1),
                reason: format!("no account address in `{line:.60}`"),
            }),
        }
    }
    (targets.into_iter().collect(), skipped)
}

fn is_handle(text: &str) -> bool {
    let is_name = |name: &str| name.chars().all(|it| it.is_alphanumeric() || "_-.".contains(it));
    text.split_once('@').is_some_and(|(name, domain)| is_name(name) && is_domain(domain))
}

pub(crate) fn is_domain(text: &str) -> bool {
    text.chars().all(|it| it.is_alphanumeric() || "-.".contains(it))
        && text.rsplit_once('.').is_some_and(|(_, last)| last.starts_with(char::is_alphabetic))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_survives_a_spreadsheet_and_bad_rows_are_reported() {
        let text = "\u{feff}sep=;\r\nN;Account address\r\n1;\" @Sam@a.test\"\r\n;\r\nb.test\r\n";
        let wide: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for file in [text.as_bytes(), &wide] {
            let (targets, skipped) = parse(file, false);
            assert_eq!(targets, ["sam@a.test"]);
            assert_eq!(Vec::from_iter(skipped.iter().map(|it| &*it.path)), ["line 5"]);
            assert_eq!(parse(file, true).0, ["b.test", "sam@a.test"]);
        }
    }
}

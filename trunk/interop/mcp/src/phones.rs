//! Finds phone numbers however they are grouped. The search index has only their groups. No IO.

use serde_json::Value;

/// Fewer digits are more likely a year or a house number.
const DIGITS_MIN: usize = 5;

/// A local number of this length identifies a line, whatever prefix the query adds.
const LOCAL_DIGITS_MIN: usize = 7;

/// A query that looks like a phone number.
pub(crate) struct PhoneQuery(String);

impl PhoneQuery {
    pub(crate) fn parse(query: &str) -> Option<Self> {
        let digits = digits(query);
        let is_number = !query.contains(char::is_alphabetic) && digits.len() >= DIGITS_MIN;
        is_number.then_some(Self(digits))
    }

    /// The first of a contact's numbers that matches.
    pub(crate) fn find<'a>(&self, contact: &'a Value) -> Option<&'a str> {
        let entries = contact["phones"].as_array()?.iter();
        entries.filter_map(|it| it.get("value").unwrap_or(it).as_str()).find(|number| {
            let stored = digits(number);
            stored.contains(&self.0)
                || stored.len() >= LOCAL_DIGITS_MIN && self.0.ends_with(&stored)
        })
    }
}

/// Without the zeros of a national or international prefix.
fn digits(number: &str) -> String {
    let number = number.replace("(0)", "");
    number.chars().filter(char::is_ascii_digit).skip_while(|it| *it == '0').collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_matches_in_any_notation() {
        let matches = |query: &str, number: &str| {
            let contact = serde_json::json!({ "phones": [{ "value": number }] });
            PhoneQuery::parse(query).is_some_and(|it| it.find(&contact).is_some())
        };
        assert!(matches("5550100", "555 0100") && matches("555-0100", "tel:+12125550100"));
        assert!(
            matches("030/5550100", "+49 (0)30 555 01 00") && matches("+49305550100", "030 5550100")
        );
        assert!(!matches("5550101", "555 0100") && !matches("0100", "555 0100"));
        assert!(!matches("room 5550100", "555 0100") && !matches("5550100", "100"));
    }
}

//! Finding words in the texts of documents, whatever their case and accents.
//!
//! This is the unranked scan: it reads every document. Texts that lie beside their document,
//! because it has no room for them, are not looked at.

use crate::walk::Walk;
use rhizome_api::data::{Found, SearchAnswer, SearchRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_doc::search::{Content, fold, fold_char};
use rhizome_log::Index;
use rhizome_schema::{Fields, Value};

/// Documents shown, if nobody says how many.
const SHOWN_DEFAULT: u64 = 20;

/// Documents shown at most: their excerpts are one answer.
const SHOWN_MAX: u64 = 1_000;

/// Letters of a text shown before and after the first word that was found.
const BEFORE: usize = 24;
const AFTER: usize = 72;

/// Finds documents of these apps that hold all words, among those that `is_read` selects by app and
/// path.
pub fn search(
    index: &dyn Index,
    apps: &[String],
    request: &SearchRequest,
    is_read: &dyn Fn(&str, &str) -> bool,
) -> Result<SearchAnswer, ApiError> {
    let words: Vec<String> = request.words.split_whitespace().map(fold).collect();
    if words.iter().all(String::is_empty) || request.limit == Some(0) {
        let message = "a search needs at least one word and a limit of at least 1";
        return Err(ApiError::new(Problem::INVALID, message));
    }
    let limit = search_limit(request.limit);
    let collection = request.collection.as_deref().map(crate::collection).transpose()?;
    let mut answer = SearchAnswer::default();
    for app in apps {
        Walk::new(index, app, collection.as_ref(), None).each(|path, record| {
            let fields = record.value.as_deref().filter(|_| !crate::is_note(app, &path));
            let fields = fields.filter(|_| is_read(app, path.as_str()));
            let Some(excerpt) = fields.and_then(|fields| find(fields, &words)) else { return true };
            answer.found += 1;
            if answer.found <= limit {
                let title =
                    fields.map(|it| Content::of(it).title.to_owned()).filter(|it| !it.is_empty());
                let (app, path) = (app.clone(), path.as_str().to_owned());
                answer.documents.push(Found { app, path, title, excerpt });
            }
            true
        })?;
    }
    Ok(answer)
}

/// The number of results to return for a requested limit.
#[must_use]
pub fn search_limit(requested: Option<u64>) -> u64 {
    requested.unwrap_or(SHOWN_DEFAULT).min(SHOWN_MAX)
}

/// What stands around the first of the words, if every one of them is in some text.
fn find(fields: &Fields, words: &[String]) -> Option<String> {
    let mut missing: Vec<&String> = words.iter().collect();
    let mut first = None;
    let mut look = |text: &str| {
        let looked_at = fold(text);
        missing.retain(|word| !looked_at.contains(*word));
        if first.is_none() {
            first = words.iter().find_map(|word| Some(excerpt(text, looked_at.find(word)?)));
        }
    };
    fields.values().for_each(|value| each_text(value, &mut look));
    first.filter(|_| missing.is_empty())
}

fn each_text(value: &Value, look: &mut impl FnMut(&str)) {
    match value {
        Value::Text(text) => look(text),
        Value::Array(items) => items.iter().for_each(|item| each_text(item, look)),
        Value::Map(fields) => fields.values().for_each(|value| each_text(value, look)),
        _ => {}
    }
}

/// A line of `text` around what stands at this byte of its [`fold`] form.
fn excerpt(text: &str, at: usize) -> String {
    let mut passed = String::new();
    let reached = |letter: &char| {
        fold_char(*letter, &mut passed);
        passed.len() <= at
    };
    let hit = text.chars().take_while(reached).count();
    let begin = hit.saturating_sub(BEFORE);
    let mut letters = text.chars().skip(begin);
    let shown: String = letters.by_ref().take(hit - begin + AFTER).collect();
    let line = shown.split_whitespace().collect::<Vec<_>>().join(" ");
    let cut = |is_cut: bool| if is_cut { "…" } else { "" };
    format!("{}{line}{}", cut(begin > 0), cut(letters.next().is_some()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(text: &str, words: &[&str]) -> Option<String> {
        let fields = Fields::from([
            ("body".to_owned(), Value::Text(text.to_owned())),
            ("tags".to_owned(), Value::Array(vec![Value::Text("Küche".to_owned())])),
        ]);
        find(&fields, &words.iter().map(|word| fold(word)).collect::<Vec<_>>())
    }

    #[test]
    fn words_are_found_whatever_their_case_and_accents() {
        assert_eq!(found("Oat milk", &["MILK"]).as_deref(), Some("Oat milk"));
        assert_eq!(found("Crème brûlée", &["brulee"]).as_deref(), Some("Crème brûlée"));
        assert_eq!(found("cafe\u{301}", &["café"]).as_deref(), Some("cafe\u{301}"));
        assert_eq!(found("Oat milk", &["kuche", "oat"]).as_deref(), Some("Oat milk"));
        assert!(found("οδός Straße Łódź Søren", &["ΟΔΟΣ", "STRASSE", "lodz", "soren"]).is_some());
        assert_eq!(found("Oat milk", &["oat", "bread"]), None);
        assert_eq!(found("बाल", &["बिल"]), None);
        assert!(found("बाल", &["बाल"]).is_some() && found("パン", &["パン"]).is_some());
        assert_eq!(found("パン", &["ハン"]), None);
    }

    #[test]
    fn an_excerpt_is_a_line_around_what_was_found() {
        let text = format!("{}\n\nthe  needle\nis here {}", "é ".repeat(40), "x".repeat(100));
        let excerpt = found(&text, &["needle"]).unwrap();
        assert!(excerpt.starts_with("…é é"), "{excerpt}");
        assert!(excerpt.contains("é the needle is here xxx"), "{excerpt}");
        assert!(excerpt.ends_with("x…") && excerpt.chars().count() < 100, "{excerpt}");
    }
}

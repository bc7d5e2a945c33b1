//! People in Notion's HTML. An avatar without a picture holds the first letter of the name.

use crate::html::{self, Token};

/// The tokens without avatars, and with a comma between adjacent people.
pub(super) fn without_avatars(mut tokens: impl Iterator<Item = Token>) -> Vec<Token> {
    let (mut out, mut follows_person) = (Vec::new(), false);
    while let Some(token) = tokens.next() {
        match &token {
            Token::Start(tag) if tag.name == "span" && tag.has_class("user") => {
                let name = name(html::content(tag, &mut tokens));
                out.extend(follows_person.then(|| Token::Text(", ".to_owned())));
                out.extend([token, Token::Text(name), Token::End("span".to_owned())]);
                follows_person = true;
            }
            _ => {
                out.push(token);
                follows_person = false;
            }
        }
    }
    out
}

/// The names in a cell that has passed through [`without_avatars`].
pub(super) fn names(cell: &[Token]) -> Vec<String> {
    let name = |pair: &[Token]| match pair {
        [Token::Start(tag), Token::Text(name)] if tag.has_class("user") => Some(name.clone()),
        _ => None,
    };
    cell.windows(2).filter_map(name).collect()
}

fn name(person: Vec<Token>) -> String {
    let (mut kept, mut tokens) = (Vec::new(), person.into_iter());
    while let Some(token) = tokens.next() {
        match &token {
            Token::Start(tag) if tag.name == "span" && tag.attribute("class").contains("icon") => {
                html::content(tag, &mut tokens);
            }
            _ => kept.push(token),
        }
    }
    html::plain_text(kept).trim().to_owned()
}

//! Writes a 207 response.

use super::failure::{Failure, Result};
use super::request::Selection;
use super::xml::{Element, document, escape, rooted, tag};
use axum::http::StatusCode;
use axum::response::Response;

/// A response is built in memory. This fits 5,000 contacts with photos in one multiget.
pub(super) const RESPONSE_BYTES_MAX: usize = 512 << 20;

/// The names of properties, and their values as XML.
pub(super) type Properties<'a> = Vec<(&'a str, String)>;

#[derive(Default)]
pub(super) struct Multistatus(String);

impl Multistatus {
    /// Adds the selected properties of a resource. `allprop` does not cover those `by_name`.
    pub fn select(
        &mut self,
        href: &str,
        selection: &Selection,
        properties: &[(&str, String)],
        by_name: &[(&str, String)],
    ) -> Result<()> {
        let (mut found, mut missing) = (String::new(), String::new());
        for name in &selection.names {
            match properties.iter().chain(by_name).find(|it| it.0 == name) {
                Some((_, value)) => found += &tag(name, value),
                None => missing += &tag(name, ""),
            }
        }
        for (name, value) in properties {
            if selection.is_all && !selection.names.contains(*name) {
                found += &tag(name, if selection.omits_values { "" } else { value });
            }
        }
        self.properties(href, &[(StatusCode::OK, found), (StatusCode::NOT_FOUND, missing)]);
        if self.0.len() > RESPONSE_BYTES_MAX {
            let message = "the response is too large; request fewer resources";
            return Err(Failure::plain(StatusCode::INSUFFICIENT_STORAGE, message));
        }
        Ok(())
    }

    /// Adds a resource's property elements, grouped by status.
    pub fn properties(&mut self, href: &str, groups: &[(StatusCode, String)]) {
        let group = |code, xml: &str| tag("D:propstat", &(tag("D:prop", xml) + &status(code)));
        let filled = groups.iter().filter(|(_, xml)| !xml.is_empty());
        let content: String = filled.map(|(code, xml)| group(*code, xml)).collect();
        self.add(href, &if content.is_empty() { group(StatusCode::OK, "") } else { content });
    }

    pub fn status(&mut self, href: &str, code: StatusCode) {
        self.add(href, &status(code));
    }

    /// Says that the collection has more results than the client's limit.
    pub fn truncated(&mut self, href: &str) {
        let error = tag("D:error", "<D:number-of-matches-within-limits/>");
        self.add(href, &(status(StatusCode::INSUFFICIENT_STORAGE) + &error));
    }

    pub fn sync_token(&mut self, token: &str) {
        self.0 += &tag("D:sync-token", token);
    }

    /// The responses as a tree.
    pub fn into_responses(self) -> Result<Vec<Element>> {
        let too_many = |_| Failure::plain(StatusCode::INSUFFICIENT_STORAGE, "too many resources");
        Ok(Element::parse(rooted("D:multistatus", self.0).as_bytes()).map_err(too_many)?.children)
    }

    pub fn finish(self) -> Response {
        document(StatusCode::MULTI_STATUS, "D:multistatus", self.0)
    }

    fn add(&mut self, href: &str, content: &str) {
        self.0.extend(["<D:response>", &tag("D:href", &escape(href)), content, "</D:response>\n"]);
    }
}

fn status(code: StatusCode) -> String {
    format!("<D:status>HTTP/1.1 {code}</D:status>")
}

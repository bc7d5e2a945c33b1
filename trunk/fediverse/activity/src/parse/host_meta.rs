//! host-meta (RFC 6415), by which a domain names another server's WebFinger endpoint.

use super::all;
use crate::network::is_web_url;
use quick_xml::events::{BytesStart, Event};
use quick_xml::{Reader, XmlVersion};
use serde_json::Value;
use url::form_urlencoded::byte_serialize;

/// The WebFinger URL for `resource`, from an XRD or JSON host-meta document.
#[must_use]
pub fn host_meta(document: &[u8], resource: &str) -> Option<String> {
    let template = match serde_json::from_slice(document) {
        Ok(json) => json_template(&json),
        Err(_) => xml_template(std::str::from_utf8(document).ok()?),
    };
    let template = template.filter(|it| it.contains("{uri}") && is_web_url(&fill(it, "")))?;
    let url = fill(&template, &byte_serialize(resource.as_bytes()).collect::<String>());
    is_web_url(&url).then_some(url)
}

fn fill(template: &str, resource: &str) -> String {
    template.replacen("{uri}", resource, 1)
}

fn json_template(document: &Value) -> Option<String> {
    let mut links = all(&document["links"]).iter().filter(|link| link["rel"] == "lrdd");
    links.find_map(|link| link["template"].as_str()).map(str::to_owned)
}

/// Prefers a link to JSON: older servers list one for each format.
fn xml_template(document: &str) -> Option<String> {
    let (mut reader, mut fallback) = (Reader::from_str(document), None);
    loop {
        let link = match reader.read_event() {
            Ok(Event::Start(element) | Event::Empty(element)) => element,
            Ok(Event::Eof) | Err(_) => return fallback,
            Ok(_) => continue,
        };
        if link.local_name().into_inner() == "Link"
            && attribute(&link, "rel").as_deref() == Some("lrdd")
            && let Some(template) = attribute(&link, "template")
        {
            if attribute(&link, "type").is_none_or(|it| it.contains("json")) {
                return Some(template);
            }
            fallback.get_or_insert(template);
        }
    }
}

fn attribute(element: &BytesStart<'_>, name: &str) -> Option<String> {
    let attribute = element.try_get_attribute(name).ok()??;
    Some(attribute.normalized_value(XmlVersion::Implicit1_0).ok()?.into_owned())
}

//! WebFinger (RFC 7033), host-meta (RFC 6415) and NodeInfo 2.0.

use super::{Reply, account, domain, not_found, refusal, respond};
use crate::host::directory::{account_count, host_name, origin};
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use rhizome_activity::{network, render};
use rhizome_node::Node;
use serde::Deserialize;
use serde_json::json;

#[derive(Deserialize)]
struct Query {
    resource: String,
}

pub(super) async fn webfinger(State(node): State<Node>, headers: HeaderMap, uri: Uri) -> Reply {
    let domain = domain(&node, &headers)?;
    let (origin, host) = (origin(&node, &domain), host_name(&domain));
    let query = serde_urlencoded::from_str(uri.query().unwrap_or_default());
    let Query { resource } = query.map_err(|error| refusal(StatusCode::BAD_REQUEST, error))?;
    let name = match resource.strip_prefix(&origin) {
        Some("/actor") => Some(host.as_str()),
        Some(path) => path.strip_prefix("/users/").or(path.strip_prefix("/@")),
        None => network::split_handle(&resource)
            .and_then(|(name, at)| (at == domain || at == host).then_some(name)),
    };
    let (handle, actor, page) = match name.ok_or_else(not_found)? {
        name if name == host => (format!("{host}@{host}"), render::instance_id(&origin), origin),
        name => {
            let address = account(&node, &headers, name)?.address;
            (address.handle(), address.actor(), address.page())
        }
    };
    let response = json!({
        "subject": format!("acct:{handle}"),
        "aliases": [actor, page],
        "links": [
            { "rel": "self", "type": render::MEDIA_TYPE, "href": actor },
            { "rel": "http://webfinger.net/rel/profile-page", "type": "text/html", "href": page },
        ],
    });
    Ok(respond("application/jrd+json", response.to_string()))
}

pub(super) async fn host_meta(State(node): State<Node>, headers: HeaderMap) -> Reply {
    let origin = origin(&node, &domain(&node, &headers)?);
    let document = format!(
        r#"<?xml version="1.0" encoding="UTF-8"?>
<XRD xmlns="http://docs.oasis-open.org/ns/xri/xrd-1.0">
  <Link rel="lrdd" template="{origin}/.well-known/webfinger?resource={{uri}}"/>
</XRD>
"#
    );
    Ok(respond("application/xrd+xml", document))
}

pub(super) async fn nodeinfo_links(State(node): State<Node>, headers: HeaderMap) -> Reply {
    let href = origin(&node, &domain(&node, &headers)?) + "/nodeinfo/2.0";
    let link = json!({ "rel": "http://nodeinfo.diaspora.software/ns/schema/2.0", "href": href });
    Ok(respond("application/json", json!({ "links": [link] }).to_string()))
}

pub(super) async fn nodeinfo(State(node): State<Node>, headers: HeaderMap) -> Reply {
    let total = account_count(&node, &domain(&node, &headers)?)?;
    let response = json!({
        "version": "2.0",
        "software": { "name": "rhizome", "version": env!("CARGO_PKG_VERSION") },
        "protocols": ["activitypub"],
        "services": { "inbound": [], "outbound": [] },
        "openRegistrations": false,
        "usage": { "users": { "total": total } },
        "metadata": {},
    });
    Ok(respond("application/json", response.to_string()))
}

//! The addresses and links that are shown with a linking code.

use super::relay::WebAccess;
use rhizome_api::Secret;
use rhizome_api::device::PhoneLink;
use rhizome_channel::is_websocket;
use rhizome_identity::DeviceId;
use rhizome_identity::link::{ADDRESSES_MAX, Code, Invitation, is_app_url};
use rhizome_node::{Identity, Node};

/// Relay addresses in a QR code; more would make it hard to scan.
const RELAYS_MAX: usize = 2;

pub(super) struct Offer {
    pub(super) qr_text: Secret,
    pub(super) relays: Vec<String>,
    pub(super) phone: PhoneLink,
}

impl Offer {
    /// `hosts` are the cloud peers that relay this code.
    pub(super) fn new(
        node: &Node,
        identity: &Identity,
        code: &Code,
        hosts: Vec<(DeviceId, WebAccess)>,
    ) -> Self {
        let known = identity.home.meta().map(|meta| meta.addresses).unwrap_or_default();
        let address = |(host, _): &(DeviceId, _)| {
            known.get(&host.to_string())?.iter().find(|at| !is_websocket(at)).cloned()
        };
        let relays: Vec<_> = hosts.iter().filter_map(address).take(RELAYS_MAX).collect();
        let mut addresses = node.addresses();
        addresses.truncate(ADDRESSES_MAX - relays.len());
        addresses.extend(relays.clone());
        let qr_text = Invitation::new(addresses.clone(), *code)
            .map_or_else(|_| code.to_string(), |invitation| invitation.to_string());
        // This pod comes first: its own app and `console_url` need no trust in a host.
        let mut web = vec![WebAccess::of(node)];
        web.extend(hosts.into_iter().map(|(_, access)| access));
        let phone = phone_link(code, &web, relays.first().or(addresses.first()));
        Self { qr_text: Secret(qr_text), relays, phone }
    }
}

/// `native` is a UDP address, with which `rhizome device join` can use the same link.
fn phone_link(code: &Code, web: &[WebAccess], native: Option<&String>) -> PhoneLink {
    let invitation = web.iter().find_map(|access| {
        let websocket = access.websocket.iter().find(|at| at.starts_with("wss://"))?;
        Invitation::new([websocket].into_iter().chain(native).cloned().collect(), *code).ok()
    });
    let app = web.iter().filter_map(|access| access.app.clone()).find(|url| is_app_url(url));
    match (invitation, app) {
        (Some(invitation), Some(app)) => {
            PhoneLink::Ready { url: Secret(invitation.web_link(&app)), app }
        }
        (Some(_), None) => PhoneLink::NoApp,
        (None, _) => PhoneLink::NoHttps,
    }
}

//! Devices, linking and joining.

use crate::format::{clean_line, count, counted};
use crate::look::{Look, Tone};
use crate::qr;
use crate::render::{done, short};
use crate::table::Table;
use rhizome_api::DeviceKind;
use rhizome_api::device::{
    AwayAnswer, Device, JoinAnswer, KeepAnswer, LinkEvent, ListAnswer, LostAnswer, PhoneLink,
    RenameAnswer, ReplaceAnswer, Role,
};
use rhizome_api::identity::Identity;
use rhizome_api::net::NetPath;

/// What a device is, for this person.
pub(crate) const fn sort(device: &Device) -> &'static str {
    if device.this {
        return "this device";
    }
    if !device.trusted {
        return "encrypted copy";
    }
    kind(device.kind)
}

const fn kind(kind: DeviceKind) -> &'static str {
    match kind {
        DeviceKind::Desktop => "desktop",
        DeviceKind::Laptop => "laptop",
        DeviceKind::Phone => "phone",
        DeviceKind::Browser => "browser",
        DeviceKind::HomeServer => "home server",
        DeviceKind::CloudPeer => "cloud peer",
    }
}

/// What it acknowledged holding.
pub(crate) fn holds(device: &Device) -> String {
    match (device.holds_all, device.behind) {
        (true, _) => "everything".to_owned(),
        (false, Some(0)) if device.attachments_behind > 0 => {
            let lacking = counted(device.attachments_behind, "attachment", "attachments");
            format!("all but {lacking}")
        }
        (false, Some(behind)) => format!("{} behind", count(behind)),
        (false, None) => "unknown".to_owned(),
    }
}

/// What it does about the order.
pub(crate) const fn role(device: &Device, look: &Look) -> &'static str {
    match device.role {
        Role::Orders => look.cell("leader", "orders"),
        Role::Votes => look.cell("voter", "votes"),
        Role::Follows => look.cell("non-voter", "follows"),
    }
}

/// When it was heard of.
pub(crate) fn heard(device: &Device, look: &Look) -> String {
    if device.this || device.connected {
        return "now".to_owned();
    }
    let via = look.cell("via", "by");
    let then = match (&device.heard_of, device.last_heard_ms) {
        (Some(word), _) if word.connected => format!("now, {via} {}", word.by),
        (Some(word), _) => format!("{}, {via} {}", look.when(word.at_ms), word.by),
        (None, Some(then)) => look.when(then),
        (None, None) => "never".to_owned(),
    };
    let then = if device.away { format!("{then}, away") } else { then };
    if device.needs_update { format!("{then}, needs an update") } else { then }
}

/// The network path in use, if the device is online.
pub(crate) fn path(device: &Device) -> Option<&'static str> {
    device.path.map(|path| match path {
        NetPath::Direct => "direct",
        NetPath::Websocket => "WebSocket",
        NetPath::Relayed => "relayed",
    })
}

/// The answer to `device list`.
pub(crate) fn list(answer: &ListAnswer, look: &Look) -> String {
    let mut table = Table::new(&["name", "type", "synced", "role", "last seen", "id"]);
    for device in &answer.devices {
        let id = if look.plain { device.id.clone() } else { short(&device.id) };
        let heard = heard(device, look);
        table.row(&[&device.name, sort(device), &holds(device), role(device, look), &heard, &id]);
    }
    table.text(look)
}

/// The code to scan or to type.
pub(crate) fn code(event: &LinkEvent, look: &Look) -> String {
    let LinkEvent::Code { words, qr_text, expires_ms, addresses, page, relays, phone } = event
    else {
        return String::new();
    };
    let left = expires_ms.saturating_sub(look.now_ms) / 1_000;
    let mut out = phone.as_ref().map(phone_notice).unwrap_or_default();
    let qr_text = if let Some(PhoneLink::Ready { url, .. }) = phone { url } else { qr_text };
    if let Some(drawn) = qr::half_blocks(qr_text.expose()) {
        out += &format!(
            "Scan with the new device (single use, expires in {}:{:02}):\n",
            left / 60,
            left % 60
        );
        out += &(drawn + "\n");
    }
    let words = look.paint(Tone::Strong, clean_line(words.expose()));
    out += &format!("or run  rhizome device join  on it and type:  {words}\n");
    if let Some(page) = page {
        out += &format!("Address for a web page on this computer:  {}\n", clean_line(page));
    }
    if !addresses.is_empty() {
        let places: Vec<String> = addresses
            .iter()
            .chain(relays)
            .map(|address| format!("--at {}", clean_line(address)))
            .collect();
        out += &format!("On another network add:  {}\n", places.join(" "));
    }
    out + "Waiting…"
}

fn phone_notice(phone: &PhoneLink) -> String {
    match phone {
        PhoneLink::Ready { app, .. } => format!(
            "Phones load the app from {}\nThat server could read your data by changing the app. \
             Link a phone only if you trust it.\n",
            clean_line(app)
        ),
        PhoneLink::NoHttps => "To link a phone, connect to a cloud peer with HTTPS first.\n".into(),
        PhoneLink::NoApp => {
            "To link a phone, install the phone app on the cloud peer, or set console_url.\n".into()
        }
    }
}

/// Somebody wants to join. The name is what the newcomer says of itself.
pub(crate) fn asking(name: &str, is: DeviceKind, address: &str, look: &Look) -> String {
    let name = look.paint(Tone::Strong, format!("\"{}\"", clean_line(name)));
    format!("{name} ({}) wants to join, from {}", kind(is), clean_line(address))
}

/// Linking is finished.
pub(crate) fn linked(device: &Device, look: &Look) -> String {
    done(&format!("Linked: {} ({}).", device.name, kind(device.kind)), look)
}

/// The digits to type on the other device.
pub(crate) fn digits(digits: &str, look: &Look) -> String {
    let middle = digits.len() / 2;
    let grouped = match digits.is_char_boundary(middle) {
        true => format!("{} {}", &digits[..middle], &digits[middle..]),
        false => digits.to_owned(),
    };
    let grouped = look.paint(Tone::Strong, clean_line(&grouped));
    format!("Type these digits on the other device:  {grouped}")
}

/// What joining does with the documents that are here already; none are counted of apps.
pub(crate) fn bring(identity: &str, documents: u64) -> String {
    let documents = match documents {
        0 => "documents".to_owned(),
        some => counted(some, "document", "documents"),
    };
    format!(
        "{} has {documents} on this device. Joining merges all of its data, including earlier \
         versions and deleted documents, and every device of the other identity can read it. \
         Continue?",
        clean_line(identity)
    )
}

/// This device belongs to the identity; documents may still arrive.
pub(crate) fn joined(identity: &Identity, look: &Look) -> String {
    done(&format!("Joined {}.", clean_line(&identity.name)), look).trim_end().to_owned()
}

/// Joining is finished.
pub(crate) fn join_done(answer: &JoinAnswer, look: &Look) -> String {
    let documents = counted(answer.documents, "document", "documents");
    let (device, identity) = (&answer.device.name, &answer.identity.name);
    let mut out = done(&format!("Synced {documents}. {device} is now linked to {identity}."), look);
    if answer.incomplete {
        out += "  Sync is incomplete and resumes when another device is online: rhizome status\n";
    }
    if answer.history_pending {
        out += "  History is still syncing; keep the other device until it ends: rhizome status\n";
    }
    if answer.attachments_missing > 0 {
        let files = counted(answer.attachments_missing, "attachment is", "attachments are");
        out += &format!(
            "  {files} not synced yet; keep the other device until sync finishes: rhizome status\n"
        );
    }
    if answer.adopted > 0 {
        let documents = counted(answer.adopted, "document", "documents");
        out += &format!("  Merged {documents} from this device.\n");
    }
    if let Some(name) = answer.apart.as_deref().map(clean_line) {
        let rest = if answer.adopted > 0 { "The other documents" } else { "Existing documents" };
        out += &format!("  {rest} stay in identity {name}: rhizome identity list\n");
        out += "  To copy them: rhizome export in that identity, then rhizome data import in this \
                one.\n";
    }
    if let Some(name) = answer.history_in.as_deref().map(clean_line) {
        out += &format!("  Their earlier versions, conflicts and marks stay in {name}.\n");
    }
    if let Some(why) = answer.waits.as_deref().map(clean_line) {
        out += &format!("  Existing documents are not merged yet; the pod will retry: {why}\n");
    }
    for host in answer.left.iter().map(|host| clean_line(host)) {
        out += &format!(
            "  {host} does not store a copy of this identity: rhizome peer add NEW-INVITATION\n"
        );
    }
    if let Some(kit) = answer.outdated_kit.as_deref().map(clean_line) {
        out += &format!(
            "  Recovery kit {kit} restores only the earlier data; use kit {} from now on.\n",
            clean_line(&answer.identity.kit_key_id)
        );
    }
    if answer.quarantined > 0 {
        let changes = counted(answer.quarantined, "change", "changes");
        out += &format!("  Quarantined {changes} from removed devices: rhizome quarantine list\n");
    }
    out
}

/// The answer to `device rename`.
pub(crate) fn renamed(answer: &RenameAnswer, look: &Look) -> String {
    done(&format!("Renamed the device to {}.", answer.device.name), look)
}

/// The answer to `device away`.
pub(crate) fn away(answer: &AwayAnswer, look: &Look) -> String {
    let name = clean_line(&answer.device.name);
    match answer.device.away {
        true => done(&format!("Marked {name} as away; other devices will not wait for it."), look),
        false => done(&format!("{name} is no longer marked as away."), look),
    }
}

/// The answer to `device keep`.
pub(crate) fn kept(answer: &KeepAnswer, look: &Look) -> String {
    let name = clean_line(&answer.device.name);
    done(
        &format!("Kept {name}. Repeat this on your other devices to dismiss their warnings."),
        look,
    )
}

/// The plan or result of a replacement.
pub(crate) fn replaced(answer: &ReplaceAnswer, look: &Look) -> String {
    let name = clean_line(&answer.device.name);
    let mut out = match answer.done {
        true => done(&format!("Replaced {name}."), look),
        false => format!("Replacing {name} (last seen: {}):\n", heard(&answer.device, look)),
    };
    let mut list = |label: &str, lines: &[String]| {
        for line in lines {
            out += &format!("{} {}\n", look.paint(Tone::Attention, label), clean_line(line));
        }
    };
    if !answer.done {
        list("  •", &answer.steps);
        list("At risk:", &answer.risks);
        list("May be lost:", &answer.losses);
        list("Note:", answer.needs_kit.as_slice());
    }
    list("Note:", &answer.cautions);
    list("Not done:", &answer.unfinished);
    if answer.done && !answer.committed {
        out += "The removal is saved but not confirmed yet; see rhizome status.\n";
    }
    out
}

/// What losing a device does or did.
pub(crate) fn lost(answer: &LostAnswer, look: &Look) -> String {
    let name = clean_line(&answer.device.name);
    let mut out = if answer.done {
        String::new()
    } else {
        format!("{} {name} will:\n", look.paint(Tone::Attention, "Removing"))
    };
    for step in &answer.steps {
        let sign = if answer.committed { look.paint(Tone::Good, "✔") } else { "•".to_owned() };
        out += &format!("  {sign} {}\n", clean_line(step));
    }
    for caution in &answer.cautions {
        out += &format!("{} {}.\n", look.paint(Tone::Attention, "Note:"), clean_line(caution));
    }
    if let Some(why) = answer.needs_kit.as_ref().filter(|_| !answer.done) {
        out += &format!("{} {}.\n", look.paint(Tone::Attention, "Note:"), clean_line(why));
    }
    out += &match answer.device.trusted {
        true => {
            let documents = counted(answer.may_hold_documents, "document", "documents");
            format!("The device may still have the data it already synced: {documents}.\n")
        }
        false => "The peer may keep its encrypted copy, which it cannot read.\n".to_owned(),
    };
    let heard = heard(&answer.device, look);
    out += &format!("Last seen: {heard}.\n");
    if let (Some(before), Some(after)) = (&answer.key_before, &answer.key_after) {
        let (before, after) = (clean_line(before), clean_line(after));
        out += &format!("Keys rotated ({before} → {after}). ");
        out += match answer.device.kind {
            DeviceKind::CloudPeer => {
                "Your recovery kit is still valid. If it lists this peer's address, replace that \
                 with a current one: rhizome peer list\n"
            }
            _ => "Your recovery kit is still valid; nothing to reprint.\n",
        };
    }
    if answer.done && !answer.committed {
        out += "The removal is saved but not confirmed yet; see rhizome status.\n\
                Devices that have not received it still accept the removed device.\n";
    }
    out
}

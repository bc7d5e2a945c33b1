//! Fetches that start before a peer is ready.

use super::*;
use crate::spaces::BrowserSpaces;
use rhizome_block::{Block, Cid};
use rhizome_handlers::space::SpacePlatform;
use rhizome_replica::Input;
use std::sync::OnceLock;

/// The result says whether the block was available when the fetch ended.
fn fetch(device: &Device, cid: Cid) -> Arc<OnceLock<bool>> {
    let (browser, result) = (Arc::clone(device.browser()), Arc::new(OnceLock::new()));
    let slot = Arc::clone(&result);
    device.browser().spawn(async move {
        BrowserSpaces::new(Arc::clone(&browser), false).fetch(&*browser, &[cid]).await.unwrap();
        slot.set(browser.lock().has_blocks(&[cid])).unwrap();
    });
    result
}

/// Runs the tasks, and completes the operations of these kinds that they ask JavaScript for.
fn complete(device: &Device, ops: &[&str]) {
    for message in device.browser().poll() {
        if ops.iter().any(|op| message["request"]["op"] == *op) {
            let id = message["id"].as_u64().unwrap().try_into().unwrap();
            device.browser().respond(id, Ok(Json::Null));
        }
    }
}

#[test]
fn a_fetch_waits_for_the_handshake_and_the_hello() {
    let (mut host, block) = (Host::new(), Block::raw(b"photo".to_vec()));
    let [(holder, old_called), (reader, old_dialled)] = twins(&mut host);
    let (clock, cid) = (&mut || tick(&host.ticks), block.cid);
    holder.lock().hang_up(clock, old_called).unwrap();
    reader.lock().hang_up(clock, old_dialled).unwrap();
    holder.lock().submit(clock, |ticket| Input::Keep(ticket, vec![block])).unwrap();
    let dialled = reader.lock().dial(clock, holder.browser().device);
    let (called, result) = (holder.lock().called(), fetch(&reader, cid));
    complete(&reader, &["sleep"]);
    for (from, to, link) in [(&reader, &holder, called), (&holder, &reader, dialled)] {
        let Some(Outgoing::Say(_, bytes)) = from.lock().outgoing() else { panic!("no packet") };
        to.lock().hear(clock, link, &bytes).unwrap();
    }
    assert!(reader.lock().ready_links().is_empty());
    (0..3).for_each(|_| complete(&reader, &["sleep", "offline"]));
    assert_eq!(result.get(), None);
    let pair = [(holder, called), (reader, dialled)];
    for _ in 0..2 {
        talk(clock, &pair);
        complete(&pair[1].0, &["sleep"]);
    }
    assert_eq!(result.get(), Some(&true));
}

#[test]
fn a_fetch_ends_at_once_if_nothing_is_being_dialled() {
    let device = Host::new().open();
    let result = fetch(&device, Block::raw(b"photo".to_vec()).cid);
    (0..2).for_each(|_| complete(&device, &["offline"]));
    assert_eq!(result.get(), Some(&false));
}

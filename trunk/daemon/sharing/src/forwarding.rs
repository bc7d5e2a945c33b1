//! A host that is not the voter forwards members' requests to it.
//!
//! An owner's device votes while the host is full, but members know only the host's address.
//! Without forwarding, they could not leave, enroll a device or cut off a lost one.

use crate::membership::soon;
use crate::responder::record;
use rhizome_channel::SPACE_STREAM;
use rhizome_identity::SpaceRequest;
use rhizome_net::Link;
use rhizome_node::timing::Timing;
use rhizome_node::{Identity, PeerStream};
use rhizome_replica::Replica;
use rhizome_space::{Request, Response};
use tokio::time::timeout;

/// The voter cancels a forwarded request when the next one arrives. Repeating one is harmless.
const ATTEMPTS: usize = 3;

/// Returns the voter's response, or `None` if it cannot be reached.
pub(crate) async fn forward(space: &Identity, request: Box<SpaceRequest>) -> Option<Response> {
    let voter = space.handle.look(|it, _| it.control().state().voters().first().copied());
    let link = space.link(&voter.await.ok()??)?;
    let frame = Request::Submit { request: request.clone(), from: 0 }.to_bytes();
    for _ in 0..ATTEMPTS {
        if let Some(response) =
            timeout(2 * Timing::get().lost_voter, call(&link, &frame)).await.ok()?
        {
            // The member verifies the result in this host's control log.
            let has_arrived = move |it: &Replica| {
                it.control().state().space().is_some_and(|space| space.has_applied(&request))
            };
            let is_final = response != Response::Done || soon(space, has_arrived).await;
            return is_final.then_some(response);
        }
    }
    None
}

/// Records one request that a host of the space forwards.
pub(crate) async fn serve(stream: PeerStream) {
    let PeerStream { identity: space, device, mut sender, mut receiver } = stream;
    let is_from_host = space.handle.look(move |replica, _| {
        replica.control().state().device(&device).is_some_and(|it| !it.holds_keys())
    });
    if space.is_space()
        && matches!(is_from_host.await, Ok(true))
        && let Ok(Ok(Some(frame))) = timeout(Timing::get().lost_voter, receiver.receive()).await
        && let Ok(Request::Submit { request, .. }) = Request::from_bytes(&frame)
        && let Ok(response) = record(&space, request).await
        && sender.send(&response.to_bytes()).await.is_ok()
    {
        let _ = sender.finish().await;
    }
}

async fn call(link: &Link, frame: &[u8]) -> Option<Response> {
    let (mut sender, mut receiver) = link.open(SPACE_STREAM).await.ok()?;
    sender.send(frame).await.ok()?;
    sender.flush().await.ok()?;
    Response::from_bytes(&receiver.receive().await.ok()??).ok()
}

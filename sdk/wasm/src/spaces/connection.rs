//! The space conversation over a WebSocket, or with another replica of a `testCluster`.

use super::{hex, unhex};
use crate::browser::Browser;
use futures_util::future::{Either, select, select_ok};
use rhizome_api::ApiError;
use rhizome_channel::{Channel, Dialling, SPACE_STREAM, is_websocket, space_name};
use rhizome_handlers::space::{Connection, Peers, connection_lost, unreachable};
use rhizome_handlers::{Pending, Platform};
use rhizome_identity::{DeviceId, IdentityId, SigningKeys};
use rhizome_space::error::unexpected;
use rhizome_space::{Request, Response};
use serde_json::{Value as Json, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(15);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

static LAST_SOCKET: AtomicU32 = AtomicU32::new(0);

/// Connects to whichever WebSocket address of `peers` answers first.
pub(super) async fn connect(
    browser: &Arc<Browser>,
    id: IdentityId,
    credential: &SigningKeys,
    peers: &Peers,
) -> Result<Box<dyn Connection>, ApiError> {
    let mut dials: Vec<Pending<'_, Box<dyn Connection>>> = Vec::new();
    for (peer, addresses) in peers {
        for address in addresses.iter().filter(|at| is_websocket(at)) {
            dials.push(Box::pin(dial(browser, id, credential, *peer, address)));
        }
    }
    if dials.is_empty() {
        let causes = vec!["it has no WebSocket address".to_owned()];
        let hint = "host the space on a cloud peer that serves browsers";
        return Err(ApiError { causes, ..unreachable(&[]) }.hint(hint));
    }
    Ok(select_ok(dials).await?.0)
}

/// Connects to the first of `peers` in the same program.
pub(super) fn connect_locally(
    browser: &Arc<Browser>,
    credential: &SigningKeys,
    peers: &Peers,
) -> Result<Box<dyn Connection>, ApiError> {
    let peer = *peers.keys().next().ok_or_else(|| unreachable(&[]))?;
    Ok(Box::new(Local { browser: Arc::clone(browser), peer, caller: credential.device_id() }))
}

async fn dial(
    browser: &Arc<Browser>,
    id: IdentityId,
    credential: &SigningKeys,
    peer: DeviceId,
    address: &str,
) -> Result<Box<dyn Connection>, ApiError> {
    let mut socket = Socket::open(browser, address);
    let (handshake, hello) = Dialling::begin(&space_name(&id), Some(peer), &browser.tick().entropy);
    let reply = socket.exchange(&[hello], CONNECT_TIMEOUT).await?;
    let reply = reply.ok_or_else(|| unreachable(&[address.to_owned()]))?;
    let finished = handshake.finish(&reply, credential);
    let (channel, proof) = finished.map_err(|error| unexpected().caused_by(&error))?;
    Ok(Box::new(Remote { socket, channel, unsent: vec![proof] }))
}

struct Socket {
    browser: Arc<Browser>,
    number: u32,
    /// The request that holds the socket open. It resolves only if opening fails.
    lifetime: Pending<'static, Json>,
}

impl Socket {
    fn open(browser: &Arc<Browser>, address: &str) -> Self {
        let (number, owner) = (LAST_SOCKET.fetch_add(1, Ordering::Relaxed), Arc::clone(browser));
        let request = json!({ "op": "socket", "socket": number, "address": address });
        let lifetime = Box::pin(async move { owner.request(request).await });
        Self { browser: Arc::clone(browser), number, lifetime }
    }

    /// Sends packets and receives the next one. `None` if the socket closed or stayed silent.
    async fn exchange(
        &mut self,
        packets: &[Vec<u8>],
        limit: Duration,
    ) -> Result<Option<Vec<u8>>, ApiError> {
        let packets: Json = packets.iter().map(|packet| hex(packet)).collect();
        let request = json!({ "op": "exchange", "socket": self.number, "packets": packets });
        let (browser, clock) = (&*self.browser, &*self.browser as &dyn Platform);
        let reply: Pending<'_, Json> = Box::pin(async move { browser.request(request).await });
        match clock.timeout(limit, select(&mut self.lifetime, reply)).await {
            Some(Either::Left((reply, _)) | Either::Right((reply, _))) => Ok(unhex(&reply?).ok()),
            None => Ok(None),
        }
    }
}

struct Remote {
    socket: Socket,
    channel: Channel,
    /// The last packet of the handshake, which travels with the first request.
    unsent: Vec<Vec<u8>>,
}

impl Connection for Remote {
    fn peer(&self) -> DeviceId {
        self.channel.peer()
    }

    fn call<'a>(&'a mut self, request: &'a Request) -> Pending<'a, Response> {
        Box::pin(async {
            let broken = |error| unexpected().caused_by(&error);
            let mut packets = std::mem::take(&mut self.unsent);
            packets.extend(self.channel.seal(SPACE_STREAM, &request.to_bytes()).map_err(broken)?);
            loop {
                let packet = self.socket.exchange(&packets, RESPONSE_TIMEOUT).await?;
                let opened = self.channel.open(&packet.ok_or_else(connection_lost)?);
                if let Some((SPACE_STREAM, frame)) = opened.map_err(broken)? {
                    return Response::from_bytes(&frame);
                }
                packets.clear();
            }
        })
    }
}

struct Local {
    browser: Arc<Browser>,
    peer: DeviceId,
    caller: DeviceId,
}

impl Connection for Local {
    fn peer(&self) -> DeviceId {
        self.peer
    }

    fn call<'a>(&'a mut self, request: &'a Request) -> Pending<'a, Response> {
        let (peer, caller) = (self.peer.to_string(), self.caller.to_string());
        let frame = hex(&request.to_bytes());
        let request = json!({ "op": "callLocal", "peer": peer, "caller": caller, "frame": frame });
        Box::pin(async {
            let response = self.browser.request(request).await?;
            Response::from_bytes(&unhex(&response).map_err(|_| unreachable(&[]))?)
        })
    }
}

//! Forwarding a connection through a trusted intermediary.

use super::{Link, LinkError};
use quinn::{Connection, ReadError, RecvStream, SendStream, VarInt, WriteError};
use rhizome_identity::DeviceId;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::task::JoinSet;

const CHUNK_BYTES: usize = 64 << 10;

impl Link {
    /// Attributes this connection to the device that the intermediary at its other end
    /// authenticated. `None` if the link has been cloned.
    #[must_use]
    pub fn on_behalf_of(mut self, peer: DeviceId, name: &str, from: SocketAddr) -> Option<Self> {
        let inner = Arc::get_mut(&mut self.inner)?;
        (inner.peer, inner.name, inner.forwarded_for) = (peer, name.to_owned(), Some(from));
        Some(self)
    }

    /// Relays all new streams in both directions until either link ends or `upstream` stalls, then
    /// closes both with the same code.
    pub async fn splice(&self, upstream: &Self) {
        let (near, far) = (&self.inner.connection, &upstream.inner.connection);
        // Dropped after the links are closed: a dropped stream would look complete.
        let (mut outward, mut inward) = (JoinSet::new(), JoinSet::new());
        let ended = tokio::select! {
            Err(error) = relay(near, far, &mut outward) => error,
            Err(error) = relay(far, near, &mut inward) => error,
            error = self.closed() => error,
            error = upstream.closed() => error,
            () = upstream.stalls() => LinkError::Silent,
        };
        let (code, reason) = match &ended {
            LinkError::ClosedByPeer { code, reason } => {
                (u32::try_from(*code).unwrap_or(0), reason.as_str())
            }
            _ => (0, "forwarded connection ended"),
        };
        self.close(code, reason);
        upstream.close(code, reason);
    }
}

async fn relay(
    from: &Connection,
    to: &Connection,
    copies: &mut JoinSet<()>,
) -> Result<(), LinkError> {
    loop {
        let (reply, request) = from.accept_bi().await?;
        let (onward, response) = to.open_bi().await?;
        while copies.try_join_next().is_some() {}
        copies.spawn(copy(request, onward));
        copies.spawn(copy(response, reply));
    }
}

async fn copy(mut from: RecvStream, mut to: SendStream) {
    loop {
        match from.read_chunk(CHUNK_BYTES, true).await {
            Ok(Some(chunk)) => match to.write_chunk(chunk.bytes).await {
                Ok(()) => {}
                Err(WriteError::Stopped(code)) => return from.stop(code).unwrap_or(()),
                Err(_) => return,
            },
            Ok(None) => return to.finish().unwrap_or(()),
            Err(ReadError::Reset(code)) => return to.reset(code).unwrap_or(()),
            // The peer should learn the close code first.
            Err(ReadError::ConnectionLost(_)) => return std::future::pending().await,
            Err(_) => return to.reset(VarInt::from_u32(0)).unwrap_or(()),
        }
    }
}

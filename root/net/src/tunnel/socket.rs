//! Two datagram queues that quinn uses as a UDP socket with a single peer.

use bytes::Bytes;
use quinn::udp::{RecvMeta, Transmit};
use quinn::{AsyncUdpSocket, UdpPoller};
use std::io::{self, IoSliceMut};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
use tokio::sync::mpsc;

#[derive(Debug)]
pub(super) struct QueueSocket {
    pub(super) remote: SocketAddr,
    pub(super) outgoing: mpsc::Sender<Bytes>,
    pub(super) incoming: Mutex<mpsc::Receiver<Bytes>>,
}

impl AsyncUdpSocket for QueueSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Box::pin(AlwaysWritable)
    }

    fn try_send(&self, transmit: &Transmit) -> io::Result<()> {
        // A full queue drops the datagram, as a router would.
        let _ = self.outgoing.try_send(Bytes::copy_from_slice(transmit.contents));
        Ok(())
    }

    fn poll_recv(
        &self,
        context: &mut Context,
        buffers: &mut [IoSliceMut<'_>],
        meta: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let mut incoming = self.incoming.lock().unwrap_or_else(PoisonError::into_inner);
        // When the queue ends, the tunnel closes the endpoint.
        let Poll::Ready(Some(datagram)) = incoming.poll_recv(context) else { return Poll::Pending };
        let len = datagram.len().min(buffers[0].len());
        buffers[0][..len].copy_from_slice(&datagram[..len]);
        meta[0] = RecvMeta { addr: self.remote, len, stride: len, ..RecvMeta::default() };
        Poll::Ready(Ok(1))
    }

    /// quinn uses only the address family.
    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.remote)
    }

    fn may_fragment(&self) -> bool {
        false
    }
}

#[derive(Debug)]
struct AlwaysWritable;

impl UdpPoller for AlwaysWritable {
    fn poll_writable(self: Pin<&mut Self>, _: &mut Context) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

//! Opens sockets that behave alike on every system.

use quinn::udp::{RecvMeta, Transmit, UdpSocketState};
use quinn::{AsyncUdpSocket, Runtime, TokioRuntime, UdpPoller};
use socket2::{Domain, SockRef, Socket, Type};
use std::io::{self, ErrorKind, IoSliceMut};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use tokio::io::ReadBuf;
use tokio::net::{TcpListener, UdpSocket};

/// The length of a listener's queue of connections, as in tokio.
const BACKLOG: i32 = 1024;

/// Like [`TcpListener::bind`], but `[::]` includes IPv4 on Windows too.
///
/// # Errors
///
/// Fails if the address is taken, or is not one of this computer's.
pub async fn listen_tcp(address: SocketAddr) -> io::Result<TcpListener> {
    if !needs_dual_stack(address) {
        return TcpListener::bind(address).await;
    }
    let socket = bind_dual_stack(address, Type::STREAM)?;
    socket.listen(BACKLOG)?;
    socket.set_nonblocking(true)?;
    TcpListener::from_std(socket.into())
}

/// Binds a UDP socket for QUIC, with buffers of `buffer_bytes` if the system grants them.
pub(crate) fn bind_udp(
    address: SocketAddr,
    buffer_bytes: usize,
) -> io::Result<Arc<dyn AsyncUdpSocket>> {
    let socket = match needs_dual_stack(address) {
        true => bind_dual_stack(address, Type::DGRAM)?.into(),
        false => std::net::UdpSocket::bind(address)?,
    };
    // Smaller buffers only make transfers a little slower.
    let _ = SockRef::from(&socket).set_recv_buffer_size(buffer_bytes);
    let _ = SockRef::from(&socket).set_send_buffer_size(buffer_bytes);
    match UdpSocketState::new((&socket).into()) {
        Ok(_) => TokioRuntime.wrap_udp_socket(socket),
        Err(error) => {
            tracing::debug!(%error, "cannot set QUIC's socket options; using a plain socket");
            PlainSocket::wrap(socket)
        }
    }
}

fn needs_dual_stack(address: SocketAddr) -> bool {
    cfg!(windows) && address.is_ipv6() && address.ip().is_unspecified()
}

fn bind_dual_stack(address: SocketAddr, kind: Type) -> io::Result<Socket> {
    let socket = Socket::new(Domain::IPV6, kind, None)?;
    socket.set_only_v6(false)?;
    socket.bind(&address.into())?;
    Ok(socket)
}

/// A socket without ECN, batching or path MTU discovery, for systems that refuse their options.
#[derive(Debug)]
struct PlainSocket(UdpSocket);

impl PlainSocket {
    fn wrap(socket: std::net::UdpSocket) -> io::Result<Arc<dyn AsyncUdpSocket>> {
        socket.set_nonblocking(true)?;
        Ok(Arc::new(Self(UdpSocket::from_std(socket)?)))
    }
}

impl AsyncUdpSocket for PlainSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Box::pin(Writable { socket: self, waiting: None })
    }

    fn try_send(&self, transmit: &Transmit) -> io::Result<()> {
        match self.0.try_send_to(transmit.contents, transmit.destination) {
            Err(error) if error.kind() == ErrorKind::WouldBlock => Err(error),
            // Any other error is a lost datagram. quinn would end the connection.
            _ => Ok(()),
        }
    }

    fn poll_recv(
        &self,
        context: &mut Context,
        buffers: &mut [IoSliceMut<'_>],
        meta: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let mut buffer = ReadBuf::new(&mut buffers[0]);
        match ready!(self.0.poll_recv_from(context, &mut buffer)) {
            Ok(addr) => {
                let len = buffer.filled().len();
                meta[0] = RecvMeta { addr, len, stride: len, ..RecvMeta::default() };
                Poll::Ready(Ok(1))
            }
            // Windows reports an unreachable peer or an oversized datagram here. quinn skips a
            // reset, and would close the endpoint after any other error.
            Err(error) => Poll::Ready(Err(io::Error::new(ErrorKind::ConnectionReset, error))),
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }
}

/// Each connection waits with its own future, because `poll_send_ready` wakes only one task.
struct Writable {
    socket: Arc<PlainSocket>,
    waiting: Option<Pin<Box<dyn Future<Output = io::Result<()>> + Send + Sync>>>,
}

impl UdpPoller for Writable {
    fn poll_writable(mut self: Pin<&mut Self>, context: &mut Context) -> Poll<io::Result<()>> {
        let socket = Arc::clone(&self.socket);
        let waiting =
            self.waiting.get_or_insert_with(|| Box::pin(async move { socket.0.writable().await }));
        let result = ready!(waiting.as_mut().poll(context));
        self.waiting = None;
        Poll::Ready(result)
    }
}

impl std::fmt::Debug for Writable {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.socket.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::poll_fn;

    #[tokio::test]
    async fn a_plain_socket_carries_a_datagram_after_one_that_cannot_be_sent() {
        let bind = || PlainSocket::wrap(std::net::UdpSocket::bind("127.0.0.1:0").unwrap()).unwrap();
        let (sender, receiver) = (bind(), bind());
        let destination = receiver.local_addr().unwrap();
        let mut poller = Arc::clone(&sender).create_io_poller();
        for contents in [&vec![0; 70_000][..], b"hello"] {
            poll_fn(|context| poller.as_mut().poll_writable(context)).await.unwrap();
            let transmit =
                Transmit { destination, ecn: None, contents, segment_size: None, src_ip: None };
            sender.try_send(&transmit).unwrap();
        }
        let (mut bytes, mut meta) = ([0; 16], [RecvMeta::default()]);
        let receive = |it: &mut Context| {
            receiver.poll_recv(it, &mut [IoSliceMut::new(&mut bytes)], &mut meta)
        };
        assert_eq!(poll_fn(receive).await.unwrap(), 1);
        assert_eq!(&bytes[..meta[0].len], b"hello");
        assert_eq!(meta[0].addr, sender.local_addr().unwrap());
    }
}

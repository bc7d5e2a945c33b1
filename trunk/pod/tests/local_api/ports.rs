//! Ports that stay free while the pod that has them is stopped.

use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::ops::Range;
use std::sync::atomic::{AtomicU32, Ordering};

/// Below those that the system hands out, and those of the other suites.
const PORTS: Range<u32> = 10_000..20_000;

/// More than one run of these tests takes, so that runs side by side begin far apart.
const PORTS_OF_A_RUN: u32 = 250;

static GIVEN: AtomicU32 = AtomicU32::new(0);

/// An address on loopback that nobody uses, and that no other test is given.
pub fn reserved() -> SocketAddr {
    let first = std::process::id().wrapping_mul(PORTS_OF_A_RUN);
    loop {
        let place = first.wrapping_add(GIVEN.fetch_add(1, Ordering::Relaxed));
        let port = u16::try_from(PORTS.start + place % (PORTS.end - PORTS.start)).unwrap();
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        if UdpSocket::bind(address).is_ok() && TcpListener::bind(address).is_ok() {
            return address;
        }
    }
}

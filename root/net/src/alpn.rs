//! The ALPN names with which a handshake compares protocol numbers (`docs/format/frame.md`).
//!
//! Two different numbers still agree on a name, which says who is behind. Both sides then know each
//! other's key, and close the connection. Protocol 1 has no such names, and fails the handshake.

use rhizome_identity::OtherProtocol;

const FIRST: u32 = 1;

/// Selected if the client's number is higher than the server's.
const NEWER: &[u8] = b"rhizome/newer";

/// What a client offers.
pub(crate) fn offered(own: u32) -> Vec<Vec<u8>> {
    match own {
        FIRST => vec![exact(own)],
        _ => vec![exact(own), older(own), NEWER.to_vec()],
    }
}

/// What a server accepts, in order of preference.
pub(crate) fn accepted(own: u32) -> Vec<Vec<u8>> {
    let others = (FIRST + 1..own).map(older).chain((own > FIRST).then(|| NEWER.to_vec()));
    std::iter::once(exact(own)).chain(others).collect()
}

/// Like [`accepted`], to learn the key of a client of protocol 1 too.
pub(crate) fn accepted_to_identify(own: u32) -> Vec<Vec<u8>> {
    [accepted(own), vec![exact(FIRST)]].concat()
}

/// How the client differs from a server of protocol `own` that selected `name`.
pub(crate) fn client_protocol(own: u32, name: &[u8]) -> Option<OtherProtocol> {
    let other = if name == NEWER { OtherProtocol::Newer } else { OtherProtocol::Older };
    (name != exact(own)).then_some(other)
}

/// How the server that selected `name` differs from a client of protocol `own`.
pub(crate) fn server_protocol(own: u32, name: &[u8]) -> Option<OtherProtocol> {
    let other = if name == NEWER { OtherProtocol::Older } else { OtherProtocol::Newer };
    (name != exact(own)).then_some(other)
}

fn exact(number: u32) -> Vec<u8> {
    format!("rhizome/{number}").into_bytes()
}

/// Selected if the client has this number, and the server a higher one.
fn older(number: u32) -> Vec<u8> {
    format!("rhizome/{number}/older").into_bytes()
}

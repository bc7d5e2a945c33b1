//! Identifies the system user behind a loopback connection, where the system reveals it.

use std::net::{Ipv4Addr, SocketAddr};

const TABLE: &str = "/proc/net/tcp";

/// Whether [`is_same_user`] can tell users apart here.
pub(crate) fn identifies_users() -> bool {
    cfg!(target_os = "linux") && std::fs::File::open(TABLE).is_ok()
}

/// Whether the client's socket belongs to the server's user or to root. True on systems without
/// Linux's socket table (`proc_net(5)`), where a private file protects the key instead.
pub(crate) fn is_same_user(client: SocketAddr, server: SocketAddr) -> bool {
    let table = cfg!(target_os = "linux").then(|| std::fs::read_to_string(TABLE));
    let Some(Ok(table)) = table else { return true };
    client.ip() == server.ip() && same_owner(&table, client.port(), server.port())
}

fn same_owner(table: &str, client_port: u16, server_port: u16) -> bool {
    let loopback = u32::from_ne_bytes(Ipv4Addr::LOCALHOST.octets());
    let [client, server] =
        [client_port, server_port].map(|port| format!("{loopback:08X}:{port:04X}"));
    let owner = |local: &str, remote: &str| {
        table.lines().find_map(|line| match line.split_whitespace().collect::<Vec<_>>()[..] {
            [_, from, to, _, _, _, _, uid, ..] if (from, to) == (local, remote) => Some(uid),
            _ => None,
        })
    };
    owner(&client, &server).is_some_and(|uid| uid == "0" || Some(uid) == owner(&server, &client))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(target_endian = "little")]
    fn only_the_same_user_and_root_pass() {
        let table = |uid: u32| {
            format!(
                "0: 0100007F:0050 0100007F:C000 01 0:0 0:0 0 1000 0 11
                 1: 0100007F:C000 0100007F:0050 01 0:0 0:0 0 {uid} 0 12"
            )
        };
        assert_eq!(
            [1000, 0, 1001].map(|uid| same_owner(&table(uid), 0xC000, 80)),
            [true, true, false]
        );
        assert!(!same_owner(&table(1000), 0xC001, 80), "an unlisted connection");
    }
}

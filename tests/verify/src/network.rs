//! Gives a test its own network namespace, so that tests cannot take each other's ports.

use crate::step::{Outcome, Step};
use std::path::Path;
use std::sync::OnceLock;

const LOOPBACK: &str = "ip link set lo up";

/// Both ends of the link stay inside the namespace. The address is reserved for documentation.
const LAN: &str = "ip link add name lan0 type veth peer name lan1; \
    ip address add 192.0.2.1/24 dev lan0; ip link set lan0 up; ip link set lan1 up; \
    ip route add 224.0.0.0/4 dev lan0";

/// The ways to create a namespace: as root, and as another user.
const METHODS: [Method; 2] = [
    Method { unshare: &["unshare", "--net"], exec: "exec" },
    Method {
        unshare: &["unshare", "--net", "--map-current-user", "--keep-caps"],
        // With capabilities, a test could read the files that it has made unreadable.
        exec: "exec setpriv --inh-caps=-all --ambient-caps=-all",
    },
];

/// The network that a test sees.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Network {
    /// Its own loopback interface.
    Loopback,
    /// Also an interface that carries multicast and leads nowhere.
    Lan,
    /// That of the machine.
    Shared,
}

#[derive(Clone, Copy)]
struct Method {
    unshare: &'static [&'static str],
    exec: &'static str,
}

impl Network {
    /// Makes `step` run in this network, if the system permits namespaces.
    pub fn enter(self, step: Step, root: &Path) -> Step {
        match method(root) {
            Some(method) => method.wrap(step, self),
            None => step,
        }
    }
}

/// Whether tests get their own namespaces.
pub fn is_isolated(root: &Path) -> bool {
    method(root).is_some()
}

fn method(root: &Path) -> Option<Method> {
    static METHOD: OnceLock<Option<Method>> = OnceLock::new();
    let works = |method: &Method| {
        method.wrap(Step::program("true"), Network::Lan).run(root, false) == Outcome::Passed
    };
    *METHOD.get_or_init(|| METHODS.into_iter().find(works))
}

impl Method {
    fn wrap(self, step: Step, network: Network) -> Step {
        let setup = match network {
            Network::Loopback => LOOPBACK.to_owned(),
            Network::Lan => format!("{LOOPBACK}; {LAN}"),
            Network::Shared => return step,
        };
        let script = format!("{setup}; {} \"$@\"", self.exec);
        step.under(&["sh", "-ec", &script, "sh"]).under(self.unshare)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_namespace_has_only_the_requested_interfaces() {
        let root = crate::root();
        if !is_isolated(&root) {
            return eprintln!("network # SKIP network namespaces are not permitted");
        }
        let addresses = |network: Network| {
            let list = Step::program("ip").with(&["-4", "-brief", "address"]);
            let output = network.enter(list, &root).output(&root).unwrap();
            output
                .split_whitespace()
                .filter(|word| word.contains('/'))
                .collect::<Vec<_>>()
                .join(" ")
        };
        assert_eq!(addresses(Network::Loopback), "127.0.0.1/8");
        assert_eq!(addresses(Network::Lan), "127.0.0.1/8 192.0.2.1/24");
    }
}

//! The local API of a running pod, through its real socket.
#![cfg(unix)]
#![expect(clippy::disallowed_methods, reason = "tests use files, sockets and the clock")]
#![expect(clippy::unwrap_used, reason = "a test that cannot go on says so")]

mod alarms;
mod apps;
mod backup;
mod backup_dag;
mod backup_offline;
mod backup_schedule;
mod client;
mod conflicts;
mod data;
mod files;
mod find_again;
mod household;
mod identities;
mod imports;
mod imports_again;
mod naming;
mod newcomers;
mod one_moment;
mod places;
mod ports;
mod process;
mod registry;
mod rejoin;
mod removal;
mod strangers;
mod tenants;

//! Real pods on loopback: what `design.md` promises, shown from outside.
//!
//! One file per promise. Where a process must die, the pods are processes of the `rhizome` binary
//! (`cargo verify test it FILTER` builds it first); elsewhere some run in here. With
//! `RHIZOME_LONG=1` the same tests do more of the same.
#![expect(clippy::disallowed_methods, reason = "tests own processes, files and the clock")]

mod adopt;
mod alone;
mod attack;
mod beside;
mod bucket;
mod canary;
mod checkpoint_sync;
mod collection;
mod compat;
mod converge;
mod counter;
mod damage;
mod deferred;
mod demo;
#[cfg(target_os = "linux")]
mod descriptors;
mod editing_traces;
mod export;
mod folders;
mod full;
mod groupware;
mod heard;
#[cfg(target_os = "linux")]
mod import_limits;
#[cfg(target_os = "linux")]
mod import_scale;
mod index_kept;
mod index_lost;
#[cfg(target_os = "linux")]
mod install;
mod journeys;
mod keys;
mod kill9;
mod lan;
mod late_hello;
#[cfg(target_os = "linux")]
mod left_behind;
#[cfg(target_os = "linux")]
mod limits;
mod link_kill;
mod long_control;
mod long_life;
mod meanwhile;
#[cfg(target_os = "linux")]
mod mount;
mod packs;
mod peer_move;
mod pinned;
mod pruned;
mod put_back;
mod quarantine;
mod quota;
mod recover;
mod recover_again;
mod reform;
mod repair;
mod replace;
mod rollback;
mod routers;
mod salvage;
mod sealed;
#[cfg(unix)]
mod shell;
mod slow_line;
mod spaces;
mod stolen;
mod support;
mod takeout;
mod transact;
mod undelete;
mod verify;
mod voided;
mod voters;
mod webdav;

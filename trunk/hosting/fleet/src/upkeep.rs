//! Periodic work: notes, usage reports, ended claims, the mirror and cache eviction.

use crate::entry::Entry;
use crate::mirror::{entry_name, volume_of};
use crate::mount::Mount;
use crate::ownership::Slot;
use crate::{Fleet, directory, log_failure, notes};
use rhizome_home::blocking::block_in_place;
use rhizome_home::{IdentityHome, clock};
use rhizome_node::{Identity, Node};
use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Weak};
use std::time::Duration;

/// The whole directory is listed once in this many heartbeats.
const REFRESH_ROUNDS: u64 = 60;

/// Usage is reported when the size changes by this fraction, or after this long. Every report
/// costs a request on every node.
const REPORT_FRACTION: u64 = 16;
const REPORT_MS: u64 = 6 * 60 * 60 * 1000;

/// Longer than the grace period of garbage collection, which runs only for cached tenants.
const CACHE_AGE_MAX: Duration = Duration::from_hours(15 * 24);

/// With less free disk space, the caches of closed tenants are evicted whatever their age.
const FREE_BYTES_MIN: u64 = 4 << 30;

pub(crate) async fn run(fleet: Arc<Fleet>, node: Node) {
    for round in (1..u64::MAX).take_while(|_| !node.is_stopping()) {
        block_in_place(|| fleet.upkeep(&node, round.is_multiple_of(REFRESH_ROUNDS)));
        tokio::time::sleep(fleet.heartbeat_interval).await;
    }
}

impl Fleet {
    fn upkeep(&self, node: &Node, is_full_round: bool) {
        self.pack_cache.trim();
        let rounds = &self.signals.doubtful_rounds;
        let is_doubtful = rounds.try_update(Relaxed, Relaxed, |left| left.checked_sub(1)).is_ok();
        // Weak, because a tenant cannot close while it is referenced.
        let open: BTreeMap<String, Weak<Identity>> = node
            .identities()
            .iter()
            .map(|it| (it.home.folder_name(), Arc::downgrade(it)))
            .collect();
        for slot in self.slots.all().iter().take_while(|_| !node.is_stopping()) {
            let tenant = open.get(&slot.home.folder_name());
            if is_doubtful && tenant.is_some() {
                log_failure("check a claim", self.settle(node, &slot.home));
            }
            log_failure("save a tenant's state", self.tend(node, slot, tenant));
        }
        if (self.signals.must_refresh.swap(false, Relaxed) || is_full_round)
            && log_failure("list the tenants", self.refresh_all(Some(node))).is_none()
        {
            self.signals.must_refresh.store(true, Relaxed);
        }
        if is_full_round {
            log_failure("evict caches", self.evict(node));
        }
    }

    fn tend(&self, node: &Node, slot: &Slot, tenant: Option<&Weak<Identity>>) -> io::Result<()> {
        let Ok(mut mounted) = slot.mount.try_lock() else { return Ok(()) };
        if let Some(mut unused) = mounted.take_if(|mount| Arc::strong_count(&mount.disk) == 1) {
            let reported = self.report_usage(&slot.home, &mut unused, None);
            unused.close(&slot.home);
            return reported;
        }
        let (Some(mount), Some(tenant)) = (&mut *mounted, tenant.and_then(Weak::upgrade)) else {
            return Ok(());
        };
        // A download repairs a corrupt cache. Corruption that survives it is repaired from peers.
        if tenant.is_damaged() && mount.disk.is_reused() {
            // The download replaces the notes, which list the damaged packs.
            log_failure("save a tenant's notes", mount.save_notes(&slot.home, Some(&tenant)));
            mount.disk.volume().stop();
        }
        if mount.disk.volume().is_stopped() {
            drop((mounted, tenant));
            return slot.close_if_stopped(node);
        }
        mount.save_notes(&slot.home, Some(&tenant))?;
        let is_connected = !tenant.connections().is_empty();
        self.report_usage(&slot.home, mount, is_connected.then(clock::now_ms))
    }

    pub(crate) fn report_usage(
        &self,
        home: &IdentityHome,
        mount: &mut Mount,
        heard_ms: Option<u64>,
    ) -> io::Result<()> {
        let mut usage = notes::usage(home);
        usage.heard_ms = heard_ms.or(usage.heard_ms);
        let before = &mount.reported;
        let is_due = usage.bytes.abs_diff(before.bytes) > before.bytes / REPORT_FRACTION
            || usage.notes != before.notes
            || usage.heard_ms > before.heard_ms.map(|ms| ms.saturating_add(REPORT_MS));
        if is_due && !mount.disk.volume().is_stopped() {
            let volume = volume_of(home)?.id;
            let report =
                |entry: &mut Entry| entry.copy(&volume).map(|copy| copy.usage = usage.clone());
            directory::update(&self.bucket, &entry_name(home), &report)
                .map_err(io::Error::other)?;
            mount.reported = usage;
        }
        Ok(())
    }

    fn evict(&self, node: &Node) -> io::Result<()> {
        let mut cached = node.home().identities().map_err(io::Error::other)?;
        cached.retain(|home| home.store_dir().join("segments").exists() && volume_of(home).is_ok());
        // Least recently used first: mounting and unmounting change the folder.
        cached.sort_by_cached_key(|home| home.dir().metadata().and_then(|it| it.modified()).ok());
        for home in cached {
            let has_space = rhizome_store::has_room_for(node.dir(), FREE_BYTES_MIN)?;
            let age = if has_space { CACHE_AGE_MAX } else { Duration::ZERO };
            log_failure("evict a cache", self.slots.of(&home).evict(node, age));
        }
        Ok(())
    }
}

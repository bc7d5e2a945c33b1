//! Health checks of a host. None of them opens a tenant.

use crate::http_load::HttpLoad;
use crate::{domains, records, tenants};
use rhizome_api::ApiError;
use rhizome_api::domain::DomainCertificate;
use rhizome_api::format::{ago, bytes, count, counted};
use rhizome_api::operations::{HealthCheck, HealthLevel, HostBackup, HostHealth};
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_home::disk_space::FREE_BYTES_LOW;
use rhizome_node::Node;
use rhizome_node::hosted::FREE_BYTES_TAKEN_IN;
use rhizome_node::limits::is_out_of_memory;
use rhizome_node::order::RESTORED_NOTE;
use std::path::Path;
use std::time::Duration;

/// Each record below this prefix stands for a damaged link. `trunk/sites/links` writes them.
pub const LINK_DAMAGE: &str = "link-damage/";

const LAST_BACKUP: &str = "last-backup";
const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// A nightly backup may fail once before the check warns.
const BACKUP_AGE_MS_MAX: u64 = 2 * DAY_MS;

/// A certificate from `tls_cert` should be renewed this long before it expires.
const RENEWAL_MARGIN_MS: u64 = 14 * DAY_MS;

/// Stands for the name of the certificate in `tls_cert`.
const FROM_FILE: &str = "tls_cert";

/// A tenant that is busy for longer, for example compacting, is left out of the order check.
const TENANT_TIMEOUT: Duration = Duration::from_secs(2);

/// A level, a message, and the action that applies unless the level is `Ok`.
type Finding = (HealthLevel, String, &'static str);

/// Why this process should get no new traffic, if so. Cheap enough for a public endpoint.
#[must_use]
pub fn not_ready(node: &Node) -> Option<&'static str> {
    if node.is_stopping() {
        return Some("stopping");
    }
    if node.storage().is_some_and(|storage| !storage.is_available()) {
        return Some("bucket");
    }
    if is_out_of_memory(node) {
        return Some("memory");
    }
    (disk(node).0 == HealthLevel::Failing).then_some("disk")
}

/// Runs all checks. The time that this takes grows with the number of tenants.
pub async fn check(node: &Node) -> HostHealth {
    let order = order(node).await;
    let mut checks = block_in_place(|| {
        vec![
            named("disk", Ok(disk(node))),
            named("capacity", Ok(capacity(node))),
            named("tenants", tenant_data(node)),
            named("links", links(node)),
            named("confirmation", Ok(order)),
            named("certificates", certificates(node).map(|all| expiry(&all, clock::now_ms()))),
            named("backup", backup(node)),
        ]
    });
    checks.extend(node.storage().map(|it| named("bucket", Ok(bucket(it.is_available())))));
    checks.extend(node.options().browsers.map(|_| named("traffic", Ok(traffic(node)))));
    HostHealth { level: checks.iter().map(|one| one.level).fold(HealthLevel::Ok, Ord::max), checks }
}

/// Whether the host in `dir` is a node of a bucket, so that its folder is only a cache.
#[must_use]
pub fn uses_bucket(dir: &Path) -> bool {
    dir.join("node-id").exists()
}

/// Remembers the latest backup.
///
/// # Errors
///
/// Fails if the record cannot be written.
pub fn record_backup(node: &Node, backup: &HostBackup) -> Result<(), ApiError> {
    records::update(node, LAST_BACKUP, |_| Ok((backup.clone(), ())))
}

/// The latest backup that was recorded.
///
/// # Errors
///
/// Fails if the record cannot be read.
pub fn last_backup(node: &Node) -> Result<Option<HostBackup>, ApiError> {
    records::read(node, LAST_BACKUP)
}

/// Like [`last_backup`], for the host in `dir`, which need not be running.
///
/// # Errors
///
/// Fails if the record cannot be read.
pub fn last_backup_in(dir: &Path) -> Result<Option<HostBackup>, ApiError> {
    records::read_in(&rhizome_records::FileRecords::open(dir), LAST_BACKUP)
}

/// The ACME certificates, and the one in `tls_cert` under that name.
///
/// # Errors
///
/// Fails if the records cannot be read.
pub fn certificates(node: &Node) -> Result<Vec<DomainCertificate>, ApiError> {
    let mut all = domains::certificates(node)?;
    all.extend(node.settings().tls_cert.as_deref().map(|path| DomainCertificate {
        name: FROM_FILE.to_owned(),
        expires_ms: file_expires_ms(path),
        ..DomainCertificate::default()
    }));
    Ok(all)
}

fn file_expires_ms(path: &Path) -> Option<u64> {
    let text = std::fs::read(path).ok()?;
    let mut blocks = x509_parser::pem::Pem::iter_from_buffer(&text).map_while(Result::ok);
    let leaf = blocks.find(|block| block.label == "CERTIFICATE")?;
    u64::try_from(leaf.parse_x509().ok()?.validity().not_after.timestamp() * 1000).ok()
}

fn named(name: &str, finding: Result<Finding, ApiError>) -> HealthCheck {
    let (level, message, action) = match finding {
        Ok((HealthLevel::Ok, message, _)) => (HealthLevel::Ok, message, None),
        Ok((level, message, action)) => (level, message, Some(action.to_owned())),
        Err(error) => (HealthLevel::Failing, error.message, error.hint),
    };
    HealthCheck { name: name.to_owned(), level, message, action }
}

const fn level(is_failing: bool, is_warning: bool) -> HealthLevel {
    match (is_failing, is_warning) {
        (true, _) => HealthLevel::Failing,
        (false, true) => HealthLevel::Warning,
        (false, false) => HealthLevel::Ok,
    }
}

fn disk(node: &Node) -> Finding {
    match fs4::available_space(node.dir()) {
        Ok(free) => (
            level(free < FREE_BYTES_TAKEN_IN, free < FREE_BYTES_LOW),
            format!("{} free", bytes(free)),
            "enlarge the disk, or delete removed tenants",
        ),
        Err(error) => (HealthLevel::Failing, error.to_string(), "check the host's folder"),
    }
}

fn bucket(is_available: bool) -> Finding {
    let message = if is_available { "Reachable" } else { "Unavailable; nothing can be confirmed" };
    (level(!is_available, false), message.to_owned(), "rhizome admin storage status")
}

fn traffic(node: &Node) -> Finding {
    let (has_refused, message) = node.state::<HttpLoad>().summary(clock::now_ms());
    (level(false, has_refused), message, "raise host_requests, LimitNOFILE or the memory limit")
}

fn capacity(node: &Node) -> Finding {
    if is_out_of_memory(node) {
        return (HealthLevel::Failing, "Out of memory".to_owned(), "raise the memory limit");
    }
    if node.is_crowded() {
        return (HealthLevel::Failing, "Out of file descriptors".to_owned(), "raise LimitNOFILE");
    }
    (
        HealthLevel::Ok,
        counted(node.identities().len() as u64, "open identity", "open identities"),
        "",
    )
}

fn tenant_data(node: &Node) -> Result<Finding, ApiError> {
    let mut tenants = tenants::list(node)?;
    tenants.retain(|tenant| tenant.removed_ms.is_none());
    let unserved = tenants.iter().filter(|tenant| tenant.unserved.is_some()).count();
    let damaged = tenants.iter().filter(|tenant| tenant.damaged).count();
    let served = count((tenants.len() - unserved) as u64);
    let faults = format!("{unserved} not served, {damaged} with corrupt data");
    let message = match node.storage() {
        // Only a tenant's owner opens it.
        Some(_) => format!("On this node only: {faults}; check each node"),
        None => format!("{served} served, {faults}"),
    };
    Ok((level(unserved > 0, damaged > 0), message, "rhizome admin tenant list"))
}

fn links(node: &Node) -> Result<Finding, ApiError> {
    let keys = records::list(node, LINK_DAMAGE)?;
    let ids =
        Vec::from_iter(keys.iter().filter_map(|key| Some(key.rsplit_once('/')?.1.to_owned())));
    let message = match ids.len() {
        0 => "No link is known to be damaged".to_owned(),
        _ => format!("Corrupt or missing blocks in: {}", some_of(&ids)),
    };
    let action = "check the storage; each owner's pod repairs its links when it connects";
    Ok((level(false, !ids.is_empty()), message, action))
}

async fn order(node: &Node) -> Finding {
    let mut waiting = Vec::new();
    for identity in node.identities().into_iter().filter(|identity| identity.hosted) {
        // A restored Raft voter also waits for a device whose log is complete.
        let is_restored = identity.home.dir().join(RESTORED_NOTE).exists();
        let waits = identity.handle.look(move |replica, _| {
            !replica.tail_witnesses().is_empty() || is_restored && replica.group().is_some()
        });
        if matches!(tokio::time::timeout(TENANT_TIMEOUT, waits).await, Ok(Ok(true))) {
            waiting.push(identity.home.folder_name());
        }
    }
    if waiting.is_empty() {
        return (HealthLevel::Ok, "No open tenant is waiting after a restore".to_owned(), "");
    }
    let message = format!("After a restore or data loss, waiting for: {}", some_of(&waiting));
    (HealthLevel::Warning, message, "ask these tenants to connect all their devices")
}

fn expiry(all: &[DomainCertificate], now_ms: u64) -> Finding {
    let is_expired = |one: &DomainCertificate| one.expires_ms.is_some_and(|ms| ms <= now_ms);
    let is_due = |one: &&DomainCertificate| {
        let margin_ms = if one.name == FROM_FILE { RENEWAL_MARGIN_MS } else { 0 };
        one.last_error.is_some() || one.expires_ms.is_none_or(|ms| ms <= now_ms + margin_ms)
    };
    let due: Vec<_> = all.iter().filter(is_due).map(|one| one.name.clone()).collect();
    let message = match (all.len(), due.len()) {
        (0, _) => "This host manages no certificates".to_owned(),
        (valid, 0) => format!("{valid} valid"),
        _ => format!("Not issued or not renewed: {}", some_of(&due)),
    };
    let action = "rhizome admin domain list, or renew the file in tls_cert";
    (level(all.iter().any(is_expired), !due.is_empty()), message, action)
}

fn backup(node: &Node) -> Result<Finding, ApiError> {
    let (now_ms, action) = (clock::now_ms(), "rhizome admin backup create --to FOLDER");
    let Some(HostBackup { created_ms, path, .. }) = last_backup(node)? else {
        return Ok((HealthLevel::Warning, "No backup is recorded".to_owned(), action));
    };
    let is_old = now_ms.saturating_sub(created_ms) > BACKUP_AGE_MS_MAX;
    Ok((level(false, is_old), format!("Last backup: {}, {path}", ago(now_ms, created_ms)), action))
}

fn some_of(names: &[String]) -> String {
    match names.split_at_checked(5) {
        Some((shown, rest @ [_, ..])) => format!("{} and {} more", shown.join(", "), rest.len()),
        _ => names.join(", "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_warns_when_its_renewal_is_late_and_fails_when_it_expires() {
        for (name, days, error, expected) in [
            ("a.org", 3, None, HealthLevel::Ok),
            ("a.org", 30, Some("refused".to_owned()), HealthLevel::Warning),
            ("a.org", 0, None, HealthLevel::Failing),
            (FROM_FILE, 3, None, HealthLevel::Warning),
            (FROM_FILE, 30, None, HealthLevel::Ok),
        ] {
            let (name, expires_ms) = (name.to_owned(), Some(days * DAY_MS));
            let one =
                DomainCertificate { name, expires_ms, last_error: error, ..Default::default() };
            assert_eq!(expiry(&[one], 0).0, expected, "{days} days");
        }
    }
}

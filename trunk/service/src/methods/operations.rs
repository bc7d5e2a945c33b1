//! Usage, health, the audit log and `admin.open`, whose handler `trunk/admin` installs.

use super::admin::hosts;
use futures_util::future::BoxFuture;
use rhizome_api::operations::{
    AdminSignIn, AuditLogAnswer, AuditLogRequest, HostBackup, HostHealth, TenantUsage, UsageReport,
};
use rhizome_api::{ApiError, Empty, Problem};
use rhizome_home::blocking::block_in_place;
use rhizome_home::{IdentityHome, clock};
use rhizome_host::{audit, health, tenants};
use rhizome_node::{Caller, Node};
use std::collections::BTreeMap;
use std::sync::OnceLock;

/// Starts the admin pages if needed and returns a sign-in code.
pub type Open = fn(Node) -> BoxFuture<'static, Result<AdminSignIn, ApiError>>;

/// Node state that holds the handler of `admin.open`, if the pod has admin pages.
#[derive(Default)]
pub struct AdminLauncher(OnceLock<Open>);

impl AdminLauncher {
    /// Sets the handler. Later calls have no effect.
    pub fn install(&self, open: Open) {
        self.0.get_or_init(|| open);
    }
}

pub(super) async fn open(caller: &Caller) -> Result<AdminSignIn, ApiError> {
    hosts(caller.node())?;
    let Some(open) = caller.node().state::<AdminLauncher>().0.get() else {
        return Err(ApiError::new(
            Problem::PRECONDITION,
            "this host was built without admin pages",
        ));
    };
    open(caller.node().clone()).await
}

pub(super) async fn usage(caller: &Caller) -> Result<UsageReport, ApiError> {
    hosts(caller.node())?;
    block_in_place(|| measure(caller.node()))
}

pub(super) async fn health(caller: &Caller) -> Result<HostHealth, ApiError> {
    hosts(caller.node())?;
    Ok(health::check(caller.node()).await)
}

pub(super) async fn audit(
    caller: &Caller,
    request: AuditLogRequest,
) -> Result<AuditLogAnswer, ApiError> {
    hosts(caller.node())?;
    block_in_place(|| audit::read(&**caller.node().records(), &request))
}

pub(super) async fn record_backup(caller: &Caller, backup: HostBackup) -> Result<Empty, ApiError> {
    hosts(caller.node())?;
    health::record_backup(caller.node(), &backup).map(|()| Empty {})
}

fn measure(node: &Node) -> Result<UsageReport, ApiError> {
    let mut report = UsageReport { measured_ms: clock::now_ms(), tenants: Vec::new() };
    let homes = node.home().identities()?.into_iter().chain(tenants::removed(node)?);
    let homes: BTreeMap<_, _> = homes.map(|home| (home.folder_name(), home)).collect();
    for tenant in tenants::list(node)? {
        let home = homes.get(&tenant.id);
        let sponsor = home.and_then(IdentityHome::sponsor);
        // The id of a removed tenant ends with `-` and the time of its removal.
        let own = || tenant.id.split('-').next().unwrap_or_default().to_owned();
        let account = sponsor.as_ref().map_or_else(own, IdentityHome::folder_name);
        report.tenants.push(TenantUsage { account, tenant });
    }
    Ok(report)
}

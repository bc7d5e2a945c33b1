//! The host's side of the account conversation: authorizes and dispatches each request.

use super::enrollment::Enrollment;
use super::{account, passkeys};
use crate::admission::refused;
use crate::recovery;
use rhizome_api::ApiError;
use rhizome_identity::{Capability, DeviceId, SigningPublic};
use rhizome_node::identity::control::control_log;
use rhizome_node::{Identity, Node, hosted, limits};
use rhizome_signup::{ACCOUNT_PREFIX, Request, Response};
use std::net::IpAddr;
use std::sync::Arc;

/// Responds to the requests of one connection.
pub struct Responder {
    node: Node,
    server_name: String,
    caller: DeviceId,
    from: IpAddr,
}

/// Who may make a request. Each level includes the ones above it.
#[derive(Clone, Copy, Eq, PartialEq)]
enum Access {
    Kit,
    Admin,
    TrustedDevice,
}

impl Responder {
    /// For a connection to `name`, on which the transport authenticated the key `caller`.
    #[must_use]
    pub fn new(node: &Node, name: &str, caller: DeviceId, from: IpAddr) -> Self {
        let server_name = name.strip_prefix(ACCOUNT_PREFIX).unwrap_or_default().to_owned();
        Self { node: node.clone(), server_name, caller, from }
    }

    /// The response frame for a request frame.
    pub async fn respond(&self, frame: &[u8]) -> Vec<u8> {
        let failed = |error: ApiError| {
            tracing::debug!(%error, "refused an account request");
            Response::Failed { reason: hosted::refusal(&self.node, &error), id: error.id }
        };
        self.handle(frame).await.unwrap_or_else(failed).to_bytes()
    }

    async fn handle(&self, frame: &[u8]) -> Result<Response, ApiError> {
        let (node, caller, done) = (&self.node, self.caller, |()| Response::Done);
        match Request::from_bytes(frame)? {
            Request::SignUp { code, genesis, records } => {
                Enrollment::new(node, caller, &genesis, &records)?.offer(&code, self.from).await
            }
            Request::Host { genesis, records } => {
                Enrollment::new(node, caller, &genesis, &records)?.host().await.map(done)
            }
            Request::Find { root } => {
                let found = recovery::find(node, SigningPublic(caller.0), Some(root));
                found.await.map(Response::Identity)
            }
            Request::Recover => {
                let tenant = self.open(Access::Kit).await?;
                let closed = || refused("the account is being closed; try again");
                let (genesis, records) = control_log(&tenant).await.ok_or_else(closed)?;
                Ok(Response::Found { genesis, records, device: tenant.handle.device() })
            }
            Request::Admit { record } => {
                recovery::admit(&*self.open(Access::Kit).await?, &record).await.map(done)
            }
            Request::AddPasskey { id, kit, label } => {
                let tenant = self.open(Access::Kit).await?.home.folder_name();
                passkeys::add(node, &tenant, &id, &kit, &label).map(done)
            }
            Request::ListPasskeys => {
                let tenant = self.open(Access::TrustedDevice).await?.home.folder_name();
                passkeys::list(node, &tenant).map(Response::Passkeys)
            }
            Request::RemovePasskey { id } => {
                let tenant = self.open(Access::Admin).await?.home.folder_name();
                passkeys::remove(node, &tenant, &id).map(done)
            }
            Request::Usage => Ok(account::usage(node, &*self.open(Access::TrustedDevice).await?)),
            Request::FetchKit { id } => Ok(Response::Kit(passkeys::fetch_kit(node, &id)?.into())),
        }
    }

    /// Called for each request: the host must be able to close a tenant while the caller is silent.
    async fn open(&self, access: Access) -> Result<Arc<Identity>, ApiError> {
        let (node, caller) = (&self.node, self.caller);
        if node.by_name(&self.server_name).is_some_and(|home| limits::refuses(node, &home)) {
            return Err(refused(limits::OUT_OF_MEMORY));
        }
        let tenant = recovery::open(node, &self.server_name)?;
        let is_allowed = tenant.handle.look(move |replica, _| {
            let (genesis, state) = (replica.control().genesis(), replica.control().state());
            let as_device = match access {
                Access::Kit => false,
                Access::Admin => state.may(&caller, Capability::Admin),
                Access::TrustedDevice => state.is_custodian(&caller),
            };
            !state.is_space() && (as_device || genesis.recovery_sign().0 == caller.0)
        });
        if is_allowed.await? && tenant.hosted {
            return Ok(tenant);
        }
        Err(refused(match access {
            Access::Kit => "this request needs the account's recovery kit",
            Access::Admin => "this request needs an admin device or the recovery kit",
            Access::TrustedDevice => "this device does not belong to the account",
        }))
    }
}

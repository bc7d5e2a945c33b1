//! The dev server's side of the account conversation (`docs/format/account.md`).
//!
//! The dev server has no authentication, so this checks no credentials and its keys are public.
//! JavaScript stores what `result` asks for, before it sends the response.

use super::{cloud_keys, host_json};
use crate::replica::{Clock, Replica};
use crate::spaces::{hex, invalid, text, unhex};
use rhizome_api::{ApiError, Problem};
use rhizome_identity::{Acceptance, DeviceKeys, DeviceKind, Genesis, IdentityId, KeyFile};
use rhizome_signup::{Passkey, Request, Response};
use serde_json::{Value as Json, json};

/// The same for every project, so that the sign-up link never changes.
pub(super) fn transport_keys() -> DeviceKeys {
    cloud_keys([1; 32])
}

impl Replica {
    /// `arguments` has the hosted `identities` by root key, and the stored `passkeys`.
    pub(super) fn respond_to_account(
        &mut self,
        clock: &mut Clock<'_>,
        frame: &[u8],
        arguments: &Json,
        result: &mut Json,
    ) -> Result<Response, ApiError> {
        let read = |bytes: &[u8]| {
            let genesis = Genesis::from_bytes(bytes).map_err(|_| invalid())?;
            Ok::<_, ApiError>((genesis.root(), cloud_keys(*genesis.identity_id().0.digest())))
        };
        match Request::from_bytes(frame)? {
            Request::SignUp { genesis, .. } => {
                let (root, keys) = read(&genesis)?;
                let acceptance = Acceptance::of(&keys, root, DeviceKind::CloudPeer);
                let signature = acceptance.sign(&keys.signing);
                return Ok(Response::Offer { device: keys.device_id(), signature });
            }
            Request::Host { genesis, records } => {
                result["host"] = host_json(&genesis, &records)?;
                result["keys"] = hex(&KeyFile { device: read(&genesis)?.1, kit: None }.to_bytes());
            }
            Request::Find { root } => {
                let id = arguments["identities"][text(&hex(&root.0))?].as_str();
                let id = id.and_then(|id| id.parse().ok()).map(IdentityId);
                let unknown = || ApiError::new(Problem::KIT_OTHER, "no account has these words");
                return id.map(Response::Identity).ok_or_else(unknown);
            }
            Request::Recover => {
                let chain = self.engine.replica().control().chain_from(1).into_iter();
                let records = chain.map(|record| record.to_bytes().into()).collect();
                let (genesis, device) = (self.genesis.to_bytes().into(), self.device());
                return Ok(Response::Found { genesis, records, device });
            }
            Request::Admit { record } => self.admitted(clock, &[record.into_vec()])?,
            Request::Usage => {
                let used_bytes = self.stored_bytes();
                return Ok(Response::Usage { used_bytes, quota_bytes: None, full: false });
            }
            other => return respond_about_passkeys(other, &arguments["passkeys"], result),
        }
        Ok(Response::Done)
    }
}

/// `stored` has `all` passkeys by id, and a list of the account's `own`.
fn respond_about_passkeys(
    request: Request,
    stored: &Json,
    result: &mut Json,
) -> Result<Response, ApiError> {
    match request {
        Request::AddPasskey { id, kit, label } => {
            result["add"] = json!({ "id": hex(&id[..]), "kit": hex(&kit), "label": hex(&label) });
        }
        Request::RemovePasskey { id } => result["remove"] = hex(&id[..]),
        Request::ListPasskeys => {
            let mut passkeys = Vec::new();
            for passkey in stored["own"].as_array().ok_or_else(invalid)? {
                let id = <[u8; 32]>::try_from(unhex(&passkey["id"])?).map_err(|_| invalid())?;
                let created_ms = passkey["created"].as_u64().unwrap_or_default();
                let label = unhex(&passkey["label"])?.into();
                passkeys.push(Passkey { id: id.into(), label, created_ms });
            }
            return Ok(Response::Passkeys(passkeys));
        }
        Request::FetchKit { id } => {
            let kit = unhex(&stored["all"][text(&hex(&id[..]))?]["kit"]);
            let kit = kit.map_err(|_| ApiError::new(Problem::PASSKEY_UNKNOWN, "unknown passkey"));
            return Ok(Response::Kit(kit?.into()));
        }
        _ => return Err(ApiError::new(Problem::PEER_REFUSED, super::UNSUPPORTED)),
    }
    Ok(Response::Done)
}

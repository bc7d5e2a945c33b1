//! Signing up, in two requests that can each be repeated on any connection and node.
//!
//! The first spends the use, so a browser that a limit refuses has not changed its control log.

use super::account::{self, Account};
use super::links::{self, Use};
use crate::admission::{check_capacity, follow, known_device, lets_in, refused, settle_in};
use crate::arrivals::Arrivals;
use crate::invitations::{assign_domain, new_code};
use crate::{records, tenants};
use rhizome_api::{ApiError, Problem};
use rhizome_home::{IdentityHome, IdentityMeta, Tenancy, clock};
use rhizome_identity::{Acceptance, DeviceId, DeviceKeys, DeviceKind, Genesis, KeyFile};
use rhizome_node::Node;
use rhizome_signup::Response;
use serde_bytes::ByteBuf;
use std::net::IpAddr;

/// An identity that one of its own devices wants hosted.
pub(super) struct Enrollment<'a> {
    node: &'a Node,
    genesis: Genesis,
    records: &'a [ByteBuf],
    home: IdentityHome,
}

impl<'a> Enrollment<'a> {
    pub(super) fn new(
        node: &'a Node,
        caller: DeviceId,
        genesis: &[u8],
        records: &'a [ByteBuf],
    ) -> Result<Self, ApiError> {
        let genesis = Genesis::from_bytes(genesis).and_then(|it| it.verify().map(|()| it));
        let genesis = genesis.map_err(|it| ApiError::from_error(Problem::PEER_REFUSED, &it))?;
        if genesis.is_space() || !lets_in(&genesis, records, &caller) {
            return Err(refused("only a device of an identity can sign it up"));
        }
        Ok(Self { node, home: node.home().identity(&genesis.identity_id()), genesis, records })
    }

    pub(super) async fn offer(&self, code: &str, from: IpAddr) -> Result<Response, ApiError> {
        let _turn = self.node.state::<Arrivals>().turn(self.genesis.identity_id()).await;
        let keys = self.hosted_keys().await?.map_or_else(|| self.reserve(code, from), Ok)?;
        let acceptance = Acceptance::of(&keys, self.genesis.root(), DeviceKind::CloudPeer);
        Ok(Response::Offer { device: keys.device_id(), signature: acceptance.sign(&keys.signing) })
    }

    pub(super) async fn host(&self) -> Result<(), ApiError> {
        let (node, home) = (self.node, &self.home);
        let _turn = node.state::<Arrivals>().turn(self.genesis.identity_id()).await;
        let account = account::read(node, home)?;
        let device = match (self.hosted_keys().await?, &account) {
            (Some(keys), _) => keys.device_id(),
            (None, Some(Account { link, offer: Some(salt), .. })) => {
                self.create(link, salt).await?
            }
            (None, _) => return Err(refused("this identity has not signed up")),
        };
        if let Some(Account { link, offer: Some(_), handles }) = account {
            let hosted = |_| Ok((Account { link: link.clone(), offer: None, handles }, ()));
            records::update(node, &account::key(home), hosted)?;
        }
        let identity = node.open(home)?;
        node.storage().map_or(Ok(()), |storage| storage.save_notes(&identity))?;
        follow(&identity, self.records, device).await
    }

    /// The host's keys if the identity is a tenant. Otherwise checks that it can become one.
    async fn hosted_keys(&self) -> Result<Option<DeviceKeys>, ApiError> {
        let (node, home) = (self.node, &self.home);
        if home.genesis().is_err() && !home.store_dir().exists() {
            let name = home.folder_name();
            if tenants::removed(node)?.iter().any(|old| old.folder_name().starts_with(&name)) {
                return Err(refused("the operator removed this account"));
            }
            return check_capacity(node, home).map(|()| None);
        }
        if !home.meta()?.hosted {
            return Err(refused("this pod is already a trusted device of that identity"));
        }
        match known_device(node, home, self.records).await? {
            (keys, false) => Ok(Some(keys)),
            (_, true) => Err(refused("the account removed this host; add it again from a pod")),
        }
    }

    fn reserve(&self, code: &str, from: IpAddr) -> Result<DeviceKeys, ApiError> {
        let (node, store) = (self.node, &**self.node.records());
        let links::Link { id: link, handles, .. } = links::find(store, |link| link.code == code)?;
        if !account::read(node, &self.home)?.is_some_and(|it| it.link == link && it.offer.is_some())
        {
            let source = self.derive(&format!("source {link} {}", rhizome_net::subscriber(from)));
            let (tenant, source) = (self.home.folder_name(), source.device_id().short());
            links::spend(store, &link, &Use { at_ms: clock::now_ms(), tenant, source })?;
        }
        records::update(node, &account::key(&self.home), |old: Option<Account>| {
            // The browser may have admitted the key that was offered for another link.
            let salt = old.and_then(|old| old.offer).unwrap_or_else(new_code);
            let keys = self.derive(&salt);
            Ok((Account { link: link.clone(), offer: Some(salt), handles }, keys))
        })
    }

    async fn create(&self, link: &str, salt: &str) -> Result<DeviceId, ApiError> {
        let link = links::find(&**self.node.records(), |stored| stored.id == link)?;
        let keys = KeyFile { device: self.derive(salt), kit: None };
        if !lets_in(&self.genesis, self.records, &keys.device.device_id()) {
            return Err(refused("no valid admission was received"));
        }
        let (since_ms, quota_bytes) = (clock::now_ms(), Some(link.quota_bytes));
        let meta = IdentityMeta {
            name: format!("{}-{:.6}", link.label.unwrap_or(link.id), self.home.folder_name()),
            hosted: true,
            tenancy: Some(Tenancy { since_ms, quota_bytes, ..Tenancy::default() }),
            ..IdentityMeta::default()
        };
        let home = settle_in(self.node, &self.genesis, &keys, &meta).await?;
        assign_domain(&home, link.domain.as_deref());
        Ok(keys.device.device_id())
    }

    fn derive(&self, salt: &str) -> DeviceKeys {
        rhizome_space::derive_keys(&self.node.transport().secret(), &format!("signup {salt}"))
    }
}

//! A tenant's commands. Each travels to the host as one JSON frame on a stream of its own.

use crate::mirrors::manage::{self, Actor};
use crate::mirrors::overview;
use crate::tokens;
use rhizome_api::gateway::{
    GatewayToken, GatewayTokenCreated, GatewayTokenListRequest, GatewayTokenRequest,
    GatewayTokenRevokeRequest, GatewayTokens,
};
use rhizome_api::mirror::{
    MirrorCacheRequest, MirrorInvitation, MirrorInviteRequest, MirrorListRequest, MirrorOverview,
    MirrorRemoveRequest, MirrorStatus, MirroredSite,
};
use rhizome_api::{ApiError, Problem};
use rhizome_identity::DeviceId;
use rhizome_net::Link;
use rhizome_node::identity::facts::Facts;
use rhizome_node::{Caller, Identity, Node, PeerStream};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;
use tokio::time::{Instant, timeout};

pub(crate) const STREAM: u8 = 26;
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);
/// A command may have just started the pod, which is still dialling.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Serializes commands: a second stream would cancel the first on the host.
#[derive(Default)]
pub(crate) struct StreamLock(tokio::sync::Mutex<()>);

#[derive(Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Command {
    CreateToken(GatewayTokenRequest),
    ListTokens(GatewayTokenListRequest),
    RevokeToken(GatewayTokenRevokeRequest),
    InviteMirror(MirrorInviteRequest),
    ListMirrors(MirrorListRequest),
    RemoveMirror(MirrorRemoveRequest),
    SetCache(MirrorCacheRequest),
}

macro_rules! forwarded {
    ($($name:ident: $variant:ident($request:ty) => $answer:ty;)*) => {$(
        /// Runs the local API method on the identity's cloud peer.
        ///
        /// # Errors
        ///
        /// Fails if the cloud peer is unreachable or refuses the request.
        pub async fn $name(caller: &Caller, request: $request) -> Result<$answer, ApiError> {
            decode(&send(caller, &Command::$variant(request)).await?)
        }
    )*};
}

forwarded! {
    create_token: CreateToken(GatewayTokenRequest) => GatewayTokenCreated;
    list_tokens: ListTokens(GatewayTokenListRequest) => GatewayTokens;
    revoke_token: RevokeToken(GatewayTokenRevokeRequest) => GatewayToken;
    invite_mirror: InviteMirror(MirrorInviteRequest) => MirrorInvitation;
    list_mirrors: ListMirrors(MirrorListRequest) => MirrorOverview;
    remove_mirror: RemoveMirror(MirrorRemoveRequest) => MirrorStatus;
    set_cache: SetCache(MirrorCacheRequest) => MirroredSite;
}

async fn send(caller: &Caller, command: &Command) -> Result<bytes::Bytes, ApiError> {
    let identity = caller.identity().map_err(|error| match caller.node().options().host {
        true => error.told().hint("as the operator, use: rhizome admin mirror"),
        false => error.told(),
    })?;
    let link = match command {
        Command::CreateToken(GatewayTokenRequest { peer, .. })
        | Command::ListTokens(GatewayTokenListRequest { peer })
        | Command::RevokeToken(GatewayTokenRevokeRequest { peer, .. }) => {
            link_to_peer(&identity, peer.as_deref(), "choose one with --peer").await?
        }
        Command::ListMirrors(MirrorListRequest { site: None }) => {
            link_to_peer(&identity, None, "rhizome mirror list SITE").await?
        }
        Command::ListMirrors(MirrorListRequest { site: Some(site) })
        | Command::InviteMirror(MirrorInviteRequest { site, .. })
        | Command::RemoveMirror(MirrorRemoveRequest { site, .. })
        | Command::SetCache(MirrorCacheRequest { site, .. }) => {
            rhizome_site::link_to_host(&identity, site).await?
        }
    };
    let _guard = caller.node().state::<StreamLock>().0.lock().await;
    let exchange = async {
        let (mut sender, mut receiver) = link.open(STREAM).await.ok()?;
        sender.send(json!(command).to_string().as_bytes()).await.ok()?;
        receiver.receive().await.ok()?
    };
    timeout(RESPONSE_TIMEOUT, exchange).await.ok().flatten().ok_or_else(|| {
        ApiError::new(Problem::PEER_UNREACHABLE, "the cloud peer did not respond").hint("try again")
    })
}

fn decode<T: DeserializeOwned>(frame: &[u8]) -> Result<T, ApiError> {
    serde_json::from_slice(frame).map_err(|error| {
        ApiError::new(Problem::PEER_VERSION, "invalid response from the cloud peer")
            .caused_by(&error)
    })?
}

async fn link_to_peer(
    identity: &Identity,
    name: Option<&str>,
    if_several: &str,
) -> Result<Link, ApiError> {
    let facts = Facts::of(identity).await?;
    let hosts = facts.members.values().filter(|member| member.live && !member.trusted);
    let mut hosts = hosts.filter(|host| {
        name.is_none_or(|name| host.name == name || host.id.to_string().starts_with(name))
    });
    let host = hosts.next().ok_or_else(|| {
        ApiError::new(Problem::UNKNOWN_NAME, "no matching cloud peer").hint("rhizome peer list")
    })?;
    if hosts.next().is_some() {
        return Err(ApiError::new(Problem::USAGE, "several cloud peers match").hint(if_several));
    }
    let deadline = Instant::now() + CONNECT_TIMEOUT;
    identity.connections().link(host.id, deadline.into()).await.map_err(|reason| {
        let message = format!("cloud peer {} is {reason}", host.name);
        ApiError::new(Problem::PEER_UNREACHABLE, message).hint("rhizome status")
    })
}

/// Answers one command on the host.
pub(crate) async fn serve(node: Node, stream: PeerStream) {
    let PeerStream { identity, device, mut sender, mut receiver } = stream;
    let Ok(Ok(Some(frame))) = timeout(RESPONSE_TIMEOUT, receiver.receive()).await else { return };
    // Causes can name the host's files.
    let result = perform(&node, &identity, device, &frame).await;
    let result = result.map_err(|error| ApiError { causes: Vec::new(), ..error });
    if sender.send(json!(result).to_string().as_bytes()).await.is_ok() {
        // The device reports a lost response.
        let _ = sender.finish().await;
    }
}

async fn perform(
    node: &Node,
    identity: &Identity,
    device: DeviceId,
    frame: &[u8],
) -> Result<Value, ApiError> {
    rhizome_host::sponsoring::authorize(node, identity, device).await?;
    let (facts, tenant) = (Facts::of(identity).await?, &identity.id());
    let command = serde_json::from_slice(frame)
        .map_err(|_| ApiError::new(Problem::PEER_VERSION, "the host does not know this command"))?;
    if !matches!(command, Command::ListTokens(_) | Command::ListMirrors(_)) {
        rhizome_host::signup::require_invited(node, &identity.home, "gateway tokens or mirrors")?;
    }
    let actor = &Actor::Tenant(tenant.to_string());
    Ok(match command {
        Command::CreateToken(request) => {
            json!(tokens::create(node, tenant, &facts, device, &request)?)
        }
        Command::ListTokens(_) => json!(tokens::list(node, tenant, &facts)?),
        Command::RevokeToken(request) => json!(tokens::revoke(node, tenant, &request.token)?),
        Command::InviteMirror(request) => json!(manage::invite(node, actor, &request)?),
        Command::ListMirrors(request) => json!(overview::list(node, actor, &request)?),
        Command::RemoveMirror(request) => json!(manage::remove(node, actor, &request)?),
        Command::SetCache(request) => json!(manage::set_cache(node, actor, &request)?),
    })
}

//! The one client for requests to other servers, whose URLs come from untrusted documents.
//!
//! It uses only HTTPS on port 443 without a proxy, and connects only to addresses that its resolver
//! has checked. Requests for this host's own accounts never leave the process.

use super::slots::Slots;
use super::{Account, SigningKey, directory, keys, routes};
use axum::body::{Body, to_bytes};
use axum::http::{HeaderMap, Request, Response};
use hyper::service::Service;
use hyper_util::service::TowerToHyperService;
use ipnet::IpNet;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use rhizome_activity::signature::{self, Scheme};
use rhizome_activity::{network, render, time};
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock;
use rhizome_net::http::{read_body, root_cause};
use rhizome_node::{Node, PodError, PodSettings};
use std::error::Error;
use std::net::IpAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use url::{Position, Url};

const TIMEOUT: Duration = Duration::from_secs(10);
const BODY_BYTES_MAX: usize = 1 << 20;
const REDIRECTS_MAX: usize = 3;

/// Requests that a user or an inbox waits for. Delivery has its own permits.
const LOOKUPS_MAX: usize = 32;

pub(super) type Reply = Response<Vec<u8>>;

pub(super) struct Outbound {
    http: OnceLock<reqwest::Result<reqwest::Client>>,
    lookups: Slots,
}

/// Signs requests as one actor.
#[derive(Clone)]
pub(super) struct Client {
    node: Node,
    key: Arc<SigningKey>,
    key_id: String,
    has_permit: bool,
    /// The requests that this client and its clones may still send.
    budget: Option<Arc<AtomicUsize>>,
}

#[derive(Clone, Debug)]
pub(super) enum Failure {
    /// The object is absent, invalid or off limits.
    Permanent(String),
    Transient(String),
}

/// Resolves names to public addresses, and to those in these networks.
struct Resolver(Arc<[IpNet]>);

#[derive(Debug, thiserror::Error)]
#[error("the server has no public address")]
struct NotPublic;

impl Default for Outbound {
    fn default() -> Self {
        Self { http: OnceLock::new(), lookups: Slots::new(LOOKUPS_MAX) }
    }
}

/// Checks `social_networks`.
///
/// # Errors
///
/// Fails if an entry is not a CIDR range.
pub fn check_settings(settings: &PodSettings) -> Result<(), PodError> {
    let invalid = settings.social_networks.iter().find(|text| text.parse::<IpNet>().is_err());
    invalid.map_or(Ok(()), |text| {
        let reason = format!("expected a range like 10.0.0.0/24, got `{text}`");
        Err(PodError::Setting { name: "social_networks", reason })
    })
}

impl Client {
    pub(super) fn of(account: &Account) -> Result<Self, ApiError> {
        let (key, key_id) = (account.signing_key()?, render::key_id(&account.address.actor()));
        Ok(Self { node: account.node.clone(), key, key_id, has_permit: false, budget: None })
    }

    /// Signs as the instance actor instead.
    pub(super) fn anonymous(self, origin: &str) -> Result<Self, ApiError> {
        let key_id = render::key_id(&render::instance_id(origin));
        Ok(Self { key: keys::instance(&self.node)?, key_id, ..self })
    }

    /// For a caller that holds a permit for deliveries or refreshes.
    pub(super) fn with_permit(self) -> Self {
        Self { has_permit: true, ..self }
    }

    /// Fails every request after the first `requests`. Each redirect and repetition counts.
    pub(super) fn with_budget(self, requests: usize) -> Self {
        Self { budget: Some(Arc::new(AtomicUsize::new(requests))), ..self }
    }

    /// A successful response, and its URL after redirects.
    pub(super) async fn get(&self, url: &str, accept: &str) -> Result<(Url, Reply), Failure> {
        let (url, reply) = self.request(url, accept).await?;
        if reply.status() == 200 { Ok((url, reply)) } else { Err(Failure::refused(&reply)) }
    }

    /// Like [`Client::get`], but also returns a response that refuses the request permanently.
    pub(super) async fn request(&self, url: &str, accept: &str) -> Result<(Url, Reply), Failure> {
        let mut url = Url::parse(url).map_err(Failure::permanent)?;
        for _ in 0..=REDIRECTS_MAX {
            url.set_fragment(None);
            let reply = self.knock(&url, accept, None).await?;
            let reason = format!("the server responded with {}", reply.status());
            match reply.status().as_u16() {
                200 if reply.body().len() > BODY_BYTES_MAX => {
                    return Err(Failure::permanent("the response is too large"));
                }
                301..=303 | 307 | 308 => {
                    url = url
                        .join(header(reply.headers(), "location"))
                        .map_err(Failure::permanent)?;
                }
                408 | 429 | 500.. => return Err(Failure::Transient(reason)),
                _ => return Ok((url, reply)),
            }
        }
        Err(Failure::permanent("too many redirects"))
    }

    /// Returns the status, and `Retry-After` in milliseconds.
    pub(super) async fn post(&self, inbox: &str, activity: &str) -> Result<(u16, u64), Failure> {
        let url = Url::parse(inbox).map_err(Failure::permanent)?;
        let reply = self.knock(&url, render::MEDIA_TYPE, Some(activity.as_bytes())).await?;
        let after = header(reply.headers(), "retry-after");
        let until = time::parse_http(after).unwrap_or(0).saturating_sub(clock::now_ms());
        let wait_ms = after.parse::<u64>().map_or(until, |seconds| seconds.saturating_mul(1_000));
        Ok((reply.status().as_u16(), wait_ms))
    }

    /// Tries cavage first: some servers acknowledge RFC 9421 and then discard the activity.
    async fn knock(&self, url: &Url, accept: &str, body: Option<&[u8]>) -> Result<Reply, Failure> {
        let reply = self.send(url, self.sign(Scheme::Cavage, url, accept, body)?).await?;
        if reply.status().as_u16() != 401 {
            return Ok(reply);
        }
        let second = self.send(url, self.sign(Scheme::Rfc9421, url, accept, body)?).await?;
        // A server that does not know the scheme must not turn a retry into a refusal.
        Ok(if second.status().is_client_error() { reply } else { second })
    }

    fn sign(
        &self,
        scheme: Scheme,
        url: &Url,
        accept: &str,
        body: Option<&[u8]>,
    ) -> Result<Request<Vec<u8>>, Failure> {
        let (origin, method) = (url.origin().ascii_serialization(), body.map_or("GET", |_| "POST"));
        let target = &url[Position::BeforePath..Position::AfterQuery];
        let fields = [("accept", accept)].into_iter().chain(body.map(|_| ("content-type", accept)));
        let headers = fields.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        let mut signed = signature::Request { method, origin: &origin, target, headers, body };
        signed.sign(scheme, &self.key_id, clock::now_ms(), &|base| self.key.sign(base));
        let request = Request::builder().method(method).uri(target);
        let request =
            signed.headers.into_iter().fold(request, |it, (name, value)| it.header(name, value));
        request.body(body.unwrap_or_default().to_vec()).map_err(Failure::permanent)
    }

    async fn send(&self, url: &Url, request: Request<Vec<u8>>) -> Result<Reply, Failure> {
        let spend = |left: &AtomicUsize| {
            left.try_update(Ordering::Relaxed, Ordering::Relaxed, |it| it.checked_sub(1))
        };
        if self.budget.as_deref().is_some_and(|left| spend(left).is_err()) {
            return Err(Failure::Transient("the limit of requests is reached".to_owned()));
        }
        let (node, host) = (&self.node, url.host_str().unwrap_or_default());
        if directory::domain_of(node, host).is_some() || directory::recent(node)?.serves(node, host)
        {
            let router: axum::Router = routes::local_router().with_state(node.clone());
            let pending = TowerToHyperService::new(router).call(request.map(Body::from));
            let Ok(response) = pending.await;
            let (parts, body) = response.into_parts();
            let body = to_bytes(body, BODY_BYTES_MAX).await.map_err(Failure::permanent)?;
            return Ok(Response::from_parts(parts, body.to_vec()));
        }
        if directory::is_blocked(node, url.as_str())? {
            return Err(Failure::permanent("the host's operator blocks this domain"));
        }
        if !network::is_requestable(url) {
            return Err(Failure::permanent("only HTTPS to a DNS name on port 443 is allowed"));
        }
        let sent = tokio::time::timeout(TIMEOUT, self.transmit(url, request)).await;
        sent.unwrap_or_else(|_| Err(Failure::Transient("the request timed out".to_owned())))
    }

    async fn transmit(&self, url: &Url, request: Request<Vec<u8>>) -> Result<Reply, Failure> {
        let outbound = self.node.state::<Outbound>();
        let _permits =
            if self.has_permit { None } else { Some(outbound.lookups.acquire(url.as_str()).await) };
        let http = outbound.http.get_or_init(|| build(self.node.settings()));
        let (http, (parts, body)) = (http.as_ref().map_err(classify)?, request.into_parts());
        let (request, is_get) = (http.request(parts.method, url.clone()), body.is_empty());
        let request = if is_get { request } else { request.body(body) };
        let response = request.headers(parts.headers).send().await.map_err(|it| classify(&it))?;
        let mut reply = Reply::default();
        *reply.status_mut() = response.status();
        reply.headers_mut().clone_from(response.headers());
        if is_get {
            *reply.body_mut() =
                read_body(response, BODY_BYTES_MAX).await.map_err(|it| classify(&it))?;
        }
        Ok(reply)
    }
}

/// A header's first value; empty if it is absent or not text.
pub(super) fn header<'a>(headers: &'a HeaderMap, name: &str) -> &'a str {
    headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

fn build(settings: &PodSettings) -> reqwest::Result<reqwest::Client> {
    let networks = settings.social_networks.iter().filter_map(|text| text.parse::<IpNet>().ok());
    rhizome_net::http::client()
        .no_proxy()
        .https_only(true)
        .http1_only()
        // An idle connection to each follower's server would exhaust the file descriptors.
        .pool_max_idle_per_host(0)
        .dns_resolver(Resolver(networks.collect()))
        .user_agent(concat!("Rhizome/", env!("CARGO_PKG_VERSION")))
        .build()
}

fn classify(error: &reqwest::Error) -> Failure {
    let cause = root_cause(error);
    if cause.is::<NotPublic>() {
        Failure::permanent(cause)
    } else {
        Failure::Transient(cause.to_string())
    }
}

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(resolve(name, Arc::clone(&self.0)))
    }
}

async fn resolve(
    name: Name,
    networks: Arc<[IpNet]>,
) -> Result<Addrs, Box<dyn Error + Send + Sync>> {
    let mut addresses = rhizome_net::dns::lookup(name.as_str(), 443).await?;
    let is_allowed =
        |ip: IpAddr| network::is_public(ip) || networks.iter().any(|it| it.contains(&ip));
    addresses.retain(|address| is_allowed(address.ip()));
    if addresses.is_empty() {
        return Err(NotPublic.into());
    }
    Ok(Box::new(addresses.into_iter()))
}

impl Failure {
    pub(super) fn permanent(reason: impl std::fmt::Display) -> Self {
        Self::Permanent(reason.to_string())
    }

    pub(super) fn refused(reply: &Reply) -> Self {
        Self::Permanent(format!("the server responded with {}", reply.status()))
    }

    pub(super) fn explain(&self, subject: &str) -> ApiError {
        let (Self::Permanent(reason) | Self::Transient(reason)) = self;
        ApiError::new(Problem::PEER_UNREACHABLE, format!("cannot look up {subject}: {reason}"))
    }
}

impl From<ApiError> for Failure {
    fn from(error: ApiError) -> Self {
        Self::Transient(error.message)
    }
}

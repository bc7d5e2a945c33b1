//! One ACME certificate per name: stored as a record, and cached for TLS handshakes.

mod acme;
mod allowance;
pub(crate) mod record;
mod sites;
mod transport;

pub use sites::{
    SiteOwner, allows_on_demand, covers, set_site_owner, site_problem, want_site_certificate,
};

use crate::{reconcile, records};
use record::{Certificate, Challenge, Issued, LEASE_MS};
use rhizome_api::domain::{DomainCertificate, parse_name};
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock;
use rhizome_node::Node;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

/// The purpose of a domain's own certificate.
pub const FOR_DOMAIN: &str = "domain";

pub(crate) const PREFIX: &str = "certificates/";

/// An order ends well before its lease.
const ORDER_TIMEOUT: Duration = Duration::from_millis(LEASE_MS * 3 / 4);

/// An error's text can quote a response from another server.
const ERROR_CHARS_MAX: usize = 500;

#[derive(Default)]
pub(crate) struct Certificates {
    cache: Mutex<BTreeMap<String, Cached>>,
    /// Held while the ACME account is read or created.
    registering: tokio::sync::Mutex<()>,
    site_owner: OnceLock<SiteOwner>,
}

struct Cached {
    record: Arc<Certificate>,
    key: Option<Arc<CertifiedKey>>,
}

/// Registers a name, for which a host with ACME then obtains and renews a certificate. Idempotent.
///
/// # Errors
///
/// Fails if the name is invalid or its record cannot be written.
pub fn want_certificate(node: &Node, name: &str, purpose: &str) -> Result<(), ApiError> {
    let new = || Certificate { purpose: purpose.to_owned(), ..Certificate::default() };
    let create = |old: Option<Certificate>| Ok(old.map_or_else(|| (new(), true), |it| (it, false)));
    if node.options().host && records::update(node, &record_key(name)?, create)? {
        reconcile::wake(node);
    }
    Ok(())
}

/// Deletes a name's certificate, unless the name is a domain. Idempotent.
///
/// # Errors
///
/// Fails if the name is invalid or its record cannot be deleted.
pub fn drop_certificate(node: &Node, name: &str) -> Result<(), ApiError> {
    let name = parse_name(name)?;
    if !node.has_domain(&name) {
        records::delete(node, &record_key(&name)?)?;
        cache(node).remove(&name);
    }
    Ok(())
}

/// The state of every name that needs a certificate. Empty without ACME.
///
/// # Errors
///
/// Fails if the records cannot be listed.
pub fn certificates(node: &Node) -> Result<Vec<DomainCertificate>, ApiError> {
    let needed = refresh(node)?.into_iter().filter(|(_, record)| !record.unused);
    Ok(needed.map(|(name, record)| describe(node, &name, &record)).collect())
}

/// The certificate for a TLS server name. Does no IO.
#[must_use]
pub fn resolve(node: &Node, name: &str) -> Option<Arc<CertifiedKey>> {
    let cache = cache(node);
    let Cached { record, key } = cache.get(name)?;
    // An expired leftover must not hide a wildcard in `tls_cert`.
    let is_expired = |issued: &Issued| issued.expires_ms <= clock::now_ms();
    key.clone().filter(|_| !(record.unused && record.issued.as_ref().is_some_and(is_expired)))
}

/// The response to a pending HTTP-01 challenge, whichever node started the order.
#[must_use]
pub fn challenge_response(node: &Node, name: &str, token: &str) -> Option<String> {
    try_challenge_response(node, name, token).ok()?
}

/// Like [`challenge_response`].
///
/// # Errors
///
/// Fails if the storage is unavailable.
pub fn try_challenge_response(
    node: &Node,
    name: &str,
    token: &str,
) -> Result<Option<String>, ApiError> {
    let Ok(key) = record_key(name) else { return Ok(None) };
    let challenge = records::read::<Certificate>(node, &key)?.and_then(|record| record.challenge);
    Ok(challenge.filter(|challenge| challenge.token == token).map(|it| it.response))
}

/// Ends a name's backoff. Refuses a name with another use: a domain serves the phone app, which
/// must not share an origin.
pub(crate) fn prepare_for_domain(node: &Node, name: &str) -> Result<(), ApiError> {
    match records::read::<Certificate>(node, &record_key(name)?)? {
        None => Ok(()),
        Some(Certificate { purpose, .. }) if purpose != FOR_DOMAIN => {
            let message = format!("cannot add {name}: this host already uses the name ({purpose})");
            let hint = format!("to retry its certificate: rhizome admin domain retry {name}");
            Err(ApiError::new(Problem::EXISTS, message).hint(hint))
        }
        Some(_) => retry(node, name).map(drop),
    }
}

/// Updates the cache and returns it. A record is not read again before a step is due.
pub(crate) fn refresh(node: &Node) -> Result<BTreeMap<String, Arc<Certificate>>, ApiError> {
    let Some(directory) = &node.settings().acme_directory else { return Ok(BTreeMap::new()) };
    let keys = records::list(node, PREFIX)?;
    let names: Vec<_> = keys.iter().filter_map(|key| key.strip_prefix(PREFIX)).collect();
    cache(node).retain(|name, _| names.binary_search(&name.as_str()).is_ok());
    for name in names {
        let cached = cache(node).get(name).map(|cached| Arc::clone(&cached.record));
        let now_ms = clock::now_ms();
        let is_settled = |it: &Certificate| {
            it.renew_ms(directory) > now_ms && !it.is_check_due(directory, now_ms)
        };
        if cached.as_deref().is_some_and(is_settled) {
            continue;
        }
        // One unreadable record neither stops the others nor takes its name offline.
        let record = records::read(node, &format!("{PREFIX}{name}")).unwrap_or_else(|error| {
            let last_error = Some(error.message);
            Some(Certificate { last_error, ..cached.as_deref().cloned().unwrap_or_default() })
        });
        record.into_iter().for_each(|record| remember(node, name, record));
    }
    Ok(cache(node).iter().map(|(name, it)| (name.clone(), Arc::clone(&it.record))).collect())
}

/// Obtains or renews a certificate, unless another node was faster.
pub(crate) async fn order(node: &Node, name: &str) -> Result<(), ApiError> {
    let Some(directory) = &node.settings().acme_directory else { return Ok(()) };
    let (before, now_ms) = (stored(node, name)?, clock::now_ms());
    if before.due_ms(directory, now_ms) > now_ms || !sites::admit(node, name, &before)? {
        return Ok(());
    }
    let Some(lease) = change(node, name, |record| record.begin(directory, clock::now_ms()))? else {
        return Ok(());
    };
    let publish = |challenge: &Challenge| {
        change(node, name, |record| {
            if record.lease_ms == lease {
                record.challenge = Some(challenge.clone());
            }
        })
    };
    let replaces = before.issued.as_ref().filter(|_| before.is_renewal(directory, now_ms));
    let retry_after = transport::RetryAfter::default();
    let issued = acme::issue(node, directory, name, replaces, &retry_after, publish);
    let issued = tokio::time::timeout(ORDER_TIMEOUT, issued);
    let outcome = issued.await.unwrap_or_else(|_| Err("the ACME order timed out".into()));
    let outcome = outcome.map_err(|error| {
        let error = ApiError::from_error(Problem::PRECONDITION, &*error);
        let text = [vec![error.message], error.causes].concat().join(": ");
        text.chars().take(ERROR_CHARS_MAX).collect::<String>()
    });
    change(node, name, |record| {
        record.hold(lease, retry_after.until_ms(), clock::now_ms());
        record.finish(lease, outcome.clone(), clock::now_ms());
    })?;
    outcome.map(drop).map_err(|why| ApiError::new(Problem::PRECONDITION, why))
}

/// Moves a certificate's renewal into the window that its CA suggests.
pub(crate) async fn check_renewal(node: &Node, name: &str) -> Result<(), ApiError> {
    let Some(issued) = stored(node, name)?.issued else { return Ok(()) };
    let (advice, random) = (acme::advice(node, &issued).await, u64::from_be_bytes(clock::random()));
    change(node, name, |record| {
        if record.issued.as_ref().is_some_and(|current| current.chain == issued.chain) {
            record.advise(&advice, random, clock::now_ms());
        }
    })
}

/// For the operator: ends every wait of a name's order.
pub(crate) fn retry(node: &Node, name: &str) -> Result<DomainCertificate, ApiError> {
    let name = &parse_name(name)?;
    if stored(node, name)?.last_error.is_some() {
        sites::exempt(node, name)?;
    }
    let state = change(node, name, |record| {
        (record.retry_ms, record.hold_ms, record.last_error) = (0, 0, None);
        describe(node, name, record)
    })?;
    reconcile::wake(node);
    Ok(state)
}

fn describe(node: &Node, name: &str, record: &Certificate) -> DomainCertificate {
    let directory = node.settings().acme_directory.as_ref();
    let due_ms = directory.map(|directory| record.due_ms(directory, clock::now_ms()));
    DomainCertificate {
        name: name.to_owned(),
        purpose: record.purpose.clone(),
        expires_ms: record.issued.as_ref().map(|issued| issued.expires_ms),
        next_attempt_ms: due_ms.filter(|due_ms| *due_ms > 0),
        last_error: record.last_error.clone(),
    }
}

fn stored(node: &Node, name: &str) -> Result<Certificate, ApiError> {
    records::read(node, &record_key(name)?)?.ok_or_else(|| {
        let message = format!("this host manages no certificate for {name}");
        ApiError::new(Problem::UNKNOWN_NAME, message).hint("rhizome admin domain list")
    })
}

/// Changes an existing record, so that a late order cannot bring back a removed name.
fn change<R>(node: &Node, name: &str, edit: impl Fn(&mut Certificate) -> R) -> Result<R, ApiError> {
    let (record, result) =
        records::update(node, &record_key(name)?, |old: Option<Certificate>| {
            let removed = || ApiError::new(Problem::UNKNOWN_NAME, format!("{name} was removed"));
            let mut record = old.ok_or_else(removed)?;
            let result = edit(&mut record);
            Ok((record.clone(), (record, result)))
        })?;
    remember(node, name, record);
    Ok(result)
}

fn remember(node: &Node, name: &str, record: Certificate) {
    let key = record.issued.as_ref().and_then(certified_key);
    let mut cache = cache(node);
    // A read that raced with the first order must not withdraw its certificate.
    let key = key.or_else(|| cache.get(name)?.key.clone());
    cache.insert(name.to_owned(), Cached { record: Arc::new(record), key });
}

fn certified_key(issued: &Issued) -> Option<Arc<CertifiedKey>> {
    let chain = CertificateDer::pem_slice_iter(issued.chain.as_bytes()).collect::<Result<_, _>>();
    let key = PrivateKeyDer::from_pem_slice(issued.key.as_bytes()).ok()?;
    CertifiedKey::from_der(chain.ok()?, key, &rhizome_net::crypto_provider()).ok().map(Arc::new)
}

fn record_key(name: &str) -> Result<String, ApiError> {
    Ok(format!("{PREFIX}{}", parse_name(name)?))
}

fn cache(node: &Node) -> MutexGuard<'_, BTreeMap<String, Cached>> {
    node.state::<Certificates>().cache.lock().unwrap_or_else(PoisonError::into_inner)
}

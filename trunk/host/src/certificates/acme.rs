//! Obtains one certificate from an ACME server with the HTTP-01 challenge (RFC 8555).

use super::record::{Challenge, Issued};
use crate::records;
use instant_acme::{
    Account, AuthorizationStatus, ChallengeType, Identifier, NewAccount, NewOrder, Order,
    OrderStatus, RetryPolicy,
};
use rhizome_api::ApiError;
use rhizome_node::Node;
use serde::{Deserialize, Serialize};

const ACCOUNT_KEY: &str = "acme-account";
const NO_ACCOUNT: &str = "urn:ietf:params:acme:error:accountDoesNotExist";

type Error = Box<dyn std::error::Error + Send + Sync>;

#[derive(Clone, Deserialize, Serialize)]
struct StoredAccount {
    directory: String,
    contact: Option<String>,
    credentials: serde_json::Value,
}

/// Runs an order to its end. `publish` makes the challenge available on every node.
pub(super) async fn issue(
    node: &Node,
    directory: &str,
    name: &str,
    publish: impl Fn(&Challenge) -> Result<(), ApiError>,
) -> Result<Issued, Error> {
    let mut order = new_order(node, directory, name).await?;
    let mut authorizations = order.authorizations();
    while let Some(authorization) = authorizations.next().await {
        let mut authorization = authorization?;
        if authorization.status == AuthorizationStatus::Valid {
            continue;
        }
        let challenge = authorization.challenge(ChallengeType::Http01);
        let mut challenge = challenge.ok_or("the CA offers no HTTP-01 challenge")?;
        let response = challenge.key_authorization().as_str().to_owned();
        publish(&Challenge { token: challenge.token.clone(), response })?;
        challenge.set_ready().await?;
    }
    let retries = RetryPolicy::new().timeout(super::ORDER_TIMEOUT);
    if order.poll_ready(&retries).await? != OrderStatus::Ready {
        let cause = rejection(&mut order).await;
        return Err(cause.unwrap_or_else(|| "the CA rejected the order".to_owned()).into());
    }
    let key = order.finalize().await?;
    let chain = order.poll_certificate(&retries).await?;
    let (start_ms, expires_ms) = validity(&chain).ok_or("the CA sent an invalid certificate")?;
    let renew_ms = expires_ms - expires_ms.saturating_sub(start_ms) / 3;
    let issued = Issued { directory: directory.to_owned(), chain, key, renew_ms, expires_ms };
    super::certified_key(&issued).ok_or("the CA sent a certificate for another key")?;
    Ok(issued)
}

async fn new_order(node: &Node, directory: &str, name: &str) -> Result<Order, Error> {
    let identifiers = [Identifier::Dns(name.to_owned())];
    let request = NewOrder::new(&identifiers);
    let order = account(node, directory).await?.new_order(&request).await;
    if let Err(instant_acme::Error::Api(problem)) = &order
        && problem.r#type.as_deref() == Some(NO_ACCOUNT)
    {
        records::delete(node, ACCOUNT_KEY)?;
        return Ok(account(node, directory).await?.new_order(&request).await?);
    }
    Ok(order?)
}

/// The stored account, or a new one. If two nodes both register, either account works.
async fn account(node: &Node, directory: &str) -> Result<Account, Error> {
    let _alone = node.state::<super::Certificates>().registering.lock().await;
    let settings = node.settings();
    let builder =
        settings.acme_root.as_ref().map_or_else(Account::builder, Account::builder_with_root)?;
    let contact = settings.acme_email.as_ref().map(|email| format!("mailto:{email}"));
    let stored = records::read::<StoredAccount>(node, ACCOUNT_KEY)?;
    if let Some(stored) = stored.filter(|it| it.directory == directory && it.contact == contact) {
        let credentials = serde_json::from_str(&stored.credentials.to_string())?;
        return Ok(builder.from_credentials(credentials).await?);
    }
    let contacts = Vec::from_iter(contact.as_deref());
    let new = NewAccount {
        contact: &contacts,
        terms_of_service_agreed: true,
        only_return_existing: false,
    };
    let (account, credentials) = builder.create(&new, directory.to_owned(), None).await?;
    let credentials = serde_json::to_value(credentials)?;
    let stored = StoredAccount { directory: directory.to_owned(), contact, credentials };
    records::update(node, ACCOUNT_KEY, |_| Ok((stored.clone(), ())))?;
    Ok(account)
}

/// The cause of a failed validation is on the challenge, not on the order.
async fn rejection(order: &mut Order) -> Option<String> {
    let mut authorizations = order.authorizations();
    let mut authorization = authorizations.next().await?.ok()?;
    let challenges = &authorization.refresh().await.ok()?.challenges;
    challenges.iter().find_map(|challenge| Some(challenge.error.as_ref()?.to_string()))
}

/// The start and end of the first certificate's validity, in Unix milliseconds.
fn validity(chain: &str) -> Option<(u64, u64)> {
    let (_, pem) = x509_parser::pem::parse_x509_pem(chain.as_bytes()).ok()?;
    let validity = pem.parse_x509().ok()?.validity().clone();
    let ms = |seconds| u64::try_from(seconds).ok()?.checked_mul(1000);
    ms(validity.not_before.timestamp()).zip(ms(validity.not_after.timestamp()))
}

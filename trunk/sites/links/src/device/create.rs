//! `link.create`.

use super::activity::Activity;
use super::client::Client;
use super::manage::withdraw;
use super::proposal::{Proposal, unsaved};
use super::record::{Approval, Record, VERSION};
use super::removals::Removals;
use crate::cipher::{HeadKey, Key};
use crate::protocol::{Created, LIFETIME_S_MAX, LinkId, Request};
use rhizome_api::import::Item as Omitted;
use rhizome_api::link::{Link, LinkCreateRequest, LinkCreated, LinkEvent, LinkState};
use rhizome_api::{ApiError, Problem, Secret};
use rhizome_handlers::outgoing::{self, Catalog, Include, Withheld};
use rhizome_home::blocking::on_pool;
use rhizome_home::clock;
use rhizome_node::Caller;
use rhizome_service::PodContext;
use std::collections::BTreeSet;
use tokio::sync::mpsc::Sender;

const DEFAULT_LIFETIME_S: u64 = 30 * 24 * 60 * 60;

/// By default, a link can be downloaded this often, or up to [`TRAFFIC_BYTES_MIN`].
const DEFAULT_DOWNLOADS: u64 = 20;
const TRAFFIC_BYTES_MIN: u64 = 10 << 30;

const PATHS_MAX: usize = 100;

/// Repeating the request cannot succeed after these, so the upload is not kept.
const FINAL: [Problem; 4] = [Problem::QUOTA, Problem::DISK, Problem::TOO_LARGE, Problem::INVALID];

/// What a new link has besides its source.
pub(super) struct Terms {
    pub(super) password: Option<Secret>,
    pub(super) snapshot: bool,
    pub(super) lifetime_s: u64,
    /// Replaces the lifetime.
    pub(super) expires_ms: Option<u64>,
    pub(super) traffic_bytes_max: u64,
}

pub(crate) async fn create(
    caller: &Caller,
    request: LinkCreateRequest,
    events: Sender<LinkEvent>,
) -> Result<LinkCreated, ApiError> {
    check(&request)?;
    let (node, identity, replica) = (caller.node(), caller.person()?, caller.identity()?);
    let client = Client::choose(node, &identity, request.peer.as_deref()).await?;
    node.save_files(replica.id()).await;
    let space = replica.is_space().then(|| replica.id().to_string());
    let unsaved = unsaved(&client, space.as_deref(), &request.source).await;
    let (context, mut catalog) = (PodContext(caller.clone()), Catalog::with_previews());
    let mut include = request.include.clone();
    include.extend(request.originals.then_some(Include::Locations));
    let approved = outgoing::approve(&context, &request.source, &include, &mut catalog).await?;
    let mut proposal =
        Box::pin(Proposal::new(&client, (space, request.follow), approved, &mut catalog)).await?;
    proposal.unsaved = unsaved;
    proposal.follow &= !request.snapshot;
    proposal.require_files()?;
    proposal.check_digest(request.digest.as_deref()).await?;
    let planned = summary(&proposal, Vec::new());
    if request.dry_run {
        return Ok(planned);
    }
    proposal.anchor(&mut catalog).await?;
    drop(catalog);
    let terms = Terms {
        password: request.password,
        snapshot: request.snapshot,
        lifetime_s: request.expires_in_s.unwrap_or(DEFAULT_LIFETIME_S),
        expires_ms: None,
        traffic_bytes_max: request.traffic_bytes_max.unwrap_or(default_traffic(planned.bytes)),
    };
    let (link, omitted) = Box::pin(establish(&client, &proposal, terms, &events)).await?;
    Ok(LinkCreated { link: Some(link), ..summary(&proposal, omitted) })
}

/// Publishes a proposal at a new address. Returns the link, and the files that it lacks.
pub(super) async fn establish(
    client: &Client,
    proposal: &Proposal,
    terms: Terms,
    events: &Sender<LinkEvent>,
) -> Result<(Link, Vec<Omitted>), ApiError> {
    let (activity, identity) = (client.node.state::<Activity>(), &*client.identity);
    let resumable = incomplete(client, proposal).await?;
    let (removals, tenant) = (Removals::of(identity).await?, identity.id().to_string());
    let mut secrets = resumable.into_iter().chain(std::iter::repeat_with(|| Key(clock::random())));
    let (secret, _creating) = secrets
        .find_map(|secret| Some((secret, activity.begin(&LinkId::of(&tenant, seed(secret)))?)))
        .expect("a random link is not being created");
    let mut record = register(client, proposal, terms, secret).await?;
    record.approval.removed_devices = removals.ids();
    let uploading = async {
        let (draft, _) = proposal.apply(client, &mut record).await?;
        record.save(identity).await?;
        let staged = draft.stage(client, &record, &proposal.holders.context, Some(events)).await?;
        refuse_exposed(client, &record).await?;
        Ok((staged.commit(client, &record).await?, staged))
    };
    let (status, staged) = match proposal.holders.while_open(Box::pin(uploading)).await {
        Err(error) if FINAL.iter().any(|problem| problem.id == error.id) => {
            record.mark_revoked(identity).await?;
            // Otherwise the upkeep deletes it later.
            let _ = withdraw(client, &mut record).await;
            return Err(error);
        }
        result => result?,
    };
    record.mark_published(identity, &staged.revision).await?;
    activity.published(&record.id, &staged.omitted);
    Ok((record.describe(Some(status), LinkState::Active, false), staged.omitted))
}

/// Fails if a device was removed during an upload.
pub(super) async fn refuse_exposed(client: &Client, record: &Record) -> Result<(), ApiError> {
    if !Removals::of(&client.identity).await?.expose(record) {
        return Ok(());
    }
    let error = ApiError::new(Problem::ABORTED, "a device that knows the link was just removed");
    Err(error.hint("run the command again"))
}

pub(super) fn default_traffic(bytes: u64) -> u64 {
    bytes.saturating_mul(DEFAULT_DOWNLOADS).max(TRAFFIC_BYTES_MIN)
}

/// Registers a link that its host has lost, under its old address.
pub(super) async fn register_again(client: &Client, record: &Record) -> Result<(), ApiError> {
    let create = Request::Create {
        seed: seed(record.secret),
        lifetime_s: 0,
        traffic_bytes_max: record.approval.traffic_bytes_max,
        expires_ms: Some(record.expires_ms),
    };
    client.call::<Created>(&create, &[]).await.map(drop)
}

fn check(request: &LinkCreateRequest) -> Result<(), ApiError> {
    let message = match request {
        _ if request.expires_in_s.is_some_and(|it| !(1..=LIFETIME_S_MAX).contains(&it)) => {
            "a link can last from one second to ten years"
        }
        LinkCreateRequest { password: Some(it), .. } if it.0.is_empty() => "the password is empty",
        LinkCreateRequest { traffic_bytes_max: Some(0), .. } => "the traffic cap is zero",
        LinkCreateRequest { snapshot: true, follow: true, .. } => "a snapshot cannot follow",
        _ => return Ok(()),
    };
    Err(ApiError::new(Problem::USAGE, message))
}

fn seed(secret: Key) -> Key {
    secret.derive(&[b"seed"])
}

/// The secrets of the links to this source whose first upload was interrupted.
async fn incomplete(client: &Client, proposal: &Proposal) -> Result<Vec<Key>, ApiError> {
    let mut statuses = client.list().await?;
    statuses.retain(|status| status.state == LinkState::Incomplete);
    let removals = Removals::of(&client.identity).await?;
    let mut records = Record::all(&client.identity)?;
    records.retain(|it| {
        let is_same = it.source == proposal.source && it.space == proposal.space;
        let is_unused = !it.revoked && !it.was_published() && !removals.expose(it);
        is_same && is_unused && statuses.iter().any(|status| status.id == it.id)
    });
    Ok(records.iter().map(|record| record.secret).collect())
}

/// Registers the link with the host. The record has no approval yet.
async fn register(
    client: &Client,
    proposal: &Proposal,
    Terms { password, snapshot, lifetime_s, expires_ms, traffic_bytes_max }: Terms,
    secret: Key,
) -> Result<Record, ApiError> {
    let address_key = Key(clock::random());
    let stretch = move || Ok(HeadKey::new(address_key, password.as_ref().map(|it| &*it.0)));
    let head_key = on_pool(stretch).await?;
    let create = Request::Create { seed: seed(secret), lifetime_s, traffic_bytes_max, expires_ms };
    let Created { origin, status } = client.call(&create, &[]).await?;
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b".-_:[]".contains(&byte);
    let authority = origin.strip_prefix("https://").or_else(|| origin.strip_prefix("http://"));
    if !authority.is_some_and(|it| it.len() < 300 && it.bytes().all(is_plain)) {
        return Err(ApiError::new(Problem::PEER_REFUSED, "the host sent an invalid web address"));
    }
    Ok(Record {
        version: VERSION,
        id: LinkId::of(&client.identity.id().to_string(), seed(secret)),
        host: client.id(),
        origin,
        secret,
        address_key,
        head_key,
        title: String::new(),
        source: proposal.source.clone(),
        directory: None,
        space: None,
        originals: false,
        snapshot,
        created_ms: status.created_ms,
        expires_ms: status.expires_ms,
        approval: Approval { traffic_bytes_max, ..Approval::default() },
        list: None,
        followed: None,
        question: None,
        published: None,
        revoked: false,
        deleted: false,
    })
}

fn summary(proposal: &Proposal, mut omitted: Vec<Omitted>) -> LinkCreated {
    let Proposal { outgoing, include, follow, .. } = proposal;
    let left_out = BTreeSet::from_iter(omitted.iter().map(|it| it.path.clone()));
    let items = Vec::from_iter(outgoing.items.iter().filter(|it| !left_out.contains(&it.path)));
    let reasons = outgoing.withheld.iter().map(|(_, why)| *why);
    omitted.extend_from_slice(&proposal.unsaved);
    LinkCreated {
        link: None,
        files: items.len() as u64,
        bytes: items.iter().map(|item| item.contents.bytes()).fold(0, u64::saturating_add),
        paths: items.iter().take(PATHS_MAX).map(|item| item.path.clone()).collect(),
        omitted,
        hidden: reasons.filter(|it| matches!(it, Withheld::Hidden | Withheld::Symlink)).count()
            as u64,
        list: outgoing.describe(include),
        follow: *follow,
    }
}

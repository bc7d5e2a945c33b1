//! `link.create`.

use super::activity::Activity;
use super::client::Client;
use super::contents::Reader;
use super::manage::withdraw;
use super::publish::Draft;
use super::record::{Record, VERSION};
use super::select::{self, Scans, Selection};
use super::upkeep::{notice, source_caller};
use crate::cipher::{HeadKey, Key};
use crate::protocol::{Created, LIFETIME_S_MAX, LinkId, Request};
use rhizome_api::import::Item as Omitted;
use rhizome_api::link::{LinkCreateRequest, LinkCreated, LinkEvent, LinkSource, LinkState};
use rhizome_api::safety::RiskKind;
use rhizome_api::{ApiError, Problem};
use rhizome_home::blocking::{block_in_place, on_pool};
use rhizome_home::clock;
use rhizome_node::Caller;
use rhizome_node::holdings::{Backup, FOLDER};
use std::collections::BTreeSet;
use tokio::sync::mpsc::Sender;

const DEFAULT_LIFETIME_S: u64 = 30 * 24 * 60 * 60;

/// By default, a link can be downloaded this often, or up to [`TRAFFIC_BYTES_MIN`].
const DEFAULT_DOWNLOADS: u64 = 20;
const TRAFFIC_BYTES_MIN: u64 = 10 << 30;

const PATHS_MAX: usize = 100;

const NOTHING_FOUND: &str = "found no file to share there; hidden files are never shared";

/// Repeating the request cannot succeed after these, so the upload is not kept.
const FINAL: [Problem; 4] = [Problem::QUOTA, Problem::DISK, Problem::TOO_LARGE, Problem::INVALID];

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
    let mut scans = Scans::default();
    let source = block_in_place(|| select::pin(&replica, &request.source, &mut scans))?;
    let reading = source_caller(node, &identity, space.as_deref(), &source).await?;
    let holder = reading.identity()?;
    let selection = block_in_place(|| Selection::of(&holder, &source, &mut scans))?;
    drop(scans);
    if selection.items.is_empty() {
        let causes = unsaved.iter().map(|it| format!("{}: {}", it.path, it.reason)).collect();
        let error = ApiError::new(Problem::FILE_NOT_FOUND, NOTHING_FOUND);
        return Err(ApiError { causes, ..error });
    }
    if request.dry_run {
        return Ok(summary(&selection, unsaved));
    }
    let request = LinkCreateRequest { source, ..request };
    let (activity, tenant) = (node.state::<Activity>(), identity.id().to_string());
    let id_of = |secret: Key| LinkId::of(&tenant, seed(secret));
    let resumable = incomplete(&client, &request, space.as_deref()).await?;
    let mut secrets = resumable.into_iter().chain(std::iter::repeat_with(|| Key(clock::random())));
    let (secret, _creating) = secrets
        .find_map(|secret| Some((secret, activity.begin(&id_of(secret))?)))
        .expect("a random link is not being created");
    let mut record = register(&client, &request, &selection, secret, space).await?;
    let uploading = async {
        record.save(&identity).await?;
        let draft = Draft::new(&record, &selection);
        draft.publish(&client, Reader::new(reading), Some(&events)).await
    };
    let published = match holder.handle.while_open(Box::pin(uploading)).await? {
        Err(error) if FINAL.iter().any(|problem| problem.id == error.id) => {
            record.mark_revoked(&identity).await?;
            // Otherwise the upkeep deletes it later.
            let _ = withdraw(&client, &mut record).await;
            return Err(error);
        }
        result => result?,
    };
    activity.omissions.set(&record.id, notice(&published.omitted));
    let link = record.describe(published.status, LinkState::Active);
    Ok(LinkCreated {
        link: Some(link),
        ..summary(&selection, [published.omitted, unsaved].concat())
    })
}

fn check(request: &LinkCreateRequest) -> Result<(), ApiError> {
    let message = match request {
        _ if request.expires_in_s.is_some_and(|it| !(1..=LIFETIME_S_MAX).contains(&it)) => {
            "a link can last from one second to ten years"
        }
        LinkCreateRequest { password: Some(it), .. } if it.0.is_empty() => "the password is empty",
        LinkCreateRequest { traffic_bytes_max: Some(0), .. } => "the traffic cap is zero",
        _ => return Ok(()),
    };
    Err(ApiError::new(Problem::USAGE, message))
}

fn seed(secret: Key) -> Key {
    secret.derive(&[b"seed"])
}

/// The selected files whose current contents are only in a synced directory.
async fn unsaved(client: &Client, space: Option<&str>, source: &LinkSource) -> Vec<Omitted> {
    let LinkSource::Path { folder, path } = source else { return Vec::new() };
    let holdings = client.node.holdings(&client.identity).await;
    let id = space.map_or_else(|| folder.clone(), |space| format!("{space}/{folder}"));
    let mut folders = holdings.iter().filter(|it| it.kind() == FOLDER);
    let Some(holding) = folders.find(|it| it.id() == id || it.name() == id) else {
        return Vec::new();
    };
    let omit = |path: &str, reason: &str| Omitted { path: path.into(), reason: reason.into() };
    if let (Backup::Missing(reason), []) = (holding.backup(), holding.risks()) {
        return vec![omit(holding.name(), reason)];
    }
    let is_selected = |unsaved: &&String| {
        let (selected, unsaved) = (format!("{path}/"), format!("{unsaved}/"));
        path.is_empty() || unsaved.starts_with(&selected) || selected.starts_with(&unsaved)
    };
    let risks = holding.risks().iter().filter(|risk| risk.kind == RiskKind::Unsaved);
    let paths = risks.flat_map(|risk| &risk.paths).filter(is_selected);
    paths.map(|path| omit(path, "its current contents are not synced yet")).collect()
}

/// The secrets of the links to this source whose first upload was interrupted.
async fn incomplete(
    client: &Client,
    request: &LinkCreateRequest,
    space: Option<&str>,
) -> Result<Vec<Key>, ApiError> {
    let mut statuses = client.list().await?;
    statuses.retain(|status| status.state == LinkState::Incomplete);
    let mut records = Record::all(&client.identity)?;
    records.retain(|it| {
        let is_same = it.source == request.source && it.space.as_deref() == space;
        is_same && !it.revoked && statuses.iter().any(|status| status.id == it.id)
    });
    Ok(records.iter().map(|record| record.secret).collect())
}

/// Registers the link with the host.
async fn register(
    client: &Client,
    request: &LinkCreateRequest,
    selection: &Selection,
    secret: Key,
    space: Option<String>,
) -> Result<Record, ApiError> {
    let (address_key, password) = (Key(clock::random()), request.password.clone());
    let stretch = move || Ok(HeadKey::new(address_key, password.as_ref().map(|it| &*it.0)));
    let head_key = on_pool(stretch).await?;
    let downloads = summary(selection, Vec::new()).bytes.saturating_mul(DEFAULT_DOWNLOADS);
    let create = Request::Create {
        seed: seed(secret),
        lifetime_s: request.expires_in_s.unwrap_or(DEFAULT_LIFETIME_S),
        traffic_bytes_max: request.traffic_bytes_max.unwrap_or(downloads.max(TRAFFIC_BYTES_MIN)),
    };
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
        title: selection.title.clone(),
        source: request.source.clone(),
        directory: selection.directories.first().cloned(),
        space,
        originals: request.originals,
        snapshot: request.snapshot,
        created_ms: status.created_ms,
        expires_ms: status.expires_ms,
        revoked: false,
        deleted: false,
    })
}

fn summary(selection: &Selection, omitted: Vec<Omitted>) -> LinkCreated {
    let left_out = BTreeSet::from_iter(omitted.iter().map(|it| &it.path));
    let items = Vec::from_iter(selection.items.iter().filter(|it| !left_out.contains(&it.path)));
    LinkCreated {
        link: None,
        files: items.len() as u64,
        bytes: items.iter().map(|item| item.contents.bytes()).fold(0, u64::saturating_add),
        paths: items.iter().take(PATHS_MAX).map(|item| item.path.clone()).collect(),
        omitted,
        hidden: selection.hidden,
    }
}

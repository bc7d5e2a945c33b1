//! The host's end of the stream.

use crate::document::hash;
use crate::protocol::{BATCH_ENTRIES_MAX, Outcome, PAGE_ENTRIES_MAX, Request, Response, Summary};
use crate::protocol::{Health, Upload, checksum, from_frame, to_frame};
use rhizome_activity::{Change, Edit, Item, Kind, State, edit, html};
use rhizome_activity::{conversations, delivery};
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock;
use rhizome_mastodon::{sessions, uploads};
use rhizome_node::{Identity, Node, PeerStream};
use rhizome_social::{Account, keep_cached, refused};

/// Serves one request.
pub(crate) async fn serve(node: Node, stream: PeerStream) {
    let PeerStream { identity, device, mut sender, mut receiver } = stream;
    let Ok(Some(frame)) = receiver.receive().await else { return };
    let response = async {
        rhizome_host::sponsoring::authorize(&node, &identity, device).await?;
        respond(&node, &identity, &device.to_string(), from_frame(&frame)?).await
    };
    let response = response.await.unwrap_or_else(|error| {
        tracing::debug!(?error, "refused a social request");
        Response::Refused { problem: error.id, message: error.message }
    });
    if sender.send(&to_frame(&response)).await.is_ok() {
        let _ = sender.finish().await;
    }
}

/// Signs out the apps that a removed device signed in.
pub(crate) async fn revoke_removed(node: &Node, tenant: &Identity) -> Result<(), ApiError> {
    let removed = tenant.handle.look(|replica, _| {
        let gone = replica.control().state().devices().filter(|(_, device)| !device.is_live());
        Vec::from_iter(gone.map(|(id, _)| id.to_string()))
    });
    let removed = removed.await?;
    if !removed.is_empty()
        && let Some(account) = Account::of_tenant(node, &tenant.id())?
    {
        sessions::revoke_devices(&account, |device| removed.iter().any(|it| it == device))?;
    }
    Ok(())
}

async fn respond(
    node: &Node,
    tenant: &Identity,
    device: &str,
    request: Request,
) -> Result<Response, ApiError> {
    let account = match &request {
        Request::Create(key) => Some(Account::create(node, tenant, key)?),
        _ => Account::of_tenant(node, &tenant.id())?,
    };
    let account = match (account, &request) {
        (Some(account), _) if !account.state()?.is_closed => account,
        (_, Request::Close) => return Ok(Response::Done),
        (_, Request::Locate) => {
            let address = Account::address_for(node, tenant)?;
            return Ok(Response::Located { address, account: None });
        }
        _ => return Err(ApiError::new(Problem::NOT_FOUND, "the tenant has no account")),
    };
    Ok(match request {
        Request::Locate | Request::Create(_) => Response::Located {
            address: account.address.clone(),
            account: Some(account.id.clone()),
        },
        Request::List(_) if account.state()?.moved_to.is_some() => {
            let message = "the account has moved to another host";
            return Err(ApiError::new(Problem::PRECONDITION, message));
        }
        Request::List(after) | Request::ListMoved(after) => {
            // Also repairs a revocation that failed when the control log changed.
            revoke_removed(node, tenant).await?;
            list(&account, after)?
        }
        Request::Get(kind, keys) => {
            let (state, keys) = (account.state()?, keys.iter().take(BATCH_ENTRIES_MAX));
            Response::Entries(keys.map(|key| stored(&state, kind, key)).collect())
        }
        Request::Put(kind, batch) => Response::Entries(put(&account, kind, batch).await?),
        Request::GetPicture(name) => {
            Response::Picture(uploads::read(&account, &name)?.map(Into::into))
        }
        Request::PutPicture(name, bytes) => {
            uploads::store(&account, &name, &bytes).map(|()| Response::Done)?
        }
        Request::Resolve(name) => resolve(&account, &name).await?,
        Request::Login => Response::Code(sessions::login_code(&account, device)?),
        Request::Logout => Response::Apps(sessions::revoke_devices(&account, |_| true)?),
        Request::Move(target) => move_to(&account, &target).await?,
        Request::CancelMove => account.commit(|state, _| {
            account.check_growth(state, 0).map(|()| (edit::cancel_move(state), Response::Done))
        })?,
        Request::Health => Response::Health(health(&*account.state()?)),
        Request::Close => account.close(true).map(|()| Response::Done)?,
    })
}

async fn move_to(account: &Account, target: &str) -> Result<Response, ApiError> {
    if account.state()?.moved_to.as_deref() != Some(target) {
        account.move_to(target).await?;
    }
    let deliveries = &account.state()?.deliveries;
    let (pending, failing) = (deliveries.pending(), deliveries.failing(clock::now_ms()));
    Ok(Response::Deliveries { pending, failing })
}

fn health(state: &State) -> Health {
    let (unsent_moves, due_moves) = delivery::unsent_moves(state, clock::now_ms());
    Health {
        outages: delivery::outages(state, clock::now_ms()),
        unkept: conversations::unkept(state).count(),
        moved_to: state.moved_to.clone(),
        unsent_moves,
        due_moves,
    }
}

fn list(account: &Account, after: u64) -> Result<Response, ApiError> {
    if after == 0 && account.suspended.is_none() {
        uploads::expire(account)?;
    }
    // A host that cannot write must still let the pod save what it has.
    if let Err(error) = keep_cached(account) {
        tracing::warn!(%error, "cannot store received fediverse messages");
    }
    let state = account.state()?;
    let all = state.entries.iter();
    let all = all.flat_map(|(kind, entries)| entries.iter().map(move |(key, it)| (*kind, key, it)));
    let checksum = checksum(all.clone().map(|(_, _, entry)| (entry.revision, entry.updated_ms)));
    let mut newer: Vec<_> = all.filter(|(_, _, entry)| entry.revision > after).collect();
    newer.sort_unstable_by_key(|(_, _, entry)| entry.revision);
    let entries = newer.into_iter().take(PAGE_ENTRIES_MAX).map(|(kind, key, entry)| Summary {
        kind,
        key: key.clone(),
        revision: entry.revision,
        updated_ms: entry.updated_ms,
        hash: entry.item.as_ref().map(hash),
        bytes: entry.item.as_ref().map_or(0, Item::bytes),
    });
    Ok(Response::Listed { account: account.id.clone(), checksum, entries: entries.collect() })
}

fn stored(state: &State, kind: Kind, key: &str) -> Outcome {
    let Some(entry) = state.entry(kind, key) else { return Outcome::Stale };
    Outcome::Stored { revision: entry.revision, item: entry.item.clone() }
}

async fn put(
    account: &Account,
    kind: Kind,
    mut batch: Vec<Upload>,
) -> Result<Vec<Outcome>, ApiError> {
    batch.truncate(BATCH_ENTRIES_MAX);
    let (mut edits, mut files) = (Vec::new(), Vec::new());
    for Upload { key, item, updated_ms, base, announce } in batch {
        let mut edit = Edit { kind, key, item, updated_ms, announce };
        let composed = compose(account, &mut edit, base == 0).await;
        edits.push((edit, base, composed));
    }
    let failures = account.commit(|state, now_ms| {
        let (mut changes, mut failures, mut bytes) = (Vec::new(), Vec::new(), 0);
        for (edit, base, composed) in &edits {
            let items = state.item(kind, &edit.key).into_iter().chain(&edit.item);
            files.extend(items.flat_map(uploads::files_of));
            if state.entry(kind, &edit.key).map_or(0, |entry| entry.revision) != *base {
                failures.push(Some(Outcome::Stale));
                continue;
            }
            let size = edit.item.as_ref().map_or(0, |item| bytes + item.bytes() as u64);
            let allowed = composed.clone().and_then(|()| account.check_growth(state, size));
            let planned = allowed.and_then(|()| plan(state, edit, now_ms));
            bytes = if planned.is_ok() { bytes.max(size) } else { bytes };
            let failure = planned.map(|planned| changes.extend(planned)).err();
            failures.push(failure.map(|error| Outcome::Refused(error.message)));
        }
        Ok((changes, failures))
    })?;
    uploads::release(account, files)?;
    let (state, both) = (account.state()?, edits.iter().zip(failures));
    let current = |edit: &Edit| stored(&state, kind, &edit.key);
    Ok(both.map(|((edit, ..), failure)| failure.unwrap_or_else(|| current(edit))).collect())
}

/// Resolves the mentions and the parent of a post that a device wrote.
async fn compose(account: &Account, edit: &mut Edit, is_new: bool) -> Result<(), ApiError> {
    let (Some(Item::Post(post)), true) = (&mut edit.item, edit.announce) else { return Ok(()) };
    if let Some(url) = post.in_reply_to.as_mut().filter(|_| is_new) {
        let (id, state) = (account.resolve_post(url).await?, account.state()?);
        let parent = id.and_then(|id| state.status_by_id(id)).map(|status| status.uri);
        let missing = ApiError::new(Problem::INVALID, format!("there is no post at {url}"));
        *url = parent.ok_or(missing)?;
    }
    account.compose(post).await
}

/// Like `edit::plan`, but a quiet upload may replace a post's tombstone, to undo a mass deletion.
fn plan(state: &State, edit: &Edit, now_ms: u64) -> Result<Vec<Change>, ApiError> {
    let is_deleted = state.entry(Kind::Post, &edit.key).is_some_and(|it| it.item.is_none());
    match edit.item.clone() {
        Some(Item::Post(mut post)) if is_deleted && !edit.announce => {
            post.html = html::from_text(&post.text, &post.mentions);
            let (key, item) = (edit.key.clone(), Item::Post(post));
            edit::check(&key, &item).map_err(|it| refused(&it))?;
            Ok(vec![Change::Put { kind: Kind::Post, key, item: Some(item), updated_ms: now_ms }])
        }
        _ => edit::plan(state, edit, now_ms).map_err(|it| refused(&it)),
    }
}

/// Looks among the known accounts first, so that one on a dead server can be unfollowed.
async fn resolve(account: &Account, name: &str) -> Result<Response, ApiError> {
    let state = account.state()?;
    let known = known_actor(&state, name);
    // A user who shares a group's handle comes first.
    let is_group = |(id, _): &(String, String)| {
        id != name && state.feed.actor(id).is_some_and(|actor| actor.is_group)
    };
    let is_certain = known.as_ref().is_some_and(|it| !is_group(it));
    drop(state);
    let found = match is_certain {
        true => known,
        false => account.resolve_actor(name).await?.map(|it| (it.id, it.handle)).or(known),
    };
    let unknown = || ApiError::new(Problem::UNKNOWN_NAME, format!("cannot find account {name}"));
    found.map(|(id, handle)| Response::Actor { id, handle }).ok_or_else(unknown)
}

fn known_actor(state: &State, name: &str) -> Option<(String, String)> {
    let kinds = [Kind::Follow, Kind::Follower, Kind::Block, Kind::Mute];
    kinds.into_iter().flat_map(|kind| state.live(kind)).find_map(|(id, _)| {
        let cached = state.feed.actor(id).map(|actor| &actor.handle);
        let handle = cached.or(state.follow(id).map(|it| &it.handle)).cloned().unwrap_or_default();
        (id == name || handle.eq_ignore_ascii_case(name)).then(|| (id.to_owned(), handle))
    })
}

//! Moves the followers to an account on any server. The account stays on its host as a redirect.

use crate::client::{Client, unexpected};
use crate::commands::open;
use crate::keyring::Link;
use crate::life_cycle::{MOVE_POLL, MOVE_POLLS_MAX};
use crate::protocol::{Request, Response};
use crate::sync;
use rhizome_api::social::{SocialMoveRequest, SocialMoved, SocialProgress};
use rhizome_api::{ApiError, Problem};
use rhizome_node::Caller;
use tokio::sync::mpsc::Sender;

/// Repeating it resumes an interrupted move, and reports on its delivery.
pub(crate) async fn run(
    caller: &Caller,
    request: SocialMoveRequest,
    progress: Sender<SocialProgress>,
) -> Result<SocialMoved, ApiError> {
    let (mut client, mut link) = open(caller).await?;
    let health = client.health(&link).await?;
    link.moved_to = match (request.target.as_deref(), request.undo) {
        (Some(target), false) => {
            let target = resolve(&client, &link, target).await?;
            // A moved account takes no new posts, so the waiting ones go first.
            if health.moved_to.is_none() {
                sync::run(&mut client, &link, None).await?;
            }
            client.call(&link.host, Request::Move(target.clone())).await?;
            Some(target)
        }
        (None, true) => client.call(&link.host, Request::CancelMove).await.map(|_| None)?,
        _ => return Err(ApiError::new(Problem::USAGE, "set either `target` or `undo`")),
    };
    link.save(&client.identity).await?;
    let (mut waiting, mut total) = (0, 0);
    for _ in 0..MOVE_POLLS_MAX {
        let health = client.health(&link).await?;
        (waiting, total) = (health.unsent_moves, total.max(health.due_moves));
        if health.due_moves == 0 {
            break;
        }
        sync::report(Some(&progress), total - health.due_moves, total);
        tokio::time::sleep(MOVE_POLL).await;
    }
    let account = sync::run(&mut client, &link, None).await?;
    Ok(SocialMoved { account, waiting: waiting as u64 })
}

async fn resolve(client: &Client, link: &Link, target: &str) -> Result<String, ApiError> {
    let target = target.trim().trim_start_matches('@');
    if !target.contains(['@', '/']) {
        let message = format!("`{target}` is not an account; use NAME@DOMAIN or a profile URL");
        return Err(ApiError::new(Problem::USAGE, message));
    }
    match client.call(&link.host, Request::Resolve(target.to_owned())).await? {
        Response::Actor { id, .. } if id == link.address.actor() => {
            Err(ApiError::new(Problem::INVALID, "that is your own account"))
        }
        Response::Actor { id, .. } => Ok(id),
        _ => Err(unexpected()),
    }
}

//! `rhizome sync`: waits until the pod has exchanged everything with the devices that it reaches.

use crate::context::Context;
use crate::format::read_span;
use crate::progress::Progress;
use crate::render;
use clap::Args;
use rhizome_api::folder::{ListAnswer, WaitRequest};
use rhizome_api::pod::Backlog;
use rhizome_api::{ApiError, Empty, Exit, FolderWait, PodBacklog, PodStop, Problem};
use rhizome_pod::{Client, Next};
use serde_json::json;
use std::collections::BTreeSet;
use std::time::Duration;

/// The name in JSON output.
pub(crate) const NAME: &str = "sync";

const POLL: Duration = Duration::from_millis(200);

/// Flags of `sync`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:\n  rhizome sync\n  rhizome sync --once --timeout 60\n")]
pub(crate) struct SyncArgs {
    /// Stop the pod afterwards, unless it was already running.
    #[arg(long)]
    once: bool,
    /// Give up after this time, such as 30s or 5m. The next run resumes.
    #[arg(long, value_name = "TIME", default_value = "60", value_parser = read_span)]
    timeout: Duration,
}

pub(super) async fn perform(args: SyncArgs, context: &Context) -> Result<Exit, ApiError> {
    let must_stop = args.once && context.running_client().await?.is_none();
    let client = context.client().await?;
    let progress = Progress::spinner(context, "syncing");
    let mut replicas = Vec::new();
    let outcome = tokio::select! {
        outcome = tokio::time::timeout(args.timeout, exchange(&client, &mut replicas)) => outcome,
        Ok(()) = crate::platform::asked_to_end() => {
            Ok(Err(ApiError::new(Problem::INTERRUPTED, "interrupted")))
        }
    };
    progress.finish();
    if must_stop {
        client.call::<PodStop>(&Empty {}).await?;
        if !rhizome_pod::is_let_go(&context.dir).await {
            context.warn("the pod is stopping and still writing to disk");
        }
    }
    let list = outcome.map_err(|_| timed_out(&replicas))??;
    let peers: BTreeSet<&str> = replicas.iter().flat_map(|it| &it.peers).map(|it| &**it).collect();
    let names = Vec::from_iter(peers.iter().copied()).join(", ");
    let mut text = render::done(&format!("Synced with {names}."), &context.data);
    if !list.folders.is_empty() {
        text += &render::folder::waited(&list, &context.data);
    }
    context.show_local(NAME, &json!({ "peers": peers, "folders": list.folders }), &[], &text);
    let is_partial = list.folders.iter().any(render::folder::needs_attention);
    Ok(if is_partial { Exit::Partial } else { Exit::Ok })
}

/// Keeps the latest backlog in `replicas`, to explain a timeout.
async fn exchange(client: &Client, replicas: &mut Vec<Backlog>) -> Result<ListAnswer, ApiError> {
    // Received changes alter folders, and folders make changes to send. The exchange is complete
    // when there is no backlog before or after a scan.
    let mut scanned = None;
    loop {
        *replicas = client.call::<PodBacklog>(&Empty {}).await?.0.replicas;
        if replicas.is_empty() {
            let error = ApiError::new(Problem::PEER_UNREACHABLE, "there is no peer to sync with");
            return Err(error.hint("rhizome device link, or rhizome peer add"));
        }
        scanned = match scanned {
            _ if replicas.iter().any(|it| unfinished(it).is_some()) => None,
            Some(folders) => return Ok(folders),
            None => Some(settle_folders(client).await?),
        };
        tokio::time::sleep(POLL).await;
    }
}

async fn settle_folders(client: &Client) -> Result<ListAnswer, ApiError> {
    let request = WaitRequest::default();
    let mut events = client.stream::<FolderWait>(&request).await?;
    loop {
        if let Next::Done(folders) = events.next().await? {
            return Ok(folders);
        }
    }
}

fn unfinished(Backlog { name, peers, incoming, outgoing }: &Backlog) -> Option<String> {
    if peers.is_empty() {
        return Some(format!("{name}: no peer was reached"));
    }
    (*incoming > 0 || *outgoing > 0)
        .then(|| format!("{name}: {incoming} to receive, {outgoing} to send"))
}

fn timed_out(replicas: &[Backlog]) -> ApiError {
    if replicas.iter().all(|it| it.peers.is_empty()) {
        let message = "no peer was reached; your changes stay on this device";
        return ApiError::new(Problem::PEER_UNREACHABLE, message)
            .hint("rhizome status, then rhizome netcheck");
    }
    let causes = replicas.iter().filter_map(unfinished).collect();
    let error = ApiError::new(Problem::NOT_CONFIRMED, "the sync did not finish in time");
    let hint = "run it again, or raise --timeout; rhizome status reports a full or outdated peer";
    ApiError { causes, ..error }.hint(hint)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timeout_names_what_is_left() {
        let offline = Backlog { name: "space Trip".into(), ..Backlog::default() };
        let done = Backlog { peers: vec!["cloud".into()], ..Backlog::default() };
        let busy = Backlog { name: "private data".into(), outgoing: 2, ..done.clone() };
        assert_eq!(timed_out(std::slice::from_ref(&offline)).id, "RZ-0201");
        let error = timed_out(&[busy, done, offline]);
        assert_eq!(error.id, "RZ-0107");
        let causes = ["private data: 0 to receive, 2 to send", "space Trip: no peer was reached"];
        assert_eq!(error.causes, causes);
    }
}

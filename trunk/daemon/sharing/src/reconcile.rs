//! The background tasks that keep this device in the identity's spaces.

use crate::folder::Claim;
use crate::keyring;
use crate::membership::Membership;
use crate::platform::platform;
use rhizome_api::ApiError;
use rhizome_handlers::space;
use rhizome_home::clock;
use rhizome_node::{Identity, Node};
use rhizome_space::Person;
use rhizome_space::keyring::Entry;
use rhizome_space::sign_out::{has_signed_out, other_browsers, retirement};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// Minimum time between two reads of the keyring while the identity is being written.
const KEYRING_INTERVAL: Duration = Duration::from_millis(500);

/// Maximum time between starting two spaces.
const START_INTERVAL: Duration = Duration::from_millis(100);

/// Starts and wakes a task for each entry of the keyring, until the identity closes.
pub(crate) async fn follow_keyring(node: Node, identity: Arc<Identity>) {
    let following = async {
        crate::restore::until_restored(&identity).await;
        let (mut pulse, mut started) = (identity.handle.pulse(), BTreeSet::new());
        let mut seen: Option<Arc<[Entry]>> = None;
        loop {
            drop(crate::binding::refresh(&node, &identity));
            let current = keyring::read(&node, &identity).ok();
            if let Some(entries) = current.filter(|entries| seen.as_ref() != Some(entries)) {
                let before = seen.replace(Arc::clone(&entries)).unwrap_or_default();
                let changed: Vec<_> = entries.iter().filter(|it| !before.contains(it)).collect();
                for entry in changed {
                    let membership = Membership::new(&node, &identity, entry.space());
                    match started.insert(membership.id()) {
                        true => start(&node, &identity, &membership).await,
                        false => membership.slot().wake(),
                    }
                }
                if let Err(error) = restore_entries(&node, &identity).await {
                    tracing::warn!(%error, "cannot restore a keyring entry");
                }
            }
            let is_waiting = retire_browsers(&*identity).await == Ok(true);
            sleep(KEYRING_INTERVAL).await;
            if !is_waiting {
                let _ = pulse.changed().await;
            }
        }
    };
    let _: Result<(), _> = identity.handle.while_open(following).await;
}

/// Retires the browsers that have signed out. Returns whether one of them is still connected: it
/// may yet withdraw its notice. Fails only if the identity is closing.
async fn retire_browsers(identity: &dyn rhizome_handlers::Platform) -> Result<bool, ApiError> {
    let mut is_waiting = false;
    for (device, is_connected) in identity.look(|it, _| other_browsers(it)).await? {
        if !has_signed_out(identity.index(), &device) {
            continue;
        }
        let tick = identity.tick();
        if is_connected {
            is_waiting = true;
        } else if let Some(next) = identity.look(move |it, _| retirement(it, tick, device)).await?
            && let Err(error) = identity.command(next).await?
        {
            tracing::warn!(%error, "cannot remove a browser that signed out");
        }
    }
    Ok(is_waiting)
}

/// Puts back the entries of spaces on this disk: a crash or a stolen device may have lost them.
async fn restore_entries(node: &Node, identity: &Arc<Identity>) -> Result<(), ApiError> {
    for home in node.home().spaces()? {
        let (entries, folder) = (keyring::cached(node, identity)?, home.folder_name());
        if !entries.iter().any(|entry| entry.id().ends_with(&folder))
            && let Some(claim) = Claim::read(&home)
            && claim.identity == identity.id().to_string()
        {
            platform(node, identity).write_keyring(vec![claim.entry.save(None)?]).await?;
        }
    }
    Ok(())
}

/// Starts a task and gives it time to open its space. Opening all at once would take a thread each.
async fn start(node: &Node, identity: &Arc<Identity>, membership: &space::Membership) {
    let (attempt, identity) = (membership.slot().next_attempt(), Arc::clone(identity));
    let membership = membership.clone();
    node.tasks().spawn(async move {
        let _ = identity.handle.while_open(membership.maintain()).await;
    });
    let _ = timeout(START_INTERVAL, attempt).await;
}

impl Membership {
    /// The upkeep that only a pod does: attachments, lost epochs, the rescue key and the vote.
    pub(crate) async fn upkeep(&self, person: &Person, entry: &Entry) -> Result<(), ApiError> {
        // After joining again, new changes can become unsent.
        self.forget_unsent_copy();
        let space = self.ready()?;
        crate::reupload::sign_again(&space).await?;
        crate::stranded::carry_lost_epoch(&space, entry).await?;
        if !entry.is_rescuable(person) {
            self.rewrap_rescue_key(person, entry).await?;
        }
        rhizome_node::order::voters::look_again(&space).await;
        Ok(())
    }

    /// After a device brought the space into another identity. The earlier kit is still on that
    /// device, unless the user has written it down.
    async fn rewrap_rescue_key(&self, person: &Person, entry: &Entry) -> Result<(), ApiError> {
        let homes = self.node.home().identities()?;
        if let Some(key) = homes.iter().find_map(|home| entry.rescue_key(&home.kit().ok()??)) {
            self.update(&|entry| entry.wrap_rescue(person, &key, &clock::random())).await?;
            self.claim(&self.entry()?)?;
        }
        Ok(())
    }
}

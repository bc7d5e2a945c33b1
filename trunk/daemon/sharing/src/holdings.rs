//! Lists the identity's spaces as holdings, from the keyring.

use crate::membership::Membership;
use crate::{binding, departed, keyring};
use rhizome_api::space::{Role, SpaceState};
use rhizome_api::status::Finding;
use rhizome_api::{ApiError, word};
use rhizome_node::api_error::with_causes;
use rhizome_node::holdings::{Backup, Copies, Holding, SPACE};
use rhizome_node::{Identity, Node};
use rhizome_space::keyring::Entry;
use rhizome_space::{KEY_UNKNOWN, describe};
use std::sync::Arc;

const NOT_OWNED: &str = "you do not own it; its owners back it up";

/// Backups hold the unsent changes of a left space only as copies in the private data.
const LEFT: &str = "you left it, and your private data has no full copy of its unsent changes; \
                    save them with rhizome export FOLDER, then";

/// One holding for each space, including those that this device lacks or cannot open.
///
/// # Errors
///
/// Fails if the keyring is unreadable.
pub async fn list(node: &Node, identity: &Arc<Identity>) -> Result<Vec<Holding>, ApiError> {
    let (entries, bindings) = (keyring::read(node, identity)?, binding::refresh(node, identity)?);
    let mut holdings = Vec::new();
    for entry in entries.iter().filter(|entry| entry.is_listed()) {
        let is_bound = bindings.iter().any(|binding| binding.space == entry.id());
        let membership = Membership::new(node, identity, entry.space());
        holdings.push(membership.holding(entry, is_bound).await.unwrap_or_else(|error| {
            let reason = with_causes(&error);
            let detail = format!("{}: {reason}", entry.name);
            let finding = Finding::problem(SPACE, detail, "rhizome space list");
            unavailable(entry, is_bound, reason).with_findings([finding])
        }));
    }
    for entry in entries.iter().filter(|entry| entry.left) {
        let membership = Membership::new(node, identity, entry.space());
        if let Some((copies, finding)) = membership.kept_copy()? {
            let (id, space) = (entry.id().to_owned(), membership.argument()?);
            let backup = membership.unsent_copy().map_or_else(
                || Backup::Missing(format!("{LEFT}: rhizome space leave {space} --force")),
                |copy| Backup::Excluded(format!("you left it with unsent changes; {copy}")),
            );
            let holding = Holding::new(SPACE, id, entry.name.clone(), copies, backup);
            holdings.push(holding.with_findings([finding]));
        }
    }
    Ok(holdings)
}

impl Membership {
    /// A read-only copy's control log still lists the member's lost devices, so none of the
    /// member's devices counts.
    async fn copies(&self, space: &Identity, entry: &Entry) -> Result<Copies, ApiError> {
        if !self.is_read_only_copy() {
            return Ok(Copies::of(space).await);
        }
        let own = departed::own_devices(space, entry).await?;
        Ok(Copies::without(space, &own).await)
    }

    /// Whether the keyring lacks the address of the space's voter, although this device knows one.
    async fn is_move_unrecorded(&self, space: &Identity, entry: &Entry) -> Result<bool, ApiError> {
        let (voter, addresses) = self.voter(space).await?;
        let is_other = voter != space.handle.device() && !self.is_read_only_copy();
        Ok(is_other && !addresses.is_empty() && !entry.voters().contains_key(&voter))
    }

    async fn holding(&self, entry: &Entry, is_bound: bool) -> Result<Holding, ApiError> {
        let name = &entry.name;
        let warning =
            |text: &str, action: &str| Finding::warning(SPACE, format!("{name}: {text}"), action);
        let failure = self.slot().failure();
        let is_installed = !self.slot().is_installing();
        let Some(space) = self.replica()?.filter(|_| is_installed) else {
            let reason = "this device has no copy of it";
            let finding = match failure {
                Some(failure) => warning(&format!("{reason}: {failure}"), how_to_fetch(entry)),
                None => warning(&format!("{reason} yet"), "no action needed; connecting"),
            };
            let holding = unavailable(entry, is_bound, reason.to_owned());
            return Ok(holding.with_host(self.hosting_peer().await?).with_findings([finding]));
        };
        let member = entry.clone();
        let info = space.handle.look(move |it, _| describe(&member, Some(it), 0)).await?;
        let is_owner = info.role.map_or_else(|| entry.may_be_owner(), |role| role == Role::Owner);
        let is_removed = info.state == SpaceState::Removed;
        let backup = match is_bound || is_owner && !is_removed {
            true => Backup::Replica(Arc::clone(&space)),
            false => Backup::Excluded(NOT_OWNED.to_owned()),
        };
        let findings = if is_removed {
            let action = format!(
                "keep its documents with rhizome export FOLDER, then: rhizome space leave {}",
                word(name)
            );
            vec![warning("you were removed, so it no longer syncs", &action)]
        } else {
            self.diagnose(&space).await?
        };
        let keyless = info.warnings.iter().any(|it| it == KEY_UNKNOWN).then(|| {
            let action =
                format!("sync your other devices, or: rhizome space rescue {}", word(name));
            warning("this device lacks your current member key, which a restore needs", &action)
        });
        let is_unrecorded = !is_removed && self.is_move_unrecorded(&space, entry).await?;
        let unrecorded = is_unrecorded.then(|| {
            self.slot().wake();
            warning("it has moved, and a restore would not find it yet", "no action needed; saving")
        });
        let copies = self.copies(&space, entry).await?;
        Ok(Holding::new(SPACE, entry.id().to_owned(), name.clone(), copies, backup)
            .with_host(self.hosting_peer().await?)
            .with_replica(space)
            .with_findings(findings)
            .with_findings(keyless)
            .with_findings(unrecorded)
            .with_findings(failure.map(|failure| warning(&failure, "rhizome space list"))))
    }
}

fn unavailable(entry: &Entry, is_bound: bool, reason: String) -> Holding {
    let backup = match is_bound || entry.may_be_owner() {
        true => Backup::Missing(reason.clone()),
        false => Backup::Excluded(NOT_OWNED.to_owned()),
    };
    Holding::new(SPACE, entry.id().to_owned(), entry.name.clone(), Copies::Unknown(reason), backup)
}

fn how_to_fetch(entry: &Entry) -> &'static str {
    match entry.may_be_owner() {
        true => "bring its host online, or restore a backup: rhizome space restore FILE",
        false => "wait for its host, or ask an owner for a new link: rhizome space join LINK",
    }
}

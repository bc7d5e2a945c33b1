//! The recovery test of a pin. `trunk/backups/pinning` reads the target, and calls back here.

use super::rehearsal::test_file;
use super::{kit_keys, space_check};
use crate::listing;
use futures_util::future::BoxFuture;
use rhizome_api::recovery::{TestAnswer, TestEvent};
use rhizome_api::{ApiError, Problem};
use rhizome_block::Cid;
use rhizome_identity::RecoveryKit;
use rhizome_node::documents::totals::Totals;
use rhizome_node::identity::facts::Facts;
use rhizome_node::{Identity, Node};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio::task::block_in_place;

/// The first block of each attachment that documents refer to, by identity or space id.
pub type Referenced = BTreeMap<String, BTreeSet<Cid>>;

type Tested<'a> = BoxFuture<'a, Result<Option<TestAnswer>, ApiError>>;

/// Node state that tests the pin with a name, or else the newest one if there is any.
pub struct PinTester(pub for<'a> fn(&'a Drill<'a>, Option<&'a str>) -> Tested<'a>);

/// One recovery test.
pub struct Drill<'a> {
    /// The pod.
    pub node: &'a Node,
    /// The identity to compare the copy with.
    pub identity: &'a Arc<Identity>,
    /// The only key that may open the copy.
    pub kit: &'a RecoveryKit,
    /// Receives progress.
    pub events: &'a mpsc::Sender<TestEvent>,
}

impl Drill<'_> {
    /// Tests a pinned backup that was downloaded to `path` without its attachments.
    ///
    /// # Errors
    ///
    /// Fails if the kit does not open the backup, or it has no readable checkpoint.
    pub async fn test_documents(&self, path: &Path) -> Result<(TestAnswer, Referenced), ApiError> {
        let (answer, found) = test_file(self.identity, self.kit, path, self.events).await?;
        let listing = block_in_place(|| listing::read(path, &kit_keys(self.kit, &found.control)))?;
        let (holdings, mut referenced) =
            space_check::check_pinned(self.node, self.identity, path, &listing).await?;
        referenced.insert(self.identity.id().to_string(), attachments(self.identity).await?);
        Ok((TestAnswer { attachments: None, holdings, ..answer }, referenced))
    }

    /// Returns `None` if no pin is named and the identity has none.
    pub(super) async fn test_pin(&self, pin: Option<&str>) -> Result<Option<TestAnswer>, ApiError> {
        match (self.node.find_state::<PinTester>(), pin) {
            (Some(PinTester(test)), _) => test(self, pin).await,
            (None, None) => Ok(None),
            (None, Some(_)) => {
                let message = "cannot test the pin: this pod was built without pins";
                Err(ApiError::new(Problem::PRECONDITION, message))
            }
        }
    }
}

/// The first block of each attachment that a replica's current documents refer to.
pub(super) async fn attachments(replica: &Identity) -> Result<BTreeSet<Cid>, ApiError> {
    let facts = Facts::of(replica).await?;
    let totals = block_in_place(|| Totals::of(replica, &facts))?;
    Ok(totals.each_attachment().map(|(link, _)| link).collect())
}

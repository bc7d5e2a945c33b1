//! The changes feed of a collection.

use crate::app::Verb;
use crate::collection::Collection;
use crate::error::Error;
use crate::reference::Document;
use crate::remote::shapes;
use crate::source::Source;
use rhizome_api::DataChanges;
use rhizome_api::changes::{ChangesRequest, CommittedChange};
use serde::de::DeserializeOwned;

/// One page of [`Collection::changes`].
#[derive(Debug)]
#[non_exhaustive]
pub struct ChangePage<T> {
    /// Each changed document once, in commit order.
    pub changes: Vec<ChangedDocument<T>>,
    /// Store it with the processed changes, and pass it as `after` to continue.
    pub cursor: String,
    /// Whether further changes are available now.
    pub more: bool,
    /// The cursor belongs to another order, so the feed restarted. Discard derived data.
    pub reset: bool,
}

/// The committed state of a changed document.
#[derive(Debug)]
#[non_exhaustive]
pub struct ChangedDocument<T> {
    /// Its path.
    pub path: String,
    /// `None` if it is deleted. A document that is not a `T` is an error, and the feed continues.
    pub doc: Option<Result<Document<T>, Error>>,
}

impl<T: DeserializeOwned> Collection<T> {
    /// Up to `limit` documents, and 10,000 at most, whose last committed change follows the cursor
    /// `after`. Unlike a query on a timestamp, it includes deletions and late offline writes.
    ///
    /// ```
    /// # async fn example(notes: rhizome_sdk::Collection<serde_json::Value>)
    /// # -> Result<(), rhizome_sdk::Error> {
    /// let page = notes.changes(None, 100).await?;
    /// for change in notes.changes(Some(&page.cursor), 100).await?.changes {
    ///     println!("{} changed", change.path);
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    ///
    /// `invalid-argument` for a malformed cursor, and `permission-denied` without read access.
    pub async fn changes(&self, after: Option<&str>, limit: u32) -> Result<ChangePage<T>, Error> {
        self.db.check(&self.path, Verb::Read)?;
        let (app, collection) = self.db.locate(self.path())?;
        let request = ChangesRequest {
            app: Some(app.to_owned()),
            collection,
            after: after.map(str::to_owned),
            limit: Some(limit.into()),
        };
        let mut page = match &self.db.source().own {
            Source::Embedded(chosen) => {
                let holder = chosen.in_app(app, &[&request.collection]).await?;
                holder.identity()?.changes(request).await
            }
            Source::Remote(remote) => remote.look::<DataChanges>(request).await,
        }?;
        if let Some(view) = &self.db.source().view {
            page = view.show_changes(app, page)?;
        }
        let change = |CommittedChange { path, document, .. }| {
            let doc = document.map(|document| Document::of(&shapes::doc(&document)?));
            ChangedDocument { path, doc }
        };
        let changes = page.changes.into_iter().map(change).collect();
        Ok(ChangePage { changes, cursor: page.cursor, more: page.more, reset: page.reset })
    }
}

//! What happened to a document, and what lost: seeing it, and going back.

use crate::app::Verb;
use crate::error::Error;
use crate::reference::DocumentRef;
use crate::source::Source;
use rhizome_api::conflict::{ListRequest, Lost, ResolveRequest};
use rhizome_api::data::{HistoryEntry, HistoryRequest, RestoreRequest};
use rhizome_api::{ConflictList, ConflictResolve, DataHistory, DataRestore};
use rhizome_lens::View;

/// Asks a replica of this process or the pod of another one, which answer alike.
macro_rules! ask {
    ($this:ident, $method:ident, $how:ident::<$marker:ident>, $request:expr) => {
        match &$this.database().source().own {
            Source::Embedded(chosen) => {
                let (app, path) = $this.database().locate($this.path())?;
                chosen.in_app(app, &[&path]).await?.identity()?.$method($request).await
            }
            Source::Remote(remote) => remote.$how::<$marker>($request).await,
        }
    };
}

impl<T> DocumentRef<T> {
    /// Who changed the document, when, and on which device: the newest changes first, at most
    /// `limit` and 1,000.
    pub async fn history(&self, limit: u64) -> Result<Vec<HistoryEntry>, Error> {
        self.may(Verb::Read)?;
        let (app, path) = self.named()?;
        let limit = Some(limit.min(u32::MAX.into()));
        let request = HistoryRequest { app, path, limit, before: None };
        let mut entries = ask!(self, history, look::<DataHistory>, request)?.entries;
        if let Some(view) = self.view() {
            entries.iter_mut().for_each(|entry| view.show_entry(self.path(), entry));
        }
        Ok(entries)
    }

    /// Writes the document as it was after one of its changes, as a new change; durable here once
    /// it resolves. `failed-precondition`: only a checkpoint is left of its first changes.
    pub async fn restore(&self, change: &HistoryEntry) -> Result<(), Error> {
        self.may(Verb::Write)?;
        if self.view().is_some() {
            return Err(View::cannot_restore().into());
        }
        let ((app, path), event) = (self.named()?, change.event.clone());
        let request = RestoreRequest { app, path, event, ..RestoreRequest::default() };
        ask!(self, restore, change::<DataRestore>, request)?;
        Ok(())
    }

    /// Values that lost against others whose writers did not know them, oldest first.
    pub async fn conflicts(&self) -> Result<Vec<Lost>, Error> {
        self.may(Verb::Read)?;
        let (app, path) = self.named()?;
        let request = ListRequest { app, path: Some(path), limit: None };
        let mut found = ask!(self, conflicts, look::<ConflictList>, request)?.documents;
        if let Some(view) = self.view() {
            let (app, _) = view.locate(self.path())?;
            found = found.into_iter().filter_map(|one| view.show_conflicts(app, one)).collect();
        }
        Ok(found.into_iter().flat_map(|document| document.lost).collect())
    }

    /// Settles them: one comes back, or without it the document stays as it is.
    pub async fn resolve(&self, lost: Option<&Lost>) -> Result<(), Error> {
        self.may(Verb::Write)?;
        let ((app, path), take) = (self.named()?, lost.map(|lost| lost.id.clone()));
        let request = ResolveRequest { app, path, take, ..ResolveRequest::default() };
        ask!(self, resolve, change::<ConflictResolve>, request)?;
        Ok(())
    }

    fn may(&self, verb: Verb) -> Result<(), Error> {
        self.database().check(&self.doc_path().collection(), verb)
    }

    /// What requests call it: the app, and its path there.
    fn named(&self) -> Result<(Option<String>, String), Error> {
        let (app, path) = self.database().locate(self.path())?;
        Ok((Some(app.to_owned()), path))
    }

    fn view(&self) -> Option<&View> {
        self.database().source().view.as_deref()
    }
}

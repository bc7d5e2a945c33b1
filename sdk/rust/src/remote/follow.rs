//! Following documents of a pod that another process runs.
//!
//! What the pod tells is read as it comes, so that a reader who was busy gets the newest state and
//! not one after the other, as it does from a replica in its own process.

use crate::error::Error;
use crate::folder::Successor;
use crate::remote::{Remote, shapes};
use rhizome_api::data::{Change, ChangeKind, WatchEvent, WatchRequest};
use rhizome_api::{ApiError, DataWatch, Problem};
use rhizome_doc::Target;
use rhizome_runtime::{Delta, Entry, Events, Next};
use rhizome_schema::{Code, DocPath};
use std::collections::HashSet;
use std::sync::{Arc, Mutex};
use tokio::sync::Notify;
use tokio::task::JoinSet;

/// One open listener.
pub(crate) struct Following {
    remote: Arc<Remote>,
    target: Target,
    heard: Arc<Heard>,
    /// Reads until this is dropped.
    _reader: JoinSet<()>,
}

/// What came since it was looked at last.
#[derive(Default)]
struct Heard {
    news: Mutex<News>,
    came: Notify,
}

#[derive(Default)]
struct News {
    delta: Delta,
    /// Documents of it that the reader has never had: if they leave, nothing is kept of them.
    added: HashSet<DocPath>,
    /// Whether a result came.
    is_unread: bool,
    /// Why nothing more comes.
    ended: Option<Ended>,
}

/// Why a listener ended: what the pod said, or nothing.
type Ended = Option<ApiError>;

impl Following {
    /// Asks, and waits for the first result: what is wrong with a question is told there.
    pub(crate) async fn open(remote: Arc<Remote>, target: Target) -> Result<Self, Error> {
        remote.successor.check()?;
        let (path, selection) = match &target {
            Target::Document(path) => (path.as_str().to_owned(), Default::default()),
            Target::Query(query) => shapes::selection(query),
        };
        // Metadata is always told, so that what is shown with the next result is as it is.
        let request = WatchRequest { app: remote.app(), path, selection, metadata: true };
        let events = remote.client.stream::<DataWatch>(&request).await?;
        let (heard, mut reader) = (Arc::<Heard>::default(), JoinSet::new());
        heard.lock().delta.is_complete = true;
        reader.spawn(read(events, Arc::clone(&heard), Arc::clone(&remote.successor)));
        let opened = Self { remote, target, heard, _reader: reader };
        opened.changed().await?;
        Ok(opened)
    }

    pub(crate) fn take(&mut self) -> Delta {
        let mut news = self.heard.lock();
        (news.added, news.is_unread) = (HashSet::new(), false);
        let nothing = Delta { from_cache: news.delta.from_cache, ..Delta::default() };
        std::mem::replace(&mut news.delta, nothing)
    }

    pub(crate) async fn changed(&self) -> Result<(), Error> {
        while !self.heard.lock().has_come()? {
            self.heard.came.notified().await;
        }
        Ok(())
    }

    /// A stream does not say whether more is on its way, but a new one begins with everything.
    pub(crate) fn anew(&self) -> impl Future<Output = Result<Self, Error>> + use<> {
        // A task: one that nobody polls might keep others from opening or closing the folder.
        let mut opening = JoinSet::new();
        opening.spawn(Self::open(Arc::clone(&self.remote), self.target.clone()));
        async move {
            let opened = opening.join_next().await.and_then(Result::ok);
            opened.unwrap_or_else(|| {
                Err(Error::new(Code::Unavailable, "the listener's async runtime has shut down"))
            })
        }
    }
}

impl Heard {
    fn lock(&self) -> std::sync::MutexGuard<'_, News> {
        self.news.lock().expect("nobody panics while holding the news")
    }
}

/// Takes what the pod tells until it ends, or this program closes the folder.
async fn read(mut events: Events<DataWatch>, heard: Arc<Heard>, successor: Arc<Successor>) {
    loop {
        let next = tokio::select! {
            next = events.next() => next,
            closed = successor.closed() => Err(closed),
        };
        let ended = match next {
            Ok(Next::Event(event)) => heard.lock().hear(event).err().map(Some),
            Err(error) if error.id != Problem::INTERRUPTED.id => Some(Some(error)),
            Err(_) | Ok(Next::Done(_)) => Some(None),
        };
        let is_over = ended.is_some();
        heard.lock().ended = ended;
        heard.came.notify_one();
        if is_over {
            return;
        }
    }
}

impl News {
    /// Whether there is something to take; an error if there never will be.
    fn has_come(&self) -> Result<bool, Error> {
        let closed = || Error::new(Code::Unavailable, "the pod is closed");
        match &self.ended {
            Some(why) if !self.is_unread => Err(why.clone().map_or_else(closed, Error::from)),
            _ => Ok(self.is_unread),
        }
    }

    fn hear(&mut self, event: WatchEvent) -> Result<(), ApiError> {
        let WatchEvent::Snapshot { changes, from_cache, .. } = event;
        let noted = changes.into_iter().try_for_each(|change| self.note(change));
        noted.map_err(|error| ApiError::from_error(Problem::POD_NOT_UNDERSTOOD, &error))?;
        (self.delta.from_cache, self.is_unread) = (from_cache, true);
        Ok(())
    }

    fn note(&mut self, change: Change) -> Result<(), Error> {
        let (kind, durability) = (change.kind, Some(change.durability));
        let doc = Arc::new(shapes::told(change)?);
        let (path, entries) = (doc.path.clone(), &mut self.delta.entries);
        if kind == ChangeKind::Added && !entries.contains_key(&path) {
            self.added.insert(path.clone());
        }
        match kind {
            ChangeKind::Removed if self.added.remove(&path) => entries.remove(&path),
            ChangeKind::Removed => entries.insert(path, None),
            _ => entries.insert(path, Some(Entry { doc, durability })),
        };
        Ok(())
    }
}

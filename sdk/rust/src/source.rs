//! Where the documents of an app are: in a replica of this process, or with a pod that runs. Both
//! answer alike, and nothing else of this library knows which it is.

use crate::embedded::{self, Chosen};
use crate::error::Error;
use crate::remote::{self, Remote};
use crate::watch::Following;
use crate::written::Written;
use rhizome_api::ReadLevel;
use rhizome_api::data::Explain;
use rhizome_doc::{
    Aggregate, Doc, ListSplice, Mark, MarkEnd, Mutation, Query, SharedVersion, Splice, Target,
};
use rhizome_log::Position;
use rhizome_schema::{DocPath, FieldPath, Value};
use std::sync::Arc;
use std::time::Duration;

/// Documents that a transaction read, with where each had changed last.
pub(crate) type Reads = Vec<(DocPath, Option<Position>)>;

/// One of the two.
#[derive(Clone)]
pub(crate) enum Source {
    Embedded(Arc<Chosen>),
    Remote(Arc<Remote>),
}

/// Where a text or a list stands.
#[derive(Clone)]
pub(crate) struct Place {
    pub(crate) path: DocPath,
    pub(crate) field: FieldPath,
}

impl Place {
    fn paths(&self) -> [&str; 1] {
        [self.path.as_str()]
    }
}

fn paths<'a>(reads: &'a Reads, ops: &'a [Mutation]) -> Vec<&'a str> {
    let written = ops.iter().map(|op| op.path.as_str());
    reads.iter().map(|(path, _)| path.as_str()).chain(written).collect()
}

/// A text with what names it, and what changed since another version.
pub(crate) struct TextRead {
    pub(crate) text: String,
    pub(crate) marks: Vec<Mark>,
    pub(crate) version: SharedVersion,
    pub(crate) changes: Vec<Splice>,
}

/// The same of a list.
pub(crate) struct ListRead {
    pub(crate) values: Vec<Value>,
    pub(crate) version: SharedVersion,
    pub(crate) changes: Vec<ListSplice>,
}

/// What becomes of a text.
pub(crate) enum TextEdit {
    /// Letters come and go, each after the one before.
    Splices(Vec<Splice>),
    /// It becomes this one.
    Rewrite(String),
    /// Parts of it are marked.
    Marks(Vec<Mark>, MarkEnd),
}

/// An edit that was written, and the version that was edited with it in it; nothing if nothing
/// changed.
pub(crate) type Edited = Option<(Written, SharedVersion)>;

/// The same question to either.
macro_rules! ask {
    ($this:ident, $source:ident => $question:expr) => {
        ask!($this, $source at &[] => $question)
    };
    ($this:ident, $source:ident at $paths:expr => $question:expr) => {
        match $this {
            Source::Embedded(chosen) => {
                let $source = &chosen.at($paths).await?;
                $question
            }
            Source::Remote($source) => $question,
        }
    };
}

impl Source {
    /// The same, for steps that belong together: they are an error once a person chose another
    /// identity.
    pub(crate) async fn staying(&self) -> Result<Self, Error> {
        Ok(match self {
            Self::Embedded(chosen) => Self::Embedded(Arc::new(chosen.staying()?)),
            Self::Remote(remote) => Self::Remote(Arc::new(remote.staying().await?)),
        })
    }

    pub(crate) async fn read(
        &self,
        path: &DocPath,
        level: ReadLevel,
    ) -> Result<Option<Arc<Doc>>, Error> {
        ask!(self, source at &[path.as_str()] => source.read(path, level).await)
    }

    pub(crate) async fn query(&self, query: &Query) -> Result<Vec<Arc<Doc>>, Error> {
        ask!(self, source at query.scope.path().as_slice() => source.query(query).await)
    }

    pub(crate) async fn explain(&self, query: &Query) -> Result<Option<Explain>, Error> {
        ask!(self, source at query.scope.path().as_slice() => source.explain(query).await)
    }

    pub(crate) async fn numbers(
        &self,
        query: &Query,
        numbers: &[Aggregate],
    ) -> Result<Vec<Value>, Error> {
        ask!(self, source at query.scope.path().as_slice() => source.numbers(query, numbers).await)
    }

    pub(crate) async fn follow(&self, target: Target) -> Result<Following, Error> {
        Ok(match self {
            Self::Embedded(chosen) => {
                let following = embedded::Following::open(Arc::clone(chosen), target).await?;
                Following::Embedded(Box::new(following))
            }
            Self::Remote(remote) => {
                let following = remote::Following::open(Arc::clone(remote), target).await?;
                Following::Remote(Box::new(following))
            }
        })
    }

    /// Writes one event; resolves once it is durable on this device.
    pub(crate) async fn write(&self, ops: Vec<Mutation>) -> Result<Written, Error> {
        match self {
            Self::Embedded(chosen) => chosen.write(ops).await,
            Self::Remote(remote) => remote.write(ops).await,
        }
    }

    /// Writes a transaction and waits for its place. `false`: others were faster.
    pub(crate) async fn place(&self, reads: Reads, ops: Vec<Mutation>) -> Result<bool, Error> {
        ask!(self, source at &paths(&reads, &ops) => source.place(reads, ops).await)
    }

    /// Waits until what this device wrote before has taken effect; `unavailable` at once if too few
    /// of the devices that decide can be reached.
    pub(crate) async fn prepare(&self) -> Result<(), Error> {
        ask!(self, source => source.prepare().await)
    }

    /// Waits until enough of them can be reached.
    pub(crate) async fn meet_others(&self) -> Result<(), Error> {
        ask!(self, source => source.meet_others().await)
    }

    /// Waits until everything that was written on this device has taken effect.
    pub(crate) async fn settled(&self, timeout: Duration) -> Result<(), Error> {
        ask!(self, source => source.settled(timeout).await)
    }

    pub(crate) async fn text(
        &self,
        place: &Place,
        since: Option<&SharedVersion>,
    ) -> Result<TextRead, Error> {
        ask!(self, source at &place.paths() => source.text(place, since).await)
    }

    pub(crate) async fn list(
        &self,
        place: &Place,
        since: Option<&SharedVersion>,
    ) -> Result<ListRead, Error> {
        ask!(self, source at &place.paths() => source.list(place, since).await)
    }

    /// Edits a version of a text.
    pub(crate) async fn edit_text(
        &self,
        place: &Place,
        version: &SharedVersion,
        edit: TextEdit,
    ) -> Result<Edited, Error> {
        ask!(self, source at &place.paths() => source.edit_text(place, version, edit).await)
    }

    /// Edits a version of a list; each change after the one before.
    pub(crate) async fn edit_list(
        &self,
        place: &Place,
        version: &SharedVersion,
        splices: &[ListSplice],
    ) -> Result<Edited, Error> {
        ask!(self, source at &place.paths() => source.edit_list(place, version, splices).await)
    }
}

//! The documents of an app in whichever identity the person uses: another one may be chosen while
//! a program runs, and documents go over to the identity of a device that joins another.

use super::Embedded;
use crate::error::Error;
use crate::rhizome::Opened;
use crate::written::Written;
use rhizome_doc::{Batch, Mutation};
use rhizome_runtime::{AskError, Handle, Identity};
use rhizome_schema::Code;
use std::sync::{Arc, Mutex, PoisonError};

/// The documents of an app.
pub(crate) struct Chosen {
    /// Keeps the pod running.
    opened: Arc<Opened>,
    app: String,
    /// The id of the space that holds them, if any.
    space: Option<String>,
    last: Mutex<Arc<Embedded>>,
    /// Whether it is an error once they are elsewhere.
    stays: bool,
}

impl Chosen {
    pub(crate) fn new(
        opened: Arc<Opened>,
        app: &str,
        space: Option<String>,
    ) -> Result<Self, Error> {
        let last = Arc::new(Embedded::new(&opened, &replica(&opened, space.as_deref())?, app));
        Ok(Self { opened, app: app.to_owned(), space, last: Mutex::new(last), stays: false })
    }

    /// Them where they are now, for what must not begin in one identity and end in another.
    pub(crate) fn staying(&self) -> Result<Self, Error> {
        let last = Mutex::new(self.embedded()?);
        Ok(Self {
            opened: Arc::clone(&self.opened),
            app: self.app.clone(),
            space: self.space.clone(),
            last,
            stays: true,
        })
    }

    /// Them where they are now.
    pub(crate) fn embedded(&self) -> Result<Arc<Embedded>, Error> {
        let now = replica(&self.opened, self.space.as_deref())?;
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        if self.stays && last.handle.identity() != now.id() {
            let message = "the current identity changed during the operation";
            return Err(Error::new(Code::Aborted, message));
        }
        if !last.is_in(&now) {
            *last = Arc::new(Embedded::new(&self.opened, &now, &self.app));
        }
        Ok(Arc::clone(&last))
    }

    /// The replica that holds `paths`, which may be bound to a space.
    pub(crate) async fn at(&self, paths: &[&str]) -> Result<Arc<Embedded>, Error> {
        self.in_app(&self.app, paths).await
    }

    /// Like [`Self::at`], for the paths of any app.
    pub(crate) async fn in_app(&self, app: &str, paths: &[&str]) -> Result<Arc<Embedded>, Error> {
        let own = self.embedded()?;
        let holder = self.opened.pod.holder(&own.identity()?, app, paths).await?;
        Ok(match own.is_in(&holder) {
            true => own,
            false => Arc::new(Embedded::new(&self.opened, &holder, &self.app)),
        })
    }

    /// Resolves once `path` is bound or unbound, and so leaves the replica `from`.
    pub(crate) async fn rebound(&self, own: &Handle, path: Option<&str>, from: &Handle) {
        self.opened.pod.rebound(own, &self.app, path.as_slice(), from).await;
    }

    /// Resolves once they are elsewhere.
    pub(crate) async fn leave(&self, handle: &Handle) {
        match self.space {
            Some(_) => std::future::pending().await,
            None => self.opened.pod.leaves(handle).await,
        }
    }

    /// Writes one event. One that waited while the documents went over is written where they are.
    pub(crate) async fn write(&self, ops: Vec<Mutation>) -> Result<Written, Error> {
        let batch = Batch::new(ops);
        let paths: Vec<_> = batch.ops.iter().map(|op| op.path.as_str()).collect();
        let mut embedded = self.at(&paths).await?;
        loop {
            if let Some(written) = embedded.try_write(&batch).await? {
                return Ok(written);
            }
            let before = std::mem::replace(&mut embedded, self.at(&paths).await?);
            if before.identity.ptr_eq(&embedded.identity) {
                return Err(AskError::Moved.into());
            }
        }
    }
}

fn replica(opened: &Opened, space: Option<&str>) -> Result<Arc<Identity>, Error> {
    Ok(match space {
        Some(space) => opened.pod.space(space)?,
        None => opened.pod.current()?,
    })
}

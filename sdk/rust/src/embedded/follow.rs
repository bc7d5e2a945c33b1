//! Following documents of a replica in this process, into whichever identity they go.

use super::{Chosen, Embedded, of_pod};
use crate::error::Error;
use rhizome_doc::Target;
use rhizome_runtime::{Delta, Subscription};
use rhizome_schema::Code;
use std::sync::Arc;

/// One open listener.
pub(crate) struct Following {
    chosen: Arc<Chosen>,
    embedded: Arc<Embedded>,
    /// The replica that is read: a space if the target is bound, or else `embedded`.
    holder: Arc<Embedded>,
    target: Target,
    subscription: Subscription,
    includes_echo: bool,
}

impl Following {
    pub(crate) async fn open(chosen: Arc<Chosen>, target: Target) -> Result<Self, Error> {
        let embedded = chosen.embedded()?;
        let holder = chosen.at(target.path().as_slice()).await?;
        let (identity, app) = (holder.identity()?, embedded.documents.app());
        let subscription = Subscription::open(&identity, app, &target).await.map_err(of_pod)?;
        Ok(Self { chosen, embedded, holder, target, subscription, includes_echo: false })
    }

    pub(crate) fn include_echo(&mut self) {
        self.includes_echo = true;
        self.subscription.include_echo();
    }

    pub(crate) async fn take(&mut self) -> Result<Delta, Error> {
        let taken = self.subscription.take();
        // What it would have read may be closed, and open elsewhere.
        let is_elsewhere = |now| !Arc::ptr_eq(&now, &self.embedded);
        if taken.is_err() && self.chosen.embedded().is_ok_and(is_elsewhere) {
            self.reopen().await?;
            return Ok(self.subscription.take()?);
        }
        Ok(taken?)
    }

    pub(crate) async fn changed(&mut self, metadata: bool) -> Result<(), Error> {
        let closed = || Error::new(Code::Unavailable, "replica is closed");
        let (own, holder) = (&self.embedded.handle, &self.holder.handle);
        tokio::select! {
            biased;
            () = self.chosen.leave(own) => self.reopen().await,
            () = self.chosen.rebound(own, self.target.path(), holder) => self.reopen().await,
            is_open = self.subscription.changed(metadata) => match is_open {
                true => Ok(()),
                // The pod may have opened the identity anew, as to build its index again.
                false => self.reopen().await.map_err(|_| closed()),
            }
        }
    }

    /// Resolves once all that this device has by now can be taken, after [`Self::arrive`].
    pub(crate) fn told(&self) -> impl Future<Output = ()> + use<> {
        let handle = self.holder.handle.clone();
        // The actor answers once it has told all views of the batch that it is at. One that has
        // ended tells nothing more.
        async move { handle.look(|_, _| ()).await.unwrap_or_default() }
    }

    /// Follows the documents, if they went to another identity.
    pub(crate) async fn arrive(&mut self) -> Result<(), Error> {
        match Arc::ptr_eq(&self.chosen.embedded()?, &self.embedded) {
            true => Ok(()),
            false => self.reopen().await,
        }
    }

    /// Goes on where the documents are now.
    async fn reopen(&mut self) -> Result<(), Error> {
        let opened = Self::open(Arc::clone(&self.chosen), self.target.clone()).await?;
        if std::mem::replace(self, opened).includes_echo {
            self.include_echo();
        }
        Ok(())
    }
}

//! The views of one identity, and the actor's side of them.

use super::barrier::{Barrier, Publishing};
use super::changes::Queue;
use super::echo::{Echo, Echoes};
use super::lock;
use super::routes::Routes;
use super::view::View;
use crate::identity::facts::Facts;
use rhizome_doc::Change;
use rhizome_engine::Done;
use rhizome_log::Index;
use rhizome_replica::{Effect, Ticket};
use std::collections::{BTreeMap, HashMap};
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, Mutex, Weak};
use tokio::sync::{Notify, watch};

/// What the listeners of one identity share.
#[derive(Default)]
pub struct Registry {
    pub(super) routes: Mutex<Routes>,
    pub(super) queues: Mutex<Vec<Weak<Queue>>>,
    pub(crate) barrier: Arc<Barrier>,
    pub(super) echoes: Mutex<Echoes>,
    /// How many listeners asked for echoes.
    pub(super) echo_listeners: AtomicUsize,
    /// How far things had travelled a moment ago, while anybody listens.
    pub(super) facts: watch::Sender<Option<Arc<Facts>>>,
    /// Told of each new listener.
    pub(super) subscribed: Notify,
    closed: watch::Sender<bool>,
}

impl Registry {
    /// Tells all views that documents changed of which no batch has told.
    pub fn invalidate_all(&self) {
        lock(&self.routes).all().for_each(View::invalidate_all);
        lock(&self.queues).iter().filter_map(Weak::upgrade).for_each(|queue| queue.invalidate());
    }

    /// Resolves once the actor has ended.
    pub(super) async fn closed(&self) {
        // The sender lives as long as `self`.
        let _ = self.closed.subscribe().wait_for(|closed| *closed).await;
    }

    /// Tells each view which of its documents a batch changed.
    fn invalidate(&self, changes: &[(Arc<str>, Change)]) {
        lock(&self.queues).iter().filter_map(Weak::upgrade).for_each(|queue| queue.add(changes));
        let routes = lock(&self.routes);
        if routes.is_empty() {
            return;
        }
        let mut concerned: HashMap<*const View, (&View, Vec<&Change>)> = HashMap::new();
        for (app, change) in changes {
            // What only takes its place in the order belongs to the same views as before.
            let after = change.after.as_ref();
            let before =
                change.before.iter().filter(|was| after.is_none_or(|is| !was.same_contents(is)));
            for view in before.chain(after).flat_map(|doc| routes.matching(app, doc)) {
                concerned.entry(view).or_insert((view, Vec::new())).1.push(change);
            }
        }
        concerned.values().for_each(|(view, changes)| view.invalidate(changes));
    }
}

/// What the actor holds of a registry; dropping it ends the listeners.
#[derive(Default)]
pub struct Publisher {
    registry: Arc<Registry>,
    /// Echoes of the writes that the replica has taken and not answered.
    echoes: BTreeMap<Ticket, Echo>,
}

impl Publisher {
    /// The listeners' side.
    pub fn registry(&self) -> Arc<Registry> {
        Arc::clone(&self.registry)
    }

    /// The index for a batch, to be held until that is published.
    pub fn begin(&self, index: Arc<dyn Index>) -> Publishing {
        Publishing { index, barrier: Arc::clone(&self.registry.barrier) }
    }

    /// Keeps the echo of a write until it is answered.
    pub fn hold(&mut self, ticket: Ticket, echo: Option<Echo>) {
        self.echoes.extend(echo.map(|echo| (ticket, echo)));
    }

    /// Tells what a batch did to `index`. Echoes go after the views know what takes their place.
    pub fn publish(&mut self, index: &dyn Index, done: &Done) {
        self.registry.invalidate(&done.changes);
        let answered = done.effects.iter().filter_map(|effect| match effect {
            Effect::Written { ticket, .. } | Effect::Rejected(ticket, _) => {
                self.echoes.remove(ticket)
            }
            _ => None,
        });
        let answered: Vec<Echo> = answered.collect();
        if !answered.is_empty() || !done.changes.is_empty() {
            self.registry.rebase_echoes(index, &answered);
        }
    }

    /// Ends what counts on rows that the index had before it was filled anew.
    pub fn renewed(&self) {
        self.registry.barrier.renewed();
    }

    /// Tells that `index` was filled anew, and that anything may be different.
    pub fn reset(&mut self, index: &dyn Index) {
        self.registry.barrier.invalidate();
        self.registry.invalidate_all();
        let taken: Vec<Echo> = std::mem::take(&mut self.echoes).into_values().collect();
        self.registry.rebase_echoes(index, &taken);
    }
}

impl Drop for Publisher {
    fn drop(&mut self) {
        self.echoes.clear();
        self.registry.closed.send_replace(true);
    }
}

//! Steps the replica through one batch, and appends what it stages.

use crate::engine::{Engine, EngineError, is_answer, split};
use crate::journal::{Appending, Journal, PendingSync};
use crate::packing::begin_append;
use rhizome_block::Gather;
use rhizome_block::planted::{Bug, planted};
use rhizome_identity::DeviceId;
use rhizome_log::{BlockLocation, Delivery, Overlay};
use rhizome_replica::{Access, CloseReason, Effect, Input, Message, Tick};
use std::collections::BTreeSet;

/// One batch under way.
pub(crate) struct Turn<'a> {
    pub(crate) engine: &'a mut Engine,
    tick: &'a mut dyn FnMut() -> Tick,
    journal: &'a dyn Journal,
    pub(crate) effects: Vec<Effect>,
    /// The append that is not durable yet, and the answers that do not depend on it.
    syncing: Option<(PendingSync, Vec<Effect>)>,
}

impl<'a> Turn<'a> {
    pub(crate) fn new(
        engine: &'a mut Engine,
        tick: &'a mut dyn FnMut() -> Tick,
        journal: &'a dyn Journal,
    ) -> Self {
        Self { engine, tick, journal, effects: Vec::new(), syncing: None }
    }

    /// Steps the replica with one of several inputs.
    pub(crate) fn take(
        &mut self,
        overlay: &mut Overlay<'_>,
        mut input: Input,
    ) -> Result<(), EngineError> {
        match &input {
            // What was meant for the connection before it would be said over this one.
            Input::PeerUp(device) => self.effects.retain(|effect| !is_for(effect, device)),
            Input::Write(_) | Input::BringBack(_) if self.engine.replica.has_staged_keys() => {
                self.settle(overlay)?;
            }
            _ => {}
        }
        let rules = self.engine.rules;
        match &mut input {
            Input::Write(write) => rules.mark(&mut write.body),
            Input::BringBack(wanted) => {
                wanted.events.iter_mut().for_each(|(_, body)| rules.mark(body));
            }
            _ => {}
        }
        self.step(overlay, input)
    }

    fn step(&mut self, overlay: &mut Overlay<'_>, input: Input) -> Result<(), EngineError> {
        let mut access = Access { index: overlay, blocks: self.journal };
        let effects = self.engine.replica.step((self.tick)(), &mut access, input)?;
        self.effects.extend(effects);
        Ok(())
    }

    /// Ends the batch, and takes the deliveries out of its effects.
    pub(crate) fn finish(
        &mut self,
        overlay: &mut Overlay<'_>,
    ) -> Result<Vec<Delivery>, EngineError> {
        self.settle(overlay)?;
        self.part_from_closed(overlay)?;
        spare_removed(&mut self.effects);
        let (deliveries, effects) = split(std::mem::take(&mut self.effects));
        self.effects = effects;
        Ok(deliveries)
    }

    /// Waits until all appends are durable. No effect or row may leave the batch before that.
    pub(crate) fn await_sync(&mut self) -> Result<(), EngineError> {
        let Some((sync, answers)) = self.syncing.take() else { return Ok(()) };
        sync().map_err(|error| EngineError::from(error).after(answers))
    }

    /// Whoever is hung up on is gone, whether the driver says so later or not: the replica would
    /// wait for what that one brings.
    fn part_from_closed(&mut self, overlay: &mut Overlay<'_>) -> Result<(), EngineError> {
        let closed = self.effects.iter().filter_map(|effect| match effect {
            Effect::Close(device, _) => Some(*device),
            _ => None,
        });
        for device in closed.collect::<Vec<DeviceId>>() {
            self.step(overlay, Input::PeerDown(device))?;
            self.settle(overlay)?;
        }
        Ok(())
    }

    /// Makes what is staged durable, until nothing is; all other effects stay in their order.
    fn settle(&mut self, overlay: &mut Overlay<'_>) -> Result<(), EngineError> {
        loop {
            self.step(overlay, Input::Flush)?;
            let is_append = |effect: &mut Effect| matches!(effect, Effect::Append(_));
            let Some(Effect::Append(blocks)) = self.effects.pop_if(is_append) else {
                return Ok(());
            };
            self.await_sync()?;
            let count = blocks.len();
            let places = match begin_append(&self.engine.replica, self.journal, blocks) {
                Ok(Appending { locations, sync }) => {
                    let answers = || self.effects.iter().filter(|it| is_answer(it)).cloned();
                    self.syncing = sync.map(|sync| (sync, answers().collect()));
                    locations
                }
                Err(_) if planted(Bug::AckedNotStored) => vec![BlockLocation::default(); count],
                // What was appended before is written: whoever asked for it must not ask again.
                Err(error) => {
                    return Err(EngineError::from(error).after(std::mem::take(&mut self.effects)));
                }
            };
            self.step(overlay, Input::Durable(places))?;
        }
    }
}

/// Whether it happens on the connection to a device.
fn is_for(effect: &Effect, device: &DeviceId) -> bool {
    matches!(effect, Effect::Send(to, _) | Effect::Close(to, _) if to == device)
}

/// Who turned out to be removed hears that, and nothing else that was meant for it before.
fn spare_removed(effects: &mut Vec<Effect>) {
    let removed: BTreeSet<DeviceId> = effects
        .iter()
        .filter_map(|effect| match effect {
            Effect::Close(device, CloseReason::Revoked) => Some(*device),
            _ => None,
        })
        .gather();
    effects.retain(|effect| match effect {
        Effect::Send(device, message) => {
            matches!(message, Message::Control { .. }) || !removed.contains(device)
        }
        _ => true,
    });
}

//! Replicas that were sent the same have equal state hashes, in whatever order and however often
//! it came, and whatever was withheld from all of them.

mod write_rules;

use super::random_writes::{self, Dice, PATHS};
use super::*;
use rhizome_doc::Rules;
use rhizome_identity::{Acceptance, DeviceId};
use rhizome_replica::Message;

/// Writes of one history.
const WRITES: usize = 24;

/// Subsets of each history, the whole among them, and orders of each subset.
const SUBSETS: usize = 4;
const ORDERS: usize = 5;

/// Histories with every check, and in the long variant: 400 orders, and 20,000.
const HISTORIES: (u64, u64) = (20, 1_000);

/// A run of events or a stretch of the order, and who sent it.
pub(super) type Sent = (DeviceId, Message);

pub(super) fn keys(number: u8) -> DeviceKeys {
    DeviceKeys::from_bytes(&[number; 64])
}

impl Device {
    pub(super) fn admit(&mut self, keys: &DeviceKeys) {
        let acceptance = Acceptance::of(keys, self.genesis.root(), DeviceKind::Browser);
        let (signature, name) = (acceptance.sign(&keys.signing), "tab".to_owned());
        let admit = Command::Admit { acceptance, signature, name };
        self.work(Input::Command(Ticket(1), admit)).unwrap();
    }

    /// A device that this one admitted, with the control log and nothing else.
    pub(super) fn newcomer(&self, keys: DeviceKeys) -> Self {
        let mut device = Self::of(self.genesis.clone(), keys);
        for record in self.engine.replica().control().chain_from(1) {
            let take = Command::Take(Box::new(record.clone()));
            device.work(Input::Command(Ticket(1), take)).unwrap();
        }
        device
    }

    /// Writes, and returns a run that ends with that; some begin with earlier events.
    pub(super) fn write_any(&mut self, dice: &mut Dice) -> Sent {
        let batch = random_writes::batch(self, dice);
        self.write_and_pack(&batch, dice)
    }

    pub(super) fn write_and_pack(&mut self, batch: &Batch, dice: &mut Dice) -> Sent {
        let body = batch.to_body().unwrap();
        let write = Write { ticket: Ticket(1), app: APP.to_owned(), schema: None, body };
        let effects = self.work(Input::Write(write)).unwrap();
        let written = effects.iter().find(|effect| matches!(effect, Effect::Written { .. }));
        let Some(Effect::Written { log, seq, .. }) = written else { panic!("{effects:?}") };
        let access = Access { index: &mut Overlay::new(&self.index), blocks: &self.shelf };
        let after = seq.saturating_sub([1, 1, 1, 3][dice.below(4)]);
        let pack = |after| self.engine.replica().pack_run(&access, log, after).unwrap();
        // The earlier events may be pruned.
        let run = pack(after).or_else(|| pack(seq - 1)).unwrap();
        (log.author, Message::Run { run })
    }

    pub(super) fn order_after(&self, place: u64) -> Option<Sent> {
        let access = Access { index: &mut Overlay::new(&self.index), blocks: &self.shelf };
        let (entries, certificate) = self.engine.replica().pack_order(&access, place).unwrap()?;
        Some((self.keys.device_id(), Message::Order { entries, certificate }))
    }

    /// Takes messages as one batch.
    pub(super) fn hear(&mut self, sent: &[Sent]) {
        let status = self.engine.replica().status();
        let mut peers: BTreeSet<_> = status.peers.iter().map(|peer| peer.device).collect();
        let mut inputs = Vec::new();
        for (from, message) in sent.iter().filter(|(from, _)| *from != self.keys.device_id()) {
            inputs.extend(peers.insert(*from).then_some(Input::PeerUp(*from)));
            inputs.push(Input::PeerSaid(*from, message.clone()));
        }
        for effect in self.work_at_once(inputs).unwrap() {
            assert!(!matches!(effect, Effect::Close(..) | Effect::Alarm(_)), "{effect:?}");
        }
    }

    /// Takes messages in any order and in batches of any size, some of them again. What came too
    /// early is sent again, as sessions do, until nothing more is taken.
    fn hear_shuffled(&mut self, sent: &[Sent], dice: &mut Dice) {
        let mut left = sent.to_vec();
        loop {
            let (before, mut round) = (left.len(), left.clone());
            round.extend(sent.iter().filter(|_| dice.below(4) == 0).cloned());
            dice.shuffle(&mut round);
            round.chunks(1 + dice.below(12)).for_each(|batch| self.hear(batch));
            left.retain(|(_, message)| !self.holds(message));
            if left.len() == before {
                return;
            }
        }
    }

    fn holds(&self, message: &Message) -> bool {
        let status = self.engine.replica().status();
        match message {
            Message::Run { run } => {
                let head = run.signature.head.seq;
                status.logs.iter().any(|one| one.log == run.log && one.held >= head)
            }
            Message::Order { certificate, .. } => status.end.i >= certificate.seen.i,
            other => panic!("{other:?}"),
        }
    }

    fn state_hash(&self) -> [u8; 32] {
        Documents::new(APP).state_hash(&self.index).unwrap()
    }
}

/// Three devices write and hear each other now and then; the first orders. Returns one that heard
/// everything and does not order, and what was sent. A fourth is admitted and silent.
fn history(dice: &mut Dice) -> (Device, Vec<Sent>) {
    let mut laptop = Device::new();
    let rules = if dice.0 % 2 == 1 { Rules::V2 } else { Rules::V1 };
    (1..=3).for_each(|number| laptop.admit(&keys(number)));
    let mut sent = Vec::from_iter(laptop.order_after(0));
    let [one, other] = [1, 2].map(|number| laptop.newcomer(keys(number)));
    let mut devices = [laptop, one, other];
    devices.iter_mut().for_each(|device| device.engine.write_under(rules));
    devices.iter_mut().for_each(|device| device.hear(&sent));
    for _ in 0..WRITES {
        let ordered = devices[0].engine.replica().status().end.i;
        let device = &mut devices[dice.below(3)];
        if dice.below(2) == 0 {
            device.hear(&sent);
        }
        sent.push(device.write_any(dice));
        sent.extend(devices[0].order_after(ordered));
    }
    let [_, mut writer, _] = devices;
    writer.hear(&sent);
    assert!(sent.iter().all(|(_, message)| writer.holds(message)));
    (writer, sent)
}

/// Which of the things that are hard to agree on a device holds.
fn features(device: &Device) -> impl Iterator<Item = &'static str> {
    let record = |path: &&str| Documents::new(APP).record(&device.index, &path.parse().unwrap());
    let found = PATHS.iter().filter_map(move |path| record(path).unwrap()).flat_map(|record| {
        let has = |name: &str| record.value.as_ref().is_some_and(|all| all.get(name).is_some());
        [
            ("conflict", !record.conflicts.is_empty()),
            ("list", has("list")),
            ("pending", record.pending > 0),
            ("text", has("text")),
            ("tombstone", record.value.is_none()),
            ("transaction", has("claim")),
        ]
    });
    found.filter_map(|(name, is_there)| is_there.then_some(name))
}

#[test]
fn the_same_events_in_any_order_with_duplicates_and_gaps_give_equal_state_hashes() {
    let is_long = std::env::var_os("RHIZOME_LONG").is_some();
    let mut met = BTreeSet::new();
    for seed in 0..if is_long { HISTORIES.1 } else { HISTORIES.0 } {
        let dice = &mut Dice(seed);
        let (writer, mut sent) = history(dice);
        met.extend(features(&writer));
        for withheld in 0..SUBSETS {
            let mut in_order = writer.newcomer(keys(3));
            sent.chunks(1).for_each(|one| in_order.hear(one));
            let expected = in_order.state_hash();
            assert!(withheld > 0 || expected == writer.state_hash(), "seed {seed}: the writer");
            for _ in 0..ORDERS {
                let mut shuffled = writer.newcomer(keys(3));
                shuffled.hear_shuffled(&sent, dice);
                assert_eq!(shuffled.state_hash(), expected, "seed {seed}, {withheld} withheld");
            }
            sent.remove(dice.below(sent.len()));
        }
    }
    assert_eq!(met, ["conflict", "list", "pending", "text", "tombstone", "transaction"].into());
}

impl Device {
    /// Where a checkpoint cut now begins, what it holds, and what a seal of it says.
    fn cut(&self) -> impl PartialEq + std::fmt::Debug + use<> {
        let access = Access { index: &mut Overlay::new(&self.index), blocks: &self.shelf };
        let cut = Cut::of(self.engine.replica(), &access, &self.index).unwrap();
        let (_, checkpoint) = cut.seal("Ana".to_owned(), 5).unwrap();
        let sealed = crate::Sealing::of(self.engine.replica()).unwrap().state(&self.index).unwrap();
        (checkpoint.base, checkpoint.state, checkpoint.apps, sealed)
    }
}

#[test]
fn a_checkpoint_is_the_same_whatever_waits_for_a_place_above_it() {
    let mut settled = 0;
    for seed in 0..HISTORIES.0 / 4 {
        let (writer, sent) = history(&mut Dice(seed));
        let is_run = |one: &&Sent| matches!(one.1, Message::Run { .. });
        let (mut in_step, mut ahead) = (writer.newcomer(keys(3)), writer.newcomer(keys(3)));
        ahead.hear(&sent[..1]);
        ahead.hear(&sent.iter().filter(is_run).cloned().collect::<Vec<_>>());
        for one in sent.chunks(1) {
            in_step.hear(one);
            ahead.hear(one);
            assert_eq!(ahead.cut(), in_step.cut(), "seed {seed}");
            let is_settled = |device: &Device| device.engine.replica().is_settled();
            settled += usize::from(is_settled(&in_step) && !is_settled(&ahead));
        }
    }
    assert!(settled > 10, "{settled} were compared with a device where nothing waits");
}

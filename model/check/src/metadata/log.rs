//! Metadata that does not come from this controller: records of others, damaged logs, restored copies, and a far future.

use std::sync::Arc;

use kraft_model::limits::{MAX_EPOCH_RISE, PRODUCER_ID_BLOCK};
use kraft_model::metadata::{
    BrokerRegistrationChange, Effect, Event, Image, Partition, PartitionChange, PartitionRecord,
    Record, RegisterController, Request, Topic,
};
use kraft_model::{
    BrokerEpoch, Epoch, Incarnation, LeaderEpoch, NodeId, Offset, TopicId, TopicPartition,
};

use super::ghost::{ME, Told};
use super::of_brokers::{alive, epoch, running};
use super::of_operators::{create, delete, on};
use super::of_partitions::{first, propose};
use super::state::{MISFIT, RESTORED, SNAPSHOT};
use super::{Action, State};

/// A change of the metadata that stands for very many steps.
#[derive(Clone, Copy, Debug)]
pub struct Jump {
    pub(super) words: &'static str,
    change: fn(&mut Image),
}

impl PartialEq for Jump {
    fn eq(&self, other: &Jump) -> bool {
        self.words == other.words
    }
}

impl Eq for Jump {}

pub fn later(words: &'static str, change: fn(&mut Image)) -> Action {
    Action::Skip(Jump { words, change })
}

impl State {
    pub(super) fn skip(&mut self, jump: Jump) {
        let mut image = self.machine.committed().clone();
        (jump.change)(&mut image);
        self.begin_with(image);
    }

    fn begin_with(&mut self, image: Image) {
        self.ghost.told = Told::of(&image);
        self.fail_over(Event::Loaded(Box::new(image)));
    }

    /// The batch ends with a record of the quorum, which the image skips.
    pub(super) fn inherit(&mut self, record: Record) {
        let mut copy = self.machine.committed().clone();
        let (base, records) = (copy.end, vec![record.clone()]);
        let folded = copy.fold(base, &records, base.plus(2));
        self.fail_over(Event::Committed { base, records, end: base.plus(2) });
        let image = self.machine.committed().clone();
        self.compare(SNAPSHOT, (folded, &copy), (Ok(()), &image));
        if let Record::RegisterController(it) = &record {
            self.compare(SNAPSHOT, image.controllers.get(&it.controller).map(|it| &**it), Some(it));
        }
        let is_repeated = copy.replay(base.plus(1), &record).is_ok();
        self.compare(MISFIT, (is_repeated, copy), (false, image));
    }

    pub(super) fn offer(&mut self, record: Record) {
        let image = self.machine.committed().clone();
        let (base, end, records) = (image.end, image.end.plus(1), vec![record]);
        let (mut copy, mut node, mut effects) = (image.clone(), self.machine.clone(), Vec::new());
        let is_folded = copy.fold(base, &records, end).is_ok();
        let is_loaded = Image::load(end, image.records().iter().chain(&records)).is_ok();
        node.step(Event::Committed { base, records, end }, &mut effects);
        let goes_on = !matches!(effects[..], [Effect::Violation(_)]);
        self.compare(MISFIT, [is_folded, is_loaded, goes_on], [false; 3]);
        self.compare(MISFIT, [&copy, node.committed()], [&image; 2]);
    }

    pub(super) fn restore(&mut self, epoch: Epoch) {
        let copy = self.machine.committed().clone();
        let old = numbers(&self.ghost.told, copy.end, epoch);
        let restored = copy.clone().continue_above(epoch);
        self.compare(RESTORED, restored.is_some(), old.iter().all(|it| it.now < it.last / 2));
        let Some((image, next)) = restored else { return };
        let told = Told::of(&image);
        let new = numbers(&told, image.end, next);
        let is_reused = |(old, new): &(&Number, &Number)| new.now - old.now < old.unseen;
        self.compare(RESTORED, old.iter().zip(&new).find(is_reused), None);
        // Q13: the brokers must accept the epoch.
        self.compare(RESTORED, next.0 - epoch.0 > MAX_EPOCH_RISE, false);
        self.compare(RESTORED, without_numbers(told), without_numbers(self.ghost.told.clone()));
        // Brokers must tell a restore from progress.
        let ends = [(&copy, 0), (&copy, 1), (&image, 0)];
        let has_gone_on = ends.map(|(it, ahead)| it.has_gone_on_from(copy.end.plus(ahead)));
        self.compare(RESTORED, has_gone_on, [true, false, false]);
        for ((_, old), (_, new)) in copy.partitions().zip(image.partitions()) {
            let from = |behind| LeaderEpoch(old.leader_epoch.0 - behind);
            let has_gone_on =
                [(old, 1), (old, 0), (new, 0)].map(|it| it.0.has_gone_on_from(from(it.1)));
            self.compare(RESTORED, has_gone_on, [true, false, false]);
        }
        self.begin_with(image);
    }
}

/// A number that only grows.
#[derive(PartialEq, Debug)]
struct Number {
    name: &'static str,
    now: i64,
    last: i64,
    /// How far it may have grown since a copy was made.
    unseen: i64,
}

fn numbers(told: &Told, end: Offset, quorum: Epoch) -> Vec<Number> {
    let wide = |name, now| Number { name, now, last: i64::MAX, unseen: 10_000_000_000 };
    let epoch =
        |name, now: i32| Number { name, now: now.into(), last: i32::MAX.into(), unseen: 100_000 };
    let mut numbers = vec![
        wide("offset", end.0),
        wide("producer id", told.next_producer_id),
        epoch("epoch of the quorum", quorum.0),
    ];
    for (_, it) in told.partitions() {
        numbers.push(epoch("leader epoch", it.leader_epoch.0));
        numbers.push(epoch("partition epoch", it.partition_epoch.0));
    }
    numbers
}

fn without_numbers(mut told: Told) -> Told {
    for it in told.topics.values_mut().flat_map(|topic| &mut topic.partitions) {
        (it.leader_epoch, it.partition_epoch) = Default::default();
    }
    Told { next_producer_id: 0, ..told }
}

/// As [`running`], with two more partitions in another topic.
pub fn with_two_topics() -> State {
    running().after([Action::Ask(create(vec![on("t", &[&[2, 1], &[1, 3]])], false))])
}

/// Changes that use up numbers.
pub fn changes(state: &State) -> Vec<Action> {
    let allocate = Request::AllocateProducerIds { broker: NodeId(1), epoch: epoch(state, 1) };
    vec![Action::Ask(allocate), Action::Ask(delete(&["t"])), alive(state, 1), propose(state, &[1])]
}

/// Those, and the ends of the numbers.
pub fn ends(state: &State) -> Vec<Action> {
    let jumps = [
        later("one leader epoch is left", |it| age(it, |it| it.leader_epoch.0 = i32::MAX - 1)),
        later("one partition epoch is left", |it| {
            age(it, |it| it.partition_epoch.0 = i32::MAX - 1)
        }),
        later("one block of producer ids is left", |it| {
            it.next_producer_id = i64::MAX - PRODUCER_ID_BLOCK;
        }),
        Action::Restore(Epoch(1)),
    ];
    changes(state).into_iter().chain(jumps).collect()
}

/// Restores that may find no higher numbers.
pub fn restores(_: &State) -> Vec<Action> {
    let last_offsets = later("few offsets are left", |it| it.end = Offset(i64::MAX - 1_000));
    let restore = |epoch| Action::Restore(Epoch(epoch));
    vec![restore(1), restore(i32::MAX - 1), Action::Probe(vec![last_offsets, restore(1)])]
}

fn age(image: &mut Image, change: fn(&mut Partition)) {
    image.topics.update(|_, topic| {
        let mut topic = Topic::clone(topic);
        topic.partitions.update(|_, &(mut partition)| {
            change(&mut partition);
            Some(partition)
        });
        Some(Arc::new(topic))
    });
}

/// K4: valid records that this controller does not write, and invalid ones of each kind.
pub fn records(state: &State) -> Vec<Action> {
    let controller = RegisterController {
        controller: ME,
        incarnation: Incarnation(1),
        endpoints: Vec::new(),
        features: Vec::new(),
    };
    let mut valid = vec![Record::NoOp, Record::RegisterController(controller)];
    let topics = state.ghost.told.topics.keys().copied().map(Some).chain([None]);
    valid.extend(topics.map(|topic| Record::ClearElr { topic }));
    let invalid = misfits(state).into_iter().map(Action::Offer);
    valid.into_iter().map(Action::Inherit).chain(invalid).collect()
}

fn misfits(state: &State) -> Vec<Record> {
    let ((id, partition), unknown) = (first(state), TopicId(1));
    let (broker, own) = (NodeId(1), epoch(state, 1));
    let mut records = vec![
        Record::Topic { id: id.topic, name: "new".to_owned() },
        Record::Topic { id: unknown, name: "a.b".to_owned() },
        Record::RemoveTopic { id: unknown },
        Record::ClearElr { topic: Some(unknown) },
        Record::Partition(PartitionRecord { id, partition }),
    ];
    let given = state.ghost.told.next_producer_id;
    records.extend([given, given - 1].map(|next| Record::ProducerIds { broker, epoch: own, next }));
    let stale = [-1, 1].map(|by| (broker, BrokerEpoch(own.0 + by)));
    for (broker, epoch) in stale.into_iter().chain([(NodeId(9), own)]) {
        let (fenced, in_controlled_shutdown) = (Some(true), Some(true));
        let change = BrokerRegistrationChange { broker, epoch, fenced, in_controlled_shutdown };
        records.push(Record::BrokerRegistrationChange(change));
        records.push(Record::UnregisterBroker { broker, epoch });
    }
    for (topic, number) in [(unknown, 0), (id.topic, -1), (id.topic, 2)] {
        let id = TopicPartition { topic, partition: number };
        records.push(Record::Partition(PartitionRecord { id, partition }));
        records.push(Record::PartitionChange(PartitionChange { id, ..Default::default() }));
    }
    records
}

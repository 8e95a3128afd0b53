//! Steps with metadata that does not come from this controller: records of others, damaged logs, and restored copies.

use kraft_model::limits::MAX_EPOCH_RISE;
use kraft_model::metadata::{Effect, Event, Image, Record};
use kraft_model::{Epoch, LeaderEpoch, Offset};

use super::ghost::Told;
use super::state::{Jump, MISFIT, RESTORED, SNAPSHOT, State};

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

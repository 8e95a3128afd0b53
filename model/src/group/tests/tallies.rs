//! After each of many random requests, tallies and targets are compared with a computation from all members.

use crate::Shipped;
use crate::coordinator::Fold;
use crate::digest::Digest;
use crate::group::classic::{ClassicGroup, Phase};
use crate::group::counts::Sign;
use crate::group::tally::Tally;

use super::*;

struct Dice(u64);

impl Dice {
    fn below(&mut self, end: usize) -> usize {
        self.0 += 1;
        (Digest::of(&Digest::of(&self.0)) >> 32) as usize % end
    }

    fn instance(&mut self) -> Option<String> {
        (self.below(4) == 0).then(|| format!("instance{}", self.below(3)))
    }
}

fn classic(broker: &Broker) -> ClassicGroup {
    broker.machine.live(GROUP).cloned().unwrap_or_else(|| ClassicGroup::load(GROUP, None))
}

fn classic_step(broker: &mut Broker, dice: &mut Dice) {
    let (before, group) = (classic(broker), GROUP.to_owned());
    let member = before.members.keys().nth(dice.below(4)).cloned().unwrap_or_default();
    match dice.below(16) {
        0 => broker.send(Request::Leave(Leave { group, members: vec![(member, dice.instance())] })),
        1 => {
            let connection = 1 + dice.below(2) as u64;
            broker.step(Event::Notice(Notice::Disconnected { group, connection }))
        }
        2 | 3 if matches!(before.phase, Phase::Preparing { .. }) => {
            broker.step(Event::Timeout(before.join_key().after(0)))
        }
        2 => broker.step(Event::Timeout(before.sync_key().after(0))),
        3 => broker.step(Event::Lead { epoch: Epoch(2), next: broker.machine.latest().end() }),
        4..9 => {
            let protocols = [(); 2].map(|()| ["range", "sticky"][dice.below(2)]);
            broker.send(Request::Join(Join {
                instance: dice.instance(),
                ..join(&member, &protocols)
            }))
        }
        _ => broker.send(sync(&member, before.generation)),
    };
}

#[test]
fn the_tally_of_a_classic_group_is_that_of_its_members() {
    let (mut broker, mut dice) = (Broker::new(), Dice(0));
    for _ in 0..20_000 {
        classic_step(&mut broker, &mut dice);
        let (group, mut tally) = (classic(&broker), Tally::default());
        group.members.iter().for_each(|(id, member)| tally.count(id, member, Sign::Plus));
        assert_eq!(*group.tally(), tally);
        assert_eq!(
            tally.protocols.of("range"),
            group.members_that(|it| it.supports("range")).len()
        );
        assert!(
            group.phase != Phase::Stable || group.members_that(|it| it.parked.is_some()).is_empty()
        );
    }
}

fn consumer_step(broker: &mut Broker, dice: &mut Dice, size: usize) {
    let mut heartbeat = broker.heartbeat(dice.below(size));
    (heartbeat.pattern, heartbeat.assignor) = (Some(String::new()), None);
    match dice.below(40) {
        0 => return broker.know(dice.below(2), 1 + dice.below(30)),
        1 => heartbeat.topics = Some(vec![format!("topic{}", dice.below(3))]),
        2 => heartbeat.assignor = Some(["range", "uniform"][dice.below(2)].to_owned()),
        3 => heartbeat.pattern = Some("topic.*".to_owned()),
        4..8 => heartbeat.epoch = -1,
        8..12 => heartbeat.epoch = -2,
        12..20 => (heartbeat.epoch, heartbeat.instance) = (0, dice.instance()),
        _ => {}
    }
    broker.send(Request::ConsumerHeartbeat(heartbeat));
}

/// Calls `check` with the group before and after each step.
fn walk_consumers(check: impl Fn(&ConsumerGroup, &ConsumerGroup, &Topics)) {
    let mut dice = Dice(0);
    for size in 1..=12 {
        let mut broker = Broker::new();
        for _ in 0..2_000 {
            let before = broker.consumers();
            consumer_step(&mut broker, &mut dice, size);
            check(&before, &broker.consumers(), &broker.machine.service().topics);
        }
    }
}

#[test]
fn the_tally_of_consumers_is_that_of_their_last_records() {
    walk_consumers(|_, group, _| {
        // As in a compacted log, a member's subscription comes after its other records.
        let mut loaded = ConsumerGroup::default();
        group.records().iter().rev().for_each(|record| loaded.replay(record));
        assert_eq!(*group, loaded);
        for (id, member) in group.members() {
            let is_free =
                |it: &&_| group.members().all(|(other, own)| other == id || !own.current.has(it));
            let free = member.target.iter().filter(is_free).collect();
            assert_eq!(group.free(member.target.iter(), id, Shipped), free);
        }
    });
}

#[test]
fn targets_are_the_same_as_if_the_assignor_had_read_all_members() {
    walk_consumers(|before, after, topics| {
        // The next process of a static member inherits a target.
        let has_lost_member = before.members().any(|(id, _)| after.member(id).is_none());
        if before.assignment_epoch() == after.assignment_epoch() || has_lost_member {
            return;
        }
        let mut unassigned = after.clone();
        for (id, _) in after.members() {
            let partitions = before.member(id).map(|it| it.target.clone());
            unassigned.replay(&ConsumerRecord::Target { member: id.to_owned(), partitions });
        }
        let targets = after.members().map(|(id, it)| (id.to_owned(), it.target.clone()));
        assert_eq!(Vec::from_iter(targets), consumer::assign(&unassigned, topics));
    });
}

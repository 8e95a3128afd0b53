//! Passes each step of the nodes' machines to the judges.

use kraft_model::group::{self, GroupCoordinator};
use kraft_model::log::Log;
use kraft_model::metadata::{Controller, Record};
use kraft_model::raft::{self, Message, Quorum, RaftLog};
use kraft_model::replica::{self, Replica};
use kraft_model::{BrokerEpoch, NodeId, Offset, Shipped, TopicPartition};
use kraft_peer::Links;
use kraft_peer::witness::Witness;
use kraft_records::Records;
use kraft_storage::{MetadataLog, PartitionLog};

use super::verdict::Verdict;
use super::{Judge, Moment, State, expiry, rollback, voters};

impl Judge {
    fn judge_step(&self, judge: impl FnOnce(&mut State) -> Verdict) {
        self.state.borrow_mut().steps += 1;
        self.judge(judge);
    }
}

impl Witness for Judge {
    fn quorum_event(&self, quorum: &Quorum<Shipped>, event: &raft::Event<Records>) {
        self.judge(|state| {
            state.leadership.receives(quorum, event);
            match event {
                raft::Event::Started => state.elections.votes.starts(quorum),
                _ => Ok(()),
            }
        });
    }

    fn quorum(&self, quorum: &Quorum<Shipped>, log: &MetadataLog) {
        self.judge_step(|state| {
            let epoch = state.elections.epoch();
            state.elections.judge(quorum, log)?;
            if state.elections.epoch() > epoch {
                state.moments.push(Moment::Elected(quorum.me().id));
            }
            state.majorities.judge(quorum, log)?;
            voters::judge(quorum, log, state.elections.committed())?;
            state.voters.follow(log.voters_below(quorum.high_watermark()));
            state.leadership.judge(quorum)
        });
    }

    fn sends(&self, from: NodeId, to: NodeId, message: &Message<Records>) {
        self.judge(|state| {
            state.leadership.sends(from, to, message);
            if state.elections.votes.sends(from, to, message)? {
                state.moments.push(Moment::Voted(from));
            }
            state.moments.push(Moment::Sent { from, to, message: message.clone() });
            Ok(())
        });
    }

    fn committed(&self, node: NodeId, base: Offset, records: &[Record]) {
        self.judge(|state| {
            for registered in state.metadata.committed(node, base, records)? {
                state.data.damaged.remove(&registered);
                if state.metadata.image.broker(registered).is_some() {
                    state.moments.push(Moment::Registered(registered));
                }
            }
            state.durable.changed(&state.metadata, records);
            Ok(())
        });
    }

    fn controller(&self, node: NodeId, controller: &Controller<Shipped>) {
        self.judge_step(|state| {
            state.metadata.judge(node, controller.committed(), controller.latest())
        });
    }

    fn may_stop(&self, broker: NodeId, epoch: BrokerEpoch) {
        self.judge(|state| state.metadata.may_stop(broker, epoch));
    }

    fn shard_turn(&self, shard: u32) {
        self.state.borrow_mut().turns.shard = shard;
    }

    fn replica_event(
        &self,
        place: (NodeId, TopicPartition),
        replica: &Replica<Shipped>,
        log: &PartitionLog,
        event: &replica::Event<Records>,
    ) {
        self.state.borrow_mut().expiry.before_step(replica, event);
        if matches!(event, replica::Event::View(_)) {
            self.state.borrow_mut().metadata.created.insert(place);
        }
        self.judge(|state| {
            state.turns.directory = log.dir();
            state.turns.directory.pop();
            state.turns.before_step(place, (log.end(), log.recovery_point()), event)
        });
        self.judge(|state| match state.replicas.handles(place, replica, log, event) {
            Some(accepted) => state.metadata.accepted(&accepted),
            None => Ok(()),
        });
    }

    fn replica(
        &self,
        place: (NodeId, TopicPartition),
        replica: &Replica<Shipped>,
        log: &PartitionLog,
    ) {
        self.judge_step(|state| {
            state.expiry.after_step(&state.metadata.image, place, replica, log)?;
            state.replicas.judge(&state.metadata, place, replica, log)?;
            state.moments.extend(state.replicas.proposes(place, replica, log)?);
            if self.flushes && !state.metadata.with_failed_directory.contains(&place.0) {
                state.turns.after_step(place, log.end(), log.is_in_journal());
            }
            state.durable.note(&state.metadata, place, replica, log);
            rollback::judge(state, place, replica, log)?;
            state.data.judge(&state.metadata, place, replica, log)
        });
    }

    fn groups_event(&self, partition: TopicPartition, event: &group::Event) {
        self.judge(|_| expiry::judge_offsets(event));
        self.judge(|state| state.groups.handles(partition, event));
    }

    fn groups(&self, partition: TopicPartition, coordinator: &GroupCoordinator) {
        self.judge_step(|state| state.groups.judge(partition, coordinator));
    }

    fn linked(&self, links: &Links) {
        self.state.borrow_mut().links.insert(links.local().node, links.clone());
    }

    fn listens(&self, broker: NodeId, memory: Box<dyn Fn() -> usize>) {
        self.state.borrow_mut().memory.insert(broker, memory);
    }
}

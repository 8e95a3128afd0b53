//! The state of a replica that the models read instead of keeping its effects, which makes their states
//! smaller.

use std::hash::{Hash, Hasher};

use crate::inline::Nodes;
use crate::metadata::{IsrProposal, Partition};
use crate::{BrokerEpoch, NodeId, Offset, PartitionEpoch, Rules};

use super::progress::{Lag, Progress};
use super::role::{FetchState, Follower, Proposal, Role};
use super::{Replica, View};

/// An epoch in the state of a replica.
pub enum EpochMut<'a> {
    Leader(&'a mut i32),
    Partition(&'a mut PartitionEpoch),
    Broker(NodeId, &'a mut BrokerEpoch),
}

impl<R: Rules> Replica<R> {
    /// Visits each epoch. The machine only compares them, so a model may give them other numbers in the same order.
    pub fn visit_epochs(&mut self, visit: &mut dyn FnMut(EpochMut<'_>)) {
        visit(EpochMut::Leader(&mut self.view.partition.leader_epoch.0));
        visit(EpochMut::Partition(&mut self.view.partition.partition_epoch));
        for (node, epoch, _) in self.view.brokers.iter_mut() {
            visit(EpochMut::Broker(*node, epoch));
        }
        for follower in self.followers.iter_mut() {
            visit(EpochMut::Broker(follower.node, &mut follower.broker_epoch));
        }
        if let Some((leader_epoch, holder, epoch)) = &mut self.health.resigned {
            visit(EpochMut::Leader(&mut leader_epoch.0));
            visit(EpochMut::Broker(*holder, epoch));
        }
        match &mut self.role {
            Role::Follower(Follower { fetch_state: FetchState::Fetching(position), .. }) => {
                visit(EpochMut::Leader(&mut position.leader_epoch.0));
                visit(EpochMut::Leader(&mut position.last_epoch.0));
            }
            Role::Leader(leader) => {
                if let Some(unconfirmed) = &mut leader.unconfirmed {
                    visit(EpochMut::Leader(&mut unconfirmed.last.epoch));
                }
                if let Proposal::Sent(proposed)
                | Proposal::Unanswered(proposed)
                | Proposal::Decided(proposed) = &mut leader.proposal
                {
                    visit(EpochMut::Leader(&mut proposed.leader_epoch.0));
                    visit(EpochMut::Partition(&mut proposed.partition_epoch));
                    for (node, epoch) in proposed.isr.iter().zip(proposed.isr_epochs.iter_mut()) {
                        visit(EpochMut::Broker(*node, epoch));
                    }
                }
            }
            Role::Idle | Role::Follower(_) => {}
        }
    }

    /// Gives each broker a new id, and sorts all lists of brokers. The machine only compares ids.
    pub fn rename(&mut self, new: &dyn Fn(NodeId) -> NodeId) {
        self.me = new(self.me);
        self.view.partition.rename(new);
        self.view.brokers.iter_mut().for_each(|broker| broker.0 = new(broker.0));
        self.view.brokers.sort_unstable();
        self.followers.iter_mut().for_each(|follower| follower.node = new(follower.node));
        self.followers.sort_unstable_by_key(|follower| follower.node);
        self.health.resigned.iter_mut().for_each(|(_, holder, _)| *holder = new(*holder));
        match &mut self.role {
            Role::Follower(follower) => follower.leader = new(follower.leader),
            Role::Leader(leader) => {
                if let Proposal::Sent(proposed)
                | Proposal::Unanswered(proposed)
                | Proposal::Decided(proposed) = &mut leader.proposal
                {
                    let members = proposed.isr.iter().map(|&member| new(member));
                    let mut members =
                        Vec::from_iter(members.zip(proposed.isr_epochs.iter().copied()));
                    members.sort_unstable();
                    proposed.isr = members.iter().map(|member| member.0).collect();
                    proposed.isr_epochs = members.iter().map(|member| member.1).collect();
                }
            }
            Role::Idle => {}
        }
    }

    /// Removes more state than [`Replica::forget_irrelevant_state`], for a model without deletions and late metadata: the
    /// old position of a follower that must fetch again, the lists that only the controller reads, and the order of all lists.
    pub fn forget_what_is_never_late(&mut self) {
        for follower in self.followers.iter_mut().filter(|follower| !follower.fetched) {
            *follower = Progress { lag: follower.lag, ..Progress::new(follower.node) };
        }
        self.view.partition.elr.clear();
        self.rename(&|broker| broker);
    }

    /// The proposal that is waiting for the controller's response.
    pub fn open_proposal(&self) -> Option<IsrProposal> {
        match &self.role {
            Role::Leader(leader) => match leader.proposal {
                Proposal::Sent(proposed) => Some(proposed),
                _ => None,
            },
            Role::Idle | Role::Follower(_) => None,
        }
    }

    /// The proposal that the controller has decided, while the leader waits for the metadata.
    pub fn decided_proposal(&self) -> Option<IsrProposal> {
        match &self.role {
            Role::Leader(leader) => match leader.proposal {
                Proposal::Decided(proposed) => Some(proposed),
                _ => None,
            },
            Role::Idle | Role::Follower(_) => None,
        }
    }

    /// The followers whose position this leader knows.
    pub fn known_followers(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.followers.iter().filter(|follower| follower.fetched).map(|follower| follower.node)
    }

    pub fn is_rolled_back(&self) -> bool {
        matches!(&self.role, Role::Leader(leader) if leader.proposal == Proposal::RolledBack)
    }

    /// Removes state that makes no difference to the model, so that equivalent states are equal:
    ///
    /// * The details of lag timers. The model reports a follower as silent whenever it is behind,
    ///   which covers every timer.
    /// * On a follower, the parts of the view that only a leader uses: the ISR, the partition epoch
    ///   and the other brokers. When the leader epoch changes, the replica gets a new view anyway.
    ///   A follower checks only whether it is in the ISR itself, to detect broken invariants;
    ///   models that watch for those set `keeps_membership`.
    pub fn forget_irrelevant_state(&mut self, keeps_membership: bool) {
        for follower in self.followers.iter_mut() {
            follower.leader_end = Offset::ZERO;
            if follower.lag != Lag::Over {
                follower.lag = Lag::None;
            }
        }
        self.health.is_reporting = false;
        self.health.resigned = self.health.resigned.filter(|_| self.resigned_for().is_some());
        if !self.is_leader() {
            let Partition { replicas, leader, leader_epoch, isr, .. } = self.view.partition;
            let isr = if keeps_membership { isr.intersect(&[self.me]) } else { Nodes::new() };
            let partition_epoch = PartitionEpoch(-1);
            self.view.partition = Partition {
                replicas,
                leader,
                leader_epoch,
                partition_epoch,
                isr,
                ..Partition::default()
            };
            self.view.brokers.clear();
        }
    }

    /// Hashes everything that can differ between the states of one model, packed into few words. Id
    /// and rules are the same in all of them. Destructured, so that the compiler finds a field that
    /// is missing here.
    pub fn hash_variable_state<H: Hasher>(&self, state: &mut H) {
        let Replica {
            rules,
            id: _,
            me: _,
            view,
            role,
            high_watermark,
            producers,
            ending,
            followers,
            health,
            is_mirror,
        } = self;
        let View { partition, min_isr, brokers, flush_before_ack } = view;
        hash_partition(partition, state);
        let flags = i32::from(*flush_before_ack) + 2 * i32::from(*is_mirror);
        state.write_u64(pair(*min_isr, brokers.len() as i32 * 4 + flags));
        for (node, epoch, is_active) in brokers {
            state.write_u64(pair(node.0, i32::from(*is_active)));
            state.write_u64(epoch.0 as u64);
        }
        role.hash(state);
        if rules.compares_logs() {
            health.hash(state);
        }
        state.write_u64(high_watermark.0 as u64);
        state.write_u64(pair(followers.len() as i32, producers.len() as i32));
        for Progress { node, fetched, end, broker_epoch, leader_end, has_start, lag } in followers {
            state.write_u64(pair(
                node.0,
                *lag as i32 * 4
                    + i32::from(*has_start && rules.compares_logs()) * 2
                    + i32::from(*fetched),
            ));
            state.write_u64(end.0 as u64);
            state.write_u64(broker_epoch.0 as u64);
            state.write_u64(leader_end.0 as u64);
        }
        producers.entries().for_each(|entry| entry.hash(state));
        ending.iter().for_each(|ended| ended.hash(state));
    }

    /// The metadata that this replica has.
    pub fn known(&self) -> &View {
        &self.view
    }

    /// Whether the replica would react to `view`.
    pub fn reacts_to(&self, view: &View) -> bool {
        if self.is_leader() {
            self.view != *view
        } else {
            self.leader_epoch() != view.partition.leader_epoch
        }
    }
}

fn hash_partition<H: Hasher>(partition: &Partition, state: &mut H) {
    let Partition {
        replicas,
        isr,
        elr,
        last_known_elr,
        removing,
        adding,
        leader,
        recovering,
        leader_epoch,
        partition_epoch,
    } = partition;
    let lists = [replicas, isr, elr, last_known_elr, removing, adding];
    let lengths = lists.iter().fold(0, |all, list| all << 8 | list.len() as u64);
    state.write_u64(lengths << 1 | u64::from(*recovering));
    state.write_u64(pair(leader_epoch.0, partition_epoch.0));
    state.write_u64(leader.map_or(u64::MAX, |leader| pair(leader.0, 0)));
    lists.iter().flat_map(|list| list.iter()).for_each(|node| state.write_u32(node.0 as u32));
}

fn pair(low: i32, high: i32) -> u64 {
    u64::from(low as u32) | u64::from(high as u32) << 32
}

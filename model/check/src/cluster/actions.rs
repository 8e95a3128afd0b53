//! Which actions are possible in a state.

use super::action::{Action, Receiver};
use super::config::ClusterModel;
use super::process::next_image;
use super::state::{AlterMessage, BROKERS, Broker, LifecycleRequest, State, node, partition};

impl ClusterModel {
    pub(super) fn list_actions(&self, state: &State, all: &mut Vec<Action>) {
        self.list_quorum_actions(state, all);
        for (index, broker) in (0..).zip(&state.brokers) {
            self.list_alter_actions(state, index, all);
            let registration = state.quorum.controller().latest().broker(node(index.into()));
            if state.left.unregistrations > 0 && registration.is_some() {
                all.push(Action::Unregister { broker: index });
            }
            if !broker.is_up() {
                self.list_actions_while_down(state, index, all);
                continue;
            }
            self.list_process_actions(state, index, broker, all);
            if broker.leads() {
                self.list_leader_actions(state, index, broker, all);
            } else if let Some(replica) = &broker.replica
                && let Some((leader, _)) = replica.fetching()
                && state.brokers[leader.0 as usize].leads()
            {
                all.push(Action::Fetch { follower: index, lost: false });
                if self.loses_responses {
                    all.push(Action::Fetch { follower: index, lost: true });
                }
            }
        }
        match self.opening.get(usize::from(state.opened)) {
            Some(given) => all.retain(|action| action == given),
            None => all.retain(|&action| self.allows(state, action)),
        }
    }

    fn allows(&self, state: &State, action: Action) -> bool {
        match action {
            Action::Crash { broker, kept } => {
                let loses = kept < state.brokers[usize::from(broker)].unflushed();
                self.faulty.contains(&broker) && (self.loses_tails || !loses)
            }
            Action::ExpireSession { broker }
            | Action::Stop { broker }
            | Action::Kill { broker }
            | Action::Unregister { broker }
            | Action::Restart { broker } => self.faulty.contains(&broker),
            _ => true,
        }
    }

    fn list_quorum_actions(&self, state: &State, all: &mut Vec<Action>) {
        let quorum = &state.quorum;
        if !quorum.pending.is_empty() {
            all.push(Action::Commit);
        }
        if state.left.failovers > 0 {
            let most = quorum.pending.len() as u8;
            all.extend((0..=most).map(|kept| Action::FailOver { kept, deposed_is_unaware: false }));
            if self.deposed_is_unaware && quorum.pending.is_empty() {
                all.push(Action::FailOver { kept: 0, deposed_is_unaware: true });
            }
        }
        if quorum.deposed_is_unaware {
            all.push(Action::LearnOfFailOver);
        }
        if state.left.reassignments > 0 {
            all.push(Action::Reassign);
        }
        if state.left.configs > 0 {
            all.push(Action::Configure);
        }
        let latest = partition(quorum.controller().latest());
        if state.left.elections > 0 && latest.leader != latest.replicas.first().copied() {
            all.push(Action::ElectPreferred);
        }
        if state.late_copy.is_some() {
            all.push(Action::DecideLate);
        }
    }

    fn list_actions_while_down(&self, state: &State, index: u8, all: &mut Vec<Action>) {
        all.push(Action::Restart { broker: index });
        let unflushed = state.brokers[usize::from(index)].unflushed();
        if state.left.lossy_stops > 0 && unflushed > 0 {
            all.extend((0..=unflushed).map(|kept| Action::Crash { broker: index, kept }));
        }
        if self.is_unfenced(state, index) {
            all.push(Action::PeerGone { broker: index });
        }
    }

    fn list_process_actions(
        &self,
        state: &State,
        index: u8,
        broker: &Broker,
        all: &mut Vec<Action>,
    ) {
        let left = &state.left;
        if next_image(state, usize::from(index)).is_some() {
            all.push(Action::Replay { broker: index });
        }
        if self.has_lifecycle_request(state, usize::from(index)) {
            all.push(Action::RegisterOrHeartbeat { broker: index, to: Receiver::Active });
            if state.quorum.deposed_is_unaware
                && !matches!(broker.lifecycle_request, Some(LifecycleRequest::Register(_)))
            {
                all.push(Action::RegisterOrHeartbeat { broker: index, to: Receiver::Deposed });
            }
        }
        if broker.log_report().is_some() && !broker.is_reporting {
            all.push(Action::Report { broker: index });
        }
        if left.fences > 0 && self.is_unfenced(state, index) {
            all.push(Action::ExpireSession { broker: index });
        }
        if left.clean_stops > 0 && !broker.lifecycle.wants_shutdown() {
            all.push(Action::Stop { broker: index });
        }
        if left.kills > 0 {
            all.push(Action::Kill { broker: index });
        }
        if left.lossy_stops > 0 {
            let most = broker.unflushed();
            all.extend((0..=most).map(|kept| Action::Crash { broker: index, kept }));
        }
    }

    fn list_leader_actions(
        &self,
        state: &State,
        index: u8,
        broker: &Broker,
        all: &mut Vec<Action>,
    ) {
        if state.left.appends > 0 {
            all.push(Action::Append { leader: index });
        }
        if state.left.resends > 0 && state.left.appends < self.left.appends {
            all.push(Action::Resend { leader: index });
        }
        let Some(replica) = &broker.replica else { return };
        for follower in (0..BROKERS as u8).filter(|&one| one != index && state.left.silences > 0) {
            if replica.isr().contains(&node(usize::from(follower))) {
                all.push(Action::FindSilent { leader: index, follower });
            }
        }
        if replica.is_rolled_back() {
            all.push(Action::RetryAlter { leader: index });
        }
    }

    fn list_alter_actions(&self, state: &State, leader: u8, all: &mut Vec<Action>) {
        let Some(alteration) = state.alters[usize::from(leader)].as_deref() else { return };
        match alteration {
            AlterMessage::Request { .. } => {
                all.push(Action::Decide { leader, to: Receiver::Active });
                if state.quorum.deposed_is_unaware {
                    all.push(Action::Decide { leader, to: Receiver::Deposed });
                }
            }
            AlterMessage::Response { .. } => all.push(Action::ReceiveAlterResponse { leader }),
            AlterMessage::AwaitingCommit { .. } => return,
        }
        if state.left.repeats > 0 && state.late_copy.is_none() {
            all.push(Action::Repeat { leader });
        }
    }

    fn is_unfenced(&self, state: &State, index: u8) -> bool {
        let latest = state.quorum.controller().latest();
        latest.broker(node(usize::from(index))).is_some_and(|broker| !broker.fenced)
    }
}

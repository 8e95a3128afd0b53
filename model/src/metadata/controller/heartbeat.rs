//! Heartbeats, which change whether a broker is fenced, active, stopping or stopped (B2 to B5).

use crate::metadata::partition::{Cause, Election};
use crate::metadata::{
    Broker, BrokerHeartbeat, BrokerRegistrationChange, Fenced, HeartbeatReply, Image, Partition,
    Record, Refusal, Response, ShrinkReason,
};
use crate::{Bug, ErrorCode, NodeId, Offset, Rules};

use super::active::Active;
use super::scope::{DecisionContext, Unfencing};
use super::service::Step;

/// The state of a broker. A heartbeat can change it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum BrokerControlState {
    Fenced,
    Active,
    Stopping,
    /// Fenced, and free to exit.
    Stopped,
}

impl Active {
    pub fn heartbeat<R: Rules>(
        &mut self,
        scope: &DecisionContext<R>,
        asked: &BrokerHeartbeat,
        step: &mut Step<'_, R>,
    ) -> Response {
        if let Err(refusal) = check_epoch(step.latest(), asked) {
            return Response::Heartbeat(Err(refusal));
        }
        let session = self.touch(asked.broker, step);
        session.metadata_offset = session.metadata_offset.max(asked.metadata_offset);
        if scope.rules.compares_logs() {
            self.replayed.insert(asked.broker, asked.metadata_offset);
        }
        self.suspicion.heartbeat_received(asked.broker, step);
        let next = self.change_state(scope, asked, step);
        let may_exit = match next {
            BrokerControlState::Stopping => scope.rules.injects(Bug::StopWhileLeading),
            _ => next == BrokerControlState::Stopped,
        };
        let reply = HeartbeatReply {
            is_caught_up: is_caught_up(asked),
            fenced: matches!(next, BrokerControlState::Fenced | BrokerControlState::Stopped),
            should_shut_down: may_exit,
        };
        Response::Heartbeat(Ok(reply))
    }

    /// Moves the broker to its next state, and appends the records for it.
    fn change_state<R: Rules>(
        &mut self,
        scope: &DecisionContext<R>,
        asked: &BrokerHeartbeat,
        step: &mut Step<'_, R>,
    ) -> BrokerControlState {
        let Some(broker) = step.latest().broker(asked.broker) else {
            return BrokerControlState::Fenced;
        };
        let now = state_of(broker);
        let next = self.next_state(scope, asked, now, step.latest());
        match (now, next) {
            (BrokerControlState::Fenced, BrokerControlState::Active) => {
                let records = scope.unfence(step.latest(), broker);
                step.append(records);
            }
            (
                BrokerControlState::Active | BrokerControlState::Stopping,
                BrokerControlState::Fenced | BrokerControlState::Stopped,
            ) => {
                scope.fence_broker(asked.broker, ShrinkReason::ControlledShutdown, step);
            }
            (
                BrokerControlState::Active | BrokerControlState::Stopping,
                BrokerControlState::Stopping,
            ) => {
                self.stop(scope, asked.broker, step);
            }
            _ => {}
        }
        next
    }

    /// B2's table.
    fn next_state<R: Rules>(
        &self,
        scope: &DecisionContext<R>,
        asked: &BrokerHeartbeat,
        now: BrokerControlState,
        image: &Image,
    ) -> BrokerControlState {
        let BrokerHeartbeat { broker, want_fence, want_shutdown, .. } = *asked;
        match (now, want_fence, want_shutdown) {
            (BrokerControlState::Fenced, _, true) => BrokerControlState::Stopped,
            (BrokerControlState::Fenced, false, false)
                if is_caught_up(asked) || scope.rules.injects(Bug::UnfenceAtOnce) =>
            {
                BrokerControlState::Active
            }
            (BrokerControlState::Fenced, ..) => BrokerControlState::Fenced,
            (BrokerControlState::Active, true, true) => BrokerControlState::Stopped,
            (BrokerControlState::Active, true, false) => BrokerControlState::Fenced,
            (BrokerControlState::Active, false, true) if leads_a_partition(image, broker) => {
                BrokerControlState::Stopping
            }
            (BrokerControlState::Active, false, true) => BrokerControlState::Stopped,
            (BrokerControlState::Active, false, false) => BrokerControlState::Active,
            (BrokerControlState::Stopping, ..) if self.may_stop(image, broker) => {
                BrokerControlState::Stopped
            }
            (BrokerControlState::Stopping | BrokerControlState::Stopped, ..) => {
                BrokerControlState::Stopping
            }
        }
    }

    /// Whether no client needs this broker any more: it leads nothing, and every active broker has
    /// replayed the election of the new leaders, so that clients find them.
    fn may_stop(&self, image: &Image, broker: NodeId) -> bool {
        let replayed =
            |id: NodeId| self.sessions.get(&id).map_or(Offset::ZERO, |it| it.metadata_offset);
        let lowest = image.active_brokers().map(|it| replayed(it.id)).min();
        let shutdown = self.sessions.get(&broker).and_then(|session| session.shutdown_offset);
        // A stopping broker sends many heartbeats, so the partitions are checked last.
        shutdown.is_some_and(|shutdown| lowest.is_none_or(|lowest| shutdown <= lowest))
            && !leads_a_partition(image, broker)
    }

    /// B4: the records first move leaders and shrink ISRs, and set the shutdown flag last. So if
    /// they need several batches and only some are committed, no ISR has a member that is not
    /// active. If the flag is missing, an earlier controller may have done only a part of this.
    fn stop<R: Rules>(&mut self, scope: &DecisionContext<R>, id: NodeId, step: &mut Step<'_, R>) {
        let Some(broker) = step.latest().broker(id) else { return };
        let begins = !broker.in_controlled_shutdown;
        if begins {
            let flag = broker.change(None, Some(true));
            let mut records = Vec::new();
            if !scope.rules.injects(Bug::StoppingStaysInIsr) {
                records.extend(scope.leave_isrs(step.latest(), id));
            }
            records.push(flag);
            step.report(Fenced { broker: id, reason: ShrinkReason::ControlledShutdown });
            step.append(records);
        }
        let end = step.latest().end;
        let session = self.sessions.entry(id).or_default();
        if begins || session.shutdown_offset.is_none() {
            session.shutdown_offset = Some(end);
        }
    }
}

impl<R: Rules> DecisionContext<R> {
    /// B4: the registration changes first, then leaders are elected for partitions without one.
    fn unfence(&self, image: &Image, broker: &Broker) -> Vec<Record> {
        let is_stopping = broker.in_controlled_shutdown.then_some(false);
        let mut records = vec![broker.change(Some(false), is_stopping)];
        let waits = |it: &Partition| it.leader.is_none() && it.replicas.contains(&broker.id);
        let brokers = Unfencing { image, broker: broker.id };
        records.extend(self.change_all(image, &brokers, &waits, Cause::Elect(Election::Online)));
        records
    }
}

impl Broker {
    /// The record that changes these flags of this registration.
    pub(super) fn change(&self, fenced: Option<bool>, stopping: Option<bool>) -> Record {
        Record::BrokerRegistrationChange(BrokerRegistrationChange {
            broker: self.id,
            epoch: self.epoch,
            fenced,
            in_controlled_shutdown: stopping,
        })
    }
}

fn state_of(broker: &Broker) -> BrokerControlState {
    match (broker.fenced, broker.in_controlled_shutdown) {
        (true, _) => BrokerControlState::Fenced,
        (false, true) => BrokerControlState::Stopping,
        (false, false) => BrokerControlState::Active,
    }
}

/// Checks every partition, so it is called only for a broker that wants to stop.
fn leads_a_partition(image: &Image, broker: NodeId) -> bool {
    image.partitions().any(|(_, partition)| partition.leader == Some(broker))
}

fn check_epoch(image: &Image, asked: &BrokerHeartbeat) -> Result<(), Refusal> {
    let broker = asked.broker;
    match image.broker(broker) {
        None => Err(Refusal::new(
            ErrorCode::BrokerIdNotRegistered,
            format!("Broker ID {broker} is not currently registered"),
        )),
        Some(registered) if registered.epoch != asked.epoch => Err(Refusal::new(
            ErrorCode::StaleBrokerEpoch,
            format!("Expected broker epoch {}, but got {}", registered.epoch, asked.epoch),
        )),
        Some(_) => Ok(()),
    }
}

/// Whether the broker has replayed its own registration. Its epoch is the offset of that record.
fn is_caught_up(asked: &BrokerHeartbeat) -> bool {
    asked.metadata_offset.0 > asked.epoch.0
}

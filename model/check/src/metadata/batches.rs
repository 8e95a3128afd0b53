//! What the ghost cannot know, because it has no log: batches, the order of records, and when responses leave.

use kraft_model::Offset;
use kraft_model::invariant::metadata::{isr_active, violated, violated_between};
use kraft_model::limits::MAX_RECORDS_PER_BATCH;
use kraft_model::metadata::{Controller, Effect, Event, Image, Record, Request, Response};

use super::state::{Action, IDLE, State, VALID, WAITS, without_messages};
use crate::Mutated;

/// A response with the id of its request.
type Reply = (u64, Response);

impl State {
    /// K1, P1: only the change of a broker may need several batches. `sizes` are their numbers of records.
    pub(super) fn judge_batches(&mut self, event: &Event, sizes: &[usize]) {
        self.compare(VALID, sizes.iter().find(|&&size| size > MAX_RECORDS_PER_BATCH), None);
        if let Event::Request { request, .. } = event
            && request.speaks_for().is_none()
            && !matches!(request, Request::UnregisterBroker { .. })
        {
            self.compare(VALID, sizes.get(1), None);
        }
    }

    /// B4: a failover can cut the log on either side of a broker's record.
    pub(super) fn judge_records(&mut self, before: &Image, after: &Image, records: &[Record]) {
        self.compare(VALID, violated(after).or_else(|| violated_between(before, after)), None);
        if records.len() < 2 || !records.iter().any(is_of_broker) {
            return;
        }
        let mut image = before.clone();
        for pair in records.windows(2) {
            let is_replayed = image.replay(image.end, &pair[0]).is_ok();
            if !is_replayed || (pair.iter().any(is_of_broker) && !isr_active(&image)) {
                let how = "between two of its records an ISR has a broker that is not active";
                self.broken.entry(VALID).or_insert_with(|| how.to_owned());
            }
        }
    }

    /// K3, P4: an action that has left the ghost as it was `before` writes nothing. Such a request leaves nothing in the
    /// controller's memory either, which the search would not notice, because it does not go on behind a probe.
    pub(super) fn judge_idleness(&mut self, before: &State, action: &Action) {
        let has_left_trace = match action {
            Action::Probe(actions) if actions.len() == 1 => {
                return self.judge_idleness(before, &actions[0]);
            }
            // A repeated registration or password is written again, and only the balancer reads reports of space.
            Action::Ask(
                Request::RegisterBroker(_)
                | Request::RegisterWithLogs(..)
                | Request::AlterUsers(_)
                | Request::ReportSpace(_),
            ) => false,
            _ if self.is_stopped || self.ghost != before.ghost => false,
            Action::Ask(_) => self.machine != before.machine,
            Action::Notify(_) | Action::Expire(_) | Action::Failover => {
                self.machine.latest().end != before.machine.latest().end
            }
            _ => false,
        };
        if has_left_trace {
            self.broken.insert(IDLE, "the controller has written or remembered something".into());
        }
    }

    /// K1, K2: a copy of the controller gets all requests before the first commit. It must give the same responses, each
    /// with the commit of all that was appended until then. If it loses its leadership instead, it refuses the rest.
    pub(super) fn overlap(&mut self, requests: Vec<Request>) {
        let (mut copy, mut effects) = (self.machine.clone(), Vec::new());
        let mut due: Vec<(Offset, Reply)> = Vec::new();
        for (id, request) in (1..).zip(requests) {
            let event = Event::Request { id, request, entropy: copy.latest().end.0 as u64 };
            copy.step(event.clone(), &mut effects);
            for response in self.step(event) {
                due.push((self.machine.committed().end, (id, response)));
            }
        }
        self.judge_replies(&copy, &effects, &due);
        for effect in effects.clone() {
            if let Effect::Append { base, records } = effect {
                let end = base.plus(records.len() as i64);
                copy.step(Event::Committed { base, records, end }, &mut effects);
                self.judge_replies(&copy, &effects, &due);
            }
        }
        let image = self.machine.committed().clone();
        self.compare(WAITS, [copy.committed(), copy.latest()], [&image; 2]);
    }

    fn judge_replies(
        &mut self,
        copy: &Controller<Mutated>,
        effects: &[Effect],
        due: &[(Offset, Reply)],
    ) {
        let end = copy.committed().end;
        let (sent, waiting) = due.split_at(due.partition_point(|(until, _)| *until <= end));
        self.compare(
            WAITS,
            replies(effects),
            sent.iter().map(|(_, reply)| reply.clone()).collect(),
        );
        let (mut deposed, mut last_effects) = (copy.clone(), Vec::new());
        deposed.step(Event::LostLeadership, &mut last_effects);
        let refusal = Response::NotController { leader: None };
        let refusals = waiting.iter().map(|(_, (id, _))| (*id, refusal.clone())).collect();
        self.compare(WAITS, (replies(&last_effects), deposed.latest().end), (refusals, end));
    }
}

fn is_of_broker(record: &Record) -> bool {
    matches!(
        record,
        Record::RegisterBroker(_)
            | Record::BrokerRegistrationChange(_)
            | Record::UnregisterBroker { .. }
    )
}

fn replies(effects: &[Effect]) -> Vec<Reply> {
    let reply = |effect: &Effect| match effect {
        Effect::Reply { id, response } => Some((*id, without_messages(response.clone()))),
        _ => None,
    };
    effects.iter().filter_map(reply).collect()
}

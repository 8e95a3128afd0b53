//! The model's name, its bounds and its steps in words.

use kraft_model::transaction::{Add, Notice, Request};

use super::super::parts::coordinator::{IDS, producer_in_words};
use super::super::parts::{bounds_in_words, step_in_words, words};
use super::actions::{Action, Event};
use super::config::IdsModel;
use super::invariants::INVARIANTS;
use super::state::{State, caller};
use crate::frame::rule_of;
use crate::{Checked, first_steps};

impl Checked for IdsModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let clocks = if self.has_bad_clocks { "steps of bad clocks" } else { "steps of the clock" };
        let bounds = bounds_in_words(&[
            (self.ids as u8, "transactional ids"),
            (self.partitions as u8, "partitions"),
            (self.left.requests, "requests"),
            (self.left.starts, "of them InitProducerId"),
            (self.left.clocks, clocks),
            (self.left.refusals, "refused markers"),
            (self.left.failovers, "failovers"),
        ]);
        match self.epoch {
            Some(epoch @ 1..) => format!("{bounds}, from epoch {epoch}"),
            _ => bounds,
        }
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let (Action::Do(event) | Action::Try(event)) = action;
        let (before, after) = (&before.coordinator, &after.coordinator);
        step_in_words(sentence(event), before.in_words(), after.in_words(), &after.wrong)
    }

    fn kind_of(&self, _: &State, action: &Action) -> String {
        let (Action::Do(event) | Action::Try(event)) = action;
        first_steps::kind(event)
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

fn sentence(event: &Event) -> String {
    match event {
        Event::Request { id, request } => format!("{}: {}", IDS[*id], asks(request)),
        Event::Flood { id, request } => format!("{}: {}, very often", IDS[*id], asks(request)),
        Event::AddTooMuch { id, .. } => format!("{}: the owner adds too many partitions", IDS[*id]),
        Event::Produce { id, version, .. } => {
            format!(
                "{}: the owner sends batches of {} to both partitions",
                IDS[*id],
                words::version(*version)
            )
        }
        Event::Answer { id, is_late, partition, result } => {
            let marker = if *is_late { "an earlier" } else { "the last" };
            let result = result.map_or_else(|error| error.name(), |()| "OK");
            format!("{}: partition {partition} answers {result} to {marker} marker", IDS[*id])
        }
        Event::Timer { id } => format!("{}: the timer for refused markers expires", IDS[*id]),
        Event::Clock(Notice::Clock(now)) => format!("the confirmed time is {now}"),
        Event::Clock(Notice::UnconfirmedClock { now, steady }) => {
            format!("the unconfirmed time is {now}, and the monotonic one {steady}")
        }
        Event::Clock(Notice::Now(now)) => format!("the next request comes at {now}"),
        Event::Clock(Notice::Marked { id, .. }) => format!("{id}: a partition answers to a marker"),
        Event::Failover => "another broker loads the compacted log, and takes over".to_owned(),
    }
}

fn asks(request: &Request) -> String {
    let who = caller(request).map_or("a new process".to_owned(), producer_in_words);
    match request {
        Request::Init(init) => {
            format!("{who} sends InitProducerId with the timeout {}", init.timeout_ms)
        }
        Request::Add(add) => format!("{who} adds {}", partitions(add)),
        Request::Verify(add) => format!("a broker verifies {} for {who}", partitions(add)),
        Request::End(end) => {
            let (outcome, version) = (words::outcome(end.outcome), words::version(end.version));
            format!("{who} asks to {outcome}, in {version}")
        }
        _ => "the coordinator is asked about its transactions".to_owned(),
    }
}

fn partitions(add: &Add) -> String {
    let numbers: Vec<_> = add.partitions.iter().map(|(_, number)| number).collect();
    format!("the partitions {numbers:?}")
}

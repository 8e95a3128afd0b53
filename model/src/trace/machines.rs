//! The list of machines, and what all of them have in common in a trace.

use std::fmt::{self, Debug};

use serde::{Deserialize, Serialize};

use super::{Answer, BatchSummary, ExtentLog, LogState, Mark, Replayable, Traced};
use crate::log::VotersRecord;
use crate::traced::digest_state;
use crate::*;

/// Each machine with its start values, events and effects, as a trace contains them.
macro_rules! machines {
    ($($name:ident: $machine:ty, $start:ty, $event:ty, $effect:ty;)*) => {
        /// The arguments with which a machine is created.
        #[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
        pub enum Start { $($name($start),)* }

        /// An event of any machine.
        #[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
        pub enum Input { $($name($event),)* }

        /// The effects of one step of any machine.
        #[derive(Clone, PartialEq, Eq, Debug)]
        pub enum Output { $($name(Vec<$effect>),)* }

        /// Any machine, at some point of its recording.
        #[derive(Clone, Debug)]
        pub enum AnyMachine<R> { $($name(WithLog<$machine>),)* }

        $(impl From<$start> for Start {
            fn from(start: $start) -> Start {
                Start::$name(start)
            }
        })*

        $(impl From<$event> for Input {
            fn from(event: $event) -> Input {
                Input::$name(event)
            }
        })*

        impl fmt::Display for Input {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                match self { $(Input::$name(event) => write!(f, "{event:?}"),)* }
            }
        }

        impl Output {
            /// One line for each effect.
            pub fn lines(&self) -> Vec<String> {
                match self { $(Output::$name(fx) => lines(fx),)* }
            }
        }

        impl<R: Rules> AnyMachine<R> {
            /// Creates a machine, and returns it with its name on its node.
            pub(super) fn begin(rules: R, start: Start, log: LogState) -> (String, AnyMachine<R>) {
                match start {
                    $(Start::$name(start) => {
                        let (name, machine) = WithLog::begin(rules, start, log);
                        (name, AnyMachine::$name(machine))
                    })*
                }
            }

            /// Replays a recorded event. `None` if the event belongs to another machine.
            pub(super) fn step(&mut self, input: Input, recorded: RecordedStep) -> Option<(Output, StepResult)> {
                match (self, input) {
                    $((AnyMachine::$name(machine), Input::$name(event)) => {
                        let (fx, stepped) = machine.step(event, recorded);
                        Some((Output::$name(fx), stepped))
                    })*
                    _ => None,
                }
            }

            /// The whole state as text, one field a line.
            pub fn text(&self) -> String {
                match self { $(AnyMachine::$name(machine) => machine.text(),)* }
            }
        }
    };
}

// Append new machines at the end: a trace contains the machine's index in this list.
machines! {
    Quorum: raft::Quorum<R>, raft::Start, raft::Event<BatchSummary>, raft::Effect<BatchSummary>;
    Controller: metadata::Controller<R>, metadata::Start, metadata::Event, metadata::Effect;
    Broker: broker::Broker, broker::Start, broker::Event, broker::Effect;
    Replica: replica::Replica<R>, replica::Start, replica::Event<BatchSummary>, replica::Effect;
    Groups: group::GroupCoordinator<R>, group::Start, group::Event, group::Effect;
    Transactions: transaction::TransactionCoordinator<R>, transaction::Start, transaction::Event, transaction::Effect;
    SharePartition: share::SharePartition<R>, share::Start, share::Event, share::Effect;
    Schemas: schemas::Registrar<R>, schemas::Start, schemas::Event, schemas::Effect;
}

/// A machine with the state of its log, which is empty for a machine without one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WithLog<M> {
    pub machine: M,
    pub log: LogState,
    /// The log's last answer about the voters.
    pub voters: Option<VotersRecord>,
}

/// The recorded data of a step, apart from the event.
pub(super) struct RecordedStep {
    /// The log's position, if the shell had changed it.
    pub moved: Option<Mark>,
    pub answers: Vec<Answer>,
    pub is_thorough: bool,
}

/// The results of a replayed step.
pub(super) struct StepResult {
    pub effects: u64,
    pub state: u64,
    /// Whether the machine has called its log as in the recording.
    pub is_in_step: bool,
}

impl<M> WithLog<M> {
    fn begin<R>(rules: R, start: M::Start, log: LogState) -> (String, WithLog<M>)
    where
        M: Replayable<R>,
    {
        let name = M::name(&start);
        let mut log = ExtentLog::new(log);
        let machine = M::begin(rules, start, &mut log);
        (name, WithLog { machine, log: log.state, voters: log.voters.get() })
    }

    fn step(
        &mut self,
        event: <M as Machine<ExtentLog>>::Event,
        recorded: RecordedStep,
    ) -> (Vec<<M as Machine<ExtentLog>>::Effect>, StepResult)
    where
        M: Traced<ExtentLog>,
    {
        let RecordedStep { moved, answers, is_thorough } = recorded;
        let mut log = ExtentLog::new(std::mem::take(&mut self.log));
        log.voters.set(self.voters);
        log.prepare(moved.as_ref(), answers);
        let mut fx = Vec::new();
        self.machine.step(&mut log, event, &mut fx);
        let effects = M::digest_effects(&fx);
        let state = digest_state(&self.machine, &log, is_thorough);
        let is_in_step = log.is_in_step();
        (self.log, self.voters) = (log.state, log.voters.get());
        (fx, StepResult { effects, state, is_in_step })
    }

    fn text(&self) -> String
    where
        M: Debug,
    {
        let WithLog { machine, log, .. } = self;
        if *log == LogState::default() {
            format!("{machine:#?}")
        } else {
            format!("{machine:#?}\n{log:#?}")
        }
    }
}

fn lines(fx: &[impl Debug]) -> Vec<String> {
    fx.iter().map(|effect| format!("{effect:?}")).collect()
}

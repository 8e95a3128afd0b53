//! The controller's part of an action.

use kraft_model::metadata::partition::{Cause, Election};
use kraft_model::metadata::{IsrProposal, LogReport};
use kraft_model::{ErrorCode, Offset};

use super::UnlimitedModel;
use crate::replica::controller::{Controller, Stop};

/// What makes a broker leave the ISR.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(in crate::replica) enum Fault {
    Fenced,
    /// The next process finds all records, and this high watermark in its checkpoint.
    Killed {
        checkpoint: Offset,
    },
    /// So many of the unflushed records survive.
    PowerFailure {
        kept: u8,
    },
    LostDisk,
}

/// What the controller has to decide.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Decision {
    Alter(usize, IsrProposal),
    Report(usize, LogReport),
    Elect(usize),
    Unfence(usize),
    Remove { broker: usize, fault: Fault, preferred: usize },
}

impl Decision {
    pub(super) fn make(
        self,
        model: &UnlimitedModel,
        controller: &mut Controller,
    ) -> Result<(), ErrorCode> {
        let (rules, mut answer) = (model.rules, Ok(()));
        if let Decision::Elect(preferred) | Decision::Remove { preferred, .. } = self {
            controller.partition.replicas.rotate_left(preferred);
        }
        match self {
            Decision::Alter(leader, proposal) => {
                answer =
                    controller.alter(leader, controller.broker_epoch(leader), &proposal, rules);
            }
            Decision::Report(broker, report) => controller.report(broker, report, rules),
            Decision::Elect(_) => controller.apply(Cause::Elect(Election::Preferred), rules),
            Decision::Unfence(broker) => controller.unfence(broker, rules),
            Decision::Remove { broker, fault, .. } => match fault {
                Fault::Fenced => controller.fence(broker, rules),
                Fault::Killed { .. } => {
                    controller.register(broker, Stop::Clean, model.flush, rules)
                }
                Fault::PowerFailure { .. } => {
                    controller.register(broker, Stop::Lossy, model.flush, rules)
                }
                Fault::LostDisk => controller.register_without_log(broker, rules),
            },
        }
        controller.rename(|index| index);
        answer
    }
}

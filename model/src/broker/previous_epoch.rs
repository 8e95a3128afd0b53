//! The epoch of a broker's previous process (L6).
//!
//! A registration contains it as the proof that no record was lost since. A process that ends while it registers has
//! not stored its epoch. The next process therefore repeats that registration, which returns the same epoch (B1).

use serde::{Deserialize, Serialize};

use crate::{Bug, Rules};

/// What a broker's disk says about its last process.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct LastProcess {
    /// It has stopped in an orderly way, or the machine has stayed up. So all that it wrote is there.
    pub is_intact: bool,
    /// It has acknowledged only flushed records, to producers and to leaders (`log.flush=before-ack`).
    pub has_flushed_before_ack: bool,
}

impl LastProcess {
    /// Whether the logs have each record that it has acknowledged. Only then may a registration name its epoch.
    pub fn has_lost_nothing(self, rules: impl Rules) -> bool {
        self.is_intact || (self.has_flushed_before_ack && !rules.injects(Bug::PowerFailureIsLoss))
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum PreviousEpoch {
    /// An earlier process has ended while it registered, and no record is lost.
    Unknown,
    /// The controller has returned it, and the shell stores it.
    Storing,
    /// It is on disk, or there is none.
    Known,
}

impl PreviousEpoch {
    pub fn at_start(rules: impl Rules, has_unfinished_registration: bool) -> PreviousEpoch {
        if has_unfinished_registration && !rules.injects(Bug::ForgetRegistration) {
            PreviousEpoch::Unknown
        } else {
            PreviousEpoch::Known
        }
    }
}

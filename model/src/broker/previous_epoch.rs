//! The epoch of a broker's previous process (L6).
//!
//! A registration contains it as the proof that no record was lost since. A process that ends while it registers has
//! not stored its epoch. The next process therefore repeats that registration, which returns the same epoch (B1).

use serde::{Deserialize, Serialize};

use crate::{Bug, Rules};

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

//! The check of steps: it ties the machines to the proofs in `model/proofs`.
//!
//! ```text
//!   model/proofs:   steps with named conditions ──▶ Z3 ──▶ the theorem, for any number of nodes and faults
//!                              ║ the same names
//!   a machine:      before, event, after, effects ──▶ require(name, holds) ──▶ Findings
//! ```
//!
//! A theorem holds for every run whose steps meet the conditions. So each machine that a proof describes has a module
//! `proof`, which evaluates those conditions after each of its steps. It reads the machine's fields, and calls none of its
//! rules. A test compares the names in both texts.
//!
//! The checker, the simulator and the replay of traces switch this on, and take the [`Findings`]. A node does not.

use std::cell::Cell;

/// The invariant that a broken condition violates.
pub const REFINES: &str = "each step is a step of the proof";

/// A step that leaves a proof on purpose. Its theorem says nothing about the records from before such a step.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Departure {
    /// P5: no eligible replica is active, and a user has allowed the election of another one.
    UncleanElection,
    /// P7: a topic that allows unclean elections drops eligible replicas from a reassignment.
    UncleanCancellation,
    /// D2: all eligible replicas have lost data, so the longest log is elected.
    NoEligibleReplica,
    /// D3: the leader from such an election gives way to a log that has diverged.
    StandInGivesWay,
    /// D3: a follower has committed records that its leader lacks. That takes one of the steps above, or a disk that is
    /// wrong without showing it.
    LeaderLacksCommitted,
}

impl Departure {
    /// The step in words.
    pub fn describe(self) -> &'static str {
        match self {
            Departure::UncleanElection => "an unclean election, which a user has allowed",
            Departure::UncleanCancellation => "a cancellation that drops eligible replicas",
            Departure::NoEligibleReplica => "an election although no replica is eligible",
            Departure::StandInGivesWay => "a leader from an unclean election gives way",
            Departure::LeaderLacksCommitted => {
                "a leader lacks records that a follower knows as committed"
            }
        }
    }
}

/// What the steps on one thread have shown.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Findings {
    /// The first condition that a step has broken.
    pub broken: Option<&'static str>,
    /// The first step that has left a proof on purpose.
    pub departure: Option<Departure>,
}

impl Findings {
    const NONE: Findings = Findings { broken: None, departure: None };

    /// The findings of this thread since they were last taken.
    pub fn take() -> Findings {
        FINDINGS.replace(Findings::NONE)
    }

    /// Whether [`Findings::take`] would return any.
    pub fn are_pending() -> bool {
        FINDINGS.get() != Findings::NONE
    }
}

thread_local! {
    static FINDINGS: Cell<Findings> = const { Cell::new(Findings::NONE) };
    static CHECKS_SHIPPED: Cell<bool> = const { Cell::new(false) };
}

/// From now on the steps of machines with the [shipped](crate::Shipped) rules are checked on this thread.
pub fn check_shipped_steps() {
    CHECKS_SHIPPED.set(true);
    Findings::take();
}

/// Checks the steps that `run` makes, whatever their rules.
pub(crate) fn checked<A>(run: impl FnOnce() -> A) -> (A, Findings) {
    let (checked, earlier) = (CHECKS_SHIPPED.replace(true), Findings::take());
    let result = run();
    CHECKS_SHIPPED.set(checked);
    (result, FINDINGS.replace(earlier))
}

#[inline]
pub(crate) fn checks_shipped_steps() -> bool {
    CHECKS_SHIPPED.get()
}

/// A condition of a proof's step, by its name there.
#[inline]
pub(crate) fn require(condition: &'static str, holds: bool) {
    if !holds {
        let found = FINDINGS.get();
        FINDINGS.set(Findings { broken: found.broken.or(Some(condition)), ..found });
    }
}

/// Something that a proof takes for granted, as far as one step can show it.
#[inline]
pub(crate) fn assume(fact: &'static str, holds: bool) {
    require(fact, holds);
}

pub(crate) fn depart(departure: Departure) {
    let found = FINDINGS.get();
    FINDINGS.set(Findings { departure: found.departure.or(Some(departure)), ..found });
}

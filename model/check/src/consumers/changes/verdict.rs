//! The names of the invariants, and the result of a step that violates one.

pub use crate::consumers::invariants::{OWN, OWNER};

pub const ANSWERS: &str = "each request gets the response that the protocol promises";
pub const MEMBERS: &str = "a member comes, goes and changes only by its own requests and timers";
pub const WISHES: &str = "the group has what its members have asked for";
pub const STEPS: &str = "each heartbeat leads its member towards its target";
pub const NEEDED: &str = "an epoch begins exactly when the partitions must be assigned again";
pub const TARGETS: &str = "each subscribed partition is in the target of one subscriber";
pub const FAIR: &str = "the targets are as even and as stable as their assignor promises";
pub const TIMERS: &str = "exactly those timers run that the state calls for";
pub const CONVERTED: &str = "a group changes its protocol when it should, and loses nothing";
pub const COMMITS: &str = "a member can commit exactly what it has had since its request's epoch";
pub const TOLD: &str = "the group is told the offsets that it has committed last";
pub const KEPT: &str = "housekeeping removes exactly what is not in use";
pub const DESCRIBED: &str = "administrators see the group as it is";
pub const RELOAD: &str = "the compacted log has the state in memory";
pub const LIMITS: &str = "a group grows up to its limits, and no further";
pub const SETTLES: &str = "without further faults every subscribed partition gets a reader";

/// A violated invariant, and what has happened in words.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Broken {
    pub invariant: &'static str,
    pub how: String,
}

pub type Verdict<T = ()> = Result<T, Broken>;

pub fn broken(invariant: &'static str, how: String) -> Broken {
    Broken { invariant, how }
}

/// Returns a violation of the invariant unless the condition holds.
macro_rules! require {
    ($invariant:expr, $holds:expr, $($how:tt)+) => {{
        let holds: bool = $holds;
        if !holds {
            return Err($crate::consumers::changes::verdict::broken($invariant, format!($($how)+)));
        }
    }};
}
pub(crate) use require;

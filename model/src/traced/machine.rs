//! The interface that a machine must provide to be recorded and replayed.

use std::hash::{Hash, Hasher};

use super::{ExtentLog, OptionalLog};
use crate::digest::Digest;
use crate::machine::Machine;

/// A machine whose steps can be recorded.
pub trait Traced<L>: Machine<L> {
    /// Its event as the trace contains it, with summaries instead of batches.
    type Input;

    fn input(event: &Self::Event) -> Self::Input;

    /// The digest of a step's effects, with summaries instead of batches.
    fn digest_effects(fx: &[Self::Effect]) -> u64;

    /// Hashes everything except the rules. Large parts may be left out unless `is_thorough`.
    fn hash_state(&self, is_thorough: bool, digest: &mut Digest);

    /// Roughly how much a thorough digest has to hash.
    fn weight(&self) -> usize {
        0
    }
}

/// A machine that can be created from the start values in its trace.
pub trait Replayable<R>: Traced<ExtentLog> {
    /// The arguments with which it is created.
    type Start;

    /// Its name on its node.
    fn name(start: &Self::Start) -> String;

    /// Creates the machine. `log` is in the same state as the recorded log.
    fn begin(rules: R, start: Self::Start, log: &mut ExtentLog) -> Self;
}

/// The digest of a machine and of its log's position.
pub(crate) fn digest_state<L: OptionalLog>(
    machine: &impl Traced<L>,
    log: &L,
    is_thorough: bool,
) -> u64 {
    let mut digest = Digest::default();
    log.mark().hash(&mut digest);
    machine.hash_state(is_thorough, &mut digest);
    digest.finish()
}

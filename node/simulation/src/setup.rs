//! Which run it is: everything follows from these few values.

use std::collections::BTreeSet;

/// A run. Most have nothing but a seed.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Setup {
    pub seed: u64,
    /// Other random numbers in the same cluster, with the same kinds of faults.
    pub variant: u64,
    /// At most so many faults.
    pub faults: Option<usize>,
    /// The faults and the writes end after so many steps of the machines. Then the cluster is healed and judged.
    pub steps: Option<u64>,
    /// After the faults, some nodes stay broken, and the others must serve. All timeouts have their defaults.
    pub has_healthy_core: bool,
    /// Parts that do not happen, by their names.
    pub without: BTreeSet<String>,
}

impl Setup {
    pub fn of(seed: u64) -> Setup {
        Setup { seed, ..Setup::default() }
    }

    pub fn has(&self, part: &str) -> bool {
        !self.without.contains(part)
    }

    /// The number from which all random ones follow.
    pub(crate) fn random(&self) -> u64 {
        self.seed ^ self.variant.rotate_left(48)
    }
}

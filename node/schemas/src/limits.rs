//! The limits for schemas and payloads, and the budget that enforces those of depth and steps.

use crate::problem::Problem;

/// The text of one schema. A registry stores it in a record, and Kafka's default limit for that is 1 MiB.
pub const SCHEMA_BYTES: usize = 8 << 20;
/// Levels of JSON, of types, or of a value. Each takes some frames of the stack.
pub(crate) const DEPTH: usize = 200;
/// A type's name with its namespace, which each of its parts repeats.
pub(crate) const NAME_BYTES: usize = 512;
/// Types that are compared, or values that are read or written, in one call. An array of nulls needs no bytes.
const STEPS: u32 = 5_000_000;

#[derive(Default)]
pub(crate) struct Budget {
    depth: usize,
    steps: u32,
    /// It stays, so that nobody takes it for the failure of one alternative.
    exceeded: Option<Problem>,
}

impl Budget {
    /// Begins a level, which [`leave`](Self::leave) ends unless this fails.
    pub(crate) fn enter(&mut self) -> Result<(), Problem> {
        self.steps = self.steps.saturating_add(1);
        if self.depth >= DEPTH {
            self.exceeded =
                Some(Problem::new(format!("it has more than {DEPTH} levels, which is the limit")));
        } else if self.steps > STEPS && self.exceeded.is_none() {
            self.exceeded =
                Some(Problem::new(format!("it takes more than {STEPS} steps, which is the limit")));
        }
        self.check()?;
        self.depth += 1;
        Ok(())
    }

    /// For work that takes as long as several steps. The next level fails if that was too much.
    pub(crate) fn spend(&mut self, steps: usize) {
        self.steps = self.steps.saturating_add(steps.try_into().unwrap_or(u32::MAX));
    }

    pub(crate) fn leave(&mut self) {
        self.depth -= 1;
    }

    pub(crate) fn depth(&self) -> usize {
        self.depth
    }

    pub(crate) fn check(&self) -> Result<(), Problem> {
        self.exceeded.clone().map_or(Ok(()), Err)
    }
}

//! The limits for schemas and payloads, and the [`Budget`] that enforces those of depth and steps.
//!
//! A short input can ask for much work: a type may contain itself, and an array of a billion nulls
//! takes five bytes. So every recursive function counts its calls.

use crate::problem::Problem;

/// The longest text of one schema. A registry stores it in a record, for which Kafka's default limit
/// is 1 MiB.
pub const SCHEMA_BYTES: usize = 8 << 20;
/// The most levels of JSON, of types, or of a value. Each takes some frames of the stack.
pub(crate) const DEPTH: usize = 200;
/// The longest name of a type with its namespace, which each of its parts repeats.
pub(crate) const NAME_BYTES: usize = 512;
/// The most types that one call compares, or values that it reads or writes.
const STEPS: u32 = 5_000_000;

/// The depth and the steps that one call of this crate has used.
#[derive(Default)]
pub(crate) struct Budget {
    depth: usize,
    steps: u32,
    /// The limit that was exceeded. It stays, so that code which tries alternatives cannot take it
    /// for the failure of one of them.
    exceeded: Option<Problem>,
}

impl Budget {
    /// Counts a step and begins a level. Unless this fails, [`leave`](Self::leave) ends the level.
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

    pub(crate) fn leave(&mut self) {
        self.depth -= 1;
    }

    pub(crate) fn depth(&self) -> usize {
        self.depth
    }

    /// Fails if a limit was ever exceeded. Callers ask this before they trust any other result.
    pub(crate) fn check(&self) -> Result<(), Problem> {
        match &self.exceeded {
            Some(problem) => Err(problem.clone()),
            None => Ok(()),
        }
    }
}

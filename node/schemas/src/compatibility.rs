//! The seven compatibility levels of a registry.
//!
//! A level says which earlier versions a new schema is compared with, and which side must be able to
//! read the data of the other. Whether it can is a question for the module of each format.

use std::str::FromStr;

use crate::policy::Policy;
use crate::problem::Problem;
use crate::schema::Schema;

/// A compatibility level, such as `FULL_TRANSITIVE`. The default is `BACKWARD`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Level {
    direction: Direction,
    /// Whether a new schema is compared with all earlier versions, and not only with the latest.
    is_transitive: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Direction {
    /// Every change is allowed.
    None,
    /// The new schema must read the old data, so consumers are upgraded first.
    #[default]
    Backward,
    /// The old schema must read the new data, so producers are upgraded first.
    Forward,
    /// Each must read the data of the other.
    Full,
}

const LEVELS: [Level; 7] = [
    Level { direction: Direction::None, is_transitive: false },
    Level { direction: Direction::Backward, is_transitive: false },
    Level { direction: Direction::Forward, is_transitive: false },
    Level { direction: Direction::Full, is_transitive: false },
    Level { direction: Direction::Backward, is_transitive: true },
    Level { direction: Direction::Forward, is_transitive: true },
    Level { direction: Direction::Full, is_transitive: true },
];

/// The name may be in lower case, and may have `-` for `_`.
impl FromStr for Level {
    type Err = String;

    fn from_str(text: &str) -> Result<Level, String> {
        let wanted = text.replace('-', "_");
        let found = LEVELS.into_iter().find(|level| level.name().eq_ignore_ascii_case(&wanted));
        found.ok_or_else(|| format!("a level is one of {}", LEVELS.map(Level::name).join(", ")))
    }
}

impl Level {
    pub fn name(self) -> &'static str {
        match self.direction {
            Direction::None => "NONE",
            Direction::Backward if self.is_transitive => "BACKWARD_TRANSITIVE",
            Direction::Backward => "BACKWARD",
            Direction::Forward if self.is_transitive => "FORWARD_TRANSITIVE",
            Direction::Forward => "FORWARD",
            Direction::Full if self.is_transitive => "FULL_TRANSITIVE",
            Direction::Full => "FULL",
        }
    }

    /// Whether this is `NONE`, which compares nothing.
    pub fn allows_every_change(self) -> bool {
        self.direction == Direction::None
    }

    /// Chooses the versions that a new one is compared with. `earlier` has the oldest first.
    pub fn relevant<T>(self, earlier: &[T]) -> &[T] {
        if self.allows_every_change() {
            &[]
        } else if self.is_transitive {
            earlier
        } else {
            &earlier[earlier.len().saturating_sub(1)..]
        }
    }

    /// Says in sentences why `new` may not follow `old`. They call `old` by `name`, such as "version 3".
    ///
    /// # Errors
    /// There is no verdict, for example because the comparison has reached a limit.
    pub fn problems(
        self,
        policy: Policy,
        new: &Schema,
        old: &Schema,
        name: &str,
    ) -> Result<Vec<String>, Problem> {
        let mut sentences = Vec::new();
        if matches!(self.direction, Direction::Backward | Direction::Full) {
            for problem in new.problems_reading(old, policy)? {
                sentences.push(format!("the new schema cannot read the data of {name}: {problem}"));
            }
        }
        if matches!(self.direction, Direction::Forward | Direction::Full) {
            for problem in old.problems_reading(new, policy)? {
                sentences.push(format!("{name} cannot read the data of the new schema: {problem}"));
            }
        }
        Ok(sentences)
    }
}

//! The one error of this crate. It says what is wrong with a schema, a change or a value, and where.
//!
//! The code that finds a mistake knows only the reason. Each caller adds its step to the path.

use std::fmt;

#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
pub struct Problem {
    /// The way to the mistake, such as `/customer/id`. It is empty for the whole schema or value.
    pub path: String,
    pub reason: String,
}

impl Problem {
    pub(crate) fn new(reason: impl fmt::Display) -> Problem {
        Problem { path: String::new(), reason: reason.to_string() }
    }

    /// The same problem, seen from one level further out.
    pub(crate) fn within(self, name: impl fmt::Display) -> Problem {
        Problem { path: format!("/{name}{}", self.path), ..self }
    }

    /// The same problem, seen from the schema that imports the faulty one under `name`.
    pub(crate) fn in_reference(self, name: &str) -> Problem {
        Problem::new(format!("in the reference {name}: {self}"))
    }

    /// Whether it is about a field or an item, and not about the whole.
    pub(crate) fn is_nested(&self) -> bool {
        !self.path.is_empty()
    }

    /// When no alternative fits, the one that came furthest is probably the one that was meant.
    pub(crate) fn is_deeper_than(&self, other: &Problem) -> bool {
        self.path.len() > other.path.len()
    }
}

/// Fails with a problem that has no path yet.
pub(crate) fn wrong<T>(reason: impl fmt::Display) -> Result<T, Problem> {
    Err(Problem::new(reason))
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &*self.path {
            "" => f.write_str(&self.reason),
            path => write!(f, "at {path}: {}", self.reason),
        }
    }
}

impl std::error::Error for Problem {}

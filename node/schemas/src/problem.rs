//! What is wrong with a schema, a change or a value, and where.

use std::fmt;

#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
pub struct Problem {
    /// Such as `/customer/id`. Empty for the whole.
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
}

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

//! Why the work on a schema or a record has no result.

use kraft_schemas::Problem;

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Error {
    /// The work has found a mistake in its input.
    #[error(transparent)]
    Invalid(#[from] Problem),
    /// The input has made the work crash, or exceed a limit. It would do so again, in any process.
    #[error("{0}")]
    Aborted(String),
    /// No worker could do the work. This says nothing about the input.
    #[error("the process that works on schemas {0}")]
    Unavailable(String),
}

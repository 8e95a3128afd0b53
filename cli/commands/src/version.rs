//! `kraft version`.

use kraft_model::metadata::FormatLevel;
use kraft_output::{Failure, line};

/// Scripts read the first line.
pub fn run(commit: &str) -> Result<(), Failure> {
    let (version, level) = (env!("CARGO_PKG_VERSION"), FormatLevel::NEWEST);
    line(&format!("kraft {version}\ncommit {commit}\nformat level {level}"))
}

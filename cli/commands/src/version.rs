//! `kraft version`.

use kraft_admin::output::line;
use kraft_admin::report::Failure;
use kraft_model::metadata::FormatLevel;

/// Scripts read the first line.
pub fn run(commit: &str) -> Result<(), Failure> {
    let (version, level) = (env!("CARGO_PKG_VERSION"), FormatLevel::NEWEST);
    line(&format!("kraft {version}\ncommit {commit}\nformat level {level}"))
}

//! This program, for the commands that start it again.

use std::path::PathBuf;

use kraft_admin::report::{Context, Failure};

pub fn this_binary() -> Result<PathBuf, Failure> {
    std::env::current_exe().doing(|| "cannot find the kraft binary".to_owned())
}

//! This program, for the commands that start it again.

use std::io;
use std::path::{Path, PathBuf};

use kraft_output::{Context, Failure};

pub fn this_binary() -> Result<PathBuf, Failure> {
    path().doing(|| "cannot find the kraft binary".to_owned())
}

/// The path of this program, or of the one that has replaced it.
pub fn path() -> io::Result<PathBuf> {
    let path = std::env::current_exe()?;
    Ok(replacement(&path).unwrap_or(path))
}

/// If an upgrade or a build has replaced the file of a running program, Linux adds a word to its path.
fn replacement(path: &Path) -> Option<PathBuf> {
    path.to_str()?.strip_suffix(" (deleted)").map(PathBuf::from)
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::fs::{self, File};
    use std::os::fd::AsRawFd;

    use super::*;

    #[test]
    fn a_replaced_program_is_found_at_its_path() {
        let dir = tempfile::tempdir().expect("a directory");
        let program = dir.path().canonicalize().expect("it exists").join("kraft");
        let old = File::create(&program).expect("it is ours");
        let known_as =
            || fs::read_link(format!("/proc/self/fd/{}", old.as_raw_fd())).expect("it is open");
        assert_eq!(replacement(&known_as()), None);
        fs::remove_file(&program).expect("it is ours");
        assert_eq!(replacement(&known_as()), Some(program));
    }
}

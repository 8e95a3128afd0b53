//! Files which claim that the kernel has lost no write (L6).
//!
//! After a failed fsync the kernel may have dropped data, and reports this only once. The caller may be any thread, and
//! another error may end the process first. So the claims are deleted before the failed fsync returns.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::{remove_file, with};

/// The claims of one process.
#[derive(Debug, Default)]
pub struct Claims {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    paths: BTreeSet<PathBuf>,
    are_void: bool,
}

impl Claims {
    pub const fn new() -> Claims {
        Claims { state: Mutex::new(State { paths: BTreeSet::new(), are_void: false }) }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A failed fsync deletes this file from now on.
pub fn add(path: PathBuf) {
    with(|fs| fs.claims().lock().paths.insert(path));
}

/// Whether an fsync of this process has failed.
pub fn are_void() -> bool {
    with(|fs| fs.claims().lock().are_void)
}

/// Writes a file that was added, unless an fsync has failed.
pub fn write<E>(path: &Path, write: impl FnOnce() -> Result<(), E>) -> Result<(), E> {
    let written = if are_void() { Ok(()) } else { write() };
    // The fsync of another thread may have failed meanwhile.
    if are_void() {
        delete(path);
    }
    written
}

pub(super) fn fsync_failed(error: &io::Error) {
    // The file does not support fsync, so the kernel has not tried to write it.
    if error.kind() == io::ErrorKind::InvalidInput {
        return;
    }
    let paths = with(|fs| {
        let mut state = fs.claims().lock();
        state.are_void = true;
        state.paths.clone()
    });
    paths.iter().for_each(|path| delete(path));
}

fn delete(path: &Path) {
    match remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => tracing::error!(
            path = %path.display(),
            %error,
            "an fsync has failed: delete this file before the next start, or lost records may go unnoticed"
        ),
        _ => {}
    }
}

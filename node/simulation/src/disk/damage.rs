//! The damage from broken disks, and the files that processes leave behind.

use std::cmp::Reverse;
use std::path::{Path, PathBuf};

use super::state::State;

/// Processes read blocks of this size from the disk.
const BLOCK: usize = 512;

/// A disk on which something is missing or different.
pub struct Damaged {
    pub path: PathBuf,
    pub how: String,
    pub state: State,
}

/// Files that are made again if they are missing or wrong.
pub fn is_derived(path: &Path) -> bool {
    ends(path, &[".index", ".timeindex", ".snapshot", "leader-epoch-checkpoint"])
}

fn ends(path: &Path, endings: &[&str]) -> bool {
    let name = path.to_string_lossy();
    endings.iter().any(|ending| name.ends_with(ending))
}

impl State {
    /// This disk with one fault, for each file and directory: it is missing, or one of its blocks
    /// has changed. The indexes have few bytes, and each of them changes.
    pub fn with_damage(&self) -> Vec<Damaged> {
        let mut all = Vec::new();
        for path in self.paths() {
            let mut add = |how: String, state| {
                all.push(Damaged {
                    how: format!("{} {how}", path.display()),
                    path: path.clone(),
                    state,
                });
            };
            let mut without = self.clone();
            without.remove_all(&path);
            add("is missing".to_owned(), without);
            let Ok(inode) = self.find(&path) else { continue };
            let size = self.file(inode).map_or(0, |file| file.bytes.len());
            let step = if ends(&path, &["index"]) { 1 } else { BLOCK };
            for at in (0..size).step_by(step) {
                for is_erased in [false, true] {
                    let mut state = self.clone();
                    if let Ok(file) = state.file_mut(inode) {
                        file.rot(at..(at + step).min(size), is_erased);
                    }
                    let how = if is_erased { "is erased" } else { "has changed" };
                    add(format!("{how} at byte {at}"), state);
                }
            }
        }
        all
    }

    pub(crate) fn remove_all(&mut self, path: &Path) {
        let mut below = self.paths();
        below.retain(|other| other.starts_with(path));
        below.sort_unstable_by_key(|path| Reverse(path.components().count()));
        for path in below {
            let is_dir = self.find(&path).is_ok_and(|inode| self.is_dir(inode));
            // The contents of a directory are removed before it.
            let _ = self.remove(&path, is_dir);
        }
    }

    /// The files and directories that only an interrupted operation needs.
    pub fn leftovers(&self) -> Vec<PathBuf> {
        // Logs without a partition are kept as they are.
        let is_left = |path: &PathBuf| {
            !path.to_string_lossy().contains("-stray")
                && ends(
                    path,
                    &[".deleted", "-delete", "-new", ".part", ".begun", ".cleaned", ".swap"],
                )
        };
        self.paths().into_iter().filter(is_left).collect()
    }
}

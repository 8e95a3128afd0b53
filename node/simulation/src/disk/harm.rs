//! Changes of files that no process has made.

use std::fmt;
use std::path::Path;
use std::time::Duration;

use super::content::Content;
use super::state::State;

pub(crate) enum Harm {
    /// The number of the bit, and of the first byte to remove, modulo the file's length.
    Bit(usize),
    Cut(usize),
    Zeroed,
    Removed,
    /// The file gets the content that it has on this disk.
    Older(Box<State>),
}

impl fmt::Display for Harm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Harm::Bit(_) => "a changed bit",
            Harm::Cut(_) => "cut short",
            Harm::Zeroed => "zeroed",
            Harm::Removed => "removed",
            Harm::Older(_) => "an older copy",
        })
    }
}

impl State {
    fn bytes(&self, path: &Path) -> Option<Vec<u8>> {
        Some(self.file(self.find(path).ok()?).ok()?.bytes.clone())
    }

    /// The file gets a new modification time. Damage without one comes from the device, and so reaches only bytes that are
    /// not in the page cache any more.
    fn set_bytes(&mut self, path: &Path, bytes: Vec<u8>) {
        let inode = self.find(path).or_else(|_| self.create(path, false));
        if let Ok(file) = inode.and_then(|inode| self.file_mut(inode)) {
            let modified = file.modified + Duration::from_nanos(1);
            *file = Content::new(bytes);
            file.modified = modified;
        }
    }

    pub(crate) fn harm(&mut self, path: &Path, harm: &Harm) {
        let Some(mut bytes) = self.bytes(path) else { return };
        let length = bytes.len().max(1);
        match harm {
            Harm::Bit(bit) => {
                bytes.iter_mut().skip(bit / 8 % length).take(1).for_each(|it| *it ^= 1 << (bit % 8))
            }
            Harm::Cut(size) => bytes.truncate(size % length),
            Harm::Zeroed => bytes.fill(0),
            Harm::Removed => return self.remove_all(path),
            Harm::Older(disk) => bytes = disk.bytes(path).unwrap_or_default(),
        }
        self.set_bytes(path, bytes);
    }

    /// The chosen files and directories become those of `older`.
    pub(crate) fn roll_back(&mut self, older: &State, is_chosen: impl Fn(&Path) -> bool) {
        let is_inside = |path: &Path| path.components().count() > 2 && is_chosen(path);
        self.paths().iter().filter(|it| is_inside(it)).for_each(|path| self.remove_all(path));
        for path in older.paths().iter().filter(|it| is_inside(it)) {
            match older.bytes(path) {
                Some(bytes) => self.set_bytes(path, bytes),
                None => _ = self.create(path, true),
            }
        }
        self.sync_all_names();
    }
}

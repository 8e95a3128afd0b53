//! The directory in which a new segment is prepared, inside that of its log.

use std::io;
use std::path::Path;

use kraft_model::Offset;

use crate::disk::log_path::LogPath;
use crate::fs;
use crate::log::lease::{Done, Lease};
use crate::segment::LogFiles;

/// The suffix of a segment that is being written.
pub(super) const CLEANED: &str = ".cleaned";
/// The suffix of a complete segment, which will replace others.
const SWAP: &str = ".swap";

/// A complete segment and the offsets that it covers, as its directory's name shows them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Swap {
    pub name: String,
    pub base: Offset,
    pub end: Offset,
}

impl Swap {
    fn new(base: Offset, end: Offset) -> Swap {
        Swap { name: format!("{:020}-{:020}{SWAP}", base.0, end.0), base, end }
    }

    pub(crate) fn parse(name: &str) -> Option<Swap> {
        let (base, end) = name.strip_suffix(SWAP)?.split_once('-')?;
        let swap = Swap::new(Offset(base.parse().ok()?), Offset(end.parse().ok()?));
        (swap.name == name).then_some(swap)
    }
}

/// Whether this is the name of a segment that was not completed.
pub(crate) fn is_unfinished(name: &str) -> bool {
    name.ends_with(CLEANED)
}

/// The directory of a segment that is being written. It is deleted unless it becomes a [`Swap`].
pub(crate) struct Staging {
    log: LogFiles,
    name: String,
    base: Offset,
}

impl Staging {
    pub(crate) fn new(log: &LogFiles, base: Offset) -> io::Result<Staging> {
        let staging = Staging { log: log.clone(), name: format!("{:020}{CLEANED}", base.0), base };
        staging.remove()?;
        log.place.within(|dir| fs::create_dir(dir.join(&staging.name)))?;
        Ok(staging)
    }

    /// The files in this directory.
    pub(crate) fn files(&self) -> LogFiles {
        LogFiles::new(LogPath::new(&self.log.place.dir().join(&self.name)), self.log.files.clone())
    }

    /// C10: renames the complete segment. After this it is on disk, and the segments that it covers
    /// can be deleted.
    pub(crate) fn complete(self, lease: &Lease, end: Offset) -> io::Result<Swap> {
        let swap = Swap::new(self.base, end);
        let place = &self.log.place;
        lease.complete(Done::Group(swap.name.clone()), || {
            place.within(|dir| fs::rename(dir.join(&self.name), dir.join(&swap.name)))
        })?;
        place.sync()?;
        Ok(swap)
    }

    fn remove(&self) -> io::Result<()> {
        let remove = |dir: &Path| fs::remove_dir_all(dir.join(&self.name));
        match self.log.place.within(remove) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }
}

impl Drop for Staging {
    fn drop(&mut self) {
        // Remaining files are deleted by the next cleaning or the next start.
        let _ = self.remove();
    }
}

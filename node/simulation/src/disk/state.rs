//! Files and their names, as processes see them and as the disk may have them.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::content::Content;

pub(super) type Inode = u64;

const BOOT_ID: Inode = 0;
const ROOT: Inode = 1;

/// The names in each directory.
type Names = BTreeMap<Inode, Arc<BTreeMap<OsString, Inode>>>;

/// One step of the journal: the files that these names in directories get. The disk has all of it
/// or nothing.
type Change = Vec<(Inode, OsString, Option<Inode>)>;

/// Cheap to clone.
#[derive(Clone)]
pub struct State {
    files: BTreeMap<Inode, Arc<Content>>,
    names: Names,
    /// The names that are certainly on disk.
    synced: Names,
    /// Later changes, with their times.
    journal: Vec<(u64, Arc<Change>)>,
    next: Inode,
    boots: u32,
    /// Counts all changes.
    time: u64,
}

impl Default for State {
    fn default() -> State {
        State::new()
    }
}

impl State {
    /// An empty disk.
    pub fn new() -> State {
        let names = Names::from([(ROOT, Arc::default())]);
        let (files, journal) = (BTreeMap::new(), Vec::new());
        let synced = names.clone();
        State { files, synced, names, journal, next: ROOT + 1, boots: 0, time: 0 }.boot()
    }

    fn boot(mut self) -> State {
        (self.boots, self.time) = (self.boots + 1, 0);
        let id = format!("boot-{}\n", self.boots).into_bytes();
        self.files.insert(BOOT_ID, Arc::new(Content::new(id)));
        self
    }

    pub fn find(&self, path: &Path) -> io::Result<Inode> {
        if path == Path::new("/proc/sys/kernel/random/boot_id") {
            return Ok(BOOT_ID);
        }
        let mut names = path.iter().skip(1);
        names.try_fold(ROOT, |dir, name| {
            let entries = self.names.get(&dir).ok_or(ErrorKind::NotADirectory)?;
            Ok(*entries.get(name).ok_or(ErrorKind::NotFound)?)
        })
    }

    fn parent<'a>(&self, path: &'a Path) -> io::Result<(Inode, &'a OsStr)> {
        let name = path.file_name().ok_or(ErrorKind::InvalidInput)?;
        Ok((self.find(path.parent().unwrap_or(path))?, name))
    }

    pub(crate) fn file(&self, inode: Inode) -> io::Result<&Content> {
        self.files.get(&inode).map(|content| &**content).ok_or(ErrorKind::IsADirectory.into())
    }

    pub(crate) fn file_mut(&mut self, inode: Inode) -> io::Result<&mut Content> {
        self.time += 1;
        let file = self.files.get_mut(&inode).map(Arc::make_mut).ok_or(ErrorKind::IsADirectory)?;
        file.time = self.time;
        Ok(file)
    }

    /// The names in a directory.
    pub fn list(&self, dir: Inode) -> io::Result<impl Iterator<Item = &OsString>> {
        Ok(self.names.get(&dir).ok_or(ErrorKind::NotADirectory)?.keys())
    }

    pub(crate) fn is_dir(&self, inode: Inode) -> bool {
        self.names.contains_key(&inode)
    }

    fn change(&mut self, change: Change) {
        apply(&mut self.names, &change);
        self.time += 1;
        self.journal.push((self.time, Arc::new(change)));
    }

    pub fn create(&mut self, path: &Path, is_dir: bool) -> io::Result<Inode> {
        let (dir, name) = self.parent(path)?;
        if self.find(path).is_ok() {
            return Err(ErrorKind::AlreadyExists.into());
        }
        let inode = self.next;
        self.next += 1;
        if is_dir {
            self.names.insert(inode, Arc::default());
            self.synced.insert(inode, Arc::default());
        } else {
            self.files.insert(inode, Arc::new(Content::new(Vec::new())));
        }
        self.change(vec![(dir, name.to_owned(), Some(inode))]);
        Ok(inode)
    }

    pub(crate) fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        let inode = self.find(from)?;
        let ((old_dir, old), (new_dir, new)) = (self.parent(from)?, self.parent(to)?);
        if let Ok(replaced) = self.find(to)
            && self.names.get(&replaced).is_some_and(|names| !names.is_empty())
        {
            return Err(ErrorKind::DirectoryNotEmpty.into());
        }
        let (old, new) = ((old_dir, old.to_owned(), None), (new_dir, new.to_owned(), Some(inode)));
        self.change(vec![old, new]);
        Ok(())
    }

    /// Removes a file or an empty directory.
    pub fn remove(&mut self, path: &Path, is_dir: bool) -> io::Result<()> {
        let inode = self.find(path)?;
        match (self.names.get(&inode), is_dir) {
            (Some(_), false) => return Err(ErrorKind::IsADirectory.into()),
            (None, true) => return Err(ErrorKind::NotADirectory.into()),
            (Some(names), true) if !names.is_empty() => {
                return Err(ErrorKind::DirectoryNotEmpty.into());
            }
            _ => {}
        }
        let (dir, name) = self.parent(path)?;
        self.change(vec![(dir, name.to_owned(), None)]);
        Ok(())
    }

    /// An fsync of a directory writes its changes, and all that they depend on.
    pub fn sync_names(&mut self, dir: Inode) {
        let mut dirs = BTreeSet::from([dir]);
        let (mut written, mut later) = (Vec::new(), Vec::new());
        for (time, change) in std::mem::take(&mut self.journal).into_iter().rev() {
            if change.iter().any(|(dir, ..)| dirs.contains(dir)) {
                dirs.extend(change.iter().map(|(dir, ..)| dir));
                written.push(change);
            } else {
                later.push((time, change));
            }
        }
        written.iter().rev().for_each(|change| apply(&mut self.synced, change));
        self.journal = later.into_iter().rev().collect();
    }

    pub(super) fn sync_all_names(&mut self) {
        self.synced = self.names.clone();
        self.journal.clear();
    }

    /// The state after the disk alone has lost its power, and is attached again. The boot id stays.
    pub fn after_lost_cache(&self, pick: &mut dyn FnMut(usize) -> usize) -> State {
        self.after_power_failure(pick).without_reboot()
    }

    /// This state after a power failure, but with the boot id from before it.
    pub fn without_reboot(mut self) -> State {
        self.boots -= 2;
        self.boot()
    }

    /// The state after a power failure. `pick` chooses one of this many versions, of which the last is
    /// the newest. All names and sizes that were not synced are from the same moment.
    pub fn after_power_failure(&self, pick: &mut dyn FnMut(usize) -> usize) -> State {
        let (mut names, last) = (self.synced.clone(), pick(self.time as usize + 1) as u64);
        let written = self.journal.iter().take_while(|(time, _)| *time <= last);
        written.for_each(|(_, change)| apply(&mut names, change));
        let inodes = reachable(&names);
        names.retain(|dir, _| inodes.contains(dir));
        let survivors = inodes.iter().filter_map(|id| match self.files.get(id)? {
            file if file.is_synced() => Some((*id, Arc::clone(file))),
            file => Some((*id, Arc::new(file.survivor(last, pick)))),
        });
        let (files, journal) = (survivors.collect(), Vec::new());
        let (synced, next, boots) = (names.clone(), self.next, self.boots);
        State { files, names, synced, journal, next, boots, time: 0 }.boot()
    }
}

impl State {
    /// All directories and files.
    pub fn paths(&self) -> Vec<PathBuf> {
        let (mut paths, mut dirs) = (Vec::new(), vec![(PathBuf::from("/"), ROOT)]);
        while let Some((dir, inode)) = dirs.pop() {
            for (name, &inode) in self.names.get(&inode).into_iter().flat_map(|names| names.iter())
            {
                let path = dir.join(name);
                if self.is_dir(inode) {
                    dirs.push((path.clone(), inode));
                }
                paths.push(path);
            }
        }
        paths
    }
}

/// The directories and files that have a path.
fn reachable(names: &Names) -> BTreeSet<Inode> {
    let (mut found, mut next) = (Vec::new(), vec![ROOT]);
    while let Some(inode) = next.pop() {
        found.push(inode);
        next.extend(names.get(&inode).into_iter().flat_map(|entries| entries.values()));
    }
    found.into_iter().collect()
}

fn apply(names: &mut Names, change: &Change) {
    for (dir, name, inode) in change {
        let Some(entries) = names.get_mut(dir) else { continue };
        match inode {
            Some(inode) => Arc::make_mut(entries).insert(name.clone(), *inode),
            None => Arc::make_mut(entries).remove(name),
        };
    }
}

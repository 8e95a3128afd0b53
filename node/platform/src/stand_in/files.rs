//! The one mapping from the paths of a container to those of this machine.
//!
//! A container's files are ordinary files below its `root`. A mount is a symbolic link to a volume,
//! or to the user's file or directory. Nothing in a container can make a link, and nothing writes
//! through the second kind, so a container reaches only what is mounted, and cannot change the
//! user's files.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Component, Path, PathBuf};

use super::{StandIn, variable};

/// The directory with the files of a named volume.
pub const VOLUME_DATA: &str = "data";
/// This file beside it marks a volume, and has its labels.
pub const VOLUME_LABELS: &str = "kraft-volume.json";
/// A process reads these as it would in a real container. They lead to no other file.
const DEVICES: [&str; 3] = ["/dev/null", "/dev/stdin", "/dev/fd/0"];

impl StandIn {
    /// Where a file of the container is on this machine. `..` does not lead out of it.
    pub fn file(&self, path: impl AsRef<Path>) -> PathBuf {
        let mut inside = PathBuf::new();
        for part in path.as_ref().components() {
            match part {
                Component::Normal(name) => inside.push(name),
                Component::ParentDir => _ = inside.pop(),
                _ => {}
            }
        }
        self.root().join(inside)
    }

    fn root(&self) -> PathBuf {
        self.0.join("root")
    }

    /// The same for a path that may be relative, or that has been mapped already.
    fn resolve(&self, working_dir: &Path, path: &Path) -> PathBuf {
        match path.strip_prefix(self.root()) {
            Ok(inside) => self.file(inside),
            Err(_) => self.file(working_dir.join(path)),
        }
    }

    /// The outermost link to the user's files on the way to `path`, which is on this machine.
    pub fn bind_mount_of<'a>(&self, path: &'a Path) -> Option<&'a Path> {
        let inside = path.ancestors().take_while(|ancestor| *ancestor != self.0);
        inside.filter(|link| fs::read_link(link).is_ok_and(|target| !is_volume(&target))).last()
    }

    /// Whether `path`, which is on this machine, is in a named volume.
    pub fn is_in_volume(&self, path: &Path) -> bool {
        let leads_to_volume = |link| fs::read_link(link).is_ok_and(|target| is_volume(&target));
        self.bind_mount_of(path).is_none() && path.ancestors().any(leads_to_volume)
    }

    fn check_writable(&self, path: &Path) -> io::Result<()> {
        if self.bind_mount_of(path).is_none() {
            return Ok(());
        }
        let why =
            "kraft's containers only read their mounts, except for named volumes without 'ro'";
        Err(io::Error::new(ErrorKind::ReadOnlyFilesystem, why))
    }

    /// Comes before every change of a file: refuses a path in a mount, and creates the directories
    /// above it. `path` is on this machine.
    pub fn prepare_write(&self, path: &Path) -> io::Result<()> {
        self.check_writable(path)?;
        path.parent().map_or(Ok(()), fs::create_dir_all)
    }

    /// Creates a directory and those above it, unless it is in a mount. `path` is on this machine.
    pub fn create_dir(&self, path: &Path) -> io::Result<()> {
        self.check_writable(path)?;
        fs::create_dir_all(path)
    }
}

/// Whether a directory of this machine has the files of a volume.
fn is_volume(data: &Path) -> bool {
    data.ends_with(VOLUME_DATA)
        && !data.ends_with(read_only_volume(Path::new("")))
        && data.with_file_name(VOLUME_LABELS).exists()
}

/// Another path of a volume's files, which counts as the user's. A mount of it cannot be written.
pub fn read_only_volume(data: &Path) -> PathBuf {
    data.join("..").join(VOLUME_DATA)
}

fn working_dir() -> PathBuf {
    variable("PWD").unwrap_or_default().into()
}

/// Where this process reads a file that a person has named. A result maps to itself.
pub fn locate(path: impl AsRef<Path>) -> PathBuf {
    let path = path.as_ref();
    let is_device = DEVICES.iter().any(|device| path.as_os_str() == *device);
    match StandIn::of_this_process() {
        Some(own) if !is_device => own.resolve(&working_dir(), path),
        _ => path.to_owned(),
    }
}

/// Where this process writes a file or a directory that a person has named.
///
/// # Errors
/// In a stand-in, if the path is in a mount of the user's files.
pub fn locate_for_writing(path: impl AsRef<Path>) -> io::Result<PathBuf> {
    let Some(own) = StandIn::of_this_process() else { return Ok(path.as_ref().to_owned()) };
    let located = own.resolve(&working_dir(), path.as_ref());
    own.prepare_write(&located)?;
    Ok(located)
}

/// [`Path::canonicalize`] for a path that a person has named. In a stand-in a mount keeps its name.
pub fn canonicalize(path: impl AsRef<Path>) -> io::Result<PathBuf> {
    let Some(own) = StandIn::of_this_process() else { return path.as_ref().canonicalize() };
    let located = own.resolve(&working_dir(), path.as_ref());
    located.metadata().map(|_| located)
}

/// Whether a search that goes up from a located path may look into `dir`.
pub fn is_in_reach(dir: &Path) -> bool {
    StandIn::of_this_process().is_none_or(|own| dir.starts_with(own.root()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_path_leads_out_of_a_container() {
        let container = StandIn("/state/one".into());
        for (named, inside) in [
            ("/etc/passwd", "etc/passwd"),
            ("note", "work/note"),
            ("../../../note", "note"),
            ("/dev/../etc/passwd", "etc/passwd"),
            ("/state/one/root/work/note", "work/note"),
            ("/state/one/root/../../two/root/note", "two/root/note"),
            ("/state/one/hosts/two", "state/one/hosts/two"),
        ] {
            let located = container.resolve(Path::new("/work"), Path::new(named));
            assert_eq!(located, Path::new("/state/one/root").join(inside), "{named}");
        }
    }
}

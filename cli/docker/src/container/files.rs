//! The files of a container, which are ordinary files in its directory.
//!
//! A mount is a symbolic link to a volume, or to the user's file or directory. Nothing here writes
//! through the second kind, so a container cannot change the user's files.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::os::unix::fs::symlink;
use std::path::Path;

use flate2::read::GzDecoder;
use kraft_platform::stand_in::StandIn;

use crate::volumes::is_volume;

/// This file in a container's directory says that its script only sleeps from now on.
pub(crate) const IDLE_MARK: &str = "idle";
/// This file says that the container's node has become ready. Its ports are open earlier.
pub(crate) const READY_MARK: &str = "node-ready";
/// A volume at this path gets a node's data, unless there is one at the image's own place for that.
pub(crate) const SPARE_DATA_DIR: &str = "/var/lib/kraft-compose";
const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

/// The directory of a container on this machine. The files that its processes see are in a folder
/// below it, so kraft can keep its own notes here.
pub(crate) fn dir_of(container: &StandIn) -> &Path {
    let StandIn(dir) = container;
    dir
}

/// The outermost link to the user's files on the way to `path`, which is on this machine.
pub(crate) fn bind_mount_of<'a>(container: &StandIn, path: &'a Path) -> Option<&'a Path> {
    let inside = path.ancestors().take_while(|ancestor| *ancestor != dir_of(container));
    inside.filter(|link| fs::read_link(link).is_ok_and(|target| !is_volume(&target))).last()
}

/// Whether `path`, which is on this machine, is in a named volume.
pub(crate) fn is_in_volume(container: &StandIn, path: &Path) -> bool {
    bind_mount_of(container, path).is_none()
        && path.ancestors().any(|link| fs::read_link(link).is_ok_and(|target| is_volume(&target)))
}

/// Comes before every change of a file: refuses a path in a mount, and creates the directories
/// above it. `path` is a path on this machine.
pub(crate) fn prepare_write(container: &StandIn, path: &Path) -> io::Result<()> {
    if bind_mount_of(container, path).is_some() {
        let why =
            "kraft's containers only read their mounts, except for named volumes without 'ro'";
        return Err(io::Error::new(ErrorKind::ReadOnlyFilesystem, why));
    }
    match path.parent() {
        Some(parent) => fs::create_dir_all(parent),
        None => Ok(()),
    }
}

/// Creates a directory and those above it, unless it is in a mount. `path` is on this machine.
pub(crate) fn create_dir(container: &StandIn, path: &Path) -> io::Result<()> {
    prepare_write(container, &path.join("file"))
}

/// Writes a file of the container. It appears whole, because a script may be waiting for it.
pub(super) fn write(container: &StandIn, name: &Path, content: &mut dyn Read) -> io::Result<()> {
    let path = container.file(name);
    prepare_write(container, &path)?;
    let unfinished = dir_of(container).join("new-file");
    io::copy(content, &mut File::create(&unfinished)?)?;
    fs::rename(unfinished, path)
}

/// Lets the container see `source` of this machine under the name `target`. It hides what is there.
pub(super) fn mount(container: &StandIn, source: &Path, target: &str) -> io::Result<()> {
    let path = container.file(target);
    let parent = path.parent().unwrap_or(&path);
    while let Some(outer) = bind_mount_of(container, parent) {
        unfold(outer)?;
    }
    fs::create_dir_all(parent)?;
    if path.is_symlink() {
        fs::remove_file(&path)?;
    } else if path.exists() {
        // It may be in a volume, which must lose nothing.
        let mut hidden = path.clone().into_os_string();
        hidden.push(".hidden-by-mount");
        fs::rename(&path, hidden)?;
    }
    symlink(source, path)
}

/// Replaces the link to a directory by a directory of links, which has room for another mount.
fn unfold(link: &Path) -> io::Result<()> {
    let source = fs::read_link(link)?;
    fs::remove_file(link)?;
    fs::create_dir(link)?;
    if source.exists() {
        for entry in source.read_dir()? {
            let entry = entry?;
            symlink(entry.path(), link.join(entry.file_name()))?;
        }
    }
    Ok(())
}

/// Unpacks a tar archive, which may be in gzip, into a directory of the container. It leaves out
/// links, which could lead out of the container.
pub(crate) fn unpack(container: &StandIn, dir: &str, archive: &[u8]) -> io::Result<()> {
    let archive: Box<dyn Read> = if archive.starts_with(&GZIP_MAGIC) {
        Box::new(GzDecoder::new(archive))
    } else {
        Box::new(archive)
    };
    for entry in tar::Archive::new(archive).entries()? {
        let mut entry = entry?;
        let name = format!("{dir}/{}", entry.path()?.display());
        match entry.header().entry_type() {
            tar::EntryType::Regular => write(container, name.as_ref(), &mut entry)?,
            tar::EntryType::Directory => create_dir(container, &container.file(name))?,
            _ => {}
        }
    }
    Ok(())
}

/// Makes a tar archive of a file or a directory of this machine.
pub(crate) fn pack(path: &Path) -> io::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(Vec::new());
    let name = path.file_name().unwrap_or_default();
    if path.is_dir() {
        archive.append_dir_all(name, path)?;
    } else {
        archive.append_path_with_name(path, name)?;
    }
    archive.into_inner()
}

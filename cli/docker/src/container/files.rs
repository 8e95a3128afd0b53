//! What the engine does with the files of a container: writes, mounts, packs and unpacks them.
//!
//! `kraft_platform::stand_in` says where they are on this machine, and which may be written.

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::symlink;
use std::path::Path;

use flate2::read::GzDecoder;
use kraft_platform::stand_in::{StandIn, read_only_volume};

use super::kind::Kind;
use super::spec::ContainerSpec;
use crate::json::Labels;
use crate::volumes::Volumes;

/// This file in a container's directory says that its script has done its work, and only sleeps or serves from now on.
pub(crate) const IDLE_MARK: &str = "idle";
/// This one says that it sleeps for ever, and runs nothing in the background.
pub(crate) const ASLEEP_MARK: &str = "asleep";
/// This one says that it has started a node.
pub(crate) const NODE_MARK: &str = "has-node";
/// This file has what the script has lacked before any of these marks, which may overtake its log.
pub(crate) const LACK_NOTE: &str = "lack";
/// This one has a line for each topic whose creation by the script has failed.
pub(crate) const TOPICS_NOTE: &str = "failed-topics";
/// A new start removes these.
pub(crate) const NOTES_OF_SCRIPT: [&str; 5] =
    [IDLE_MARK, ASLEEP_MARK, NODE_MARK, LACK_NOTE, TOPICS_NOTE];
/// This file says that the container's node has become ready. Its ports are open earlier.
pub(crate) const READY_MARK: &str = "node-ready";
/// A volume at this path gets a node's data, unless there is one at the image's own place for that.
pub(crate) const SPARE_DATA_DIR: &str = "/var/lib/kraft-compose";
/// This file in that volume says that it stands for a bind mount, whose records Docker would keep.
pub(crate) const BIND_MOUNT_MARK: &str = "for-bind-mount";
const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

/// Gives a new container its mounts and the files of its image. As in Docker, a volume gets the
/// image's files, and a mounted directory hides them.
pub(super) fn add_first(
    container: &StandIn,
    kind: Kind,
    spec: &ContainerSpec,
    volumes: &Volumes,
) -> io::Result<()> {
    let Kind::Image(image) = kind else { return Ok(()) };
    for wanted in spec.mounts() {
        let volume = || volumes.create(&wanted.source, &Labels::new());
        let source = match wanted.is_volume() {
            true if wanted.read_only => read_only_volume(&volume()?),
            true => volume()?,
            false => wanted.source.clone().into(),
        };
        mount(container, &source, &wanted.target)?;
    }
    for script in image.scripts() {
        let path = container.file(script.path);
        if !path.exists() && container.bind_mount_of(&path).is_none() {
            write(container, script.path.as_ref(), &mut script.text.as_bytes())?;
        }
    }
    Ok(())
}

/// Writes a file of the container. It appears whole, because a script may be waiting for it.
fn write(container: &StandIn, name: &Path, content: &mut dyn Read) -> io::Result<()> {
    let path = container.file(name);
    container.prepare_write(&path)?;
    let unfinished = container.dir().join("new-file");
    io::copy(content, &mut File::create(&unfinished)?)?;
    fs::rename(unfinished, path)
}

/// Lets the container see `source` of this machine under the name `target`. It hides what is there.
fn mount(container: &StandIn, source: &Path, target: &str) -> io::Result<()> {
    let path = container.file(target);
    let parent = path.parent().unwrap_or(&path);
    while let Some(outer) = container.bind_mount_of(parent) {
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
            tar::EntryType::Directory => container.create_dir(&container.file(name))?,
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

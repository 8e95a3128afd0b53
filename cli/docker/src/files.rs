//! The files of a container.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::path::Path;

use flate2::read::GzDecoder;
use kraft_platform::stand_in::StandIn;

/// Makes the directories above `path`, which is on this machine. It refuses a path in a mount: those are only read.
pub(crate) fn make_room(container: &StandIn, path: &Path) -> io::Result<()> {
    if path.ancestors().take_while(|it| *it != container.0).any(Path::is_symlink) {
        return Err(io::Error::new(
            ErrorKind::ReadOnlyFilesystem,
            "kraft's containers only read their mounts",
        ));
    }
    path.parent().map_or(Ok(()), fs::create_dir_all)
}

/// The file appears whole, because a script may be waiting for it.
pub(crate) fn write(container: &StandIn, name: &Path, content: &mut dyn Read) -> io::Result<()> {
    let (new, path) = (container.0.join("new-file"), container.file(name));
    make_room(container, &path)?;
    io::copy(content, &mut File::create(&new)?)?;
    fs::rename(new, path)
}

pub(crate) fn mount(container: &StandIn, source: &str, target: &str) -> io::Result<()> {
    let path = container.file(target);
    make_room(container, &path)?;
    // The mount hides what is there, if anything is.
    let _ = fs::remove_file(&path).or_else(|_| fs::remove_dir_all(&path));
    std::os::unix::fs::symlink(source, path)
}

/// Unpacks the files and directories of a tar archive, which may be in gzip.
pub(crate) fn unpack(container: &StandIn, dir: &str, archive: &[u8]) -> io::Result<()> {
    let archive: Box<dyn Read> = match archive {
        [0x1f, 0x8b, ..] => Box::new(GzDecoder::new(archive)),
        plain => Box::new(plain),
    };
    for entry in tar::Archive::new(archive).entries()? {
        let mut entry = entry?;
        let name = format!("{dir}/{}", entry.path()?.display());
        match entry.header().entry_type() {
            tar::EntryType::Regular => write(container, name.as_ref(), &mut entry)?,
            tar::EntryType::Directory => make_room(container, &container.file(name).join("file"))?,
            _ => {}
        }
    }
    Ok(())
}

/// A tar archive with this file or directory.
pub(crate) fn pack(path: &Path) -> io::Result<Vec<u8>> {
    let (mut archive, name) = (tar::Builder::new(Vec::new()), path.file_name().unwrap_or_default());
    match path.is_dir() {
        true => archive.append_dir_all(name, path)?,
        false => archive.append_path_with_name(path, name)?,
    }
    archive.into_inner()
}

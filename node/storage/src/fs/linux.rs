//! The file system of the kernel.

use std::fs::{self, DirBuilder, OpenOptions};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use super::claims::Claims;
use super::file::{File, Status};
use super::{FileSystem, Mode, Space};

pub(crate) struct Linux;

impl FileSystem for Linux {
    fn open(&self, path: &Path, mode: Mode) -> io::Result<File> {
        let mut options = OpenOptions::new();
        options.read(true).write(mode != Mode::Read);
        match mode {
            Mode::Read | Mode::Write => {}
            Mode::Create => {
                options.create(true).truncate(false);
            }
            Mode::Truncate => {
                options.create(true).truncate(true);
            }
            Mode::New => {
                options.create_new(true);
            }
        }
        options.open(path).map(File::Linux)
    }

    fn status(&self, path: &Path) -> io::Result<Status> {
        fs::metadata(path)?.try_into()
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<PathBuf>> {
        fs::read_dir(dir)?.map(|entry| Ok(entry?.path())).collect()
    }

    fn create_dir(&self, dir: &Path) -> io::Result<()> {
        // Records and the keys of passwords are not for other users of the machine.
        DirBuilder::new().mode(0o750).create(dir)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn remove_dir_all(&self, dir: &Path) -> io::Result<()> {
        fs::remove_dir_all(dir)
    }

    fn space(&self, dir: &Path) -> io::Result<Space> {
        let size = rustix::fs::statvfs(dir)?;
        let bytes = |blocks: u64| blocks.saturating_mul(size.f_frsize);
        Ok(Space { total: bytes(size.f_blocks), free: bytes(size.f_bavail) })
    }

    fn claims(&self) -> &Claims {
        static CLAIMS: Claims = Claims::new();
        &CLAIMS
    }
}

//! Named volumes: directories that outlast their containers, and that several can share.
//!
//! ```text
//! NAME/kraft-volume.json    its labels
//! NAME/data/                its files
//! ```
//!
//! The directories are the only state, so a lasting engine finds its volumes again. A real engine has volumes of its
//! own, also under the same names.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use kraft_local::stored;
use kraft_platform::stand_in::{VOLUME_DATA, VOLUME_LABELS};

use crate::json::Labels;

pub(crate) struct Volumes {
    dir: PathBuf,
}

pub(crate) struct Volume {
    pub name: String,
    pub labels: Labels,
    /// The directory of its files.
    pub data: PathBuf,
}

impl Volumes {
    pub(crate) fn below(parent: &Path) -> Volumes {
        Volumes { dir: parent.join("volumes") }
    }

    fn dir_of(&self, name: &str) -> io::Result<PathBuf> {
        let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "_.-".contains(letter);
        if name.starts_with(|letter: char| letter.is_ascii_alphanumeric())
            && name.chars().all(is_allowed)
        {
            return Ok(self.dir.join(name));
        }
        let why = format!(
            "'{name}' is no name for a volume: expected letters, digits, '_', '.' and '-'. A directory needs an absolute path"
        );
        Err(io::Error::new(ErrorKind::InvalidInput, why))
    }

    /// Creates a volume unless it exists, and returns the directory of its files.
    pub(crate) fn create(&self, name: &str, labels: &Labels) -> io::Result<PathBuf> {
        let dir = self.dir_of(name)?;
        fs::create_dir_all(dir.join(VOLUME_DATA))?;
        if !dir.join(VOLUME_LABELS).exists() {
            stored::write(&dir.join(VOLUME_LABELS), &serde_json::to_vec(labels)?, stored::PUBLIC)?;
            stored::keep_directory(&dir)?;
        }
        Ok(dir.join(VOLUME_DATA))
    }

    pub(crate) fn find(&self, name: &str) -> Option<Volume> {
        let dir = self.dir_of(name).ok()?;
        let labels = fs::read(dir.join(VOLUME_LABELS)).ok()?;
        // The file of a volume without labels may have `null`.
        let labels = serde_json::from_slice(&labels).unwrap_or_default();
        Some(Volume { name: name.to_owned(), labels, data: dir.join(VOLUME_DATA) })
    }

    pub(crate) fn list(&self) -> io::Result<Vec<Volume>> {
        let mut volumes = Vec::new();
        if self.dir.exists() {
            for entry in self.dir.read_dir()? {
                volumes.extend(self.find(&entry?.file_name().to_string_lossy()));
            }
        }
        Ok(volumes)
    }

    pub(crate) fn remove(&self, name: &str) -> io::Result<()> {
        fs::remove_dir_all(self.dir_of(name)?)
    }
}

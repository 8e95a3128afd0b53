//! Remembers that the metadata log was damaged, until it is repaired.

use std::path::{Path, PathBuf};

use kraft_model::Offset;

use super::offset_text;
use crate::error::{Context, StorageError};
use crate::fs;
use crate::read::scan::former_end;
use crate::recovery::Recovery;
use crate::state_files::durable;

/// The file that records the damage. It contains the log's former end.
pub(crate) fn damage_path(dir: &Path) -> PathBuf {
    dir.join("damaged")
}

/// The former end of a damaged log, from this start or an earlier one. The damaged files count too,
/// because a crash may have happened before the record was written.
pub(super) fn remembered_damage(
    dir: &Path,
    recovery: &Recovery,
) -> Result<Option<Offset>, StorageError> {
    let path = damage_path(dir);
    let mut former = recovery.damage.as_ref().map(|damage| damage.former_end);
    if let Some(bytes) = durable::read_if_there(&path).context("read", &path)? {
        let stored = offset_text::read(&bytes).ok_or_else(|| StorageError::Checkpoint {
            path: path.clone(),
            reason: "it does not contain an offset".to_owned(),
        })?;
        former = former.max(Some(stored));
    }
    for aside in set_aside(dir)? {
        let base = aside.file_name().and_then(|name| name.to_str()?.get(..20)?.parse().ok());
        let base = Offset(base.unwrap_or(0));
        let file = fs::open(&aside).context("open", &aside)?;
        let end = former_end(&file, 0, base).context("read", &aside)?;
        former = former.max(Some(end));
    }
    if let Some(end) = former {
        remember(dir, end)?;
    }
    Ok(former)
}

/// Records that the log is damaged, and has reached `end` before.
pub(super) fn remember(dir: &Path, end: Offset) -> Result<(), StorageError> {
    let (path, text) = (damage_path(dir), offset_text::write(end));
    durable::replace_file(&path, text.as_bytes()).context("write", &path)
}

fn set_aside(dir: &Path) -> Result<Vec<PathBuf>, StorageError> {
    let mut paths = fs::list(dir).context("list", dir)?;
    paths.retain(|path| path.to_string_lossy().ends_with(".log.damaged"));
    Ok(paths)
}

/// Deletes the record after the log was repaired. The damaged files are kept under other names.
#[derive(Debug)]
pub struct ForgetDamage {
    pub(super) dir: PathBuf,
}

impl ForgetDamage {
    /// # Errors
    ///
    /// I/O errors. The next start then still knows of the damage, which is safe.
    pub fn run(self) -> Result<(), StorageError> {
        for aside in set_aside(&self.dir)? {
            fs::rename(&aside, aside.with_extension("mended")).context("rename", &aside)?;
        }
        let path = damage_path(&self.dir);
        fs::remove_file(&path).context("delete", &path)?;
        durable::sync_dir(&self.dir).context("sync", &self.dir)
    }
}

//! Reports the damage that ends a log, and sets the files behind it aside.

use std::io;
use std::path::{Path, PathBuf};

use kraft_model::Offset;

use super::{Damage, OpenState, Opening};
use crate::disk::open_files::FileKind;
use crate::error::{Context, StorageError};
use crate::fs;
use crate::log::SegmentedLog;
use crate::log::full_disk::spare_bytes;
use crate::read::scan::former_end;
use crate::state_files::durable;

/// How much of a damaged segment's valid part is copied at once.
const COPIED_AT_ONCE: u64 = 1 << 20;

/// An earlier process has found damage, and may have ended before it could report it.
pub(super) fn remembered(log: &SegmentedLog, state: OpenState, set_aside: Vec<PathBuf>) -> Damage {
    let at = log.end();
    Damage {
        file: log.home.path(FileKind::Log, log.active.base),
        at,
        position: log.active.size,
        reason: "an earlier start has found damage".to_owned(),
        set_aside,
        below_recovery_point: at < state.recovery_point,
        below_high_watermark: at < state.high_watermark,
        former_end: at.max(state.known_end()),
    }
}

pub(super) fn missing(dir: &Path, state: OpenState) -> Damage {
    Damage {
        file: dir.to_owned(),
        at: state.log_start,
        position: 0,
        reason: format!("its segments are missing; the log reached at least {}", state.known_end()),
        set_aside: Vec::new(),
        below_recovery_point: state.log_start < state.recovery_point,
        below_high_watermark: state.log_start < state.high_watermark,
        former_end: state.known_end(),
    }
}

impl Opening<'_> {
    /// Keeps the valid beginning of a damaged segment, and renames the original file.
    pub(super) fn keep_valid_front(
        &mut self,
        base: Offset,
        end: Offset,
        position: u64,
        reason: String,
        former_end: Offset,
    ) -> Result<(), StorageError> {
        let path = self.path(base);
        self.report(base, end, position, reason, former_end);
        if position > spare_bytes(&self.log.home.place) {
            return self.cut_without_copy(base, position).context("truncate", &path);
        }
        let front = with_suffix(&path, "tmp");
        let copied = (|| {
            let (whole, copy) = (fs::open(&path)?, fs::create(&front)?);
            let mut copied = 0;
            while copied < position {
                let part = (position - copied).min(COPIED_AT_ONCE);
                copy.write_all_at(&whole.read_at(copied, part as usize)?, copied)?;
                copied += part;
            }
            copy.sync_all()
        })();
        copied.context("save the valid part of", &path)?;
        self.set_damaged_aside(base)?;
        fs::rename(&front, &path).context("rename", &front)?;
        durable::sync_parent(&path).context("sync the directory of", &path)
    }

    /// The disk has no room for the original, so an empty file takes its place as the evidence.
    fn cut_without_copy(&mut self, base: Offset, size: u64) -> io::Result<()> {
        let path = self.path(base);
        let evidence = with_suffix(&path, "damaged");
        fs::create(&evidence)?;
        self.log.home.place.sync()?;
        self.recovery.damage.iter_mut().for_each(|damage| damage.set_aside.push(evidence.clone()));
        let file = self.log.home.open(FileKind::Log, base)?;
        file.set_len(size)?;
        file.sync_all()
    }

    fn set_damaged_aside(&mut self, base: Offset) -> Result<(), StorageError> {
        let path = self.path(base);
        let away = with_suffix(&path, "damaged");
        fs::rename(&path, &away).context("rename", &path)?;
        self.log.home.files.forget(self.log.home.key(FileKind::Log, base));
        if let Some(damage) = &mut self.recovery.damage {
            damage.set_aside.push(away);
        }
        Ok(())
    }

    pub(super) fn report(
        &mut self,
        base: Offset,
        at: Offset,
        position: u64,
        reason: String,
        former_end: Offset,
    ) {
        self.recovery.damage = Some(Damage {
            file: self.path(base),
            at,
            position,
            reason,
            set_aside: Vec::new(),
            below_recovery_point: at < self.state.recovery_point,
            below_high_watermark: at < self.state.high_watermark,
            former_end: former_end.max(self.state.recovery_point),
        });
    }

    /// Removes the segments after the new end of the log. After damage they are kept under other
    /// names. After an incomplete write they are deleted, because they were never flushed.
    pub(super) fn drop_segments(&mut self, bases: &[Offset]) -> Result<(), StorageError> {
        for &base in bases {
            let path = self.path(base);
            let size = self.size(base)?;
            self.remove_indexes(base)?;
            if self.recovery.damage.is_some() {
                let file = fs::open(&path).context("open", &path)?;
                let end = former_end(&file, 0, base).context("read", &path)?;
                self.set_damaged_aside(base)?;
                if let Some(damage) = &mut self.recovery.damage {
                    damage.former_end = damage.former_end.max(end);
                }
            } else {
                self.recovery.truncated_bytes += size;
                self.log.set_aside(base).context("rename", &path)?;
            }
        }
        Ok(())
    }
}

fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".");
    name.push(suffix);
    name.into()
}
